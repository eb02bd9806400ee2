#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`topology declare` on topics: their formats, their schemas and their keys."""
import base64
import contextlib
import json
import struct
import sys
import unittest
from decimal import Decimal

import harness
from declaring import columns_of, select_all

sys.path.insert(0, str(harness.ROOT / "tests" / "formats"))
from mock_registry import Registry

AVRO = {"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "code", "type": ["null", "string"]},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "due", "type": ["null", {"type": "int", "logicalType": "date"}]},
    {"name": "sizes", "type": {"type": "map", "values": {"type": "array", "items": "float"}}},
    {"name": "either", "type": ["int", "string"]}, {"name": "parent", "type": ["null", "Order"]}]}
AVRO_TYPES = {"id": "BIGINT", "code": "TEXT", "total": "DECIMAL(9, 2)", "placed": "TIMESTAMP WITH TIME ZONE", "due": "DATE",
              "sizes": "MAP<TEXT, ARRAY<DOUBLE>>", "either": "JSON", "parent": "JSON"}
ORDER = {"id": 7, "code": "2024-05-01", "total": 12.5, "placed": "2024-05-01T10:00:00.000001Z", "due": None,
         "sizes": {"a": [1.5]}, "either": 1, "parent": None}
PROTOBUF = """syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
message Other { bool a = 1; }
message Visit { uint64 id = 1; google.protobuf.Timestamp at = 2; map<int32, Other> seen = 3; repeated bytes raw = 4;
                google.protobuf.DoubleValue share = 5; }"""
JSON_SCHEMA = {"type": "object", "$defs": {"node": {"type": "object", "properties": {"next": {"$ref": "#/$defs/node"}}}},
               "properties": {"n": {"type": ["number", "null"]},
                              "day": {"oneOf": [{"type": "null"}, {"type": "string", "format": "date"}]},
                              "list": {"$ref": "#/$defs/node"}, "unseen": {"type": "boolean"}}}


def struct_of(**fields):
    return {"type": "struct", "optional": True,
            "fields": [{"field": name, "optional": True, **kind} for name, kind in fields.items()]}


def event(operation, row):
    return {"op": operation, "before": None, "after": row, "source": {}}


class Topics(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.registry = self.enterContext(contextlib.closing(Registry()))
        self.settings = f"SET application = 'shop'; SET registry.url = '{self.registry.url}';\n"
        self.write_job()

    def write_job(self, **formats):
        self.job.write({"application": "shop", "registry": {"url": self.registry.url}, "sources": {"in": {"topic": "shop.in"}},
                        "sinks": {"out": {"topic": "shop.orders", "from": "in", **formats}}})

    def fill(self, records, *words, partitions=1):
        self.job.create_topics("shop.orders", *words, partitions=partitions)
        self.job.produce("shop.orders", records)

    def declare(self, *words):
        done = self.job.execute("declare", "shop.orders", "--job", self.job.file, *words)
        self.assertEqual(done.stderr, "")
        return done.stdout

    def select(self, statement):
        rows, log = select_all(self.job, statement, settings=self.settings)
        self.assertNotIn("level=warn", log)
        return rows

    def test_avro_with_a_java_key_in_a_compacted_topic(self):
        self.registry.add("shop.orders-value", AVRO)
        self.write_job(format="avro", key_format="long")
        self.fill([{"key": "7", "value": ORDER}], "--set", "cleanup.policy=compact")
        statement = self.declare()
        self.assertEqual(columns_of(statement)[0], AVRO_TYPES)
        self.assertIn("\n  PRIMARY KEY (id)\n) WITH (topic = 'shop.orders', key_format = 'long', format = 'avro');", statement)
        self.assertEqual(self.select(statement), [ORDER])

    def test_versions_of_a_schema_add_up(self):
        self.job.create_topics("shop.orders")
        self.write_job(format="avro")
        for fields in ({"n": "int", "old": "boolean"}, {"n": "double", "new": "boolean"}):
            self.registry.add("shop.orders-value", {"type": "record", "name": "R", "fields": [
                {"name": name, "type": kind} for name, kind in fields.items()]})
            self.job.produce("shop.orders", [{"value": dict.fromkeys(fields, 1)}])
        self.assertEqual(columns_of(self.declare())[0], {"n": "DOUBLE", "old": "BOOLEAN", "new": "BOOLEAN"})

    def test_an_empty_topic_goes_by_its_subjects(self):
        self.job.create_topics("shop.orders", "--set", "cleanup.policy=compact")
        self.assertIn("no records", self.job.execute("declare", "shop.orders", "--job", self.job.file, code=1).stderr)
        self.registry.add("shop.orders-value", AVRO)
        self.registry.add("shop.orders-key", {"type": "record", "name": "Key", "fields": AVRO["fields"][:1]})
        statement = self.declare()
        self.assertEqual(columns_of(statement)[0], AVRO_TYPES)
        self.assertIn("\n  PRIMARY KEY (id)\n) WITH (topic = 'shop.orders', key_format = 'avro', format = 'avro');", statement)

    def test_protobuf_goes_by_the_message_of_the_records(self):
        self.registry.add("shop.orders-value", PROTOBUF, "PROTOBUF")
        self.write_job(format={"type": "protobuf", "message": "Visit"})
        visit = {"id": 2**64 - 1, "at": "2024-05-01T10:00:00Z", "seen": {"1": {"a": True}}, "raw": ["AP8="], "share": None}
        self.fill([{"value": visit}])
        statement = self.declare()
        self.assertEqual(columns_of(statement)[0], {"id": "DECIMAL(20, 0)", "at": "TIMESTAMP WITH TIME ZONE",
                                                    "seen": "MAP<TEXT, ROW<a BOOLEAN>>", "raw": "ARRAY<TEXT>", "share": "DOUBLE"})
        self.assertEqual(self.select(statement), [visit])

    def test_a_json_schema_wins_over_samples(self):
        self.registry.add("shop.orders-value", JSON_SCHEMA, "JSON")
        self.write_job(format="json_schema")
        self.fill([{"value": {"n": 1, "day": None, "list": {"next": {}}, "extra": 1}}])
        statement = self.declare()
        self.assertEqual(columns_of(statement)[0],
                         {"n": "DOUBLE", "day": "DATE", "list": "ROW<next JSON>", "unseen": "BOOLEAN", "extra": "BIGINT"})
        self.assertIn("format = 'json_schema'", statement)
        self.assertEqual(columns_of(statement)[1]["unseen"], "no sample has this field")

    def test_only_the_warnings_that_a_comment_announces_pass_the_check(self):
        for topic, policy, names in [("keyless", "compact", ["n"]), ("unseen", "delete", ["n", "m", "a.b"])]:
            with self.subTest(topic):
                schema = {"type": "object", "properties": {name: {"type": "integer"} for name in names}}
                value = self.registry.add(f"{topic}-value", schema, "JSON") + b'{"n": 1}'
                key = self.registry.add(f"{topic}-key", '"int"') + b"\4"
                self.job.create_topics(topic, "--set", f"cleanup.policy={policy}")
                self.job.produce(topic, [{"key_base64": base64.b64encode(key).decode(),
                                          "value_base64": base64.b64encode(value).decode()}])
                self.assertEqual(self.job.execute("declare", topic, "--job", self.job.file).stderr, "")
                self.registry.schemas[len(self.registry.schemas)]["ruleSet"] = {
                    "domainRules": [{"name": "pii", "type": "ENCRYPT", "mode": "WRITEREAD"}]}
                self.assertIn("does not decrypt", self.job.execute("declare", topic, "--job", self.job.file, code=1).stderr)

    def test_a_frame_needs_a_registry(self):
        self.job.create_topics("shop.orders")
        self.job.produce("shop.orders", [{"value_base64": base64.b64encode(b"\0" + struct.pack(">i", 5) + b"\2").decode()}])
        done = self.job.execute("declare", "shop.orders", "--broker", "local:shop.data", code=1)
        self.assertIn("the schema 5, but there is no registry", done.stderr)

    def test_debezium_with_the_schemas_of_connect(self):
        key = struct_of(shop={"type": "string"}, id={"type": "int32"})
        row = struct_of(id={"type": "int32"}, shop={"type": "string"}, born={"type": "int32", "name": "io.debezium.time.Date"},
                        total={"type": "bytes", "name": "org.apache.kafka.connect.data.Decimal",
                               "parameters": {"scale": "2", "connect.decimal.precision": "12"}},
                        placed={"type": "int64", "name": "io.debezium.time.MicroTimestamp"},
                        paid={"type": "string", "name": "io.debezium.time.ZonedTimestamp"},
                        took={"type": "int64", "name": "io.debezium.time.MicroTime"})
        schema = struct_of(before=row, after=row, source=struct_of(), op={"type": "string"})
        given = {"id": 1, "shop": "a", "born": -1, "total": "Eg==", "placed": 1, "paid": None, "took": 25 * 3600 * 10**6}
        self.fill([{"key": {"schema": key, "payload": {"shop": "a", "id": number}},
                    "value": value and {"schema": schema, "payload": value}}
                   for number, value in [(1, event("r", given)), (2, event("d", None)), (2, None)]])
        statement = self.declare()
        types, comments = columns_of(statement)
        self.assertEqual(types, {"id": "BIGINT", "shop": "TEXT", "born": "DATE", "total": "DECIMAL(12, 2)", "placed": "TIMESTAMP",
                                 "paid": "TIMESTAMP WITH TIME ZONE", "took": "TEXT"})
        self.assertIn("25:00:00", comments["took"])
        self.assertIn("\n  PRIMARY KEY (shop, id)\n", statement)
        self.assertEqual(self.select(statement), [{**given, "born": "1969-12-31", "total": Decimal("0.18"),
                                                   "placed": "1970-01-01T00:00:00.000001", "took": "25:00:00.000000"}])
        self.assertIn("\n  PRIMARY KEY (shop, id)\n", self.declare("--last", 2))  # Only the deletion is left.

    def test_debezium_without_schemas_leaves_its_encodings_to_comments(self):
        row = {"id": 1, "total": "AeJA", "born": 19844, "placed": 1714557600000000}
        self.fill([{"key": {"id": 1}, "value": event("c", row)}])
        statement = self.declare()
        self.assertIn("\n  PRIMARY KEY (id)\n) WITH (topic = 'shop.orders', format.unwrap = 'debezium', exact = true);",
                      statement)
        types, comments = columns_of(statement)
        self.assertEqual(set(types.values()), {"BIGINT", "TEXT"})
        for name, doubt in {"total": "base64", "born": "'days'", "placed": "'us'"}.items():
            self.assertIn(doubt, comments[name])

    def test_a_large_value_that_debezium_left_out_gets_a_comment(self):
        self.fill([{"key": {"id": 1}, "value": event(operation, {"id": 1, "bio": bio})}
                   for operation, bio in (("c", "so long"), ("u", "__debezium_unavailable_value"))])
        types, comments = columns_of(self.declare())
        self.assertEqual(types, {"id": "BIGINT", "bio": "TEXT"})
        self.assertIn("REPLICA IDENTITY FULL", comments["bio"])

    def test_a_key_is_declared_only_where_it_is_known(self):
        rows = [{"id": "a", "n": 1, "same": 1}, {"id": "b", "n": 2, "same": 2}]
        for number, (policy, keys, text) in enumerate([
                ("compact", ["a", '"b"'], "\n  PRIMARY KEY (id)\n"), ("delete", ["a", "b"], "-- PRIMARY KEY (id),"),
                ("compact", ["1", "2"], "PRIMARY KEY (n) or PRIMARY KEY (same)"), ("compact", ["a", "a"], "hold no column")]):
            with self.subTest(text):
                self.job.create_topics(f"t{number}", "--set", f"cleanup.policy={policy}")
                self.job.produce(f"t{number}", [{"key": key, "value": row} for key, row in zip(keys, rows, strict=True)])
                statement = self.job.execute("declare", f"t{number}", "--job", self.job.file).stdout
                self.assertIn(text, statement)
                self.assertEqual("\n  PRIMARY KEY" in statement, number == 0)

    def test_the_newest_records_count_and_disorder_is_that_of_a_partition(self):
        values = [(0, "old"), (0, "2024-05-09"), (1, "2024-05-03"), (1, "2024-05-01")]
        self.fill([{"value": {"day": day}, "partition": partition, "timestamp_ms": 1700000000000 + number}
                   for number, (partition, day) in enumerate(values)], partitions=2)
        self.assertEqual(columns_of(self.declare())[0], {"day": "TEXT"})
        self.assertIn("day - INTERVAL '2' DAY", self.declare("--last", 3))

    def test_the_job_may_lack_its_sources_and_the_secrets_of_its_sinks(self):
        self.fill([{"value": {"a": 1}}])
        statement = self.declare()
        for name, text in [("shop.sql", "-- a;\nCREATE VIEW v AS SELECT ';' FROM orders; SET operators.v.params.places = 2;"),
                           ("other.sql", self.settings),
                           ("other.json", json.dumps({"application": "shop", "sinks": {"s": {"topic": "${UNSET_NAME}"}}}))]:
            self.job.write_file(name, text)
            self.assertEqual(self.job.execute("declare", "shop.orders", "--job", name).stdout, statement)
        done = self.job.execute("declare", "shop.order", "--job", "shop.sql", code=1)
        self.assertIn('did you mean "shop.orders"', done.stderr)


if __name__ == "__main__":
    unittest.main()
