#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One worker passes records on in memory. The simulator has the faults and the timing; this has what a user sees."""
import collections
import json
import socket
import subprocess
import unittest
import urllib.request

import harness

MIDDLE = "t-n_by-repartition"
TOTALS = {"use": "aggregate", "from": "in", "by": "who", "params": {"columns": ["sum(x) AS total"]}}


def payments(count, first=0):
    return [{"key": str(n), "value": {"who": f"w{n % 7}", "x": n}} for n in range(first, first + count)]


class Bypass(harness.TestCase):
    def define(self, node=None, **settings):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node or TOTALS},
                        "sinks": {"out": {"topic": "out", "from": "n"}}, **settings})
        self.job.create_topics(partitions=3)

    def written(self):
        """The end offsets of the repartition, which also count the records that are deleted."""
        rows = harness.objects(self.job.call("lag", "--json").stdout)
        return sum(row["end"] for row in rows if row["topic"] == MIDDLE)

    def assert_totals(self, count):
        right = collections.Counter()
        for n in range(count):
            right[f"w{n % 7}"] += n
        results = self.job.consume("out")
        self.assertEqual(len(results), count)
        self.assertEqual({record["key"]: json.loads(record["value"])["total"] for record in results}, right)

    def test_one_worker_writes_nothing_to_the_repartition_and_others_go_on_with_its_state(self):
        self.define(broker={"directory": "data", "membership": "dynamic"})
        self.job.produce("in", payments(3000))
        self.assertRegex(self.job.run(), r"node=n in=3000 out=3000\b")
        self.assertEqual(self.written(), 0)
        for first, options in enumerate((("--set", "workers=2"), harness.NO_BYPASS), 30):
            before = self.written()
            self.job.produce("in", payments(100, 100 * first))
            self.job.run(*options)
            self.assertGreater(self.written(), before)
        before = self.written()
        self.job.produce("in", payments(100, 3200))
        self.job.run()
        self.assertEqual(self.written(), before)
        self.assert_totals(3300)

    def test_a_failed_record_goes_through_the_topic_and_gets_an_offset(self):
        self.define(on_error="dead_letter", dead_letter="dead")
        self.job.produce("in", [*payments(50), {"key": "bad", "value": {"who": "w1", "x": "dear"}}, *payments(50, 50)])
        self.job.run()
        self.assert_totals(100)
        (letter,) = self.job.consume("dead")
        headers = {header["name"]: header["value"] for header in letter["headers"]}
        self.assertEqual((headers["leat.error.topic"], headers["leat.error.attempts"]), (MIDDLE, "1"))
        self.assertGreaterEqual(int(headers["leat.error.offset"]), 0)

    def test_describe_shows_the_setting(self):
        self.define(internal_topics={"bypass": False})
        self.assertIs(json.loads(self.job.call("describe", "--json").stdout)["settings"]["internal_topics.bypass"], False)

    def test_sql_that_reads_offsets_gets_those_of_the_topic(self):
        self.define({"use": "sql", "from": "in", "by": "who", "params": {"select": "SELECT record.offset AS place FROM record"}})
        self.job.produce("in", payments(20))
        self.job.run()
        self.assertEqual(len({(record["key"], record["value"]) for record in self.job.consume("out")}), 20)

    def test_the_status_says_so_and_a_record_of_another_writer_is_read(self):
        self.define()
        with socket.create_server(("127.0.0.1", 0)) as unused:
            port = unused.getsockname()[1]
        self.job.produce("in", payments(10))
        run = self.job.start("run", "--http", port, stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: len(self.job.consume("out")) == 10, run.poll)
        self.job.produce(MIDDLE, [{"key": "w3", "value": {"who": "w3", "x": 10}}])
        harness.wait_until(lambda: len(self.job.consume("out")) == 11, run.poll)
        self.assert_totals(11)

        def read(path):
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/{path}", timeout=harness.HANG_SECONDS) as answer:
                return answer.read().decode()

        harness.wait_until(lambda: json.loads(read("status.json"))["bypass"], lambda: read("status.json"))
        self.assertRegex(read("metrics"), r"(?m)^leat_bypass\b.* 1$")


if __name__ == "__main__":
    unittest.main()
