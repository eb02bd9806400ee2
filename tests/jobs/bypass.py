#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One worker passes records on in memory. The simulator has the faults and the timing; this has what a user sees."""
import collections
import json
import re
import shutil
import socket
import subprocess
import sys
import unittest
import urllib.request

import harness

sys.path.append(str(harness.ROOT / "tests" / "keyed"))
import plugins

MIDDLE = "t-n_by-repartition"
TOTALS = {"use": "aggregate", "from": "in", "by": "who", "params": {"columns": ["sum(x) AS total"]}}


def payments(count, first=0):
    return [{"key": str(n), "value": {"who": f"w{n % 7}", "x": n}} for n in range(first, first + count)]


class Totals(harness.TestCase):
    def define(self, node=None, partitions=3, **settings):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node or TOTALS},
                        "sinks": {"out": {"topic": "out", "from": "n"}}, **settings})
        self.job.create_topics(partitions=partitions)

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


class Bypass(Totals):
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

    def test_a_reader_that_asks_for_a_commit_gets_one(self):
        plugins.build(self.job, plugins.keyed("if (++*(int64_t *)state % 5000 == 0) leat_request_commit(ctx)"))
        self.define({"use": "./mine.so", "from": "in", "by": "'all'", "order": "arrival"}, partitions=1,
                    commit={"interval": "25s"}, broker={"transaction_timeout": "60s"})
        self.job.produce("in", payments(22000))
        self.assertGreaterEqual(len(re.findall("committed units=[1-9]", self.job.run("--debug", "transaction"))), 5)
        self.assertEqual(self.written(), 0)
        self.assertIn("n: mine, from in", self.job.call("describe").stdout)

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


class Losses(Totals):
    """The offsets of a repartition do not move, so they do not tell how far a state has come."""

    def setUp(self):
        super().setUp()
        self.define(broker={"directory": "data", "membership": "dynamic"}, state={"directory": "state"})
        self.job.produce("in", payments(100))
        self.job.run()

    def go_back_to_a_copy(self, *options):
        """Runs 100 more payments, and then loses the changelog and all but an older copy of the stores."""
        self.job.call("state", "save", "copy")
        self.job.produce("in", payments(100, 100))
        self.job.run(*options)
        self.job.call("topics", "delete", "t-n_by-changelog")
        shutil.rmtree(self.job.folder / "state")
        shutil.copytree(self.job.folder / "copy", self.job.folder / "state")

    def test_lost_offsets_stop_the_job(self):
        self.job.broker_tool("local:data", "forget", "t")
        shutil.rmtree(self.job.folder / "state")
        self.assertIn("would count its records twice", self.job.run(code=1))
        self.assert_totals(100)

    def test_an_old_state_is_refused_for_the_records_that_it_lacks(self):
        self.go_back_to_a_copy()
        self.assertRegex(self.job.run("--continue-from", "state", code=1), "is refused.*in memory")
        self.assertRegex(self.job.run("--continue-from", "offsets"), "in memory.*missing from the state")

    def test_the_reset_that_the_refusal_advises_gives_the_right_totals(self):
        self.go_back_to_a_copy()
        self.assertIn("topology reset FILE --to beginning", self.job.run("--continue-from", "state", code=1))
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.call("topics", "delete", "out")
        self.job.create_topics("out")
        self.job.run()
        self.assert_totals(200)

    def test_an_old_state_goes_on_if_the_topic_has_all_records_since(self):
        self.go_back_to_a_copy(*harness.NO_BYPASS)
        self.job.run("--continue-from", "state")
        self.job.produce("in", payments(7, 200))
        self.job.run()
        last = {record["key"]: json.loads(record["value"])["total"] for record in self.job.consume("out")}
        self.assertEqual(sum(last.values()), sum(range(207)))

    def test_an_older_copy_of_the_broker_does_not_delete_the_newer_store(self):
        shutil.copytree(self.job.folder / "data", self.job.folder / "older")
        self.job.produce("in", payments(100, 100))
        self.job.run()
        self.assertIn("it stays there", self.job.run("--set", "broker.directory=older"))

    def test_another_broker_does_not_delete_the_store(self):
        shutil.rmtree(self.job.folder / "data")
        self.job.create_topics(partitions=3)
        for _ in range(2):
            self.assertIn("it stays there", self.job.run())


if __name__ == "__main__":
    unittest.main()
