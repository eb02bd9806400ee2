# SPDX-License-Identifier: Apache-2.0
"""Exports a job in the midst of its work, and tells which results belong to a copy that goes on from that export.

Each output must have one partition, so that the manifest's sum of its ends is an offset.
"""
import contextlib
import json
import signal
import subprocess
import threading
import time

import harness

DIRECTORY = "backup"
STEP_SECONDS, IDLE_SECONDS, PAUSE_SECONDS = 0.004, 0.5, 2.5


class SlowRun:
    """A run whose log is read slowly through a small pipe. So it stays busy for a while, and needs little CPU."""

    def __init__(self, program, options):
        self.process = program.start("run", *options, "--debug", "transaction", stderr=subprocess.PIPE, pipesize=4096, bufsize=0)
        self.log, self.commits, self.line_at, self.is_slow = "", 0, time.monotonic(), True
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stderr:
            self.line_at = time.monotonic()
            self.commits += b"committed units=" in line
            self.log += "" if b"level=debug" in line else line.decode(errors="replace")
            time.sleep(STEP_SECONDS * self.is_slow)

    def has_reached(self, commits):
        is_idle = self.commits > 0 and time.monotonic() - self.line_at > IDLE_SECONDS
        return self.commits >= commits or is_idle or not self.reader.is_alive()

    def end(self, sent):
        self.process.send_signal(sent)
        self.is_slow = False
        code = self.process.wait(harness.HANG_SECONDS)
        self.reader.join()
        assert code in (0, -signal.SIGKILL), f"exit code {code}, not 0\n{self.log}"


@contextlib.contextmanager
def pause(program):
    """Asks for a pause as an export does. On the embedded broker, that mostly finds its cut without one."""
    topic = json.loads(program.call("describe", "--json").stdout)["application"] + "-export-pause"
    program.create_topics(topic)
    program.produce(topic, [{"key": "export", "value": "pause"}])
    time.sleep(PAUSE_SECONDS)
    yield
    program.produce(topic, [{"key": "export", "value": "resume"}])
    time.sleep(IDLE_SECONDS)


def export(program, options, is_live, commits, produce):
    """Exports a run after so many commits, live or after a kill. `produce` is called meanwhile. Returns the run's log."""
    run = SlowRun(program, options)
    harness.wait_until(lambda: run.has_reached(commits), lambda: run.log)
    if not is_live:
        run.end(signal.SIGKILL)
    with pause(program) if is_live and commits % 2 == 0 else contextlib.nullcontext():
        process = program.start("export", DIRECTORY, *["--live"] * is_live,
                                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        produce()
        _, said = process.communicate(timeout=harness.HANG_SECONDS)
    assert process.returncode == 0, f"export: {said}"
    run.end(signal.SIGTERM)
    return run.log


def manifest(program):
    return json.loads((program.folder / DIRECTORY / "manifest.json").read_text())


def stateless_nodes(program):
    """Tasks without state may write results between the moments at which a live export notes the ends and the offsets."""
    parts = json.loads(program.call("describe", "--json").stdout)["sub_topologies"]
    return {node["name"] for part in parts for node in part["nodes"]
            if not part["stateful"] and not any(read["topic"].endswith("-repartition") for read in part["inputs"])}


def results_of_copy(program, topic, original, end_may_be_early):
    """The records of the original up to the export, and then those that the copy has added to the topic."""
    end = next(output["end_sum"] for output in manifest(program)["outputs"] if output["topic"] == topic)
    added = program.consume(topic)[len(original):]
    count = sum(record["offset"] < end for record in original)
    return original[:max(count, len(original) - len(added)) if end_may_be_early else count] + added
