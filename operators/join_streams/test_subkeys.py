#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The records that wait in a join are stored again when its subkeys change, in steps that a crash or a split may part."""
import json
import re
import subprocess
import unittest

import harness

START, COUNT = 1714554000000, 60
IN_STEPS = ("--set", "commit.size=1KiB")


class Subkeys(harness.TestCase):
    def write(self, subkey, kind="inner", **keys):
        subkeys = {"left_subkey": subkey, "right_subkey": subkey} if subkey else {}
        self.job.write({
            "application": "subkeys", "instance": "a", "state": {"durability": "fast"},
            "sources": {"left": {"topic": "left"}, "right": {"topic": "right"}},
            "operators": {"join": {"use": "join_streams", "from": {"left": "left", "right": "right"},
                                   "by": {"left": "shop", "right": "shop"}, "select": "left.n AS l, right.n AS r",
                                   "params": {"type": kind, "after": "1h", "grace": "1m", **subkeys}, **keys}},
            "sinks": {"out": {"topic": "out", "from": "join"}}})

    def send(self, side, numbers, ms=0):
        """The large records fit no block."""
        self.job.produce(side, ({"key": None, "timestamp_ms": START + ms + n, "value": {
            "shop": n % 2, "n": n, "text": "x" * (40000 if n % 7 == 6 else 4000)}} for n in numbers))

    def begin(self, subkey, kind="inner"):
        self.write(subkey, kind)
        self.job.create_topics(partitions=1)
        self.send("left", range(COUNT))
        self.job.run()

    def pairs(self):
        return [(pair["l"], pair["r"]) for pair in (json.loads(record["value"]) for record in self.job.consume("out"))]

    def kill_in_conversion(self, *options):
        """A run converts one block or single for each commit. The kill may come at any later point."""
        run = self.job.start("run", "--until-end", "--log-level", "debug", *IN_STEPS, *options,
                             stderr=subprocess.PIPE, text=True)
        lines = (line for line in run.stderr if "committed units" in line)
        for _ in range(3):
            next(lines, None)
        run.kill()
        run.communicate()

    def test_equal_numbers_match_in_any_spelling(self):
        self.write("id")
        self.job.create_topics(partitions=1)
        for side, ids in ("left", ["2.0", "30", '"4.0"', '{"a":1,"b":5.0}']), ("right", ["2", "3e1", "4", '{"b":5,"a":1}']):
            self.job.produce(side, ({"key": None, "timestamp_ms": START, "value": f'{{"shop":0,"n":{n},"id":{text}}}'}
                                    for n, text in enumerate(ids)))
        self.job.run()
        self.assertCountEqual(self.pairs(), [(0, 0), (1, 1), (3, 3)])

    def test_each_change_finds_the_partners_and_leaves_nothing_behind(self):
        for kind in "inner", "left":
            with self.subTest(kind):
                self.job = self.enterContext(harness.Job())
                self.begin(None, kind)
                expected = []
                for right, modulus in (1, 5), (2, 7), (3, 1):
                    self.write(f"n % {modulus}" if modulus > 1 else None, kind)
                    self.send("right", [right], ms=100)
                    self.kill_in_conversion()
                    self.job.run(*IN_STEPS)
                    expected += [(n, right) for n in range(COUNT) if (n - right) % 2 == (n - right) % modulus == 0]
                self.job.run("--close-windows")
                alone = set(range(COUNT)) - {n for n, _ in expected} if kind == "left" else ()
                self.assertCountEqual(self.pairs(), expected + [(n, None) for n in alone])
                self.send("right", [0], ms=10**7)
                self.job.run()
                self.assertEqual(self.job.call("state", "scan", "join/left").stdout, "")
                self.job.call("verify")

    def test_each_waiting_record_has_its_own_pattern_steps(self):
        self.begin(None)
        self.write("CASE WHEN regexp_matches(repeat(text, 30), 'x+$') THEN 1 END")
        self.send("right", [0], ms=100)
        self.job.run("--set", "limits.pattern_steps=1000000")
        self.assertCountEqual(self.pairs(), [(n, 0) for n in range(0, COUNT, 2)])

    def test_costly_patterns_end_a_step_within_a_block(self):
        self.write(None)
        self.job.create_topics(partitions=1)
        small = [{"key": None, "timestamp_ms": START, "value": {"shop": 0, "n": n, "text": "x" * 100}} for n in range(COUNT)]
        self.job.produce("left", small)
        self.job.run()
        self.write("CASE WHEN regexp_matches(repeat(text, 10000), 'x+$') THEN n END")
        self.job.produce("right", [small[0], small[-1]])
        log = self.job.run("--set", "limits.pattern_steps=1000000", "--log-level", "debug")
        self.assertCountEqual(self.pairs(), [(0, 0), (COUNT - 1, COUNT - 1)])
        self.assertGreaterEqual(sum(map(int, re.findall(r"committed units=(\d+)", log))), COUNT // 6)

    def test_a_kill_after_a_step_within_a_block_loses_no_pair(self):
        self.write(None)
        self.job.create_topics(partitions=1)
        small = [{"key": None, "timestamp_ms": START, "value": {"shop": 0, "n": n, "text": "x" * 100}} for n in range(COUNT)]
        self.job.produce("left", small)
        self.job.run()
        self.write("CASE WHEN regexp_matches(repeat(text, 10000), 'x+$') THEN n % 2 END")
        self.job.produce("right", small[:2])
        self.kill_in_conversion("--set", "limits.pattern_steps=1000000")
        self.job.run()
        self.assertCountEqual(self.pairs(), [(n, n % 2) for n in range(COUNT)])

    def test_a_waiting_record_whose_new_subkey_fails_stops_the_run(self):
        self.begin(None)
        self.write("CAST(iif(n = 36, 'x', '1') AS INTEGER)")
        self.send("right", [0], ms=100)
        self.assertIn(f"the left record of time {START + 36}, which was already waiting", self.job.run(*IN_STEPS, code=1))
        self.write("TRY_CAST(iif(n = 36, 'x', '1') AS INTEGER)")
        self.job.run()
        self.write(None)
        self.send("right", [2], ms=100)
        self.job.run()
        self.assertCountEqual(self.pairs(), [(n, r) for n in range(0, COUNT, 2) for r in (0, 2) if (n, r) != (36, 0)])

    def test_such_a_record_stops_a_job_with_dead_letters_too_and_the_error_has_the_cause(self):
        self.begin(None)
        self.send("right", [0], ms=100)
        self.job.create_topics("letters")
        for policy in "fail", "dead_letter":
            self.write("CAST(iif(n = 36, 'x36', '1') AS INTEGER)", on_error=policy)
            self.assertRegex(self.job.run("--set", "dead_letter=letters", code=1), "already waiting.*x36")

    def test_such_a_record_stays_if_the_node_skips_failures(self):
        self.begin(None)
        self.write("CAST(iif(n = 36, 'x', '1') AS INTEGER)", on_error="skip")
        self.send("right", [0], ms=100)
        self.assertIn("finds no further partner", self.job.run())
        self.write(None)
        self.send("right", [2], ms=100)
        self.job.run()
        self.assertCountEqual(self.pairs(), [(n, r) for n in range(0, COUNT, 2) for r in (0, 2) if (n, r) != (36, 0)])

    def test_a_large_record_whose_wait_has_ended_gets_no_new_subkey(self):
        self.write(None)
        self.job.create_topics(partitions=1)
        self.send("left", [6])
        for side in "left", "right":
            self.send(side, [0], ms=3_662_000)
        self.job.run()
        self.write("CAST(iif(n = 6, 'x', '1') AS INTEGER)")
        self.send("right", [2], ms=3_662_000)
        self.job.run()
        self.assertCountEqual(self.pairs(), [(0, 0), (0, 2)])

    def test_a_split_keeps_the_subkeys_and_their_conversion(self):
        self.begin("n % 3")
        self.write("n % 5")
        self.send("right", [0], ms=100)
        self.kill_in_conversion()
        self.job.call("export", "backup", "--live")
        self.write("n % 5", partitions=4)
        self.job.call("import", "backup", "--execute")
        self.send("right", [1], ms=100)
        self.job.run()
        self.assertCountEqual(self.pairs(), [(n, n % 10) for n in range(COUNT) if n % 10 < 2])

    def test_a_record_goes_on_with_its_partners_after_a_change(self):
        self.begin("n % 3")
        self.write("n % 3", having="json(CASE WHEN left.n = 36 THEN 'x' ELSE '1' END) = '1'")
        self.send("right", [0], ms=100)
        self.job.run(*IN_STEPS, code=1)
        self.assertEqual(self.pairs(), [(n, 0) for n in range(0, 36, 6)])
        self.write("n % 12")
        self.job.run(*IN_STEPS)
        self.assertEqual(self.pairs()[6:], [(36, 0), (48, 0)])


if __name__ == "__main__":
    unittest.main()
