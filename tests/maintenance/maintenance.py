#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job runs through the ordinary maintenance of a Kafka cluster. Its results must flow again after each event, and be exact."""
import argparse
import pathlib
import random
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "crash"))
from application import Failure, wait_until
from cluster import Cluster
from job import Job

FLOW_SECONDS = 90


class Events:
    def __init__(self, cluster, job, draw):
        self.cluster, self.job, self.draw = cluster, job, draw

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
        node = self.draw.choice(self.cluster.nodes)
        self.cluster.configure("lines", "min.insync.replicas", "3")
        self.cluster.down(node)
        time.sleep(20)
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


def run(cluster, job, events, draw):
    cluster.up()
    job.begin()
    await_results(job, "the start")
    for event in draw.sample(events, len(events)):
        getattr(Events(cluster, job, draw), event)()
        await_results(job, event)
        job.call("lag")
        job.call("export", f"export-{event}", "--live")
    await_results(job, "the last export")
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
