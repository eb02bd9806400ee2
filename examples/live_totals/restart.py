#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""usage: restart.py CSV

Feeds a file to three instances, and restarts them one by one while a reader asks any of them for the totals. The exit code
is 0 if no read failed, each total was a committed result, and the last totals have all rows of the file.
"""
import contextlib
import csv
import json
import random
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

FILE = "topology.json"
PATIENCE_SECONDS = 120
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def topology(command: str, *words: str, given: str = "") -> str:
    return subprocess.run(["topology", command, FILE, *words], input=given, stdout=subprocess.PIPE, text=True, check=True).stdout


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.05)
    sys.exit(f"waited in vain for {what}; see a.log, b.log and c.log")


class Instance:
    def __init__(self, name: str) -> None:
        self.name = name
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.port = probe.getsockname()[1]
        self.start()

    def start(self) -> None:
        with open(f"{self.name}.log", "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(["topology", "run", FILE, "--set", f"instance={self.name}", "--http", str(self.port)],
                                            stderr=log)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def get(self, path: str) -> bytes:
        """Any status but 200 raises an OSError."""
        with HTTP.open(f"http://127.0.0.1:{self.port}{path}", timeout=PATIENCE_SECONDS) as answer:
            return bytes(answer.read())

    def wait_until_ready(self) -> None:
        wait_until(lambda: self.get("/ready"), f"instance {self.name}")

    def totals(self) -> dict[str, Any]:
        return {row["key"]: row["value"] for row in json.loads(self.get("/state/totals?limit=1000"))["rows"]}


class Reader(threading.Thread):
    """It has a load balancer's list of instances: one leaves the list before it stops, and returns when it is ready."""

    def __init__(self, instances: list[Instance]) -> None:
        super().__init__(daemon=True)
        self.instances = list(instances)
        self.lock = threading.Lock()
        self.ends = threading.Event()
        self.answers: list[Any] = []
        self.errors: list[str] = []

    def run(self) -> None:
        while not self.ends.wait(0.005):
            with self.lock:
                instance = random.choice(self.instances)
                try:
                    self.answers.append(json.loads(instance.get("/state/totals?limit=1000")))
                except OSError as error:
                    self.errors.append(f"{instance.name}: {error}")

    @contextlib.contextmanager
    def without(self, instance: Instance) -> Iterator[None]:
        with self.lock:
            self.instances.remove(instance)
        yield
        with self.lock:
            self.instances.append(instance)


def feed_and_restart(instances: list[Instance], reader: Reader, rows: list[dict[str, str]]) -> None:
    """A part of the rows comes before, during and after each restart."""
    parts = 3 * len(instances)
    slices = (rows[len(rows) * i // parts:len(rows) * (i + 1) // parts] for i in range(parts))

    def feed() -> None:
        lines = [json.dumps({"net": row["net"], "mag": float(row["mag"]) if row["mag"] else None}) + "\n" for row in next(slices)]
        topology("produce", "quakes", given="".join(lines))
        time.sleep(0.2)

    for instance in instances:
        feed()
        with reader.without(instance):
            instance.stop()
            feed()
            instance.start()
            instance.wait_until_ready()
        print(f"restarted {instance.name}")
        feed()


def judge(reader: Reader) -> bool:
    results = [line.split("\t") for line in topology("consume", "totals", "--until-end", "--format", "key-value").splitlines()]
    committed = {(key, json.dumps(json.loads(value))) for key, value in results}
    seen = {(row["key"], json.dumps(row["value"])) for answer in reader.answers for row in answer["rows"]}
    oldest_ms = max(part["age_ms"] for answer in reader.answers for part in answer["partitions"])
    print(f"errors: {len(reader.errors)}", *reader.errors[:5], sep="\n")
    print(f"totals that were never committed: {len(seen - committed)}")
    print(f"reads: {len(reader.answers)}, with {len(seen)} different totals, at most {oldest_ms} ms old")
    return not reader.errors and seen <= committed


def main(path: str) -> int:
    with open(path, newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    with contextlib.ExitStack() as stack:
        instances = []
        for name in "abc":
            instances.append(Instance(name))
            stack.callback(instances[-1].stop)
            instances[-1].wait_until_ready()

        def count(instance: Instance) -> int:
            return sum(int(total["quakes"]) for total in instance.totals().values())

        expected = count(instances[0]) + len(rows)
        reader = Reader(instances)
        reader.start()
        feed_and_restart(instances, reader, rows)
        wait_until(lambda: all(count(instance) == expected for instance in instances), f"{expected} earthquakes")
        reader.ends.set()
        reader.join()
        for net, total in instances[0].totals().items():
            print(net, total["quakes"], total["strongest"])
    return 0 if judge(reader) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
