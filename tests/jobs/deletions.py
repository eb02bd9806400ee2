#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/reference/lookup-tables.md for deletions and late changes. Times are seconds after START."""
import itertools
import json
import re
import subprocess
import threading
import unittest

import harness

MEMBERS = str(harness.BUILD / "tests" / "engine_operators" / "members.so")
START, YEARS_LATER = 1_600_000_000_000, 10**8
JOIN_BY, KEYED_BY = {"left": "key", "right": "key"}, {"events": "key", "rows": "key"}
DEBEZIUM = {"format": {"type": "raw", "unwrap": "debezium"}}


def ms(second):
    return START + 1000 * second


def row(key, second):
    return {"key": key, "value": {"at": ms(second)}, "timestamp_ms": ms(YEARS_LATER)}


def deletion(key, second):
    return {"key": key, "value": None, "timestamp_ms": ms(second)}


def from_debezium(changes):
    """The connector sends each change years after it was made."""
    for change in changes:
        event = {"op": "u" if change["value"] else "d", "after": change["value"], "source": {"ts_ms": change["timestamp_ms"]}}
        yield {"key": change["key"], "value": event, "timestamp_ms": ms(YEARS_LATER)}
        if not change["value"]:
            yield deletion(change["key"], YEARS_LATER)


def join(by=None, **params):
    return {"use": "join_table", "from": {"left": "events", "right": "rows"}, "select": "right.at AS row",
            "params": {"type": "left", "history": "0ms", **params}, **({"by": by} if by else {})}


def keyed(**keys):
    return {"use": MEMBERS, "from": {"events": "events", "rows": "rows"}, **keys}


def seconds_of(records):
    """Returns for each result, in order of time, the time of its row or None."""
    found = (json.loads(harness.text_of(record["value"]))["row"]
             for record in sorted(records, key=lambda one: one["timestamp_ms"]))
    return [(at - START) // 1000 if at else None for at in found]


class Case(harness.TestCase):
    def define(self, node, partitions=1, sinks=None, **table):
        """A first run keeps the table from being loaded ahead of the events."""
        self.job.write({"application": "t", "operators": {"n": node},
                        "sinks": {"out": {"topic": "out", "from": "n"}, **(sinks or {})},
                        "sources": {"events": {"topic": "events", "timestamp": "at"},
                                    "rows": {"topic": "rows", "timestamp": "at", **table}}})
        self.job.create_topics(partitions=partitions)
        if node["use"] == "join_table":
            self.job.run()

    def run_on(self, changes, events, *words):
        self.job.produce("rows", changes)
        self.job.produce("events", [row(key, second) for key, second in events])
        return self.job.run(*words)

    def found(self):
        return seconds_of(self.job.consume("out"))

    def expect(self, nodes, changes, events, expected, **table):
        for node in nodes:
            with self.subTest(node=node), harness.Job() as self.job:
                self.define(node, **table)
                self.assertNotIn("level=warn", self.run_on(changes, events, "--close-windows"))
                self.assertEqual(self.found(), expected)


class Order(Case):
    def test_a_deletion_has_the_time_of_the_database(self):
        changes = list(from_debezium([row("a", 1), row("b", 2), deletion("a", 9), deletion("b", 14),
                                      row("a", 20), deletion("a", 30)]))
        self.expect([join(), join(JOIN_BY, history="1s"), keyed(), keyed(by=KEYED_BY)], changes,
                    [("a", 5), ("a", 10), ("b", 12), ("b", 15), ("a", 25), ("a", 35)], [1, None, 2, None, 20, None], **DEBEZIUM)

    def test_a_deletion_neither_outlasts_nor_delays_a_row_behind_it(self):
        changes = [row("a", 1), row("b", 2), deletion("a", YEARS_LATER), row("a", 10), deletion("c", YEARS_LATER), row("b", 20)]
        self.expect([join(), join(history="1s"), join(JOIN_BY, history="1s", wait="2s"), keyed(by=KEYED_BY, order="3s")], changes,
                    [("a", 5), ("a", 12), ("b", 22), ("a", YEARS_LATER + 1)], [1, 10, 20, 10])

    def test_with_history_a_deletion_delays_no_deletion_behind_it(self):
        changes = [row("a", 1), row("b", 2), deletion("b", YEARS_LATER), deletion("a", 9), row("c", 20)]
        self.expect([join(history="1s"), join(JOIN_BY, history="1s")], changes, [("a", 5), ("a", 12), ("b", 13)], [1, None, 2])

    def test_a_deletion_never_precedes_its_row(self):
        self.expect([join(history="1m"), keyed()], [row("a", 1), row("a", 10), deletion("a", 3)],
                    [("a", 5), ("a", 11)], [1, None])

    def test_changes_that_a_connector_repeats_leave_the_versions_as_they_are(self):
        changes = [row("a", 1), deletion("a", 9), row("a", 20), deletion("a", 30), row("a", 29), deletion("a", 40), row("a", 50)]
        self.define(join(history="1h"), **DEBEZIUM)
        repeated = [{**change, "key": str(first)} for first in range(len(changes)) for change in changes + changes[first:]]
        self.run_on(list(from_debezium(repeated)), [])
        self.run_on([], [(str(first), at) for at in (5, 12, 25, 35, 45, 55) for first in range(len(changes))])
        self.assertEqual(self.found(), [at for at in (1, None, 20, 29, None, 50) for _ in changes])

    def test_a_row_that_comes_back_with_an_old_time_erases_no_version(self):
        self.expect([join(history="1m", wait="1m")], [row("a", 10), row("a", 20), deletion("a", 30), row("a", 5)],
                    [("a", 12), ("a", 25), ("a", 35)], [10, 20, 5])

    def test_the_changes_of_a_key_in_two_partitions_go_by_their_times(self):
        self.define(join(JOIN_BY, history="1h"), partitions=2)
        for partition, changes in enumerate(([row("c", 8), deletion("b", 9), row("a", 20)],
                                             [row("a", 1), row("b", 2), deletion("a", 9)])):
            self.run_on([{**change, "partition": partition} for change in changes], [])
        self.run_on([], [("a", 5), ("b", 6), ("a", 12), ("b", 13), ("a", 25)])
        self.assertEqual(self.found(), [1, 2, None, None, 20])

    def test_a_record_that_is_too_old_to_wait_finds_a_row_of_its_own_time(self):
        """An event that `where` drops makes it too old. The table's topic sorts after the repartition."""
        self.define({**join({"left": "key"}, history="1m", wait="2s"), "where": {"left": "key = 'a'"}}, topic="updates")
        self.job.produce("events", [row("b", 20), row("a", 10)])
        self.job.produce("updates", [row("a", 10)])
        self.job.run("--close-windows")
        self.assertEqual(self.found(), [10])

    def test_a_row_that_fails_where_keeps_its_time(self):
        node = {**join(history="1m", wait="1m"), "where": {"right": f"at <> {ms(30)}"}}
        self.expect([node], [row("a", 1), row("a", 30), row("a", 20)], [("a", 25), ("a", 35)], [20, None])

    def test_order_moves_no_row_before_the_deletion_of_its_key(self):
        changes = [row("a", 3), row("b", 10), deletion("a", 4), row("a", 5), row("c", 6)]
        self.expect([keyed(by=KEYED_BY, order="1m")], changes, [("c", 7), ("a", 20)], [6, 5])

    def test_a_record_whose_wait_has_ended_sees_no_later_deletion(self):
        for behind in [], [row("b", 40)]:
            self.expect([join(wait="5s")], [row("a", 1), deletion("a", 20), *behind],
                        [("a", 5), ("c", 15), ("a", 30)], [1, None, None])

    def test_a_deletion_from_the_future_leaves_later_runs_sorted(self):
        self.define(keyed(by=KEYED_BY))
        self.run_on([row("a", 1), deletion("a", YEARS_LATER)], [("a", 5)], "--close-windows")
        self.assertNotIn("level=warn", self.run_on([row("a", 12), row("a", 14)], [("a", 11), ("a", 13), ("a", 15)]))
        self.assertEqual(self.found(), [1, None, 12, 14])

    def test_a_waiting_deletion_is_stored(self):
        self.define(keyed(by=KEYED_BY, order="1m"))
        self.run_on([row("a", 1), deletion("a", 9)], [("a", 5)])
        self.run_on([], [("a", 7), ("a", 12)], "--close-windows")
        self.assertEqual(self.found(), [1, 1, None])

    def test_the_tombstone_of_debezium_has_the_time_of_its_deletion_after_a_restart(self):
        self.define(keyed(), sinks={"copy": {"topic": "copy", "from": "rows"}}, **DEBEZIUM)
        changes = list(from_debezium([row("a", 1), deletion("a", 9)]))
        self.run_on(changes[:2], [])
        self.run_on([changes[2], deletion("b", 11)], [])
        self.assertEqual([record["timestamp_ms"] for record in self.job.consume("copy")], [ms(1), ms(10) - 1, ms(10) - 1, ms(11)])

    def test_a_second_delete_event_of_a_key_keeps_its_own_time(self):
        self.define(join(), sinks={"copy": {"topic": "copy", "from": "rows"}}, **DEBEZIUM)
        self.run_on(list(from_debezium([deletion("a", 9), deletion("a", 30)])), [])
        self.assertEqual([record["timestamp_ms"] + 1 for record in self.job.consume("copy")], [ms(10), ms(10), ms(31), ms(31)])

    def test_a_deletion_in_whole_seconds_is_no_later_than_its_event(self):
        self.define(join(), sinks={"copy": {"topic": "copy", "from": "rows"}}, **DEBEZIUM)
        times = [(ms(9), ms(9) + 120, ms(9) + 120), (ms(9), ms(8), ms(9)), (ms(9) + 1, ms(9) + 120, ms(9) + 1)]
        events = [{"op": "d", "source": {"ts_ms": logged}, "ts_ms": seen} for logged, seen, _ in times]
        self.run_on([{"key": "a", "value": event} for event in events], [])
        self.assertEqual([record["timestamp_ms"] for record in self.job.consume("copy")], [dated for _, _, dated in times])

    def test_operators_and_sinks_see_no_header_of_a_repartition(self):
        self.define({"use": "sql", "from": ["events", "rows"], "table": True, "by": "key",
                     "params": {"select": "SELECT at FROM record"}})
        self.run_on([row("a", 1), deletion("a", 2)], [])
        self.assertEqual([(record["value"], record.get("headers") or None) for record in self.job.consume("out")],
                         [(harness.text_of({"at": ms(1)}), None), (None, None)])


class Samples(Case):
    def tried(self, changes, events, *words):
        inputs = [f"--input={name}={self.job.write_file(f'{name}.jsonl', harness.json_lines(texts))}"
                  for name, records in (("rows", changes), ("events", events)) if records
                  for texts in [[{**record, "value": harness.text_of(record["value"])} for record in records]]]
        return harness.objects(self.job.call("try", *inputs, "--format", "json", "--output", "json", *words).stdout)

    def test_try_and_its_saved_case_keep_the_place_of_a_deletion(self):
        self.define(keyed(by=KEYED_BY), **DEBEZIUM)
        changes = list(from_debezium([row("a", 1), deletion("a", 9)]))
        self.assertEqual(seconds_of(self.tried(changes, [row("a", 5), row("a", 12)], "--save", "case.jsonl")), [1, None])
        steps = harness.objects((self.job.folder / "case.jsonl").read_text())
        self.assertEqual([json.loads(harness.text_of(step["value"]))["row"] for step in steps if "from" in step], [ms(1), 0])

    def test_try_sorts_no_row_before_the_deletion_of_its_key(self):
        self.define(keyed(by=KEYED_BY))
        self.assertEqual(seconds_of(self.tried([row("a", 3), row("b", 10), deletion("a", 4), row("a", 5)], [row("a", 20)])), [5])

    def test_produce_sorts_no_row_before_the_deletion_of_an_empty_key(self):
        self.define(keyed(by=KEYED_BY))
        self.job.create_topics()
        changes = [{**one, "value": harness.text_of(one["value"])} for one in (row("", 10), deletion("", 11), row("", 5))]
        self.job.call("produce", "rows", "--sort", "--format", "json", given=harness.json_lines(changes))
        self.assertEqual([one["value"] for one in self.job.consume("rows")], [one["value"] for one in changes])

    def test_try_keeps_the_order_of_the_changes_of_a_row(self):
        self.job.file = "job.sql"
        for view in "CREATE VIEW v AS SELECT at FROM rows; CREATE SINK out FROM v;", "CREATE SINK out FROM rows;":
            self.job.write_file("job.sql",
                                "CREATE SOURCE rows (k TEXT PRIMARY KEY, at TIMESTAMP, WATERMARK FOR at AS at);" + view)
            results = self.tried([row("a", 30), row("a", 10), row("b", 20), row("", 25), row("", 5)], [])
            self.assertEqual({one["key"]: one["timestamp_ms"] for one in results}, {"a": ms(10), "b": ms(20), "": ms(5)})

    def test_as_of_finds_the_versions_of_groups(self):
        self.job.file = "job.sql"
        self.job.write_file("job.sql", """
            CREATE SOURCE events (k TEXT, at TIMESTAMP, WATERMARK FOR at AS at);
            CREATE SOURCE rows (k TEXT, at TIMESTAMP, WATERMARK FOR at AS at - INTERVAL '1' MINUTE);
            CREATE VIEW counts AS SELECT k, count(*) AS n FROM rows GROUP BY k;
            CREATE VIEW sums AS SELECT k, sum(n) AS n FROM counts GROUP BY k;
            CREATE VIEW pairs AS SELECT c.k, c.n + s.n AS n FROM counts c JOIN sums s ON c.k = s.k;
        """ + "".join(f"""CREATE VIEW of_{view} AS SELECT v.n FROM events e
                            JOIN {view} FOR SYSTEM_TIME AS OF e.at AS v ON e.k = v.k;
                          CREATE SINK {view}_out FROM of_{view};""" for view in ("counts", "sums", "pairs")))
        self.job.create_topics(partitions=2)
        for topic, seconds in ("rows", (50, 20, 10, 40, 30)), ("events", (15, 25, 35, 45, 55)):
            self.job.produce(topic, [{"key": None, "value": {"k": "a", "at": ms(at)}, "partition": i % 2}
                                     for i, at in enumerate(seconds)])
        self.job.run("--close-windows")
        for view, factor in ("counts", 1), ("sums", 1), ("pairs", 2):
            self.assertEqual(sorted((one["timestamp_ms"], json.loads(one["value"])["n"])
                                    for one in self.job.consume(f"{view}_out")),
                             [(ms(10 * n + 5), factor * n) for n in range(1, 6)])


class LateChanges(Case):
    CHANGES, EVENTS = [row("a", 1), row("b", 40), row("c", 10), row("a", 11)], [("a", 20), ("b", 50)]

    def test_only_a_change_for_a_joined_record_is_late_and_its_advice_works(self):
        self.define(join(history="1m"))
        warnings = re.findall(r"level=warn.*", self.run_on(self.CHANGES, self.EVENTS))
        self.assertEqual(len(warnings), 1, warnings)
        self.assertRegex(warnings[0],
                         rf'row "a" at time {ms(11)} came too late for a record .* needed "wait": "30s" .* the stream\.')
        self.expect([join(history="1m", wait="30s")], self.CHANGES, self.EVENTS, [11, 40])

    def test_a_late_deletion_is_found_after_a_restart(self):
        for node in join(JOIN_BY, history="1m"), join(wait="5s"), keyed(by=KEYED_BY):
            with self.subTest(node=node), harness.Job() as self.job:
                self.define(node)
                self.assertNotIn("idle", self.run_on([row("a", 1)], self.EVENTS))
                self.assertRegex(self.run_on([deletion("a", 10)], []), r'level=warn.*"idle": "\w+" on source "rows"')

    def test_no_warning_advises_an_idle_above_its_limit(self):
        for node in join(history="1m"), keyed():
            with self.subTest(node=node), harness.Job() as self.job:
                self.define(node)
                self.run_on([row("a", 1)], [("a", 90000)])
                self.assertIn('"idle" above the longest pause of source "rows"', self.run_on([row("a", 10)], []))

    def test_a_deletion_that_waits_behind_a_later_one_is_named(self):
        self.define(keyed())
        changes = [row("a", 1), deletion("b", 100), deletion("a", 9), row("c", 20)]
        self.assertIn("follows a later deletion", self.run_on(changes, [("a", 12)]))


class Live(Case):
    def start_purge(self):
        """Deletes a row every few milliseconds, until the test ends."""
        producer = self.job.start("produce", "rows", "--format", "json", stdin=subprocess.PIPE, text=True)
        ended = threading.Event()

        def purge():
            for number in itertools.takewhile(lambda _: not ended.wait(0.005), itertools.count()):
                print(json.dumps(deletion(f"old{number}", YEARS_LATER)), file=producer.stdin, flush=True)

        thread = threading.Thread(target=purge)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(ended.set)

    def test_a_purge_holds_up_no_stream(self):
        jobs = []
        for node, table in (join(JOIN_BY, history="1s"), {}), (join(wait="1s"), {"idle": "1s"}), (keyed(by=KEYED_BY), {}):
            self.job = self.enterContext(harness.Job())
            self.define(node, **table)
            self.job.produce("rows", [row("a", 1)])
            self.job.produce("events", [row("a", second) for second in (5, 6, 20)])
            self.start_purge()
            self.job.start("run", stderr=subprocess.DEVNULL)
            jobs.append(self.job)
        for job in jobs:
            results = harness.objects(job.call("consume", "out", "--count", 2, "--format", "json").stdout)
            self.assertEqual(seconds_of(results), [1, 1])

    def test_a_record_that_comes_after_a_later_deletion_is_named(self):
        self.define(keyed())
        self.job.produce("rows", [row("a", 1), deletion("a", 9)])
        self.job.produce("events", [row("b", 2)])
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.job.call("consume", "out", "--count", 1)
        self.job.produce("events", [row("a", 5)])
        self.job.call("consume", "out", "--count", 2)
        run.terminate()
        self.assertRegex(run.stderr.read(), r'level=warn.*"idle": "6s" on source "events"')

    def test_a_deletion_that_is_older_than_its_partition_is_only_suspected(self):
        """The deletion takes effect at 10, with a row that came before the task remembered the key."""
        for between in [], [row("a", 2)]:
            with self.subTest(between=between), harness.Job() as self.job:
                self.define(join(history="1m"))
                log = self.job.folder / "run.log"
                with log.open("w") as stderr:
                    self.job.start("run", stderr=stderr)
                steps = ([row("a", 1), row("a", 10)], row("b", 11)), ([], row("a", 1)), (between, row("b", 12)), ([], row("a", 5))
                for count, (changes, event) in enumerate(steps, 1):
                    self.job.produce("rows", changes)
                    self.job.produce("events", [event])
                    self.job.call("consume", "out", "--count", count)
                self.job.produce("rows", [deletion("a", 3)])
                harness.wait_until(lambda log=log: "came too late" in log.read_text(), log.read_text)
                self.assertIn("if one of them has that key", log.read_text())
                self.assertEqual(self.found(), [1, 2 if between else 1, None, None])

    def test_slow_tasks_take_turns_with_each_other_and_with_the_next(self):
        """The first block of one partition alone would take longer than the harness waits."""
        slow = {"use": MEMBERS, "from": {"events": "events"}, "params": {"sleep": 200}}
        count = {"use": "aggregate", "from": "slow", "by": "key", "params": {"columns": ["count(*) AS n"]}}
        self.job.write({"application": "t", "sources": {"events": {"topic": "events"}}, "operators": {"slow": slow, "n": count},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics(partitions=2)
        self.job.produce("events", [{"key": str(i % 2), "value": "", "partition": i % 2} for i in range(4000)])
        self.job.start("run", stderr=subprocess.DEVNULL)
        self.job.call("consume", "out", "--count", 1)
        harness.wait_until(lambda: {record["key"] for record in self.job.consume("out")} == {"0", "1"},
                           lambda: "one partition has had no turn")


if __name__ == "__main__":
    unittest.main()
