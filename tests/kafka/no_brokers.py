#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job goes on after metadata without brokers, which the last broker of a cluster gives while it shuts down.

That lasts only for a moment, so a proxy before the Kafka of LEAT_TEST_KAFKA=HOST:PORT edits its answers.
The test needs librdkafka 2.10.0 or newer.
"""
import contextlib
import os
import re
import socket
import socketserver
import struct
import threading
import time
import unittest
import uuid

import harness

KAFKA = os.environ["LEAT_TEST_KAFKA"]
HOST, PORT = KAFKA.split(":")
METADATA, FIRST_FLEXIBLE_VERSION = 3, 9


def frames(connection):
    with contextlib.suppress(OSError), connection.makefile("rb") as stream:
        while size := stream.read(4):
            yield stream.read(int.from_bytes(size, "big"))


def send(connection, frame):
    with contextlib.suppress(OSError):
        connection.sendall(struct.pack(">i", len(frame)) + frame)


def address(port):
    return HOST.encode() + struct.pack(">i", int(port))


def without_broker(answer, version):
    """The list follows the header and the throttle time. Its only item ends two bytes after its address."""
    head = answer[:9] + b"\1" if version >= FIRST_FLEXIBLE_VERSION else answer[:8] + bytes(4)
    return head + answer.partition(address(PORT))[2][2:]


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        self.questions = {}
        with socket.create_connection((HOST, PORT)) as broker:
            answers = threading.Thread(target=self.pass_answers, args=[broker], daemon=True)
            answers.start()
            for frame in frames(self.request):
                key, version, correlation = struct.unpack_from(">hh4s", frame)
                self.questions[correlation] = key, version
                send(broker, frame)
            broker.shutdown(socket.SHUT_RDWR)
            answers.join()

    def pass_answers(self, broker):
        proxy = self.server
        for frame in frames(broker):
            key, version = self.questions.pop(frame[:4])
            if key == METADATA and proxy.hidden_topic and proxy.hidden_topic in frame:
                send(self.request, without_broker(frame, version))
            else:
                send(self.request, frame.replace(address(PORT), address(proxy.server_address[1])))


class Proxy(socketserver.ThreadingTCPServer):
    daemon_threads, request_queue_size = True, 64

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Connection)
        self.hidden_topic = None
        threading.Thread(target=self.serve_forever, daemon=True).start()


class NoBrokers(harness.TestCase):
    def log(self):
        return (self.job.folder / "log").read_text()

    def feed(self):
        self.job.produce(self.name, [{"key": "k", "value": 1}], "--broker", f"kafka:{KAFKA}")

    def hide_brokers(self, proxy):
        """One record comes when the fault begins, and one when a producer and a consumer have lost their brokers."""
        def kinds():
            return set(re.findall(r"#(\w+)-\d+ has no broker left", self.log()[start:]))

        start = len(self.log())
        proxy.hidden_topic = self.name.encode()
        self.feed()
        harness.wait_until(lambda: kinds() == {"producer", "consumer"}, self.log)
        self.feed()
        proxy.hidden_topic = None

    def await_count(self, count):
        def results():
            time.sleep(0.5)
            return [int(record["value"]) for record in self.job.consume(f"{self.name}-out", "--broker", f"kafka:{KAFKA}")]

        harness.wait_until(lambda: len(results()) >= count or self.process.poll() is not None, self.log)
        self.assertEqual(results(), list(range(1, count + 1)), self.log())

    def check(self, strategy, rounds):
        proxy = self.enterContext(Proxy())
        self.addCleanup(proxy.shutdown)
        self.name = f"no-brokers-{uuid.uuid4().hex[:8]}"
        properties = {"bootstrap.servers": f"127.0.0.1:{proxy.server_address[1]}", "topic.metadata.refresh.interval.ms": "500"}
        self.job.write({"application": self.name, "sources": {"in": {"topic": self.name}},
                        "broker": {"kind": "kafka", "transaction_timeout": "10s", "properties": properties,
                                   "consumer": {"metadata.recovery.strategy": strategy}},
                        "operators": {"count": {"use": "aggregate", "from": "in"}},
                        "sinks": {"out": {"from": "count", "topic": f"{self.name}-out"}}})
        self.job.create_topics(partitions=2)
        with open(self.job.folder / "log", "w") as log:
            self.process = self.job.start("run", "--debug", "broker", stderr=log)
        self.feed()
        self.await_count(1)
        for number in range(1, rounds + 1):
            self.hide_brokers(proxy)
            self.await_count(1 + 2 * number)
        self.process.terminate()
        self.assertEqual(self.process.wait(harness.HANG_SECONDS), 0, self.log())

    def test_the_library_never_bootstraps_again(self):
        """This setting always leaves a consumer as the race in the library does."""
        self.check("none", rounds=2)

    def test_the_library_mostly_bootstraps_again(self):
        self.check("rebootstrap", rounds=4)


if __name__ == "__main__":
    unittest.main()
