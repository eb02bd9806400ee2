# SPDX-License-Identifier: Apache-2.0
"""A real run on the embedded broker, with its port, for the tests of this folder."""
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("LEAT_BUILD", ROOT / "build" / "dev")).resolve()
SCRIPT = str(BUILD / "tests/engine_operators/script.so")
MARKUP = "<img src=x onerror=alert(1)>"
TOPOLOGY = {
    "application": "shop", "instance": "a", "on_error": "skip",
    "sources": {"orders": {"topic": "orders", "timestamp": "at", "max_ahead": 0}},
    "operators": {"product": {"use": "extract", "from": "orders", "params": {"key": "product"}},
                  "total": {"use": "aggregate", "from": "by_product", "params": {"function": "count"}}},
    "repartitions": {"by_product": {"from": "product", "partitions": 2}},
    "sinks": {"totals": {"topic": "totals", "from": "total"}}}


def expect(condition, text):
    if not condition:
        raise SystemExit(text)


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Run:
    """A shop whose orders are counted; two of them have markup for a date."""
    topology = TOPOLOGY
    partitions = 2

    def __init__(self, *options, terminal=None, environment=()):
        self.folder = tempfile.mkdtemp(prefix="leat-serve.")
        self.port = free_port()
        given = dict(os.environ, LEAT_OPERATOR_PATH=str(BUILD / "operators"), **dict(environment))
        self.environment = {name: value for name, value in given.items() if value is not None}
        (pathlib.Path(self.folder) / "t.json").write_text(json.dumps(self.topology), encoding="utf-8")
        for topic in ("orders", "totals"):
            self.call("topics", "t.json", "create", topic, "--partitions", str(self.partitions))
        self.fill()
        self.log = open(pathlib.Path(self.folder) / "log", "w+", encoding="utf-8")
        self.start(*options, terminal=terminal)

    def start(self, *options, terminal=None):
        self.process = subprocess.Popen(
            [BUILD / "topology", "run", "t.json", "--http", str(self.port), *options], cwd=self.folder,
            env=self.environment, stdout=self.log,
            stderr=self.log if terminal is None else terminal)

    def fill(self):
        """What is there before the run."""
        self.produce([{"product": f"p{i % 7}", "at": int(time.time() * 1000)} for i in range(1000)])
        self.produce([{"product": "p", "at": MARKUP}] * 2)

    def call(self, *words, given=""):
        return subprocess.run([BUILD / "topology", *words], cwd=self.folder, env=self.environment, input=given,
                              text=True, check=True, stdout=subprocess.PIPE).stdout

    def produce(self, values):
        self.call("produce", "t.json", "orders", given="".join(json.dumps(value) + "\n" for value in values))

    def ask(self, path, method="GET", **headers):
        """Status, headers, body."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        connection.request(method, path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read().decode()

    def status(self):
        return json.loads(self.ask("/status.json")[2])

    def wait(self, condition, what, seconds=60):
        """Until condition(), which may fail to connect, holds. `what` is a text, or a function that makes one."""
        end = time.monotonic() + seconds
        while True:
            try:
                if condition():
                    return
            except ConnectionError:
                pass
            if self.process.poll() is not None or time.monotonic() > end:
                self.log.seek(0)
                raise SystemExit(f"never seen: {what() if callable(what) else what}\n{self.log.read()}")
            time.sleep(0.05)

    def wait_read(self):
        self.wait(lambda: self.status()["skipped"] == 2 and self.status()["nodes"][0]["records_in"] == 1002,
                  "all records read")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:  # it may be held, and would not stop
            self.kill()
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(30)
        self.log.close()
        shutil.rmtree(self.folder, ignore_errors=True)
