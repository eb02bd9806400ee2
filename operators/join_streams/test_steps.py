#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A record with many partners is joined in steps, with the results that one callback would give."""
import json
import random
import re
import unittest

import harness

START, PARTNERS = 1714554000000, 500
TEXT = "x" * 40000  # The pairs with it take three steps.


class Steps(harness.TestCase):
    def create(self, kind, operators=None, right="right"):
        """Returns the numbers of the left records, in the order of their pairs."""
        join = {"use": "join_streams", "from": {"left": "left", "right": right},
                "params": {"type": kind, "after": "1h", "grace": "1m"}}
        numbers = {"use": "sql", "from": "join", "params": {"select": "SELECT left.n AS l, right.n AS r FROM record"}}
        self.job.write({"application": "steps", "sources": {"left": {"topic": "left"}, "right": {"topic": "right"}},
                        "operators": {"join": join, "numbers": numbers, **(operators or {})},
                        "sinks": {"out": {"topic": "out", "from": "numbers"}}})
        self.job.create_topics()
        chance = random.Random(1)
        times = [START + chance.randrange(4) for _ in range(PARTNERS)]
        # The large ones fit no block, so blocks and singles alternate.
        self.job.produce("left", ({"key": "k", "value": {"n": n, "text": TEXT if n % 170 == 169 else ""}, "timestamp_ms": ms}
                                  for n, ms in enumerate(times)))
        return sorted(range(PARTNERS), key=lambda n: times[n])

    def send_right(self, *values):
        self.job.produce("right", ({"key": "k", "value": value, "timestamp_ms": START + 10} for value in values))

    def pairs(self):
        return [tuple(json.loads(record["value"]).values()) for record in self.job.consume("out")]

    def check_order(self, kind):
        order = self.create(kind)
        self.send_right({"n": 0, "text": TEXT}, {"n": 1})
        self.job.produce("left", [{"key": "other", "value": {"n": -1}, "timestamp_ms": START + 10**7}])
        log = self.job.run("--log-level", "debug")
        self.assertEqual(self.pairs(), [(n, right) for right in (0, 1) for n in order])
        self.assertIn("1", re.findall(r"committed units=(\d+)", log), "the second step has a transaction of its own")
        self.assertEqual(self.job.call("state", "scan", "join/unfinished").stdout, "")

    def test_partners_in_blocks_keep_their_order(self):
        self.check_order("inner")

    def test_partners_that_may_be_reported_keep_their_order(self):
        self.check_order("left")

    def test_two_records_of_one_callback_keep_their_order(self):
        each = {"use": "sql", "from": "right", "params": {"select": "SELECT i.value AS value FROM record, json_each(items) i"}}
        order = self.create("inner", {"each": each}, right="each")
        self.send_right({"items": [{"n": 0, "text": TEXT}, {"n": 1, "text": TEXT}]})
        self.job.run()
        self.assertEqual(self.pairs(), [(n, right) for right in (0, 1) for n in order])

    def check_failure(self):
        """A pair of the second step fails, which stops the run between two steps."""
        order = self.create("inner")
        self.send_right({"n": 0, "text": TEXT}, {"n": 1})
        text = f"CASE WHEN left.n = {order[300]} AND right.n = 0 THEN 'x' ELSE '1' END"
        fails = ["--set", f"operators.numbers.where=json({text}) = '1'"]
        self.job.run(*fails, code=1)
        done = len(self.pairs())
        self.assertTrue(0 < done <= 300, done)
        return order, done, fails

    def test_a_new_run_goes_on_with_the_next_step(self):
        order, _, _ = self.check_failure()
        self.job.produce("left", [{"key": "other", "value": {}, "timestamp_ms": START + 10**7}])
        self.job.run()
        self.assertEqual(self.pairs(), [(n, right) for right in (0, 1) for n in order])

    def test_a_skipped_step_ends_its_record_only(self):
        order, done, fails = self.check_failure()
        self.job.run(*fails, "--set", "on_error=skip")
        self.assertEqual(self.pairs(), [(n, 0) for n in order[:done]] + [(n, 1) for n in order])


if __name__ == "__main__":
    unittest.main()
