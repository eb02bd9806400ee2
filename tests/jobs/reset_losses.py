#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`reset` and `--continue-from` check all before they change anything, and say what is lost.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka.
"""
import contextlib
import json
import os
import re
import shutil
import sqlite3
import time
import unittest
import uuid

import harness

KAFKA = os.environ.get("LEAT_TEST_KAFKA")
HOUR_MS = 3_600_000
NOW_MS = int(time.time() * 1000)
SUM = {"use": "aggregate", "from": "sales", "params": {"columns": ["sum(n) AS n"]}}
JOIN = {"use": "join_table", "from": {"left": "sales", "right": "shops"}, "select": "right.n AS n"}
PLUGIN = harness.BUILD / "tests" / "random_jobs" / "timed_with_table.so"
NO_EFFECT = "has had no effect"


def warnings(log):
    return [line for line in log.splitlines() if "level=warn" in line]


class Case(harness.TestCase):
    """The job reads "sales", and perhaps "shops". Its node "last" writes "out"."""

    def setUp(self):
        super().setUp()
        self.name = f"t{uuid.uuid4().hex[:10]}"
        self.seen = 0

    def topic(self, name):
        return f"{self.name}_{name}"

    def write(self, last, source=None, sinks=None, operators=None, **more):
        operators = {**(operators or {}), **({"last": last} if last else {})}
        broker = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {"directory": "data"}
        sources = {"sales": {"topic": self.topic("sales"), **(source or {})}}
        if '"shops"' in json.dumps([operators, more]):
            sources["shops"] = {"topic": self.topic("shops")}
        sinks = sinks or {"out": {"topic": self.topic("out"), "from": "last" if last else "sales"}}
        self.job.write({"application": self.name, "instance": "a", "broker": {**broker, "membership": "dynamic"},
                        "state": {"directory": "state"}, "sources": sources, "operators": operators, "sinks": sinks, **more})

    def create(self, *definition, partitions=1, **more):
        self.write(*definition, **more)
        self.job.create_topics(partitions=partitions)

    def send(self, topic, *records, hours_ago=0, **fields):
        """A record is a key and a number."""
        self.job.produce(self.topic(topic), [{"key": key, "value": {"n": n}, "timestamp_ms": NOW_MS - round(hours_ago * HOUR_MS),
                                              **fields} for key, n in records])

    def results(self):
        """The results since the last call, as sorted pairs of key and number."""
        records = self.job.consume(self.topic("out"))
        new = [(record["key"], json.loads(record["value"])["n"]) for record in records[self.seen:]]
        self.seen = len(records)
        return sorted(new)

    def tool(self, *words):
        self.job.broker_tool(f"kafka:{KAFKA}" if KAFKA else "local:data", *words)

    def offsets(self):
        return [row["committed"] for row in harness.objects(self.job.call("lag", "--json").stdout)]

    def internal_topics(self):
        return sorted(re.findall(rf"^{self.name}-\S+", self.job.call("topics", "list").stdout, re.M))

    def reset(self, to, *expected, loses=False):
        """The dry run and the reset give the same warnings: one for each pattern in `expected`."""
        planned = json.loads(self.job.call("reset", "--to", to, "--json").stdout)["warnings"]
        if loses:
            self.assertIn("add --accept-loss", self.job.call("reset", "--to", to, "--execute", code=1).stderr)
        done = self.job.call("reset", "--to", to, "--execute", *["--accept-loss"] * loses)
        self.assertEqual((len(planned), len(warnings(done.stderr))), (len(expected), len(expected)), done.stderr)
        for pattern, text, line in zip(expected, planned, warnings(done.stderr), strict=True):
            self.assertRegex(text, pattern)
            self.assertIn(text, line)
        return done.stdout


class Retention(Case):
    def begin(self, last):
        self.create(last)
        self.send("sales", ("a", 500), ("a", 20), hours_ago=9)
        self.send("sales", ("a", 7))
        self.job.run()
        self.results()

    def test_a_state_whose_input_is_gone_is_counted(self):
        self.begin(SUM | {"by": "key"})
        self.tool("delete", self.topic("sales"), 0, 2)
        told = self.reset("beginning", 'state of "last" cannot be rebuilt in full: .* up to 2 records', loses=True)
        self.assertIn("1 records will be read again; 2 older ones are no longer in the topic", told)
        self.assertNotIn("all results", told)
        self.job.run()
        self.assertEqual(self.results(), [("a", 7)])

    def test_a_time_tells_what_is_gone_from_what_is_passed(self):
        self.begin(SUM)
        self.tool("delete", self.topic("sales"), 0, 1)
        self.reset("1h", "cannot be rebuilt in full: .* up to 1 record ", 'state of "last" loses up to 1 record ')

    def test_a_topic_that_was_created_anew_may_lack_all(self):
        for last in (SUM, SUM | {"by": "key"}):
            with self.subTest(last):
                self.setUp()
                self.begin(last)
                self.job.call("topics", "delete", self.topic("sales"))
                harness.wait_until(lambda: self.job.call("topics", "create", "--partitions", 1, code=None).returncode == 0,
                                   lambda: "the topic cannot be created again")
                self.send("sales", *[("a", 1)] * 4)
                self.reset("beginning", 'state of "last" may not be rebuilt in full: the group has no offsets of topic')
                self.reset("beginning")

    def test_the_dry_run_refuses_the_offsets_of_a_tool_as_a_run_does(self):
        for last in None, SUM:
            with self.subTest(last):
                self.setUp()
                self.create(last, partitions=2)
                for partition in range(2):
                    self.send("sales", (str(partition), 1), (str(partition), 2), partition=partition)
                self.job.run()
                self.tool("commit", self.topic("sales"), 0, 1, self.name)
                self.assertRegex(self.job.check("--online", code=1), "offset 1 .* not committed by Leat.* --continue-from")
                self.job.run(code=1)
                self.job.run("--continue-from", "offsets")
                self.job.check("--online")

    def test_the_dry_run_takes_over_the_offsets_of_a_consumer(self):
        self.create(SUM)
        self.send("sales", ("a", 1), ("a", 2))
        self.tool("commit", self.topic("sales"), 0, 1, self.name)
        self.job.check("--online")

    def test_nothing_is_lost_if_all_is_there(self):
        self.begin(SUM)
        self.assertIn("all results once more", self.reset("beginning"))

    def test_a_job_without_state_loses_none(self):
        self.begin(None)
        self.tool("delete", self.topic("sales"), 0, 2)
        self.assertIn("the results of the remaining records", self.reset("beginning"))

    def test_the_state_of_an_earlier_file_is_listed_and_deleted(self):
        self.begin(SUM)
        changelog = f"{self.name}-sales-changelog"
        self.write(None)
        self.assertEqual(json.loads(self.job.call("reset", "--to", "end", "--json").stdout)["topics"], [changelog])
        self.assertIn(changelog, self.internal_topics())
        self.assertIn(f"{changelog} of an earlier file is deleted", self.reset("beginning"))
        harness.wait_until(lambda: changelog not in self.internal_topics(), self.internal_topics)

    def test_the_state_of_an_earlier_file_whose_input_is_gone_is_counted(self):
        self.begin(SUM)
        self.tool("delete", self.topic("sales"), 0, 2)
        self.write(None)
        self.reset("beginning", "state of an earlier file cannot be rebuilt in full: .* up to 2 records", loses=True)

    def test_a_job_that_has_never_run_loses_none(self):
        self.create(SUM)
        self.send("sales", ("a", 1), ("a", 2))
        self.tool("delete", self.topic("sales"), 0, 1)
        self.reset("end")

    def test_a_sum_of_a_compacted_topic_may_shrink(self):
        self.write(SUM)
        self.job.create_topics(self.topic("sales"), "--set", "cleanup.policy=compact")
        self.begin(SUM | {"table": False})
        self.reset("beginning", 'is compacted, but "last" does not take it as a table. Of up to 3 records')


class Tables(Case):
    def begin(self, last, **more):
        self.create(last, **more)
        self.send("shops", ("a", 1), ("b", 2), hours_ago=9)
        self.send("sales", ("a", 0), hours_ago=5)
        self.send("sales", ("b", 0))
        self.job.run()
        self.results()

    def test_each_way_to_a_lookup_table_starts_at_its_beginning(self):
        through = JOIN | {"from": {"left": "sales", "right": "rows"}}
        ways = {"direct": (JOIN, {}),
                "by": (JOIN | {"by": {"left": "key", "right": "key"}}, {}),
                "filter": (through, {"operators": {"rows": {"use": "sql", "from": "shops", "params": {
                    "table": True, "select": "SELECT n FROM record WHERE n > 0"}}}}),
                "broadcast": (through, {"repartitions": {"rows": {"from": "shops", "partition": "all"}}}),
                "computed": (through, {"operators": {"rows": SUM | {"from": "shops"}}})}
        for way, (last, more) in ways.items():
            with self.subTest(way):
                self.setUp()
                self.begin(last, **more)
                self.assertIn("to the beginning, as it is a table: 2 records will be read again", self.reset("1h"))
                self.job.run()
                self.assertEqual(self.results(), [("b", 2)])

    def test_a_table_is_read_again_after_a_reset_to_the_end(self):
        self.begin(JOIN)
        self.reset("end")
        self.send("sales", ("a", 0))
        self.job.run()
        self.assertEqual(self.results(), [("a", 1)])

    def test_a_sink_that_reads_the_table_by_itself_does_not_make_it_a_stream(self):
        self.create(JOIN, sinks={"out": {"topic": self.topic("out"), "from": "last"},
                                 "copy": {"use": "sqlite", "from": "shops", "params": {"file": "my.db", "upsert": "t"}}})
        sources = json.loads(self.job.call("reset", "--to", "end", "--json").stdout)["sources"]
        self.assertEqual({source["node"]: source["table"] for source in sources}, {"sales": False, "shops": True})

    def test_the_table_of_a_plugin_starts_at_its_beginning(self):
        self.create({"use": str(PLUGIN), "from": JOIN["from"], "params": {"field": "n"}})
        sources = json.loads(self.job.call("reset", "--to", "end", "--json").stdout)["sources"]
        self.assertEqual({source["node"]: source["table"] for source in sources}, {"sales": False, "shops": True})

    def test_a_time_has_no_effect_on_a_job_of_tables(self):
        self.begin({"use": "join_tables", "from": JOIN["from"], "select": "right.n AS n"})
        self.reset("1h", "--to has no effect: each source is a table")
        self.job.run()
        self.assertEqual(self.results(), [("a", 1), ("b", 2)])

    def test_an_aggregate_of_a_table_gets_all_rows_but_not_one_of_a_computed_table(self):
        self.write(SUM)
        self.job.create_topics()  # The topic is not compacted, since this file reads it as a stream.
        rows = SUM | {"table": True, "by": "'all'", "where": "n >= 0"}
        for last, more, table in ((rows, {}, True), (rows | {"from": "sums"}, {"operators": {"sums": SUM}}, False)):
            self.create(last, **more)
            (source,) = json.loads(self.job.call("reset", "--to", "end", "--json").stdout)["sources"]
            self.assertEqual(source["table"], table)

    def test_a_table_that_is_a_stream_too_follows_the_time_and_counts_its_lost_rows(self):
        self.begin(JOIN, sinks={"out": {"topic": self.topic("out"), "from": "last"},
                                "copy": {"topic": self.topic("copy"), "from": "shops"}})
        self.reset("1h", 'table of "last" loses up to 2 rows .* source "shops" is a stream too')

    def test_a_table_beyond_its_retention_is_counted(self):
        self.write(JOIN)
        self.job.create_topics(self.topic("shops"), "--set", "cleanup.policy=delete")
        self.begin(JOIN)
        self.tool("delete", self.topic("shops"), 0, 1)
        self.reset("1h", 'table of "last" cannot be rebuilt in full: .* up to 1 record ', loses=True)

    @unittest.skipIf(KAFKA, "Kafka deletes no records of a compacted topic on request")
    def test_the_start_of_a_compacted_table_is_no_loss(self):
        self.write(JOIN)
        self.job.create_topics(self.topic("shops"), "--set", "cleanup.policy=compact")
        self.begin(JOIN)
        self.tool("delete", self.topic("shops"), 0, 1)
        self.assertNotIn("no longer", self.reset("beginning"))

    def test_a_table_on_another_cluster_starts_at_its_beginning(self):
        far = self.enterContext(harness.Job({"application": "far", "sources": {"in": {"topic": "shops"}}}))
        far.create_topics()
        far.produce("shops", [{"key": "a", "value": {"n": 1}, "timestamp_ms": NOW_MS - 9 * HOUR_MS}])
        self.create(JOIN, clusters={"far": {"directory": str(far.folder / "far.data")}},
                    sources={"sales": {"topic": self.topic("sales")}, "shops": {"topic": "shops", "cluster": "far"}})
        self.send("sales", ("a", 0))
        self.job.run()
        self.reset("1h")
        self.job.run()
        self.assertEqual(self.results(), [("a", 1), ("a", 1)])


class NextRun(Case):
    def begin(self, last):
        self.create(last)
        self.send("sales", ("a", 1), ("b", 2))
        self.job.run()
        self.results()

    def assert_refused(self, pattern, code=1):
        """The run refuses the file, and so does the reset, which changes nothing."""
        before = self.offsets(), self.internal_topics()
        for words in ((), ("--execute",)):
            log = self.job.call("reset", "--to", "beginning", *words, code=code).stderr
            self.assertRegex(log, f"nothing was reset, since the job could not start afterwards.*{pattern}")
        self.assertEqual((self.offsets(), self.internal_topics()), before)
        return log

    def test_more_partitions_are_refused_with_advice_that_works(self):
        self.begin(SUM | {"by": "key", "partitions": 2})
        self.write(SUM | {"by": "key", "partitions": 6})
        advice = re.search(r"delete (\S+) and (\S+), and run topology reset", self.assert_refused("has 2 partitions, but 6"))
        for name in advice.groups():
            self.job.call("topics", "delete", name)
        self.reset("beginning")
        self.job.run()
        self.assertEqual(self.results(), [("a", 1), ("b", 2)])
        self.assertEqual(warnings(self.job.run()), [])  # The stores from before the reset are gone.

    def test_no_deletion_is_advised_if_the_reset_would_be_refused_after_it(self):
        join = JOIN | {"by": {"left": "key"}}
        self.begin(join)
        self.write(join | {"partitions": 3})
        for log in (self.assert_refused("has 1 partitions, but 3"), self.job.run(code=1)):
            self.assertIn("must have one partition count", log)
            self.assertNotIn("give up the state", log)

    def test_the_advice_names_all_topics_to_delete(self):
        def nodes(count):
            first = SUM | {"by": "key", "partitions": count}
            return {"last": first | {"from": "first", "by": "upper(key)"}, "operators": {"first": first}}
        self.create(**nodes(2))
        self.job.run()
        self.write(**nodes(3))
        advice = re.search(r"delete (.*), and run topology reset", self.assert_refused("has 2 partitions, but 3"))
        for name in re.split(", | and ", advice[1]):
            self.job.call("topics", "delete", name)
        self.reset("beginning")
        self.job.run()

    def test_a_source_with_other_partitions_is_refused_with_advice_that_works(self):
        self.begin(SUM)
        self.job.call("topics", "delete", self.topic("sales"))
        self.job.create_topics(partitions=2)
        self.send("sales", ("a", 5))
        advice = re.search(r"delete (\S+), and run topology reset", self.assert_refused("has 1 partitions, but 2"))
        self.job.call("topics", "delete", advice[1])
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.results(), [("a", 5)])

    def test_a_time_is_said_to_be_that_of_the_broker(self):
        for source, to, said in (({"timestamp": "n"}, "2h", True), ({"timestamp": "n"}, "beginning", False), ({}, "2h", False)):
            self.create(SUM, source)
            plan = self.job.call("reset", "--to", to).stdout
            self.assertEqual("by the broker's timestamps" in plan, said, plan)

    def test_parameters_that_an_operator_refuses(self):
        self.begin(SUM)
        self.write(SUM | {"params": {"columns": ["no_such_function(n) AS n"]}})
        self.assert_refused("no_such_function", code=2)

    def test_a_script_may_create_its_output_after_the_reset(self):
        self.begin(SUM | {"by": "key"})
        self.job.call("topics", "delete", self.topic("out"))
        self.reset("beginning", 'the job cannot start yet: topic .* of sink "out" does not exist')

    def test_a_changed_by_runs_after_the_reset_that_its_error_advises(self):
        self.begin(SUM | {"by": "key"})
        self.write(SUM | {"by": "upper(key)"})
        self.assertIn("--to beginning --execute (without --execute it tells what would be lost)", self.job.run(code=1))
        self.reset("beginning")
        self.job.run()
        self.assertEqual(self.results(), [("A", 1), ("B", 2)])


class ContinueFrom(Case):
    def restore_copy(self):
        shutil.rmtree(self.job.folder / "state")
        shutil.copytree(self.job.folder / "copy", self.job.folder / "state")

    def lose_changelog(self):
        self.job.call("topics", "delete", *(name for name in self.internal_topics() if name.endswith("-changelog")))

    def begin(self, last, *words, **more):
        """The copy has 1 in each partition, and the job has gone on to 11."""
        self.create(last, **more)
        for n in (1, 10):
            for partition in range(more.get("partitions", 1)):
                self.send("sales", (f"k{partition}", n), partition=partition)
            self.job.run(*words)
            if n == 1:
                self.job.call("state", "save", "copy")

    def totals(self):
        return sorted(map(int, re.findall(r'"n":(\d+)', self.job.call("state", "scan", "last").stdout)))

    def test_a_state_whose_repartition_was_purged_is_refused(self):
        self.begin(SUM | {"by": "key"}, *harness.NO_BYPASS)
        self.tool("delete", f"{self.name}-last_by-repartition", 0, self.offsets()[1])
        self.lose_changelog()
        self.restore_copy()
        before = self.offsets()
        self.assertRegex(self.job.run("--continue-from", "state", code=1), "is refused, and nothing was changed.* offsets")
        self.assertEqual(self.offsets(), before)
        self.assertRegex(self.job.run("--continue-from", "offsets"), "are missing from the state.*may hold many records")
        self.assertEqual(self.totals(), [1])

    def test_no_task_moves_if_one_refuses(self):
        for workers in (1, 3):
            with self.subTest(workers=workers):
                self.setUp()
                self.begin(SUM, partitions=3, workers=workers)
                self.tool("delete", self.topic("sales"), 2, 2)
                self.lose_changelog()
                self.restore_copy()
                self.assertIn("on_offset_lost", self.job.run("--continue-from", "state", code=1))
                self.assertNotIn("running", self.job.run("--set", "workers=1", code=1))
                self.job.run("--continue-from", "state", "--set", "sources.sales.on_offset_lost=earliest")
                self.assertEqual(self.totals(), [1, 11, 11])

    def test_a_state_is_not_emptied_for_an_offset_that_is_gone(self):
        self.begin(SUM)
        self.tool("commit", self.topic("sales"), 0, 0, self.name)
        self.tool("delete", self.topic("sales"), 0, 1)
        self.assertIn("nothing was changed", self.job.run("--continue-from", "empty", code=1))
        self.job.run("--continue-from", "state")
        self.assertEqual(self.totals(), [11])

    def test_each_choice_names_the_records_that_it_skips_or_repeats(self):
        choices = {"state": ("1 to 1 .* are skipped", 11), "offsets": ("1 to 1 .* count twice", 21),
                   "empty": ("0 to 0 .* are missing from the state", 10)}
        for choice, (said, total) in choices.items():
            with self.subTest(choice):
                self.setUp()
                self.begin(SUM)
                self.tool("commit", self.topic("sales"), 0, 1, self.name)
                (effect, _) = warnings(self.job.run("--continue-from", choice))
                self.assertRegex(effect, f"records at offsets {said}")
                self.assertEqual(self.totals(), [total])

    def test_moved_offsets_of_a_task_without_state_are_accepted_with_a_warning(self):
        self.begin(SUM | {"by": "key"})
        self.tool("commit", self.topic("sales"), 0, 1, self.name)
        self.job.run("--continue-from", "state", code=1)
        (warning,) = warnings(self.job.run("--continue-from", "offsets"))
        self.assertIn("count twice in the state downstream", warning)
        self.assertEqual(self.totals(), [21])

    def test_moved_offsets_stop_a_job_without_any_state(self):
        self.create(None, partitions=2)
        self.send("sales", ("a", 1), partition=0)
        self.job.run()
        self.send("sales", ("b", 2), ("c", 3), partition=1)
        self.tool("commit", self.topic("sales"), 1, 1, self.name)
        self.assertRegex(self.job.run(code=1), "another consumer.*--continue-from offsets.*reset FILE --to")
        self.job.run("--continue-from", "offsets")
        self.assertEqual(self.results(), [("a", 1), ("c", 3)])

    def test_a_job_that_has_run_stops_if_all_of_its_offsets_were_moved(self):
        for node in None, SUM:
            with self.subTest(node):
                self.setUp()
                self.create(node, partitions=1)
                self.send("sales", ("a", 1))
                self.job.run()
                self.send("sales", ("b", 2))
                self.tool("commit", self.topic("sales"), 0, 2, self.name)
                log = self.job.run(code=1)
                self.assertRegex(log, "--continue-from.*reset FILE --to")
                self.assertIn("another consumer", log)

    def test_a_copy_is_not_rolled_back_to_and_the_option_says_so(self):
        self.begin(SUM, workers=2)
        self.restore_copy()
        for choice in ("state", "offsets", "empty"):
            (warning,) = warnings(self.job.run("--continue-from", choice))
            self.assertIn(f"--continue-from {choice} {NO_EFFECT}", warning)
        self.assertEqual(self.totals(), [11])

    def test_the_option_says_that_it_moves_no_state_to_another_broker(self):
        self.begin(SUM)
        self.job.create_topics("--broker", "local:new")
        self.assertIn(NO_EFFECT, self.job.run("--continue-from", "state", "--broker", "local:new"))


class LostOffsets(Case):
    def lose_offsets(self):
        """A broker deletes the offsets of a topic with the topic."""
        self.job.call("topics", "delete", self.topic("sales"))
        self.job.create_topics()
        self.send("sales", ("a", 1), ("b", 2))

    def test_a_job_without_state_stops_before_it_repeats_or_skips(self):
        for start, said in (("earliest", "read from the beginning"), ("latest", "skipped")):
            with self.subTest(start):
                self.setUp()
                self.create(None, {"start": start})
                self.send("sales", ("a", 1), ("b", 2))
                self.assertEqual(warnings(self.job.run()), [])
                self.lose_offsets()
                self.assertRegex(self.job.run(code=1), f"has lost its offsets of topic .* 2 records are {said}.* --accept-loss")
                (warning,) = warnings(self.job.run("--accept-loss"))
                self.assertIn(said, warning)
                self.assertEqual(warnings(self.job.run()), [])

    def test_on_offset_lost_earliest_does_not_let_start_skip_records(self):
        self.create(None, {"start": "latest", "on_offset_lost": "earliest"})
        self.job.run()
        self.lose_offsets()
        self.assertIn("skipped, also those that were never processed", self.job.run(code=1))

    def test_empty_outputs_get_nothing_twice(self):
        self.create(None)
        self.job.run()
        self.lose_offsets()
        self.assertEqual(warnings(self.job.run()), [])


class DeletedRecords(Case):
    def test_consume_says_that_its_first_offset_is_gone(self):
        self.create(None)
        self.send("sales", ("a", 1), ("b", 2))
        self.tool("delete", self.topic("sales"), 0, 1)
        for offset, warns in ("0", True), ("1", False):
            done = self.job.call("consume", self.topic("sales"), "--from", offset, "--until-end")
            self.assertEqual("the records before offset 1" in done.stderr, warns, done.stderr)


class LostOffsetsOfASink(Case):
    def begin(self, last=None, **source):
        """The sink has written 1. Then 2 arrives, and its offsets expire."""
        sink = {"use": "files", "from": "last" if last else "sales", "params": {"folder": "lake", "compression": "none"}}
        self.create(last, source, {"lake": sink}, partitions=2)
        self.job.run()
        self.send("sales", ("a", 1))
        self.job.run()
        self.send("sales", ("a", 2))
        self.tool("forget", f"{self.name}/lake")

    def written(self):
        return sorted(row["n"] for file in self.job.folder.glob("lake/*.jsonl") for row in harness.objects(file.read_text()))

    def test_it_stops_before_it_repeats_or_skips(self):
        for last, start, said, written in ((None, "earliest", "written from the beginning", [1, 1, 2]),
                                           (None, "latest", "skipped", [1]),
                                           (SUM, "latest", "written from the beginning", [1, 1, 3])):
            with self.subTest(last=last, start=start):
                self.setUp()
                self.begin(last, start=start)
                self.assertRegex(self.job.run(code=1), f'sink "lake" has lost its offsets .* records are {said}.* --accept-loss')
                self.assertEqual(self.written(), [1])
                (warning,) = warnings(self.job.run("--accept-loss"))
                self.assertIn(said, warning)
                self.assertEqual(warnings(self.job.run()), [])
                self.assertEqual(self.written(), written)

    def test_a_reset_of_the_sink_chooses_the_place(self):
        self.begin()
        self.send("sales", ("a", 3), hours_ago=-0.75)  # Kafka takes no timestamp that is more than an hour ahead.
        self.assertIn("topology reset FILE --sink lake --to TIME --execute", self.job.run(code=1))
        later = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime((NOW_MS + HOUR_MS / 2) / 1000))
        self.job.call("reset", "--sink", "lake", "--to", later, "--execute")
        self.job.run()
        self.assertEqual(self.written(), [1, 3])

    def test_on_offset_lost_goes_on_with_a_warning(self):
        self.begin(on_offset_lost="earliest")
        (warning,) = warnings(self.job.run())
        self.assertIn("has lost its offsets", warning)

    def test_on_offset_lost_earliest_does_not_let_start_skip_records(self):
        self.begin(on_offset_lost="earliest", start="latest")
        self.assertIn("skipped, also those that were never written", self.job.run(code=1))

    def test_a_recreated_topic_has_no_record_that_was_written(self):
        self.begin()
        self.job.call("topics", "delete", self.topic("sales"))
        self.job.create_topics()
        self.send("sales", ("a", 5))
        if KAFKA and re.search(r"^librdkafka 2\.[012]\.", self.job.execute("version").stdout, re.M):  # It tells no topic ids.
            self.assertIn("or the topic was recreated", self.job.run(code=1))
            self.job.run("--accept-loss")
        self.assertEqual(warnings(self.job.run()), [])
        self.assertEqual(self.written(), [1, 5])
        self.tool("forget", f"{self.name}/lake")
        self.assertIn("has lost its offsets", self.job.run(code=1))


class DatabaseSinks(Case):
    def write_job(self, select, **params):
        sink = {"use": "sqlite", "from": "last", "params": {"file": "my.db", **(params or {"upsert": "totals"})}}
        self.write(SUM | {"select": select}, sinks={"rows": sink})

    def sql(self, statement):
        with contextlib.closing(sqlite3.connect(self.job.folder / "my.db", isolation_level=None)) as database:
            return database.execute(statement).fetchall()

    def begin(self, select, **params):
        self.sql("CREATE TABLE totals (shop text, region text, n integer, PRIMARY KEY (shop, region))")
        self.write_job(select, **params)
        self.job.create_topics()
        self.send("sales", ("a", 1), ("b", 2))

    def test_the_error_names_the_earlier_run_and_a_fix_that_works(self):
        self.begin("n")
        self.assertNotIn("earlier run", self.job.run(code=1))
        self.write_job("key AS shop, 'eu' AS region, n")
        self.reset("beginning", 'results of an earlier run wait for sink "rows" .* never empties that topic')
        error = self.job.run(code=1).splitlines()[-1]
        self.assertRegex(error, "primary key.* results of an earlier run wait")
        self.job.run("--set", re.search(r"--set (\S+=skip)", error)[1])
        self.assertEqual(self.sql("SELECT * FROM totals ORDER BY shop"), [("a", "eu", 1), ("b", "eu", 2)])
        self.reset("beginning")

    def test_an_error_that_cannot_be_skipped_comes_with_the_statement_that_passes_it(self):
        self.begin("n", write="INSERT INTO totals VALUES (:key, 'eu', 'a' LIKE 'b' ESCAPE :key || :key)")
        self.job.run(code=1)
        log = self.job.run(code=1)
        self.assertIn("drop them as the log says", log)
        self.sql(re.search(r"run: (UPDATE .*) sink=", log)[1])
        self.job.run()

    def test_the_option_counts_as_used_if_only_a_sink_needs_it(self):
        self.begin("key AS shop, 'eu' AS region, n")
        self.assertIn(NO_EFFECT, self.job.run("--continue-from", "offsets"))
        self.sql("DELETE FROM leat_position")
        self.assertNotIn(NO_EFFECT, self.job.run("--continue-from", "offsets"))


if __name__ == "__main__":
    unittest.main()
