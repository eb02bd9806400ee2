#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A row is checked against its declaration where it enters, and `try` and `produce` read files by that declaration."""
import json
import os
import pty
import re
import unittest

import harness

SINK = "CREATE SINK out FROM v;"
ALL = f"CREATE VIEW v AS SELECT * FROM s; {SINK}"


class Case(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def tried(self, sql, given, *options, code=0):
        """`given` is CSV, or pairs of key and value. Returns the rows as lists, and sets `log` and `warnings`."""
        self.job.write_file(self.job.file, sql)
        is_csv = isinstance(given, str)
        text = given if is_csv else harness.json_lines({"key": key, "value": harness.text_of(value)} for key, value in given)
        done = self.job.call("try", self.job.write_file("input", text), "--format", "csv" if is_csv else "json", *options,
                             code=code)
        self.log, self.warnings = done.stderr, "\n".join(re.findall("level=warn.*", done.stderr))
        self.results = harness.objects(done.stdout)
        return [list(result["value"].values()) for result in self.results if result["node"] == "out"]


class Shapes(Case):
    MIXED = (("a", ' {"x": 1}'), ("b", None), ("c", '[{"x":2},{"x":3}]'), ("d", "7"), ("e", "null"))

    def test_only_objects_are_rows_and_other_readers_get_tombstones(self):
        sql = f"""CREATE SOURCE s (x INT); {ALL} CREATE SINK copy FROM s;
                  CREATE OPERATOR o (k TEXT) WITH (use = 'sql', from = 's', params.select = 'SELECT key AS k FROM record');
                  CREATE SINK keys FROM o;"""
        for _ in "sql", "json":
            self.assertEqual(self.tried(sql, self.MIXED[:2]), [[1]])
            self.assertRegex(self.warnings, 'tombstone of key "b" is skipped.*PRIMARY KEY')
            for sink in "copy", "keys":
                self.assertEqual([result["key"] for result in self.results if result["node"] == sink], list("ab"))
            self.tried(sql, self.MIXED, code=1)
            self.assertIn("is an array", self.log)
            sql, self.job.file = self.job.execute("compile", "job.sql").stdout, "job.json"

    def test_the_advice_makes_rows_of_each_shape(self):
        for value, rows in ('[{"x":2},{"x":3}]', [[2], [3]]), (json.dumps('{"x":4}'), [[4]]), ("5", [[5]]):
            self.assertEqual(self.tried(f"CREATE SOURCE s (x INT); {ALL}", [("k", value)], code=1), [])
            operator = re.search(r"CREATE OPERATOR.*'\)", self.log)[0].replace("...", "o (x INT)")
            sql = f"CREATE SOURCE s (x INT); {operator}; CREATE VIEW v AS SELECT x FROM o; {SINK}"
            self.assertEqual((self.tried(sql, [("k", value)]), self.warnings), (rows, ""))

    def test_a_row_or_map_that_a_query_reads_is_an_object(self):
        sql = ("CREATE SOURCE s (n INT, r ROW<a INT, b ROW<c INT>>, m MAP<TEXT, INT>, l ARRAY<ROW<d INT>>);"
               "CREATE VIEW v AS SELECT {} AS x FROM s;" + SINK)
        for read, value, named in [("r.a", {"r": '{"a":1}'}, "r"), ("r.b.c", {"r": {"b": [1]}}, "r.b"), ("r", {"r": 5}, "r"),
                                   ("m['k']", {"m": '{"k":1}'}, "m"), ("l[1].d", {"l": [{"d": 1}, "2"]}, "l.*"),
                                   ("n", {"r": "x"}, None), ("r.a", {"r": {"b": "x"}}, None), ("r.a", {"r": []}, None)]:
            with self.subTest(read, value=value):
                self.tried(sql.format(read), [(None, value)], code=int(named is not None))
                self.assertEqual(f"the column {named} is a ROW or MAP" in self.log, named is not None, self.log)
        sql = f"CREATE SOURCE s (x TEXT); CREATE VIEW v AS SELECT x::json->>'field' AS f FROM s; {SINK}"
        self.assertEqual(self.tried(sql, [(None, {"x": '{"field":"a"}'})]), [["a"]])

    def test_another_shape_becomes_a_dead_letter(self):
        self.job.write_file("job.sql", f"CREATE SOURCE s (x INT); {ALL} SET on_error = 'dead_letter'; SET dead_letter = 'bad';")
        self.job.create_topics()
        self.job.produce("s", [{"key": key, "value": value} for key, value in self.MIXED])
        self.job.run()
        keys = [[record["key"] for record in self.job.consume(topic)] for topic in ("out", "bad")]
        self.assertEqual(keys, [["a"], list("cde")])

    def test_the_results_of_an_operator_are_checked_too(self):
        sql = f"""CREATE SOURCE i (x INT); CREATE OPERATOR s (id INT, x INT {{}})
                  WITH (use = 'sql', from = 'i', params.select = 'SELECT value FROM record' {{}}); {ALL}"""
        records = [("1", {"x": 5}), ("2", {"x": 6}), ("2", None)]
        self.assertEqual(self.tried(sql.format("", ""), records), [[None, 5], [None, 6]])
        self.assertEqual(self.tried(sql.format(", PRIMARY KEY (id)", ", by = 'key'"), records), [[1, 5]])

    def test_a_sink_on_a_source_keeps_its_bytes_with_a_note(self):
        sql = "CREATE SOURCE s (id INT PRIMARY KEY, t TIMESTAMP) WITH (timestamp_unit = 's');"
        records = [("1", {"t": 1714554000, "more": 2})]
        self.assertEqual(self.tried(f"{sql} CREATE SINK out FROM s;", records), [[1714554000, 2]])
        self.assertRegex(self.job.check("--strict"), r"declared columns \(id, t\).*SELECT \* FROM s")
        self.assertEqual(self.tried(sql + ALL, records), [[1, "2024-05-01T09:00:00"]])

    def test_partition_by_on_a_source_converts_only_its_time_column(self):
        sql = """CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, WATERMARK FOR t AS t) WITH (timestamp_zone = '+02:00');
                 CREATE SINK out FROM s PARTITION BY HOUR(t) || '-' || HOUR(u); SET time_zone = '+03:00';"""
        self.tried(sql, [(None, {"t": "2024-05-01 09:00", "u": "2024-05-01 09:00"})])
        self.assertEqual([(result["key"], result["value"]) for result in self.results],
                         [("10-10", {"t": "2024-05-01T07:00:00Z", "u": "2024-05-01 09:00"})])


class Keys(Case):
    def test_a_key_may_have_any_spelling_and_gives_a_missing_column(self):
        for type_, key, value, shown in [
            ("INT", "07", "7", 7), ("INT", '{ "id": "7", "more": 1}', 7, 7), ("DECIMAL(4,2)", "1.50", 1.5, 1.5),
            ("TEXT", 'a"ö', 'a"ö', 'a"ö'), ("TEXT", '{"id":"\\u00f6"}', "ö", "ö"), ("TEXT", "1.10", "1.10", "1.10"),
            ("TEXT", '"\\u00f6"', "ö", "ö"), ("INT", '"7"', 7, 7),
            ("BOOLEAN", "TRUE", True, True), ("TIMESTAMP", "2024-05-01 09:00:00", 1714554000000, "2024-05-01T09:00:00"),
        ]:
            with self.subTest(key):
                records = [(key, {"id": value}), (key, "{ }"), (key, {"id": None}), (key, {"x": 1})]
                rows = self.tried(f"CREATE SOURCE s (id {type_} PRIMARY KEY); {ALL}", records, "--updates")
                self.assertEqual((rows, self.warnings), ([[shown]] * 4, ""))

    def test_another_key_warns_in_a_view_without_state(self):
        for columns, key, value in [("id", "order-7", {"id": 7, "n": 1}), ("id", '{"n":1}', {"id": 7, "n": 1}),
                                    ("id, n", "7", {"id": 7, "n": 1}), ("id", "order-7", {"n": 1})]:
            rows = self.tried(f"CREATE SOURCE s (id INT, n INT, PRIMARY KEY ({columns})); {ALL}", [(key, value)])
            self.assertEqual(rows, [[value.get("id"), 1]])
            self.assertIn("PRIMARY KEY", self.warnings)

    def test_another_key_fails_if_a_node_stores_the_table(self):
        source = "CREATE SOURCE s (id TEXT PRIMARY KEY, n INT); CREATE VIEW v AS SELECT "
        count, join = "count(*) AS n FROM s;", "a.n FROM s a JOIN s b ON a.id = b.id;"
        for query, key, code in (count, "ann", 1), (count, "order-7", 0), (join, "order-7", 1), (join, "7", 0):
            with self.subTest(query, key=key):
                rows = self.tried(source + query + SINK, [(key, {"id": "7", "n": 1})], code=code)
                self.assertEqual(rows, [] if code else [[1]])
                self.assertEqual("is not its PRIMARY KEY" in self.log, key != "7")

    def test_keys_with_two_prefixes_fail_if_a_node_stores_the_table(self):
        sql = "CREATE SOURCE s (id TEXT PRIMARY KEY); CREATE VIEW v AS SELECT count(*) AS n FROM s;" + SINK
        self.assertEqual(self.tried(sql, [("c-1", {"id": "1"}), ("c-2", {"id": "2"})]), [[2]])
        self.tried(sql, [("c-1", {"id": "1"}), ("d-1", {"id": "1"})], code=1)
        self.assertIn('has the key "d-1", which is not its PRIMARY KEY', self.log)

    def test_a_key_that_is_a_json_string_has_no_quotes_in_its_column(self):
        sql = """CREATE SOURCE s (id TEXT PRIMARY KEY, n INT);
                 CREATE VIEW t AS SELECT id, sum(n) AS total FROM s GROUP BY id;
                 CREATE VIEW v AS SELECT s.id, total FROM s JOIN t ON s.id = t.id;""" + SINK
        self.assertEqual(self.tried(sql, [('"ann"', {"n": 1}), ('"bob"', {"n": 2}), ('"bob"', None)]), [["ann", 1]])
        sql = f"CREATE SOURCE s (k TEXT METADATA FROM 'key', size AS length(k)); {ALL}"
        self.assertEqual(self.tried(sql, [('"ann"', {}), ('"a', {}), ("b", {})]), [["ann", 3], ['"a', 2], ["b", 1]])

    def test_the_advice_on_another_key_gives_all_rows(self):
        records = [("ann", {"id": id_, "t": f"2024-05-0{day}"}) for day, id_ in enumerate((1, 2, 1), 1)]
        sql = """CREATE SOURCE s (id INT {}, t TIMESTAMP, WATERMARK FOR t AS t);
                 CREATE VIEW v AS SELECT id, day(t) AS d FROM {};""" + SINK
        self.assertEqual(self.tried(sql.format("PRIMARY KEY", "s"), records), [[1, 3]])
        number = re.search("ROW_NUMBER.*", self.warnings)[0].replace("the time column", "t")
        self.assertCountEqual(self.tried(sql.format("", f"(SELECT *, {number} AS r FROM s) WHERE r = 1"), records),
                              [[1, 3], [2, 2]])

    def test_change_events_need_a_primary_key(self):
        sql = f"CREATE SOURCE s (id INT {{}}) WITH (format.unwrap = 'debezium'); {ALL}"
        events = [(None, {"op": op, side: {"id": id_}})
                  for op, side, id_ in (("c", "after", 1), ("c", "after", 2), ("d", "before", 1))]
        self.assertEqual(self.tried(sql.format(""), events), [[1], [2]])
        self.assertIn("add PRIMARY KEY", self.job.check())
        self.assertEqual((self.tried(sql.format("PRIMARY KEY"), events), self.warnings), ([[2]], ""))

    def test_the_advice_reads_change_events_with_schemas(self):
        row = {"type": "struct", "fields": [{"field": "id", "type": "int32"}]}
        event = {"type": "struct", "fields": [{"field": "op", "type": "string"}, {"field": "after", **row}]}
        events = [(json.dumps({"schema": row, "payload": {"id": 7}}),
                   {"schema": event, "payload": {"op": "c", "after": {"id": 7}}})]
        sql = f"CREATE SOURCE s (id INT PRIMARY KEY) WITH ({{}}); {ALL}"
        self.job.write_file("job.sql", sql.format("'format' = 'debezium-json', 'debezium-json.schema-include' = 'true'"))
        options = re.search(r"WITH \((.*?)\)", self.job.check(code=2))[1]
        self.assertEqual((self.tried(sql.format(options), events), self.warnings), ([[7]], ""))
        options = "format = 'connect_json', format.unwrap = 'debezium'"
        self.tried(sql.format(options), events)
        options += ", " + re.search("key_format = '.*?'", self.warnings)[0]
        self.assertEqual((self.tried(sql.format(options), events), self.warnings), ([[7]], ""))


class Times(Case):
    def test_all_times_of_a_source_are_read_alike(self):
        for options, given, row in [
            ("timestamp_zone = 'Europe/Berlin'", ["2026-03-29 01:50:00.000007", "2026/03/29 03:10", "2026-03-01"],
             ["2026-03-29T00:50:00.000007", "2026-03-29T01:10:00", "2026-03-01"]),
            ("timestamp_zone = '-05:00'", ["2026-03-01T01:00:00Z", "1960-01-01 23:00:00.25", None],
             ["2026-03-01T01:00:00", "1960-01-02T04:00:00.250", None]),
            ("timestamp_zone = '+08:00', timestamp_format = '%d.%m.%Y'", ["02.03.2026", "2026-03-02 09:00:00", "01.03.2026"],
             ["2026-03-01T16:00:00", "2026-03-02T01:00:00", "2026-03-01"]),
            ("timestamp_unit = 'us'", [1714554000000001, 1714554060000000, 1714554000000],
             ["2024-05-01T09:00:00.000001", "2024-05-01T09:01:00", "2024-05-01"]),
        ]:
            for watermark in ", WATERMARK FOR t AS t", "":
                sql = f"CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, d DATE {watermark}) WITH ({options}); {ALL}"
                value = dict(zip("dut", reversed(given), strict=True))
                self.assertEqual((self.tried(sql, [(None, value)]), self.warnings), ([row], ""))

    def test_nested_times_are_converted_and_convert_tz_gives_the_local_time(self):
        sql = """CREATE SOURCE s (d DATE, "a.b" ROW<t TIMESTAMPTZ, l ARRAY<TIMESTAMP>>, x TIMESTAMP, WATERMARK FOR d AS d)
                 WITH (timestamp_zone = 'Asia/Tokyo'); SET dialect = 'standard'; CREATE VIEW v AS SELECT {} FROM s;""" + SINK
        records = [(None, {"d": "2026-03-01", "a.b": {"t": "2026-03-01 10:00", "l": [None, "2026-03-01"]},
                           "x": "2026-03-01 05:00"})]
        self.assertEqual(self.tried(sql.format('d, "a.b"'), records),
                         [["2026-03-01", {"t": "2026-03-01T01:00:00Z", "l": [None, "2026-02-28T15:00:00"]}]])
        self.assertEqual(self.tried(sql.format("HOUR(convert_tz(x, 'UTC', 'Asia/Tokyo')) AS h"), records), [[5]])

    def test_a_session_and_a_version_fail_only_if_a_time_has_microseconds(self):
        sql = "CREATE SOURCE s (k INT, t {}, WATERMARK FOR t AS t); CREATE VIEW v AS SELECT count(*) AS n FROM {};" + SINK
        for rows in ("SESSION(s, t, INTERVAL '1' HOUR) GROUP BY window_end",
                     "s JOIN (SELECT k, t AS u FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY t DESC) AS r FROM s) "
                     "WHERE r = 1) FOR SYSTEM_TIME AS OF s.t AS l USING (k)"):
            for type_, part, code in ("TIMESTAMP", "0009", 1), ("TIMESTAMP", "009", 0), ("TIMESTAMP(3)", "0009", 0):
                self.tried(sql.format(type_, rows), f"k,t\n1,2024-05-01 09:00:00.{part}\n", code=code)
                self.assertEqual("go by whole milliseconds" in self.log, code == 1, rows)


class Files(Case):
    SOURCE = "CREATE SOURCE s (id INT, version TEXT, paid BOOLEAN, t TIMESTAMP, WATERMARK FOR t AS t, PRIMARY KEY ({}));"
    CSV = "id,version,paid,t,zip\n1,1.1,true,2024-05-01 09:00,01067\n1,1.10,FALSE,2024-05-01 10:00,89073\n"
    ROWS = ([1, "1.1", True, "2024-05-01T09:00:00"], [1, "1.10", False, "2024-05-01T10:00:00"])

    def test_a_file_gets_its_keys_types_and_names_from_the_declaration(self):
        for text in self.CSV, self.CSV.upper(), self.CSV.replace(",", ", "):
            self.assertCountEqual(self.tried(self.SOURCE.format("id, version") + ALL, text), self.ROWS)
            self.assertEqual(self.warnings, "")
        for option in "--key=version", "--key=VERSION":
            self.assertCountEqual(self.tried(self.SOURCE.format("id") + ALL, self.CSV.upper(), option), self.ROWS)

    def test_produce_gives_the_key_in_the_form_that_its_format_takes(self):
        self.job.write_file("k.avsc", json.dumps({"type": "record", "name": "k", "fields": [{"name": "id", "type": "int"}]}))
        avro = "key_format = 'avro', key_format.schema = 'k.avsc', key_format.framing = 'none'"
        for topic, options, key in ("a", "idle = '0s'", "1"), ("b", "key_format = 'long'", "1"), ("c", avro, '{"id":1}'):
            self.job.write_file("job.sql", f"CREATE SOURCE s (id INT PRIMARY KEY) WITH (topic = '{topic}', {options}); {ALL}")
            self.job.create_topics(topic, "--set", "cleanup.policy=delete")
            self.assertEqual(self.job.call("produce", topic, given='{"id":1}\n{}\n').stderr, "")
            self.assertEqual([record["key"] for record in self.job.consume(topic)], [key, None])

    def test_resume_goes_on_after_the_declaration_has_changed(self):
        self.job.write_file("job.sql", f"CREATE SOURCE s (id INT); {ALL}")
        self.job.create_topics()
        self.job.call("produce", "s", self.job.write_file("s.csv", self.CSV), "--resume=r")
        self.job.write_file("job.sql", self.SOURCE.format("id") + ALL)
        self.job.call("produce", "s", self.job.write_file("s.csv", self.CSV + "2,2,true,2024-05-02,1\n"), "--resume=r")
        self.assertEqual([record["key"] for record in self.job.consume("s")], [None, None, "2"])

    def test_a_text_in_a_topic_of_csv_keeps_its_digits(self):
        sql = f"""CREATE SOURCE s (id INT PRIMARY KEY, k TEXT) WITH (format = 'csv', format.columns = ARRAY['id', 'k']);
                  CREATE VIEW v AS SELECT k, count(*) AS n FROM s GROUP BY k; {SINK}"""
        self.assertCountEqual(self.tried(sql, [(None, "1,1.1"), (None, "2,1.10")]), [["1.1", 1], ["1.10", 1]])

    def test_only_a_watermark_that_is_too_short_is_asked_for_more(self):
        sql = "CREATE SOURCE s (t TIMESTAMP, WATERMARK FOR t AS t - {}); CREATE VIEW v AS SELECT {};" + SINK
        text = "t\n2024-05-01 10:00:30\n2024-05-01 09:59:00\n"
        for query in ("count(*) AS n FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end",
                      "LAG(t) OVER (ORDER BY t) AS b FROM s",
                      "a.t FROM s a JOIN s b ON day(a.t) = day(b.t) AND a.t BETWEEN b.t AND b.t + INTERVAL '1' HOUR"):
            rows = self.tried(sql.format("INTERVAL '1' SECOND", query), text)
            enough = sql.format(re.search('would need (.*) in the WATERMARK of source "s"', self.log)[1], query)
            self.assertCountEqual(self.tried(enough, text, "--keep-order"), rows)
            self.tried(enough, text)
            self.assertNotIn("would need", self.log)
        for query in "t FROM s", "count(*) AS n FROM s":
            self.tried(sql.format("INTERVAL '1' SECOND", query), text)
            self.assertNotIn("would need", self.log)

    def test_a_job_may_have_other_line_ends_and_spaces(self):
        sql = "-- it's pasted\rCREATE\u00a0SOURCE s (x INT);\rCREATE VIEW v AS\r\u00a0\u2003SELECT x, '\u00a0\r' y FROM s;"
        self.assertEqual(self.tried(sql + SINK, "x\n1\n"), [[1, "\u00a0\r"]])
        self.job.write_file("job.sql", sql.replace("SELECT x", "SELECT z"))
        self.assertIn("job.sql:4:10: ", self.job.check(code=2))


class Terminal(Case):
    def lines_of_run(self, *options):
        screen, terminal = pty.openpty()
        self.job.environment["TERM"] = "dumb"
        process, written = self.job.start("run", "--until-end", *options, stderr=terminal), b""
        os.close(terminal)
        with open(screen, "rb", buffering=0) as file, self.assertRaises(OSError):  # The run closes the other end.
            while part := file.read(4096):
                written += part
        self.assertEqual(process.wait(), 0)
        return [line for line in written.decode().splitlines() if "component=progress" not in line]

    def test_a_first_run_is_quiet_unless_the_log_is_asked_for(self):
        self.job.write_file("job.sql", f"CREATE SOURCE s (k INT); CREATE VIEW v AS SELECT k FROM s GROUP BY k; {SINK}")
        self.job.create_topics(partitions=6)
        self.job.produce("s", [{"value": {"k": 1}}])
        lines = self.lines_of_run()
        self.assertLessEqual(len(lines), 10, lines)
        self.assertIn("component=group assigned", "".join(self.lines_of_run("--log-level=info")))
        self.assertIn("component=group assigned", self.job.run())


if __name__ == "__main__":
    unittest.main()
