#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`fields` of a source: only these are processed, sent and stored."""
import contextlib
import json
import re
import sqlite3
import unittest

import harness

TIME_MS = 1_700_000_000_000


class Fields(harness.TestCase):
    def write(self, fields, operators=None, sinks=None, source=None, **more):
        listed = {} if fields is None else {"fields": fields}
        self.job.write({"application": "t", "broker": {"directory": "data"}, "state": {"directory": "state"},
                        "sources": {"in": {"topic": "in", **listed, **(source or {})}}, "operators": operators or {},
                        "sinks": sinks or {"out": {"topic": "out", "from": [*(operators or ["in"])][-1]}}, **more})

    def process(self, *values):
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": value} for value in values])
        self.job.run()
        return [record["value"] for record in self.job.consume("out")]

    def test_values_keep_their_text_and_the_order_of_the_list(self):
        self.write(["b", "a.x", "a.y.z", "list[0].n", "whole.part", "whole", 'q"uote', '"in.quotes"'])
        cases = {
            '{"a": {"y": {"z": 1.10, "w": 2}, "x": "\\u00e9\\n"}, "c": 3, "b": [1, 2]}':
                '{"b":[1, 2],"a":{"x":"\\u00e9\\n","y":{"z":1.10}}}',
            '{"a": null, "b": 12345678901234567890123}': '{"b":12345678901234567890123,"a":null}',
            '{"a": {"other": 1}}': '{"a":{}}',
            '{"a.x": true, "in.quotes": false, "q\\"uote": ""}': '{"a.x":true,"q\\"uote":"","in.quotes":false}',
            '{"list": [{"n": 1, "m": 2}], "whole": {"part": 1, "more": 2}}':
                '{"list":[{"n": 1, "m": 2}],"whole":{"part": 1, "more": 2}}',
            '{"\\u0062": 1, "b": 2}': '{"b":1}',
            " {} ": "{}",
            None: None}
        self.assertEqual(self.process(*cases), list(cases.values()))

    def test_a_value_that_is_no_object_fails_and_its_dead_letter_is_whole(self):
        self.write(["n"], {"once": {"use": "distinct", "from": "in", "params": {"field": "n"}}},
                   on_error="dead_letter", dead_letter="dead")
        failing = ["[1]", '{"n": 1', '{"more": 1}']
        self.assertEqual(self.process(*failing, '{"n": 2, "more": 1}'), ['{"n":2}'])
        dead = self.job.consume("dead")
        self.assertEqual([record["value"] for record in dead], failing)
        self.assertIn("needs a JSON object, but the value is other JSON", json.dumps(dead[0]["headers"]))

    def test_a_listed_field_that_no_record_has_is_named(self):
        self.write(["id", "ammount", "items[*].sku", "items[0].sku", "rare.note"])
        self.job.create_topics()
        row = {"id": 1, "amount": 5, "items": [{"sku": 7}]}
        self.job.produce("in", [{"key": "k", "value": value} for value in (row, None, {**row, "rare": {"note": None}})])
        self.assertEqual(re.findall(r"level=warn component=node (.*)", self.job.run()), [
            'node "in": no record had the field "ammount" of its "fields"; the most similar name is amount',
            'node "in": no record had the field "items[*].sku" of its "fields"; the most similar name is items[0].sku'])

    def test_the_timestamp_need_not_be_listed(self):
        self.write(["shop", "id"], {"once": {"use": "distinct", "from": "in", "by": "shop", "params": {"field": "id"}}},
                   source={"timestamp": "at.ms"})
        rows = [{"id": n % 2, "shop": "s", "secret": "hidden", "at": {"ms": TIME_MS + n}} for n in range(4)]
        self.assertEqual(self.process(*rows), ['{"shop":"s","id":0}', '{"shop":"s","id":1}'])
        self.assertEqual([record["timestamp_ms"] for record in self.job.consume("out")], [TIME_MS, TIME_MS + 1])

    def test_try_and_a_database_sink_get_the_same_values(self):
        self.write(["n"], sinks={"db": {"use": "sqlite", "from": "in",
                                        "params": {"file": "t.db", "write": "INSERT INTO rows VALUES (:value)"}}})
        tried = self.job.call("try", self.job.write_file("in.jsonl", '{"n": 1, "m": 2}\n')).stdout
        self.assertEqual([row["value"] for row in harness.objects(tried)], [{"n": 1}])
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db")) as database:
            database.execute("CREATE TABLE rows (value)")
            self.job.create_topics()
            self.job.produce("in", [{"key": "k", "value": {"n": 1, "m": 2}}])
            self.job.run()
            self.assertEqual(database.execute("SELECT CAST(value AS TEXT) FROM rows").fetchall(), [('{"n":1}',)])

    def test_a_database_sink_goes_on_when_the_list_comes_and_goes(self):
        sinks = {"db": {"use": "sqlite", "from": "in", "params": {"file": "t.db", "write": "INSERT INTO rows VALUES (:value)"}}}
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db")) as database:
            database.execute("CREATE TABLE rows (value)")
            for n, fields in enumerate((None, ["n"], None)):
                self.write(fields, sinks=sinks, source={"timestamp": "at"})
                if n == 0:
                    self.job.create_topics()
                self.job.produce("in", [{"key": "k", "value": {"n": 2 * n + i, "at": TIME_MS}} for i in range(2)])
                self.job.run()
            self.assertEqual([json.loads(value) for value, in database.execute("SELECT value FROM rows")],
                             [{"n": n} if n in (2, 3) else {"n": n, "at": TIME_MS} for n in range(6)])

    def test_a_database_sink_rejects_a_value_that_is_no_object(self):
        write = "INSERT INTO rows VALUES (:value)"
        self.write(["n"], sinks={"db": {"use": "sqlite", "from": "in", "params": {"file": "t.db", "write": write}}},
                   on_error="dead_letter", dead_letter="dead")
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db")) as database:
            database.execute("CREATE TABLE rows (value CHECK (CAST(value AS TEXT) != '{}'))")
            self.job.create_topics()
            self.job.produce("in", [{"key": "k", "value": value} for value in ("[1]", '{"m": 1}', '{"n": 1, "m": 2}')])
            self.job.run()
            self.assertEqual(database.execute("SELECT CAST(value AS TEXT) FROM rows").fetchall(), [('{"n":1}',)])
        self.assertEqual([record["value"] for record in self.job.consume("dead")], ["[1]", '{"m": 1}'])

    def test_a_case_gives_a_database_sink_the_fields_and_the_time_of_its_source(self):
        sink = {"use": "sqlite", "from": "in", "params": {"file": "t.db", "write": "INSERT INTO rows VALUES (:value)"}}
        self.job.write({"application": "t", "on_error": "skip",
                        "sources": {"other": {"topics": ["a", "b"]}, "in": {"topic": "in", "fields": ["n"], "timestamp": "at"}},
                        "sinks": {"copy": {"topic": "copy", "from": "other"}, "db": sink}})
        self.job.test([harness.to("in", "k", {"n": 1, "at": TIME_MS}),
                       harness.out("k", {"n": 1}, topic="db", timestamp_ms=TIME_MS), harness.to("in", "k", {"n": 2})])

    def test_check_names_a_field_that_is_read_and_not_listed(self):
        operators = {"sums": {"use": "aggregate", "from": "in", "by": "shop.id", "params": {"columns": ["sum(amount) AS total"]}}}
        self.write(["shop.id"], operators)
        self.assertIn('the field "amount" is always NULL', self.job.check("--strict", code=2))
        self.write(["shop.id", "amount"], operators)
        self.assertNotIn("always NULL", self.job.check())
        self.write(["shop.name", "amount"], operators)
        self.assertIn('the field "shop.id" is always NULL, since source "in" drops it', self.job.check(code=2))
        join = {"pairs": {"use": "join_streams", "from": {"left": "in", "right": "in"}, "by": {"left": "id", "right": "id"},
                          "select": "left.shop, right.amount", "params": {"after": "1m"}}}
        self.write(["id", "shop.name"], join)
        self.assertEqual(re.findall(r'the field "(.*)" is always NULL', self.job.check(code=2)), ["right.amount"])
        self.write([])
        self.assertIn("expected at least one field", self.job.check(code=2))

    def test_check_names_all_dropped_fields_of_a_node(self):
        self.write(["shop"], {"sums": {"use": "aggregate", "from": "in", "where": "paid", "by": "shop",
                                       "params": {"columns": ["sum(amount) AS total", "max(amount) AS top", "min(tax) AS tax"]}}})
        self.assertRegex(self.job.check(code=2), r'(?m)the field "amount" is always NULL.* that the node reads: "tax", "paid"$')


if __name__ == "__main__":
    unittest.main()
