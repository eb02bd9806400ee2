#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The column lists of Flink, and the SELECT that ends a file in `topology try`."""
import json
import unittest

import harness

NINE = 1714554000


class Case(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def tried(self, sql, values, *words, code=0):
        self.job.write_file("job.sql", sql)
        lines = values if isinstance(values, str) else harness.json_lines(values)
        done = self.job.call("try", self.job.write_file("s.jsonl", lines), *words, code=code)
        self.log, self.results = done.stderr, harness.objects(done.stdout)
        return [list(result["value"].values()) for result in self.results]

    def create(self, sql):
        self.job.write_file("job.sql", sql + " CREATE SINK out FROM v;")
        self.job.create_topics("--set", "retention.ms=-1", partitions=2)

    def written(self, *words):
        self.log = self.job.run(*words)
        return [list(json.loads(record["value"]).values()) for record in self.job.consume("out")]


class Columns(Case):
    def test_metadata(self):
        self.create("""CREATE SOURCE s (n INT COMMENT 'any', k STRING METADATA FROM 'key', id INT METADATA FROM 'key.id',
                           r ROW<id INT> METADATA FROM 'key', `partition` INT NOT NULL METADATA VIRTUAL, `offset` BIGINT METADATA,
                           topic STRING METADATA, headers MAP<STRING, BYTES> METADATA, h INT METADATA FROM 'header.a',
                           total AS r.id + h + n, a AS CAST(headers['a'] AS STRING));
                       CREATE TEMPORARY VIEW v AS SELECT * FROM s; CREATE SINK keyed FROM s PARTITION BY total;""")
        headers = [{"name": "a", "value": "1"}, {"name": "b", "value": None}, {"name": "a", "value": "20"}]
        self.job.produce("s", [{"key": '{"id":7}', "value": '{"n":1,"id":9}', "partition": 1, "headers": headers},
                               {"key": None, "value": '{"n":2}', "partition": 1}])
        self.assertCountEqual(self.written(), [[1, '{"id":7}', 7, {"id": 7}, 1, 0, "s", {"a": "20", "b": None}, 20, 28, "20"],
                                               [2, None, None, None, 1, 1, "s", {}, None, None, None]])
        self.assertNotIn("level=warn", self.log)
        self.assertEqual({record["key"]: record["value"] for record in self.job.consume("keyed")},
                         {"28": '{"n":1,"id":9}', None: '{"n":2}'})

    def test_only_a_position_that_is_read_fails_a_strict_check(self):
        sources = "".join(f"CREATE SOURCE {name} (`offset` BIGINT METADATA, n INT, `partition` INT METADATA);" for name in "su")
        for columns, code in ("n", 0), ("n, `offset`", 2), ("n, ARRAY[s.`partition`] AS p", 2), ("*", 2):
            self.job.write_file("job.sql", f"""{sources} CREATE VIEW v AS SELECT {columns} FROM s;
                                               CREATE SINK out FROM v PARTITION BY n; CREATE SINK copy FROM u;""")
            self.assertEqual("reads partition or offset" in self.job.check("--strict", code=code), code != 0)

    def test_if_not_exists_has_no_effect(self):
        source = "CREATE SOURCE IF NOT EXISTS s (n INT);"
        sql = source + "CREATE VIEW IF NOT EXISTS v AS SELECT n FROM s; SELECT * FROM v"
        self.assertEqual(self.tried(sql, [{"n": 1}]), [[1]])
        self.tried(source + sql, [], code=2)

    def test_a_computed_time_closes_windows_whatever_the_brokers_time(self):
        self.create("""CREATE SOURCE s (t AS TO_TIMESTAMP(FROM_UNIXTIME(e)), e BIGINT, WATERMARK FOR t AS t); SET workers = 2;
                       SET on_error = 'skip'; CREATE VIEW v AS
                       SELECT window_end, count(*) AS n FROM TUMBLE(s, t, INTERVAL '1' MINUTE) GROUP BY window_end;""")
        self.job.produce("s", [{"value": {"e": seconds}, "partition": partition, "timestamp_ms": 1000 + partition}
                               for partition in (0, 1) for seconds in (NINE, None, -1, NINE + 59, NINE + 60, NINE + 120)])
        self.assertEqual(self.written(), [["2024-05-01T09:01:00", 4], ["2024-05-01T09:02:00", 2]])
        self.assertIn("it is NULL; give it a default with coalesce", self.log)

    def test_a_time_within_a_row(self):
        source = """CREATE SOURCE s (n INT, m ROW<at TIMESTAMP(3)>, WATERMARK FOR m.at AS M.`at`)
                    WITH (timestamp_zone = '+02:00');"""
        values = [{"n": n, "m": {"at": f"2024-05-01 1{n}:00:00"}} for n in (2, 1)]
        nine, ten = "2024-05-01T09:00:00", "2024-05-01T10:00:00"
        for query, rows in [
                ("window_start, sum(n) FROM TABLE(TUMBLE(TABLE s, DESCRIPTOR(m.at), INTERVAL '1' HOUR)) GROUP BY 1",
                 [[nine, 1], [ten, 2]]),
                ("*, LAG(n) OVER (ORDER BY s.m.at) FROM s", [[1, {"at": nine}, None], [2, {"at": ten}, 1]]),
                ("max(m.at), latest(n) FROM s", [[ten, 2]]),
                ("a.m.at, b.n FROM s a JOIN s b ON a.n + 1 = b.n AND b.m.at BETWEEN a.m.at AND a.m.at + INTERVAL '1' HOUR",
                 [[nine, 2]])]:
            with self.subTest(query):
                self.assertEqual(self.tried(f"{source} SELECT {query}", values), rows)
                self.assertNotIn("level=warn", self.log)

    def test_a_session_fails_at_the_microseconds_of_a_computed_time(self):
        sql = """CREATE SOURCE s (m ROW<at TIMESTAMP{}>, t AS {}, WATERMARK FOR t AS t);
                 SELECT count(*) FROM SESSION(s, t, INTERVAL '1' HOUR) GROUP BY window_end"""
        for places, time, code in (("", "m.at", 1), ("(3)", "m.at", 0), ("", "coalesce(m.at, m.at)", 1),
                                   ("", "CAST(m.at AS TIMESTAMP(3))", 0)):
            rows = self.tried(sql.format(places, time), [{"m": {"at": "2024-05-01 09:00:00.000001"}}], code=code)
            self.assertEqual((rows, "has microseconds" in self.log), ([], True) if code else ([[1]], False))

    def test_an_operator_has_computed_columns(self):
        sql = """CREATE SOURCE s (e INT); CREATE OPERATOR o (e INT, t AS TO_TIMESTAMP_LTZ(e, 0), WATERMARK FOR t AS t)
                 WITH (use = 'sql', from = 's', params.select = 'SELECT * FROM record');
                 SELECT LAG(t) OVER (ORDER BY t) FROM o"""
        self.assertEqual(self.tried(sql, [{"e": NINE}, {"e": NINE + 1}]), [[None], ["2024-05-01T09:00:00Z"]])

    def test_as_of_a_proctime_column_finds_the_current_row(self):
        self.create("""CREATE SOURCE s (id INT, p AS PROCTIME());
                       CREATE SOURCE u (id INT METADATA FROM 'key', w TEXT, CONSTRAINT c PRIMARY KEY (id) NOT ENFORCED);
                       CREATE VIEW v AS SELECT u.id, w, p FROM s JOIN u FOR SYSTEM_TIME AS OF s.p ON s.id = u.id;""")
        self.job.produce("u", [{"key": "7", "value": {"w": "later"}, "timestamp_ms": NINE * 1000 + 5000}])
        self.job.run()
        self.job.produce("s", [{"value": {"id": 7}, "timestamp_ms": NINE * 1000}])
        self.assertEqual(self.written(), [[7, "later", "2024-05-01T09:00:00Z"]])

    def test_a_proctime_column_has_a_note_only_if_its_value_is_read(self):
        sources = """CREATE SOURCE s (id INT, t TIMESTAMP, p AS PROCTIME(), WATERMARK FOR t AS t);
                     CREATE SOURCE u (id INT PRIMARY KEY);"""
        for columns, is_read in ("count(*) * 2 AS n", False), ("`P`", True), ("s.p", True), ("*", True), ("s.*", True):
            self.job.write_file("job.sql", f"""{sources} CREATE VIEW v AS SELECT {columns}
                                FROM s JOIN u FOR SYSTEM_TIME AS OF s.p USING (id); CREATE SINK out FROM v;""")
            self.assertEqual("use it only in AS OF" in self.job.check(), is_read, columns)

    def test_not_null_is_checked(self):
        sql = "CREATE SOURCE s (n INT NOT NULL, m INT NULL); SELECT n FROM s"
        self.assertEqual(self.tried(sql, [{"n": 1}]), [[1]])
        self.assertNotIn("NOT NULL", self.log)
        self.assertEqual(self.tried("SET on_error = 'skip';" + sql, [{"n": 1}, {"n": None}, {}]), [[1]])
        self.assertIn("the column n is declared NOT NULL", self.log)
        self.create(sql.replace("SELECT", "CREATE VIEW v AS SELECT") + ";")
        self.job.produce("s", [{"value": {}}])
        self.assertIn("the column n is declared NOT NULL", self.job.run(code=1))

    def test_not_null_fails_a_value_that_is_not_json(self):
        self.job.write_file("job.sql", "CREATE SOURCE s (n INT NOT NULL); SELECT count(*) AS n FROM s")
        for line in "oops", '{"n":':
            done = self.job.call("try", self.job.write_file("in.txt", f'{{"n":1}}\n{line}\n'), code=1)
            self.assertIn("NOT NULL, but the value is not JSON", done.stderr)

    def test_an_edit_of_a_computed_column_makes_its_readers_stale(self):
        sql = "CREATE SOURCE s (n INT, {}); CREATE VIEW v AS SELECT sum(m) AS total FROM s;"
        self.create(sql.format("m AS n * 2"))
        self.job.produce("s", [{"value": {"n": 2}}])
        self.assertEqual(self.written(), [[4]])
        for columns, verdict in ("m AS (N*2), other AS n + 1", "kept"), ("m AS n * 3", "stale"), ("m INT", "stale"):
            self.job.write_file("job.sql", sql.format(columns) + " CREATE SINK out FROM v;")
            self.assertRegex(self.job.call("check", "--online").stdout, f"v_groups +{verdict}")


if __name__ == "__main__":
    unittest.main()
