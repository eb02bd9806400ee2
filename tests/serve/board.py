#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus scrapes two instances, and each query of the Grafana board tells what has happened to the job.

So does the query that docs/operate/kubernetes.md gives to the autoscaler.
"""
import json
import re
import subprocess
import time
import unittest
import urllib.parse

import harness
from prometheus import ask
from run import free_port

BOARD = json.loads((harness.ROOT / "examples/monitoring/leat.grafana.json").read_text(encoding="utf-8"))
WORK = """
import os, time

def process(record, ctx):
    if record.key == "crash":
        os.abort()
    while record.key == "wait":
        time.sleep(0.1)
    ctx.emit(record.value)
"""
JOB = {"application": "shop", "on_error": "dead_letter", "dead_letter": "failed",
       "broker": {"transaction_timeout": "5m", "session_timeout": "5m"},
       "sources": {"orders": {"topic": "orders"}},
       "operators": {"work": {"use": "python", "from": "orders", "params": {"file": "work.py"}},
                     "sums": {"use": "aggregate", "from": "work",
                              "params": {"window": "tumbling", "size": "1s", "grace": "0ms", "columns": "count(*) AS n"}}},
       "sinks": {"totals": {"topic": "totals", "from": "sums"}}}
DELAY_SECONDS = 600


class Board(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.write(JOB)
        self.job.write_file("work.py", WORK)
        self.job.create_topics(partitions=2)
        self.ports, self.server = {name: free_port() for name in "ab"}, free_port()
        for name, port in self.ports.items():
            self.job.start("run", "--set", f"instance={name}", "--http", port)
        targets = [{"targets": [f"127.0.0.1:{port}"], "labels": {"instance": name, "namespace": "default", "pod": name}}
                   for name, port in self.ports.items()]
        self.job.write_file("prometheus.yml", json.dumps(
            {"scrape_configs": [{"job_name": "leat", "scrape_interval": "1s", "static_configs": targets}]}))
        self.job.started.append(subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series", "--log.level=warn",
             f"--web.listen-address=127.0.0.1:{self.server}"], cwd=self.job.folder))

    def query(self, text, legend=""):
        """Returns the values by the names that Grafana would give their series."""
        text = text.replace("$application", "shop").replace("$__rate_interval", "10m")
        try:
            answer = ask(self.server, "/api/v1/query?" + urllib.parse.urlencode({"query": text}))
        except ConnectionError:
            answer = None
        return {re.sub(r"{{(\w+)}}", lambda label, found=series: found["metric"][label[1]], legend): float(series["value"][1])
                for series in (answer["data"]["result"] if answer else [])}

    def shown(self, title):
        (panel,) = [panel for panel in BOARD["panels"] if panel["title"] == title]
        return {name: value for target in panel["targets"]
                for name, value in self.query(target["expr"], target.get("legendFormat", "")).items()}

    def await_panel(self, title, holds):
        harness.wait_until(lambda: (values := self.shown(title)) and holds(values), lambda: f"{title}: {self.shown(title)}")

    def order(self, key, partition, count=1, delay_seconds=DELAY_SECONDS):
        time_ms = int((time.time() - delay_seconds) * 1000)
        self.job.produce("orders", [{"key": key, "value": {}, "partition": partition, "timestamp_ms": time_ms}] * count)

    def test_each_panel_shows_the_job(self):
        def await_shared_tasks():
            harness.wait_until(lambda: self.query('leat_tasks{state="running"}', "{{instance}}") == {"a": 1, "b": 1},
                               lambda: self.shown("Tasks"))

        await_shared_tasks()
        self.order("crash", 0)
        self.await_panel("Dead letters", lambda values: values == {"": 1})
        await_shared_tasks()
        for partition in (0, 1):
            self.order(f"k{partition}", partition, 100)
        self.await_panel("Delay of event time", lambda values: values["sums"] >= DELAY_SECONDS)
        self.order("k0", 0, delay_seconds=2 * DELAY_SECONDS)
        self.await_panel("Records left out", lambda values: values["late"] > 0)
        self.order("wait", 0, 30)
        self.order("wait", 1, 12)
        expected = {
            "Instances ready": lambda values: values == {"": 2},
            "Longest wait": lambda values: values[""] > 1,
            "Crashes": lambda values: values == {"": 3},
            "Dead letters": lambda values: values == {"": 1},
            "State": lambda values: values[""] == self.shown("State by sub-topology")["orders"],
            "Throughput": lambda values: values["orders"] > 0 and values["sums"] > 0,
            "Lag in records": lambda values: values == {"orders": 42},
            "Lag in time": lambda values: values["a"] > 1 and values["b"] > 1,
            "Delay of event time": lambda values: DELAY_SECONDS <= values["sums"] < 2 * DELAY_SECONDS,
            "Latency": lambda values: values["orders"] >= DELAY_SECONDS,
            "Busiest nodes": lambda values: max(values, key=values.get) == "work" and 0.3 < values["work"] <= 1,
            "Time in operators": lambda values: 0.3 < values["a"] <= 1 and 0.3 < values["b"] <= 1,
            "Tasks": lambda values: values["running"] == 2 and values["restoring"] == 0,
            "Records left out": lambda values: values.keys() == {"dead letters", "skipped", "late"} and values["skipped"] == 0,
            "Crashes by node": lambda values: values == {"work": 3},
            "State by sub-topology": lambda values: values["orders"] > 0,
            "Stalled": lambda values: values[""] >= 60,
            "Stalls": lambda values: values["a"] >= 60 and values["b"] >= 60}
        self.assertCountEqual(expected, [panel["title"] for panel in BOARD["panels"]])
        for title, holds in expected.items():
            self.await_panel(title, holds)

        metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", BOARD["templating"]["list"][1]["query"]).groups()
        self.assertEqual(self.query(metric, f"{{{{{label}}}}}"), {"shop": 1})
        page = (harness.ROOT / "docs/operate/kubernetes.md").read_text(encoding="utf-8")
        rule = re.search(r"metricsQuery: >-\n(.*?)```", page, re.S)[1].replace("<<.GroupBy>>", "pod")
        shares = self.query(rule.replace("<<.LabelMatchers>>", 'namespace="default",pod=~"a|b"'), "{{pod}}")
        self.assertTrue(0.3 < shares["a"] <= 1 and 0.3 < shares["b"] <= 1, shares)


if __name__ == "__main__":
    unittest.main()
