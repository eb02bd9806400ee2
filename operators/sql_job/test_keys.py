#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The keys of a job in SQL: their names at a sink, and the values that they keep apart."""
import contextlib
import json
import sqlite3
import unittest

import harness

GROUPS = "CREATE SOURCE s (k TEXT, l TEXT); CREATE VIEW g AS SELECT k, l, count(*) AS c FROM s GROUP BY k, l;"
TABLES = "CREATE SOURCE s (k TEXT, l TEXT, PRIMARY KEY (k));"
# Each has the statements before the view, its query, and the key of the row.
NAMES = [
    (GROUPS, "SELECT k AS j, l, c FROM g", '{"j":"a","l":"b"}'),
    (GROUPS, "SELECT k AS l, l AS k FROM g", '{"l":"a","k":"b"}'),
    (GROUPS, "SELECT k AS l FROM g", '{"l":"a","key_2":"b"}'),
    (GROUPS, "SELECT k AS j, k, l FROM g", '{"k":"a","l":"b"}'),
    (TABLES, "SELECT k AS j FROM s", '{"j":"a"}'),
    (TABLES, "SELECT l FROM s", "a"),
    (TABLES, "SELECT b.k AS j FROM s a JOIN s b ON a.k = b.k", '{"j":"a"}'),
]
DOUBLES = [0.3, 0.1 + 0.2, 0.3, 1 / 3, 2.0 ** 53, 2.0 ** 53 + 2, 1e-300 / 3, 1.5]


class Keys(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def try_job(self, sql, records):
        self.job.write_file("job.sql", sql)
        rows = self.job.write_file("s.jsonl", harness.json_lines({"key": key, "value": json.dumps(value)}
                                                                 for key, value in records))
        done = self.job.call("try", f"--input=s={rows}", "--format", "json", "--output", "json")
        self.assertNotIn("level=warn", done.stderr)
        return harness.objects(done.stdout)

    def test_a_key_has_the_names_of_the_view_that_is_read(self):
        for before, query, key in NAMES:
            with self.subTest(query):
                lines = self.try_job(f"""{before} CREATE VIEW v AS {query}; CREATE SINK out FROM v;
                    CREATE OPERATOR o (k TEXT)
                      WITH (use = 'sql', from = 'v', table = true, params.select = 'SELECT * FROM record');
                    CREATE SINK other FROM o;""", [("a", {"k": "a", "l": "b"})])
                self.assertEqual([line["key"] for line in lines], [key, key])

    def test_an_upsert_sink_deletes_the_row_of_a_renamed_group(self):
        self.job.write_file("job.sql", GROUPS + """CREATE VIEW v AS SELECT k AS j, l, c FROM g WHERE c < 2;
            CREATE SINK out FROM v WITH (use = 'sqlite', params.file = 'o.db', params.upsert = 'o');""")
        with contextlib.closing(sqlite3.connect(self.job.folder / "o.db")) as database:
            database.execute("CREATE TABLE o (j TEXT, l TEXT, c INT, PRIMARY KEY (j, l))")
            self.job.create_topics("s")
            self.job.produce("s", [{"key": None, "value": {"k": k, "l": "x"}} for k in "aba"])
            self.job.run()
            self.assertEqual(database.execute("SELECT * FROM o").fetchall(), [("b", "x", 1)])

    def test_doubles_that_differ_in_their_last_digit_stay_apart(self):
        different = sorted(set(DOUBLES))
        views = {
            "groups": ("SELECT f FROM copied GROUP BY f", different),
            "once": ("SELECT DISTINCT f FROM copied", different),
            "counted": ("SELECT count(DISTINCT f) AS f FROM s", [len(different)]),
            "ranked": ("SELECT f FROM (SELECT f, ROW_NUMBER() OVER (PARTITION BY f ORDER BY t DESC) AS n FROM s) WHERE n = 1",
                       different),
            "firsts": ("SELECT f FROM (SELECT f, LAG(t) OVER (PARTITION BY f ORDER BY t) AS before FROM s) WHERE before IS NULL",
                       different),
            "lagged": ("SELECT f FROM (SELECT LAG(f) OVER (ORDER BY t) AS f FROM s) WHERE f IS NOT NULL", sorted(DOUBLES[:-1])),
            "joined": ("SELECT a.f FROM s a JOIN copied b ON a.f = b.f AND b.t BETWEEN a.t AND a.t + INTERVAL '1' DAY",
                       sorted([*DOUBLES, 0.3])),
        }
        lines = self.try_job(
            "CREATE SOURCE s (f DOUBLE, t TIMESTAMP, WATERMARK FOR t AS t); CREATE VIEW copied AS SELECT * FROM s;" +
            "".join(f"CREATE VIEW {name} AS {query}; CREATE SINK out_{name} FROM {name};" for name, (query, _) in views.items()),
            [(None, {"f": f, "t": f"2024-05-01T09:0{n}:00"}) for n, f in enumerate(DOUBLES)])
        for name, (_, values) in views.items():
            with self.subTest(name):
                self.assertEqual(sorted(line["value"]["f"] for line in lines if line["node"] == f"out_{name}"), values)


if __name__ == "__main__":
    unittest.main()
