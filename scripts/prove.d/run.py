# SPDX-License-Identifier: Apache-2.0
"""Builds and runs the parts that scripts/prove declares on standard input, and prints the table.

A receipt is the row of a part that has passed, in a file that is named by the hash of the part's inputs.
"""
import argparse
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from inputs import Inputs
from part import Part
from schedule import CpuMeter, in_order, next_part

LOGS = pathlib.Path("build/prove")
TABLE, SECONDS = LOGS / "table.txt", LOGS / "seconds.json"


class Process:
    """A command with a log and a time limit. `timeout` passes a signal on to all of its process group."""

    def __init__(self, name: str, command: list[str], limit: str) -> None:
        self.log = LOGS / f"{name}.log"
        self.start, self.seconds, self.cpu_seconds = time.monotonic(), 0.0, 0.0
        with self.log.open("wb") as log:
            self.child = subprocess.Popen(["timeout", "--kill-after=1m", limit, *command],
                                          stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def has_ended(self, options: int = os.WNOHANG) -> bool:
        pid, status, usage = os.wait4(self.child.pid, options)
        if pid:
            self.child.returncode = os.waitstatus_to_exitcode(status)
            self.seconds, self.cpu_seconds = time.monotonic() - self.start, usage.ru_utime + usage.ru_stime
        return pid != 0

    def stop(self) -> None:
        self.child.terminate()
        self.child.wait()


def limit_of(part: Part) -> str:
    """A busy part gets only the CPU time that the others leave."""
    return os.environ.get("LEAT_PART_LIMIT", "60m" if part.load == "busy" else "30m")


def row(name: str, result: str, seconds: object, cpu_seconds: object, text: str) -> str:
    return f"| {name:44} | {result:6} | {seconds:>7} | {cpu_seconds:>5} | {text} |\n"


def report(text: str) -> None:
    print(text, end="", flush=True)
    with TABLE.open("a", encoding="utf-8") as table:
        table.write(text)


def outcome(part: Part, process: Process) -> str:
    """The part's row, and what it has left out."""
    lines = [line for line in process.log.read_text(encoding="utf-8", errors="replace").splitlines() if line]
    skipped = {line for line in lines if re.search(r"(^|: )SKIPPED |\((Skipped|Disabled)\)$|OK \(skipped=", line)}
    totals = [line for line in lines if re.match(r"\d+(% tests passed| seeds), ", line)]
    amount = ["", *(line for line in lines if line not in skipped), *totals][-1]
    code = process.child.returncode
    reason = f"stopped after {limit_of(part)}; fix the hang or split the part; " if code == 124 else ""
    result, text = ("FAILED", f"{reason}see {process.log}") if code else ("passed", amount)
    return (row(part.name, result, round(process.seconds), round(process.cpu_seconds), f"{part.purpose}: {text}")
            + "".join(f"Left out, for lack of a precondition: {line}\n" for line in sorted(skipped)))


def run_to_end(name: str, *command: str) -> Process:
    process = Process(name, list(command), limit="0")
    try:
        process.has_ended(options=0)
    finally:
        process.stop()
    return process


def run_fixture(preset: str, test: str) -> Process:
    return run_to_end(f"{test}-{preset}", "ctest", "--test-dir", f"build/{preset}", "--output-on-failure",
                      "-R", f"^{test}$", "-FA", ".*")


class Run:
    def __init__(self, parts: list[Part], inputs: Inputs) -> None:
        self.inputs = inputs
        self.files: dict[Part, set[str]] = {}
        self.receipts: dict[Part, pathlib.Path] = {}
        for part in parts:
            self.files[part], key = inputs.of(part)
            self.receipts[part] = LOGS / "passed" / part.file_name / key
        self.seconds: dict[str, float] = json.loads(SECONDS.read_bytes()) if SECONDS.exists() else {}
        self.waiting: list[Part] = []
        self.running: dict[Part, Process] = {}
        self.kafkas: dict[str, set[str]] = {}  # For each preset whose Kafka is up, the tests that may no longer use it.
        self.failed, self.cpu_seconds = 0, 0.0

    def give_up(self, part: Part, reason: str) -> None:
        self.waiting.remove(part)
        self.receipts[part].unlink(missing_ok=True)
        self.failed += 1
        report(row(part.name, "FAILED", 0, 0, f"{part.purpose}: {reason}"))

    def build(self, preset: str) -> None:
        target = "tests/fuzz/all" if preset == "fuzz" else "all"
        done = run_to_end(f"build-{preset}", "cmake", "--build", f"build/{preset}", "--target", target)
        self.cpu_seconds += done.cpu_seconds
        if done.child.returncode == 0:
            report(row(f"build/{preset}", "built", round(done.seconds), round(done.cpu_seconds), "for the parts below"))
            return
        for part in [part for part in self.waiting if part.preset == preset]:
            self.give_up(part, f"the build failed; see {done.log}")

    def start(self, part: Part) -> None:
        if part.uses_kafka and part.preset not in self.kafkas:
            self.kafkas[part.preset] = set()
            run_fixture(part.preset, "kafka_down")  # A run that was killed leaves its Kafka behind.
            done = run_fixture(part.preset, "kafka_up")
            if done.child.returncode:
                self.give_up(part, f"Kafka did not start; see {done.log}")
                self.retire_kafka(part.preset)
                return
        if part.uses_kafka:
            self.kafkas[part.preset].update(part.tests)  # A second run of a test could meet the topics of the first.
        self.waiting.remove(part)
        self.receipts[part].unlink(missing_ok=True)
        priority = ["nice", "-n", "10"] if part.load == "busy" else []
        command = [*priority, "env", f"LEAT_BUILD=build/{part.preset}", *part.command]
        self.running[part] = Process(part.file_name, command, limit_of(part))

    def stop(self, part: Part) -> None:
        process = self.running.pop(part)
        process.stop()
        if process.child.returncode and "databases_down" in part.tests:  # ctest does not clean up when it is stopped.
            run_fixture(part.preset, "databases_down")

    def finish(self, part: Part) -> None:
        process = self.running[part]
        self.stop(part)
        text = outcome(part, process)
        self.cpu_seconds += process.cpu_seconds
        if process.child.returncode:
            self.failed += 1
            if part.uses_kafka:
                self.retire_kafka(part.preset)
        elif self.inputs.have_changed(self.files[part]):
            text += f"Not remembered, since its files have changed during this run: {part.name}\n"
        elif self.inputs.times:
            self.receipts[part].parent.mkdir(parents=True, exist_ok=True)
            self.receipts[part].write_text(text, encoding="utf-8")
            self.seconds[part.name] = round(process.seconds)
            SECONDS.with_suffix(".new").write_text(json.dumps(self.seconds), encoding="utf-8")
            SECONDS.with_suffix(".new").replace(SECONDS)
        report(text)

    def retire_kafka(self, preset: str) -> None:
        """After a failure the waiting parts get a new Kafka."""
        self.kafkas[preset].update(test for part in self.waiting for test in part.tests)

    def startable(self) -> list[Part]:
        return [part for part in self.waiting
                if not part.uses_kafka or part.tests.keys().isdisjoint(self.kafkas.get(part.preset, ()))]

    def stop_unused_kafkas(self) -> None:
        for preset in self.kafkas.keys() - {part.preset for part in [*self.startable(), *self.running] if part.uses_kafka}:
            run_fixture(preset, "kafka_down")
            del self.kafkas[preset]

    def prove(self, parts: list[Part], jobs: int) -> None:
        self.waiting = in_order(parts, self.seconds)
        for preset in sorted({part.preset for part in parts}):
            self.build(preset)
        meter = CpuMeter()
        try:
            while self.waiting or self.running:
                for ended in [part for part, process in self.running.items() if process.has_ended()]:
                    self.finish(ended)
                self.stop_unused_kafkas()
                if len(self.running) < jobs and (part := next_part(self.startable(), list(self.running), meter.is_spare())):
                    self.start(part)
                    meter.restart()
                elif self.running:
                    time.sleep(0.05)
        finally:
            self.waiting = []
            for part in list(self.running):
                self.stop(part)
            self.stop_unused_kafkas()


def read_parts() -> list[Part]:
    declarations = [line for line in sys.stdin.read().splitlines() if line]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(Part, declarations))


def main() -> int:
    parser = argparse.ArgumentParser()
    for flag in "--list", "--files", "--again":
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--jobs", type=int, default=sys.maxsize)
    options, start = parser.parse_args(), time.monotonic()
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit(130))
    inputs, parts = Inputs(), read_parts()
    run = Run(parts, inputs)
    if options.list or options.files:
        for part in parts:
            print(f"{part.name:44} {'passed' if run.receipts[part].exists() else 'open':6} {part.purpose}")
            if options.files:
                print("".join(f"    {file}\n" for file in sorted(run.files[part] - inputs.product)), end="")
        return 0
    if not inputs.times:
        print("prove: this is not a Git clone, so no result is remembered")
    TABLE.unlink(missing_ok=True)
    report(row("part", "result", "seconds", "CPU", "what") + row(*["---"] * 5))
    passed = [part for part in parts if not options.again and run.receipts[part].exists()]
    for part in passed:
        report(run.receipts[part].read_text(encoding="utf-8"))
    run.prove([part for part in parts if part not in passed], options.jobs)
    print(f"\nprove: {len(parts) - len(passed)} parts ran in {time.monotonic() - start:.0f} s "
          f"with {run.cpu_seconds:.0f} s of CPU, and {len(passed)} had passed with the same files before; wrong={run.failed}")
    return 1 if run.failed else 0


if __name__ == "__main__":
    sys.exit(main())
