# SPDX-License-Identifier: Apache-2.0
"""The operations in which Leat differs from SQLite: a numeric text converts beside a number, short decimals are exact,
/ and % keep the fraction, LIKE respects case, and || comes after arithmetic."""
import operator
import re
from decimal import Decimal

TOKEN = re.compile(r"/\*.*?\*/|'[^']*'|IS NOT|NOT IN\b|[a-z_]\w*\(|[?\w.]+|<>|<=|>=|\|\||\S")
LEVELS = [["OR"], ["AND"], ["=", "<>", "IS", "IS NOT", "IN", "NOT IN", "BETWEEN", "LIKE"], ["<", "<=", ">", ">="], ["||"],
          ["+", "-"], ["*", "/", "%"]]
LEVEL = {word: level for level, words in enumerate(LEVELS) for word in words}
EXACT = {"+": operator.add, "-": operator.sub, "*": operator.mul}


def beside(value, other):
    if isinstance(value, str) and isinstance(other, (int, float)) and re.fullmatch(r"-?\d+(\.\d+)?", value):
        return float(value) if "." in value else int(value)
    return value


def exact(sign, a, b, inexact):
    a, b = beside(a, 0), beside(b, 0)
    if not isinstance(inexact, float) or isinstance(a, str) or isinstance(b, str):
        return inexact
    numbers = [Decimal(str(a)), Decimal(str(b))]
    numbers.append(EXACT[sign](*numbers))
    return float(numbers[2]) if all(len(one.normalize().as_tuple().digits) <= 15 for one in numbers) else inexact


def divide(sign, a, b):
    a, b = beside(a, 0), beside(b, 0)
    if a is None or not b:
        return None
    result = (operator.mod if sign == "%" else operator.truediv)(Decimal(str(a)), Decimal(str(b)))
    return int(result) if isinstance(a + b, int) and result == int(result) else float(result)


def register(connection):
    connection.execute("PRAGMA case_sensitive_like = ON")
    connection.create_function("divide", 3, divide)
    connection.create_function("beside", 2, beside)
    connection.create_function("exact", 4, exact)


def apply(sign, a, b):
    if sign in EXACT:
        body = f"exact('{sign}', a, b, a {sign} b)"
    elif sign in "/%":
        body = f"divide('{sign}', a, b)"
    elif LEVEL[sign] in (2, 3) and sign != "LIKE":
        body = f"beside(a, b) {sign} beside(b, a)"
    else:
        return f"({a} {sign} {b})"
    return "(" + re.sub(r"\b[ab]\b", lambda match: a if match[0] == "a" else b, body) + ")"


def read_list(tokens):
    items = []
    while tokens[0] != ")":
        items.append(read(tokens, 0))
        if tokens[0] == ",":
            tokens.pop(0)
    tokens.pop(0)
    return items


def read_operand(tokens):
    text = tokens.pop(0)
    if text in ("NOT", "-"):
        return f"({text} {read(tokens, 2 if text == 'NOT' else len(LEVELS))})"
    if text.endswith("("):
        return f"{text}{', '.join(read_list(tokens))})"
    if text == "CASE":
        while (word := tokens.pop(0)) != "END":
            text += f" {word} {read(tokens, 0)}"
        return f"{text} END"
    return text


def read(tokens, level):
    left = read_operand(tokens)
    while tokens and LEVEL.get(tokens[0], -1) >= level:
        sign = tokens.pop(0)
        if sign.endswith("IN"):
            tokens.pop(0)
            tests = [apply("=", left, item) for item in read_list(tokens)] or [f"{left} IN ()"]
            left = f"({sign.removesuffix('IN')}({' OR '.join(tests)}))"
        elif sign == "BETWEEN":
            low = read(tokens, 2)
            tokens.pop(0)
            left = f"({apply('>=', left, low)} AND {apply('<=', left, read(tokens, 3))})"
        else:
            left = apply(sign, left, read(tokens, LEVEL[sign] + 1))
    return left


def rewrite(expression):
    tokens = [token for token in TOKEN.findall(expression) if not token.startswith("/*")]
    text = read(tokens, 0)
    assert not tokens, expression
    return text
