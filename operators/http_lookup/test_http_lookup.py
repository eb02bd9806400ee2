#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""http_lookup in front of a service on loopback."""
import asyncio
import collections
import gzip
import itertools
import json
import pathlib
import resource
import subprocess
import sys
import threading
import time
import unittest
import zlib

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))
import harness
from harness import out, to

Request = collections.namedtuple("Request", "method path head body time")
Reply = collections.namedtuple("Reply", "status body head delay", defaults=("", "", 0))


class Service:
    """Answers each request with the Reply that `reply` makes of it. None hangs up."""

    def __init__(self):
        self.requests, self.connections, self.in_flight, self.most_in_flight = [], 0, 0, 0
        self.reply = lambda request: Reply(200, json.dumps(request.path))
        self.loop = asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(self.loop.create_server(lambda: Connection(self), "127.0.0.1", 0, backlog=500))
        self.url = f"http://127.0.0.1:{self.server.sockets[0].getsockname()[1]}"
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.thread.start()

    def close(self):
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.server.close()
        self.loop.close()

    def times(self, path):
        return [request.time for request in self.requests if request.path == path]


class Connection(asyncio.Protocol):
    def __init__(self, service):
        self.service, self.data, self.transport = service, "", None
        service.connections += 1

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.data += data.decode("latin-1")
        head, complete, body = self.data.partition("\r\n\r\n")
        if not complete or len(body) < int(head.partition("Content-Length: ")[2].partition("\r")[0] or 0):
            return
        self.data, service = "", self.service
        service.requests.append(Request(*head.split(" ", 2), body, time.monotonic()))
        reply = service.reply(service.requests[-1])
        if reply is None:
            self.transport.close()
            return
        service.in_flight += 1
        service.most_in_flight = max(service.most_in_flight, service.in_flight)
        service.loop.call_later(reply.delay, self.send, reply)

    def send(self, reply):
        self.service.in_flight -= 1
        head = f"HTTP/1.1 {reply.status} X\r\n{reply.head}Content-Length: {len(reply.body)}\r\n\r\n"
        self.transport.write(head.encode() + (reply.body if isinstance(reply.body, bytes) else reply.body.encode()))


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.service = Service()
        self.addCleanup(self.service.close)

    def write(self, node=None, after=None, settings=None, **params):
        nodes = {"ask": {"use": "http_lookup", "from": "in", "params": {"url": self.service.url + "/:key", **params},
                         **(node or {})}, **(after or {})}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": nodes,
                        "sinks": {"out": {"topic": "out", "from": list(nodes)[-1]}}, **(settings or {})})

    def produce(self, count, partitions=1):
        self.job.create_topics(partitions=partitions)
        self.job.produce("in", [{"key": str(n), "value": {"n": n}, "timestamp_ms": 1000 + n} for n in range(count)])

    def assert_results(self, numbers):
        self.assertEqual([record["value"] for record in self.job.consume("out")],
                         [f'{{"left":{{"n":{n}}},"right":"/{n}"}}' for n in numbers])


class Answers(Case):
    def test_each_kind_of_answer(self):
        replies = {"/row": Reply(200, '{"a":1}\n'), "/empty": Reply(204), "/absent": Reply(404, "<html>"),
                   "/html": Reply(200, "<html>"), "/long": Reply(200, "1" * (2**20 + 1)), "/bad": Reply(400, "no such card"),
                   "/listed": Reply(500)}
        self.service.reply = lambda request: replies[request.path]
        self.write(rejected=["500"], settings={"on_error": "dead_letter", "dead_letter": "dead"})
        self.job.create_topics()
        records = [{"key": path[1:], "value": "1"} for path in replies]
        self.job.produce("in", [*records, {"key": "gone", "value": None}, {"key": "text", "value": "x"}, {"value": "1"}])
        self.job.run()
        self.assertEqual([(record["key"], record["value"]) for record in self.job.consume("out")],
                         [("row", '{"left":1,"right":{"a":1}}'), ("empty", '{"left":1,"right":null}'),
                          ("absent", '{"left":1,"right":null}'), ("gone", None)])
        reasons = ["200 with a body that is not JSON", "above 1 MiB", "400: no such card", "status 500", "is not JSON", ":key"]
        for letter, reason in zip(self.job.consume("dead"), reasons, strict=True):
            self.assertIn(reason, json.dumps(letter))
        self.assertCountEqual([request.path for request in self.service.requests], replies)

    def test_encoded_answers(self):
        text, zipped = '"Tromsø"', "Content-Encoding: gzip\r\n"
        good = [(gzip.compress(text.encode()), zipped), (zlib.compress(text.encode()), "Content-Encoding: deflate\r\n"),
                (text.encode("utf-8-sig"), ""), (text.encode("utf-16"), ""), (text.encode(), "Content-Encoding: utf-8\r\n"),
                (gzip.compress(text.encode("utf-8-sig")[:5]) + gzip.compress(text.encode()[2:]), zipped)]
        replies = [Reply(200, *reply) for reply in good] + [
            Reply(200, gzip.compress(b"1" * 2**23), zipped), Reply(200, gzip.compress(b"12")[:-3], zipped),
            Reply(400, gzip.compress(b"no such card"), zipped)]
        self.service.reply = lambda request: replies[int(request.path[1:])]
        self.write(settings={"on_error": "dead_letter", "dead_letter": "dead"})
        self.produce(len(replies))
        self.job.run()
        self.assertEqual([json.loads(record["value"])["right"] for record in self.job.consume("out")], ["Tromsø"] * len(good))
        for letter, reason in zip(self.job.consume("dead"), ["above 1 MiB", "not JSON", "400: no such card"], strict=True):
            self.assertIn(reason, json.dumps(letter))

    def test_a_post_has_the_value_the_headers_and_the_secret(self):
        self.write(url=self.service.url + "/a/:value.id", method="POST", headers=["X-Key: :key"],
                   password={"file": self.job.write_file("token", "open-sesame")})
        (self.job.folder / "token").chmod(0o600)
        self.assertIn("another answer", self.job.check())
        self.assertEqual(self.service.connections, 0)
        self.job.test([to("in", "k", {"id": "x/y"}, 7), out("k", {"left": {"id": "x/y"}, "right": "/a/x%2Fy"}, timestamp_ms=7)])
        (request,) = self.service.requests
        self.assertEqual((request.method, json.loads(request.body)), ("POST", {"id": "x/y"}))
        self.assertIn("X-Key: k", request.head)
        self.assertIn("Authorization: Bearer open-sesame", request.head)

    def test_an_address_that_never_finds_anything_warns(self):
        self.service.reply = lambda request: Reply(404)
        self.write(url=self.service.url + "/wrong/:key?token=hush")
        done = self.job.test([to("in", "k", "1"), out("k", {"left": 1, "right": None})])
        self.assertRegex(done.stdout + done.stderr, r"http://[\d.:]+ has answered each request with 404")
        self.assertNotIn("hush", done.stdout + done.stderr)

    def test_a_record_of_a_timer_has_no_topic(self):
        self.write({"use": "aggregate", "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "1s"}},
                   {"then": {"use": "http_lookup", "from": "ask", "params": {"url": self.service.url + "/:topic"}}})
        self.produce(1)
        self.assertRegex(self.job.run("--close-windows", code=1), ":topic.* null")

    def test_mistakes(self):
        for params, text in (({"concurrency": 1001}, "1 to 1000"), ({"timeout": "0s"}, "at least 1ms"),
                             ({"url": "http://a:b@127.0.0.1/"}, "holds a user or a password")):
            self.write(**params)
            self.assertIn(text, self.job.check(code=2))


class Batches(Case):
    def test_one_bad_record_among_a_thousand(self):
        self.service.reply = lambda request: Reply(400 if request.path == "/617" else 200, f'"{request.path}"',
                                                   delay=int(request.path[1:]) % 3 / 500)
        self.write({"where": "n >= 0"}, settings={"on_error": "dead_letter", "dead_letter": "dead"}, concurrency=20)
        self.produce(1000)
        self.job.run()
        self.assert_results(n for n in range(1000) if n != 617)
        self.assertEqual([letter["key"] for letter in self.job.consume("dead")], ["617"])
        self.assertEqual(len(self.service.requests), 1000)
        self.assertGreater(self.service.most_in_flight, 1)

    def test_tasks_share_connections_and_a_window_loses_nothing(self):
        window = {"columns": ["count(*) AS n"], "window": "tumbling", "size": "100ms"}
        self.write(after={"count": {"use": "aggregate", "from": "ask", "by": "'all'", "params": window}}, concurrency=5)
        self.produce(300, partitions=4)
        self.job.run("--close-windows")
        self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("out")], [100, 100, 100])
        self.assertLessEqual(self.service.connections, 5)

    def test_only_the_failed_requests_are_sent_again(self):
        troubles = {"/2": [Reply(503), Reply(500)], "/5": [None]}
        self.service.reply = lambda request: (troubles.get(request.path) or [Reply(200, f'"{request.path}"')]).pop()
        self.write()
        self.produce(8)
        self.job.run()
        self.assert_results(range(8))
        self.assertEqual([len(self.service.times(f"/{n}")) for n in range(8)], [1, 1, 3, 1, 1, 2, 1, 1])
        first, _, third = self.service.times("/2")
        self.assertGreater(third - first, 0.29)

    def test_retry_after_outlasts_the_timeout_and_the_abort(self):
        troubles = {"/2": [Reply(429, head="Retry-After: 1\r\n")]}
        self.service.reply = lambda request: (troubles.get(request.path) or [Reply(200, f'"{request.path}"')]).pop()
        self.write(concurrency=1, timeout="900ms")
        self.produce(4)
        self.assertIn("429 (Retry-After 1 s)", self.job.run())
        self.assert_results(range(4))
        refused = self.service.times("/2")[0]
        self.assertEqual([request for request in self.service.requests if refused < request.time < refused + 1], [])

    def test_a_refusal_stops_the_run_at_its_record(self):
        self.service.reply = lambda request: Reply(401 if request.path == "/5" else 200, f'"{request.path}"')
        self.write(settings={"on_error": "skip"})
        self.produce(9)
        self.assertRegex(self.job.run(code=1), "(?s)offset.5.*HTTP status 401|HTTP status 401.*offset.5")
        self.assert_results(range(5))
        self.service.reply = lambda request: Reply(200, f'"{request.path}"')
        self.job.run()
        self.assert_results(range(9))


class Slow(Case):
    def test_a_service_that_has_answered_any_connection_may_redirect_for_a_while(self):
        def reply(request):
            return Reply(404) if request.path == "/0" else Reply(307 if len(self.service.times("/1")) <= 6 else 204)
        self.service.reply = reply
        self.write(timeout="20s")
        self.produce(2)
        self.job.run()
        self.assertEqual((len(self.job.consume("out")), len(self.service.times("/1"))), (2, 7))

    def test_a_service_that_answers_one_request_at_a_time_is_not_swamped(self):
        free_at = 0

        def reply(request):
            nonlocal free_at
            free_at = max(free_at, request.time) + 0.05
            return Reply(200, f'"{request.path}"', delay=free_at - request.time)
        self.service.reply = reply
        self.write(timeout="400ms")
        self.produce(40)
        self.assertIn('lower "concurrency" (32)', self.job.run().replace("\\", ""))
        self.assert_results(range(40))
        self.assertLess(len(self.service.requests), 200)

    def test_a_record_that_always_times_out_is_given_up_and_the_speed_returns(self):
        self.service.reply = lambda request: Reply(200, f'"{request.path}"', delay=600 if request.path == "/2" else 0.01)
        self.write(timeout="500ms", max_timeouts=3, concurrency=4, settings={"on_error": "dead_letter", "dead_letter": "dead"})
        self.produce(60)
        self.job.run()
        self.assert_results(n for n in range(60) if n != 2)
        (letter,) = self.job.consume("dead")
        self.assertIn("max_timeouts", json.dumps(letter))
        self.assertGreaterEqual(len(self.service.times("/2")), 3)
        last = [request.time for request in self.service.requests[-20:]]
        self.assertLess(min(later - time for time, later in itertools.pairwise(last)), 0.01)


class Load(Case):
    COUNT = 15_000

    def setUp(self):
        super().setUp()
        self.service.reply = lambda request: Reply(200, f'"{request.path}"', delay=0.05)
        self.write({"where": "n % 10 > 0"}, concurrency=100)
        self.produce(self.COUNT)
        self.passed = [n for n in range(self.COUNT) if n % 10]

    def test_1500_records_a_second_at_50_ms_a_call(self):
        before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        self.job.run()
        rate, after = len(self.passed) / (time.monotonic() - began), resource.getrusage(resource.RUSAGE_CHILDREN)
        cpu_us = (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1e6 / len(self.passed)
        print(f"{rate:.0f} lookups/s, {cpu_us:.0f} us of CPU each, {self.service.connections} connections")
        self.assert_results(self.passed)
        self.assertLessEqual(self.service.most_in_flight, 100)
        if harness.TIME_BOUNDS:
            self.assertGreater(rate, 1500)

    def test_in_order_and_exact_under_kills(self):
        for requests in (150, 1300, 2100, 900, 3000):
            goal = len(self.service.requests) + requests
            run = self.job.start("run", stderr=subprocess.DEVNULL)
            harness.wait_until(lambda goal=goal: len(self.service.requests) >= goal, lambda: "the requests have stopped")
            run.kill()
            run.wait()
        self.job.run()
        self.assert_results(self.passed)
        print(f"{len(self.service.requests) - len(self.passed)} requests were repeated after 5 kills")


if __name__ == "__main__":
    unittest.main()
