#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A source's log is replaced or truncated on a real Kafka, and batches that librdkafka cannot hand over as they are.

LEAT_TEST_KAFKA=HOST:PORT names the Kafka. The class Truncated kills its broker, so it starts one of its own.
With LEAT_LIBRDKAFKA=FOLDER the program uses the librdkafka in that folder. scripts/setup --tests installs a newer one.
"""
import ctypes
import gzip
import os
import pathlib
import signal
import socket
import struct
import sys
import time
import unittest
import uuid

import harness

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka

LIBRARY = os.environ.get("LEAT_LIBRDKAFKA")
NEWER = ctypes.CDLL(f"{LIBRARY}/librdkafka.so.1" if LIBRARY else "librdkafka.so.1").rd_kafka_version() >= 0x020300ff
CHANGED = "was recreated, or its log was truncated"
FILES = {"use": "files", "params": {"folder": "lake", "compression": "none"}, "commit": {"interval": "10ms"}}


def names(prefix, count):
    return [f"{prefix}{number}" for number in range(count)]


class Case(harness.TestCase):
    far = False

    def address(self):
        return os.environ["LEAT_TEST_KAFKA"]

    def setUp(self):
        self.job = self.enterContext(harness.Job(environment={"LD_LIBRARY_PATH": LIBRARY} if LIBRARY else {}))
        self.topic = f"changed-{uuid.uuid4().hex[:8]}"
        self.kafka = {"kind": "kafka", "properties": {"bootstrap.servers": self.address()}}
        self.owner = self.enterContext(harness.Job({"application": "owner", "broker": self.kafka,
                                                    "sources": {"in": {"topic": self.topic}}}))

    def create(self, *settings, source=None, sink=None, **more):
        """Creates the source with these settings, and a job that copies it."""
        self.settings = [word for setting in settings for word in ("--set", setting)]
        self.owner.create_topics(self.topic, *self.settings)
        place = {"clusters": {"shop": self.kafka}} if self.far else {"broker": self.kafka | {"session_timeout": "5m"}}
        self.sink = sink
        self.job.write({"application": self.topic, "callback_timeout": "10m", **place, **more,
                        "sources": {"in": {"topic": self.topic, **({"cluster": "shop"} if self.far else {}), **(source or {})}},
                        "sinks": {"out": {"from": "n" if "operators" in more else "in",
                                          **(sink or {"topic": f"{self.topic}-out"})}}})
        if not sink:
            self.job.create_topics(f"{self.topic}-out")

    def send(self, values, *words):
        self.owner.produce(self.topic, [{"key": "k", "value": f'"{value}"'} for value in values], *words)

    def replace(self, *transactions):
        """A commit marker follows each list of values if there are several."""
        self.owner.call("topics", "delete", self.topic)
        harness.wait_until(lambda: self.owner.call("topics", "create", self.topic, "--partitions", 1, *self.settings,
                                                   code=None).returncode == 0, lambda: "the topic cannot be created again")
        for values in transactions:
            self.send(values, *(["--transactional"] if len(transactions) > 1 else []))

    def results(self):
        if self.sink:
            return sorted(line for file in self.job.folder.glob("lake/[!.]*")
                          for line in file.read_text().replace('"', "").split())
        return [record["value"].strip('"') for record in self.job.consume(f"{self.topic}-out")]

    def log(self):
        return (self.job.folder / "log").read_text()

    def start(self, offset):
        """Starts a run, and suspends it when it has committed this offset."""
        with (self.job.folder / "log").open("w") as log:
            run = self.job.start("run", stderr=log)
        harness.wait_until(lambda: [row["committed"] for row in harness.objects(self.job.call("lag", "--json", code=None).stdout)]
                           == [offset], self.log)
        run.send_signal(signal.SIGSTOP)
        return run

    def resume(self, run, last):
        """Lets the run go on until it ends, or until `last` is among the results. Returns its exit code."""
        run.send_signal(signal.SIGCONT)
        harness.wait_until(lambda: run.poll() is not None or last in self.results(), self.log)
        run.terminate()
        return run.wait(harness.HANG_SECONDS)

    def expect_stop_then_all(self, before, new):
        self.assertIn(f"{self.topic} {CHANGED}", self.job.run(code=1))
        self.assertEqual(self.results(), sorted(before) if self.sink else before)
        self.assertIn(CHANGED, self.job.run("--set", "sources.in.on_offset_lost=earliest"))
        self.assertNotIn(CHANGED, self.job.run())
        self.assertEqual(self.results(), sorted(before + new) if self.sink else before + new)


class Home(Case):
    def replace_in_a_run(self, last="new8", **options):
        self.create(**options)
        self.send(names("old", 5))
        run = self.start(5)
        self.replace(names("new", 9))
        time.sleep(1.5)  # A topic that is replaced within a second may be found late, after some of its records.
        return self.resume(run, last)

    def test_a_topic_that_is_replaced_in_a_run_stops_it(self):
        self.assertEqual((self.replace_in_a_run(), self.results()), (1, names("old", 5)), self.log())
        self.assertIn(f"{self.topic} {CHANGED}", self.log())

    def test_with_earliest_the_state_goes_on_with_the_new_topic(self):
        code = self.replace_in_a_run("14", source={"on_offset_lost": "earliest"},
                                     operators={"n": {"use": "aggregate", "from": "in", "params": {"function": "count"}}})
        self.assertEqual(code, 0, self.log())
        self.job.run()
        self.assertEqual(self.results(), [str(count) for count in range(1, 15)])


class Far(Home):
    far = True

    def test_after_latest(self):
        self.create(source={"start": "latest"})
        self.send(names("old", 4), "--transactional")
        self.job.run()
        self.replace(names("new", 9))
        self.expect_stop_then_all([], names("new", 9))

    def test_a_reset_counts_the_records_of_the_former_topic_as_lost(self):
        self.create(operators={"n": {"use": "aggregate", "from": "in", "params": {"function": "count"}}})
        self.send(names("old", 4))
        self.job.run()
        self.assertNotIn("level=warn", self.job.call("reset", "--to", "beginning").stderr)
        self.replace(names("new", 9))
        self.assertRegex(self.job.call("reset", "--to", "beginning").stderr, "cannot be rebuilt in full: .* up to 4 records")

    def test_after_a_reset_to_the_end(self):
        self.create()
        self.send(names("old", 4))
        self.job.call("reset", "--to", "end", "--execute")
        self.replace(names("new", 9))
        self.expect_stop_then_all([], names("new", 9))

    def test_a_gap_in_a_compacted_topic_is_no_proof_without_topic_ids(self):
        self.create("cleanup.policy=compact")
        self.send(names("old", 3))
        self.job.run()
        self.job.run()
        self.replace(names("new", 2), names("more", 2))
        if NEWER:
            self.expect_stop_then_all(names("old", 3), names("new", 2) + names("more", 2))
        else:
            self.assertIn(f"{self.topic} was compacted or recreated", self.job.run())

    def empty_the_log(self):
        """Sends DeleteRecords, as retention would take minutes."""
        ask(self.address(), 21, 1, struct.pack(">i", 1) + text(self.topic) + struct.pack(">iiqi", 1, 0, -1, 20000))

    def test_after_retention_has_taken_the_last_record(self):
        self.create()
        self.send(names("old", 4))
        self.job.run()
        self.empty_the_log()
        self.assertNotIn("level=warn", self.job.run())
        self.replace(names("new", 9))
        self.expect_stop_then_all(names("old", 4), names("new", 9))

    def test_after_a_start_in_a_log_that_retention_has_emptied(self):
        self.create()
        self.send(names("old", 4))
        self.empty_the_log()
        self.job.run()
        self.assertNotIn("level=warn", self.job.run())
        self.replace(names("new", 9))
        if NEWER:
            self.expect_stop_then_all([], names("new", 9))
        else:
            self.assertIn(f"{self.topic} may have been recreated", self.job.run())

    def test_a_sink_plugin_follows_the_policy_in_a_run(self):
        code = self.replace_in_a_run(source={"on_offset_lost": "earliest"}, sink=FILES)
        self.assertEqual((code, self.results()), (0, sorted(names("old", 5) + names("new", 9))), self.log())


class Unnoticed(Case):
    """The consumer has no interruption: it asks for no metadata, and another topic keeps its fetches going."""

    def replace_in_a_run(self, new):
        self.kafka["properties"] |= {"topic.metadata.refresh.fast.interval.ms": "60000", "fetch.error.backoff.ms": "3000"}
        self.create()
        self.job.write({"application": self.topic, "broker": self.kafka,
                        "sources": {"in": {"topic": self.topic}, "idle": {"topic": f"{self.topic}-idle"}},
                        "sinks": {"out": {"from": ["in", "idle"], "topic": f"{self.topic}-out"}}})
        self.job.create_topics(f"{self.topic}-idle")
        with (self.job.folder / "log").open("w") as log:
            run = self.job.start("run", stderr=log)
        for count, value in enumerate(("a", "b"), 1):
            self.send([value])
            harness.wait_until(lambda count=count: len(self.results()) == count, self.log)
        self.replace(new)
        return run

    def test_the_first_record_after_a_silence_is_not_taken(self):
        run = self.replace_in_a_run(names("new", 9))
        self.assertEqual((self.resume(run, "new8"), self.results()), (1, ["a", "b"]), self.log())
        self.assertIn(f"{self.topic} {CHANGED}", self.log())

    def test_the_end_of_a_run_compares_once_more(self):
        run = self.replace_in_a_run(names("new", 2))
        run.terminate()
        self.assertEqual((run.wait(harness.HANG_SECONDS), self.results()), (1, ["a", "b"]), self.log())
        self.assertIn(f"{self.topic} {CHANGED}", self.log())


class Truncated(Case):
    """The broker is killed and loses the end of a log, as the leader does in an unclean election."""

    @classmethod
    def setUpClass(cls):
        cls.server = Kafka()
        cls.addClassCleanup(cls.server.close)

    def address(self):
        return self.server.spec.removeprefix("kafka:")

    def fill(self, *settings, **options):
        self.create(*settings, **options)
        self.send(names("kept", 5))
        self.segment = next(pathlib.Path(self.server.directory).glob(f"**/{self.topic}-0/*.log"))
        self.size = self.segment.stat().st_size
        self.send(names("lost", 5))
        return names("kept", 5) + names("lost", 5)

    def truncate(self, *transactions):
        self.server.kill()
        os.truncate(self.segment, self.size)
        self.server.up()
        for values in transactions:
            self.send(values, *(["--transactional"] if len(transactions) > 1 else []))

    def test_in_a_run_and_at_the_next_start(self):
        before = self.fill()
        run = self.start(10)
        self.truncate(names("new", 10))
        self.assertEqual(self.resume(run, "new9"), 1, self.log())
        self.assertIn(f"{self.topic} {CHANGED}", self.log())
        self.expect_stop_then_all(before, names("kept", 5) + names("new", 10))

    def test_under_a_sink_plugin(self):
        before = self.fill(sink=FILES)
        self.job.run()
        self.truncate(names("new", 10))
        self.expect_stop_then_all(before, names("kept", 5) + names("new", 10))

    def test_only_a_newer_library_can_tell_a_gap_from_compaction(self):
        """A commit marker takes the place of the last record that was read."""
        self.fill("cleanup.policy=compact")
        run = self.start(10)
        self.truncate(names("new", 4), names("more", 4))
        self.assertEqual(self.resume(run, "more3"), 1 if NEWER else 0, self.log())
        self.assertIn("has lost the records that were read from offset 5 on" if NEWER else "was compacted or recreated",
                      self.log())


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def ask(address, key, version, body):
    """Sends one request, and returns the answer after its correlation id."""
    request = struct.pack(">hhih", key, version, 1, -1) + body
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), harness.HANG_SECONDS) as connection, connection.makefile("rb") as answer:
        connection.sendall(struct.pack(">i", len(request)) + request)
        return answer.read(struct.unpack(">i", answer.read(4))[0])[4:]


def varint(number):
    number, encoded = number << 1 ^ number >> 63, b""
    while number >= 128:
        number, encoded = number >> 7, encoded + bytes([number & 127 | 128])
    return encoded + bytes([number])


def sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def crc32c(data):
    table = list(range(256))
    for _ in range(8):
        table = [entry >> 1 ^ (0x82F63B78 if entry & 1 else 0) for entry in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


class Batches(Case):
    def send_batch(self, records):
        """Writes pairs of a value and its headers as one batch with gzip, which no client library would do."""
        bodies = [b"\0\0" + varint(number) + sized(None) + sized(value) + varint(len(headers))
                  + b"".join(sized(name) + sized(part) for name, part in headers)
                  for number, (value, headers) in enumerate(records)]
        now = int(time.time() * 1000)
        body = struct.pack(">hiqqqhii", 1, len(records) - 1, now, now, -1, -1, -1, len(records))
        body += gzip.compress(b"".join(map(sized, bodies)))
        batch = struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body
        request = struct.pack(">hhii", -1, -1, 20000, 1) + text(self.topic) + struct.pack(">iii", 1, 0, len(batch)) + batch
        place = 14 + len(self.topic)
        harness.wait_until(lambda: ask(self.address(), 0, 7, request)[place:place + 2] == b"\0\0", lambda: "the batch is refused")

    def test_a_large_zstd_batch_names_the_limit_and_passes_a_higher_one(self):
        size = {"n": {"use": "sql", "from": "in", "params": {"select": "SELECT length(value.text) AS size FROM record"}}}
        self.create("compression.type=zstd", operators=size)
        self.send_batch([(b'{"text":"%s"}' % (b"x" * 500000), [])] * 220)
        log = self.job.run(code=1)
        self.assertIn("the zstd batch at offset 0 cannot be unpacked within receive.message.max.bytes", log)
        self.assertNotIn("damaged", log)
        self.job.run("--set", 'broker.properties."receive.message.max.bytes"=330000000')
        self.assertEqual(self.results(), ['{"size":500000}'] * 220)

    def test_a_header_name_with_a_nul_byte_gets_a_warning(self):
        self.create()
        self.send_batch([(b"sound", [(b"a", b"1"), (b"a", None), (b"", b""), (b"a", None)])])
        self.assertNotIn("level=warn", self.job.run())
        for offset, value in enumerate((b"1", None), 1):
            self.send_batch([(b"cut", [(b"a", b"0"), (b"a\0b", value)])])
            self.assertIn(f'partition 0 offset {offset}: a header name has a NUL byte, and is cut to "a"',
                          self.job.run().replace("\\", ""))


if __name__ == "__main__":
    unittest.main()
