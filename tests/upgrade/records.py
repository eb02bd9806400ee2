#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows the advice of each stop that a record causes, on a job with the state of the last release."""
import contextlib
import json
import sqlite3
import unittest

from upgrade_case import OLD_BUILD, UpgradeCase

T = 1714554000000
SUM = {"use": "aggregate", "from": "in", "params": {"columns": ["sum(n) AS n"]}}
WINDOW = SUM | {"by": "key", "select": "n", "params": SUM["params"] | {"window": "tumbling", "size": "10s"}}


def job(node, source=None, **more):
    return {"sources": {"in": {"topic": "in", **(source or {})}}, "operators": {"n": node},
            "sinks": {"out": {"topic": "out", "from": "n"}}, **more}


def record(key, n, second=0, **more):
    return {"key": key, "value": {"n": n, "at": T + 1000 * second}, "timestamp_ms": T + 1000 * second, **more}


class Case(UpgradeCase):
    def stops(self, pattern):
        """The stop stays until the file is edited."""
        for _ in range(2):
            self.assertRegex(self.job.run(code=1).splitlines()[-1], pattern)

    def numbers(self):
        return [value["n"] for _, value in self.rows("out")]

    def after_reset(self):
        """The values that the job writes after the reset that the messages name."""
        before = {(one["partition"], one["offset"]) for one in self.job.consume("out")}
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run("--close-windows")
        return [json.loads(one["value"]) for one in self.job.consume("out") if (one["partition"], one["offset"]) not in before]

    def edit_sql(self, old, new):
        self.job.write_file("job.sql", (self.job.folder / "job.sql").read_text(encoding="utf-8").replace(old, new))


class KeyGuard(Case):
    def test_where_leaves_a_heartbeat_out(self):
        ticks = [record("tick", 0, partition=partition) for partition in (0, 1)]
        self.assertIn("may be a heartbeat", self.begin(job(SUM), {"in": [record("ann", 1), *ticks]}, partitions=2))
        self.job.produce("in", [record("ann", 2), *ticks])
        self.stops('key "tick" is in partition 0 and in partition 1.*heartbeat out with "where"')
        self.edit("operators.n.where", "key <> 'tick'")
        self.job.produce("in", [record("ann", 4), *ticks])
        self.job.run()
        self.assertEqual(self.table("out")["ann"], {"n": 7})

    def begin_with_a_shared_key(self):
        self.begin(job(SUM), {"in": [record("ann", 1, partition=0), record("ann", 2, partition=1)]}, partitions=2)
        self.job.produce("in", [record("ann", 4, partition=1)])
        self.stops('"per_partition": true.*with "by", then run topology reset')

    def test_per_partition_keeps_the_parts(self):
        self.begin_with_a_shared_key()
        self.edit("operators.n.per_partition", True)
        self.job.run()
        self.assertCountEqual(self.numbers(), [1, 2, 6])

    def test_by_and_a_reset_give_the_whole(self):
        self.begin_with_a_shared_key()
        self.edit("operators.n.by", "key")
        self.assertEqual(self.after_reset()[-1], {"n": 7})

    def test_order_on_a_table_gives_the_newest_rows(self):
        def rows(stock, partition):
            return [{"key": str(id_), "value": {"id": id_, "stock": stock}, "partition": partition, "timestamp_ms": T + stock}
                    for id_ in range(10)]

        self.begin("""CREATE SOURCE articles (id INT, stock INT, PRIMARY KEY (id));
                      CREATE VIEW total AS SELECT sum(stock) AS n FROM articles;
                      CREATE SINK out FROM total;""", {"articles": rows(1, 1)}, partitions=2)
        self.job.produce("articles", rows(2, 1))
        self.job.run()
        self.job.produce("articles", rows(3, 0))
        self.stops("""write order = 'time' in the WITH of source "articles".*topology reset""")
        self.edit_sql("PRIMARY KEY (id))", "PRIMARY KEY (id)) WITH (order = 'time')")
        self.job.run()
        self.assertEqual(self.numbers()[-1], 30)
        self.assertEqual(self.after_reset()[-1], {"n": 30})

    def test_order_on_a_table_serves_its_sink(self):
        def rows(n, partition):
            return [{"key": str(id_), "value": {"id": id_, "n": n}, "partition": partition, "timestamp_ms": T + n}
                    for id_ in range(10)]

        self.begin("""CREATE SOURCE articles (id INT, n INT, PRIMARY KEY (id));
                      CREATE VIEW copy AS SELECT id, n FROM articles;
                      CREATE SINK out FROM copy;""", {"articles": rows(1, 1)}, partitions=2)
        self.job.produce("articles", rows(2, 1) + rows(3, 0))
        self.stops("""write order = 'time' in the WITH of source "articles".*topology reset""")
        self.edit_sql("PRIMARY KEY (id))", "PRIMARY KEY (id)) WITH (order = 'time')")
        self.job.run()
        self.assertEqual({row["id"]: row["n"] for row in self.after_reset()}, dict.fromkeys(range(10), 3))

    def test_order_on_a_table_serves_a_database_that_reads_it_directly(self):
        def rows(n, partition):
            return [{"key": str(id_), "value": {"id": id_, "n": n}, "partition": partition, "timestamp_ms": T + n}
                    for id_ in range(10)]

        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db", isolation_level=None)) as database:
            database.execute("CREATE TABLE t (id integer PRIMARY KEY, n integer)")
            self.begin("""CREATE SOURCE articles (id INT, n INT, PRIMARY KEY (id));
                          CREATE SINK out FROM articles WITH (use = 'sqlite', params.file = 't.db', params.upsert = 't');""",
                       {"articles": rows(1, 1)}, partitions=2)
            self.job.produce("articles", rows(2, 1) + rows(3, 0))
            self.stops("""write order = 'time' in the WITH of source "articles".*topology reset""")
            self.edit_sql("PRIMARY KEY (id))", "PRIMARY KEY (id)) WITH (order = 'time')")
            for _ in range(2):
                self.job.run()
                self.assertEqual(database.execute("SELECT n, count(*) FROM t GROUP BY n").fetchall(), [(3, 10)])
                self.job.call("reset", "--to", "beginning", "--execute")


class Lookups(Case):
    def test_history_serves_a_table_whose_key_lies_in_two_partitions(self):
        join = {"use": "join_table", "from": {"left": "in", "right": "rows"}, "by": {"left": "key", "right": "key"},
                "select": "right.n AS n"}
        self.begin(job(join) | {"sources": {"in": {"topic": "in"}, "rows": {"topic": "rows"}}},
                   {"rows": [record("j", 1, partition=0)]}, partitions=2)
        self.job.produce("rows", [record("k", 2, 1, partition=0), record("k", 3, 2, partition=1)])
        self.stops('of source "rows".*set "history": "1h".*topology reset')
        self.edit("operators.n.params.history", "1h")
        self.job.produce("in", [record("j", 0, 3), record("k", 0, 4)])
        self.job.run()
        self.assertEqual(self.numbers(), [1, 3])
        self.assertCountEqual(self.after_reset(), [{"n": 1}, {"n": 3}])


class MissingKeys(Case):
    def test_where_leaves_out_a_null_identity(self):
        self.begin(job({"use": "distinct", "from": "in", "by": "n"}), {"in": [record(None, 1)]})
        self.job.produce("in", [record(None, None), record(None, 1), record(None, 2)])
        self.stops('topic in partition 0 offset 1: .*by: "n" is NULL.*"where"')
        self.edit("operators.n.where", "n IS NOT NULL")
        self.job.run()
        self.assertEqual(self.numbers(), [1, 2])

    def test_coalesce_and_a_reset_keep_an_optional_item(self):
        self.begin(job({"use": "distinct", "from": "in", "by": "n"}), {"in": [record("a", None)]})
        self.job.produce("in", [record("a", None), record("a", 1)])
        self.stops('by: "n" is NULL.*coalesce.*topology reset')
        self.edit("operators.n.by", "coalesce(n, '')")
        self.assertEqual([value["n"] for value in self.after_reset()], [None, 1])

    def test_json_array_keeps_the_keys_of_a_list(self):
        for item, values in ("n", [None, 1, 1.5, "1", 'ö"\n', ""]), ("to_json(n)", [None, True, False]):
            with self.subTest(item):
                self.setUp()
                given = [record("a", n) for n in values]
                self.begin(job({"use": "distinct", "from": "in", "by": ["key", "n"]}), {"in": given})
                self.job.produce("in", [*given, record("b", None)])
                self.stops(r'by: "n" is NULL.*json_array\(a, b\).*to_json\(x\).*--keep-state')
                self.edit("operators.n.by", f"json_array(key, {item})")
                self.job.run("--keep-state")
                self.assertCountEqual(self.numbers(), [*values, None])

    def test_a_cast_in_select_keeps_a_text_and_the_state(self):
        given = [{"key": "a", "value": {"zip": "10115", "n": 1}}]
        self.begin(job(SUM | {"by": "zip", "select": "zip, n"}), {"in": given})
        self.job.produce("in", given)
        self.stops(r'zip is "10115".*write \(zip\)::text')
        self.edit("operators.n.select", "(zip)::text AS zip, n")
        self.job.run()
        self.assertEqual(self.table("out"), {"10115": {"zip": "10115", "n": 2}})

    def test_where_or_by_serve_a_join(self):
        join = {"use": "join_table", "from": {"left": "in", "right": "rows"}, "select": "left.n AS n"}
        self.begin(job(join) | {"sources": {"in": {"topic": "in"}, "rows": {"topic": "rows"}}},
                   {"rows": [record("1", 0), record("2", 0)], "in": [record("1", 1, 1)]})
        self.job.produce("in", [record(None, 2, 2), record("1", 1, 3)])
        self.stops('the key is null.*"where".*"by", and run topology reset')
        self.edit("operators.n.where", {"left": "key IS NOT NULL"})
        self.job.run()
        self.assertEqual(self.numbers(), [1, 1])
        self.edit("operators.n.where", None)
        self.edit("operators.n.by", {"left": "n"})
        self.assertEqual([value["n"] for value in self.after_reset()], [1, 2, 1])


class LateRecords(Case):
    def begin_with_a_late_record(self):
        self.begin(job(WINDOW), {"in": [record("k", 1, 1), record("k", 2, 11)]})
        self.job.produce("in", [record("k", 4, 9), record("k", 8, 12)])
        self.stops('the record is late.*set "grace": "1001ms".*read the output "late".*topology reset')

    def test_grace_goes_on_and_a_reset_corrects(self):
        self.begin_with_a_late_record()
        self.edit("operators.n.params.grace", "1001ms")
        self.job.run("--close-windows")
        self.assertEqual(self.numbers(), [1, 10])
        self.assertEqual(self.after_reset(), [{"n": 5}, {"n": 10}])

    def test_grace_serves_a_record_that_misses_some_of_its_windows(self):
        hopping = WINDOW | {"params": WINDOW["params"] | {"window": "hopping", "advance": "5s"}}
        self.begin(job(hopping), {"in": [record("k", 1, 1), record("k", 2, 6)]})
        self.job.produce("in", [record("k", 4, 4)])
        self.stops('late for some of its results.*set "grace": "1001ms" on this node; any beyond')
        self.edit("operators.n.params.grace", "1001ms")
        self.job.run("--close-windows")
        self.assertEqual(self.numbers(), [1, 7, 2])
        self.assertEqual(self.after_reset(), [{"n": 5}, {"n": 7}, {"n": 2}])

    def test_a_reader_of_late_goes_on(self):
        self.begin_with_a_late_record()
        self.edit("sinks.late", {"topic": "late", "from": "n.late"})
        self.job.create_topics("late")
        self.job.run("--close-windows")
        self.assertEqual((self.numbers(), [value["n"] for _, value in self.rows("late")]), ([1, 10], [4]))

    def test_order_goes_on_and_a_reset_corrects(self):
        lag = {"use": "over", "from": "in", "params": {"columns": ["lag(n) AS before"]}, "select": "n, before"}
        self.begin(job(lag, {"timestamp": "at"}), {"in": [record("k", 1, 1)]})
        self.job.produce("in", [record("k", 3, 3), record("k", 2, 2)])
        self.stops('the record is late.*set "order": "1s".*topology reset')
        self.edit("operators.n.order", "1s")
        self.job.run("--close-windows")
        self.assertEqual([value for _, value in self.rows("out")], [{"n": 1, "before": None}, {"n": 3, "before": 1}])
        self.assertEqual([value["before"] for value in self.after_reset()], [None, 1, 2])

    def test_an_interval_in_the_watermark_goes_on_and_a_reset_corrects(self):
        for query, exact in (("sum(n) AS n FROM TUMBLE(s, at, INTERVAL '10' SECOND) GROUP BY window_end", [5, 10]),
                             ("n - coalesce(LAG(n) OVER (ORDER BY at), 0) AS n FROM s", [1, 3, -2, 6])):
            with self.subTest(query=query):
                self.setUp()
                self.begin(f"""CREATE SOURCE s (n INT, at TIMESTAMP, WATERMARK FOR at AS at);
                               CREATE VIEW v AS SELECT {query}; CREATE SINK out FROM v;""", {"s": [record(None, 1, 1)]})
                self.job.produce("s", [record(None, 2, 11), record(None, 4, 9), record(None, 8, 12)])
                self.stops("""write INTERVAL '2' SECOND in the WATERMARK of source "s".*topology reset""")
                self.edit_sql("AS at)", "AS at - INTERVAL '2' SECOND)")
                self.job.run()
                self.assertEqual([value["n"] for value in self.after_reset()], exact)


class Origins(Case):
    def test_a_sink_writes_its_old_records_before_the_tasks_start(self):
        """The table refuses the old records at first, so they wait in the sink's topic, where their keys have put them."""
        def updates(version):
            return [{"key": str(id_), "value": {"id": id_, "version": version}, "partition": 0} for id_ in range(20)]

        passing = {"use": "sql", "from": "in", "params": {"select": "SELECT * FROM record WHERE id >= 0"}}
        sinks = {"rows": {"use": "sqlite", "from": "n", "params": {"file": "t.db", "upsert": "device"}}}
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db", isolation_level=None)) as database:
            database.execute("CREATE TABLE device (id integer PRIMARY KEY, version integer)")
            self.begin(job(passing) | {"sinks": sinks}, {"in": updates(1)}, partitions=4)
            database.execute("CREATE TRIGGER refusal BEFORE UPDATE ON device BEGIN SELECT raise(ABORT, 'not now'); END")
            self.job.produce("in", updates(2))
            self.job.program = OLD_BUILD / "topology"
            self.job.run(code=1)
            self.upgrade()
            database.execute("DROP TRIGGER refusal")
            self.job.produce("in", updates(3))
            self.assertIn("the tasks start once its sink has written", self.job.run())
            self.assertEqual(database.execute("SELECT DISTINCT version FROM device").fetchall(), [(3,)])
            self.job.produce("in", updates(4))
            self.assertNotIn("the tasks start once", self.job.run())


if __name__ == "__main__":
    unittest.main()
