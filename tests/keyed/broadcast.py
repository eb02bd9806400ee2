#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The broadcast table of a keyed operator, in whole jobs."""
import json
import random
import string
import unittest

import harness
import plugins

START, HOUR = 1_700_000_000_000, 3_600_000
INPUTS = '.inputs = (const leat_port[]){{"rules"}, {"in"}, {0}}, .broadcast = "rules"'
KEYS = "abcdef"


class Broadcast(harness.TestCase):
    def write(self, timed=True, timer=True, **keys):
        plugins.build_commands(self.job, INPUTS + ", .timer = on_timer" * timer)
        self.topology = plugins.topology(**{"from": {"in": "in", "rules": "rules"}, **keys})
        self.topology["sources"]["rules"] = {"topic": "rules", **({"timestamp": "t"} if timed else {})}
        self.job.write(self.topology)

    def start(self, **options):
        self.write(**options)
        self.job.create_topics("rules", partitions=2)
        self.job.create_topics("in", "out", partitions=3)

    def change(self, *rows):
        """A negative time is that of a deletion."""
        self.job.produce("rules", [{"key": name, "value": {"t": START + at} if at >= 0 else None, "timestamp_ms": START + abs(at)}
                                   for name, at in rows])

    def send(self, *times, commands="rows"):
        self.job.produce("in", [{"key": key, "timestamp_ms": START + at, "value": commands} for at in times for key in KEYS])

    def assert_seen(self, expected):
        """Each key has read these rows, with these times, at each time."""
        seen = sorted((r["key"], r["timestamp_ms"] - START, r["value"][0], json.loads(r["value"][2:])["t"] - START)
                      for r in self.job.consume("out") if not r["value"].startswith("timer"))
        self.assertEqual(seen, [(key, at, *row) for key in KEYS for at, rows in expected.items() for row in rows.items()])

    def test_records_see_the_rows_of_their_time(self):
        for keys in {}, {"by": {"in": "key"}}, {"timer": False}, {"timer": False, "by": {"in": "key"}, "order": "1s"}:
            with self.subTest(keys), harness.Job() as self.job:
                self.start(**keys)
                report = self.job.check("--strict", code=0 if keys else 2)  # Timers without `by` wait for an idle partition.
                self.assertEqual('set "by": {"in": "key"} on' in report, not keys)
                self.change(("x", 10), ("y", 20), ("x", 30))
                self.send(5, 10, 29)
                log = self.job.run()
                self.change(("y", -40), ("x", -900), ("x", 50))
                self.send(30, 40, 50, 1000)
                self.assertNotIn("too late", log + self.job.run("--close-windows"))
                self.assert_seen({10: {"x": 10}, 29: {"x": 10, "y": 20}, 30: {"x": 30, "y": 20}, 40: {"x": 30},
                                  50: {"x": 50}, 1000: {"x": 50}})

    def test_steps_pass_over_rows_that_are_deleted_or_not_yet_written(self):
        self.start(timer=False)
        draw, changes, expected = random.Random(1), [], {}
        for begin in 0, 1000:
            for at in range(begin + 10, begin + 1000, 10):
                name = draw.choice(string.ascii_letters)
                changes += [(name, at), (name, -at - draw.randrange(1, 10))]
            times = [begin + draw.randrange(1000) for _ in range(60)]
            self.change(*(change for change in changes if abs(change[1]) > begin))
            self.send(*dict.fromkeys(times))
            self.job.run()
            for time in times:
                last = {name: at for name, at in changes if abs(at) <= time}
                expected[time] = {name: at for name, at in sorted(last.items()) if at > 0}
        self.assert_seen(dict(sorted(expected.items())))

    def test_a_step_sees_what_changes_after_an_earlier_one(self):
        self.write(timer=False)
        row = {"t": START}
        steps = [harness.to("rules", name, value, START + 1) for name in KEYS + "ghijkl" for value in (row, None)]
        steps += [harness.to("in", "k", "rows", START + 2), harness.to("in", "k", "rows", START + 3)]
        for name, value in ("c", '{"t":%d}' % (START + 5)), ("z", '{"t":%d}' % (START + 5)):
            steps += [harness.to("rules", name, value, START + 5)]
        steps += [harness.to("in", "k", "rows", START + 6)]
        steps += [harness.out("k", name + '={"t":%d}' % (START + 5)) for name in "cz"]
        self.job.test(steps)

    def test_a_timer_sees_the_changes_before_its_time_and_no_row_fires_it(self):
        self.start()
        self.change(("x", 19), ("x", 20), ("x", 500))
        self.send(10, commands="on 0 rows; timer 0 +10")
        self.job.run()
        self.assert_seen({})
        self.job.run("--close-windows")
        self.assert_seen({19: {"x": 19}})

    def test_a_split_copies_the_rows_and_old_versions_are_removed(self):
        self.start(by={"in": "key"})
        self.change(("x", 10), ("y", 10), ("x", 30), ("y", -30))
        self.send(15, commands="add 1")
        self.job.run()
        self.job.call("export", "backup")
        self.write(by={"in": "key"}, partitions=6)
        self.job.call("import", "backup", "--execute")
        self.send(20, 2 * HOUR)
        self.job.run()
        self.assert_seen({20: {"x": 10, "y": 10}, 2 * HOUR: {"x": 30}})
        self.assertEqual(self.job.call("state", "count", "n/keyed_broadcast").stdout, "6\n")

    def test_a_late_change_gets_a_warning(self):
        self.start()
        self.change(("x", 10))
        self.send(30)
        self.job.run()
        self.change(("x", 20))
        self.assertIn("late_rows", self.job.run())

    def test_a_change_at_the_time_of_a_record_is_late_only_with_timestamp(self):
        for timed in True, False:
            self.write(timed)
            log = self.job.test([harness.to("in", "a", "", START), harness.to("rules", "x", {"t": START}, START)]).stderr
            self.assertEqual("too late" in log, timed)

    def test_a_table_without_timestamp_is_loaded_first(self):
        self.start(timed=False)
        self.assertIn("the row that has arrived by then", self.job.check())
        self.send(5)
        self.change(("x", 10), ("y", 20), ("x", 30), ("y", -40))
        self.job.run()
        self.assert_seen({5: {"x": 30}})

    def test_a_later_build_adds_the_table_and_keeps_its_state(self):
        plugins.build_commands(self.job, ".timer = on_timer")
        self.job.write(plugins.topology())
        self.job.create_topics("in", "out", "rules", partitions=2)
        self.send(1, commands="add 1")
        self.job.run()
        self.write()
        self.send(2, commands="count")
        self.job.run()
        self.assertEqual([record["value"] for record in self.job.consume("out")], ["count 1"] * len(KEYS))

    def test_a_table_that_is_not_connected_is_refused(self):
        self.write(**{"from": {"in": ["in", "rules"]}})
        self.assertIn('gets no rows; connect the input "rules"', self.job.check(code=2))

    def test_by_on_the_table_and_a_row_without_a_key_are_refused(self):
        self.write(by={"rules": "key"})
        self.assertIn('no "by" on input "rules"', self.job.check(code=2))
        self.start()
        self.change((None, 10))
        self.assertIn("has no key", self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
