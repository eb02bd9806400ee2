#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A late record fails unless the file states a limit or reads `late`."""
import json
import unittest

import harness

TUMBLING = {"use": "aggregate", "from": "a", "params": {"columns": ["sum(n) AS n"], "window": "tumbling", "size": "10s"}}
HOPPING = TUMBLING | {"params": TUMBLING["params"] | {"window": "hopping", "advance": "5s"}}
SESSIONS = {"use": "aggregate", "from": "a", "params": {"columns": ["sum(n) AS n"], "window": "session", "gap": "10s"}}
SLIDING = TUMBLING | {"params": TUMBLING["params"] | {"window": "sliding"}}
JOIN = {"use": "join_streams", "from": {"left": "a", "right": "b"}, "params": {"before": "10s", "after": "10s"}}
LAG = {"use": "over", "from": "a", "params": {"columns": ["lag(n) AS before"]}}
FIRST = {"use": "distinct", "from": "a", "order_field": "at"}
LAST = {"use": "sql_keyed", "from": "a", "order_field": "at", "params": {"state": "n", "select": "SELECT n FROM record"}}
LATE = "the record is late"


def with_params(node, **params):
    return node | {"params": node.get("params", {}) | params}


class Job(harness.TestCase):
    def write(self, node, reads_late=False, **more):
        sources = ("a", "b") if node["use"] == "join_streams" else ("a",)
        late = {"late": {"topic": "late", "from": "n.late"}} if reads_late else {}
        self.job.write({
            "application": "t", "instance": "i",
            "sources": {name: {"topic": name, "timestamp": "at", "timestamp_unit": "ms"} for name in sources},
            "operators": {"n": node},
            "sinks": {"out": {"topic": "out", "from": "n"}} | late,
            **more})

    def begin(self, node, *records, **options):
        self.setUp()
        self.write(node, **options)
        self.job.create_topics()
        self.send(*records)

    def send(self, *records, topic="a"):
        """A record is its key and its time in seconds, which is also its field `n`."""
        self.job.produce(topic, [{"key": key, "value": {"at": at * 1000, "n": at}} for key, at in records])

    def numbers(self, topic="out"):
        return [json.loads(record["value"])["n"] for record in self.job.consume(topic)]


class Windows(Job):
    RECORDS = ("k", 1), ("k", 30), ("k", 2), ("k", 31)

    def test_a_late_record_stops_the_run(self):
        for node in (TUMBLING, TUMBLING | {"by": "key"}, SESSIONS, SLIDING):
            with self.subTest(node=node):
                self.begin(node, *self.RECORDS)
                self.assertRegex(self.job.run(code=1), LATE + r'.*"grace": "\d+m?s".*output "late".*topology reset')

    def test_a_stated_grace_or_a_reader_lets_the_job_go_on(self):
        self.begin(with_params(TUMBLING, grace="0ms"), *self.RECORDS)
        self.assertIn("1 late record was dropped", self.job.run("--close-windows"))
        self.assertEqual(self.numbers(), [1, 61])
        self.begin(TUMBLING, *self.RECORDS, reads_late=True)
        self.job.run("--close-windows")
        self.assertEqual((self.numbers(), self.numbers("late")), ([1, 61], [2]))

    def test_the_error_policy_takes_only_the_late_record(self):
        self.begin(TUMBLING | {"by": "key"}, *self.RECORDS, on_error="dead_letter", dead_letter="dead")
        self.job.run("--close-windows")
        self.assertEqual((self.numbers(), self.numbers("dead")), ([1, 61], [2]))

    def test_a_late_item_of_partials_takes_no_other_item_along(self):
        """The second partition is idle while the first window closes, so its records are combined as timely ones."""
        for policy, code in (("skip", 0), ("fail", 1)):
            self.setUp()
            self.write(TUMBLING | {"by": "key", "on_error": policy})
            self.job.create_topics(partitions=2)
            for partition, times in ((0, (1, 30)), (1, (2, 31, 32))):
                self.job.produce("a", [{"key": "k", "value": {"at": at * 1000, "n": at}, "partition": partition} for at in times])
                log = self.job.run(*["--close-windows"] * partition, code=code * partition)
            self.assertIn(LATE if code else "1 late record was dropped", log)
            self.assertEqual(self.numbers(), [1] if code else [1, 93])

    def test_a_record_that_misses_some_windows_fails_although_late_is_read(self):
        self.begin(HOPPING, ("k", 11), ("k", 7), reads_late=True)
        message = self.job.run(code=1).splitlines()[-1]
        self.assertRegex(message, LATE + ' for some of its results.*"grace"')
        self.assertNotIn('"late"', message)

    def test_disorder_fails_only_near_a_closed_session_of_its_key(self):
        self.begin(SESSIONS, ("j", 1), ("k", 14), ("k", 9))
        self.job.run("--close-windows")
        self.assertEqual(self.numbers(), [1, 23])
        self.begin(SESSIONS, ("k", 1), ("k", 14), ("k", 9))
        self.assertIn(LATE + " for some", self.job.run(code=1))

    def test_disorder_fails_in_a_join_only_if_a_partner_has_stopped_waiting(self):
        for partner, code in ((("j", 1), 0), (("k", 12), 0), (("k", 1), 1)):
            self.begin(JOIN, ("z", 14), ("k", 9))
            self.send(partner, ("y", 15), topic="b")
            self.assertEqual(LATE + " for some" in self.job.run(code=code), code == 1)


class Rows(Job):
    def test_a_row_that_is_older_than_its_key_fails_also_after_a_restart(self):
        for node in (LAG, LAG | {"by": "key"}, FIRST, with_params(FIRST, ttl="1h"), LAST):
            for restarts in (False, True):
                with self.subTest(node=node, restarts=restarts):
                    self.begin(node, ("k", 20))
                    if restarts:
                        self.job.run()
                    self.send(("k", 10), ("j", 30))
                    self.assertRegex(self.job.run(code=1), LATE + r'.*"order": "10s"')
                    self.write(node | {"order": "0ms"})
                    self.assertRegex(self.job.run(), r'1 late record was dropped.*"order": "10')
                    self.assertEqual(self.numbers(), [20, 30])

    def test_a_row_may_be_older_than_other_keys(self):
        for node in (LAG, FIRST):
            self.begin(node, ("k", 20), ("j", 10))
            self.job.run()
            self.send(("i", 5))
            self.assertNotIn("level=warn", self.job.run())
            self.assertEqual(self.numbers(), [20, 10, 5])

    def test_arrival_and_a_reader_of_late(self):
        self.begin(LAG | {"order": "arrival"}, ("k", 20), ("k", 10))
        self.job.run()
        self.assertEqual(self.numbers(), [20, 10])
        self.begin(LAG, ("k", 20), ("k", 10), reads_late=True)
        self.job.run()
        self.assertEqual((self.numbers(), self.numbers("late")), ([20], [10]))


class Sql(harness.TestCase):
    QUERIES = (
        "SELECT count(*) AS n FROM TUMBLE(a, at, INTERVAL '10' SECOND) GROUP BY window_end",
        "SELECT LAG(n) OVER (ORDER BY at) AS n FROM a",
        "SELECT n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY at) AS r FROM a) WHERE r = 1",
        "SELECT x.n FROM a x JOIN a y ON x.k = y.k AND y.at BETWEEN x.at AND x.at + INTERVAL '1' SECOND",
        "SELECT a.n FROM a LEFT JOIN t FOR SYSTEM_TIME AS OF a.at ON a.k = t.k")

    def test_only_an_interval_states_a_limit(self):
        for query in self.QUERIES:
            for interval, code in (("", 1), ("- INTERVAL '0' SECOND", 0)):
                with self.subTest(query=query, interval=interval):
                    self.setUp()
                    self.job.file = self.job.write_file("job.sql", f"""
                        CREATE SOURCE a (k INT, n INT, at TIMESTAMP, WATERMARK FOR at AS at {interval});
                        {"CREATE SOURCE t (k INT, PRIMARY KEY (k));" if " t " in query else ""}
                        CREATE VIEW v AS {query};
                        CREATE SINK out FROM v;""")
                    self.job.create_topics()
                    self.job.produce("a", [{"value": {"k": 1, "n": at, "at": f"2024-05-01 10:00:{at}"}} for at in (40, 10)])
                    self.assertRegex(self.job.run(code=code),
                                     LATE + r".*INTERVAL '\d+' SECOND in the WATERMARK" if code else "late records? w.* dropped")


if __name__ == "__main__":
    unittest.main()
