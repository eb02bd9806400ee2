#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs with `http_batch` against a service in a thread of the test, and the commands on such a sink."""
import collections
import http.server
import json
import threading
import unittest

import harness

Request = collections.namedtuple("Request", "method path headers body status")


class Service(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status = self.server.statuses.pop(0) if self.server.statuses else 400 if "bad" in body else 200
        self.server.requests.append(Request(self.command, self.path, self.headers, body, status))
        self.send_response(status)
        self.end_headers()

    do_PUT = do_PATCH = do_POST

    def log_message(self, *_):
        pass


class HttpBatch(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Service))
        self.server.requests = self.requests = []
        self.server.statuses = []
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.shutdown)
        self.job = self.enterContext(harness.Job(environment={"no_proxy": "*"}))

    def write(self, path="/in", params=None, **keys):
        sink = {"from": "in", "use": "http_batch", "delivery": "at_least_once", **keys,
                "params": {"url": f"http://127.0.0.1:{self.server.server_port}{path}", **(params or {})}}
        self.job.write({"application": "shop", "broker": {"membership": "dynamic"}, "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": sink}})

    def fill(self, *values):
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": value} for value in values])

    def ids(self):
        return [request.headers["Idempotency-Key"] for request in self.requests]

    def test_a_tombstone_fails_unless_it_is_skipped(self):
        self.write()
        self.fill("1", None, "2")
        self.assertRegex(self.job.run(code=1), 'offset 1.*is a tombstone.*"tombstones": "skip"')
        self.write(params={"tombstones": "skip"})
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual([request.body for request in self.requests], ["1\n2\n"])

    def test_a_body_never_lacks_a_value_that_debezium_left_out(self):
        def record(value, operation="u"):
            return {"key": "k", "value": value,
                    "headers": [{"name": "leat.unchanged", "value": '{"bio":true}'}, {"name": "leat.op", "value": operation}]}

        self.write()
        self.job.create_topics()
        for use, method, sent in ("http_batch", "POST", [2]), ("http", "PUT", [2]), ("http", "PATCH", [1, 2]):
            self.write(params={"method": method}, use=use, on_error="skip")
            self.requests.clear()
            self.job.produce("in", [record({"n": 1}), record({"n": 2, "bio": "set anew"}), record({"n": 3}, "c")])
            self.assertRegex(self.job.run(), 'body would lack .*"bio".*REPLICA IDENTITY FULL')
            self.assertEqual([json.loads(request.body)["n"] for request in self.requests], sent, (use, method))

    def test_a_batch_is_one_request_under_its_id(self):
        self.write("/v1/events:batch/:batch?token=:batch", {"headers": ["X-Batch: leat-:batch"]}, on_error="skip")
        self.fill('{"a":\n1}', None, "1\n2", [2])
        self.assertIn("offset 2", self.job.run())
        (request,), (name,) = self.requests, self.ids()
        self.assertRegex(name, r"^in-0-4-\d{13}$")
        self.assertEqual((request.method, request.path), ("POST", f"/v1/events:batch/{name}?token={name}"))
        self.assertEqual((request.headers["X-Batch"], request.headers["Content-Type"]), (f"leat-{name}", "application/x-ndjson"))
        self.assertEqual(request.body, '{"a": 1}\n[2]\n')

    def test_a_repetition_has_the_same_id_and_records_also_in_the_next_run(self):
        self.write(params={"body": "array", "method": "PUT", "accepted": ["409"]})
        self.fill({"n": 1}, {"n": 2})
        self.server.statuses = [503, 401, 409]
        self.assertIn("HTTP status 401", self.job.run(code=1))
        self.job.produce("in", [{"key": "k", "value": {"n": 3}}])
        self.job.run()
        self.assertEqual([json.loads(request.body) for request in self.requests], [[{"n": 1}, {"n": 2}]] * 3 + [[{"n": 3}]])
        self.assertEqual([name == self.ids()[0] for name in self.ids()], [True, True, True, False])
        self.assertEqual((self.requests[0].method, self.requests[0].headers["Content-Type"]), ("PUT", "application/json"))

    def test_a_rejected_batch_is_halved_under_new_ids(self):
        self.write(on_error="skip")
        self.fill(*({"n": "bad" if n == 5 else n} for n in range(8)))
        self.assertRegex(self.job.run(), "offset 5.*HTTP status 400")
        taken = "".join(request.body for request in self.requests if request.status == 200)
        self.assertEqual([row["n"] for row in harness.objects(taken)], [0, 1, 2, 3, 4, 6, 7])
        self.assertEqual(len(set(self.ids())), len(self.requests))

    def test_a_conflict_of_a_repetition_does_not_give_the_records_new_ids(self):
        """A gateway gives up, and the service is still busy with the first request when the second one comes."""
        self.write()
        self.fill({"n": 1}, {"n": 2})
        self.server.statuses = [504, 409]
        self.job.run()
        self.assertEqual(self.ids(), self.ids()[:1] * 3)

    def test_a_conflict_is_a_rejection_at_the_first_try_or_if_it_is_listed(self):
        for params, statuses in ({}, [409]), ({"rejected": ["409"]}, [504, 409]):
            self.write(params=params, on_error="skip")
            self.fill({"n": 1})
            self.server.statuses = statuses
            self.assertRegex(self.job.run(), r"offset \d.*HTTP status 409")
            self.assertEqual(self.requests[-1].status, 409)

    def test_reset_closes_the_intent_of_one_sink(self):
        self.write()
        self.fill({"n": 1}, {"n": 2})
        self.job.run()
        self.job.produce("in", [{"key": "k", "value": {"n": 3}}])
        self.server.statuses = [401]
        self.job.run(code=1)
        self.job.call("reset", "--to", "beginning", "--execute")
        self.assertIn("2 records will be read again", self.job.call("reset", "--sink", "out", "--to", "beginning").stdout)
        self.assertEqual(json.loads(self.job.call("lag", "--json").stdout.splitlines()[-1])["committed"], 2)
        self.job.call("reset", "--sink", "out", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual([row["n"] for row in harness.objects(self.requests[-1].body)], [1, 2, 3])
        self.assertEqual(len(set(self.ids())), 3)

    def test_reset_refuses_other_sinks(self):
        self.job.write({"application": "shop", "sources": {"in": {"topic": "in"}}, "sinks": {
            "copy": {"from": "in", "topic": "copy"},
            "rows": {"from": "in", "use": "sqlite", "params": {"file": "shop.db", "write": "INSERT INTO t VALUES (:key)"}}}})
        for name, text in ("rows", "in its database"), ("copy", "writes a topic"), ("other", "no sink"):
            self.assertIn(text, self.job.call("reset", "--sink", name, "--to", "end", "--execute", code=2).stderr)

    def test_commit_has_the_defaults_of_the_plugin(self):
        self.write(commit={"interval": "100ms"})
        self.assertIn("under intents, after 100ms, 10000 records or 4MiB", self.job.call("describe").stdout)

    def test_it_needs_at_least_once(self):
        for delivery in "at_most_once", "exactly_once":
            self.write(delivery=delivery)
            self.assertIn('set "delivery" to "at_least_once"', self.job.call("check", code=2).stderr)
        for name, exact in ("http_batch", False), ("files", True):
            self.assertIs(json.loads(self.job.execute("operators", name, "--json").stdout)["exactly_once"], exact)

    def test_a_misspelled_id_is_refused(self):
        """A service that gets the same id each time drops all batches but the first."""
        for path, header in ("/?token=leat:batch", ""), ("/?token=:batchid", ""), ("/{batch}", ""), ("/", "v1:batch"):
            self.write(path, {"headers": [f"X-Batch: {header}"]})
            self.assertIn("would be sent as it stands", self.job.check(code=2), (path, header))
        self.write("/events:batch?token=leat-:batch&since=12:30&q=a:b", {"headers": ["X-Batch::batch", "Origin: https://shop"]})
        self.assertNotIn("level=warn", self.job.check())


if __name__ == "__main__":
    unittest.main()
