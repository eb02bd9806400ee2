#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the ```json blocks in the READMEs of the sink plugins. Each block holds entries of "sinks".

Every block passes `topology check --strict` as it stands. Those of `http` and `sqlite` also run, and with --servers those of the
other databases, on servers that this script starts. A run only replaces the address and the password.
"""
import contextlib
import http.server
import json
import re
import sys
import threading

import harness

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from databases import DATABASES

BLOCK = re.compile(r"^```json\n(.*?)^```$", re.S | re.M)
RECORDS = [{"key": "ann", "value": {"balance": 5, "level": 1}}, {"key": "bob", "value": {"balance": 7, "level": 2}},
           {"key": "ann", "value": {"balance": 8, "level": 3}}, {"key": "bob", "value": None}]
TABLE = "CREATE TABLE accounts (id varchar(9) PRIMARY KEY, balance int, changed timestamp NULL);"


class Service(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append((self.path, self.headers["X-Level"], self.headers["Authorization"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def write(job, name, sink):
    job.write({"application": "example", "sources": {sink["from"]: {"topic": "in"}}, "sinks": {name: sink}})


def check(job, name, sink):
    """The secrets and variables that the example names are made up."""
    for variable in re.findall(r'(?:\$\{|"env": ")(\w+)', json.dumps(sink)):
        job.environment[variable] = "made-up"
    for value in sink["params"].values():
        if isinstance(value, dict) and "file" in value:
            (job.folder / value["file"]).parent.mkdir(exist_ok=True)
            (job.folder / job.write_file(value["file"], "made-up")).chmod(0o600)
    write(job, name, sink)
    job.check("--strict")


def run(job, name, sink, params, records=RECORDS):
    write(job, name, {**sink, "params": {**sink["params"], **params}})
    job.create_topics()
    job.produce("in", records)
    log = job.run()
    assert "level=warn" not in log, log


def run_http(job, name, sink):
    with http.server.HTTPServer(("127.0.0.1", 0), Service) as server:
        server.requests = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        run(job, name, sink, {"url": re.sub(r"^https://[^/]+", f"http://127.0.0.1:{server.server_port}", sink["params"]["url"])})
        server.shutdown()
    expected = [(f"/machines/{key}/alerts", level, "Bearer made-up")
                for key, level in (("ann", "1"), ("bob", "2"), ("ann", "3"), ("bob", None))]
    assert server.requests == expected, server.requests


def run_database(job, name, sink):
    with contextlib.closing(DATABASES[sink["use"]](job.folder, TABLE)) as database:
        run(job, name, sink, database.params())
        rows = database.run("HGETALL accounts" if sink["use"] == "redis" else "SELECT id, balance FROM accounts")
        assert [str(cell) for row in rows for cell in row] == ["ann", "8"], rows


def main():
    runs = {"http": run_http, **dict.fromkeys(DATABASES if "--servers" in sys.argv else ["sqlite"], run_database)}
    checked, ran = 0, 0
    for page in [*sorted(harness.ROOT.glob("operators/outlets/*/README.md")), harness.ROOT / "docs/guides/clickhouse.md"]:
        blocks = BLOCK.findall(page.read_text(encoding="utf-8"))
        assert blocks or not (page.parent / f"{page.parent.name}.c").exists(), f"{page}: a sink plugin needs an example"
        for name, sink in (entry for block in blocks for entry in json.loads(f"{{{block}}}").items()):
            print(f"{page.relative_to(harness.ROOT)}: {name}")
            with harness.Job(environment={"no_proxy": "*"}) as job:
                check(job, name, sink)
                checked += 1
                if sink["use"] in runs:
                    runs[sink["use"]](job, name, sink)
                    ran += 1
    assert ran >= len(runs), f"only {ran} examples ran"
    print(f"{checked} examples pass the check, and {ran} of them ran")


if __name__ == "__main__":
    main()
