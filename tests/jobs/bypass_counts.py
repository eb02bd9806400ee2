#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What one worker writes to internal topics for each event.

A busy machine makes transactions shorter, and these counts larger.
"""
import base64
import json
import pathlib
import subprocess
import sys
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests" / "keyed"))
import harness
import plugins

sys.path.append(str(ROOT / "bench"))
import nexmark
from jobs import payments

EVENTS = 100000
Q9_EVENTS = 250000  # With many more, the broker compacts the changelog during the run.
PAYMENTS = 300000
BROKER = ("--broker", "local:data")


def size_of(record):
    return sum(len(record[part].encode()) if record.get(part) else len(base64.b64decode(record.get(f"{part}_base64", "")))
               for part in ("key", "value"))


class Counts(harness.TestCase):
    def lags(self):
        return harness.objects(self.job.call("lag", "--json", *BROKER).stdout)

    def assert_bypassed(self):
        self.assertEqual([row for row in self.lags() if row["topic"].endswith("-repartition") and row["end"] != 0], [])

    def assert_changelog(self, application, count, most):
        """The run is killed once it has read all, since its end would compact the changelogs."""
        run = self.job.start("run", *BROKER, stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: time.sleep(0.3) or all(row["lag"] == 0 for row in self.lags()), run.poll)
        run.kill()
        self.assert_bypassed()
        size = 0
        for row in harness.objects(self.job.call("topics", "list", "--json", *BROKER).stdout):
            if row["topic"].startswith(f"{application}-") and row["topic"].endswith("-changelog"):
                records = self.job.consume(row["topic"], *BROKER)
                self.assertEqual(len(records), sum({record["partition"]: record["offset"] + 1 for record in records}.values()))
                size += sum(map(size_of, records))
        print(f"{self.id()}: {size / count:.0f} bytes of changelog an event")
        self.assertTrue(0 < size <= most * count, size / count)

    def load_events(self, count=EVENTS):
        events = self.job.folder / self.job.write_file("events.jsonl", nexmark.generate(count, 1000))
        broker = f"local:{self.job.folder / 'data'}"
        return nexmark.Nexmark(self.job.program, broker, self.job.folder, events, 2, nexmark.SQL_FOLDER)

    def load_payments(self, **operators):
        topology = json.loads((ROOT / "bench" / "jobs" / "hourly.json").read_text())
        topology["operators"] |= operators
        self.job.write(topology)
        self.job.create_topics("--set", "retention.ms=-1", *BROKER, partitions=4)
        records = ({"key": str(payment.id), "value": payment.fields()} for payment in payments.generate(PAYMENTS))
        self.job.produce("payments", records, *BROKER)

    def test_no_query_of_nexmark_but_the_lookup_of_q13_writes_to_a_repartition(self):
        runs = self.load_events()
        for query in sorted(set(nexmark.QUERIES) - {"q13"}):
            with self.subTest(query):
                runs.create(query)
                self.job.file = runs.file(query)
                self.job.run(*BROKER, "--set", f"state.directory={self.job.folder / 'state'}")
                self.assert_bypassed()

    def test_a_sorter_that_has_released_many_records_in_a_transaction_causes_no_spill(self):
        """The transaction is due after more than 100,000 releases, which count as timers."""
        node = {"use": "aggregate", "from": "in", "by": "who", "order": "1ms", "params": {"columns": ["sum(x) AS total"]}}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node},
                        "sinks": {"out": {"topic": "out", "from": "n"}}, "broker": {"transaction_timeout": "60s"},
                        "commit": {"records": 309000, "interval": "25s", "size": "1GiB"}})
        self.job.create_topics(*BROKER, partitions=1)
        self.job.produce("in", [{"key": str(n), "value": {"who": f"w{n % 7}", "x": n}, "timestamp_ms": 1714554000000 + n}
                                for n in range(106000)], *BROKER)
        self.assertRegex(self.job.run("--close-windows", *BROKER), r"node=n in=106000\b")
        self.assert_bypassed()

    def test_q9(self):
        """Each commit logs the bids of its last five seconds, so the short first transactions must not decide."""
        runs = self.load_events(Q9_EVENTS)
        runs.create("q9")
        self.job.file = self.job.write_file("q9.sql", runs.file("q9").read_text())
        self.assert_changelog("q9", Q9_EVENTS, 130)

    def test_the_job_of_the_readme(self):
        self.load_payments()
        self.assert_changelog("hourly", PAYMENTS, 110)

    def test_a_keyed_plugin_after_by(self):
        plugins.build(self.job, plugins.keyed("if (++*(int64_t *)state % 3 == 0) return leat_forward(ctx, 0, record)"), "-O2")
        self.load_payments(once={"use": "./mine.so", "from": "payments", "by": "customer"},
                           sums={"use": "sql", "from": "once", "params": {"select": "SELECT id FROM record"}})
        self.assert_changelog("hourly", PAYMENTS, 40)


if __name__ == "__main__":
    unittest.main()
