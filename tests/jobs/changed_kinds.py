#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""SQL nests the JSON that 0.4.0 wrote as a string, and writes its 1 and 0 as booleans.

Typed readers take both, and `check` names the others.
"""
import json
import unittest

import harness

EVENTS = ['{"amount":2,"note":"a \\"b\\""}', '{"amount":0,"paid":false}']
FLAG = "coalesce(paid, amount > 0)"
ENVELOPE = {"use": "sql_keyed", "params": {
    "state": "value",
    "select": f"SELECT value AS payload, coalesce(before, '') AS former, {FLAG} AS flag, {FLAG} AS share FROM record"}}
SCHEMAS = {
    "avro": json.dumps({"type": "record", "name": "E", "fields": [{"name": name, "type": kind} for name, kind in {
        "payload": "string", "former": ["null", "string"], "flag": "int", "share": "double"}.items()]}),
    "protobuf": 'syntax = "proto3"; message E { string payload = 1; string former = 2; int32 flag = 3; double share = 4; }',
    "connect_json": json.dumps({"type": "struct", "fields": [{"field": name, "type": kind} for name, kind in {
        "payload": "string", "former": "string", "flag": "int32", "share": "double"}.items()]}),
}
PYTHON = {"use": "python", "params": {"file": "reader.py"}}


def sql(columns):
    return {"use": "sql", "params": {"select": f"SELECT {columns} FROM record"}}


def keyed(state, columns):
    return {"use": "sql_keyed", "params": {"state": state, "select": f"SELECT {columns} FROM record"}}


def aggregate(*columns):
    return {"use": "aggregate", "params": {"columns": columns}}


class ChangedKinds(harness.TestCase):
    def define(self, *nodes, **sink):
        """Writes a job whose nodes form a chain, and returns what `check` says of it."""
        names = ["in", *(f"n{i}" for i in range(len(nodes)))]
        self.job = self.enterContext(harness.Job())
        self.job.write_file("reader.py", "def process(record, ctx):\n    ctx.emit(record.value)\n")
        for kind, schema in SCHEMAS.items():
            self.job.write_file(kind, schema)
        self.job.write({"application": "kinds", "sources": {"in": {"topic": "in"}},
                        "operators": {names[i + 1]: {"from": names[i], **node} for i, node in enumerate(nodes)},
                        "sinks": {"out": {"topic": "out", "from": names[-1], **sink}}})
        return self.job.check("--strict")

    def results(self):
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": event} for event in EVENTS])
        self.assertNotIn("level=warn", self.job.run())
        return [record["value"] for record in self.job.consume("out")]

    def test_each_schema_takes_an_object_as_a_string_and_a_boolean_as_a_number(self):
        for kind in SCHEMAS:
            with self.subTest(kind):
                framing = {} if kind == "connect_json" else {"framing": "none"}
                self.assertNotIn("0.4.0", self.define(ENVELOPE, format={"type": kind, "schema": kind, **framing}))
                self.assertEqual(self.results(), [
                    harness.text_of({"payload": EVENTS[0], "former": "", "flag": 1, "share": 1.0}),
                    harness.text_of({"payload": EVENTS[1], "former": EVENTS[0], "flag": 0, "share": 0.0})])

    def test_aggregate_takes_a_boolean_as_a_number(self):
        self.define(sql(f"{FLAG} AS f"),
                    aggregate(*(f"{name}(f) AS {name}" for name in ("sum", "avg", "min", "max", "variance"))))
        self.assertEqual(self.results()[-1], '{"sum":1,"avg":0.5,"min":0,"max":1,"variance":0.5}')

    def test_check_names_the_place_and_both_fixes(self):
        for make, name, place in [
            (lambda x: sql(f"{x} AS payload"), "value", 'the column "payload"'),
            (lambda x: sql(f"json_object('p', {x}) AS value"), "value", 'the column "value"'),
            (lambda x: keyed("value", f"{x} AS former"), "before", 'the column "former"'),
            (lambda x: aggregate(f"list({x}) AS l"), "record.value", "AS l"),
        ]:
            with self.subTest(place):
                self.assertRegex(self.define(make(name), PYTHON),
                                 rf'n0.*{place}.* nests .*"n1" needs .*{name}::text, and else json\({name}\)')
                for fix, event in (f"{name}::text", json.dumps(EVENTS[0])), (f"json({name})", EVENTS[0]):
                    self.assertNotIn("0.4.0", self.define(make(fix)))
                    self.assertIn(event, "".join(self.results()))

    def test_check_names_a_boolean_that_own_code_reads(self):
        self.assertIn(f'"n1" needs the number, write ({FLAG})::int', self.define(sql(f"{FLAG} AS f"), PYTHON))
        self.assertNotIn("0.4.0", self.define(sql(f"({FLAG})::int AS n, ({FLAG})::boolean AS b"), PYTHON))
        self.assertEqual(self.results(), ['{"n":1,"b":true}', '{"n":0,"b":false}'])

    def test_a_state_that_is_a_number_gets_no_note(self):
        self.assertNotIn("0.4.0", self.define(keyed("coalesce(state, 0) + amount", "state AS total, paid"), PYTHON))


if __name__ == "__main__":
    unittest.main()
