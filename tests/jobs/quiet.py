#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a job costs beside its records: flushes, commits, requests and tombstones."""
import os
import re
import shutil
import signal
import struct
import time
import unittest
import uuid

import harness

COUNT = {"use": "aggregate", "params": {"function": "count"}}


class Case(harness.TestCase):
    def create(self, node, partitions=1, name="t", **more):
        self.source, self.sink = f"{name}_in", f"{name}_out"
        self.job.write({"application": name, "instance": "a", "sources": {"in": {"topic": self.source}},
                        "operators": {"n": {"from": "in", **node}}, "sinks": {"out": {"topic": self.sink, "from": "n"}}, **more})
        self.job.create_topics(partitions=partitions)

    def log(self):
        return (self.job.folder / "log").read_text()

    def await_log(self, text, count=1):
        harness.wait_until(lambda: self.log().count(text) >= count, self.log)

    def start(self, *words):
        with (self.job.folder / "log").open("w") as log:
            run = self.job.start("run", "--log-level", "debug", *words, stderr=log)
        self.await_log("running ms=")
        return run

    def send(self, key="k", value="{}", **fields):
        self.job.produce(self.source, [{"key": key, "value": value, **fields}])

    def commit_one(self):
        commits = self.log().count("committed -> idle")
        self.send()
        self.await_log("committed -> idle", commits + 1)


class Stores(Case):
    def flushes(self):
        """The newer transaction id in LMDB's two meta pages."""
        data = (self.job.folder / "t.state/t/a/in-0/data.mdb").read_bytes()
        return max(struct.unpack_from("Q", data, page + 144)[0] for page in (0, os.sysconf("SC_PAGESIZE")))

    def test_a_store_flushes_once_a_second_and_catches_up_by_itself(self):
        self.create(COUNT)
        run = self.start()
        began, before = time.monotonic(), self.flushes()
        for _ in range(8):
            last = self.flushes()
            self.commit_one()
        self.assertLessEqual(self.flushes() - before, time.monotonic() - began + 2)
        harness.wait_until(lambda: self.flushes() > last, self.log)
        self.assertIsNone(run.poll())

    def test_a_reader_sees_each_commit(self):
        self.create(COUNT)
        self.start()
        for count in range(1, 5):
            self.commit_one()
            self.assertRegex(self.job.call("state", "get", "n", "k").stdout, rf"\b{count}\n")

    def test_a_reader_of_a_suspended_run_is_right_or_warns(self):
        self.create(COUNT)
        run = self.start()
        self.commit_one()
        self.commit_one()
        run.send_signal(signal.SIGSTOP)
        done = self.job.call("state", "get", "n", "k", code=None)
        self.assertRegex(done.stdout + done.stderr, r"\b2\n|may lack their last transactions")

    def test_a_reader_warns_after_a_kill_until_the_job_has_run_again(self):
        self.create(COUNT)
        run = self.start()
        self.commit_one()
        run.kill()
        run.wait()
        self.assertIn("may lack their last transactions", self.job.call("state", "list").stderr)
        self.job.run()
        self.assertEqual(self.job.call("state", "list").stderr, "")

    def test_an_older_store_does_not_keep_a_key_whose_tombstone_is_gone(self):
        self.create({"use": "aggregate", "params": {"columns": ["latest(v) AS v"], "ttl": "1m"}},
                    internal_topics={"properties": {"delete.retention.ms": 0}})
        state, older = self.job.folder / "t.state", self.job.folder / "older"
        self.send("expires", {"v": "x"}, timestamp_ms=1000)
        self.job.run()
        self.assertIn("expires", self.job.call("state", "scan", "n").stdout)
        shutil.copytree(state, older)
        # The embedded broker compacts a partition once it has 16 MiB.
        self.job.produce(self.source, [{"key": "stays", "value": {"v": f"<{n}>" + "x" * 900000}, "timestamp_ms": 10**6}
                                       for n in range(20)])
        run = self.start("--set", "commit.records=1")
        self.await_log("compacted topic=")
        run.terminate()
        run.wait()
        self.job.run()
        changelog = self.job.call("consume", "t-in-changelog", "--until-end", "--format", "key-value", given=b"").stdout
        self.assertEqual((b"stays" in changelog, b"expires" in changelog), (True, False))
        shutil.rmtree(state)
        older.rename(state)
        self.job.run()
        rows = self.job.call("state", "scan", "n").stdout
        self.assertEqual(("<19>" in rows, "expires" in rows), (True, False))


class Commits(Case):
    def test_min_interval_holds_a_commit_back_but_not_its_limit_of_records_or_a_stop(self):
        self.create(COUNT, commit={"min_interval": "1h", "records": 3}, broker={"kind": "local", "transaction_timeout": "2h"})
        run = self.start()
        for _ in range(4):
            self.send()
        self.await_log("idle -> open", 3)
        run.terminate()
        self.assertEqual(run.wait(), 0)
        self.assertEqual(re.findall(r"committed units=(\d+)", self.log()), ["0", "3", "1"])

    def test_min_interval_ends(self):
        self.create(COUNT, commit={"min_interval": "300ms"})
        self.start()
        began = time.monotonic()
        self.commit_one()
        self.commit_one()
        self.assertGreaterEqual(time.monotonic() - began, 0.3)

    def test_min_interval_must_fit_into_the_timeout(self):
        self.create(COUNT)
        self.assertIn("expected commit.min_interval at most half of broker.transaction_timeout",
                      self.job.check("--set", "commit.min_interval=6s", code=2))

    def test_many_tasks_are_claimed_in_several_transactions(self):
        self.create(COUNT, partitions=100, state={"durability": "fast"})
        self.job.produce(self.source, [{"key": f"k{n}", "value": ""} for n in range(1000)])
        log = self.job.run("--log-level", "debug")
        self.assertEqual(log.partition("running ms=")[0].count("committed units=0"), 2)
        self.assertEqual([record["value"] for record in self.job.consume(self.sink)], ["1"] * 1000)


class Requests(Case):
    def test_an_idle_job_with_open_windows_sends_five_a_second_and_wakes_at_once(self):
        properties = {"bootstrap.servers": os.environ["LEAT_TEST_KAFKA"], "debug": "protocol"}
        self.create({"use": "aggregate", "by": "user", "params": {"window": "tumbling", "size": "1m"}}, 12,
                    f"t{uuid.uuid4().hex}", broker={"kind": "kafka", "properties": properties})
        self.start()
        self.assertLess(self.log().count("Sent ListOffsets"), 24)
        self.send(value={"user": 1}, timestamp_ms=1000)
        time.sleep(10)
        before = self.log().count(": Sent ")
        time.sleep(20)
        self.assertLessEqual(self.log().count(": Sent ") - before, 5 * 20)
        fetches, watermarks = self.log().count("Sent Fetch"), self.log().count("Sent OffsetFetch")
        self.send(value={"user": 1}, timestamp_ms=10**7)
        time.sleep(2)
        self.assertGreater(self.log().count("Sent Fetch") - fetches, 20)
        self.assertGreater(self.log().count("Sent OffsetFetch") - watermarks, 2)
        harness.wait_until(lambda: len(self.job.consume(self.sink)) == 1, self.log)


if __name__ == "__main__":
    unittest.main()
