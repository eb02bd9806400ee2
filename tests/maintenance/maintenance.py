#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job runs through the ordinary maintenance of a Kafka cluster. Its results must flow again after each event, and be exact."""
import argparse
import json
import pathlib
import random
import re
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "crash"))
from application import Failure, expect, wait_until
from cluster import Cluster
from job import Job
from status import FLOW_SECONDS, Sampler


class Events:
    def __init__(self, cluster, job, sampler, draw):
        self.cluster, self.job, self.sampler, self.draw = cluster, job, sampler, draw

    def rolling_restart(self):
        for node in self.cluster.nodes:
            self.cluster.restart(node)

    def election(self):
        self.cluster.restart(self.draw.choice(self.cluster.nodes))
        self.cluster.elect_preferred_leaders()

    def reassignment(self):
        self.cluster.rotate_replicas()

    def new_address(self):
        self.cluster.move_node(self.draw.choice(self.cluster.nodes))
        self.cluster.elect_preferred_leaders()

    def renewed_certificate(self):
        self.cluster.renew_certificate(self.draw.choice(self.cluster.nodes))
        self.cluster.elect_preferred_leaders()

    def added_partitions(self):
        self.cluster.add_partition("orders")
        self.cluster.add_partition("lines")

    def too_few_replicas(self):
        """Results stop for so long that the status must say why."""
        node = self.draw.choice(self.cluster.nodes)
        self.cluster.configure("lines", "min.insync.replicas", "3")
        self.cluster.down(node)
        wait_until(lambda: self.sampler.dry_seconds() > FLOW_SECONDS + 5, 2 * FLOW_SECONDS, "results stop")
        cause = r"topic lines partition \d takes no records .*Not enough in-sync replicas"
        for name, status in self.sampler.statuses():
            log = (self.job.folder / f"{name}.log").read_text()
            expect(status["stalled_ms"] > 0 and re.search(cause, status["summary"]), f"{name}: {status['summary']}")
            expect(re.search(f"stalled for .*{cause}", log), f"the log of {name} does not name the stall")
        for _ in range(8):  # A new client may try the missing node first.
            checked = self.job.call("check", "--online", code=1)
            expect(re.search(cause, checked.stderr), checked.stderr)
        self.cluster.up()
        self.cluster.configure("lines", "min.insync.replicas", "2")

    def foreign_consumer(self):
        subprocess.run(["timeout", "20", "kcat", "-b", self.cluster.address, "-G", "shop", "lines"],
                       capture_output=True, check=False)


EVENTS = [name for name in vars(Events) if not name.startswith("_")]


def await_results(job, what):
    """Waits for the windows of orders that are placed from now on."""
    began = time.time()

    def flows():
        time.sleep(0.5)
        return job.newest_window_ms() > 1000 * began + 1000
    wait_until(flows, FLOW_SECONDS, f"results after {what}")
    print(f"{what}: results after {time.time() - began:.0f} s", flush=True)


def expect_lag(job):
    rows = [json.loads(line) for line in job.call("lag", "--json").stdout.splitlines()]
    orders = [row for row in rows if row["topic"] == "orders"]
    expect(len(orders) >= 3 and all(row["committed"] and row["lag"] is not None for row in orders[:3]), f"lag says {orders}")


def run(cluster, job, events, draw):
    cluster.up()
    job.begin()
    await_results(job, "the start")
    with Sampler(job) as sampler:
        for event in draw.sample(events, len(events)):
            getattr(Events(cluster, job, sampler, draw), event)()
            await_results(job, event)
            expect_lag(job)
            job.call("export", f"export-{event}", "--live")
            sampler.check()
        await_results(job, "the last export")
        wait_until(lambda: not any(status["stalled_ms"] for _, status in sampler.statuses()), 30, "no instance is stalled")
    sampler.check()
    print(f"{sampler.count} samples of the status")
    print(f"{job.compare_rows()} rows are exact")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--event", choices=EVENTS, action="append", help="all of them by default")
    options = parser.parse_args()
    cluster = Cluster()
    try:
        with Job(cluster) as job:
            try:
                run(cluster, job, options.event or EVENTS, random.Random(options.seed))
            except (Failure, AssertionError) as failure:
                for log in sorted(job.folder.glob("*.log")):
                    print(f"---- {log.name}", *log.read_text().splitlines()[-40:], sep="\n")
                print(f"FAILED: {failure}")
                return 1
    finally:
        cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())
