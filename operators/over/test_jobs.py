#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""over in whole jobs: changes against stored state, the end of a run, and a sorter."""
import json
import statistics
import unittest

import harness

LAG = "lag(x) AS l"
SUM = "sum(x) OVER (ROWS BETWEEN 2 PRECEDING AND CURRENT ROW) AS s"
RANGE = "{} OVER (RANGE BETWEEN INTERVAL '1' SECOND PRECEDING AND CURRENT ROW) AS {}"


class Jobs(harness.TestCase):
    def write(self, columns, keys=None, **params):
        self.job.write({
            "application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "o"}},
            "operators": {"o": {"use": "over", "from": "in", "params": {"columns": columns, **params}, **(keys or {})}}})

    def feed(self, x, time_ms, *words):
        self.job.produce("in", [{"key": "k", "value": {"x": x}, "timestamp_ms": time_ms}])
        self.assertNotRegex(self.job.run(*words), "level=warn(?!.*new columns count from now on)")
        return json.loads(self.job.consume("out")[-1]["value"])

    def test_many_rows_leave_a_range_in_steps(self):
        """The values fall, so each is a candidate for the maximum, until the first 3,000 are too old or are beaten."""
        def stored():
            return int(self.job.call("state", "count", "o/keyed_items").stdout)

        for time_ms, x in (2003, 0), (1900, 9999):
            self.job = self.enterContext(harness.Job())
            self.write([RANGE.format("max(x)", "m"), RANGE.format("sum(x)", "s"), RANGE.format("stddev(x)", "d"), LAG])
            self.job.create_topics()
            rows = [(1000, 5000 - i) for i in range(3000)] + [(1500, 7), (time_ms, x)]
            for more, least, most in (rows, 8000, 9020), ([(2500 + i, i) for i in range(30)], 60, 90):
                self.job.produce("in", [{"key": "k", "value": {"x": x}, "timestamp_ms": at} for at, x in more])
                self.job.run()
                self.assertIn(stored(), range(least, most))
            rows += more
            for record in self.job.consume("out")[3000:]:
                frame = [x for at, x in rows if 0 <= record["timestamp_ms"] - at <= 1000]
                result = json.loads(record["value"])
                self.assertEqual((result["m"], result["s"]), (max(frame), sum(frame)))
                self.assertAlmostEqual(result["d"], statistics.stdev(frame), places=5)

    def test_a_column_may_be_appended_and_other_changes_are_refused(self):
        self.write([LAG])
        self.job.create_topics()
        self.feed(1, 1000)
        self.write(["LAG( x , 1, 0) AS renamed", SUM])
        self.assertIn("extended", self.job.check("--online"))
        self.assertEqual(self.feed(2, 2000), {"x": 2, "renamed": 1, "s": 2})
        for columns, params in (([LAG], {}), ([SUM, LAG], {}), (["lag(x, 2) AS l", SUM], {}), (["lag(-x) AS l", SUM], {}),
                                ([LAG, SUM], {"places": 2})):
            self.write(columns, **params)
            done = self.job.call("run", "--until-end", code=None)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("--keep-state" if "lag(-x) AS l" in columns else "one of these: columns, places, ties", done.stderr)
        self.write([LAG, SUM.replace("CURRENT ROW", "1 PRECEDING")])
        self.assertEqual(self.feed(3, 3000), {"x": 3, "l": 2, "s": 2})
        self.assertIn('{"rows":3}', self.job.call("state", "scan", "o").stdout)

    def test_the_ttl_may_change_and_closing_forgets_nothing(self):
        self.write([LAG], ttl="1h")
        self.job.create_topics()
        self.feed(1, 1000, "--close-windows")
        self.assertEqual(self.feed(2, 2000)["l"], 1)
        self.write([LAG], ttl="1s")
        self.assertEqual(self.feed(3, 3000)["l"], None)
        self.write([LAG])
        self.assertEqual(self.feed(4, 9_000_000)["l"], 3)

    def test_rows_are_sorted_and_the_clauses_see_the_columns(self):
        self.write([LAG], {"by": "k", "order": "5s", "having": "l IS NOT NULL", "select": "x - l AS step"})
        self.job.create_topics(partitions=3)
        self.job.produce("in", [{"key": None, "value": {"k": "a", "x": x * x}, "timestamp_ms": x * 1000, "partition": x % 3}
                                for x in (4, 1, 3, 2)])
        self.assertNotRegex(self.job.run("--close-windows"), "(?i)warn")
        self.assertEqual([json.loads(record["value"]) for record in self.job.consume("out")],
                         [{"step": 3}, {"step": 5}, {"step": 7}])

    def run_rows(self, rows, *words):
        """A row is its key, its time and its value. Returns the log, and the fields of all results so far."""
        self.job.produce("in", [{"key": key, "value": value, "timestamp_ms": ms} for key, ms, value in rows])
        return self.job.run(*words), [tuple(json.loads(record["value"]).values()) for record in self.job.consume("out")]

    def test_a_range_has_its_lower_bound_and_its_peers_and_frees_idle_keys(self):
        self.write([RANGE.format("sum(x)", "s"), RANGE.format("min(x)", "m")])
        self.job.create_topics()
        self.assertEqual(self.run_rows([("a", 1000, {"x": 1}), ("a", 2000, {"x": 2})])[1], [(1, 1, 1)])
        log, rows = self.run_rows([("a", 2000, {"x": 4}), ("a", 2001, {"x": None}), ("b", 4000, {"x": 8})], "--close-windows")
        self.assertEqual(rows, [(1, 1, 1), (2, 7, 1), (4, 7, 1), (None, 6, 2), (8, 8, 8)])
        self.assertNotIn("level=warn", log)
        self.assertEqual(self.job.call("state", "scan", "o").stdout, 'b\t{"rows":1}\n')
        log, rows = self.run_rows([("b", 3900, {"x": 16})], "--close-windows", "--set=operators.o.order=0ms")
        self.assertEqual(rows[5:], [])
        self.assertIn("1 late record was dropped", log)

    def test_peers_in_different_partitions_give_no_warning(self):
        self.write([RANGE.format("sum(x)", "s")], {"by": "key"})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [{"key": "a", "value": {"x": x}, "timestamp_ms": 1000, "partition": x - 1} for x in (1, 2)])
        self.assertNotIn("level=warn", self.job.run("--close-windows"))
        self.assertCountEqual([record["value"] for record in self.job.consume("out")], ['{"x":1,"s":3}', '{"x":2,"s":3}'])

    def test_a_range_goes_by_microseconds(self):
        self.write([RANGE.format("count(*)", "n")], {"select": "n AS rows"}, time="t")
        self.job.create_topics()
        rows = [("a", s * 1000, {"t": f"1970-01-01T00:00:0{s}.000{us}"}) for s, us in ((1, 1), (1, 2), (1, 2), (2, 2), (2, 3))]
        self.assertEqual(self.run_rows(rows, "--close-windows")[1], [(1,), (3,), (3,), (3,), (2,)])

    def test_a_peer_fails_alone(self):
        self.write([RANGE.format("sum(x)", "s"), LAG], {"on_error": "skip", "select": "y::int AS y, s, l"})
        self.job.create_topics()
        rows = [("a", ms, {"x": x, "y": y})
                for ms, x, y in ((1, 1, "bad"), (1, "bad", 2), (1, 2, 3), (1, 4, "bad"), *[(2, 4, 5)] * 300)]
        self.assertEqual(self.run_rows(rows, "--close-windows")[1], [(3, 7, 1), *[(5, 1207, 4)] * 300])

    def test_ties_order_the_rows_of_a_time_and_a_row_behind_them_is_late(self):
        self.write([LAG], {"order": "0ms"}, ties=["x DESC NULLS FIRST"])
        self.job.create_topics()
        self.assertEqual(self.run_rows([("a", 1000, {"x": 2}), ("a", 1000, {"x": 10})])[1], [])
        log, rows = self.run_rows([("a", 1000, {"x": None}), ("a", 1000, {"x": 3}), ("a", 1001, {"x": 7})], "--close-windows")
        self.assertEqual(rows, [(None, None), (10, None), (3, 10), (2, 3), (7, 2)])
        self.assertNotIn("level=warn", log)
        log, rows = self.run_rows([("a", 1001, {"x": 8}), ("a", 1000, {"x": 1}), ("a", 1001, {"x": 7})], "--close-windows")
        self.assertEqual(rows[5:], [(7, 7)])
        self.assertIn("2 late records were dropped", log)
        self.assertIn("add a term that tells them apart", log)
        self.write([LAG], ties=["x"])
        self.assertIn("columns, places, ties", self.job.run(code=2))

    def test_a_tied_row_fails_alone_and_a_range_may_end_at_its_ties(self):
        rows = [("a", 1, {"n": n, "x": x, "y": y}) for n, x, y in ((3, 4, 4), (1, 1, "bad"), (2, "bad", 2), (2, 2, 2), (2, 8, 3))]
        total = "sum(x) OVER (RANGE BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS s"
        for column, in_range, expected in ((SUM, False, [(2, 2), (3, 10), (4, 14)]), (total, False, [(2, 15), (3, 15), (4, 15)]),
                                           (total, True, [(2, 11), (3, 11), (4, 15)])):
            with self.subTest(column, in_range=in_range):
                self.job = self.enterContext(harness.Job())
                self.write([column], {"on_error": "skip", "select": "y::int AS y, s"}, ties=["n"], ties_in_range=in_range)
                self.job.create_topics()
                self.assertCountEqual(self.run_rows(rows, "--close-windows")[1], expected)

    def test_a_range_may_be_appended_while_tied_rows_wait_and_a_ttl_spares_them(self):
        self.write([LAG], ties=["x"], ttl="1s")
        self.job.create_topics()
        self.run_rows([("a", 1000, {"x": 2}), ("a", 1999, {"x": 3})])
        self.write([LAG, RANGE.format("count(*)", "n")], ties=["x"], ttl="1s")
        rows = self.run_rows([("a", 1999, {"x": 4}), ("a", 2999, {"x": 5})], "--close-windows")[1]
        self.assertEqual(rows, [(2, None), (3, 2, 1), (4, 3, 2), (5, None, 1)])


if __name__ == "__main__":
    unittest.main()
