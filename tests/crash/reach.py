#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Proves the sinks without transactions on a real server, which scripts/servers starts.

    tests/crash/reach.py opensearch|elasticsearch|hbase|seaweedfs [--broker local|kafka] [--only PART,...] [--rounds N] [--seed S]

tables    The cases that the gate runs against the mock.
pages     The example in the sink's README, and for a search engine examples/archive.
service   An alias that rolls over, closed indices, ingest pipelines and signatures.
faults    Two instances write while each fault meets a request, `rounds` times: kills, lost answers, requests that arrive after
          their successors, and an instance that is suspended beyond its session. Then keys move to added partitions, and the
          topic is recreated. After each step the server must hold what a batch computation gives, and each failed record must
          have a dead letter.
control   The same with offsets as versions and names, which must end wrong once keys have moved. Else the faults prove nothing.

The embedded broker cannot add partitions, so there the topic has them from the start, without records.
"""
import argparse
import collections
import contextlib
import json
import os
import queue
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
import zlib

sys.dont_write_bytecode = True
from application import ROOT, Application, Failure, Kafka, build_directory, expect, wait_until
from partitions import add_partitions
from reach_destinations import DESTINATIONS, SearchEngine
from reach_proxy import Proxy

sys.path += [str(ROOT / "tests" / "support"), str(ROOT / "tests" / "examples")]
import harness
import reach_services
import sink_examples

KEYS = [*(f"k{number}" for number in range(26)), "schema", "ab*", "../é", 'a"}}\n']
TEXTS = ["plain", "../up", "a\n{}"]
FAULTS = ("kill_before", "kill_after", "late_request", "lost_answer", "suspend")
FEW, MANY = 2, 5  # partitions
WAIT_S = 180  # It only ends a hang.


class Wrong(Failure):
    """The server holds something else than the batch computation gives."""


class Trial:
    """An application with two instances, each behind a proxy of its own."""

    def __init__(self, options, destination, kafka, control):
        self.options, self.destination, self.kafka = options, destination, kafka
        self.dice = random.Random(options.seed)
        use = str(build_directory() / "tests" / "crash_operators" / "by_offset.so") if control else destination.plugin
        self.application = Application({
            "broker": {"kind": "local", "directory": "data", "session_timeout": "3s",
                       "properties": {"security.protocol": "PLAINTEXT", "topic.metadata.refresh.interval.ms": "1000"}
                       if kafka else {}},
            "on_error": "dead_letter",
            "sinks": {name: {"from": "in", "use": use, "params": params, "commit": {"interval": "100ms", "records": 25}}
                      for name, params in destination.sinks(destination.url).items()},
        }, kafka.spec if kafka else "local", "reach")
        self.source, self.dead, self.probe = map(self.application.topic, ("in", "dead", "probe"))
        self.application.config.update(sources={"in": {"topic": self.source}}, dead_letter=self.dead)
        self.application.write()
        self.proxies = {name: Proxy(destination.url, lambda forward, name=name: self.intercept(name, forward)) for name in "ab"}
        self.running, self.records, self.failed, self.partitions = {}, [], set(), FEW
        self.armed, self.struck, self.held = queue.Queue(), threading.Event(), []
        self.lock = threading.Lock()  # It keeps others from seeing an instance while it is killed.
        self.done = collections.Counter()

    def close(self, keep):
        self.application.close(keep)
        for proxy in self.proxies.values():
            proxy.close()

    def feed(self, count=120):
        """A value has one of three further fields, which HBase must keep beside those of earlier values."""
        lines = []
        for number in range(len(self.records), len(self.records) + count):
            key, kind = self.dice.choice(KEYS), self.dice.random()
            value = {"n": number, "text": self.dice.choice(TEXTS), self.dice.choice("xyz"): number}
            value = None if kind < 0.1 else self.destination.failing if kind < 0.12 else value
            self.records.append((key, value))
            if value == self.destination.failing:
                self.failed.add(str(number))
            lines.append(json.dumps({"key": key, "value": value and json.dumps(value, indent=0),
                                     "partition": zlib.crc32(key.encode()) % self.partitions,
                                     "headers": [{"name": "number", "value": str(number)}]}))
        self.application.run_command("produce", self.source, "--format", "json", text="\n".join(lines), seconds=WAIT_S)

    def start_absent(self):
        for name, proxy in self.proxies.items():
            words = [word for sink, params in self.destination.sinks(proxy.url).items()
                     for word in ("--set", f"sinks.{sink}.params.url={params['url']}")]
            with self.lock:
                if name not in self.running:
                    self.running[name] = self.application.start(name, *words)

    def check_alive(self):
        with self.lock:
            for instance in self.running.values():
                expect(instance.alive(), f"instance {instance.name} ended by itself:\n{instance.tail()}")

    def lag(self):
        time.sleep(0.2)  # It is polled, and each call is a process.
        return harness.objects(self.application.run_command("lag", "--json", seconds=WAIT_S))

    def catch_up(self):
        def is_done():
            self.check_alive()
            rows = self.lag()
            return rows and all(row["lag"] == 0 or row["end"] == 0 for row in rows)
        wait_until(is_done, WAIT_S, "the sinks have no lag")

    # ---- Faults ----

    def intercept(self, name, forward):
        """Runs in a thread of the instance's proxy."""
        try:
            fault = self.armed.get_nowait()
        except queue.Empty:
            return False
        if fault in ("kill_after", "lost_answer"):
            forward()
        if fault in ("late_request", "suspend"):
            self.held.append(forward)
        with self.lock:
            if fault == "suspend":
                self.suspend(self.running[name])
            elif fault != "lost_answer":
                self.running.pop(name).kill()
        self.struck.set()
        return True

    def suspend(self, instance):
        """It must not hold the lock of the embedded broker meanwhile, which a write to the broker shows."""
        while True:
            instance.stop()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.application.run_command("produce", self.probe, text="x", seconds=5)
                return
            instance.resume()
            time.sleep(0.05)

    def strike(self, fault):
        """A request that is held arrives when later records of its keys are written, and a suspended instance wakes up then."""
        self.struck.clear()
        self.armed.put(fault)
        self.feed()
        self.start_absent()
        wait_until(lambda: self.check_alive() or self.struck.is_set(), WAIT_S, f"a write meets {fault}")
        self.feed()
        self.start_absent()
        self.catch_up()
        self.done[fault] += 1
        while self.held:
            status, body = self.held.pop()()
            expect(status < 300 or status == 412, f"the late request got {status}: {body[:300]}")
        for instance in self.running.values():
            instance.resume()

    # ---- The proof ----

    def compare(self, stage):
        found = self.destination.found()
        for sink, rows in self.destination.right(self.records).items():
            right, there = (collections.Counter(json.dumps(row, sort_keys=True) for row in side) for side in (rows, found[sink]))
            missing, more = right - there, there - right
            if missing or more:
                raise Wrong(f"after {stage}, {sink} lacks {missing.total()} of {len(rows)} and has {more.total()} too many, "
                            f"such as {list(missing)[:1]} and {list(more)[:1]}")
        letters = harness.objects(self.application.run_command("consume", self.dead, "--until-end", "--format", "json"))
        numbers = {header["value"] for letter in letters for header in letter["headers"] if header["name"] == "number"}
        expect(numbers == self.failed, f"after {stage}, dead letters and failed records differ in {numbers ^ self.failed}")

    def stop(self):
        while self.running:
            self.running.popitem()[1].terminate(WAIT_S)

    def run(self):
        self.application.run_command("topics", "create", self.dead, self.probe, "--partitions", "1")
        self.application.create_topic(self.source, FEW if self.kafka else MANY)
        for fault in FAULTS * self.options.rounds:
            self.strike(fault)
            self.compare(fault)  # The next records would cover a wrong value.

        if self.kafka:
            add_partitions(self.kafka.spec.removeprefix("kafka:"), self.source, MANY)
        self.partitions = MANY
        self.strike("late_request")
        self.compare("added partitions")

        self.stop()
        self.application.run_command("topics", "delete", self.source)
        self.application.create_topic(self.source, FEW)
        self.partitions = FEW
        self.strike("kill_after")
        self.stop()
        self.compare("a recreated topic")
        self.application.check_sanitizers()
        faults = ", ".join(f"{count} {name.replace('_', ' ')}" for name, count in self.done.items())
        return f"{len(self.records)} records exact after {faults}, added partitions and a recreated topic"


# ---- Parts ----

def tables(_options, kind, url, _kafka):
    done = subprocess.run([build_directory() / "tests" / f"test_{kind.plugin}", "--filter", f"{kind.suite}/*", "--jobs", "1"],
                          env={**os.environ, kind.variable: url}, capture_output=True, text=True, check=False)
    expect(done.returncode == 0 and "Tested: 0 " not in done.stderr, done.stderr)
    return "the tables hold"


def pages(_options, kind, url, _kafka):
    page = (ROOT / "operators" / "outlets" / kind.plugin / "README.md").read_text(encoding="utf-8")
    name, sink = next(iter(json.loads(f"{{{sink_examples.BLOCK.search(page)[1]}}}").items()))
    destination, values = kind(url), [{"country": "NZ"}, {"country": "NZ", "city": "Napier"}]
    with harness.Job() as job:
        sink_examples.check(job, name, sink)
        sink_examples.run(job, name, sink, destination.page(), [{"key": "ann", "value": value} for value in values])
    found = destination.on_page()
    expect(found == (values if kind.plugin == "files" else values[1:]), f"the example of the README wrote {found}")
    if kind is SearchEngine:
        subprocess.run([ROOT / "tests" / "examples" / "archive.py", "--whole"], env={**os.environ, "SEARCH_URL": url}, check=True)
    return "the pages run"


def service(options, _kind, url, _kafka):
    cases = reach_services.CASES[options.server]
    for case in cases:
        case(url)
    return ", ".join(case.__name__ for case in cases)


def faults(options, kind, url, kafka, control=False):
    trial, keep = Trial(options, kind(url), kafka, control), True
    try:
        text = trial.run()
        expect(not control, "the control has ended right")
        keep = False
        return text
    except Wrong as wrong:
        keep = not control or not str(wrong).startswith(("after added partitions", "after a recreated topic"))
        if keep:
            raise
        return f"the control is wrong {str(wrong).split(', such as')[0]}"
    finally:
        trial.close(keep)
        if keep:
            print(f"reach: --seed {options.seed} failed; everything is left in {trial.application.directory}", file=sys.stderr)


def control(options, kind, url, kafka):
    os.environ["LEAT_WRAPPED"] = str(build_directory() / "operators" / f"{kind.plugin}.so")
    return faults(argparse.Namespace(seed=options.seed, rounds=1), kind, url, kafka, control=True)


PARTS = {part.__name__: part for part in (tables, pages, service, faults, control)}


@contextlib.contextmanager
def server(name):
    """Its ports lie below those of Kafka, and below the defaults of scripts/servers."""
    with tempfile.TemporaryDirectory(prefix="leat-reach.") as directory:
        os.chmod(directory, 0o755)  # The search engines run as nobody.
        words = [name, "--port", str(18000 + os.getpid() % 100 * 10), "--directory", directory]
        try:
            yield subprocess.check_output([ROOT / "scripts" / "servers", "up", *words], text=True).strip()
        finally:
            subprocess.run([ROOT / "scripts" / "servers", "down", *words], check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server", choices=DESTINATIONS)
    parser.add_argument("--broker", choices=["local", "kafka"], default="local")
    parser.add_argument("--only", default=",".join(PARTS), metavar="PART,...")
    parser.add_argument("--rounds", type=int, default=4, help="of each fault (4)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the records")
    parser.add_argument("--url", help="of such a server that runs already; `pages` needs one that has not seen them")
    options = parser.parse_args()
    if not set(options.only.split(",")) <= set(PARTS):
        parser.error(f"--only takes some of {', '.join(PARTS)}")
    os.environ.update(LEAT_S3_SECRET="leat-secret", no_proxy="127.0.0.1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        url = options.url or stack.enter_context(server(options.server))
        kafka = stack.enter_context(contextlib.closing(Kafka())) if options.broker == "kafka" else None
        texts = [PARTS[part](options, DESTINATIONS[options.server], url, kafka) for part in options.only.split(",")]
    print(f"reach: {options.server}, broker {options.broker}: {'; '.join(filter(None, texts))}")


if __name__ == "__main__":
    main()
