#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""debezium_types.py Codec, or PORT Sinks: each logical type of Kafka Connect and Debezium, from the event to the database."""
import base64
import json
import os
import re
import struct
import subprocess
import sys
import typing
import unittest

import harness
from probe import Probe, Refused, zigzag

CONNECT, TIME, DATA = "org.apache.kafka.connect.data.", "io.debezium.time.", "io.debezium.data."
SAME, REFUSED = object(), object()
PORT = int(sys.argv.pop(1)) if sys.argv[1:] and sys.argv[1].isdigit() else None


class Value(typing.NamedTuple):
    """A database's entry is the column's type and what it then holds."""

    name: str | None
    schema: str | dict
    sent: object
    decoded: object = SAME
    postgresql: tuple | None = None
    mariadb: tuple | None = None
    written: object = SAME


def base64_of(data):
    return base64.b64encode(data).decode()


def struct_of(**fields):
    return {"type": "struct", "fields": [{"field": name, "optional": True, **(kind if isinstance(kind, dict) else {"type": kind})}
                                         for name, kind in fields.items()]}


def bits(length):
    return {"type": "bytes", "parameters": {"length": str(length)}}


def both(kind, text):
    return (kind, text), (kind, text)


WKB = base64_of(struct.pack("<BIdd", 1, 1, 1.5, -2))
POINT, GEOMETRY = struct_of(x="double", y="double", wkb="bytes", srid="int32"), struct_of(wkb="bytes", srid="int32")
MAP = {"type": "map", "keys": {"type": "string"}, "values": {"type": "string", "optional": True}}
MOMENT, SHOWN = 1714564800, "2024-05-01 12:00:00"
VALUES = [
    Value(CONNECT + "Date", "int32", 19844, "2024-05-01", *both("date", "2024-05-01")),
    Value(CONNECT + "Time", "int32", 86400000, "24:00:00.000", *both("time", "24:00:00")),
    Value(CONNECT + "Timestamp", "int64", MOMENT * 1000, "2024-05-01T12:00:00.000Z", ("timestamp", SHOWN), ("datetime", SHOWN)),
    Value(CONNECT + "Timestamp", "int64", 9223372036825200000, "infinity", ("timestamp", "infinity"), ("datetime", REFUSED)),
    Value(CONNECT + "Decimal", {"type": "bytes", "parameters": {"scale": "2"}}, "Eg==", 0.18, *both("decimal(5,2)", "0.18")),
    Value(TIME + "Date", "int32", -1, "1969-12-31", *both("date", "1969-12-31")),
    Value(TIME + "Date", "int32", 2146033979, "infinity", ("date", "infinity")),
    Value(TIME + "Date", "int32", -2147472692, "infinity", ("date", "infinity"), written=2146033979),
    Value(TIME + "Date", "int32", -2147472691, "-infinity", ("date", "-infinity")),
    Value(TIME + "Time", "int32", 45296000, "12:34:56.000", *both("time", "12:34:56")),
    Value(TIME + "MicroTime", "int64", 86400 * 10**6, "24:00:00.000000", *both("time", "24:00:00")),
    Value(TIME + "MicroTime", "int64", -1500000, "-00:00:01.500000", ("interval", "-00:00:01.5"), ("time(1)", "-00:00:01.5")),
    Value(TIME + "MicroTime", "int64", 3020399 * 10**6, "838:59:59.000000", ("interval", "838:59:59"), ("time", "838:59:59")),
    Value(TIME + "NanoTime", "int64", 3723000004000, "01:02:03.000004000", *both("time(6)", "01:02:03.000004")),
    Value(TIME + "Timestamp", "int64", -9223372036832400000, "-infinity", ("timestamp", "-infinity")),
    Value(TIME + "MicroTimestamp", "int64", MOMENT * 10**6 + 1, "2024-05-01T12:00:00.000001Z",
          ("timestamp", SHOWN + ".000001"), ("datetime(6)", SHOWN + ".000001")),
    Value(TIME + "MicroTimestamp", "int64", 2**63 - 1, "infinity", ("timestamp", "infinity"), written=9223372036825200000),
    Value(TIME + "MicroTimestamp", "int64", -2**63, "-infinity", ("timestamp", "-infinity"), written=-9223372036832400000),
    Value(TIME + "NanoTimestamp", "int64", MOMENT * 10**9, "2024-05-01T12:00:00.000000000Z",
          ("timestamp", SHOWN), ("datetime", SHOWN)),
    Value(TIME + "NanoTimestamp", "int64", 9223372036825200000, "infinity", ("timestamp", "infinity")),
    Value(TIME + "MicroDuration", "int64", 2700 * 10**6, "00:45:00.000000", ("interval", "00:45:00"), ("time", "00:45:00")),
    Value(TIME + "MicroDuration", "int64", -(36 * 10**12 + 1), "-10000:00:00.000001", ("interval", "-10000:00:00.000001"),
          ("time", REFUSED)),
    Value(TIME + "NanoDuration", "int64", 90000 * 10**9, "25:00:00.000000000", ("interval", "25:00:00"), ("time", "25:00:00")),
    Value(TIME + "Year", "int32", 2024, SAME, ("integer", "2024"), ("year", "2024")),
    Value(TIME + "Interval", "string", "P1Y2M-3DT4H5M6.78S", SAME, ("interval", "1 year 2 mons -3 days +04:05:06.78"),
          ("time", REFUSED)),
    Value(TIME + "IsoDate", "string", "2024-05-01Z", SAME, *both("date", "2024-05-01")),
    Value(TIME + "IsoTime", "string", "04:05:11.789Z", SAME, *both("time(3)", "04:05:11.789")),
    Value(TIME + "IsoTimestamp", "string", "2024-05-01T12:00:00Z", SAME, ("timestamp", SHOWN), ("datetime", SHOWN)),
    Value(TIME + "ZonedTime", "string", "06:13:16Z", SAME, ("timetz", "06:13:16+00"), ("time", "06:13:16")),
    Value(TIME + "ZonedTimestamp", "string", "2024-05-01T12:00:00Z", SAME, ("timestamptz", SHOWN + "+00"), ("datetime", SHOWN)),
    *(Value(TIME + "Structured" + name, struct_of(**{part: "int32"}), {part: 5}, SAME, (column, REFUSED))
      for name, part, column in [
        ("Date", "year", "date"), ("Duration", "hours", "interval"), ("Time", "hour", "time"), ("Timestamp", "year", "timestamp"),
        ("ZonedTime", "hour", "timetz"), ("ZonedTimestamp", "year", "timestamptz")]),
    Value(DATA + "VariableScaleDecimal", struct_of(scale="int32", value="bytes"), {"scale": 1, "value": "/w=="}, -0.1,
          *both("decimal(3,1)", "-0.1")),
    Value(None, "boolean", True, SAME, *both("bit(1)", "1")),
    Value(DATA + "Bits", bits(11), base64_of(b"\x05\x01"), "00100000101", ("bit(11)", "00100000101"), ("bit(11)", "100000101")),
    Value(DATA + "Bits", bits(9), base64_of(b"\x06"), "000000110", ("varbit(9)", "110"), written=base64_of(b"\x06\x00")),
    Value(DATA + "Bits", bits(2**31 - 1), base64_of(b"\x0d"), "1101", ("varbit", "1101"), ("bit(64)", "1101")),
    Value(DATA + "Enum", "string", "b", SAME, ("text", "b"), ("enum('a','b')", "b")),
    Value(DATA + "EnumSet", "string", "a,b", SAME, ("text", "a,b"), ("set('a','b')", "a,b")),
    Value(DATA + "Json", "string", '"a"', SAME, *both("json", '"a"')),
    Value(DATA + "Json", "string", r'{"a\"":"=>\\","b":null}', SAME, ("hstore", r'"b"=>NULL, "a\""=>"=>\\"')),
    Value(None, MAP, {"k": "v"}, SAME, ("hstore", '"k"=>"v"')),
    Value(None, {"type": "array", "items": MAP}, [{"k": "v"}, {}], SAME, ("hstore[]", r'{"\"k\"=>\"v\"",""}')),
    Value(DATA + "Ltree", "string", "a.b", SAME, *both("text", "a.b")),
    Value(DATA + "Tsvector", "string", "'a':1", SAME, ("tsvector", "'a':1")),
    Value(DATA + "Uuid", "string", "123e4567-e89b-12d3-a456-426614174000", SAME,
          *both("uuid", "123e4567-e89b-12d3-a456-426614174000")),
    Value(DATA + "Xml", "string", "<a/>", SAME, ("xml", "<a/>")),
    Value(DATA + "DoubleVector", {"type": "array", "items": {"type": "double"}}, [0.5, 2.0], SAME, ("float8[]", "{0.5,2}")),
    Value(DATA + "FloatVector", {"type": "array", "items": {"type": "float"}}, [0.5], SAME, ("real[]", "{0.5}")),
    Value(DATA + "SparseDoubleVector",
          struct_of(dimensions="int16", vector={"type": "map", "keys": {"type": "int16"}, "values": {"type": "double"}}),
          {"dimensions": 9, "vector": [[2, 0.5]]}, {"dimensions": 9, "vector": {"2": 0.5}}),
    Value(DATA + "geometry.Point", POINT, {"x": 1.5, "y": -2.0, "wkb": WKB, "srid": None}, SAME, ("point", "(1.5,-2)"),
          ("point", "0 POINT(1.5 -2)")),
    Value(DATA + "geometry.Circle", struct_of(center=struct_of(x="double", y="double"), radius="double"),
          {"center": {"x": 1.0, "y": 2.0}, "radius": 3.0}, SAME, ("circle", "<(1,2),3>")),
    Value(DATA + "geometry.Line", struct_of(a="double", b="double", c="double"), {"a": 1.0, "b": -1.0, "c": 0.0}, SAME,
          ("line", "{1,-1,0}")),
    Value(DATA + "geometry.Geometry", GEOMETRY, {"wkb": WKB, "srid": 4326}, SAME, ("point", REFUSED),
          ("geometry", "4326 POINT(1.5 -2)")),
    Value(DATA + "geometry.Geography", GEOMETRY, {"wkb": WKB, "srid": 3857}, SAME, None, ("geometry", "3857 POINT(1.5 -2)")),
]


def schema_of(value):
    return {**(value.schema if isinstance(value.schema, dict) else {"type": value.schema}),
            **({"name": value.name} if value.name else {})}


class Codec(unittest.TestCase):
    def setUp(self):
        self.probe = Probe()
        self.addCleanup(self.probe.close)

    def test_the_values_and_the_manual_have_each_type_of_the_codec(self):
        source = (harness.ROOT / "framework/codec/connect_types.c").read_text()
        names = {globals()[prefix] + name for prefix, name in re.findall(r'\{(CONNECT|TIME|DATA) "([\w.]+)"', source)}
        self.assertEqual({value.name for value in VALUES} - {None}, names)
        manual = (harness.ROOT / "docs/reference/formats.md").read_text()
        self.assertEqual([name for name in names if f"`{name.split('.')[-1]}`" not in manual], [])

    def test_json(self):
        for value in VALUES:
            with self.subTest(value):
                schema = {"type": "struct", "fields": [{"field": "v", **schema_of(value)}]}
                self.probe.schema("connect_json", schema)
                text = self.probe.decode(json.dumps({"schema": schema, "payload": {"v": value.sent}}))
                self.assertEqual(json.loads(text)["v"], value.sent if value.decoded is SAME else value.decoded)
                self.assertEqual(json.loads(self.probe.encode(text))["payload"]["v"],
                                 value.sent if value.written is SAME else value.written)

    def test_avro(self):
        own = {CONNECT + "Date": "date", CONNECT + "Time": "time-millis", CONNECT + "Timestamp": "timestamp-millis"}
        for value in VALUES:
            schema = schema_of(value)
            kind = {"int32": "int", "int64": "long", "bytes": "bytes"}.get(schema["type"])
            if kind is None:
                continue
            with self.subTest(value):
                avro = {"type": kind, "connect.name": value.name, "connect.parameters": schema.get("parameters", {}),
                        "logicalType": own.get(value.name, "")}
                self.probe.schema("avro", {"type": "array", "items": ["null", avro]})
                raw = base64.b64decode(value.sent) if kind == "bytes" else None
                text = self.probe.decode(b"\2\2" + (zigzag(value.sent) if raw is None else zigzag(len(raw)) + raw) + b"\0")
                self.assertEqual(json.loads(text), [value.sent if value.decoded is SAME else value.decoded])
                self.assertEqual(self.probe.decode(self.probe.encode(text)), text)

    def test_a_sink_still_takes_the_plain_values(self):
        for schema, given in [({"type": "int64", "name": TIME + "MicroDuration"}, 7),
                              ({"type": "int64", "name": TIME + "NanoTime"}, 7),
                              ({**bits(9), "name": DATA + "Bits"}, "BgA=")]:
            self.probe.schema("connect_json", schema)
            self.assertEqual(json.loads(self.probe.encode(str(given)))["payload"], given)

    def test_a_time_in_an_unknown_unit_is_refused_by_name(self):
        for language, schema in [("connect_json", {"type": "int64", "name": TIME + "PicoTime"}),
                                 ("avro", {"type": "double", "connect.name": TIME + "MicroDuration"})]:
            with self.assertRaisesRegex(Refused, "io.debezium.time.(PicoTime|MicroDuration).*mode"):
                self.probe.schema(language, schema)


def postgresql(statement):
    words = ["psql", "-qAtX", "-F", "\t", "-v", "ON_ERROR_STOP=1", f"host=127.0.0.1 port={PORT} user=leat dbname=leat"]
    return subprocess.run(words, input=f"SET timezone = 'UTC'; {statement}", stdout=subprocess.PIPE, text=True, check=True).stdout


def mariadb(statement):
    words = ["mariadb", "--no-defaults", "--skip-ssl", "-h127.0.0.1", f"-P{PORT + 1}", "-uleat", "-pleat-secret", "-rNB", "leat"]
    return subprocess.run(words, input=statement, stdout=subprocess.PIPE, text=True, check=True).stdout


def shown_by_mariadb(column, kind):
    if kind in ("point", "geometry"):
        return f"concat(ST_SRID({column}), ' ', ST_AsText({column}))"
    return f"bin({column})" if kind.startswith("bit") else column


def event(number, operation="c", **columns):
    row = struct_of(id="int32", **{name: schema for name, (schema, _) in columns.items()})
    after = {"id": number, **{name: sent for name, (_, sent) in columns.items()}}
    return {"key": {"id": number},
            "value": {"schema": struct_of(after=row, op="string"), "payload": {"after": after, "op": operation}}}


class Sinks(harness.TestCase):
    def mirror(self, use, port, ask, columns, shown):
        """Each value gets a row and a column of its own. The last three rows are about unchanged large values."""
        ask("DROP TABLE IF EXISTS debezium_types, debezium_position;"
            "CREATE TABLE debezium_types (id int PRIMARY KEY, notes text, "
            + ", ".join(f"v{i}_ {kind}" for i, (kind, _) in columns.items()) + ")")
        connection = f"host=127.0.0.1 port={port} user=leat dbname=leat"
        self.job.write({
            "application": "types", "on_error": "dead_letter", "dead_letter": "dead",
            "sources": {"in": {"topic": "in", "format": {"type": "connect_json", "unwrap": "debezium"}}},
            "sinks": {"rows": {"use": use, "from": "in", "params": {"connection": connection, "password": {"env": "PGPASSWORD"},
                                                                    "upsert": "debezium_types", "table": "debezium_position"}}}})
        self.job.create_topics()
        large = ("string", "__debezium_unavailable_value")
        self.job.produce("in", [*(event(i, **{f"v{i}_": (schema_of(VALUES[i]), VALUES[i].sent)}) for i in columns),
                                event(-1, notes=("string", "long")), event(-1, "u", notes=large),
                                event(-2, notes=large)], "--raw")
        self.job.run()
        errors = {json.loads(letter["key"])["id"]: header["value"] for letter in self.job.consume("dead", "--raw")
                  for header in letter["headers"] if header["name"] == "leat.error.text"}
        rows = dict(line.split("\t") for line in ask(" ".join(
            f"SELECT id, {shown(f'v{i}_', kind)} FROM debezium_types WHERE id = {i};"
            for i, (kind, _) in columns.items())).splitlines())
        for i, (_, expected) in columns.items():
            with self.subTest(VALUES[i]):
                if expected is REFUSED:
                    self.assertIn(f"v{i}_", errors.get(i, f"stored as {rows.get(str(i))}"))
                else:
                    self.assertEqual(rows.get(str(i), errors.get(i)), expected)
        self.assertEqual(ask("SELECT id, notes FROM debezium_types WHERE id < 0;"), "-1\tlong\n")
        self.assertEqual([number for number in errors if number < 0], [-2])
        self.assertRegex(errors[-2], '"notes".*REPLICA IDENTITY FULL')

    def test_postgresql(self):
        postgresql("CREATE EXTENSION IF NOT EXISTS hstore")
        self.mirror("postgresql", PORT, postgresql, {i: value.postgresql for i, value in enumerate(VALUES) if value.postgresql},
                    lambda column, _: column)

    def test_mariadb(self):
        self.mirror("mysql", PORT + 1, mariadb, {i: value.mariadb for i, value in enumerate(VALUES) if value.mariadb},
                    shown_by_mariadb)


if __name__ == "__main__":
    os.environ["PGPASSWORD"] = "leat-secret"
    unittest.main()
