#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An import splits state in situations that random jobs seldom or never meet."""
import json
import unittest

import harness

START_MS = 1_700_000_000_000
KEYS = [f"k{number:02}" for number in range(24)]
BY_KEY = {"left": "key", "right": "key"}


class Splitting(harness.TestCase):
    """The job's node "n" has 1 partition at first."""

    def write(self, node, partitions, fails_if="false", **more):
        """The run stops at the first result for which `fails_if` holds."""
        check = {"use": "sql", "from": "n", "params": {"select": f"SELECT * FROM record WHERE json(iif({fails_if}, '{{', '1'))"}}
        node = node | {"partitions": partitions}
        sources = {name: {"topic": name} for name in ("left", "right") if f'"{name}"' in json.dumps(node["from"])}
        self.job.write({"application": "job", "instance": "a", "broker": {"directory": "data"}, "state": {"directory": "state"},
                        "sources": sources, "operators": {"n": node, "check": check},
                        "sinks": {"out": {"topic": "out", "from": "check"}}, **more})

    def send(self, topic, records, second=0):
        self.job.produce(topic, [{"key": key, "value": value, "timestamp_ms": START_MS + second * 1000}
                                 for key, value in records])

    def split(self, *definition, directory="export", code=0, **more):
        self.job.call("export", directory)
        self.write(*definition, **more)
        return self.job.call("import", directory, "--execute", code=code).stderr

    def results(self):
        return sorted((record["key"], json.dumps(json.loads(record["value"]))) for record in self.job.consume("out"))

    def test_a_window_that_is_half_closed_gives_each_other_key_once(self):
        node = {"use": "aggregate", "from": "left", "by": "key", "params": {"window": "tumbling", "size": "10s"}}
        self.write(node, 1, "key = 'k09'", commit={"records": 1})
        self.job.create_topics()
        self.send("left", [(key, {}) for key in KEYS])
        self.job.run()
        self.job.run("--close-windows", code=1)
        self.assertEqual([key for key, _ in self.results()], KEYS[:9])
        self.split(node, 4)
        self.job.run("--close-windows")
        self.assertEqual([key for key, _ in self.results()], KEYS)

    def test_a_join_goes_on_within_a_record(self):
        node = {"use": "join_streams", "from": {"left": "left", "right": "right"}, "by": BY_KEY, "params": {"after": "1h"}}
        self.write(node, 1, "left.v = 9", commit={"size": "300B"})
        self.job.create_topics()
        self.send("left", [(key, {"v": v}) for v in range(20) for key in KEYS[:4]])
        self.job.run()
        self.send("right", [("k02", {})], second=1)
        self.job.run(code=1)
        self.assertIn(len(self.results()), range(1, 10))
        self.split(node, 5)
        self.job.run()
        self.assertEqual(self.results(), sorted(("k02", json.dumps({"left": {"v": v}, "right": {}})) for v in range(20)))

    def test_the_type_of_a_join_can_change_after_splits_but_not_in_one(self):
        inner = {"use": "join_streams", "from": {"left": "left", "right": "right"}, "by": BY_KEY, "params": {"after": "1h"}}
        left = inner | {"params": {"after": "1h", "type": "left"}}
        self.write(inner, 1)
        self.job.create_topics()
        self.send("left", [(key, {}) for key in KEYS])
        self.job.run()
        self.assertIn('the state of "n" cannot be split; keep its partitions, or reset. Its operator says: `type` has changed',
                      self.split(left, 2, directory="refused", code=2))
        self.write(inner, 1)
        self.split(inner, 2)
        self.split(inner, 6, directory="again")
        self.write(left, 6)
        self.send("right", [(key, {}) for key in KEYS[:12]], second=1)
        self.job.run("--close-windows")
        self.assertEqual(self.results(),
                         [(key, json.dumps({"left": {}, "right": {} if key in KEYS[:12] else None})) for key in KEYS])

    def test_a_broadcast_record_joins_each_waiting_record_once(self):
        node = {"use": "join_streams", "from": {"left": "left", "right": "everywhere"}, "by": {"left": "key"},
                "params": {"after": "1h"}}
        more = {"sources": {"left": {"topic": "left"}, "right": {"topic": "right"}},
                "repartitions": {"everywhere": {"from": "right", "partition": "all"}}}
        self.write(node, 1, **more)
        self.job.create_topics()
        self.send("left", [(key, {}) for key in KEYS])
        self.job.run()
        self.split(node, 3, **more)
        self.send("right", [(key, {}) for key in KEYS], second=1)
        self.job.run()
        self.assertEqual([key for key, _ in self.results()], KEYS)

    def test_the_key_samples_of_another_instance_do_not_stop_the_job(self):
        node = {"use": "aggregate", "from": "left", "by": "key", "params": {"columns": ["count(*) AS c"]}}
        other = ("--set", "instance=b", "--set", "state.directory=other")
        self.write(node, 2)
        self.job.create_topics()
        self.send("left", [(key, {}) for key in KEYS])
        self.job.run(*other)
        self.assertEqual(len(list(self.job.folder.glob("other/**/keys-n"))), 2)
        self.split(node, 4)
        self.send("left", [(key, {}) for key in KEYS])
        self.assertNotIn("level=warn", self.job.run(*other))
        self.assertEqual(self.results(), [(key, json.dumps({"c": count})) for key in KEYS for count in (1, 2)])

    def test_the_key_guard_stops_a_job_that_was_right_only_with_one_partition(self):
        node = {"use": "distinct", "from": "left", "by": "key", "params": {"field": "id"}}
        self.write(node, 1)
        self.job.create_topics()
        self.send("left", [(key, {"id": 0}) for key in KEYS])
        self.job.run()
        self.split(node, 2)
        self.send("left", [(key, {"id": number}) for key in KEYS for number in range(5)])
        self.assertIn("is in partition 0 and in partition 1", self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
