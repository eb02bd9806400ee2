#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_released.py SEED COUNT [OLD_PLUGIN]: random expressions of SQLite over values of all kinds.

Each gives the same bytes and warnings alone and inside a subquery. With the plugin sql of release 0.4.0, each also gives
that release's bytes as a value and as a key, and none newly fails, except in the corrections that the changelog lists since then.

Expressions grow in rounds: the operands of one round are expressions of earlier ones on which both builds agree. So a
difference belongs to the outermost operation, and the values of its operands decide whether it is a listed correction.
"""

import collections
import json
import random
import re
import subprocess
import sys
from decimal import Decimal

from harness import BUILD

FIELDS = [
    "0",
    "1",
    "7",
    "-3",
    "100",
    "2",
    "9223372036854775807",
    "-9223372036854775808",
    "9007199254740993",
    "1714550400250",
    "1714550400",
    "19.99",
    "100.10",
    "0.1",
    "-2.5",
    "5.0",
    "0.0",
    "52.520008",
    "1e3",
    "1e308",
    "0.30000000000000004",
    "12345678901234567890",
    "true",
    "false",
    "null",
    '""',
    '"NA"',
    '"abc"',
    '"Abc"',
    '"MÜNCHEN"',
    '" a b "',
    '"a%"',
    r'"\u00e4\n"',
    '"7"',
    '"007"',
    '" 5 "',
    '"5.10"',
    '"250.00"',
    '"1e3"',
    '"1,234"',
    '"12abc"',
    '"-"',
    '"true"',
    '"FALSE"',
    '"2024-05-01"',
    '"2024-05-01T08:15:30Z"',
    '"2024-05-01 12:00:00"',
    '"2024-05-01T10:00:00.250+02:00"',
    '"12:30"',
    "[1, 2]",
    '{"a": 1, "b": "x"}',
    r'"{\"a\":2.50}"',
]
RECORD = "{" + ", ".join(f'"f{i}": {text}' for i, text in enumerate(FIELDS)) + "}"
LEAVES = [
    *(f"f{i}" for i in range(len(FIELDS))),
    *(f"value->>'f{i}'" for i in range(0, len(FIELDS), 3)),
    "value->'f2'",
    "value->'f27'",
    "absent",
    "key",
    "timestamp",
    "topic",
    "offset",
    "NULL",
    "true",
    "0",
    "1",
    "2",
    "-1",
    "0x10",
    "0.5",
    "52.520008",
    "'a'",
    "'7'",
]
BLOB = "x'37'"

# In a form, "@" stands for an operand.
COMPARISONS = [
    *(f"@ {sign} @" for sign in ("=", "<>", "<", "<=", ">", ">=", "IS", "IS NOT", "IS DISTINCT FROM")),
    "@ IN (@, @)",
    "@ NOT IN (@, @)",
    "@ BETWEEN @ AND @",
    "@ NOT BETWEEN @ AND @",
    "CASE @ WHEN @ THEN 'a' WHEN @ THEN 2 ELSE 3 END",
    "nullif(@, @)",
    "max(@, @)",
    "min(@, @, @)",
]
ARITHMETIC = [f"@ {sign} @" for sign in "+-*/%"] * 3
CONDITIONS = ["NOT @", "@ AND @", "@ OR @", "@ IS TRUE", "@ IS NOT FALSE", "CASE WHEN @ THEN @ ELSE @ END", "iif(@, @, @)"]
ROUNDINGS = ["round(@)", "round(@, 1)", "round(@, 2)", "mod(@, @)"]
WHOLE = ["CAST(@ AS INTEGER)", "@ & @", "@ | @", "@ << @", "@ >> @", "~@", "substr(@, @)", "substr(@, @, @)"]
DATES = [
    "date(@)",
    "datetime(@)",
    "time(@)",
    "unixepoch(@)",
    "julianday(@)",
    "strftime('%Y-%m %H:%M:%f %j %s', @)",
    "date(@, '+1 day')",
]
OTHERS = [
    "@ || @",
    "- @",
    "+@",
    "@ IS NULL",
    "@ NOT NULL",
    "coalesce(@, @)",
    "ifnull(@, @)",
    "@ LIKE @",
    "@ NOT GLOB @",
    "@ REGEXP '^[a7]'",
    *(f"CAST(@ AS {name})" for name in ("REAL", "TEXT", "NUMERIC", "VARCHAR(2)", "POINT")),
    "hex(CAST(@ AS BLOB))",
    *(
        f"{name}(@)"
        for name in (
            "abs",
            "floor",
            "ceil",
            "trunc",
            "sign",
            "sqrt",
            "ln",
            "length",
            "lower",
            "upper",
            "trim",
            "hash",
            "hex",
            "typeof",
            "unicode",
            "json_quote",
            "json_valid",
            "json_array",
        )
    ),
    *(f"{name}(@, @)" for name in ("instr", "ltrim", "rtrim", "power")),
    "replace(@, @, @)",
    "split_part(@, @, 1)",
    "regexp_extract(@, '([0-9]+)', 1)",
    "printf('%s %d', @, @)",
    "json_object('a', @)",
    "@ -> 'a'",
    "@ ->> 0",
    "date(@, 'unixepoch')",
    "datetime(@, 'unixepoch')",
    "@ = @ COLLATE NOCASE",
    "(@, @) < (@, @)",
    "@ IN (SELECT @)",
    "@ IN ()",
    "@ = 'abc'",
    "@ NOT IN ('NA', 'Abc')",
    "(SELECT x FROM (SELECT @ AS x))",
]
FORMS = COMPARISONS + ARITHMETIC + CONDITIONS + ROUNDINGS + WHOLE + DATES + OTHERS
INFIXES = [
    "OR",
    "AND",
    "AND NOT",
    "IS",
    "IS NOT",
    "=",
    "<>",
    "<",
    ">=",
    "+",
    "-",
    "*",
    "/",
    "%",
    "&",
    "|",
    "<<",
    "BETWEEN 1 AND",
    "IN (1, 7) +",
    "NOT IN (0) *",
    "ISNULL <",
    "- NOT",
    "* ~",
    "LIKE",
]

CHOICES = ["nullif(@, @)", "max(@, @)", "min(@, @, @)"]
PASSING = [*CHOICES, "CASE WHEN @ THEN @ ELSE @ END", "iif(@, @, @)", "coalesce(@, @)", "ifnull(@, @)", "+@",
           "(SELECT x FROM (SELECT @ AS x))"]
TEXT_CASTS = ["CAST(@ AS TEXT)", "CAST(@ AS VARCHAR(2))"]
BUILDERS = ["json_quote(@)", "json_array(@)", "json_object('a', @)"]
HAS_FRACTION = r"NUMERIC|REAL|\d\.\d|\de\d|(round|mod|power|sqrt|julianday)\("
HAS_PLACES = r"(round|floor|ceil|trunc|mod)\("

# `json` is the value as a result spells it.
Operand = collections.namedtuple("Operand", "sql value json")


def is_carried(form, operands, released, result, old_plugin):
    """Returns whether the result has an operand's kind and digits, which the release had lost. Its key must be the same."""
    if shown(released)[0] != shown(result)[0]:
        return False
    spellings = {operand.json for operand in operands}
    spellings |= {{"0": "false", "1": "true"}[spelling] for spelling in spellings & {"0", "1"}}
    if form in PASSING:
        return json_of(result) in spellings
    if form == "CAST(@ AS NUMERIC)" and float_or_none(digits := operands[0].json.strip('"')) is not None:
        return Decimal(json_of(result)) == Decimal(digits) and len(Decimal(json_of(result)).as_tuple().digits) > 15
    if form in BUILDERS:
        return json_of(result) in {pattern % spelling for spelling in spellings for pattern in ("%s", "[%s]", '{"a":%s}')}
    if form in TEXT_CASTS and "->" in operands[0].sql and value_of(result) == json_of(released):
        return True
    # Otherwise a number has become a text, and the release must give the same for its digits as a text.
    count = 1 if form.startswith("substr") else len(operands)
    texts = [f"'{operand.json}'" if index < count and has_own_digits(operand) else operand.sql
             for index, operand in enumerate(operands)]
    ((_, expected),) = probe(old_plugin, [f"SELECT ({fill(form, texts)}) AS r FROM record"])
    return expected != "failed" and json_of(expected) == json_of(result)


def has_own_digits(operand):
    return isinstance(operand.value, float) or (isinstance(operand.value, int) and not -(2**63) <= operand.value < 2**63)


def may_lack_warning(form, result):
    """In a subquery SQLite chooses the value of these forms, so Leat does not see that a key loses its last digits."""
    return form in CHOICES and result != "failed" and float_or_none(shown(result)[0]) not in (None, value_of(result))


def float_or_none(text):
    try:
        return float(text)
    except ValueError:
        return None


def correction(form, operands, released, result, old_plugin):
    """Returns the listed correction that explains a difference, or None."""
    if is_carried(form, operands, released, result, old_plugin):
        return "a value keeps its kind and digits"
    if isinstance(value_of(result), float) and form == "@ / @" and any(re.search(HAS_FRACTION, o.sql) for o in operands):
        return "a division of a DECIMAL"
    if form not in ARITHMETIC and any(
        isinstance(o.value, float) and (0 < abs(o.value) < 1e-4 or re.search(HAS_PLACES, o.sql)) for o in operands
    ):
        return "a number as a text"
    return None


def fill(form, texts):
    return form.replace("@", "({})").format(*texts)


def probe(plugin, statements):
    done = subprocess.run(
        [BUILD / "tests" / "test_probe", plugin, "31", RECORD],
        input="".join(f"{line}\n" for line in statements),
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    lines = [line.split("\t") for line in done.stdout.splitlines()]
    assert done.returncode == 0 and len(lines) == len(statements), (statements[len(lines) :][:1], done.stderr[-1000:])
    return lines


def shown(result):
    return [bytes.fromhex(word[1:]).decode(errors="replace") if word[0] == "x" else word for word in result.split()]


def json_of(result):
    return shown(result)[1].removeprefix('{"r":').removesuffix("}")


def value_of(result):
    return json.loads(json_of(result))


def draw(dice, pools):
    """Returns a form and its operands. One in ten has only small integers and no brackets, to test the precedence."""
    if dice.random() < 0.1:
        return " ".join(f"f{dice.randrange(4)} {dice.choice(INFIXES)}" for _ in range(dice.randint(2, 4))) + " 2", []
    form = dice.choice(FORMS)
    return form, [dice.choice(dice.choice([pools[0], *pools])) for _ in range(form.count("@"))]


def run_round(cases, old_plugin, counts):
    """Returns the expressions that can be operands."""
    texts = [fill(form, [operand.sql for operand in operands]) for form, operands in cases]
    alone = [f"SELECT ({text}) AS key, ({text}) AS r FROM record" for text in texts]
    nested = [f"SELECT (SELECT {text} FROM record, (SELECT 1)) AS key, ({text}) AS r FROM record, (SELECT 1)" for text in texts]
    new, inside = (probe(BUILD / "operators" / "sql.so", statements) for statements in (alone, nested))
    old = probe(old_plugin, alone) if old_plugin else new
    agreed = []
    for case, text, (warnings, result), (inner_warnings, inner), (_, released) in zip(
        cases, texts, new, inside, old, strict=True
    ):
        stops = result in ("refused", "failed")
        verdict = "equal"
        is_quiet = inner_warnings == "0"
        warns_alike = (warnings == "0") == is_quiet or (is_quiet and may_lack_warning(case[0], result))
        if result != inner or not warns_alike:
            verdict = f"WRONG in a subquery: {shown(inner)} with {inner_warnings} warnings, not {warnings}"
        elif result == "refused":
            verdict = "WRONG: refused"
        elif result != released and released == "failed":
            verdict = "failed before"
        elif result != released and stops:
            verdict = None
        elif result != released:
            verdict = correction(*case, released, result, old_plugin)
        elif not stops and len(text) < 200 and "COLLATE" not in text:
            agreed.append(Operand(text, value_of(result), json_of(result)))
        verdict = verdict or f"WRONG: released was {shown(released)}"
        counts[verdict[:5] if verdict.startswith("WRONG") else verdict] += 1
        if verdict.startswith("WRONG"):
            print(f"{text} of {[operand.value for operand in case[1]]} gives {shown(result)}; {verdict}")
    return agreed


def main():
    dice, count, old_plugin = random.Random(int(sys.argv[1])), int(sys.argv[2]), sys.argv[3] if len(sys.argv) > 3 else None
    counts = collections.Counter()
    values = probe(BUILD / "operators" / "sql.so", [f"SELECT ({leaf}) AS r FROM record" for leaf in LEAVES])
    leaves = [Operand(leaf, value_of(result), json_of(result)) for leaf, (_, result) in zip(LEAVES, values, strict=True)]
    pools = [[Operand(BLOB, b"7", '"7"'), *leaves]]
    for _ in range(4):
        pools.append(run_round([draw(dice, pools) for _ in range(count // 4)], old_plugin, counts))
    print(", ".join(f"{verdict}: {number}" for verdict, number in counts.most_common()))
    sys.exit(counts["WRONG"] > 0 or counts["equal"] < 0.9 * count)


if __name__ == "__main__":
    main()
