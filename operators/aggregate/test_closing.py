#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One timer closes a window for all keys. In the engine, each result still fails, is retried and is committed by itself."""
import json
import unittest

import harness

KEYS = [f"{n:02}" for n in range(30)]
BAD = ["00", "13", "14", "29"]  # the first, two in a row, and the last
ENDS = [110, 120]


class Closing(harness.TestCase):
    def write(self, on_error, result):
        """`result` is what the node after the windows makes of the keys in BAD."""
        select = f"SELECT window_end, count, iif(key IN ({str(BAD)[1:-1]}), {result}, 0) AS more FROM record"
        self.job.write({
            "application": "closing", "broker": {"kind": "local", "directory": "data"}, "commit": {"records": 7},
            "on_error": on_error, **({"dead_letter": "dead"} if on_error == "dead_letter" else {}),
            "sources": {"in": {"topic": "in"}},
            "operators": {
                "counts": {"use": "aggregate", "from": "in",
                           "params": {"window": "hopping", "size": "20ms", "advance": "10ms"}},
                "shown": {"use": "sql", "from": "counts", "retries": 1, "backoff": "0ms", "params": {"select": select}}},
            "sinks": {"out": {"topic": "out", "from": "shown"}}})

    def fill(self):
        self.job.create_topics()
        self.job.produce("in", [{"key": key, "value": {}, "timestamp_ms": 100} for key in reversed(KEYS)])

    def results(self):
        return [(json.loads(record["value"])["window_end"], record["key"]) for record in self.job.consume("out")]

    def expect_letters(self, result, attempts):
        self.write("dead_letter", result)
        self.fill()
        self.job.run("--close-windows")
        self.assertEqual(self.results(), [(end, key) for end in ENDS for key in KEYS if key not in BAD])
        letters = self.job.consume("dead")
        self.assertEqual([header["value"] for letter in letters for header in letter["headers"]
                          if header["name"] == "leat.error.attempts"], [attempts] * len(ENDS) * len(BAD))
        self.assertNotIn("still open", self.job.run())
        self.job.call("verify")

    def test_a_result_that_fails_goes_alone(self):
        self.expect_letters("json('{')", "2")

    def test_a_result_that_the_broker_refuses_goes_alone(self):
        self.expect_letters("hex(zeroblob(600000))", "1")

    def test_a_run_that_stopped_at_a_result_goes_on_there(self):
        self.write("fail", "iif(key = '13', json('{'), 0)")
        self.fill()
        self.assertIn('30 windows of node "counts" are still open', self.job.run())
        self.job.run("--close-windows", code=1)
        self.assertEqual(self.results(), [(110, key) for key in KEYS[:13]])
        self.write("fail", "0")
        self.job.run("--close-windows")
        self.assertEqual(self.results(), [(end, key) for end in ENDS for key in KEYS])

    def test_a_lower_grace_reports_each_window_once(self):
        """The timers of the later windows then come before those of the earlier ones."""
        params = {"window": "hopping", "size": "30ms", "advance": "10ms"}
        runs = {"100ms": [105, 115, 125], "0ms": [126, 135, 165, 205, 215, 245, 400]}
        for grace, times in runs.items():
            self.job.write({
                "application": "closing", "broker": {"kind": "local", "directory": "data"}, "sources": {"in": {"topic": "in"}},
                "operators": {"counts": {"use": "aggregate", "from": "in", "params": {**params, "grace": grace}}},
                "sinks": {"out": {"topic": "out", "from": "counts"}}})
            if grace == "100ms":
                self.job.create_topics()
            self.job.produce("in", [{"key": "k", "value": {}, "timestamp_ms": ms} for ms in times])
            self.job.run()
        rows = [json.loads(record["value"]) for record in self.job.consume("out")]
        counts = {end: sum(end - 30 <= ms < end for times in runs.values() for ms in times) for end in range(110, 400, 10)}
        self.assertEqual([(row["window_end"], row["count"]) for row in rows], [item for item in counts.items() if item[1]])

    def test_a_higher_grace_shows_no_closed_window_again(self):
        """Such a window has lost its first panes, so its count would be too low."""
        params = {"window": "hopping", "size": "30ms", "advance": "10ms", "emit": "update"}
        for grace, times in ("0ms", [105, 115, 125, 135]), ("100ms", [126]):
            self.job.write({
                "application": "closing", "broker": {"kind": "local", "directory": "data"}, "sources": {"in": {"topic": "in"}},
                "operators": {"counts": {"use": "aggregate", "from": "in", "params": {**params, "grace": grace}}},
                "sinks": {"out": {"topic": "out", "from": "counts"}}})
            if grace == "0ms":
                self.job.create_topics()
            self.job.produce("in", [{"key": "k", "value": {}, "timestamp_ms": ms} for ms in times])
            self.job.run()

        def counts(values):
            return [(row["window_end"], row["count"]) for row in map(json.loads, values)]
        with self.subTest("updates"):
            updates = [record["value"] for record in self.job.consume("out") if record["timestamp_ms"] == 126]
            self.assertEqual(counts(updates), [(140, 4), (150, 3)])
        with self.subTest("reader"):
            lines = self.job.call("state", "get", "counts", "k").stdout.splitlines()
            self.assertEqual(counts(line.removeprefix("k\t") for line in lines), [(140, 4), (150, 3), (160, 1)])


if __name__ == "__main__":
    unittest.main()
