#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node waits for the open windows of an idle partition, and says so. With `idle_advance` that partition jumps."""
import json
import unittest

import harness
from harness import out, to

WINDOW = {"window": "tumbling", "size": "1m", "grace": "0ms"}
EACH = {"use": "aggregate", "from": "in", "params": {"columns": ["count(*) AS n"], **WINDOW}}
TOTAL = {"use": "aggregate", "from": "each", "by": "'all'", "params": {"columns": ["sum(n) AS n"], **WINDOW}, "select": "n"}


def topology(sources=("in",), **operators):
    return {"application": "job", "instance": "a", "broker": {"kind": "local", "directory": "data"},
            "state": {"directory": "state"}, "sources": {name: {"topic": name} for name in sources},
            "operators": {"each": EACH, "total": TOTAL} | operators, "sinks": {"out": {"topic": "out", "from": "total"}}}


def readings(partition, *seconds):
    return [{"key": f"device {partition}", "value": {"n": 1, "at": second * 1000}, "partition": partition,
             "timestamp_ms": second * 1000} for second in seconds]


class IdleCase(harness.TestCase):
    def begin(self, file, records=None):
        """Partition 1 pauses in the first minute, and partition 0 goes on to the third."""
        self.job.write(file)
        self.job.create_topics("--set", "retention.ms=-1", partitions=2)
        self.job.produce("in", records or readings(0, 10, 70, 130) + readings(1, 20))

    def totals(self):
        return [json.loads(record["value"])["n"] for record in self.job.consume("out")]


class Runs(IdleCase):
    def test_the_run_says_what_waits_and_the_next_one_is_exact(self):
        self.begin(topology())
        log = self.job.run()
        self.assertRegex(log, r'node "each".* until 1970-01-01T00:01:00.*topic in partition 1 is idle at 1970-01-01T00:00:20'
                              r'.*node "total" waits.*"idle_advance".*"by": "key" on "each"')
        self.assertNotIn("nothing needs to be done", log)
        self.assertEqual(self.totals(), [])
        self.job.produce("in", readings(1, 30, 125))
        self.assertIn("nothing needs to be done", self.job.run())
        self.assertEqual(self.totals(), [3, 1])

    def test_closing_in_a_later_run_is_exact(self):
        self.begin(topology())
        self.job.run()
        self.assertNotIn("is idle", self.job.run("--close-windows"))
        self.assertEqual(self.totals(), [2, 1, 1])

    def test_with_idle_advance_the_partition_jumps_at_its_end(self):
        self.begin(topology() | {"idle_advance": "1h"})
        self.assertNotIn("is idle", self.job.run())
        self.assertEqual(self.totals(), [2, 1])
        self.job.produce("in", readings(1, 140))
        self.job.run("--close-windows")
        self.assertEqual(self.totals(), [2, 1, 2])

    def test_it_jumps_to_the_time_that_a_node_assigns(self):
        dated = {"use": "sql", "from": "in", "params": {"select": "SELECT n, at AS timestamp FROM record"}}
        records = [record | {"timestamp_ms": 10**12} for record in readings(0, 10, 70, 130) + readings(1, 20)]
        self.begin(topology(dated=dated, each=EACH | {"from": "dated"}) | {"idle_advance": "1h"}, records)
        self.job.run()
        self.assertEqual(self.totals(), [2, 1])
        self.job.produce("in", [record | {"timestamp_ms": 10**12} for record in readings(1, 140)])
        self.job.run("--close-windows")
        self.assertEqual(self.totals(), [2, 1, 2])

    def test_an_idle_source_jumps_too_and_is_not_told_to_use_by(self):
        self.begin(topology(("in", "other"), each=EACH | {"by": "key"}, total=TOTAL | {"from": ["each", "other"]}),
                   readings(1, 20))
        self.job.produce("other", readings(0, 10, 70, 130))
        log = self.job.run()
        self.assertIn("topic in partition 1 is idle", log)
        self.assertNotIn('"by"', log)
        self.job.run("--set", "idle_advance=1h")
        self.assertEqual(self.totals(), [2, 1])

    def test_no_hold_counts_for_late_records(self):
        self.begin(topology(total=TOTAL | {"from": "each.late"}), readings(0, 70, 10, 130) + readings(1, 20))
        self.assertNotIn("is idle", self.job.run("--set", "operators.total.params.grace=1m"))
        self.assertEqual(self.totals(), [1])


class Lookups(IdleCase):
    JOIN = {"use": "join_table", "from": {"left": "other", "right": "each"}, "by": {"left": "key", "right": "key"},
            "params": {"history": "1h"}, "select": "right.n AS n"}

    def look_up(self, **keys):
        """The row of device 1 is still in its window when a record of the time of that row asks for it."""
        each = EACH | {"params": EACH["params"] | {"grace": "5s"}}
        self.begin(topology(("in", "other"), each=each, total=self.JOIN) | keys, readings(0, 10, 70, 130) + readings(1, 20, 30))
        self.job.produce("other", [readings(1, 0)[0] | {"timestamp_ms": 59_999}, *readings(0, 100)])
        return self.job.run()

    def test_a_join_waits_for_the_row_of_an_idle_partition(self):
        self.assertRegex(self.look_up(), r'topic in partition 1 is idle.*node "total" waits')
        self.assertEqual(self.totals(), [])
        self.job.run("--close-windows")
        self.assertEqual(sorted(self.totals()), [1, 2])

    def test_with_idle_advance_it_gets_that_row_by_the_jump(self):
        self.look_up(idle_advance="1h")
        self.assertEqual(sorted(self.totals()), [1, 2])


class TestCases(harness.TestCase):
    FILE = topology(("in", "other"), once={"use": "distinct", "from": "each", "by": "key"},
                    total=TOTAL | {"from": ["once", "other"]})
    STEPS = (to("in", "a", {}, 10_000), to("other", "b", {"n": 1}, 20_000), to("other", "b", {"n": 1}, 130_000))

    def test_a_case_waits_for_an_idle_source(self):
        self.job.write(self.FILE)
        self.job.test([*self.STEPS, to("in", "a", {}, 125_000), out("all", {"n": 2})])

    def test_the_source_jumps_once_it_has_been_idle_for_idle_advance(self):
        self.job.write(self.FILE | {"idle_advance": "10s"})
        self.job.test([*self.STEPS, {"wait": "9s"}, {"wait": "2s"}, out("all", {"n": 2})])


class LiveRuns(IdleCase):
    def start(self, file):
        self.begin(file)
        log = self.job.folder / "log"
        with log.open("w") as stderr:
            self.job.start("run", stderr=stderr)
        return log

    def test_the_log_names_the_partition_and_results_come_when_it_resumes(self):
        log = self.start(topology())
        harness.wait_until(lambda: "topic in partition 1 is idle" in log.read_text(), log.read_text)
        self.assertEqual(self.totals(), [])
        self.job.produce("in", readings(1, 30, 125))
        harness.wait_until(lambda: self.totals() == [3, 1], log.read_text)

    def test_the_jump_does_not_wait_for_the_clock_to_cover_the_gap(self):
        days = [24 * 3600 * day for day in (1, 2)]
        file = topology(each=EACH | {"params": EACH["params"] | {"size": "1d"}},
                        total=TOTAL | {"params": TOTAL["params"] | {"size": "1d"}})
        log = self.start(file | {"idle_advance": "1s"})
        self.job.produce("in", readings(0, *days))
        harness.wait_until(lambda: self.totals() == [4, 1], log.read_text)


if __name__ == "__main__":
    unittest.main()
