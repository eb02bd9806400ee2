#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which records and fields a job in SQL sends through its repartitions, and so may store."""
import json
import unittest

import harness

SOURCES = """
CREATE SOURCE s (k TEXT, n INT, note TEXT, r ROW<a INT, b TEXT>, t TIMESTAMP METADATA FROM 'timestamp', WATERMARK FOR t AS t);
CREATE SOURCE u (k TEXT, n INT, note TEXT, PRIMARY KEY (k));
CREATE OPERATOR o (k TEXT, n INT, note TEXT, at BIGINT, WATERMARK FOR at AS at)
  WITH (use = 'sql', from = 's', params.select = 'SELECT * FROM record');
CREATE SINK of_u FROM u; CREATE SINK of_o FROM o;
"""
START_MS = 1714554000000
MARKS = ("UNUSED", "UNDECLARED", "FILTERED")
RANKED = "SELECT n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY {}) AS place FROM s) WHERE place = 1"
HOUR = "FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end"
# Each view has its query, the `n` of its rows, and whether it may carry the declared columns that it does not read.
VIEWS = {
    "groups": ("SELECT sum(n + r.a) AS n FROM s WHERE n < 3 GROUP BY k", [11, 23], False),
    "counted": ("SELECT count(*) AS n FROM s WHERE n = 1", [1], False),
    "of_table": ("SELECT sum(n) AS n FROM u", [2], False),
    "hourly": (f"SELECT sum(n) AS n {HOUR}", [3], False),
    "different": (f"SELECT count(DISTINCT n) AS n {HOUR}", [2], True),
    "first": (RANKED.format("t"), [1], True),
    "last": (RANKED.format("t DESC"), [1, 2], True),
    "of_time": (RANKED.format("n").replace("BY k", "BY t"), [1, 2], True),
    "late_ones": (RANKED.format("n").replace("FROM s", f"FROM s WHERE epoch_ms(t) > {START_MS + 1}"), [2], True),
    "best": (RANKED.format("n"), [1], True),
    "lagged": ("SELECT epoch_ms(t) - epoch_ms(LAG(t) OVER (ORDER BY t)) AS n FROM s", [None, 1], True),
    "joined": ("SELECT o.n FROM s JOIN o ON s.k = o.k AND epoch_ms(t) = at", [1, 2], True),
    "looked_up": ("SELECT u.n FROM s JOIN u FOR SYSTEM_TIME AS OF PROCTIME() USING (k)", [2, 2], True),
    "tables": ("SELECT a.n FROM u a JOIN u b USING (k)", [2], True),
}


def record(n, **more):
    value = {"k": "a", "n": n, "at": START_MS + n, "note": "UNUSED", "r": {"a": 10, "b": "UNUSED"}, "more": "UNDECLARED"}
    return {"key": "a", "timestamp_ms": START_MS + n, "value": value | more}


class Carried(harness.TestCase):
    def run_job(self, sql, **topics):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", sql)
        self.job.create_topics()
        for topic, records in topics.items():
            self.job.produce(topic, records)
        return self.job.run("--close-windows", *harness.NO_BYPASS)

    def rows(self, topic):
        return [json.loads(record["value"])["n"] for record in self.job.consume(topic)]

    def marks(self, view):
        topics = [word for word in self.job.call("topics", "list").stdout.split()
                  if word.startswith(f"job-{view}_") and word.endswith("-repartition")]
        self.assertTrue(topics)
        sent = b"".join(self.job.call("consume", topic, "--until-end", given=b"").stdout for topic in topics)
        return {mark for mark in MARKS if mark.encode() in sent}

    def test_no_repartition_gets_a_field_that_is_not_declared(self):
        self.run_job(SOURCES + "".join(f"CREATE VIEW {name} AS {query}; CREATE SINK out_{name} FROM {name};"
                                       for name, (query, _, _) in VIEWS.items()), s=[record(1), record(2)], u=[record(2)])
        for name, (_, rows, keeps_declared) in VIEWS.items():
            with self.subTest(name):
                self.assertEqual(self.rows(f"out_{name}"), rows)
                self.assertEqual(self.marks(name), {"UNUSED"} if keeps_declared else set())

    def test_no_node_only_drops_fields_before_a_key_that_does_not_need_it(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        for name in "groups", "first", "last", "best":
            self.job.write_file("job.sql", f"{SOURCES} CREATE VIEW v AS {VIEWS[name][0]}; CREATE SINK out FROM v;")
            nodes = json.loads(self.job.call("compile").stdout)["operators"]
            self.assertEqual([node for node in nodes if node.startswith("v") and nodes[node]["use"] == "sql"], ["v"], name)

    def test_such_a_node_stays_if_it_has_a_setting(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", f"""{SOURCES} CREATE VIEW v AS {VIEWS['best'][0]}; CREATE SINK out FROM v;
            SET operators.v__columns.on_error = 'skip';""")
        self.assertEqual(json.loads(self.job.call("compile").stdout)["operators"]["v__columns"]["on_error"], "skip")

    def test_a_dead_letter_of_a_group_has_the_declared_columns(self):
        self.run_job("""CREATE SOURCE s (k TEXT, n INT, note TEXT); CREATE VIEW v AS SELECT sum(n) AS n FROM s;
            CREATE SINK out FROM v; SET dead_letter = 'failed'; SET operators.v_groups.on_error = 'dead_letter';""",
                     s=[record(1), record(2) | {"value": {"k": "b", "n": "x", "note": "y", "more": 1}}])
        self.assertEqual([letter["value"] for letter in self.job.consume("failed")], ['{"k":"b","n":"x","note":"y"}'])

    def test_a_join_gets_no_record_that_cannot_give_a_row(self):
        log = self.run_job(SOURCES + """CREATE VIEW v AS SELECT b.n FROM s a JOIN s b ON a.k = b.k AND a.t = b.t
            WHERE a.n < 3 AND b.n < 3 AND a.n + b.n > 2; CREATE SINK out FROM v;""",
                           s=[record(1), record(2), record(3, note="FILTERED"), record(0, k=None, note="FILTERED")])
        self.assertEqual((self.rows("out"), self.marks("v")), ([2], {"UNUSED"}))
        self.assertNotIn("without a key", log)


if __name__ == "__main__":
    unittest.main()
