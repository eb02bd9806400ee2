#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The rows of a view fit its sink: the table of an `upsert`, and the schemas of Avro and Protobuf."""
import contextlib
import json
import sqlite3
import unittest

import harness

RANKED = "SELECT {} FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY x DESC) AS n FROM s) WHERE {} AND x % 10 > 0"
# Each table has its query, which SQLite computes too, and its columns.
TABLES = {
    "best": (RANKED.format("k, x", "n = 1"), "k PRIMARY KEY, x"),
    "by_rank": (RANKED.format("k, n, x", "n <= 2"), "k, n, x, PRIMARY KEY (k, n)"),
    "by_item": (RANKED.format("k, x", "n <= 3"), "k, x PRIMARY KEY"),
    "runner_up": (RANKED.format("k, x", "n = 2"), "k PRIMARY KEY, x"),
    "by_sum": ("SELECT x % 3 AS m, x FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY x % 3 ORDER BY x DESC) AS n FROM s) "
               "WHERE n = 1", "m PRIMARY KEY, x"),
    "by_text": ("SELECT u, n, x FROM (SELECT upper(k) AS u, x, ROW_NUMBER() OVER (PARTITION BY upper(k) ORDER BY k, x) AS n "
                "FROM s) WHERE n <= 2", "u, n, x, PRIMARY KEY (u, n)"),
    "joined": (f"SELECT x, c FROM ({RANKED.format('k, x', 'n <= 3')}) r JOIN (SELECT k, min(x) AS c FROM s GROUP BY k) g "
               "USING (k)", "x PRIMARY KEY, c"),
    "computed": ("SELECT upper(k) AS k, count(*) AS n FROM s GROUP BY k HAVING count(*) < 3", "k PRIMARY KEY, n"),
    "unselected": ("SELECT max(x) AS x FROM s GROUP BY k", "x PRIMARY KEY"),
    "whole": ("SELECT 'few' AS name, count(*) AS n FROM s HAVING count(*) < 6", "name PRIMARY KEY, n"),
}
# These primary keys lack the key of their view.
KEYED = {"by_item": "x", "joined": "x", "computed": "k", "unselected": "x"}
KEYED_SOURCE = "(id INT PRIMARY KEY, k TEXT, x INT)"
RUNS = ([("a", 1), ("a", 2), ("b", 3), ("c", 10)], [("a", 20), ("b", 4), ("b", 5), ("b", 6), ("a", 30)])
AVRO = {"type": "record", "name": "R", "fields": [
    {"name": "t", "type": ["null", {"type": "long", "logicalType": "timestamp-micros"}]},
    {"name": "d", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "x", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 12}}]}
PROTOBUF = """syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto";
message R { google.protobuf.Timestamp t = 1; string d = 2; confluent.type.Decimal x = 3; }"""


class Sinks(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "o.db", isolation_level=None)))

    def run_and_compare(self, names, rows, options=""):
        clauses = {name: f"PRIMARY KEY ({column})" for name, column in KEYED.items() if "same_key" not in options}
        self.job.write_file("job.sql", "CREATE SOURCE s (k TEXT, x INT);" + "".join(
            f"""CREATE VIEW {name} AS {TABLES[name][0]}; CREATE SINK to_{name} FROM {name} {clauses.get(name, "")}
                WITH (use = 'sqlite', params.file = 'o.db', params.upsert = '{name}'{options});""" for name in names))
        if rows is RUNS[0]:
            self.job.create_topics("s", partitions=2)
            for table in ("s (k, x)", *(f"{name} ({TABLES[name][1]})" for name in names)):
                self.database.execute(f"CREATE TABLE {table}")
        self.database.executemany("INSERT INTO s VALUES (?, ?)", rows)
        self.job.produce("s", [{"key": k, "value": {"k": k, "x": x}} for k, x in rows])
        self.assertNotRegex(self.job.run(), "level=warn.*(tombstone|primary key)")
        for name in names:
            with self.subTest(name):
                self.assertCountEqual(self.database.execute(f"SELECT * FROM {name}"), self.database.execute(TABLES[name][0]))

    def test_the_table_has_the_rows_of_the_view_after_each_run(self):
        for rows in RUNS:
            self.run_and_compare(TABLES, rows)

    def test_with_same_key_the_sink_finds_the_rows_that_are_replaced(self):
        for rows in RUNS:
            self.run_and_compare(KEYED, rows, ", same_key = true")

    def test_a_ranked_row_from_before_the_node_is_deleted_by_its_key(self):
        self.run_and_compare(["best", "by_rank"], RUNS[0], ", params.tombstones = 'skip'")
        self.run_and_compare(["best", "by_rank"], RUNS[1])

    def table_after(self, source, query, *runs, clause="", code=0):
        """Each run has pairs of key and value."""
        self.job.write_file("job.sql", f"""CREATE SOURCE s {source}; CREATE VIEW v AS {query};
                            CREATE SINK o FROM v {clause} WITH (use = 'sqlite', params.file = 'o.db', params.upsert = 't');""")
        self.database.execute("CREATE TABLE t (k PRIMARY KEY, x)")
        self.job.create_topics("s", partitions=1)
        for records in runs:
            self.job.produce("s", [{"key": key, "value": value} for key, value in records])
            self.log = self.job.run(code=code)
        return sorted(self.database.execute("SELECT * FROM t"))

    def test_a_row_stays_if_another_key_has_taken_its_primary_key(self):
        first = [(str(x), {"k": k, "x": x}) for x, k in ((1, "a"), (2, "b"), (3, "c"))]
        second = [(str(x), {"k": k, "x": x}) for x, k in ((1, "b"), (4, "c"), (2, "a"))] + [("3", None)]
        self.assertEqual(self.table_after(KEYED_SOURCE, "SELECT k, x FROM s", first, second, clause="PRIMARY KEY (k)"),
                         [("a", 2), ("b", 1), ("c", 4)])

    def test_a_copied_column_that_debezium_left_out_keeps_its_value(self):
        def event(operation, k, x):
            return {"k": k}, {"op": operation, "before": None, "after": {"k": k, "x": x}, "source": {}}
        source = "(k INT PRIMARY KEY, x TEXT) WITH (format.unwrap = 'debezium')"
        events = [event("c", 1, "long"), event("u", 1, "__debezium_unavailable_value")]
        self.assertEqual(self.table_after(source, "SELECT k, x FROM s", events), [(1, "long")])
        self.job.write_file("job.sql", f"CREATE SOURCE s {source}; SELECT k, upper(x) AS x FROM s;")
        self.assertIn('"x" is unavailable', self.job.call("try", code=1).stderr)

    def test_check_online_refuses_a_table_that_lacks_a_column_of_the_view(self):
        self.table_after("(k TEXT)", "SELECT k, count(*) AS x, max(k) AS extra FROM s GROUP BY k")
        self.assertIn('t has no column for the field "extra"', self.job.call("check", "--online", code=2).stderr)
        self.job.call("check", "--online", "--set", 'sinks.o.ignore=["extra"]')

    def test_the_advice_on_same_key_names_what_must_not_change(self):
        self.table_after("(k TEXT, x INT)", "SELECT k, x FROM s GROUP BY k, x", [], code=2)
        self.assertIn("Only if (x) can never change", self.log)

    def test_the_tasks_do_not_wait_for_the_interval_of_a_sink_after_a_reset(self):
        def write(column):
            self.job.write_file("job.sql", f"""CREATE SOURCE s (k INT PRIMARY KEY, t TIMESTAMP);
                CREATE VIEW v AS SELECT k, {column} AS t FROM s; CREATE SINK o FROM v WITH (use = 'files', commit.interval = '1h',
                params.folder = 'out', params.tombstones = 'skip', params.parquet = ARRAY['k long', 't timestamp']);""")
        write("t")
        self.job.create_topics("s", partitions=2)
        times = ["2024-05-01T10:00:00", *[None] * 8]
        self.job.produce("s", [{"key": str(k), "value": {"k": k, "t": t}} for k, t in enumerate(times)])
        self.assertIn("AS TIMESTAMPTZ) in the view", self.job.run(code=1))
        write("CAST(t AS TIMESTAMPTZ)")
        self.job.call("reset", "--to", "beginning", "--execute")
        self.assertIn("has written the earlier ones", self.job.run("--set", "sinks.o.on_error=skip", "--log-level", "info"))

    def test_each_run_fails_while_rows_share_a_primary_key(self):
        first = [(str(x), {"k": k, "x": x}) for x, k in ((10, "a"), (9, "a"), (3, "c"))]
        self.assertEqual(self.table_after(KEYED_SOURCE, "SELECT k, x FROM s", first, [], clause="PRIMARY KEY (K)", code=1),
                         [("a", 9), ("c", 3)])
        self.assertIn('sink "o": several rows have the primary key {"k":"a"}', self.log)
        self.job.produce("s", [{"key": "9", "value": None}])
        self.job.run()
        self.assertCountEqual(self.database.execute("SELECT * FROM t"), [("a", 10), ("c", 3)])

    def test_another_expression_than_the_partition_is_refused(self):
        query = RANKED.replace("BY k", "BY upper(k)").format("lower(k) AS k, x", "n = 1")
        self.table_after("(k TEXT, x INT)", query, [("1", {"k": "a", "x": 1})], code=2)
        self.assertIn("PRIMARY KEY (k)", self.log)

    def test_the_clause_gives_the_records_of_any_table_their_key(self):
        self.job.write_file("job.sql", f"CREATE SOURCE s {KEYED_SOURCE}; CREATE SINK o FROM s PRIMARY KEY (x, k);")
        self.job.create_topics()
        self.job.produce("s", [{"key": "1", "value": {"k": "a", "x": 2, "more": 3}}, {"key": {"id": 1}, "value": None}])
        self.job.run()
        records = self.job.consume("o")
        self.assertEqual([(record["key"], record["value"] and json.loads(record["value"])["more"]) for record in records],
                         [('{"x":2,"k":"a"}', 3), ('{"x":2,"k":"a"}', None)])

    def test_the_clause_needs_columns_of_a_table(self):
        for source, columns, text in (("(k TEXT)", "k", "sink of a stream"), (KEYED_SOURCE, "y", "its columns are id, k, x"),
                                      (KEYED_SOURCE, "k, K", "twice")):
            self.job.write_file("job.sql", f"CREATE SOURCE s {source}; CREATE SINK o FROM s PRIMARY KEY ({columns});")
            self.assertIn(text, self.job.check(code=2))

    def test_a_row_stays_if_a_worse_one_with_its_primary_key_leaves_a_ranking(self):
        query = "SELECT k, x FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY x DESC) AS n FROM s) WHERE n <= 2"
        records = [(k, {"k": k, "x": x}) for k, x in (("a", 9), ("a", 5), ("b", 7))]
        self.assertEqual(self.table_after("(k TEXT, x INT)", query, records[:2], records[2:]), [("a", 9), ("b", 7)])

    def test_the_node_of_the_sink_passes_a_strict_check(self):
        for key, query in (("PRIMARY KEY", "SELECT x FROM s"),
                           ("", f"{TABLES['by_item'][0]}; SET operators.v_ranks.order = 'time'")):
            self.job.write_file("job.sql", f"""CREATE SOURCE s (k TEXT {key}, x INT, t TIMESTAMP, WATERMARK FOR t AS t);
                CREATE VIEW v AS {query};
                CREATE SINK o FROM v WITH (use = 'sqlite', params.file = 'o.db', params.upsert = 't');""")
            self.assertTrue(json.loads(self.job.call("check", "--strict", "--json").stdout)["repeatable"])

    def test_the_view_of_a_sink_may_be_renamed(self):
        self.run_and_compare(["best"], RUNS[0])
        self.job.write_file("job.sql", (self.job.folder / "job.sql").read_text().replace(" best", " other"))
        checked = self.job.check("--online", code=2)  # The view's own state is given up.
        self.assertIn("to_best_written  kept", checked)
        self.assertIn("job-best_ranks_by-changelog was removed or renamed", checked)

    def test_times_and_decimals_fit_a_schema(self):
        self.job.write_file("avro", json.dumps(AVRO))
        self.job.write_file("protobuf", PROTOBUF)
        self.job.write_file("job.sql", "CREATE SOURCE s (t TIMESTAMP, d DATE, x DECIMAL(30,12));"
                            "CREATE VIEW v AS SELECT * FROM s;" + "".join(
            f"CREATE SINK {name} FROM v WITH (format = '{name}', format.framing = 'none', format.schema = '{name}');"
            for name in ("avro", "protobuf")))
        row = '{"t":"2024-05-01T09:00:00.000123%s","d":"2024-05-01%s","x":123456789012.123456789012}'
        self.job.create_topics()
        self.job.produce("s", [{"key": None, "value": row % ("", "")}])
        self.job.run()
        self.assertEqual([record["value"] for name in ("avro", "protobuf") for record in self.job.consume(name)],
                         [row % ("Z", "T00:00:00.000Z"), row % ("000Z", "")])


if __name__ == "__main__":
    unittest.main()
