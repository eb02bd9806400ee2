#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job goes from one worker to three instances and back, under kills, while the producer goes on.

LEAT_TEST_KAFKA names the broker; without it the job uses the embedded one. Whenever one instance is left, its records must
bypass the repartitions again. At the end, each order must have its number, and each window its count.
"""
import argparse
import collections
import json
import os
import random
import socket
import subprocess
import threading
import time
import urllib.request
import uuid

import harness

CUSTOMERS = 20
WINDOW_MS = 1000


class Shop(harness.Job):
    def __init__(self, address):
        self.name = name = f"shop-{uuid.uuid4().hex[:8]}"
        place = {"kind": "kafka", "properties": {"bootstrap.servers": address}} if address else {"directory": "data"}
        super().__init__({
            "application": name, "broker": place,
            "sources": {"orders": {"topic": f"{name}.orders", "timestamp": "time"}},
            "operators": {
                "visits": {"use": str(harness.BUILD / "tests" / "live_operators" / "visits.so"), "from": "orders",
                           "by": "customer"},
                "sales": {"use": "aggregate", "from": "visits", "by": "product % 7",
                          "params": {"window": "tumbling", "size": WINDOW_MS, "columns": ["count(*) AS n"]}}},
            "sinks": {"numbered": {"topic": f"{name}.numbered", "from": "visits"},
                      "windows": {"topic": f"{name}.windows", "from": "sales"}}})
        self.instances, self.ports, self.orders, self.ending = {}, {}, [], threading.Event()

    def log(self):
        return "".join(path.read_text()[-4000:] for path in self.folder.glob("*.log"))

    def start_instance(self, name):
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.ports[name] = unused.getsockname()[1]
        with open(self.folder / f"{name}.log", "ab") as log:
            self.instances[name] = self.start("run", "--set", f"instance={name}", "--http", self.ports[name], stderr=log)

    def kill(self, name):
        process = self.instances.pop(name)
        assert process.poll() is None, self.log()
        process.kill()
        process.wait()

    def status(self, name):
        assert self.instances[name].poll() is None, self.log()
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[name]}/status.json", timeout=10) as answer:
                return json.load(answer)
        except OSError:
            return {"bypass": None, "records_written": 0}

    def await_results(self, bypass):
        """Waits until each instance has written more, in the given way."""
        for name in self.instances:
            harness.wait_until(lambda name=name: self.status(name)["bypass"] is bypass, self.log)
            least = self.status(name)["records_written"] + 100
            harness.wait_until(lambda name=name, least=least: self.status(name)["records_written"] > least, self.log)

    def keep_producing(self, draw):
        """The field `product` numbers the orders. One writer keeps all partitions in order of time."""
        writer = self.start("produce", f"{self.name}.orders", "--format", "json", stdin=subprocess.PIPE, text=True, bufsize=1,
                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        start_ms = int(time.time() - 86400) * 1000
        while not self.ending.wait(0.002):
            number = len(self.orders)
            order = {"customer": draw.randrange(CUSTOMERS), "product": number, "cents": 1, "time": start_ms + 3 * number}
            writer.stdin.write(harness.json_lines([{"key": str(number), "value": harness.text_of(order)}]))
            self.orders.append(order)
        writer.stdin.close()
        writer.wait()


def scale(job, draw):
    """Each phase has a kill and a restart. The further instances leave by a kill too."""
    for others in "bc", "":
        for name in others:
            job.start_instance(name)
        for name in set(job.instances) - {"a", *others}:
            job.kill(name)
        job.await_results(bypass=not others)
        time.sleep(draw.random())
        victim = draw.choice(sorted(job.instances))
        job.kill(victim)
        job.start_instance(victim)
        job.await_results(bypass=not others)


def compare(job):
    counts, numbered, windows = collections.Counter(), [], collections.Counter()
    for order in job.orders:
        counts[order["customer"]] += 1
        numbered.append((order["product"], counts[order["customer"]]))
        windows[str(order["product"] % 7), order["time"] // WINDOW_MS * WINDOW_MS] += 1
    values = [json.loads(record["value"]) for record in job.consume(f"{job.name}.numbered")]
    assert sorted((value["product"], value["number"]) for value in values) == numbered, job.log()
    rows = [(record["key"], json.loads(record["value"])) for record in job.consume(f"{job.name}.windows")]
    assert sorted(((key, row["window_start"]), row["n"]) for key, row in rows) == sorted(windows.items()), job.log()
    print(f"{len(numbered)} orders and {len(windows)} windows are exact")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=2)
    options = parser.parse_args()
    draw = random.Random(options.seed)
    with Shop(os.environ.get("LEAT_TEST_KAFKA")) as job:
        job.create_topics("--set", "retention.ms=-1", partitions=3)
        producer = threading.Thread(target=job.keep_producing, args=[random.Random(options.seed)])
        producer.start()
        try:
            job.start_instance("a")
            job.await_results(bypass=True)
            for _ in range(options.rounds):
                scale(job, draw)
        finally:
            job.ending.set()
            producer.join()
        job.kill("a")
        job.run("--set", "instance=a", "--close-windows")
        compare(job)


if __name__ == "__main__":
    main()
