#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients read from three instances that are killed, paused and robbed of their disks. Each answer must equal the fold of the
changelog at its `sequence`, and be as young as it says.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka. LEAT_SEED repeats the choice of faults, and LEAT_ROUNDS sets their number.
"""
import bisect
import collections
import os
import random
import shutil
import signal
import threading
import time
import unittest
import urllib.parse
import uuid

import harness
from state_port import READABLE, TOKEN, Instance, Port, bytes_of, topology

PARTITIONS, KEYS = 3, 3000
KAFKA = os.environ.get("LEAT_TEST_KAFKA")
SEED = int(os.environ.get("LEAT_SEED", random.randrange(10 ** 6)))
ROUNDS = int(os.environ.get("LEAT_ROUNDS", "12"))
# A transaction shows in its owner's store when the broker has decided it, and in the changelog a little later.
VISIBLE_SECONDS = 0.5

Answer = collections.namedtuple("Answer", "asked taken low high body")


def key_of(number):
    return f"k{number:04}"


class Client(threading.Thread):
    def __init__(self, port, seed):
        super().__init__(daemon=True)
        self.port, self.random, self.ends = Port(port), random.Random(seed), threading.Event()
        self.answers, self.statuses = [], collections.Counter()
        self.start()

    def run(self):
        while not self.ends.wait(0.01):
            low = key_of(self.random.randrange(KEYS))
            parameters = self.random.choice(({"key": low}, {"from": low, "limit": 20}))
            if self.random.random() < 0.4:
                parameters["partition"] = self.random.randrange(PARTITIONS)
            asked = time.monotonic()
            status, body = self.port.get("last", **parameters)
            self.statuses[status] += 1
            if status == 200:
                high = low + "\0" if "key" in parameters else urllib.parse.unquote(body["next"] or "l")
                self.answers.append(Answer(asked, time.monotonic(), low, high, body))
        self.port.connection.close()


class Reads(harness.TestCase):
    def begin(self, standby):
        self.name = f"reads-{uuid.uuid4().hex[:8]}"
        self.random = random.Random(SEED)
        place = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {"directory": "data"}
        self.job.environment["TOKEN"] = TOKEN
        # ThreadSanitizer does not see that the embedded broker's mutex is locked after its holder was killed.
        self.job.environment["TSAN_OPTIONS"] = os.environ.get("TSAN_OPTIONS", "") + " report_mutex_bugs=0"
        self.job.write(topology({"last": {"use": READABLE}}, application=self.name, workers=2, state={"standby": standby},
                                broker={**place, "session_timeout": "6s" if KAFKA else "2s"}, commit={"interval": "50ms"},
                                internal_topics={"properties": {"min.compaction.lag.ms": 3_600_000}} if KAFKA else {},
                                sources={"in": {"topic": f"{self.name}-in"}},
                                sinks={"out": {"topic": f"{self.name}-out", "from": "last"}}))
        self.job.create_topics(partitions=PARTITIONS)
        self.serial = 0
        self.instances = [Instance(self.job, name) for name in "abc"]

    def produce(self, numbers):
        """A tenth are tombstones. Values of 1 kB make a commit of all keys rewrite the store, which is then mapped anew."""
        self.serial += 1
        self.job.produce(f"{self.name}-in", [{"key": key_of(number), "value": None if self.random.random() < 0.1 else
                                              f"v{self.serial}".ljust(1000, ".")} for number in numbers])

    def fault(self):
        victim = self.random.choice(self.instances)
        kind = self.random.choice(("kill", "lose the disk", "stop", "pause"))
        if kind == "pause":
            victim.process.send_signal(signal.SIGSTOP)
            time.sleep(2.5)
            victim.process.send_signal(signal.SIGCONT)
            return
        self.assertIsNone(victim.process.poll(), victim.log())
        victim.process.send_signal(signal.SIGTERM if kind == "stop" else signal.SIGKILL)
        victim.process.wait()
        if kind == "lose the disk":
            shutil.rmtree(self.job.folder / f"state-{victim.name}", ignore_errors=True)
        victim.start()

    def read_changelog(self):
        """For each partition and key: the sequences of its changes, and their values. Nothing is compacted yet."""
        changes = collections.defaultdict(lambda: ([0], [None]))
        markers = collections.Counter()
        for record in self.job.consume(f"{self.name}-in-changelog"):
            table, key = bytes_of(record, "key").split(b"\0", 1)
            partition = record["partition"]
            if table == b".stamp":
                markers[partition] += 1
                self.assertEqual(int.from_bytes(key, "big"), markers[partition] % 1024)
            elif table == b"last/rows":
                changes[partition, key.decode()][0].append(markers[partition] + 1)
                changes[partition, key.decode()][1].append(record["value"])
        return dict(changes), markers

    def check_rows(self, answers):
        changes, markers = self.read_changelog()
        keys = sorted((key, partition) for partition, key in changes)
        for answer in answers:
            sequences = {part["partition"]: part["sequence"] for part in answer.body["partitions"]}
            self.assertTrue(all(sequence <= markers[partition] for partition, sequence in sequences.items()))
            expected = []
            for key, partition in keys[bisect.bisect_left(keys, (answer.low,)):bisect.bisect_left(keys, (answer.high,))]:
                times, values = changes[partition, key]
                value = values[bisect.bisect_right(times, sequences[partition]) - 1] if partition in sequences else None
                expected += [] if value is None else [{"key": key, "partition": partition, "value": value}]
            self.assertEqual(answer.body["rows"], expected, f"LEAT_SEED={SEED} {answer.body['partitions']}")

    def check_ages(self, answers):
        """What any instance had shown earlier than `age_ms` ago must not be missing."""
        shown = collections.defaultdict(lambda: ([0.0], [0]))
        for answer in sorted(answers, key=lambda answer: answer.taken):
            for part in answer.body["partitions"]:
                times, sequences = shown[part["partition"]]
                known = sequences[bisect.bisect_right(times, answer.asked - part["age_ms"] / 1000 - VISIBLE_SECONDS) - 1]
                self.assertGreaterEqual(part["sequence"], known, f"LEAT_SEED={SEED} {part}")
                times.append(answer.taken)
                sequences.append(max(sequences[-1], part["sequence"]))

    def wait_until_young(self, instance):
        """Each partition has a reader again, and its age stays low although nothing is committed."""
        def is_young(partition):
            return any(port.get("last", partition=partition, limit=1, max_age="2500ms")[0] == 200 for port in instance)
        for _ in range(2):
            time.sleep(3)
            instance[0].wait(lambda: all(map(is_young, range(PARTITIONS))))

    def read_under_faults(self, standby):
        self.begin(standby)
        clients = [Client(instance.port, SEED + i) for i, instance in enumerate(self.instances)]
        for number in range(ROUNDS):
            self.produce(range(KEYS) if number % 6 == 0 else self.random.sample(range(KEYS), 200))
            self.fault()
            for _ in range(3):
                self.produce(self.random.sample(range(KEYS), 50))
                time.sleep(0.3)
        for instances in [[one] for one in self.instances] if standby == "all" else [self.instances]:
            self.wait_until_young(instances)
        for client in clients:
            client.ends.set()
            client.join()
        for instance in self.instances:
            instance.stop()
            self.assertNotIn("Sanitizer", instance.log())
        answers = [answer for client in clients for answer in client.answers]
        statuses = sum((client.statuses for client in clients), collections.Counter())
        print(f"standby {standby}, LEAT_SEED={SEED}: {dict(statuses)}")
        self.assertLessEqual(set(statuses), {200, 503, None} | (set() if standby == "all" else {421}))
        self.assertGreater(len({part["sequence"] for answer in answers for part in answer.body["partitions"]}), ROUNDS // 2)
        self.check_rows(answers)
        self.check_ages(answers)

    def test_with_standby(self):
        self.read_under_faults("all")

    def test_without_standby(self):
        self.read_under_faults("none")


if __name__ == "__main__":
    unittest.main()
