#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What has closed stays closed when a node's `grace` is raised, even if the node keeps no state of it."""
import json
import subprocess
import unittest

import harness

TUMBLING = {"use": "aggregate", "from": "in", "params": {"window": "tumbling", "size": "100ms"}}
HOPPING = TUMBLING | {"params": {"window": "hopping", "size": "200ms", "advance": "100ms"}}


class RaisedGrace(harness.TestCase):
    def write(self, node, grace, **before):
        sources = {"in": {"topic": "in"}} | ({"right": {"topic": "right"}} if node["use"] == "join_streams" else {})
        self.job.write({"application": "raised", "sources": sources,
                        "operators": {**before, "n": node | {"params": node["params"] | {"grace": grace}}},
                        "sinks": {"out": {"topic": "out", "from": "n"}, "late": {"topic": "late", "from": "n.late"}}})

    def send(self, *times, topic="in"):
        self.job.produce(topic, [{"key": "k", "value": {"at": ms}, "timestamp_ms": ms} for ms in times])

    def values(self, topic, *fields):
        rows = [json.loads(record["value"]) for record in self.job.consume(topic)]
        return [tuple(row[field] for field in fields) if fields else row for row in rows]

    def close_and_raise(self, node, times, *words, **before):
        """The run between shows that the bound outlasts a restart."""
        self.write(node, "0ms", **before)
        self.job.create_topics(partitions=1)
        self.send(*times)
        self.job.run(*words)
        self.write(node, "1s", **before)
        self.job.run()

    def test_a_tumbling_window_whose_later_records_wait_in_a_sorter(self):
        sorter = {"use": "sql_keyed", "from": "in", "order": "1ms", "params": {"state": "1", "select": "SELECT at FROM record"}}
        self.close_and_raise(TUMBLING | {"from": "sorted"}, [110, 120, 350], sorted=sorter | {"by": "at * 0"})
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2)])
        self.send(130, 360)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2), (400, 2)])
        self.assertEqual(self.values("late"), [{"at": 130}])

    def test_hopping_windows_after_the_end_of_the_input(self):
        self.close_and_raise(HOPPING, [110, 120], "--close-windows")
        self.send(130, 210, 310)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2), (300, 2), (400, 2), (500, 1)])
        self.assertEqual(self.values("late"), [{"at": 130}])

    def raise_and_lower(self, *times):
        """The record at 210 is late for the first of its two windows."""
        self.close_and_raise(HOPPING, [110, 120], "--close-windows")
        self.send(210)
        self.job.run()
        self.write(HOPPING, "0ms")
        self.send(*times)
        self.job.run("--close-windows")
        return self.values("out", "window_end", "count")

    def test_grace_is_lowered_again(self):
        self.assertEqual(self.raise_and_lower(), [(200, 2), (300, 2), (400, 1)])

    def test_grace_is_lowered_again_and_a_later_window_closes(self):
        self.assertEqual(self.raise_and_lower(710), [(200, 2), (300, 2), (400, 1), (800, 1), (900, 1)])

    def test_grace_is_lowered_while_a_slow_partition_holds_a_window_open(self):
        """The window up to 300 has ended for the record at 210, by the time of its partition. The next has not."""
        def run_with(grace, partitions, results):
            node = HOPPING | {"by": "at * 0", "params": HOPPING["params"] | {"grace": grace}}
            self.job.write({"application": "raised", "sources": {"in": {"topic": "in", "idle": "1h"}}, "operators": {"n": node},
                            "sinks": {"out": {"topic": "out", "from": "n"}, "late": {"topic": "late", "from": "n.late"}}})
            self.job.create_topics(partitions=2)
            self.job.produce("in", [{"key": "k", "value": {"at": ms}, "timestamp_ms": ms, "partition": partition}
                                    for partition, times in enumerate(partitions) for ms in times])
            process = self.job.start("run", stderr=subprocess.DEVNULL)
            harness.wait_until(results, "the results")
            process.terminate()
            process.wait()

        run_with("1s", [[1300, 210, 0], [650]], lambda: self.values("late"))
        run_with("0ms", [[], [710, 900]], lambda: (900,) in self.values("out", "window_end"))
        self.assertIn((400, 1), self.values("out", "window_end", "count"))

    def test_a_session(self):
        self.close_and_raise(TUMBLING | {"params": {"window": "session", "gap": "50ms"}}, [110, 130, 400])
        self.send(120, 180, 300)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_start", "count"), [(110, 2), (300, 1), (400, 1)])
        self.assertEqual(self.values("late"), [{"at": 120}, {"at": 180}])

    def test_no_record_becomes_late_that_was_on_time_before(self):
        self.close_and_raise(TUMBLING | {"params": {"window": "session", "gap": "50ms"}}, [110, 170])
        self.job.produce("in", [{"key": "other", "value": {}, "timestamp_ms": 125}])
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_start", "count"), [(110, 1), (125, 1), (170, 1)])

    def test_the_ranks_of_a_window(self):
        node = {"use": "top_n", "from": "in", "params": {"order_by": ["at"], "limit": 1, "window_end": "at - at % 100 + 100"}}
        self.close_and_raise(node, [110, 350])
        self.send(120, 210)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "at"), [(110,), (210,), (350,)])
        self.assertEqual(self.values("late"), [{"at": 120}])

    def test_a_record_whose_partner_has_left_a_join(self):
        node = {"use": "join_streams", "from": {"left": "in", "right": "right"},
                "params": {"type": "outer", "before": "10ms", "after": "10ms"}}
        self.close_and_raise(node, [110, 400])
        self.send(105, 120, topic="right")
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "left", "right"), [({"at": 110}, None), ({"at": 400}, None)])
        self.assertEqual(self.values("late"), [{"at": 105}, {"at": 120}])

    def test_a_record_that_waits_in_a_join_waits_longer(self):
        """An inner join gives a record a timer of its own only if it is too large for a block."""
        for kind, padding in ("left", ""), ("outer", ""), ("inner", "x" * 40000):
            with self.subTest(kind), harness.Job() as self.job:
                node = {"use": "join_streams", "from": {"left": "in", "right": "right"},
                        "params": {"type": kind, "after": "100ms"}}
                self.write(node, "0ms")
                self.job.create_topics(partitions=1)
                self.job.produce("in", [{"key": "k", "value": {"at": 1000, "padding": padding}, "timestamp_ms": 1000}])
                self.job.run()
                self.write(node, "1s")
                self.send(1500, 1050, topic="right")
                self.job.run("--close-windows")
                self.assertEqual([right for left, right in self.values("out", "left", "right") if left], [{"at": 1050}])

    def test_a_session_that_a_record_has_closed_while_the_timers_lagged(self):
        """The sessions of the other keys end together, so that the timer of the key "k" is still waiting at 1520."""
        node = TUMBLING | {"params": {"window": "session", "gap": "50ms", "emit": "update", "window_key": False}}
        self.write(node, "0ms")
        self.job.create_topics(partitions=1)
        records = [(f"other {n}", 1000) for n in range(5000)]
        records += [("k", ms) for ms in range(1010, 1500, 40)] + [("z", 1900), ("k", 1520)]
        self.job.produce("in", [{"key": key, "value": {"at": ms}, "timestamp_ms": ms} for key, ms in records])
        self.job.run()
        self.write(node, "1s")
        self.send(1300)
        self.job.run()
        self.assertEqual(self.values("late"), [{"at": 1520}, {"at": 1300}])

    def test_a_reset_opens_all_windows(self):
        self.close_and_raise(TUMBLING, [110, 120], "--close-windows")
        self.send(130)
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.send(140)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2), (200, 4)])

    def test_a_reset_opens_the_windows_of_a_node_that_is_not_in_the_file(self):
        other = TUMBLING | {"params": TUMBLING["params"] | {"grace": "1s"}}
        self.write(TUMBLING, "1s", other=other)
        self.job.create_topics(partitions=1)
        self.send(110, 9000)
        self.job.run("--close-windows")
        self.job.write({"application": "raised", "sources": {"in": {"topic": "in"}}, "operators": {"other": other},
                        "sinks": {"out": {"topic": "late", "from": "other.late"}}})
        self.job.call("reset", "--to", "end", "--execute", "--accept-loss")
        self.send(5000)
        self.job.run()
        self.write(TUMBLING, "1s", other=other)
        self.send(4550)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end"), [(200,), (9100,), (4600,)])


if __name__ == "__main__":
    unittest.main()
