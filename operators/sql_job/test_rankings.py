#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Top-N and LIMIT over a changing table, from the source to the table of an `upsert` sink. SQLite computes the same queries."""
import contextlib
import json
import random
import sqlite3
import unittest

import harness

RANKED = "SELECT {} FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY x DESC, id) AS n FROM s) WHERE {}"
SOURCE = "CREATE SOURCE s (id INT, k TEXT, x INT, PRIMARY KEY (id));"
# Each table has its query and its columns.
TABLES = {
    "by_rank": (RANKED.format("k, n AS place, x", "n <= 3"), "k, place, x, PRIMARY KEY (k, place)"),
    "by_row": (RANKED.format("id, k, n", "n <= 3"), "id PRIMARY KEY, k, n"),
    "by_other": (RANKED.format("k, -id AS other", "n <= 3 AND x > 2"), "k, other, PRIMARY KEY (k, other)"),
    "behind": (f"SELECT id, b.x - s.x AS gap FROM s JOIN ({RANKED.format('k, x', 'n = 1')}) b USING (k)", "id PRIMARY KEY, gap"),
    "totals": ("SELECT k, sum(x) AS total FROM s GROUP BY k ORDER BY -total, count(*), 1 LIMIT 2", "k PRIMARY KEY, total"),
    "mixed": ("SELECT k, sum(x) AS total FROM s GROUP BY k ORDER BY CASE count(*) WHEN 1 THEN 0 ELSE total * min(id) END, k "
              "LIMIT 2", "k PRIMARY KEY, total"),
    "renamed": (RANKED.format("k AS kind, n AS place, x", "n = 1"), "kind, place, x, PRIMARY KEY (kind, place)"),
    "named": ("SELECT * FROM (SELECT k, ROW_NUMBER() OVER w AS n FROM s GROUP BY k WINDOW w AS (ORDER BY max(x), k)) WHERE n < 3",
              "k, n PRIMARY KEY"),
}


class Rankings(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def test_each_table_follows_its_view(self):
        database = self.enterContext(contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)))
        self.job.write_file("job.sql", SOURCE + "".join(
            f"""CREATE VIEW {name} AS {query}; CREATE SINK to_{name} FROM {name}
                WITH (use = 'sqlite', params.file = '{name}.db', params.upsert = '{name}');"""
            for name, (query, _) in TABLES.items()))
        self.job.create_topics("s", partitions=2)
        database.execute("CREATE TABLE s (id PRIMARY KEY, k, x)")
        # Sinks that share a file wait for each other's lock, and warn if that takes long.
        for name, (_, columns) in TABLES.items():
            database.execute(f"ATTACH ? AS file_{name}", [str(self.job.folder / f"{name}.db")])
            database.execute(f"CREATE TABLE file_{name}.{name} ({columns})")
        dice = random.Random(1)
        for _ in range(2):
            rows = [{"id": dice.randrange(14), "k": dice.choice([*"abcd", None]), "x": dice.randrange(9)} for _ in range(40)]
            database.executemany("REPLACE INTO s VALUES (:id, :k, :x)", rows)
            database.execute("DELETE FROM s WHERE k IS NULL")
            self.job.produce("s", [{"key": str(row["id"]), "value": row["k"] and row} for row in rows])
            self.assertNotIn("level=warn", self.job.run())
            for name, (query, _) in TABLES.items():
                self.assertCountEqual(database.execute(f"SELECT * FROM {name}"), database.execute(query), name)

    def test_the_key_has_the_partition_and_the_rank_and_an_edit_is_told(self):
        text = f"""{SOURCE} CREATE VIEW doubled AS SELECT id, x * 2 AS y FROM s;
            CREATE VIEW best AS {RANKED.format('id', 'n <= 2')}; CREATE SINK out FROM best;
            CREATE VIEW winner AS {RANKED.format('k AS kind, n AS place', 'n = 1')}; CREATE SINK renamed FROM winner;
            CREATE VIEW least (id) AS SELECT -id FROM doubled ORDER BY y LIMIT 1; CREATE SINK other FROM least;"""
        self.job.write_file("job.sql", text)
        self.assertNotRegex(self.job.check("--strict"), "warning|forever")
        self.job.create_topics()
        self.job.produce("s", [{"key": "7", "value": value} for value in ({"id": 7, "k": "a", "x": 1}, None)])
        self.job.run()
        for topic, key, value in (("out", '{"k":"a","n":1}', '{"id":7}'), ("other", '{"rank":1}', '{"id":-7}'),
                                  ("renamed", '{"kind":"a","place":1}', '{"kind":"a","place":1}')):
            self.assertEqual([(one["key"], one["value"]) for one in self.job.consume(topic)], [(key, value), (key, None)])
        self.job.produce("s", [{"key": "8", "value": {"id": 8, "k": "a", "x": 1}}])
        self.job.run()
        self.job.write_file("job.sql", text.replace("x * 2", "x * -2"))
        changes = json.loads(self.job.call("check", "--online", "--json").stdout)["changes"]
        self.assertEqual({change["node"]: change["verdict"] for change in changes if change["verdict"] != "kept"},
                         {"least_limit": "stale"})

    def test_only_a_frame_without_an_interval_has_a_note_on_its_state(self):
        for frame, grows in ("", True), ("ROWS UNBOUNDED PRECEDING", True), ("RANGE INTERVAL '1' HOUR PRECEDING", False):
            self.job.write_file("job.sql", f"""CREATE SOURCE s (k TEXT, t TIMESTAMP, WATERMARK FOR t AS t);
                CREATE VIEW v AS SELECT count(*) OVER (PARTITION BY k ORDER BY t {frame}) AS n FROM s; CREATE SINK out FROM v;""")
            self.assertEqual("SET operators.v_over.params.ttl" in self.job.check("--strict"), grows, frame)

    def test_a_range_of_dates_spans_a_long_day_and_has_no_late_row(self):
        self.job.write_file("job.sql", """CREATE SOURCE s (x INT, d DATE, WATERMARK FOR d AS d)
                WITH (timestamp_zone = 'Europe/Berlin');
            CREATE VIEW v AS SELECT sum(x) OVER (ORDER BY d RANGE INTERVAL '1' DAY PRECEDING) AS x FROM s;
            CREATE SINK out FROM v; CREATE SINK missed FROM v.late;""")
        rows = self.job.write_file("s.csv", "x,d\n1,2024-10-26\n2,2024-10-27\n8,2024-10-20\n4,2024-10-28\n")
        done = self.job.call("try", f"--input=s={rows}", "--keep-order", "--output", "json")
        self.assertCountEqual([(line["node"], line["value"]["x"]) for line in harness.objects(done.stdout)],
                              [("out", 1), ("out", 3), ("out", 6), ("missed", 8)])


if __name__ == "__main__":
    unittest.main()
