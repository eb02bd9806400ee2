#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A timestamp that looks like seconds is a bad record until its partition has a time, whoever reads the source."""
import contextlib
import json
import sqlite3
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
from application_case import ApplicationCase

SECONDS = 1_700_000_000
MILLISECONDS = SECONDS * 1000
REFUSAL = f'found {SECONDS}; that looks like seconds: set "timestamp_unit"'
WARNING = "which as milliseconds is a time in 1970"


def dated(at, **more):
    return {"key": "k", "value": json.dumps({"at": at}), **more}


def copied(at, timestamp_ms=None):
    """The steps of a test case for a record that passes."""
    return [dated(at, to="in"), {"from": "out", "timestamp_ms": timestamp_ms or at}]


class TestCommand(ApplicationCase):
    def setUp(self):
        self.create({"timestamp": "at"})

    def case(self, steps, *options, code=0):
        file = self.app.directory / "case.jsonl"
        file.write_text("".join(json.dumps(step) + "\n" for step in steps))
        done = subprocess.run(self.app.argv("test", str(self.app.file), str(file), *options),
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_seconds_are_refused(self):
        self.assertIn(REFUSAL, self.case(copied(SECONDS), code=4))

    def test_a_unit_decides(self):
        self.case(copied(SECONDS, MILLISECONDS), "--set", "sources.in.timestamp_unit=s")
        self.case(copied(SECONDS), "--set", "sources.in.timestamp_unit=ms")

    def test_the_bounds_of_the_range(self):
        for at in (10**9 - 1, 10**10):
            self.case(copied(at))
        for at in (10**9, 10**10 - 1):
            self.assertIn("looks like seconds", self.case(copied(at), code=4))

    def test_a_time_outlasts_a_restart(self):
        self.case([*copied(MILLISECONDS), *copied(SECONDS), {"restart": True}, *copied(SECONDS)])

    def test_bad_records_and_tombstones_give_no_time(self):
        refused = dated(SECONDS, to="in")
        tombstone = [{"to": "in", "key": "k", "value": None, "timestamp_ms": 5}, {"from": "out", "value": None}]
        self.case([refused, refused, *tombstone, refused, *copied(MILLISECONDS)], "--set", "on_error=skip", "--restart-between")


class Readers:
    """What holds for both a task and a database sink. `timestamps` returns those of the records that have passed."""

    def test_seconds_stop_the_run_until_a_unit_is_set(self):
        self.send(dated(SECONDS))
        self.assertIn(REFUSAL, self.drain(code=1))
        self.assertEqual(self.timestamps(), [])
        self.assertNotIn("timestamp_unit", self.drain("--set", "sources.in.timestamp_unit=s"))
        self.assertEqual(self.timestamps(), [MILLISECONDS])

    def test_after_a_time_they_only_warn_once(self):
        self.send(*map(dated, (SECONDS, SECONDS + 1, MILLISECONDS, SECONDS + 2, SECONDS + 3)))
        log = self.drain("--set", "on_error=skip")
        self.assertIn(" skipped=2 ", log)
        self.assertEqual(log.count(WARNING), 1, log)
        self.assertEqual(self.timestamps(), [SECONDS + 2, SECONDS + 3, MILLISECONDS])

    def test_a_partition_keeps_its_own_time_across_a_restart(self):
        self.send(dated(MILLISECONDS, partition=0))
        self.drain()
        self.app.delete_state("a")
        self.send(dated(SECONDS + 1, partition=0))
        self.assertIn(WARNING, self.drain())
        self.send(dated(SECONDS, partition=1))
        self.assertIn(REFUSAL, self.drain(code=1))
        self.assertEqual(self.timestamps(), [SECONDS + 1, MILLISECONDS])


class Task(Readers, ApplicationCase):
    def setUp(self):
        self.create({"timestamp": "at"}, partitions=2)

    def timestamps(self):
        return sorted(record["timestamp_ms"] for record in self.results())

    def test_a_skipped_record_gives_no_time_to_the_next_run(self):
        for _ in range(2):
            self.send(dated(SECONDS))
            log = self.drain("--set", "on_error=skip")
            self.assertEqual(self.timestamps(), [], log)
            self.assertIn(REFUSAL, log)


class DatabaseSink(Readers, ApplicationCase):
    def setUp(self):
        params = {"file": "seen.db", "write": "INSERT INTO seen VALUES (:timestamp)"}
        self.create({"timestamp": "at"}, partitions=2, sinks={"seen": {"from": "in", "use": "sqlite", "params": params}})
        self.query("CREATE TABLE seen (at integer)")

    def query(self, statement):
        with contextlib.closing(sqlite3.connect(self.app.directory / "seen.db")) as database:
            return database.execute(statement).fetchall()

    def timestamps(self):
        return [at for (at,) in self.query("SELECT at FROM seen ORDER BY at")]


if __name__ == "__main__":
    unittest.main()
