#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every operator, cast and function with every kind of value. Each combination is declared, or gives no result."""
import itertools
import re

import probe

FIELDS = {"integer": 1, "real": 0.5, "boolean": True, "word": "abc", "digits": "1", "iso": "2024-05-01", "list": [1],
          "object": {"a": 1}, "span": "1 day"}
VALUES = {name: name for name in FIELDS if name != "span"} | {
    "bytes": "(word::blob)", "date": "(iso::date)", "timestamp": "(iso::timestamp)", "instant": "(iso::timestamptz)",
    "interval": "(span::interval)"}
ALL = set(VALUES)
NUMBERS = {"integer", "real", "boolean", "digits"}
TEXTS, JSON = {"word", "digits", "iso"}, {"list", "object"}
DATES, EPOCHS = {"iso", "date"}, {"integer", "real"}
TIMES = DATES | {"timestamp", "instant"}

# Each letter of functions/call.h has the kinds that it takes, and a valid argument.
LETTERS = {
    "n": (NUMBERS, "1"), "i": (NUMBERS - {"real"}, "1"), "b": (NUMBERS, "true"), "t": (ALL - {"bytes"}, "'a'"),
    "s": (ALL, "'a'"), "d": (TIMES | EPOCHS, "'2024-05-01'"), "v": ({"interval"}, "'1 day'"), "j": (JSON | NUMBERS, "'[1]'"),
    "a": ({"list"}, "'[1]'"), "e": (ALL, "1"), "x": (ALL, "1"),
    # The next ones are for the rows that declare x and check for themselves.
    "p": (TIMES | EPOCHS | {"interval"}, "'2024-05-01'"), "q": (TIMES | EPOCHS | {"digits"}, "1"),
    "u": (ALL - {"bytes"}, "'day'"), "z": ({"interval"}, "'UTC'"), "m": (TIMES | NUMBERS | {"interval"}, "1"),
}
STRICTER = {"date_part": "up", "year": "p", "epoch": "p", "epoch_ms": "m", "timezone": "zd", "date": "d",
            "time": "d", "datetime": "d", "unixepoch": "d", "julianday": "d", "strftime": "td", "#interval": "nu",
            "#ceil_time": "ud", "date_trunc": "udz", "timestampadd": "uid", "timestampdiff": "udd", "date_diff": "udd",
            "convert_tz": "dzz", "#subscript": "ji", "#substring": "ti", "to_char": "pt",
            "timestampsub": "uid", "datesub": "umd"}
# These functions need other valid arguments than those of their letters.
VALID = {"date_format": [None, "'yyyy'", "'UTC'"], "to_char": [None, "'YYYY'"], "strftime": ["'%Y'"],
         "geo_distance": [None] * 4 + ["'km'"], "to_timestamp_ltz": [None, "3"], "likelihood": [None, "0.5"],
         "regexp_extract": [None, None, "0"], "regexp_extract_all": [None, "'(a)'", None, "'i'"],
         "regexp_replace": [None] * 3 + ["'g'"], "#subscript": [None, "0"], "array_sort": [None, "'asc'"]}
VALID |= dict.fromkeys(["regexp_like", "regexp_full_match", "regexp_split_to_array"], (None, None, "'i'"))
VALID |= dict.fromkeys(["strptime", "try_strptime"], ("'2024'", "'%Y'"))
VALID |= dict.fromkeys(["parse_timestamp", "stringtotimestamp"], ("'2024'", "'yyyy'", "'UTC'"))
SYNTAX = {"#like": "{} LIKE {} ESCAPE {}", "#ilike": "{} ILIKE {} ESCAPE {}", "#glob": "{} GLOB {}", "#subscript": "({})[{}]",
          "#interval": "INTERVAL ({}) DAY", "#ceil_time": "CEIL({1} TO DAY)", "#substring": "substring({} FROM {} FOR 1)",
          "#power": "{} ^ {}", "#any": "{} > ANY ({})",
          "#unnest": "(SELECT count(*) FROM UNNEST({}) AS t(item))"}

CASTS = {"INT": NUMBERS, "DOUBLE": NUMBERS, "DECIMAL(9,2)": NUMBERS, "BOOLEAN": NUMBERS, "TEXT": ALL, "STRING": ALL,
         "BLOB": ALL, "UUID": set(), "DATE": TIMES | EPOCHS, "TIMESTAMP": TIMES | EPOCHS, "TIMESTAMPTZ": TIMES | EPOCHS,
         "TIME": TIMES | EPOCHS | {"interval"}, "INTERVAL": {"interval"}, "JSON": JSON | NUMBERS, "MONEY": set()}


def pairs(first, second):
    return {*itertools.product(first, second), *itertools.product(second, first)}


NUMERIC = pairs(NUMBERS, NUMBERS)
SHIFTED = {*itertools.product(TIMES | EPOCHS | {"interval"}, ["interval"]), *itertools.product(DATES, ["integer", "digits"])}
COMPARED = (NUMERIC | pairs(TEXTS | JSON, TEXTS | JSON) | pairs(TIMES, TIMES | EPOCHS)
            | {("interval", "interval"), ("bytes", "bytes")})
OPERATORS = {"{} + {}": NUMERIC | SHIFTED | {pair[::-1] for pair in SHIFTED}, "{} - {}": NUMERIC | SHIFTED | pairs(TIMES, TIMES),
             "{} * {}": NUMERIC | pairs({"interval"}, NUMBERS), "{} % {}": NUMERIC,
             "{} / {}": NUMERIC | set(itertools.product(["interval"], NUMBERS))}
OPERATORS |= dict.fromkeys(["{} = {}", "{} < {}", "{} IS {}", "{} IN ({}, NULL)", "{0} BETWEEN {1} AND {1}", "nullif({}, {})",
                            "CASE {} WHEN {} THEN 1 END", "max({}, {})", "greatest({}, {})"], COMPARED)
UNARY = dict.fromkeys(["NOT {}", "{} AND boolean", "{} OR boolean", "{} IS TRUE", "CASE WHEN {} THEN 1 END"], NUMBERS)
UNARY |= {"-{}": NUMBERS | {"interval"}, "to_timestamp({})": LETTERS["q"][0]}
UNARY |= {form % name: kinds for name, kinds in CASTS.items() for form in ("CAST({} AS %s)", "{}::%s")}


def spell(row, name, arguments):
    if name in SYNTAX:
        return SYNTAX[name].format(*arguments)
    if not name.isidentifier():
        return f" {name} ".join(arguments if len(arguments) > 1 else ["", *arguments])
    call = f"{name}({', '.join(arguments)})"
    return f"(SELECT {call} OVER () FROM json_each('[1]'))" if row.group.startswith("Aggregates") else call


def function_cases():
    """Yields the SQL, and whether its kinds are declared."""
    for row in probe.table():
        name, letters = row.names.split()[0], re.sub("[?*]", "", row.arguments)
        letters = STRICTER.get(name, letters)[:len(letters)]
        valid = [own or LETTERS[letter][1] for letter, own in zip(letters, [*VALID.get(name, []), *[None] * 9], strict=False)]
        for (index, letter), kind in itertools.product(enumerate(letters), VALUES):
            sql = spell(row, name, [*valid[:index], VALUES[kind], *valid[index + 1:]])
            if VALUES[kind] in sql:
                yield sql, kind in LETTERS[letter][0]


def operator_cases():
    for (form, declared), a, b in itertools.product(OPERATORS.items(), VALUES, VALUES):
        yield form.format(VALUES[a], VALUES[b]), (a, b) in declared
    for (form, declared), kind in itertools.product(UNARY.items(), VALUES):
        yield form.format(VALUES[kind]), kind in declared


def is_right(declared, answer):
    if answer.outcome == "silent":
        return declared
    return answer.outcome in ("failed", "refused") and not re.search("syntax error|no such column|ambiguous|misuse",
                                                                     answer.message)


def main():
    cases = [*function_cases(), *operator_cases()]
    answers = probe.evaluate((f"({case[0]}) IS NULL", FIELDS) for case in cases)
    probe.finish([f"{case[0]}: {answer}" for case, answer in zip(cases, answers, strict=True) if not is_right(case[1], answer)],
                 len(cases))


if __name__ == "__main__":
    main()
