#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""zoned_times.py PORT: the times of a job with `time_zone` arrive as the same instants in databases, Avro and Parquet."""
import contextlib
import datetime
import json
import os
import sqlite3
import unittest
import zoneinfo

import duckdb
import harness
from debezium_types import PORT, mariadb, postgresql

# Chatham repeats 03:00 on 5 April, and New York skips 02:30 on 8 March.
TIMES = [datetime.datetime.fromisoformat(f"2026-{text}Z")
         for text in ("03-08T06:59:59.250", "03-08T07:00:00", "04-04T13:15:00", "04-04T14:15:00", "07-01T00:00:00.000001")]
ZONES = {name: zoneinfo.ZoneInfo(name) for name in ("Pacific/Chatham", "America/New_York", "UTC")} | {
    "+05:45": datetime.timezone(datetime.timedelta(minutes=345))}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
MICROS = [(time - EPOCH) // datetime.timedelta(microseconds=1) for time in TIMES]
AVRO = {"type": "record", "name": "r", "fields": [{"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}}]}
INSERT = "INSERT INTO zoned_written VALUES (:value.at, :value.clock, :value.local)"


class ZonedTimes(harness.TestCase):
    def prepare(self, zone, query, sinks):
        """Prepares a job whose table is keyed by an instant."""
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("avro", json.dumps(AVRO))
        self.job.write_file("job.sql", f"SET time_zone = '{zone}'; CREATE SOURCE s (at TIMESTAMP, PRIMARY KEY (at));"
                                       f"CREATE VIEW v AS {query};" + "".join(
            f"CREATE SINK out{i} FROM v WITH ({options});" for i, options in enumerate(sinks)))
        with contextlib.closing(sqlite3.connect(self.job.folder / "o.db")) as database:
            database.execute("CREATE TABLE t (at PRIMARY KEY)")
        self.job.create_topics(partitions=1)
        self.job.produce("s", [{"key": time.isoformat(), "value": {}} for time in TIMES])

    def check_server(self, use, port, ask, instant, local, micros, text):
        for name, zone in ZONES.items():
            ask("DROP TABLE IF EXISTS zoned_rows, zoned_written, zoned_position;"
                f"CREATE TABLE zoned_rows (at {instant} PRIMARY KEY, clock {local}, local {instant});"
                f"CREATE TABLE zoned_written (at {instant}, clock {local}, local {instant});")
            common = (f"use = '{use}', params.connection = 'host=127.0.0.1 port={port} user=leat dbname=leat', "
                      "params.password.env = 'PGPASSWORD', params.table = 'zoned_position'")
            self.prepare(name, "SELECT at, at AS clock, '2026-07-01 12:00:00' AS local FROM s",
                         [f"{common}, params.upsert = 'zoned_rows'",
                          f"{common}, params.write = '{INSERT}', params.tombstones = 'skip'"])
            self.job.produce("s", [{"key": TIMES[0].astimezone(zone).replace(tzinfo=None).isoformat(), "value": None}])
            self.assertNotRegex(self.job.run(), "level=warn.*(zone|offset)")
            noon = int(datetime.datetime(2026, 7, 1, 12, tzinfo=zone).timestamp()) * 10**6
            rows = [f"{us}\t{time.astimezone(zone):%Y-%m-%d %H:%M:%S.%f}\t{noon}" for time, us in zip(TIMES, MICROS, strict=True)]
            for table, expected in ("zoned_rows", rows[1:]), ("zoned_written", rows):
                found = ask(f"SELECT {micros.format('at')}, {text}, {micros.format('local')} FROM {table} ORDER BY at;")
                self.assertEqual(found.splitlines(), expected, (name, table))

    def test_postgresql(self):
        self.check_server("postgresql", PORT, postgresql, "timestamptz", "timestamp", "(extract(epoch FROM {}) * 1e6)::bigint",
                          "to_char(clock, 'YYYY-MM-DD HH24:MI:SS.US')")

    def test_mariadb(self):
        self.check_server("mysql", PORT + 1, mariadb, "timestamp(6) DEFAULT '2000-01-01'", "datetime(6)",
                          "CAST(UNIX_TIMESTAMP({}) * 1000000 AS SIGNED)", "clock")

    def test_sqlite_avro_and_parquet(self):
        for name in ZONES:
            self.prepare(name, "SELECT at FROM s", ["use = 'sqlite', params.file = 'o.db', params.upsert = 't'",
                                                    "format = 'avro', format.framing = 'none', format.schema = 'avro'",
                                                    "use = 'files', params.folder = 'lake', "
                                                    "params.parquet = ARRAY['at timestamp']"])
            self.job.run()
            with contextlib.closing(sqlite3.connect(self.job.folder / "o.db")) as database:
                texts = [text for (text,) in database.execute("SELECT at FROM t")]
            self.assertCountEqual(map(datetime.datetime.fromisoformat, texts), TIMES)
            self.assertCountEqual([datetime.datetime.fromisoformat(json.loads(record["value"])["at"])
                                   for record in self.job.consume("out1")], TIMES)
            files = f"{self.job.folder}/lake/**/*.parquet"
            self.assertCountEqual([us for (us,) in duckdb.sql(f"SELECT epoch_us(\"at\") FROM '{files}'").fetchall()], MICROS)


if __name__ == "__main__":
    os.environ["PGPASSWORD"] = "leat-secret"
    unittest.main()
