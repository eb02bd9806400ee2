#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`export` of a job that has unread records, or runs. LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka."""
import contextlib
import gzip
import json
import re
import shutil
import sqlite3
import subprocess
import threading
import unittest

import harness
from moving_state import ELSEWHERE, KAFKA, KEYS, TOTALS, WINDOWS, Case


class UnreadRecords(Case):
    def leave_unread(self, *numbers):
        self.begin()
        self.assert_results(1)
        self.job.produce(f"{self.name}-totals_by-repartition",
                         [{"key": key, "value": {"shop": key, "n": n}} for n in numbers for key in KEYS])
        return self.job.call("export", "tuesday").stdout

    def test_a_split_routes_them_by_key_and_keeps_their_order(self):
        self.assertEqual(self.leave_unread(10, 100).splitlines()[2:], ["  totals_by    24 unread records"])
        self.write({**TOTALS, "partitions": 6})
        self.restore(directory="tuesday")
        self.send(1000)
        self.job.run()
        self.assert_results(11, 111, 1111)

    def test_a_damaged_file_is_refused(self):
        self.leave_unread(10)
        file = self.job.folder / "tuesday" / "totals_by.records"
        file.write_bytes(file.read_bytes().replace(b":10", b":11"))
        self.assertIn("totals_by.records does not have its checksum", self.restore(directory="tuesday", code=2))

    def test_they_count_as_state_for_a_changed_file(self):
        self.write()
        self.job.create_topics(partitions=2)
        self.job.run()
        self.job.produce(f"{self.name}-totals_by-repartition", [{"key": KEYS[0], "value": {"n": 1}}])
        self.job.call("export", "monday")
        for changed in (WINDOWS, {**TOTALS, "by": "till"}):
            with self.subTest(changed):
                self.write(changed)
                self.assertIn('node "totals" does not fit the export', self.restore(code=2))

    def test_each_partition_of_a_broadcast_goes_to_its_heirs(self):
        def write(partitions):
            self.write(None, repartitions={"all": {"from": "sales", "partition": "all", "partitions": partitions}},
                       sinks={"out": {"topic": self.topic("out"), "from": "all", "partition": "source"}})
        write(2)
        self.job.create_topics(partitions=4)
        self.job.run()
        record = {"key": "k", "value": None, "timestamp_ms": 1_700_000_000_000, "headers": [{"name": "h", "value": "v"}]}
        self.job.produce(f"{self.name}-all-repartition", [record | {"partition": 1}])
        self.job.call("export", "monday")
        write(4)
        self.restore()
        self.job.run()
        found = {one["partition"]: {name: one[name] for name in record} for one in self.job.consume(self.topic("out"))}
        self.assertEqual(found, {1: record, 3: record})


class UnwrittenResults(Case):
    """The sink has written the totals 1, and its topic has the totals 11."""

    def setUp(self):
        super().setUp()
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "shop.db", isolation_level=None)))
        self.database.execute("CREATE TABLE rows (shop, n)")

    def leave_unwritten(self, **settings):
        self.begin(sinks={"db": {"use": "sqlite", "from": "totals", **settings,
                                 "params": {"file": "shop.db", "write": "INSERT INTO rows VALUES (:key, :value.n)"}}})
        manifest = json.loads((self.job.folder / "monday" / "manifest.json").read_text())
        topic = next(read["topic"] for read in manifest["inputs"] if "sink" in read)
        self.job.produce(topic, [{"key": key, "value": {"n": 11}} for key in KEYS])
        return topic

    def restore_twice_and_compare(self, *words, broker=()):
        for _ in range(2):
            self.restore(*words, *broker, directory="tuesday")
        self.job.run(*broker)
        self.assertCountEqual(self.database.execute("SELECT * FROM rows"), [(key, n) for key in KEYS for n in (1, 11)])

    def export(self):
        report = json.loads(self.job.call("export", "tuesday", "--json").stdout)
        self.assertEqual(report["unread"], [{"name": "db", "records": 12}])

    def test_a_topic_that_survives_does_not_get_them_again(self):
        self.leave_unwritten()
        self.export()
        self.restore_twice_and_compare()

    def test_a_lost_topic_gets_them_without_those_that_only_the_database_has_passed(self):
        topic = self.leave_unwritten()
        self.job.broker_tool(f"kafka:{KAFKA}" if KAFKA else "local:data", "commit", topic, 0, 0, f"{self.name}/db")
        self.export()
        self.job.call("topics", "delete", topic)
        self.restore_twice_and_compare("--rewind")

    def test_a_sink_with_its_position_in_the_group_gets_them_after_a_move(self):
        self.leave_unwritten(delivery="at_least_once")
        self.export()
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.restore_twice_and_compare("--rewind", "--sources", "end", broker=ELSEWHERE)


class UnfinishedBatch(Case):
    def test_it_is_written_after_a_move_with_a_warning(self):
        self.write(sinks={"lake": {"use": "files", "from": "totals", "params": {"folder": "lake", "path": "rows"}}})
        self.job.create_topics(partitions=2)
        self.send(1)
        (self.job.folder / "lake").mkdir()
        self.job.write_file("lake/rows", "This file is in the way.")
        self.job.run(code=1)
        self.job.call("export", "monday")
        (self.job.folder / "lake" / "rows").unlink()
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.assertIn("had not finished a batch", self.restore("--rewind", "--sources", "end", *ELSEWHERE))
        self.job.run(*ELSEWHERE)
        rows = [row for file in self.job.folder.glob("lake/rows/*")
                for row in harness.objects(gzip.decompress(file.read_bytes()).decode())]
        self.assertEqual(rows, [{"n": 1}] * len(KEYS))


class BusyJob(Case):
    def start(self):
        self.log = self.job.folder / "run.log"
        with self.log.open("w") as stderr:
            self.process = self.job.start("run", "--set", "workers=2", stderr=stderr)
        self.count, self.stop = 0, threading.Event()
        self.producer = self.job.start("produce", self.topic("sales"), stdin=subprocess.PIPE, text=True, bufsize=1)
        self.feeder = threading.Thread(target=self.feed)
        self.feeder.start()
        self.addCleanup(self.feeder.join)
        self.addCleanup(self.stop.set)

    def feed(self):
        while not self.stop.wait(0.01):
            self.producer.stdin.write(harness.json_lines({"shop": key, "n": 1} for key in KEYS))
            self.count += 1
        self.producer.stdin.close()

    def finish(self):
        self.stop.set()
        self.assertEqual(self.producer.wait(harness.HANG_SECONDS), 0)
        self.process.terminate()
        self.assertEqual(self.process.wait(harness.HANG_SECONDS), 0)
        self.job.run("--set", "workers=2")
        self.assert_results(*range(1, self.count + 1))


class RunningJob(BusyJob):
    def setUp(self):
        super().setUp()
        self.write()
        self.job.create_topics("--set", "retention.ms=-1", partitions=2)
        self.start()
        self.job.call("consume", self.topic("out"), "--count", 1000)

    def test_the_job_and_a_copy_of_its_live_export_count_each_record_once(self):
        self.job.call("export", "monday", "--live")
        self.finish()
        self.assertNotIn("fenced", self.log.read_text())
        shutil.rmtree(self.job.folder / "state")
        self.write({**TOTALS, "partitions": 4}, out="copy", application=f"{self.name}2")
        self.job.create_topics("--set", "retention.ms=-1", partitions=2)
        self.restore()
        self.send(0)
        self.job.run()
        totals = {record["key"]: json.loads(record["value"])["n"] for record in self.job.consume(self.topic("copy"))}
        self.assertEqual(totals, dict.fromkeys(KEYS, self.count))

    def test_a_request_that_nobody_takes_back_ends_within_10_seconds(self):
        self.job.create_topics(f"{self.name}-export-pause")
        self.job.produce(f"{self.name}-export-pause", [{"key": "export", "value": "pause"}])
        harness.wait_until(lambda: "paused for an export" in self.log.read_text(), self.log.read_text)
        self.finish()
        pauses = re.findall(r"paused for an export ms=(\d+)", self.log.read_text())
        self.assertEqual([1000 < int(ms) < 10000 for ms in pauses], [True, True])


if __name__ == "__main__":
    unittest.main()
