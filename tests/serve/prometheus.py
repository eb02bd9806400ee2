#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus scrapes two instances that are held behind their input. It shows the lag that `topology lag` does."""
import collections
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import subprocess
import sys
import urllib.parse

sys.dont_write_bytecode = True
from run import BUILD, SCRIPT, Run, expect, free_port  # noqa: E402

UNREAD = (1, 20, 300, 4000)  # of each partition: a sum tells which ones are in it
QUERY = 'leat_lag_records{application="shop",node="orders"} * on (instance) group_left (instance_name) leat_info'


class Shop(Run):
    topology = {"application": "shop", "instance": "a", "broker": {"transaction_timeout": "5m", "session_timeout": "5m"},
                "sources": {"orders": {"topic": "orders"}}, "operators": {"work": {"use": SCRIPT, "from": "orders"}},
                "sinks": {"totals": {"topic": "totals", "from": "work"}}}
    partitions = len(UNREAD)

    def order(self, script, counts):
        self.call("produce", "t.json", "orders", "--format", "json",
                  given="".join((json.dumps({"value": script, "partition": p}) + "\n") * count for p, count in enumerate(counts)))

    def fill(self):
        self.order("pass", [7] * self.partitions)

    def lag(self):
        """Of each instance, as the command tells it."""
        sums = collections.Counter()
        for row in map(json.loads, self.call("lag", "t.json", "--json").splitlines()):
            sums[row["instance"]] += row["end"] if row["lag"] is None else row["lag"]
        return dict(sums)

    @contextlib.contextmanager
    def beside(self, *words):
        with subprocess.Popen(words, cwd=self.folder, env=self.environment, stdout=self.log, stderr=self.log) as process:
            try:
                yield
            finally:
                process.kill()


def ask(port, path):
    """None while the server is not ready."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return json.load(answer) if answer.status == 200 else None


def scraped_lag(port):
    answer = ask(port, "/api/v1/query?" + urllib.parse.urlencode({"query": QUERY}))
    return answer and {one["metric"]["instance_name"]: int(one["value"][1]) for one in answer["data"]["result"]}


def main():
    expect(shutil.which("prometheus"), "prometheus is missing: scripts/setup --tests")
    with Shop() as run, contextlib.ExitStack() as others:
        run.wait(run.status, "the port of a")
        ports = (run.port, free_port())
        others.enter_context(run.beside(BUILD / "topology", "run", "t.json", "--set", "instance=b", "--http", str(ports[1])))
        run.wait(lambda: ask(ports[1], "/status.json"), "the port of b")
        job = {"job_name": "leat", "scrape_interval": "1s", "static_configs": [{"targets": [f"127.0.0.1:{port}" for port in ports]}]}
        pathlib.Path(run.folder, "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}), encoding="utf-8")
        server = free_port()
        others.enter_context(run.beside("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                                        f"--web.listen-address=127.0.0.1:{server}"))
        run.wait(lambda: all([task["state"] for task in ask(port, "/status.json")["tasks"]] == ["running"] * 2 for port in ports)
                 and run.lag() == {"a": 0, "b": 0}, "two tasks each, and all is read")
        gate = pathlib.Path(run.folder, "gate")
        os.mkfifo(gate)  # the operator waits there until it has a reader
        run.order("mark gate", UNREAD)
        told = run.lag()
        expect(sum(told.values()) == sum(UNREAD) and set(told) == {"a", "b"}, f"topology lag tells {told}")
        run.wait(lambda: scraped_lag(server) == told, lambda: f"{told} in Prometheus, which has {scraped_lag(server)}")
        os.open(gate, os.O_RDWR)
        run.wait(lambda: scraped_lag(server) == {"a": 0, "b": 0} == run.lag(), "no lag in both")
        run.kill()
    print(f"Prometheus and topology lag agree: {told}, then 0")


if __name__ == "__main__":
    main()
