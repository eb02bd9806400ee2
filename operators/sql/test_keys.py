#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An empty text is a key like any other, equal values have one key, and a key that loses its kind fails."""

import json
import re
import unittest

import harness

COUNT = {"columns": ["count(*) AS n"]}


class Keys(harness.TestCase):
    def attempt(self, records, **nodes):
        """Returns the keys and values that the last node gives for records that are a minute apart, and the warnings."""
        self.job.write({"application": "t", "sources": {"in": {"topic": "in", "timestamp": "at"}},
                        "operators": {name: {"from": "in", **node} for name, node in nodes.items()},
                        "sinks": {"out": {"topic": "out", "from": list(nodes)[-1]}}})
        lines = harness.json_lines({"at": 1714550400000 + 60000 * i, **record} for i, record in enumerate(records))
        done = self.job.call("try", self.job.write_file("in.jsonl", lines), "--output", "json")
        warnings = [line for line in done.stderr.splitlines() if "level=warn" in line]
        return [(row["key"], row["value"]) for row in harness.objects(done.stdout)], warnings

    def expect_warning(self, part, values, **node):
        _, warnings = self.attempt([{"x": x} for x in values], n={"use": "aggregate", "by": "x", "params": COUNT, **node})
        self.assertEqual([part in line for line in warnings], [] if part is None else [True], warnings)

    def test_an_empty_key_has_the_results_of_any_other(self):
        script = self.job.write_file("count.py", "def process(record, ctx):\n    ctx.state = (ctx.state or 0) + 1\n"
                                                 "    ctx.emit({'n': ctx.state})\n")
        groups = {"use": "aggregate", "by": "x", "params": COUNT}
        jobs = [{"n": {"use": "distinct", "by": "x", "params": params}} for params in ({}, {"ttl": "90s"})]
        jobs += [{"n": {"use": "aggregate", "by": "x", "params": params}} for params in ({}, {"ttl": "90s"})]
        jobs += [{"n": {"use": "python_keyed", "by": "x", "params": {"file": str(script)}}},
                 {"n": {"use": "sql_keyed", "by": "x",
                        "params": {"state": "timestamp", "until": "state + 90000", "end": "SELECT state FROM record"}}},
                 {"g": groups, "n": {"use": "sql", "from": "g", "params": {"select": "SELECT n FROM record", "table": True}}},
                 {"g": groups, "n": {"use": "aggregate", "from": "g", "table": True, "by": "n", "params": COUNT}}]
        for nodes in jobs:
            with self.subTest(nodes=nodes):
                usual, empty = (self.attempt([{"x": x} for x in (key, key, "b", "b", "b", key)], **nodes) for key in ("A", ""))
                self.assertTrue(usual[0])
                self.assertEqual(repr(empty[0]), repr(usual[0]).replace("A", ""))

    def groups(self, texts, by, **node):
        """Each text is the JSON of x. Returns the last value of each key."""
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "n"}},
                        "operators": {"n": {"from": "in", "use": "aggregate", "by": by, "params": COUNT, **node}}})
        lines = self.job.write_file("in.jsonl", "".join(f'{{"x": {text}, "y": "a"}}\n' for text in texts))
        done = self.job.call("try", lines, "--output", "json")
        self.assertNotIn("level=warn", done.stderr)
        return {row["key"]: row["value"] for row in harness.objects(done.stdout)}

    def test_equal_values_have_one_key(self):
        equal = {"21": ["21", "21.0", "2.1e1", "2100E-2"], "0": ["0", "-0.0", "0e5"], "-0.05": ["-0.050", "-5e-2"],
                 "1000": ["1e3", "1000.00"], "1.5e+60": ["15e59", "1.50E60"], "1e-50": ["1e-50", "0.1e-49"],
                 "12345678901234567890.1": ["12345678901234567890.10"], "12345678901234567890.2": ["12345678901234567890.2"],
                 '{"a":[1,"ö"],"b":null}': ['{"b": null, "a": [1.0, "\\u00f6"]}', '{"a":[1,"ö"],"b":null}']}
        texts = [text for spellings in equal.values() for text in spellings]
        for by, key in ("x", "{}"), (["y", "x"], '["a",{}]'):
            self.assertEqual(self.groups(texts, by), {key.format(plain): {"n": len(same)} for plain, same in equal.items()})
        for by, key in ("x * 1", "21"), ("round(x)", "21"), ("json_object('y', y, 'x', x)", '{"y":"a","x":21}'):
            self.assertEqual(self.groups(equal["21"], by), {key: {"n": 4}})

    def test_a_text_keeps_its_digits(self):
        self.assertCountEqual(self.groups(['"1.10"', '"1.1"'], "x"), ["1.10", "1.1"])
        self.assertCountEqual(self.groups(["21", "21.0"], "x::text"), ["21", "21.0"])
        self.assertCountEqual(self.groups(["21", "21.0"], ["y", "to_json(x)"]), ['["a",21]', '["a",21.0]'])

    def test_the_text_null_is_not_null(self):
        self.assertEqual(self.groups(["null", '"null"', r'"\"null\""'], "x", select="x, n"),
                         {"null": {"x": None, "n": 1}, '"null"': {"x": "null", "n": 1}, '""null""': {"x": '"null"', "n": 1}})

    def test_a_record_fails_if_select_would_lose_the_kind_of_its_item(self):
        for text, select, advice in [('"10115"', "{} AS x", "(x)::text"),
                                     ('"true"', "json_object('x', {}) AS value", "(x)::text"),
                                     (str(2**64 - 1), "{} AS x", "json((x)::text)"), ('{"a":1}', "{} AS x", "json((x)::text)")]:
            with self.subTest(text):
                with self.assertRaisesRegex(AssertionError, re.escape(f"x is {text}") + ".*write " + re.escape(advice)):
                    self.groups([text], "x", select=select.format("x"))
                self.assertEqual(list(self.groups([text], "x", select=select.format(advice)).values()), [{"x": json.loads(text)}])
        self.expect_warning(None, ["10115"], select="n")
        self.expect_warning(None, ["a", 7, 1.5, True, None], select="x, n")

    def test_so_it_does_for_a_formula_and_for_having(self):
        def counts(x="x", column="count(*)", having="true"):
            node = {"use": "aggregate", "by": "x", "params": {"columns": [column.format(x) + " AS n"]},
                    "having": having.format(x)}
            return [value["n"] for _, value in self.attempt([{"x": "123"}], n=node)[0]]

        for label, given, expected in [("columns", {"column": "json_object('x', {}, 'n', count(*))"}, [{"x": "123", "n": 1}]),
                                       ("columns", {"column": "CASE WHEN count(*) > 0 THEN {} END"}, ["123"]),
                                       ("having", {"having": "{} < '20'"}, [1]),
                                       ("having", {"having": "{} <> '0123'"}, [1]),
                                       ("having", {"having": "{} IN ('a', '123.0')"}, []),
                                       ("having", {"having": "nullif({}, '0123') IS NULL"}, [])]:
            with self.subTest(given):
                with self.assertRaisesRegex(AssertionError, rf"write \(x\)::text for it in {label}"):
                    counts(**given)
                self.assertEqual(counts("(x)::text", **given), expected)
        self.assertEqual(counts(column="x || count(*)", having="x > 20 AND x = '123' AND x IN ('123', 'a')"), ["1231"])

    def test_two_forms_of_one_key_fail_where_they_cannot_be_made_one(self):
        times = ["2024-05-01T10:00:00Z", "2024-05-01 11:00:00"]
        self.expect_warning(None, times, by="date_trunc('day', x)::timestamptz")
        for node, values, advice in [({"use": "aggregate", "by": "date_trunc('day', x)"}, times, "::timestamptz"),
                                     ({"use": "sql", "params": {"select": "SELECT x AS key FROM record"}}, [21, 21.0], "::int")]:
            with self.subTest(node), self.assertRaisesRegex(AssertionError, f"another form than an earlier key.*{advice}"):
                self.attempt([{"x": x} for x in values], n=node)

    def test_the_end_of_a_state_warns_of_a_field_that_it_cannot_have(self):
        params = {"state": "json_object('at', timestamp)", "until": "state.at + 1", "end": "SELECT key AS id FROM record"}
        self.expect_warning(None, ["a"], use="sql_keyed", params=params)
        self.expect_warning('no state had the field "ts"', ["a"], use="sql_keyed", params=params | {"until": "state.ts + 1"})
        self.expect_warning("x is always NULL", ["a"], use="sql_keyed", params=params | {"end": "SELECT x FROM record"})
        self.job.check()


if __name__ == "__main__":
    unittest.main()
