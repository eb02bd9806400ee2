#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A long list is looked up. It must give the results and the failures of its short pieces, which are searched."""
import collections
import random
import unittest

import harness

PIECE = 8
TIMES = ["2024-05-01", "2024/5/1", " 2024-05-01", "2024-05-01T00:00:00", "2024-05-01T02:00:00", "2024-05-01T02:00:00+02:00",
         "2024-05-01T00:00:00Z", "2024-05-01T00:00:00.000000001Z", "2024-05-02 10:00"]
WORDS = ["a", "b", "", " ", "NA", "true", "FALSE", "NaN", "é", "-", "10:00", "10:00:00", "1.4.2024", "0000-00-00",
         "1714521600000"]
NUMBERS = ["0", "-0.0", "1", "1.0", "1.5", "-7", "7", "1e3", "1000", "1e999", "1714521600000", "9007199254740992.0",
           "9007199254740993", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "18446744073709551617",
           "18446744073709551618"]
NUMERALS = ["007", " 7 ", "+1", "1.50", "1e3", "9007199254740993"]
VALUES = [*NUMBERS, *(f'"{text}"' for text in TIMES + WORDS + NUMERALS), "true", "false", "null", "[1]", '{"a":1}', "3", '"z"']
ITEMS = {
    "numbers": [*NUMBERS, "TRUE", "FALSE", "0.5 + 1"],
    "words": [f"'{text}'" for text in WORDS + NUMERALS],
    "dates": [f"'{text}'" for text in TIMES],
    "times": ["CAST('2024-05-01' AS DATE)", "CAST('2024-05-01 02:00:00' AS TIMESTAMP)",
              "CAST('2024-05-02 10:00Z' AS TIMESTAMPTZ)"],
    "others": ["NULL", "y", "x'61'", "CAST('7' AS INTEGER)", "json('[1]')"],
}
OPERANDS = ["x", "x::text", "TRY_CAST(x AS REAL)", "CAST(x AS BLOB)", "value -> 'x'",
            "coalesce(TRY_CAST(t AS DATE), x)", "coalesce(TRY_CAST(t AS TIMESTAMPTZ), x)"]
# The other operands take all lists. These two are refused beside some kinds of constants.
FEWER = {"x::text": [["words"], ["dates"], ["times"], ["words", "dates"]],
         "TRY_CAST(x AS REAL)": [["numbers"], ["numbers", "words"]]}
MIXES = [["numbers"], ["words"], ["dates"], ["times"], ["words", "dates"], ["numbers", "words", "others"], list(ITEMS)]


def selects(operand, items):
    """Returns the statement with the whole list, and the one with its pieces."""
    def case(first, size):
        tests = (f"WHEN {item} THEN {place}" for place, item in enumerate(items[first:first + size], first))
        return f"CASE {operand} {' '.join(tests)} END"

    def statement(size):
        firsts = range(0, len(items), size)
        found = " OR ".join(f"{operand} IN ({', '.join(items[first:first + size])})" for first in firsts)
        places = ", ".join(case(first, size) for first in firsts)
        return f"SELECT n, {found} AS found, coalesce({places}, -1) AS place FROM record"
    return statement(len(items)), statement(PIECE)


class LongLists(harness.TestCase):
    def compare(self, operand, draw):
        nodes, mixes = {}, FEWER.get(operand, MIXES)
        for number, mix in enumerate(mixes):
            items = draw.choices([item for kind in mix for item in ITEMS[kind]], k=3 * PIECE)
            for name, select in zip((f"whole{number}", f"pieces{number}"), selects(operand, items), strict=True):
                nodes[name] = {"use": "sql", "from": "in", "on_error": "skip",
                               "params": {"select": select.replace("SELECT n,", f"SELECT '{name}' AS node, n,")}}
        with harness.Job({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": nodes,
                          "sinks": {"out": {"topic": "out", "from": list(nodes)}}}) as job:
            job.create_topics()
            job.produce("in", [{"value": f'{{"n":{n},"x":{value},"y":3,"t":{value if value[1:-1] in TIMES else "null"}}}'}
                               for n, value in enumerate(VALUES)])
            job.run()
            rows = collections.defaultdict(list)
            for row in harness.objects(job.call("consume", "out", "--until-end").stdout):
                rows[row.pop("node")].append(row)
        self.assertGreater(len(rows), len(mixes))
        for number in range(len(mixes)):
            whole, pieces = f"whole{number}", f"pieces{number}"
            self.assertEqual(rows[whole], rows[pieces], nodes[whole])

    def test_values_of_all_kinds_in_lists_of_all_kinds(self):
        for seed, operand in enumerate(OPERANDS):
            with self.subTest(operand):
                self.compare(operand, random.Random(seed))


if __name__ == "__main__":
    unittest.main()
