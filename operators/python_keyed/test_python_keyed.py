#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The state and the timer of python_keyed."""
import collections
import itertools
import json
import pathlib
import random
import shutil
import subprocess
import sys
import textwrap
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))
import harness
from harness import out, to

QUIET = """
    def process(record, ctx):
        ctx.state = (ctx.state or 0) + record.value["amount"]
        ctx.set_timer(record.timestamp + 60)
    def timer(ctx):
        ctx.emit([ctx.time, ctx.state])
        ctx.state = None"""
# A record's value is the statement that it runs, and a timer runs the state.
OBEDIENT = """
    def process(record, ctx):
        exec(record.raw)
    def timer(ctx):
        ctx.emit("timer")
        exec(ctx.state or "")"""


class Case(harness.TestCase):
    def write(self, source, **node):
        self.job.environment.pop("VIRTUAL_ENV", None)
        self.job.write_file("f.py", textwrap.dedent(source).lstrip("\n"))
        self.job.write({"application": "t", "state": {"directory": "state"}, "sources": {"in": {"topic": "in"}},
                        "broker": {"kind": "local", "directory": "data", "session_timeout": "300ms"},
                        "operators": {"f": {"use": "python_keyed", "from": "in", "params": {"file": "f.py"}, **node}},
                        "sinks": {"out": {"topic": "out", "from": "f"}}})

    def produce_sales(self, count):
        """Returns what QUIET makes of them."""
        chance, sales, bursts = random.Random(1), [], collections.defaultdict(list)
        for time in range(1000, 1000 + count):
            shop, amount = f"s{chance.randrange(40)}", chance.randrange(100)
            sales.append({"key": str(time), "value": {"shop": shop, "amount": amount}, "timestamp_ms": time})
            total = bursts[shop].pop()[1] if bursts[shop] and bursts[shop][-1][0] > time else 0
            bursts[shop].append([time + 60, total + amount])
        self.job.create_topics(partitions=3)
        self.job.produce("in", sales)
        return bursts

    def results(self):
        results = collections.defaultdict(list)
        for record in self.job.consume("out"):
            results[record["key"]].append(json.loads(record["value"]))
        return results


class State(Case):
    def test_it_is_saved_changed_in_place_undone_and_deleted(self):
        self.write(OBEDIENT, on_error="skip")
        show = "ctx.emit(ascii(ctx.state))"
        steps = [to("in", "a", "ctx.state = {'n': (1,), 'k': 'x\\udcff'}"), to("in", "a", "ctx.state['n'].append(2.0)"),
                 to("in", "a", "ctx.state['n'].append(3); 1 / 0"), to("in", "a", "ctx.state[5] = 1; ctx.emit('no')"),
                 to("in", "a", show), out("a", "{'n': [1, 2.0], 'k': 'x\\udcff'}"), to("in", "b", show), out("b", "None"),
                 to("in", "a", "ctx.state = ''"), to("in", "a", show), out("a", "''"),
                 to("in", "a", "ctx.state = None"), to("in", "a", show), out("a", "None"),
                 to("in", None, "ctx.emit('keyless')"), out(None, "keyless")]
        self.job.test(steps, "--restart-between")

    def test_an_array_fails_since_it_would_come_back_as_a_list(self):
        self.write(OBEDIENT)
        store = "import array; ctx.state = {'a': array.array('i', [1])%s}"
        self.job.create_topics()
        self.job.produce("in", [{"key": "a", "value": store % ""}])
        self.assertRegex(self.job.run(code=1), r"cannot hold a array\.array, since it would come back as a list.*tolist")
        self.assertEqual(self.job.test([to("in", "a", store % ".tolist()")]).stderr, "")

    def test_it_can_be_read_from_outside_and_needs_a_key(self):
        self.write(OBEDIENT)
        self.job.create_topics()
        self.job.produce("in", [{"key": "a", "value": "ctx.state = [1]; ctx.set_timer(2**50)"},
                                {"key": "b", "value": "ctx.set_timer(2**50)"}])
        self.job.run()
        self.assertEqual(self.job.call("state", "scan", "f").stdout, "a\t[1]\n")
        self.job.produce("in", [{"value": "ctx.state"}])
        self.assertRegex(self.job.run(code=1), "ctx.state needs a key.*null.*by")


class Timers(Case):
    def test_a_timer_is_replaced_cleared_and_set_again(self):
        self.write(OBEDIENT)
        steps = [to("in", "later", "ctx.set_timer(10)"), to("in", "later", "ctx.set_timer(30)"),
                 to("in", "earlier", "ctx.set_timer(40)"), to("in", "earlier", "ctx.set_timer(20)"),
                 to("in", "cleared", "ctx.set_timer(10)"), to("in", "cleared", "ctx.set_timer(None)"),
                 to("in", "twice", "ctx.set_timer(25); ctx.state = 'ctx.set_timer(50); ctx.state = None'"),
                 to("in", "clock", "pass", 99),
                 *(out(key, "timer", timestamp_ms=ms)
                   for key, ms in (("earlier", 20), ("twice", 25), ("later", 30), ("twice", 50)))]
        self.job.test(steps, "--restart-between")

    def test_a_time_that_is_no_milliseconds_since_1970(self):
        self.write(OBEDIENT)
        for time, warns in (("60_000", True), ("ctx.time // 1000 + 60", True), ("ctx.time - 1", False), ("0", False)):
            log = self.job.test([to("in", "a", f"ctx.set_timer({time})", 1_700_000_000_000)], "--bless").stderr
            self.assertEqual("lies in 1970" in log, warns, time)
        self.assertIn("not a float; use int()", self.job.test([to("in", "a", "ctx.set_timer(6e4)")], code=4).stdout)

    def test_a_skipped_timer_does_not_fail_the_records_of_its_key(self):
        self.write(OBEDIENT, on_error="skip")
        self.job.test([to("in", "a", "ctx.set_timer(10); ctx.state = '1 / 0'"), to("in", "a", "ctx.emit('next')", 20),
                       out("a", "next")], "--restart-between")

    def test_the_end_of_a_run_counts_one_timer_for_each_key(self):
        self.write(OBEDIENT)
        self.job.create_topics()
        self.job.produce("in", [{"key": key, "value": "ctx.set_timer(2**50)"} for key in "abc"])
        self.assertRegex(self.job.run(), r'level=warn.* 3 \w+ of node "f"')

    def test_a_lagging_watermark_merges_no_results(self):
        self.write(QUIET, by="shop")
        expected = self.produce_sales(1500)
        self.job.run("--close-windows")
        self.assertEqual(self.results(), expected)


class Kills(Case):
    def test_results_are_exact(self):
        self.write(QUIET, by="shop")
        expected = self.produce_sales(40_000)
        options = "--close-windows", "--set", "workers=2", "--set", "commit.records=500"
        # The first result needs about as many commits as six runs make, so shorter runs follow until it has come.
        for kill in itertools.takewhile(lambda kill: kill < 6 or not self.results(), itertools.count()):
            run = self.job.start("run", "--until-end", *options, "--debug", "transaction", stderr=subprocess.PIPE, pipesize=4096,
                                 text=True)
            commits = (line for line in run.stderr if "committed units=" in line and "units=0" not in line)
            for _ in range(12 + 3 * kill if kill < 6 else 12):
                next(commits)
            run.kill()
            self.assertEqual(run.wait(), -9)
            if kill == 3:
                shutil.rmtree(self.job.folder / "state")
        self.assertNotEqual(self.results(), expected, "the kills came after the last result")
        self.job.run(*options)
        self.assertEqual(self.results(), expected)


if __name__ == "__main__":
    unittest.main()
