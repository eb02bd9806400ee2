#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What has closed stays closed when a node's `grace` is raised, even if the node keeps no state of it."""
import json
import unittest

import harness

TUMBLING = {"use": "aggregate", "from": "in", "params": {"window": "tumbling", "size": "100ms"}}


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
        node = TUMBLING | {"params": {"window": "hopping", "size": "200ms", "advance": "100ms"}}
        self.close_and_raise(node, [110, 120], "--close-windows")
        self.send(130, 210, 310)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2), (300, 2), (400, 2), (500, 1)])
        self.assertEqual(self.values("late"), [{"at": 130}])

    def test_a_session(self):
        self.close_and_raise(TUMBLING | {"params": {"window": "session", "gap": "50ms"}}, [110, 130, 400])
        self.send(120, 300)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_start", "count"), [(110, 2), (300, 1), (400, 1)])
        self.assertEqual(self.values("late"), [{"at": 120}])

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
        self.send(105, topic="right")
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "left", "right"), [({"at": 110}, None), ({"at": 400}, None)])
        self.assertEqual(self.values("late"), [{"at": 105}])

    def test_a_reset_opens_all_windows(self):
        self.close_and_raise(TUMBLING, [110, 120], "--close-windows")
        self.send(130)
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.send(140)
        self.job.run("--close-windows")
        self.assertEqual(self.values("out", "window_end", "count"), [(200, 2), (200, 4)])


if __name__ == "__main__":
    unittest.main()
