#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The types of cells: from the schema that they are written with, and by the keys `text` and `decimal`."""

import json
import sqlite3
import unittest

import harness
from mapping import proto, record
from mock_registry import Registry

COLUMNS = ["code", "note", "open", "count"]
SCHEMAS = {
    "avro": json.dumps(record(code="string", note=["null", {"type": "enum", "name": "E", "symbols": ["A"]}, "string"],
                              open=["null", "boolean"], count="int")),
    "protobuf": proto("string code = 1; google.protobuf.StringValue note = 2; bool open = 3; int32 count = 4;",
                      'import "google/protobuf/wrappers.proto";'),
    "connect_json": json.dumps({"type": "struct", "fields": [
        {"field": name, "type": kind, "optional": True}
        for name, kind in zip(COLUMNS, ("string", "string", "boolean", "int32"), strict=True)]}),
}
ROWS = '17;12,5;true;007\n"00501";0E8;FALSE;-08\n1.300;;1;3\n'
TYPED = [["17", "12,5", True, 7], ["00501", "0E8", False, -8], ["1.300", None, True, 3]]


class Case(harness.TestCase):
    def create(self, source=(), kind=None, feed="in", **more):
        sink = {"topic": "out", "from": feed}
        if kind is not None:
            sink["format"] = {"type": kind, "schema": self.job.write_file("schema", SCHEMAS[kind]),
                              **({} if kind == "connect_json" else {"framing": "none"})}
        rows = None if source is None else {"type": "csv", "separator": ";", "columns": COLUMNS, **dict(source)}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in", "format": rows or "raw"}},
                        "sinks": {"out": sink}, **more})
        self.job.create_topics("in", "out")

    def load(self, rows):
        self.job.call("produce", "in", given=rows)

    def cells(self, topic="out"):
        return [list(json.loads(found["value"]).values()) for found in self.job.consume(topic)]


class Schemas(Case):
    def test_a_job_and_produce_type_cells_by_the_schema(self):
        for kind in SCHEMAS:
            with self.subTest(kind), harness.Job() as self.job:
                self.create(kind=kind)
                self.load(ROWS)
                self.assertNotIn("level=warn", self.job.run())
                file = self.job.write_file("a.csv", f"{';'.join(COLUMNS)}\n{ROWS}")
                self.assertEqual(self.job.call("produce", "out", file).stderr, "")
                self.assertEqual(self.cells(), TYPED * 2)

    def test_produce_leaves_out_the_header_of_lines(self):
        self.create(kind="avro")
        header = ";".join(COLUMNS)
        self.assertIn("stdin: line 1 is left out", self.job.call("produce", "in", given=f"{header}\n{ROWS}").stderr)
        file = self.job.write_file("a.txt", ";".join(f'"{name}"' for name in COLUMNS) + "\r\n" + ROWS)
        self.assertEqual(self.job.call("produce", "in", file).stderr.count("a.txt: line 1 is left out"), 1)
        self.job.run()
        self.assertEqual(self.cells(), TYPED * 2)
        self.job.call("produce", "in", "--raw", given=header)
        self.load(f"{header}s\n{header}\n")
        self.assertEqual([row[3] for row in self.cells("in")[6:]], ["count", "counts", "count"])

    def test_the_schema_may_come_from_the_registry(self):
        registry = Registry()
        self.addCleanup(registry.close)
        registry.add("out-value", SCHEMAS["avro"])
        self.create(registry={"url": registry.url}, sinks={"out": {"topic": "out", "from": "in", "format": "avro"}})
        self.load(ROWS)
        self.job.run()
        self.job.call("produce", "out", "--format", "csv", given=f"{';'.join(COLUMNS)}\n{ROWS}")
        self.assertEqual(self.cells(), TYPED * 2)

    def test_after_an_operator_only_an_integer_is_known_to_be_the_cell(self):
        pick = {"use": "aggregate", "from": "in", "params": {"columns": [f"latest({name}) AS {name}" for name in COLUMNS]}}
        self.create(kind="avro", feed="pick", operators={"pick": pick})
        self.job.produce("in", [{"key": "a", "value": "17;x;True;1"}, {"key": "b", "value": "1.10;x;false;2"}])
        self.assertRegex(self.job.run(code=1), r'field code: expected a string, found 1\.1.*"text"')
        self.job.run("--set", 'sources.in.format.text=["code"]')
        self.assertEqual(self.cells(), [["17", "x", True, 1], ["1.10", "x", False, 2]])

    def test_json_keeps_its_types(self):
        self.create(None, "avro")
        for value, reason in [({"code": 17, "count": 1}, "expected a string"),
                              ({"code": "", "count": "007"}, "expected a number"),
                              ({"code": "", "open": "true"}, "expected true or false")]:
            self.assertIn(reason, self.job.call("produce", "out", given=json.dumps(value), code=1).stderr)


class HeaderRows(Case):
    LINES = ("\ufeffCode;NOTE;open;count\r\n", "a;x;y;1714564800000", '"code";"note";"open";"count"',
             "code;note;open;1714564800001", "code;note;open;count")

    def send(self, **more):
        self.create(**more)
        self.job.produce("in", [{"key": "k", "value": line} for line in self.LINES], "--raw")

    def test_a_source_skips_them(self):
        rows = {"type": "csv", "separator": ";", "columns": COLUMNS}
        for more in {}, {"timestamp": "count"}:
            with self.subTest(more), harness.Job() as self.job:
                self.send(sources={"in": {"topic": "in", "format": rows, **more}})
                for _ in range(2):
                    self.assertNotIn("level=warn", self.job.run())
                    self.assertEqual([row[0] for row in self.cells()], ["a", "code"])

    def test_so_does_a_sink_that_reads_the_source_by_itself(self):
        insert = {"file": "t.db", "write": "INSERT INTO t VALUES (:value.code)"}
        self.send(sinks={"db": {"use": "sqlite", "from": "in", "params": insert},
                         "lines": {"use": "files", "from": "in", "params": {"folder": "lines", "compression": "none"}}})
        database = sqlite3.connect(self.job.folder / "t.db")
        self.addCleanup(database.close)
        database.execute("CREATE TABLE t (code)")
        for _ in range(2):
            self.job.run()
            self.assertEqual([code for code, in database.execute("SELECT code FROM t")], ["a", "code"])
            text = "".join(file.read_text() for file in sorted(self.job.folder.glob("lines/**/*.jsonl")))
            self.assertEqual([row["code"] for row in harness.objects(text)], ["a", "code"])
            self.job.produce("in", [{"key": "k", "value": self.LINES[-1]}], "--raw")

    def test_a_header_in_another_order_stops_the_job_until_the_columns_follow_it(self):
        self.create()
        lines = 'Note;"code";open;count\r\n', "x;a;y;1", "code;code;open;count", "notes;code;open;count"
        self.job.produce("in", [{"key": "k", "value": line} for line in lines], "--raw")
        self.assertIn('header with another order of the columns, so the next rows would be misread; if all later rows have it',
                      self.job.run(code=1))
        self.job.run("--set", 'sources.in.format.columns=["note", "code", "open", "count"]')
        self.assertEqual([json.loads(row["value"])["code"] for row in self.job.consume("out", "--raw")], ["a", "code", "code"])

    def test_on_error_does_not_pass_such_a_header_and_the_rows_before_it_are_done(self):
        self.create()
        self.job.produce("in", [{"key": "k", "value": line} for line in ("b;x;y;1", "note;code;open;count", "x;a;y;1")], "--raw")
        self.assertNotIn("on_error", self.job.run("--set", "on_error=skip", code=1).splitlines()[-1])
        self.job.run("--set", 'sources.in.format.columns=["note", "code", "open", "count"]')
        self.assertEqual([json.loads(row["value"])["code"] for row in self.job.consume("out", "--raw")], ["b", "a"])

    def test_nor_does_it_in_a_sink_that_reads_the_source_by_itself(self):
        self.create(sinks={"lines": {"use": "files", "from": "in", "params": {"folder": "lines"}}})
        self.job.produce("in", [{"key": "k", "value": line} for line in ("note;code;open;count", "x;a;y;1")], "--raw")
        self.assertRegex(self.job.run("--set", "on_error=skip", code=1), 'sink "lines": topic in .* offset 0: .* another order')

    def test_produce_refuses_such_a_header_unless_it_orders_the_cells(self):
        self.create()
        text = "note;code;open;count\nx;a;y;1\n"
        self.assertIn("line 1: it is a header with another order of the columns; give --format csv",
                      self.job.call("produce", "in", given=text, code=1).stderr)
        self.job.call("produce", "in", "--format", "csv", given=text)
        self.assertEqual(self.cells("in"), [["a", "x", "y", 1]])


class Numbers(Case):
    def test_a_code_with_an_e_stays_text(self):
        lines = "0E0;3E8;12e4;0e8\n1e5;3E+8;1.0E8;-2E3\n1e1000;2e-3;0e0;4E\n"
        regex = {"type": "regex", "pattern": "(.*);(.*);(.*);(.*)", "columns": COLUMNS}
        for more in {}, {"sources": {"in": {"topic": "in", "format": regex}}}:
            with self.subTest(more), harness.Job() as self.job:
                self.create(**more)
                self.load(lines)
                self.job.run()
                self.assertEqual(self.cells(), [["0E0", "3E8", "12e4", "0e8"], [1e5, 3e8, 1e8, -2e3], ["1e1000", 2e-3, 0, "4E"]])

    def test_a_point_that_may_group_thousands_fails_its_record(self):
        self.create()
        self.load("1234.567;12,5;0.125;10.200.100.100\n2.400;1;1;1\n1;1.234,5;1;1\n")
        self.assertRegex(self.job.run(code=1), r"offset 1.*code: the point of 2\.400 may group thousands.*decimal.*comma")
        self.assertRegex(self.job.run("--set", "on_error=skip"), r"offset 2.*note: the point of 1\.234,5")
        self.assertEqual(self.cells(), [[1234.567, 12.5, 0.125, "10.200.100.100"]])

    def test_the_key_decimal_settles_it(self):
        self.create({"decimal": "comma", "text": ["count"]})
        self.load('1.300;-1.234.567,5;1.5;1.300\n{"code":1.300,"count":1.5}\n')
        self.job.call("produce", "in", "--format", "csv", given="code;note\n2.000;0,5\n")
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual(self.cells(), [[1300, -1234567.5, "1.5", "1.300"], [1.3, None, None, "1.5"], [2000, 0.5, None, None]])
        done = self.job.call("consume", "in", "--until-end", "--set", "sources.in.format.decimal=point")
        last = harness.objects(done.stdout)[2]
        self.assertEqual((done.stderr, last["code"], last["note"]), ("", 2, "0,5"))
        self.assertIn('"text" names of "columns", found "x"', self.job.check("--set", 'sources.in.format.text=["x"]', code=2))

    def test_a_text_that_the_job_casts_needs_its_decimal_sign(self):
        self.job.write_file("in.csv", "Net Weight;item\n1,50;a\nn/a;a\n1.002,25;a\n")
        source = "CREATE SOURCE s (item TEXT, net_weight TEXT{});\n"
        for sql in (source.format("") + "SELECT sum(TRY_CAST(net_weight AS DOUBLE)) AS kg FROM s;",
                    source.format(", w AS TRY_CAST(net_weight AS DECIMAL(9,2))") + "SELECT sum(w) AS kg FROM s;",
                    source.format("") + "CREATE VIEW v AS SELECT net_weight AS w FROM s;\n"
                    "SELECT sum(nullif(trim(w), 'n/a')::double) AS kg FROM v;"):
            self.job.file = self.job.write_file("job.sql", sql)
            self.assertRegex(self.job.call("try", "in.csv", code=1).stderr, 'column "Net Weight" has "1,50".*TEXT.*--decimal')
            self.assertIn("1003.75", self.job.call("try", "in.csv", "--decimal", "comma").stdout)
        self.job.write_file("job.sql", source.format("") +
                            "SELECT sum(TRY_CAST(replace(replace(net_weight, '.', ''), ',', '.') AS DOUBLE)) AS kg FROM s;")
        self.assertIn("1003.75", self.job.call("try", "in.csv").stdout)


class Headers(harness.TestCase):
    def rows(self, text, *options, code=0):
        self.job.file = self.job.write_file("job.sql", "CREATE SOURCE s (änderung TEXT, unit_price INT);\nSELECT * FROM s;")
        done = self.job.call("try", self.job.write_file("in.csv", text), "--output", "csv", *options, code=code)
        return done.stderr if code else done.stdout.splitlines()[1:]

    def test_a_name_finds_its_column_whatever_its_case_blanks_and_dashes(self):
        for name in ("Unit Price", "UNIT-PRICE", "unitPrice"):
            self.assertEqual(self.rows(f"{name},Änderung\n5,a\n", "--key", name), ["5,a,5"])
        self.assertEqual(self.rows("Unit Price,unit_price,änderung\n4,5,a\n"), [",a,5"])
        self.assertIn('both "Unit Price" and "unit-price"', self.rows("Unit Price,unit-price\n4,5\n", code=1))

    def test_a_first_row_without_a_declared_name_is_no_header(self):
        self.assertIn("--header no", self.rows("a,x\nb,7\n", code=1))
        self.assertEqual(self.rows("a,5\nb,7\n", "--header", "no"), [",a,5", ",b,7"])


if __name__ == "__main__":
    unittest.main()
