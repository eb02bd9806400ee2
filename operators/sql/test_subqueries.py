#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_subqueries.py SEED COUNT: random expressions of SQLite over values of all kinds.

Each gives the same bytes alone and inside a subquery, unless digits that would be lost there fail the record.

Expressions grow in rounds: the operands of one round are expressions of earlier ones that were right. So a difference
belongs to the outermost operation.
"""

import collections
import json
import random
import subprocess
import sys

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
    *(f"CAST(@ AS {name})" for name in ("REAL", "TEXT", "NUMERIC", "VARCHAR(2)")),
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

Operand = collections.namedtuple("Operand", "sql value")


def fill(form, texts):
    return form.replace("@", "({})").format(*texts)


def probe(statements):
    done = subprocess.run(
        [BUILD / "tests" / "test_probe", BUILD / "operators" / "sql.so", "31", RECORD],
        input="".join(f"{line}\n" for line in statements),
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    lines = [line.partition("\t")[::2] for line in done.stdout.split("\n")[:-1]]
    assert done.returncode == 0 and len(lines) == len(statements), (statements[len(lines) :][:1], done.stderr[-1000:])
    return lines


def shown(result):
    return [bytes.fromhex(word[1:]).decode(errors="replace") if word[0] == "x" else word for word in result.split()]


def value_of(result):
    return json.loads(shown(result)[1])["r"]


def draw(dice, pools):
    """Returns a form and its operands. One in ten has only small integers and no brackets, to test the precedence."""
    if dice.random() < 0.1:
        return " ".join(f"f{dice.randrange(4)} {dice.choice(INFIXES)}" for _ in range(dice.randint(2, 4))) + " 2", []
    form = dice.choice(FORMS)
    return form, [dice.choice(dice.choice([pools[0], *pools])) for _ in range(form.count("@"))]


def run_round(cases, counts):
    """Returns the expressions that can be operands."""
    texts = [fill(form, [operand.sql for operand in operands]) for form, operands in cases]
    alone = [f"SELECT ({text}) AS key, ({text}) AS r FROM record" for text in texts]
    nested = [f"SELECT (SELECT {text} FROM record, (SELECT 1)) AS key, ({text}) AS r FROM record, (SELECT 1)" for text in texts]
    outside, inside = probe(alone), probe(nested)
    agreed = []
    for case, text, (result, error), (inner, inner_error) in zip(cases, texts, outside, inside, strict=True):
        stops = result in ("refused", "failed")
        verdict = "refused" if result == "refused" else "equal"
        if result != inner and "15 digits" not in error + inner_error:
            verdict = f"WRONG in a subquery: {shown(inner)} {inner_error}"
        elif "syntax error" in error:
            verdict = f"WRONG: {error}"
        elif not stops and len(text) < 200 and "COLLATE" not in text:
            agreed.append(Operand(text, value_of(result)))
        counts[verdict[:5] if verdict.startswith("WRONG") else verdict] += 1
        if verdict.startswith("WRONG"):
            print(f"{text} of {[operand.value for operand in case[1]]} gives {shown(result)}; {verdict}")
    return agreed


def main():
    dice, count = random.Random(int(sys.argv[1])), int(sys.argv[2])
    counts = collections.Counter()
    values = probe([f"SELECT ({leaf}) AS r FROM record" for leaf in LEAVES])
    leaves = [Operand(leaf, value_of(result)) for leaf, (result, _) in zip(LEAVES, values, strict=True)]
    pools = [[Operand(BLOB, b"7"), *leaves]]
    for _ in range(4):
        pools.append(run_round([draw(dice, pools) for _ in range(count // 4)], counts))
    print(", ".join(f"{verdict}: {number}" for verdict, number in counts.most_common()))
    sys.exit(counts["WRONG"] > 0 or counts["equal"] < 0.8 * count)


if __name__ == "__main__":
    main()
