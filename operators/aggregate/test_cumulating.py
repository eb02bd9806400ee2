#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Cumulating windows in the engine: what a period's total holds, and what is left of it."""
import json
import statistics
import unittest

import harness

COLUMNS = ["count(*) AS n", "count(DISTINCT x) AS kinds", "sum(DISTINCT x) AS total", "median(x) AS middle",
           "list(text ORDER BY x DESC) AS texts"]


def row(start, end, numbers):
    return {"window_start": start, "window_end": end, "n": len(numbers), "kinds": len(set(numbers)), "total": sum(set(numbers)),
            "middle": statistics.median(numbers), "texts": [f"{x:0200}" for x in sorted(numbers, reverse=True)]}


class Cumulating(harness.TestCase):
    def write(self, shown="*", **params):
        self.job.write({
            "application": "steps", "broker": {"kind": "local", "directory": "data"}, "on_error": "skip",
            "sources": {"in": {"topic": "in"}},
            "operators": {"so_far": {"use": "aggregate", "from": "in", "params": {
                              "window": "cumulating", "size": "40ms", "advance": "10ms", "offset": "20ms", "columns": COLUMNS,
                              **params}},
                          "shown": {"use": "sql", "from": "so_far", "params": {"select": f"SELECT {shown} FROM record"}}},
            "sinks": {"out": {"topic": "out", "from": "shown"}, "late": {"topic": "late", "from": "so_far.late"}}})

    def start(self, **params):
        self.write(**params)
        self.job.create_topics()

    def send(self, pairs, *options):
        self.job.produce("in", [{"key": "k", "value": {"x": x, "text": f"{x:0200}"}, "timestamp_ms": ms} for ms, x in pairs])
        return self.job.run(*options)

    def results(self):
        return [json.loads(record["value"]) for record in self.job.consume("out")]

    def expect_no_state(self):
        for store in "panes", "entries":
            self.assertEqual(self.job.call("state", "scan", f"so_far/{store}", "--json").stdout, "")

    def test_counted_values_and_long_lists_merge_into_one_total(self):
        self.start(grace="0ms")
        first, second = list(range(40)), list(range(30, 70))
        log = self.send([(111, x) for x in first] + [(125, x) for x in second] + [(131, 5)])
        self.assertIn('2 windows of node "so_far" are still open', log)
        self.assertIn("late for some", self.send([(112, 99), (99, 1)]))
        last = row(100, 140, [*first, *second, 5, 99])
        self.assertEqual(json.loads(self.job.call("state", "get", "so_far", "k").stdout.removeprefix("k\t")), last)
        self.send([(140, 7)])
        quiet = [row(140, end, [7]) for end in (150, 160, 170, 180)]
        self.assertEqual(harness.objects(self.job.call("state", "get", "so_far", "k").stdout.replace("k\t", "")), quiet)
        self.job.run("--close-windows")
        self.assertEqual(self.results(), [row(100, 120, first), row(100, 130, first + second), last, *quiet])
        self.assertEqual([record["timestamp_ms"] for record in self.job.consume("late")], [99])
        self.expect_no_state()

    def test_many_counted_values_move_in_several_steps(self):
        self.start(columns=["count(DISTINCT printf('%08000d', x)) AS kinds", "median(x) AS middle", "first(x) AS x"])
        self.send([(110, x) for x in range(1, 600)] + [(120, x) for x in range(301, 900)], "--close-windows")
        self.assertEqual([list(found.values()) for found in self.results()],
                         [[100, 120, 599, 300, 1], [100, 130, 899, 450, 1], [100, 140, 899, 450, 1]])
        self.expect_no_state()

    def test_the_records_of_a_failed_result_count_in_the_next_one(self):
        self.start(shown="window_end, kinds, json(iif(window_end = 120, '{', '0')) AS zero")
        self.send([(100, 1), (110, 1), (111, 2), (120, 3)], "--close-windows")
        self.assertEqual([(found["window_end"], found["kinds"]) for found in self.results()], [(110, 1), (130, 3), (140, 3)])
        self.expect_no_state()

    def test_a_higher_grace_and_appended_columns_leave_the_closed_steps_alone(self):
        self.start(columns=COLUMNS[:1])
        self.send([(90, 1), (110, 1), (120, 2)])
        self.write(grace="1s")
        self.send([(95, 3), *((111, x) for x in range(40)), (170, 4)], "--close-windows")
        unknown = dict.fromkeys(row(0, 0, [0])) | {"window_start": 100, "n": 42}
        self.assertEqual(self.results(), [
            {"window_start": 60, "window_end": 100, "n": 1}, {"window_start": 100, "window_end": 120, "n": 1},
            unknown | {"window_end": 130}, unknown | {"window_end": 140}, row(140, 180, [4])])
        self.expect_no_state()

    def test_what_does_not_fit_is_refused(self):
        for params, words in (({"emit": "update"}, 'write window "tumbling"'), ({"fill": "10ms"}, "`fill` needs window"),
                              ({"advance": "7ms"}, "multiple of `advance`"), ({"advance": "0ms"}, "needs `advance`"),
                              ({"columns": ["latest(x) AS x"]}, "use first or last")):
            with self.subTest(params):
                self.write(**params)
                self.assertIn(words, self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
