#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A typed reader takes nested JSON for a string, and a boolean for a number."""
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


def sql(columns):
    return {"use": "sql", "params": {"select": f"SELECT {columns} FROM record"}}


def aggregate(*columns):
    return {"use": "aggregate", "params": {"columns": columns}}


class TypedReaders(harness.TestCase):
    def define(self, *nodes, **sink):
        """Writes a job whose nodes form a chain."""
        names = ["in", *(f"n{i}" for i in range(len(nodes)))]
        self.job = self.enterContext(harness.Job())
        for kind, schema in SCHEMAS.items():
            self.job.write_file(kind, schema)
        self.job.write({"application": "kinds", "sources": {"in": {"topic": "in"}},
                        "operators": {names[i + 1]: {"from": names[i], **node} for i, node in enumerate(nodes)},
                        "sinks": {"out": {"topic": "out", "from": names[-1], **sink}}})
        self.job.check("--strict")

    def results(self):
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": event} for event in EVENTS])
        self.assertNotIn("level=warn", self.job.run())
        return [record["value"] for record in self.job.consume("out")]

    def test_each_schema_takes_an_object_as_a_string_and_a_boolean_as_a_number(self):
        for kind in SCHEMAS:
            with self.subTest(kind):
                framing = {} if kind == "connect_json" else {"framing": "none"}
                self.define(ENVELOPE, format={"type": kind, "schema": kind, **framing})
                self.assertEqual(self.results(), [
                    harness.text_of({"payload": EVENTS[0], "former": "", "flag": 1, "share": 1.0}),
                    harness.text_of({"payload": EVENTS[1], "former": EVENTS[0], "flag": 0, "share": 0.0})])

    def test_aggregate_takes_a_boolean_as_a_number(self):
        self.define(sql(f"{FLAG} AS f"),
                    aggregate(*(f"{name}(f) AS {name}" for name in ("sum", "avg", "min", "max", "variance"))))
        self.assertEqual(self.results()[-1], '{"sum":1,"avg":0.5,"min":0,"max":1,"variance":0.5}')


if __name__ == "__main__":
    unittest.main()
