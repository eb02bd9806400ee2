# SPDX-License-Identifier: Apache-2.0
"""A test case with a job and a service that speaks HTTP on loopback, in a thread of the test."""
import http.server
import json
import threading
import unittest

import harness


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.case.requests.append(self)
        status, body = self.server.case.answer(self)
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_POST = do_DELETE = do_GET

    def log_message(self, *_):
        pass


def s3_error(status, code):
    return status, f'<?xml version="1.0"?>\n<Error><Code>{code}</Code></Error>'


class TestCase(unittest.TestCase):
    """`self.answer` gives the status and the body for a request, which has `command`, `path`, `headers` and `body`."""

    def setUp(self):
        self.requests = []
        self.answer = lambda _: (200, "")
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.case = self
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}"
        self.job = self.enterContext(harness.Job(environment={"no_proxy": "*"}))

    def write_sink(self, use, params, topic="in", **keys):
        """Writes a job with the sink "out". `url` is a path of the service."""
        sink = {"from": "in", "use": use, "params": {**params, "url": self.url + params.get("url", "")}, **keys}
        if use.startswith("http"):
            sink.setdefault("delivery", "at_least_once")
        self.job.write({"application": "t", "broker": {"membership": "dynamic"}, "sources": {"in": {"topic": topic}},
                        "sinks": {"out": sink}})

    def fill(self, *values, topic="in", **fields):
        self.job.create_topics()
        self.job.produce(topic, [{"key": "k", "value": value, **fields} for value in values])

    def answer_in_turn(self, *answers):
        """Gives these answers, and then the last one for ever."""
        rest = list(answers)
        self.answer = lambda _: rest.pop(0) if len(rest) > 1 else rest[0]
