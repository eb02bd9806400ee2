#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A source on a second Kafka, which is secured and gives the job only the right to read one topic.

The job's own broker is another Kafka, or the embedded one. The class Cost measures what reading another cluster costs.
"""
import collections
import contextlib
import json
import os
import pathlib
import random
import re
import signal
import sqlite3
import statistics
import sys
import time
import unittest
import uuid

import confluent_kafka
import harness
from confluent_kafka import admin

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka

PARTITIONS = 4
COUNT = {"use": "aggregate", "from": "in", "params": {"function": "count"}}
SERVERS = {}


def server(name):
    if name not in SERVERS:
        SERVERS[name] = Kafka(["transaction.abort.timed.out.transaction.cleanup.interval.ms=1000"], secure=name == "shop")
        unittest.addModuleCleanup(SERVERS[name].close)
    return SERVERS[name]


def properties(name, user="admin"):
    return {"bootstrap.servers": server(name).spec.removeprefix("kafka:"), **server(name).properties(user)}


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.name = f"t{uuid.uuid4().hex[:10]}"
        self.topic = f"orders_{self.name}"

    def log(self, instance="a"):
        return (self.job.folder / f"{instance}.log").read_text()

    def start(self, instance="a", *words):
        with (self.job.folder / f"{instance}.log").open("w") as log:
            return self.job.start("run", "--set", f"instance={instance}", *words, stderr=log)

    def await_log(self, text, instance="a"):
        harness.wait_until(lambda: text in self.log(instance), lambda: self.log(instance))


class KafkaHome(Case):
    def home(self):
        return {"kind": "kafka", "properties": properties("home")}

    def setUp(self):
        super().setUp()
        self.admin = admin.AdminClient(properties("shop") | {"log_level": 0})
        self.sent = []
        self.create_topic()
        server("shop").script("allow", "--read", self.topic)

    def create_topic(self):
        self.admin.create_topics([admin.NewTopic(self.topic, PARTITIONS)])[self.topic].result()
        self.producer = confluent_kafka.Producer(properties("shop") | {"enable.idempotence": True, "log_level": 0})

    def create(self, stateful=True, **sinks):
        window = COUNT | {"by": "shop", "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "1s"}}
        operators = {"count": COUNT, "window": window} if stateful else {}
        self.job.write({
            "application": self.name, "instance": "a", "operators": operators,
            "broker": self.home() | {"session_timeout": "3s", "transaction_timeout": "5s"},
            "clusters": {"shop": {"kind": "kafka", "properties": properties("shop", "application")}},
            "sources": {"in": {"topic": self.topic, "cluster": "shop", "timestamp": "at", "idle": "1h"}},
            "sinks": {f"to_{node}": {"topic": f"{node}_{self.name}", "from": node} for node in ("in", *operators)} | sinks})
        self.job.create_topics("--set", "retention.ms=-1")

    def send(self, count, partitions=PARTITIONS):
        for number in range(len(self.sent), len(self.sent) + count):
            self.sent.append({"at": 1_700_000_000_000 + number * 10, "shop": f"s{number % 7}", "key": f"k{number % 20}"})
            self.producer.produce(self.topic, json.dumps(self.sent[-1]), self.sent[-1]["key"], partition=number % partitions)
        self.assertEqual(self.producer.flush(harness.HANG_SECONDS), 0)

    def results(self, node):
        return [(record["key"], json.loads(record["value"])) for record in self.job.consume(f"{node}_{self.name}")]

    def await_copies(self):
        def count():  # A broker that has just started may refuse the reader.
            time.sleep(0.5)
            return self.job.call("consume", f"in_{self.name}", "--until-end", code=None).stdout.count("\n")

        harness.wait_until(lambda: count() >= len(self.sent), self.log)

    def expect_copies(self, wanted):
        self.assertTrue(sorted(value["at"] for _, value in self.results("in")) == [value["at"] for value in wanted])

    def expect_exact(self, runs):
        self.await_copies()
        for instance, run in runs.items():
            run.terminate()
            self.assertEqual(run.wait(harness.HANG_SECONDS), 0, self.log(instance))
        self.job.run("--close-windows")
        self.expect_copies(self.sent)
        keys = collections.Counter(value["key"] for value in self.sent)
        self.assertCountEqual(self.results("count"), [(key, n + 1) for key, count in keys.items() for n in range(count)])
        windows = collections.Counter((value["shop"], value["at"] // 1000) for value in self.sent)
        self.assertCountEqual([(key, value["n"]) for key, value in self.results("window")],
                              [(shop, count) for (shop, _), count in windows.items()])
        self.job.call("verify")

    def test_twenty_kills_and_a_suspended_instance(self):
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "db")))
        database.execute("CREATE TABLE t (at INTEGER)")
        self.create(db={"from": "in", "use": "sqlite", "params": {"file": "db", "write": "INSERT INTO t VALUES (:value.at)"}})
        # Another test writes its input in transactions, which leaves this topic.
        earlier = {"__transaction_state"} & set(self.admin.list_topics().topics)
        self.job.check("--online")
        runs = {instance: self.start(instance) for instance in "ab"}
        for turn in range(21):
            instance = random.choice("ab")
            self.await_log("running ms=", instance)
            for _ in range(random.randint(2, 10)):
                self.send(100)
                time.sleep(random.random() * 0.03)
            self.assertIsNone(runs[instance].poll(), self.log(instance))
            if turn == 10:
                runs[instance].send_signal(signal.SIGSTOP)
                self.send(500)
                time.sleep(8)
                runs[instance].send_signal(signal.SIGCONT)
            else:
                runs[instance].kill()
                runs[instance].wait()
                runs[instance] = self.start(instance)
        self.expect_exact(runs)
        self.assertEqual(database.execute("SELECT count(*), count(DISTINCT at) FROM t").fetchone(), (len(self.sent),) * 2)
        self.assertIn(f"shop/{self.topic}", self.job.call("lag", "--json").stdout)
        self.assertEqual({name for name in self.admin.list_topics().topics if not name.startswith("orders_")}, earlier)

    def test_a_partition_is_paused_while_its_task_waits_for_an_input_at_home(self):
        self.create(stateful=False)
        topology = json.loads((self.job.folder / self.job.file).read_text())
        topology["sources"]["quiet"] = {"topic": f"quiet_{self.name}", "idle": "5s"}
        topology["operators"] = {"count": COUNT | {"from": ["in", "quiet"]}}
        self.job.write(topology)
        self.job.create_topics(partitions=PARTITIONS)
        self.send(30_000, partitions=1)
        self.start()
        self.await_copies()
        self.expect_copies(self.sent)

    def test_an_outage_of_either_cluster(self):
        self.create()
        run = self.start()
        self.await_log("running ms=")
        for name in ("shop", "home")[:2 if self.home()["kind"] == "kafka" else 1]:
            self.send(2000)
            server(name).kill()
            if name == "shop":
                self.await_log('cluster "shop" has not answered')
            else:
                self.send(2000)
            server(name).up()
            self.send(2000)
            self.await_copies()
        self.expect_exact({"a": run})

    def test_an_outage_is_not_idleness(self):
        self.create()
        self.send(40)
        run = self.start("a", "--set", "idle_advance=8s", "--set", "sources.in.idle=0ms")
        self.await_copies()
        server("shop").kill()
        try:
            time.sleep(25)
            self.assertEqual(self.results("window"), [])
            self.assertIsNone(run.poll(), self.log())
        finally:
            server("shop").up()
        harness.wait_until(lambda: time.sleep(1) or self.results("window"), self.log)

    def test_a_topic_that_grows(self):
        self.create(stateful=False)
        run = self.start()
        self.send(100)
        self.await_copies()
        self.admin.create_partitions([admin.NewPartitions(self.topic, 6)])[self.topic].result()
        stand_in = f"{self.name}-shop-{self.topic}-offsets"
        self.assertEqual(run.wait(harness.HANG_SECONDS), 1)
        self.assertIn(f"topic shop/{self.topic} has grown from 4 to 6 partitions; give {stand_in} 6 too: ", self.log())
        self.grow(stand_in, 6)
        self.producer.list_topics(self.topic)
        self.send(100, partitions=6)
        self.job.run()
        self.expect_copies(self.sent)

    def grow(self, topic, count):
        client = admin.AdminClient(properties("home"))
        client.create_partitions([admin.NewPartitions(topic, count)])[topic].result()

    def test_a_topic_that_is_created_anew_under_a_suspended_instance(self):
        self.create()
        run = self.start()
        self.send(100)
        self.await_copies()
        run.send_signal(signal.SIGSTOP)
        self.admin.delete_topics([self.topic])[self.topic].result()
        time.sleep(2)
        self.create_topic()
        self.send(300)
        run.send_signal(signal.SIGCONT)
        self.assertEqual(run.wait(harness.HANG_SECONDS), 1)
        self.assertIn(f"topic shop/{self.topic} was recreated", self.log())
        self.assertIn(f"topic shop/{self.topic} was recreated", self.job.run(code=1))
        self.expect_copies(self.sent[:100])
        self.job.call("reset", "--to", "beginning", "--execute", "--accept-loss")
        self.job.run()
        self.expect_copies(self.sent)

    def test_a_new_topic_that_looks_compacted_is_named(self):
        """The job reads one record only. A commit between two would keep both fingerprints, which prove the change."""
        def send_transactions(*transactions):
            self.producer = confluent_kafka.Producer(properties("shop") | {"transactional.id": self.name, "log_level": 0})
            self.producer.init_transactions()
            for count, commits in transactions:
                self.producer.begin_transaction()
                self.send(count, partitions=1)
                (self.producer.commit_transaction if commits else self.producer.abort_transaction)()

        def copies():  # Kafka writes the marker after it has confirmed the commit, so a run may come too early.
            self.job.run()
            return self.results("in")

        self.create(stateful=False)
        send_transactions((1, False), (1, True))
        harness.wait_until(copies, lambda: "the record was not copied")
        self.admin.delete_topics([self.topic])[self.topic].result()
        time.sleep(2)
        self.create_topic()
        send_transactions((2, True), (1, True))  # The first commit marker takes the offset of the record that was read.
        version = re.search(r"^librdkafka (\d+)\.(\d+)", self.job.execute("version").stdout, re.M)
        knows_topic_ids = tuple(map(int, version.groups())) >= (2, 3)
        log = self.job.run(code=1 if knows_topic_ids else 0)
        self.assertIn("belongs to another topic id" if knows_topic_ids else "was compacted or recreated", log)
        self.assertEqual(log.count("its settings may not be read"), 1)

    def test_retention_may_delete_the_last_record_but_the_address_may_not_change(self):
        self.create(stateful=False)
        self.send(100)
        self.job.run()
        ends = [confluent_kafka.TopicPartition(self.topic, partition, 25) for partition in range(PARTITIONS)]
        for answer in self.admin.delete_records(ends).values():
            answer.result()
        self.send(100)
        self.job.run()
        self.expect_copies(self.sent)
        topology = json.loads((self.job.folder / self.job.file).read_text())
        self.job.write(topology | {"clusters": {"shop": {"kind": "kafka", "properties": properties("home")}}})
        self.assertIn('cluster "shop" is not the one that the offsets belong to; nothing was processed. '
                      "Correct its address, or run topology reset", self.job.run(code=1))


class EmbeddedHome(KafkaHome):
    def home(self):
        return {"kind": "local"}

    def grow(self, topic, count):
        self.job.call("topics", "grow", topic, "--partitions", count)


def cpu_ms(run):
    total = 0
    for thread in pathlib.Path(f"/proc/{run.pid}/task").iterdir():
        with contextlib.suppress(OSError):
            total += int((thread / "schedstat").read_text().split()[0]) / 1e6
    return total


class Cost(Case):
    """One Kafka has both roles, so only the way of reading differs. The two ways alternate."""

    def write(self, remote):
        name, broker = f"t{uuid.uuid4().hex[:10]}", {"kind": "kafka", "properties": properties("home")}
        self.job.write({"application": name, "broker": broker, "clusters": {"shop": broker}, "operators": {"count": COUNT},
                        "sources": {"in": {"topic": self.topic} | ({"cluster": "shop"} if remote else {})},
                        "sinks": {"out": {"topic": name, "from": "count"}}})
        self.job.create_topics()
        return name

    def compare(self, name, figures):
        home, remote = (statistics.median(figures[way]) for way in (False, True))
        print(f"{name:16} home {home:8.1f}  remote {remote:8.1f}  ratio {remote / home:.2f}")
        return remote / home

    def test_a_backlog(self):
        self.write(remote=True)
        self.job.create_topics(self.topic, partitions=PARTITIONS)
        self.job.produce(self.topic, ({"key": f"k{n % 1000}", "value": f"{n:0100}"} for n in range(1_000_000)))
        cpu, wall = collections.defaultdict(list), collections.defaultdict(list)
        for remote in (False, True, True, False) * 2:
            self.write(remote)
            before = os.times()
            self.job.run()
            after = os.times()
            cpu[remote].append(sum(after[2:4]) - sum(before[2:4]))
            wall[remote].append(after.elapsed - before.elapsed)
        self.compare("backlog wall s", wall)
        self.assertLessEqual(self.compare("backlog CPU s", cpu), 1.1)

    def test_single_records_and_idleness(self):
        """Both jobs run side by side, each on a topic of its own, and get their records in turns."""
        client = properties("home") | {"socket.nagle.disable": True}
        producer = confluent_kafka.Producer(client | {"linger.ms": 0})
        consumer = self.enterContext(contextlib.closing(confluent_kafka.Consumer(client | {"group.id": "reader"})))
        runs, outputs, latencies = {}, [], collections.defaultdict(list)
        for remote in (False, True):
            self.topic = f"{self.name}_{remote}"
            outputs.append(confluent_kafka.TopicPartition(self.write(remote), 0, 0))
            if remote:
                self.job.create_topics(self.topic)
            runs[remote] = self.start(str(remote))
            self.await_log("running ms=", str(remote))
        consumer.assign(outputs)
        began = {way: cpu_ms(run) for way, run in runs.items()}
        for remote in (False, True) * 250:
            time.sleep(0.02 + random.random() * 0.02)
            sent = time.monotonic()
            producer.produce(f"{self.name}_{remote}", "{}", "k")
            self.assertIsNone(consumer.poll(harness.HANG_SECONDS).error())
            latencies[remote].append((time.monotonic() - sent) * 1000)
        producer.flush()
        ratios = [self.compare("latency ms", latencies),
                  self.compare("live CPU ms", {way: [cpu_ms(run) - began[way]] for way, run in runs.items()})]
        time.sleep(3)
        began = {way: cpu_ms(run) for way, run in runs.items()}
        time.sleep(5)
        self.assertLess(self.compare("idle CPU ms/s", {way: [(cpu_ms(run) - began[way]) / 5] for way, run in runs.items()}), 2)
        self.assertLessEqual(max(ratios), 1.1)


if __name__ == "__main__":
    unittest.main()
