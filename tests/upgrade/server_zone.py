#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""server_zone.py PORT: a job of the last release is stopped if its sink would now store other times in PostgreSQL."""
import os
import re
import subprocess
import sys
import unittest

from upgrade_case import UpgradeCase

CONNECTION = f"host=127.0.0.1 port={sys.argv.pop(1)} user=leat dbname=leat"
UPSERT = {"upsert": "old_times"}


def ask(statement):
    words = ["psql", "-qAtX", "-v", "ON_ERROR_STOP=1", CONNECTION, "-c", f"SET timezone = 'UTC'; {statement}"]
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


class ServerZone(UpgradeCase):
    def start(self, server_zone, kind, time, params):
        ask(f"DROP TABLE IF EXISTS old_times, old_position; CREATE TABLE old_times (id int PRIMARY KEY, at {kind})")
        self.time = time
        params = params | {"connection": f"{CONNECTION} options='-c TimeZone={server_zone}'", "table": "old_position",
                           "password": {"env": "PGPASSWORD"}}
        self.begin({"sources": {"s": {"topic": "s"}}, "sinks": {"out": {"use": "postgresql", "from": "s", "params": params}}},
                   {"s": [{"key": "1", "value": {"id": 1, "at": time}}]})

    def finish(self):
        self.job.produce("s", [{"key": "2", "value": {"id": 2, "at": self.time}}])
        self.job.run()
        return ask("SELECT at FROM old_times ORDER BY id")

    def test_the_advised_zone_keeps_the_instants(self):
        self.start("America/New_York", "timestamptz", "2026-07-01 12:00:00", UPSERT)
        self.assertIn("the server's zone", self.job.call("check", "--online", code=2).stderr)
        self.edit("time_zone", re.search(r"set time_zone to ([\w/]+)", self.job.run(code=2))[1])
        self.assertEqual(self.finish(), ["2026-07-01 16:00:00+00"] * 2)

    def test_the_new_meaning_is_accepted_once(self):
        self.start("America/New_York", "timestamptz", "2026-07-01 12:00:00", UPSERT)
        self.assertNotIn("no effect", self.job.run("--keep-state"))
        self.assertEqual(self.finish(), ["2026-07-01 16:00:00+00", "2026-07-01 12:00:00+00"])

    def test_a_server_in_utc_needs_no_step(self):
        self.start("UTC", "timestamptz", "2026-07-01 12:00:00", UPSERT)
        self.assertEqual(self.finish(), ["2026-07-01 12:00:00+00"] * 2)

    def test_the_advised_cast_still_drops_an_offset(self):
        insert = "INSERT INTO old_times VALUES (:value.id, {})"
        self.start("UTC", "timestamp", "2026-07-01T12:00:00+02:00", {"write": insert.format(":value.at")})
        self.edit("sinks.out.params.write", insert.format(re.search(r"write (\S+::timestamp)", self.job.run(code=2))[1]))
        self.assertEqual(self.finish(), ["2026-07-01 12:00:00"] * 2)


if __name__ == "__main__":
    os.environ["PGPASSWORD"] = "leat-secret"
    unittest.main()
