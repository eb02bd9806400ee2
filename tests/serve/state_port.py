# SPDX-License-Identifier: Apache-2.0
"""Instances of a job with `queries`, and a client for their ports."""
import base64
import http.client
import json
import select
import urllib.parse

import harness
from run import free_port

TOKEN = "sixteen-bytes-or-more"
READABLE = str(harness.BUILD / "tests/engine_operators/readable.so")


def topology(operators, **keys):
    """Each operator reads the topic "in", unless it says otherwise, and all can be read."""
    operators = {name: {"from": "in", **node} for name, node in operators.items()}
    return {"application": "t", "instance": "a", "http": 8080, "commit": {"interval": "10ms"},
            "queries": {"nodes": list(operators), "token": {"env": "TOKEN"}}, "sources": {"in": {"topic": "in"}},
            "operators": operators, "sinks": {"out": {"topic": "out", "from": list(operators)}}, **keys}


def new_job(operators, partitions, **keys):
    job = harness.Job(topology(operators, **keys), environment={"TOKEN": TOKEN})
    job.create_topics(partitions=partitions)
    return job


def bytes_of(row, name):
    """The key or value of a record, or the key of a row."""
    if name + "_base64" in row:
        return base64.b64decode(row[name + "_base64"])
    return None if row[name] is None else row[name].encode()


class Port:
    """One connection, which is kept open."""

    def __init__(self, port):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=harness.HANG_SECONDS)
        self.headers = self.text = None

    def ask(self, target, token=TOKEN, **headers):
        """Returns the status and the body, parsed if it is JSON. The status is None if the port does not answer."""
        # The port closes a connection that has been idle, which the client sees only when it is used again.
        if self.connection.sock is not None and select.select([self.connection.sock], [], [], 0)[0]:
            self.connection.close()
        try:
            self.connection.request("GET", target, headers={**({"Authorization": f"Bearer {token}"} if token else {}), **headers})
            answer = self.connection.getresponse()
            self.headers, self.text = answer.headers, answer.read().decode()
        except (ConnectionError, http.client.HTTPException):
            self.connection.close()
            return None, None
        return answer.status, json.loads(self.text) if self.headers["Content-Type"] == "application/json" else self.text

    def get(self, node, **parameters):
        return self.ask(f"/state/{node}?{urllib.parse.urlencode(parameters)}")

    def rows(self, node, **parameters):
        """The keys and values of one page; None unless the status is 200."""
        status, body = self.get(node, **parameters)
        return [(bytes_of(row, "key"), row.get("value")) for row in body["rows"]] if status == 200 else None

    def pages(self, node, query=""):
        """Follows `next` to the last page."""
        start = ""
        while start is not None:
            status, body = self.ask(f"/state/{node}?{query}&from={start}")
            assert status == 200, body
            yield body["rows"]
            start = body["next"]


class Instance(Port):
    """It has a state directory of its own, as on another machine."""

    def __init__(self, job, name="a"):
        self.job, self.name, self.port = job, name, free_port()
        self.words = ["--set", f"instance={name}", "--set", f"state.directory=state-{name}"]
        super().__init__(self.port)
        self.start()

    def start(self):
        with open(self.job.folder / f"{self.name}.log", "a", encoding="utf-8") as log:
            self.process = self.job.start("run", "--http", self.port, "--log-level", "debug", *self.words, stderr=log)

    def log(self):
        return (self.job.folder / f"{self.name}.log").read_text(errors="replace")

    def wait(self, condition):
        def holds():
            assert self.process.poll() is None, self.log()
            return condition()
        harness.wait_until(holds, lambda: f"{self.text}\n{self.log()}")

    def stop(self):
        self.connection.close()
        self.process.terminate()
        assert self.process.wait(harness.HANG_SECONDS) == 0, self.log()
