# SPDX-License-Identifier: Apache-2.0
"""Starts the `topology` program for the tests in Python.

    class Counts(harness.TestCase):
        def test_each_key_has_its_own_count(self):
            self.job.write({"application": "t", "sources": ..., "operators": ..., "sinks": ...})
            self.job.create_topics(partitions=4)
            self.job.produce("in", [{"key": "ann", "value": {"n": 1}}])
            self.job.run()
            self.assertEqual([record["value"] for record in self.job.consume("out")], ["1"])

ctest puts this folder on the module path. By hand: PYTHONPATH=tests/support tests/jobs/clauses.py
LEAT_BUILD names the build, by default build/dev.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("LEAT_BUILD", ROOT / "build" / "dev")).resolve()
# A limit only ends a hang, so it leaves room for a sanitizer on a busy machine.
HANG_SECONDS = 120
# No bound on time holds under a sanitizer.
TIME_BOUNDS = "LEAT_NO_TIME_BOUNDS" not in os.environ
# These options of `run` are for a test that looks into a repartition topic, which one worker would bypass.
NO_BYPASS = ("--set", "internal_topics.bypass=false")


def to(topic, key, value, ms=1):
    """A step of a case: this record goes in."""
    return {"to": topic, "key": key, "value": value, "timestamp_ms": ms}


def out(key, value, topic="out", **fields):
    """A step of a case: this record is expected."""
    return {"from": topic, "key": key, "value": value, **fields}


def text_of(value):
    """The key or value that a record has on a topic. Text and None stay as they are, and all else is compact JSON."""
    return value if value is None or isinstance(value, str) else json.dumps(value, separators=(",", ":"))


def json_lines(objects):
    return "".join(json.dumps(item) + "\n" for item in objects)


def objects(text):
    return [json.loads(line) for line in text.split("\n") if line]  # splitlines would also split at U+2028.


def wait_until(condition, what):
    """`what` is called for the message if the condition never holds."""
    deadline = time.monotonic() + HANG_SECONDS
    while not condition():
        assert time.monotonic() < deadline, what()
        time.sleep(0.02)


class Job:
    """A topology file in a temporary folder, in which the program runs. `close`, or the end of `with`, removes it.

    A command that ends with another exit code than `code` fails the test with its output; code=None accepts any.
    """

    def __init__(self, topology=None, file="job.json", build=BUILD, environment=None):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="leat-test."))
        self.file = file
        self.program = build / "topology"
        self.environment = {**os.environ, **(environment or {})}
        self.started = []
        if topology is not None:
            self.write(topology)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for process in self.started:
            with process:
                process.kill()
        shutil.rmtree(self.folder)

    def write(self, topology):
        """Each key gets a line of its own, so that the line in a message can be checked."""
        self.write_file(self.file, json.dumps(topology, indent=1))

    def write_file(self, name, content):
        (self.folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
        return name

    def execute(self, *words, given="", code=0, **options):
        """Runs `topology WORDS` to its end. stdout is bytes if `given` is, and stderr is always text."""
        done = subprocess.run([self.program, *map(str, words)], cwd=self.folder, env=self.environment, capture_output=True,
                              input=given.encode() if isinstance(given, str) else given, timeout=HANG_SECONDS, check=False,
                              **options)
        done.stderr = done.stderr.decode(errors="replace")
        if isinstance(given, str):
            done.stdout = done.stdout.decode()
        assert code in (None, done.returncode), \
            f"topology {' '.join(map(str, words))}: exit code {done.returncode}, not {code}\n{done.stdout}{done.stderr}"
        return done

    def call(self, command, *words, **options):
        """Runs `topology COMMAND FILE WORDS` to its end."""
        return self.execute(command, self.file, *words, **options)

    def start(self, command, *words, **options):
        """Starts `topology COMMAND FILE WORDS` with options of Popen. It is killed with the job at the latest."""
        self.started.append(subprocess.Popen([self.program, command, self.file, *map(str, words)], cwd=self.folder,
                                             env=self.environment, **options))
        return self.started[-1]

    def suspend(self, process):
        """Stops the process with SIGSTOP at a moment when it holds no embedded broker's lock, which would block all writers."""
        mutex = slice(32, 36)  # This word of struct local_page names the thread that holds the lock, or is 0.

        def stops_without_lock():
            process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            holds = any(any(lock.read_bytes()[mutex]) for lock in self.folder.rglob("writers.lock"))
            if holds:
                process.send_signal(signal.SIGCONT)
            return not holds

        wait_until(stops_without_lock, lambda: "the broker's lock is never free")

    def check(self, *words, code=0):
        """Returns all that `topology check` prints."""
        done = self.call("check", *words, code=code)
        return done.stdout + done.stderr

    def create_topics(self, *words, partitions=1):
        """Creates the named topics, or all that the file needs."""
        self.call("topics", "create", *words, "--partitions", partitions)

    def produce(self, topic, records, *words):
        """A record has "key" and "value", and may have "timestamp_ms", "partition" and "headers"."""
        texts = ({name: text_of(part) if name in ("key", "value") else part for name, part in record.items()}
                 for record in records)
        self.call("produce", topic, "--format", "json", *words, given=json_lines(texts))

    def run(self, *words, code=0):
        """Runs to the end of the input and returns the log."""
        return self.call("run", "--until-end", *words, code=code).stderr

    def consume(self, topic, *words):
        """The committed records of a topic, with keys and values as text."""
        return objects(self.call("consume", topic, "--until-end", "--format", "json", *words).stdout)

    def broker_tool(self, broker, *words):
        """Deletes records or sets an offset: see tests/jobs/broker_tool.c."""
        subprocess.run([BUILD / "tests" / "broker_tool", broker, *map(str, words)], cwd=self.folder, timeout=HANG_SECONDS,
                       check=True)

    def test(self, steps, *words, code=0):
        """Runs the steps as a case of `topology test`, without a broker."""
        return self.call("test", self.write_file("case.jsonl", json_lines(steps)), *words, code=code)


class TestCase(unittest.TestCase):
    """Each test gets an empty `self.job`."""

    def setUp(self):
        self.job = self.enterContext(Job())
