#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""UNNEST carries only what later nodes read."""
import json
import unittest

import harness

SOURCES = """
CREATE SOURCE s (k TEXT, n INT, "a""b" INT, body TEXT, items ARRAY<ROW<sku TEXT, tags ARRAY<TEXT>>>,
                 r ROW<a INT, b INT, list ARRAY<TEXT>>, j JSON, t BIGINT, WATERMARK FOR t AS t);
CREATE SOURCE u (k TEXT PRIMARY KEY, name TEXT);
CREATE SINK of_s FROM s; CREATE SINK of_u FROM u;
"""
RECORD = {"k": "k", "n": 7, 'a"b': 3, "body": "ONE TWO", "t": 1714554000000, "other": "ONE TWO",
          "items": [{"sku": "ONE", "tags": ["x"]}, {"sku": "TWO", "tags": ["y"]}],
          "r": {"a": 1, "b": 2, "list": ["ONE", "TWO"]}, "j": {"a": 4, "b": [5], "list": ["ONE", "TWO"]}}
ITEMS = "s CROSS JOIN UNNEST(items) AS i (sku, tags)"
NO_JSON = "(SELECT n, body, items FROM s) CROSS JOIN UNNEST(items) AS i (sku, tags)"
LOOKUP = "JOIN u FOR SYSTEM_TIME AS OF PROCTIME() USING (k)"
# Each view has its query and its rows. No record of its repartitions may have both items.
VIEWS = {
    "grouped": (f"SELECT sku, sum(n) AS n FROM {ITEMS} GROUP BY sku", [["ONE", 7], ["TWO", 7]]),
    "words": ("SELECT w, count(*) AS n FROM s, UNNEST(string_to_array(body, ' ')) AS x (w) GROUP BY w", [["ONE", 1], ["TWO", 1]]),
    "in_row": ("SELECT w, sum(r.a) AS n FROM s, UNNEST(r.list) AS x (w) GROUP BY w", [["ONE", 1], ["TWO", 1]]),
    "in_json": ("SELECT w::text AS w, sum(j.a::int + j.b[0]::int) AS n FROM s, UNNEST(j.list) AS x (w) GROUP BY 1",
                [["ONE", 9], ["TWO", 9]]),
    "chained": (f"SELECT sku, tag, sum(r.b) AS n FROM {ITEMS}, UNNEST(tags) AS y (tag) GROUP BY sku, tag",
                [["ONE", "x", 2], ["TWO", "y", 2]]),
    "starred": (f"SELECT sku, max(n) AS n FROM (SELECT * FROM {NO_JSON} UNION ALL SELECT * FROM {NO_JSON}) GROUP BY sku",
                [["ONE", 7], ["ONE", 7], ["TWO", 7], ["TWO", 7]]),
    "looked_up": (f"SELECT sku, name FROM {ITEMS} {LOOKUP}", [["ONE", "ann"], ["TWO", "ann"]]),
    "paired": (f"SELECT sku, b.n FROM {ITEMS} JOIN (SELECT k, n, t FROM s) b ON s.k = b.k AND s.t = b.t",
               [["ONE", 7], ["TWO", 7]]),
    "windowed": (f"SELECT sku, sum(n) AS n FROM TUMBLE((SELECT * FROM {ITEMS}), t, INTERVAL '1' HOUR) GROUP BY sku, window_end",
                 [["ONE", 7], ["TWO", 7]]),
    "ranked": (f"SELECT sku, n FROM {ITEMS} QUALIFY ROW_NUMBER() OVER (PARTITION BY sku ORDER BY n) <= 2",
               [["ONE", 7], ["TWO", 7]]),
    "lagged": (f"SELECT sku, LAG(n, 1, n) OVER (PARTITION BY sku ORDER BY t) AS n FROM {ITEMS}", [["ONE", 7], ["TWO", 7]]),
}


def view(name, query):
    return f"CREATE VIEW {name} AS {query}; CREATE SINK out_{name} FROM {name};\n"


class Unnest(harness.TestCase):
    def start(self, sql):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", "SET emit = 'update';" + SOURCES + sql)
        self.job.create_topics("--set", "retention.ms=-1")
        self.job.produce("u", [{"key": "k", "value": {"k": "k", "name": "ann"}}])
        self.job.produce("s", [{"key": "k", "value": RECORD}])
        self.assertNotIn("has no field", self.job.run("--close-windows", "--set", "internal_topics.bypass=false"))

    def rows(self, name):
        return sorted(list(json.loads(record["value"]).values()) for record in self.job.consume(f"out_{name}"))

    def test_no_item_takes_the_others_along(self):
        self.start("".join(view(name, query) for name, (query, _) in VIEWS.items()))
        topics = [word for word in self.job.call("topics", "list").stdout.split() if word.endswith("-repartition")]
        for name, (_, rows) in VIEWS.items():
            with self.subTest(name):
                self.assertEqual(self.rows(name), rows)
                sent = b"".join(self.job.call("consume", topic, "--until-end", given=b"").stdout
                                for topic in topics if topic.startswith(f"job-{name}_"))
                self.assertTrue(sent)
                self.assertNotRegex(sent, rb'ONE( |","|","tags":\["x"\]\},\{"sku":")TWO')

    def test_what_is_read_is_carried(self):
        self.start(view("whole", f"SELECT cardinality(items) AS n, r, sku FROM {ITEMS} WHERE body LIKE 'ONE%'")
                   + view("quoted", f'SELECT "a""b", sku FROM {ITEMS}'))
        self.assertEqual(self.rows("whole"), [[2, RECORD["r"], "ONE"], [2, RECORD["r"], "TWO"]])
        self.assertEqual(self.rows("quoted"), [[3, "ONE"], [3, "TWO"]])

    def stale(self, sql):
        self.job.write_file("job.sql", "SET emit = 'update';" + SOURCES + sql)
        report = json.loads(self.job.call("check", "--online", "--json").stdout)
        return " ".join(change["text"] for change in report["changes"] if change["verdict"] == "stale")

    def test_an_edit_is_stale_if_stored_rows_lack_what_it_reads(self):
        edits = [("n", 'column "n"'), ("r.b", '"r.b"'), ("j.b AS y", '"j.b"'), ("j", '"j"')]
        for rows, count in (ITEMS, 4), (f"(SELECT * FROM {ITEMS} UNION ALL SELECT * FROM {ITEMS})", 2):
            def job(columns, rows=rows):
                return view("v", f"SELECT {columns} FROM {rows} QUALIFY ROW_NUMBER() OVER (PARTITION BY sku ORDER BY t) <= 2")

            self.start(job("sku, r.a, j.a AS x"))
            for columns, words in edits[:count]:
                self.assertIn(words, self.stale(job(f"sku, r.a, j.a AS x, {columns}")))
            self.assertEqual(self.stale(job("sku, r.a, j.a AS x")), "")


if __name__ == "__main__":
    unittest.main()
