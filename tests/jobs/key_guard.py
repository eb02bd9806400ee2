#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The key guard and partitioners, through the `topology` program on the embedded broker."""
import json
import shutil
import unittest
import zlib

import harness

PARTITIONS = 3
COUNT = {"use": "aggregate", "from": "left", "params": {"function": "count"}}
JOIN = {"use": "join_table", "from": {"left": "left", "right": "right"}}
THREE_INPUTS = str(harness.BUILD / "tests/engine_operators/three_inputs.so")


def crc32(key):
    return zlib.crc32(key.encode()) % PARTITIONS


def fnv1a(key):
    value = 0x811C9DC5
    for byte in key.encode():
        value = (value ^ byte) * 0x01000193 % 2**32
    return min(value, 2**32 - value) % PARTITIONS


class Guard(harness.TestCase):
    def topology(self, node, sink=None, **more):
        """The node `n` between the topics left and right, and out."""
        sources = ("left", "right") if "right" in json.dumps(node) else ("left",)
        new = not (self.job.folder / self.job.file).exists()
        self.job.write({
            "application": "t", "instance": "a", "workers": 2, "state": {"directory": "state"},
            "sources": {name: {"topic": name} for name in sources}, "operators": {"n": node},
            "sinks": {"out": {"topic": "out", "from": "n", **(sink or {})}}, **more})
        if new:
            self.job.create_topics("left", "right", "out", partitions=PARTITIONS)

    def send(self, topic, *records, value="{}", at=1000):
        """Records are (key, partition); None leaves the partition to murmur2."""
        lines = [{"key": key, "value": value, "timestamp_ms": at} | ({} if place is None else {"partition": place})
                 for key, place in records]
        self.job.produce(topic, lines)

    def results(self):
        return self.job.consume("out")

    def passes(self):
        self.assertNotIn("per_partition", self.job.run())

    def stops(self, *texts, options=("--until-end",)):
        log = self.job.call("run", *options, code=1).stderr
        for text in texts:
            self.assertIn(text, log)

    def test_a_heartbeat_stops_the_run_until_where_leaves_it_out(self):
        node = COUNT | {"params": {"window": "tumbling", "size": "1s"}}
        self.topology(node)
        self.send("left", ("ann", 0), ("ann", 0), ("bob", 1))
        self.send("left", *(("tick", place) for place in range(PARTITIONS)), at=1500)
        for _ in range(2):  # Timing decides which two of the three partitions it names.
            self.stops('key "tick" is in partition ', 'leave a heartbeat out with "where"')
        self.topology(node | {"where": "key <> 'tick'"})
        self.send("left", *(("tick", place) for place in range(PARTITIONS)), at=5000)
        for _ in range(2):
            self.passes()
        self.assertEqual({one["key"]: json.loads(one["value"])["count"] for one in self.results() if one["key"] != "tick"},
                         {"ann": 2, "bob": 1})
        self.send("left", ("ann", 2), at=6000)
        self.stops('key "ann" is in partition 0 and in partition 2')

    def test_samples_outlast_a_restart_and_go_with_a_reset(self):
        self.topology(COUNT)
        self.send("left", ("ann", 0), ("bob", 1))
        self.passes()
        self.send("left", ("ann", 2))
        for _ in range(2):
            self.stops('topology: node "n": key "ann" is in partition 0 and in partition 2; earlier results may be partial')
        self.job.call("reset", "--to", "end", "--execute")
        self.send("left", ("ann", 2), ("bob", 2))
        self.passes()

    def test_a_restored_state_is_guarded(self):
        self.topology(COUNT)
        self.send("left", ("ann", 0), ("bob", 1))
        self.passes()
        shutil.rmtree(self.job.folder / "state")
        self.send("left", ("cat", 0), ("cat", 1), ("dog", 0), ("dog", 1))
        self.stops("is in partition 0 and in partition 1")

    def test_a_damaged_sample_is_ignored(self):
        self.topology(COUNT)
        self.send("left", ("ann", 0), ("bob", 1))
        self.passes()
        first, second = sorted(self.job.folder.glob("state/t/a/*/keys-n"))
        first.write_bytes(first.read_bytes()[:-1] + b"x")
        second.write_bytes(second.read_bytes()[:10])
        self.send("left", ("ann", 2), ("bob", 2))
        self.passes()

    def test_full_samples(self):
        self.topology(COUNT)
        self.send("left", *((f"user-{i}", i % 2) for i in range(6000)))
        self.passes()
        self.send("left", *((f"user-{i}", 2) for i in range(100)))
        self.stops("and in partition 2")

    def test_the_first_of_two_stages_needs_per_partition(self):
        for sink, more in (({"partition": "source"}, {}), ({"from": "merged"}, {"repartitions": {"merged": {"from": "n"}}})):
            with self.subTest(sink=sink):
                self.setUp()
                self.topology(COUNT, sink, **more)
                self.send("left", *(("ann", place) for place in range(PARTITIONS)))
                self.stops('set "per_partition": true for the first of two stages')
                self.topology(COUNT | {"per_partition": True}, sink, **more)
                self.passes()
                self.assertEqual([one["value"] for one in self.results()], ["1"] * PARTITIONS)

    def test_nothing_is_sampled_behind_a_broadcast(self):
        self.topology(COUNT | {"from": "all"}, repartitions={"all": {"from": "left", "partition": "all"}})
        self.send("left", ("ann", 0))
        self.passes()
        self.assertEqual(len(self.results()), PARTITIONS)

    def test_distinct_counts_only_within_its_ttl(self):
        self.topology({"use": "distinct", "from": "left", "params": {"field": "id", "ttl": "10s"}})
        self.send("left", (None, 0), value='{"id":"x7"}', at=1000)
        self.send("left", (None, 1), value='{"id":"x7"}', at=12000)
        self.passes()
        self.send("left", (None, 2), value='{"id":"x7"}', at=20000)
        self.stops('key "x7" is in partition 1 and in partition 2')

    def test_only_a_miss_counts_in_a_table_join(self):
        self.topology(JOIN)
        self.send("right", ("copied", 0), ("copied", 1), ("gone", 0))
        self.send("right", ("gone", 0), value=None)
        self.send("left", ("copied", 0), ("copied", 1), ("gone", 1), ("gone", 2), at=2000)
        self.passes()
        self.send("left", ("copied", 2), at=3000)
        self.stops('key "copied" found no row in partition 2, but has one in partition 0', options=())

    def test_the_message_names_the_partitioner(self):
        self.topology(JOIN)
        keys = [f"a-customer-with-a-very-long-name-of-number-{i}" for i in range(40)]
        self.send("right", *((key, fnv1a(key)) for key in keys))
        self.send("left", *((key, None) for key in keys), at=2000)
        self.stops('Keys of input "right" follow FNV-1a', '"per_partition": true')

    def test_the_hint_names_the_third_input(self):
        self.job.write({
            "application": "t", "sources": {name: {"topic": name} for name in ("a", "b", "c")},
            "operators": {"n": {"use": THREE_INPUTS, "from": {name: name for name in ("a", "b", "c")}}},
            "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics("a", "b", "c", "out", partitions=PARTITIONS)
        keys = [f"c{i}" for i in range(30)]
        self.send("a", *((key, None) for key in keys))
        self.send("c", *((key, crc32(key)) for key in keys))
        self.stops('Keys of input "c" follow CRC32')

    def test_a_repartition_keeps_its_partitioner(self):
        join = JOIN | {"from": {"left": "keyed", "right": "right"}}
        self.topology(join, {"partitioner": "fnv1a"}, repartitions={"keyed": {"from": "left", "partitioner": "crc32"}})
        keys = [f"c{i}" for i in range(30)]
        self.send("right", *((key, crc32(key)) for key in keys))
        self.send("left", *((key, None) for key in keys), at=2000)
        self.passes()
        self.assertEqual({one["key"]: one["partition"] for one in self.results()}, {key: fnv1a(key) for key in keys})
        self.topology(join, repartitions={"keyed": {"from": "left"}})
        self.stops('repartition "keyed" was written with "partitioner": "crc32" and now has "murmur2"')
        self.job.call("reset", "--to", "beginning", "--execute")
        self.stops('Keys of input "right" follow CRC32')

    def test_the_hint_counts_keys_that_the_other_input_used_first(self):
        self.topology(JOIN | {"use": "join_tables"})
        placed = [(f"c{i}", crc32(f"c{i}")) for i in range(30)]
        self.send("left", *placed, *((f"d{i}", 0) for i in range(30)))
        self.send("right", *placed, at=2000)
        self.passes()
        self.send("left", *((key, (place + 1) % PARTITIONS) for key, place in placed), at=3000)
        self.stops('Keys of input "right" follow CRC32')


if __name__ == "__main__":
    unittest.main()
