#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`reset` does not wait for a process that has ended, and never takes one that runs for ended.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka.
"""
import os
import shutil
import subprocess
import unittest
import uuid

import harness

KAFKA = os.environ.get("LEAT_TEST_KAFKA")
RESET = ("--to", "beginning", "--execute")


class ResetWait(harness.TestCase):
    def define(self, session_timeout, **more):
        name = f"t{uuid.uuid4().hex}"
        self.topic = f"{name}_in"
        broker = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {}
        self.job.write({"application": name, "instance": "a", "workers": 2, "state": {"directory": "state"},
                        "broker": {**broker, "session_timeout": session_timeout},
                        "sources": {"in": {"topic": self.topic}},
                        "operators": {"count": {"use": "aggregate", "from": "in", "by": "key"}},
                        "sinks": {"out": {"topic": f"{name}_out", "from": "count"}, **more}})
        self.job.create_topics(partitions=2)
        self.job.produce(self.topic, [{"key": "k", "value": {"n": 1}}])
        self.results = lambda: [record["value"] for record in self.job.consume(f"{name}_out")]

    def start(self, *words):
        before = len(self.results())
        process = self.job.start("run", *words, stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: len(self.results()) > before, lambda: "no result")
        return process

    def member_files(self):
        return [file for file in self.job.folder.glob("state/*/a/.member*") if file.stat().st_size > 0]

    def start_and_kill(self):
        """Kills a run once both workers know their member ids. One worker can write a result before the other has joined."""
        for file in self.member_files():
            file.unlink()
        process = self.start()
        harness.wait_until(lambda: len(self.member_files()) == 2, lambda: "a worker has not noted its member id")
        process.kill()
        process.wait()

    def run_with_both_workers(self):
        """Returns whether both workers have joined. One can finish the input while the other still joins."""
        for file in self.member_files():
            file.unlink()
        self.job.run()
        return len(self.member_files()) == 2

    def reset_at_once(self, *words):
        self.assertNotIn("waiting up to", self.job.call("reset", *RESET, *words).stderr)

    def test_after_the_end_of_the_input_and_after_a_kill(self):
        self.define("4m")
        harness.wait_until(self.run_with_both_workers, lambda: "a worker has not noted its member id")
        self.reset_at_once()
        self.start_and_kill()
        self.reset_at_once()
        self.job.run()
        self.assertEqual(self.results(), ["1"] * 3)

    def test_it_waits_for_a_worker_that_was_killed_before_it_knew_its_member_id(self):
        self.define("4m")
        self.start_and_kill()
        self.member_files()[0].unlink()
        reset = self.job.start("reset", *RESET, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.assertTrue(any("waiting up to" in line for line in reset.stderr))

    def test_for_a_sink_with_its_own_group(self):
        self.define("4m", lake={"use": "files", "from": "in", "delivery": "at_least_once", "params": {"folder": "lake"}})
        self.job.run()
        self.reset_at_once("--sink", "lake")

    def test_a_process_of_the_same_name_with_another_directory_stops_it(self):
        self.define("6s" if KAFKA else "1s")
        self.job.run()
        shutil.copytree(self.job.folder / "state", self.job.folder / "elsewhere")
        self.job.produce(self.topic, [{"key": "k", "value": {"n": 1}}])
        self.start("--set", "state.directory=elsewhere")
        self.assertIn("runs as instance a: stop it first", self.job.call("reset", *RESET, code=1).stderr)

    def test_a_copy_of_the_directory_of_a_running_process_proves_nothing(self):
        self.define("6s" if KAFKA else "1s")
        self.start("--set", "workers=1")
        shutil.copytree(self.job.folder / "state", self.job.folder / "copy")
        self.assertIn("stop it first", self.job.call("reset", *RESET, "--set", "state.directory=copy", code=1).stderr)


if __name__ == "__main__":
    unittest.main()
