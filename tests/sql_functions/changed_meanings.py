#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each expression that meant something else in 0.6.0 is named at an upgrade, and the others are not."""
import probe

CHANGED = {
    "a LIKE 'x%'": "ILIKE", "upper(a)": "all letters", "a % 5": "trunc(x)", "hex(a)": "hex(x::text)", "a / 100": "//",
    "(a + 1) / length(b)": "//", "split(a, ',')[1]": "counts from 1", "json_array(a > 1)": "(x)::int",
    "(SELECT a IS NULL)": "(x)::int", "json_object('a', value->>'a')": "(x)::int", "'is ' || a": "x::int::text",
    "'n' || a + 1": "brackets", "'n' || a->'b'": "brackets", "json(a) || json(b)": "concat",
    "concat(a::timestamp)": "a space", "CAST(a AS TEXT)": "now gives a text", "coalesce(CAST(a AS TIMESTAMP), b)": "a time",
    "a::text = DATE '2024-05-01'": "::text after both", "substring(a FROM -2)": "from the end",
    "EXTRACT(SECOND FROM a)": "microsecond", "round(a::double)::text": ".0",
    "(SELECT concat(round(a)) AS key)": "in a key", "a >= '2024-05-01 10:00'": "left(x, 19)",
}
SAME = ["a > 1", "a LIKE '%1_'", "a ILIKE 'x%'", "a[1]", "a / 100.0", "a::decimal / b", "a::int / 2", "timestamp / 1000",
        "a // b",
        "a::int % 5", "a::text", "concat(a, b + 1)", "'n' || (a + 1)", "json_array(a, b::boolean)", "hour(CAST(a AS TIMESTAMP))",
        "substring(a FROM 2)", "EXTRACT(MINUTE FROM a)", "concat(round(a))", "INTERVAL '1 day' / a",
        "a >= '2024-05-01T10:00Z'"]


def main():
    cases = CHANGED | dict.fromkeys(SAME)
    answers = probe.evaluate(((sql, {}) for sql in cases), "--upgrade")
    probe.finish([f"{sql}: {answer}" for (sql, words), answer in zip(cases.items(), answers, strict=True)
                  if (answer.outcome != "warned" or words not in answer.message if words else answer.outcome != "silent")],
                 len(cases))


if __name__ == "__main__":
    main()
