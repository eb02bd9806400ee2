#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A changed file is rolled out to running instances, and a source gets more partitions.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka; LEAT_ROUNDS repeats the growth.
LEAT_OLD_BUILD adds an upgrade from that build.
"""
import collections
import contextlib
import json
import os
import sqlite3
import subprocess
import sys
import threading
import time
import unittest
import uuid

import harness
from standby import KAFKA, OLD_BUILD, Instance
from tombstone_order import TIMEOUT, chain, change, value_of

sys.path.append(str(harness.ROOT / "tests" / "crash"))
from partitions import add_partitions  # noqa: E402

PARTITIONS = 4
KEYS = [f"k{key}" for key in range(50)]


class Rollout(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.create()

    def create(self):
        self.name, self.rounds = f"rollout-{uuid.uuid4().hex[:8]}", 0
        self.job.write(self.topology(table=True))
        self.job.create_topics(partitions=PARTITIONS)

    def topology(self, table=False, function="count", **broker):
        """A test that waited for this session timeout would count as hung."""
        place = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {"directory": "data"}
        made = {"application": self.name, "broker": {**place, "session_timeout": "5m", **broker}, "callback_timeout": "10m",
                "sources": {"orders": {"topic": f"{self.name}-orders"}},
                "operators": {"count": {"use": "aggregate", "from": "orders", "params": {"function": function}}},
                "sinks": {"out": {"topic": f"{self.name}-out", "from": "count"}}}
        if table:
            made["sources"]["users"] = {"topic": f"{self.name}-users"}
            made["operators"]["named"] = {"use": "join_table", "from": {"left": "orders", "right": "users"},
                                          "params": {"type": "left"}}
            made["sinks"]["joined"] = {"topic": f"{self.name}-joined", "from": "named"}
        return made

    def feed(self, topic="orders"):
        self.rounds += topic == "orders"
        self.job.produce(f"{self.name}-{topic}", [{"key": key, "value": "1"} for key in KEYS])

    def counts(self, *words):
        found = collections.defaultdict(list)
        for record in harness.objects(self.job.call("consume", f"{self.name}-out", "--format", "json", *words).stdout):
            found[record["key"]].append(int(record["value"]))
        return found

    def assert_exact(self):
        self.assertEqual(self.counts("--count", self.rounds * len(KEYS)), {key: list(range(1, self.rounds + 1)) for key in KEYS})

    def start(self, *names, **options):
        instances = [Instance(self.job, name, **options) for name in names]
        for instance in instances:
            instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * (PARTITIONS // len(names)))
        return instances

    def test_a_table_that_is_added_within_the_session_timeout_is_read(self):
        self.job.write({**self.topology(), "workers": 2})
        self.feed()
        self.job.run()
        self.feed("users")
        self.feed()
        self.job.write({**self.topology(table=True), "workers": 2})
        self.job.run()
        self.assert_exact()
        joined = self.job.consume(f"{self.name}-joined")
        self.assertEqual([json.loads(record["value"])["right"] for record in joined], [1] * len(KEYS))

    def test_a_changed_file_waits_for_the_old_instances(self):
        self.job.write(self.topology(membership="dynamic"))
        a, b = self.start("a", "b")
        self.feed()
        self.assert_exact()
        self.job.write(self.topology(function="sum"))
        rebalances = a.metric("leat_rebalances_total")
        self.assertIn("its parameters changed", self.job.run("--set", "instance=c", code=2))
        self.assertEqual(a.metric("leat_rebalances_total"), rebalances)

        self.job.write(self.topology(table=True, membership="dynamic"))
        b.stop()
        b, c = Instance(self.job, "b"), Instance(self.job, "c")
        for instance in b, c:
            instance.wait(lambda status: "another version" in status["summary"])
        self.assertEqual(b.get("/ready"), (200, "Waiting for 1 instance that runs another version of the file.\n"))
        self.assertEqual(b.metric("leat_waiting_for_instances"), 1)
        c.stop()
        self.feed()
        self.assert_exact()
        a.stop()
        self.feed()
        self.assert_exact()
        self.assertEqual(b.metric("leat_waiting_for_instances"), 0)

    @unittest.skipUnless(KAFKA, "it takes a session timeout and 5 s")
    def test_a_run_to_the_end_does_not_wait_for_ever(self):
        self.job.write(self.topology(session_timeout="6s"))
        self.start("a")
        self.job.write(self.topology(table=True, session_timeout="6s"))
        self.assertIn("another version of the file runs as instance a", self.job.run("--set", "instance=b", code=1))

    def produce_through_growth(self, topic):
        """About 5,000 records a second. The second writer knows the new partitions from its start."""
        batch = "".join(f"{key}\t1\n" for key in KEYS).encode()
        for grown in False, True:
            writer = self.job.start("produce", topic, "--format", "key-value", stdin=subprocess.PIPE)
            growth = threading.Timer(0.4, add_partitions, (KAFKA, topic, PARTITIONS + 3))
            if not grown:
                growth.start()
            for _ in range(50):
                writer.stdin.write(batch)
                writer.stdin.flush()
                self.rounds += 1
                time.sleep(0.01)
            writer.stdin.close()
            self.assertEqual(writer.wait(harness.HANG_SECONDS), 0)
            if not grown:
                growth.join()

    @unittest.skipUnless(KAFKA, "test_engine_restart.c does this on the embedded broker")
    def test_a_source_that_grows_gives_no_wrong_result(self):
        for _ in range(int(os.environ.get("LEAT_ROUNDS", "1"))):
            self.create()
            topic, job = f"{self.name}-orders", self.topology()
            self.job.write(job)
            a, = self.start("a")
            self.produce_through_growth(topic)
            self.assertEqual(a.process.wait(harness.HANG_SECONDS), 1)
            for log in a.log(), self.job.run("--set", "instance=a", code=1):
                self.assertIn(f"topic {topic} has grown from 4 to 7 partitions; nothing was processed since. To go on: ", log)
            for counts in self.counts("--until-end").values():
                self.assertEqual(counts, list(range(1, len(counts) + 1)))
            self.job.write({**job, "sources": {"orders_in": {"topic": topic, "start": "earliest"}},
                            "repartitions": {"orders": {"from": "orders_in", "partitions": PARTITIONS}}})
            self.job.run("--set", "instance=a")
            self.assert_exact()

    @unittest.skipUnless(KAFKA, "only Kafka keeps the members of a process that has ended")
    def test_partitions_that_are_added_within_the_session_timeout_are_read(self):
        job = {**self.topology(), "workers": 2, "operators": {}}
        job["sinks"] = {"out": {"topic": f"{self.name}-out", "from": "orders"},
                        "rows": {"use": "sqlite", "from": "orders",
                                 "params": {"file": "rows.db", "write": "INSERT INTO t VALUES (:key)"}}}
        self.job.write(job)
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "rows.db")))
        database.execute("CREATE TABLE t (key)")
        self.feed()
        self.job.run()
        add_partitions(KAFKA, f"{self.name}-orders", PARTITIONS + 3)
        harness.wait_until(lambda: f'"partition":{PARTITIONS + 2}' in self.job.call("lag", "--json").stdout.replace(" ", ""),
                           lambda: "Kafka does not show the new partitions")
        self.feed()
        self.job.run()
        self.assertEqual(self.counts("--until-end"), {key: [1, 1] for key in KEYS})
        self.assertEqual(database.execute("SELECT count(*) FROM t").fetchall(), [(2 * len(KEYS),)])

    @unittest.skipUnless(KAFKA, "only Kafka keeps the members of a process that has ended")
    def test_only_the_former_members_of_an_instance_are_dismissed(self):
        job = {**self.topology(), "operators": {}, "sinks": {"out": {"topic": f"{self.name}-out", "from": "orders"}}}
        self.job.write(job)
        a, b = self.start("a", "a-1")
        a.stop()
        a = Instance(self.job, "a")
        a.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * 2)
        self.assertNotIn("former members", a.log())
        a.stop()
        add_partitions(KAFKA, f"{self.name}-orders", PARTITIONS + 2)
        harness.wait_until(lambda: f'"partition":{PARTITIONS + 1}' in self.job.call("lag", "--json").stdout.replace(" ", ""),
                           lambda: "Kafka does not show the new partitions")
        a = Instance(self.job, "a")
        for instance in a, b:
            instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * 3)
        self.feed()
        self.assertEqual(self.counts("--count", len(KEYS)), {key: [1] for key in KEYS})
        self.assertNotRegex(b.log(), "(?i)fenced|was lost")

    @unittest.skipUnless(KAFKA, "it takes a session timeout")
    def test_a_table_is_rolled_out_to_three_static_instances(self):
        self.job.write(self.topology(session_timeout="6s"))
        instances = [Instance(self.job, name) for name in "abc"]
        for instance in instances:
            instance.wait(lambda status: len(status["tasks"]) in (1, 2))
        self.feed("users")
        self.job.write(self.topology(table=True, session_timeout="6s"))
        for index, name in enumerate("abc"):
            self.feed()
            self.assert_exact()
            instances[index].stop()
            instances[index] = Instance(self.job, name)
        for instance in instances:
            instance.wait(lambda status: len(status["tasks"]) in (1, 2))
        self.feed()
        self.assert_exact()
        joined = harness.objects(self.job.call("consume", f"{self.name}-joined", "--format", "json", "--count", len(KEYS)).stdout)
        self.assertEqual([json.loads(record["value"])["right"] for record in joined], [1] * len(KEYS))

    def roll_from_last_release(self, membership):
        """Records pass a repartition between both releases, and some are under way at each restart."""
        job = self.topology(membership=membership)
        job["repartitions"] = {"keyed": {"from": "orders"}}
        job["operators"]["count"]["from"] = "keyed"
        self.job.write(job)
        instances = {name: Instance(self.job, name, build=OLD_BUILD) for name in "ab"}

        def settle_and_count():
            for instance in instances.values():
                instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * PARTITIONS)
            self.feed()
            self.assert_exact()

        for name in "ba":
            settle_and_count()
            self.feed()
            instances[name].stop()
            instances[name] = Instance(self.job, name)
        settle_and_count()

    @unittest.skipIf(OLD_BUILD == harness.BUILD, "it needs the program of a release")
    def test_static_instances_of_the_last_release_are_replaced_one_at_a_time(self):
        self.roll_from_last_release("static")

    @unittest.skipIf(OLD_BUILD == harness.BUILD, "it needs the program of a release")
    def test_dynamic_instances_of_the_last_release_are_replaced_one_at_a_time(self):
        self.roll_from_last_release("dynamic")

    @unittest.skipIf(OLD_BUILD == harness.BUILD, "it needs the program of a release")
    def test_tombstones_keep_their_place_between_the_sorters_of_the_last_release_and_of_this_one(self):
        """The results of each round wait in both sorters until the next one, so each restart hands some over."""
        job = self.topology(membership="dynamic")
        job["sources"]["orders"]["timestamp"] = "at"
        job["operators"] = chain(last=TIMEOUT, orders=("20ms", "40ms"))
        job["operators"]["first"]["from"] = "orders"
        job["sinks"]["out"]["from"] = "last"
        self.job.write(job)
        instances = {name: Instance(self.job, name, build=OLD_BUILD) for name in "ab"}
        expected = []

        def feed():
            start_ms = 100 + 25 * len(expected) // 4
            changes = (start_ms, 1), (start_ms + 1, None), (start_ms + 1, 2)
            self.job.produce(f"{self.name}-orders", [change(ms, v, key, number % PARTITIONS)
                                                     for ms, v in changes for number, key in enumerate(KEYS)], "--transactional")
            expected.extend([1, None, 2, -(start_ms + 11)])

        for name in "b", "a", None:
            for instance in instances.values():
                instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * (3 * PARTITIONS // 2))
            for _ in range(4):
                feed()
            self.job.call("consume", f"{self.name}-out", "--count", (len(expected) - 8) * len(KEYS))
            feed()
            for stopped in [name] if name else "ab":
                instances[stopped].stop()
            if name:
                instances[name] = Instance(self.job, name)
        self.job.run("--close-windows")
        found = collections.defaultdict(list)
        for record in self.job.consume(f"{self.name}-out"):
            found[record["key"]].append(value_of(record))
        self.assertEqual(found, dict.fromkeys(KEYS, expected))

    def test_the_first_marked_state_of_sql_keyed_raises_its_format(self):
        def run(amount):
            self.job.produce(f"{self.name}-orders", [{"key": "k", "value": f'{{"amount":{amount}}}'}])
            self.job.run()

        def has_format():
            keys = [record.get("key") for record in self.job.consume(f"{self.name}-orders-changelog")]
            return ".formats\0last/state" in keys
        job = self.topology()
        job["operators"] = {"last": {"use": "sql_keyed", "from": "orders", "on_error": "skip",
                                     "params": {"state": "amount", "select": "SELECT state || '' AS value FROM record"}}}
        job["sinks"]["out"]["from"] = "last"
        self.job.write(job)
        run("1")
        run("2")
        self.assertFalse(has_format())
        run("12.50")
        self.assertTrue(has_format())
        run("3")
        self.assertEqual([float(record["value"]) for record in self.job.consume(f"{self.name}-out")], [1, 2, 12.5, 3])


if __name__ == "__main__":
    unittest.main()
