#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A duration delays the results of its node. The next one takes that back, also for tombstones (rule S13)."""
import base64
import collections
import itertools
import json
import os
import random
import unittest

import harness

T = 1714554000000
SOURCES = ({}, {"timestamp": "at"})
ALL = "SELECT key, value FROM record"
PASS = {"use": "sql_keyed", "by": "key || ''", "params": {"state": "1", "select": ALL}}


def step(**params):
    return PASS | {"params": PASS["params"] | params}


def dated(expression):
    return step(select=f"SELECT key, value, {expression} AS timestamp FROM record")


ROWS_LATER = dated("CASE WHEN value IS NULL THEN timestamp ELSE timestamp + 10 END")
# Each record or tombstone puts the timer off by 10 ms.
TIMEOUT = step(state="timestamp", until="state + 10", end=f"SELECT key, {T} - timestamp AS v FROM record")
# It has timers, none of which gives a result.
SILENT_TIMERS = step(state="timestamp", until="state + 5000", end="SELECT 0 AS v FROM record WHERE false")
POSTPONED = 'the tombstone of key "k" waits for an earlier row.*date tombstones as their rows'


def change(ms, v, key="k", partition=0):
    return {"key": key, "value": v and {"v": v, "at": T + ms}, "timestamp_ms": T + ms, "partition": partition}


def value_of(record):
    return record["value"] and json.loads(record["value"])["v"]


def deletions_before(changes):
    """Returns for the value of each row how many tombstones of its key come before it."""
    counts, rows = collections.Counter(), {}
    for key, value in changes:
        if value is None:
            counts[key] += 1
        else:
            rows[value] = counts[key]
    return rows


def entries_left(job):
    """Returns the names of the entries for records that the last node's sorter has not removed."""
    prefix, live = b".order\0\0last\0", {}
    for record in job.consume("t-last_by-changelog"):
        key = base64.b64decode(record["key_base64"]) if "key_base64" in record else record["key"].encode()
        live[record["partition"], key] = "value_base64" in record or record["value"] is not None
    return [key for (_, key), is_live in live.items() if is_live and key.startswith(prefix) and key != prefix]


def chain(first=PASS, last=PASS, orders=("20ms", "20ms"), also=()):
    return {"first": first | {"from": "in", "order": orders[0]}, "last": last | {"from": ["first", *also], "order": orders[1]}}


def topology(operators, topics, source=None):
    return {"application": "t", "sources": {name: {"topic": name, **(source or {})} for name in topics},
            "operators": operators, "sinks": {"out": {"topic": "out", "from": "last"}}}


class Runs(harness.TestCase):
    def run_job(self, operators, inputs, source=None, runs=1):
        """Returns the output and the log. Each topic's records are spread over the runs, of which the last closes."""
        with harness.Job() as job:
            job.write(topology(operators, inputs, source))
            job.create_topics(partitions=3)
            log = ""
            for run in range(runs):
                for topic, records in inputs.items():
                    job.produce(topic, records[len(records) * run // runs:len(records) * (run + 1) // runs])
                log += job.run(*["--close-windows"] * (run == runs - 1))
            self.assertEqual(entries_left(job), [])
            return job.consume("out"), log

    def expect(self, operators, changes, values, others=None, sources=SOURCES, runs=1, warning=None):
        inputs = {"in": [change(*one) for one in changes]} | ({"b": [change(*one) for one in others]} if others else {})
        for source in sources:
            with self.subTest(source=source):
                out, log = self.run_job(operators, inputs, source, runs)
                self.assertEqual([value_of(record) for record in out if record["key"] == "k"], values)
                warnings = [line for line in log.splitlines() if "level=warn" in line and "still wait" not in line]
                self.assertEqual(len(warnings), 0 if warning is None else 1, warnings)
                if warning is not None:
                    self.assertRegex(warnings[0], warning)


class Places(Runs):
    def test_a_later_row_follows_the_tombstone(self):
        for orders in ("20ms", "20ms"), ("20ms", "5ms"), ("5ms", "20ms"), ("time", "20ms"), ("20ms", "time"):
            for changes in [(100, 1), (101, None), (102, 2)], [(100, 1), (100, None), (100, 2)]:
                with self.subTest(orders=orders, changes=changes):
                    self.expect(chain(orders=orders), changes, [1, None, 2])

    def test_it_does_so_behind_three_durations(self):
        nodes = chain(orders=("20ms", "30ms"))
        nodes["middle"] = PASS | {"from": "first", "order": "5ms"}
        nodes["last"]["from"] = "middle"
        self.expect(nodes, [(100, 1), (101, None), (101, 2)], [1, None, 2])

    def test_a_tombstone_comes_before_the_timers_of_a_later_time(self):
        self.expect(chain(last=TIMEOUT), [(100, 1), (109, None), (500, 2, "other")], [1, None, -119])

    def test_it_comes_after_the_timers_of_its_own_time(self):
        self.expect(chain(last=TIMEOUT), [(100, 1), (110, None), (500, 2, "other")], [1, -110, None, -120])

    def test_it_keeps_its_place_among_the_records_of_a_source_that_nothing_delays(self):
        self.expect(chain(also=["b"]), [(100, 1), (105, None), (115, 4)], [1, 2, None, 3, 4], others=[(103, 2), (107, 3)])

    def test_one_that_nothing_delays_stays_behind_its_row_whatever_its_timestamp(self):
        self.expect(chain(also=["b"]), [(50, 1)], [1, 2, None], others=[(100, 2), (90, None)])

    def test_a_node_with_state_that_merges_both_keeps_the_order_of_its_results(self):
        nodes = chain()
        nodes["middle"] = PASS | {"from": ["first", "b"], "order": "time"}
        nodes["last"]["from"] = "middle"
        out, _ = self.run_job(nodes, {"in": [change(100, None)], "b": [change(110, 1)]})
        self.assertEqual([value_of(record) for record in out], [1, None])

    def test_an_older_row_still_moves_before_it(self):
        self.expect(chain(orders=("5ms", "20ms")), [(100, None), (90, 1)], [1, None], sources=[{}])

    def test_the_tombstone_of_a_timer_has_the_time_of_that_timer(self):
        expiry = step(until="state + 5", state="timestamp", end="SELECT key, NULL AS value FROM record")
        self.expect(chain(first=expiry), [(100, 1), (106, 2)], [1, None, 2, None])

    def test_a_tombstone_follows_the_row_of_a_timer_with_its_own_time(self):
        self.expect(chain(first=TIMEOUT), [(100, 1), (110, None), (112, 2)], [1, -110, None, 2, -122])

    def test_it_stays_behind_a_row_that_is_dated_later(self):
        self.expect(chain(first=dated("timestamp + 10")), [(100, 1), (105, None)], [1, None], sources=[{}])
        self.expect(chain(first=dated("timestamp + 10")), [(100, 1), (105, None), (106, 2)], [1, None, 2])
        # The last deletion of a partition follows the last row at once, so its date gives it no place.
        self.expect(chain(first=dated("timestamp + 10")), [(100, 1), (105, None)], [1, None], sources=SOURCES[1:],
                    warning=POSTPONED + Warnings.MARK)
        self.expect(chain(first=ROWS_LATER), [(100, 1), (105, None)], [1, None], warning=POSTPONED)

    def test_so_do_its_copies(self):
        nodes = chain(first=ROWS_LATER) | {name: {"use": "sql", "from": "first", "params": {"select": ALL}} for name in "ab"}
        nodes["last"]["from"] = ["a", "b"]
        self.expect(nodes, [(100, 1), (105, None)], [1, 1, None, None], warning=POSTPONED)

    def test_a_row_that_the_same_record_gives_next_follows_it(self):
        replace = step(select="SELECT key, NULL AS value, timestamp + 10 AS timestamp FROM record "
                              "UNION ALL SELECT key, value, timestamp + 10 FROM record")
        self.expect(chain(first=replace), [(100, 1)], [None, 1])

    def test_a_deletion_does_not_take_an_earlier_row_with_a_later_date_for_the_next_row(self):
        nodes = {"later": {"use": "sql", "from": "in", "params": {"select": dated("timestamp + 4")["params"]["select"]}},
                 "last": PASS | {"from": "later", "order": "20ms"}}
        self.expect(nodes, [(100, 1), (102, None), (103, 2)], [1, None, 2], sources=SOURCES[1:])

    def test_a_later_row_that_is_dated_alike_does_not_hold_it_back(self):
        self.expect(chain(first=dated("timestamp + 10")), [(100, 1), (100, None), (100, 2)], [1, None, 2])

    def test_nor_does_one_that_has_come_first_from_another_task(self):
        groups = step(select="SELECT substr(key, 1, 3) AS key, value, timestamp + 10 AS timestamp FROM record")
        records = [record for group in range(20) for record in
                   (change(100 * group + 105, None, f"g{group:02}a"), change(100 * group + 107, 1, f"g{group:02}b", 1))]
        out, _ = self.run_job(chain(first=groups), {"in": records})
        self.assertEqual({record["key"]: value_of(record) for record in out}, {f"g{group:02}": 1 for group in range(20)})

    def test_a_tombstone_that_a_node_has_dated_later_follows_the_timers_before_that_date(self):
        self.expect(chain(first=dated("timestamp + 10"), last=TIMEOUT), [(100, 1), (112, None), (500, 2, "other")],
                    [1, -120, None, -132])

    def test_it_stays_behind_a_row_whose_delay_is_longer_than_the_duration(self):
        nodes = chain(orders=("30ms", "20ms"), also=["shorter"]) | {"shorter": PASS | {"from": "b", "order": "20ms"}}
        self.expect(nodes, [(100, 1)], [1, None], others=[(90, 7, "other"), (105, None), (200, 8, "other")])

    def test_it_stays_behind_a_later_date_after_a_restart(self):
        changes = [(100, 1), (122, 7, "other", 1), (105, None), (123, 8, "other", 1)]
        self.expect(chain(first=ROWS_LATER), changes, [1, None], runs=2, warning=POSTPONED)

    def test_so_does_one_whose_place_has_passed(self):
        before = [(100, 1), *((97, 7, f"other{i}", 1) for i in range(12)), (129, 8, "other", 1)]
        after = [(105, None), *[(140, 8, "other", 1)] * (len(before) - 1)]
        self.expect(chain(first=ROWS_LATER), before + after, [1, None], runs=2, warning=POSTPONED)

    def test_a_deletion_that_is_ahead_of_the_next_row_stays_before_it_when_both_get_a_new_date(self):
        for ms in 156, 9000:
            self.expect(chain(first=dated("timestamp + 10")), [(100, 1), (ms, None), (149, 2)], [1, None, 2], sources=SOURCES[1:])

    def test_no_row_moves_back_past_the_deletion_that_it_follows_in_its_partition(self):
        changes = [change(*one) for one in ((100, 1), (107, None), (110, 6, "other"), (105, 2))]
        for orders in ("time", "20ms"), ("2ms", "20ms"), ("20ms", "30ms"):
            for runs, filler in (1, []), (2, [change(111, 6, "other")] * 2):
                with self.subTest(orders=orders, runs=runs):
                    out, log = self.run_job(chain(orders=orders), {"in": changes + filler}, SOURCES[1], runs)
                    self.assertEqual([value_of(record) for record in out if record["key"] == "k"], [1, None, 2])
                    self.assertNotIn("overtakes", log)

    def test_which_rows_follow_a_deletion_does_not_depend_on_the_tasks_that_they_come_from(self):
        groups = step(select="SELECT substr(key, 1, 3) AS key, value FROM record")
        cases = [("time", [(0, 1, "a"), (7, None, "a"), (10, 2, "b"), (5, 3, "c")], [1, None, 3, 2]),
                 ("20ms", [(0, 1, "a"), (10, 2, "b"), (11, None, "a"), (5, 3, "c")], [1, 3, 2, None])]
        for order, changes, values in cases:
            # The second row of key "a" gives the deletion its place in every task.
            records = [change(100 * group + ms, v, f"g{group:02}{key}")
                       for group in range(1, 13) for ms, v, key in (*changes, (50, 4, "a"))]
            with self.subTest(order=order):
                out, _ = self.run_job(chain(first=groups, orders=(order, "20ms")), {"in": records}, SOURCES[1])
                for group in range(1, 13):
                    self.assertEqual([value_of(one) for one in out if one["key"] == f"g{group:02}"], [*values, 4])

    def test_a_deletion_from_another_source_does_not_hide_the_one_that_a_row_follows(self):
        nodes = chain(orders=("time", "20ms"), also=["other"]) | {"other": PASS | {"from": "b", "order": "time"}}
        portions = [("in", [(100, 1), (107, None), (110, 6, "o")]), ("b", [(103, None), (104, 8, "p")]), ("in", [(105, 2)])]
        with harness.Job(topology(nodes, ["in", "b"], SOURCES[1])) as job:
            job.create_topics(partitions=3)
            for topic, changes in portions:
                job.produce(topic, [change(*one) for one in changes])
                job.run()
            job.run("--close-windows")
            self.assertEqual([value_of(one) for one in job.consume("out") if one["key"] == "k"], [1, None, None, 2])

    def test_nor_does_one_from_another_partition_in_the_first_sorter(self):
        portions = [[(110, 1), (112, None), (114, 5, "o"), (101, 9, "o", 1)], [(111, None, "k", 1)], [(105, 2)]]
        at_once = [[one for changes in portions for one in changes]]
        for extra, runs in itertools.product(({}, {"order_field": "at"}), (portions, at_once)):
            nodes = {"last": PASS | {"from": "in", "order": "20ms"} | extra}
            with self.subTest(extra=extra, runs=runs), harness.Job(topology(nodes, ["in"], SOURCES[1])) as job:
                job.create_topics(partitions=2)
                for changes in runs:
                    job.produce("in", [change(*one) for one in changes])
                    job.run()
                job.run("--close-windows")
                self.assertEqual([value_of(one) for one in job.consume("out") if one["key"] == "k"], [1, None, 2, None])
                self.assertEqual(entries_left(job), [])

    def test_late_changes_keep_their_order_although_they_share_one_sort_key(self):
        ahead = [*((150, 7, f"other{i}", 1) for i in range(12)), (200, 8, "other", 1)]
        late = [(100, 1), (101, None), (102, 2), (103, None), (104, 3)]
        changes = ahead + late + [(200, 8, "other", 1)] * (len(ahead) - len(late))
        out, _ = self.run_job(chain(orders=("20ms", "100ms")), {"in": [change(*one) for one in changes]}, SOURCES[1], runs=2)
        self.assertEqual([value_of(one) for one in out if one["key"] == "k"], [1, None, 2, None, 3])

    def test_a_row_that_another_task_makes_of_a_deletion_has_the_same_place_for_each_key(self):
        marker = step(select="SELECT substr(key, 1, 3) AS key, json_object('v', -1) AS value FROM record WHERE value IS NULL")
        nodes = chain(orders=("time", "20ms"), also=["marker"])
        nodes["marker"] = marker | {"from": "in", "by": "key || 'x'", "order": "time"}
        records = [change(100 * key + ms, v, f"k{key:02}")
                   for key in range(1, 13) for ms, v in ((0, 1), (10, 2), (5, None), (50, 3))]
        out, _ = self.run_job(nodes, {"in": records}, SOURCES[1])
        for key in range(1, 13):
            self.assertEqual([value_of(one) for one in out if one["key"] == f"k{key:02}"], [1, -1, 2, None, 3])

    def test_it_does_not_take_back_more_than_was_added_before_the_job_changed(self):
        def nodes(order):
            return {"first": PASS | {"from": "in", "order": order}, "middle": PASS | {"from": "first", "order": "5ms"},
                    "last": PASS | {"from": "middle", "order": "50ms"}}
        inputs = [(100, 1), (110, 5, "other"), (90, None)], [(100, 1), (112, None), (111, 5, "other")]
        for source, changes in zip(SOURCES, inputs, strict=True):
            with self.subTest(source=source), harness.Job(topology(nodes("time"), ["in"], source)) as job:
                job.create_topics(partitions=3)
                job.produce("in", [change(*one) for one in (*changes, (114, 6, "another", 2))])
                job.run()
                job.write(topology(nodes("30ms"), ["in"], source))
                job.run("--close-windows")
                self.assertEqual([value_of(record) for record in job.consume("out") if record["key"] == "k"], [1, None])

    def test_a_change_of_the_duration_upstream_swaps_no_waiting_row_and_leaves_no_entry(self):
        cases = [(ROWS_LATER, "time", "20ms", [(100, 1), (102, 7, "other", 1)], [(105, None)], [1, None]),
                 (PASS, "time", "20ms", [(100, 1), (110, 7, "other")], [(110, None), (110, 2)], [1, None, 2]),
                 (ROWS_LATER, "20ms", "time", [(100, 1), (101, None), (122, 7, "other", 1)], [(200, 2)], [1, None, 2])]
        for first, old, new, before, after, values in cases:
            with self.subTest(old=old, before=before), harness.Job() as job:
                for order, changes, flags in (old, before, []), (new, after, ["--close-windows"]):
                    job.write(topology(chain(first=first, orders=(order, "20ms")), ["in"]))
                    job.create_topics(partitions=3)
                    job.produce("in", [change(*one) for one in changes])
                    job.run(*flags)
                self.assertEqual([value_of(record) for record in job.consume("out") if record["key"] == "k"], values)
                self.assertEqual(entries_left(job), [])

    def test_it_stays_behind_a_row_that_is_dated_later_than_the_next_row(self):
        first = dated("timestamp + CASE value->>'v' WHEN 1 THEN 15 WHEN 2 THEN 5 ELSE 0 END")
        self.expect(chain(first=first), [(100, 1), (101, 2), (102, None)], [2, 1, None], warning=POSTPONED)


class RandomChanges(Runs):
    def test_a_duration_upstream_changes_no_result_of_sorted_partitions(self):
        for seed in range(4):
            draw = random.Random(seed)
            records, ms = [], 100
            for number in range(1, 400):
                ms += draw.choice([0, 0, 1, 2, 7])
                key = draw.randrange(6)
                records.append(change(ms, draw.choice([number, number, None]), f"k{key}", key % 3))
            records += [change(ms + 100, 1, "end", partition) for partition in range(3)]
            for source in SOURCES:
                with self.subTest(seed=seed, source=source):
                    results = []
                    for first in "time", draw.choice(["3ms", "20ms"]):
                        out, log = self.run_job(chain(last=TIMEOUT, orders=(first, "20ms")), {"in": records}, source)
                        results.append(sorted(((record["key"], value_of(record)) for record in out), key=lambda pair: pair[0]))
                        self.assertNotIn("overtakes", log)
                    self.assertGreater(len(results[0]), len(records))
                    self.assertEqual(results[1], results[0])

    def test_no_tombstone_passes_an_earlier_row_whatever_the_dates_and_pauses(self):
        for seed in range(8):
            draw = random.Random(seed)
            lead = f"coalesce(value->>'v' % {draw.choice([2, 7, 19])}, 0)"
            orders = "20ms", draw.choice(["20ms", "30ms"])
            # Each run gets the records of one partition, which is then often behind the other.
            records, times, runs = [], [100, 100], 10
            for run in range(runs):
                for _ in range(12):
                    times[run % 2] += draw.choice([0, 1, 2, 7])
                    value = draw.choice([len(records) + 1] * 2 + [None])
                    records.append(change(times[run % 2], value, f"k{run % 2}{draw.randrange(4)}", run % 2))
            with self.subTest(seed=seed):
                out, _ = self.run_job(chain(first=dated(f"timestamp + {lead}"), orders=orders), {"in": records}, runs=runs)
                self.assertEqual(len(out), len(records))
                given = deletions_before((one["key"], one["value"] and one["value"]["v"]) for one in records)
                found = deletions_before((one["key"], value_of(one)) for one in out)
                self.assertEqual([row for row in given if found[row] > given[row]], [])


class Warnings(Runs):
    """Where a tombstone cannot get its place, the run says so if that changes the order of its key."""

    ROW = r'node "last": the row of key "k" for the time \d+ overtakes an earlier tombstone'
    TIMER = r'node "last": the timer of key "k" for the time \d+ overtakes an earlier tombstone'
    ORDER = r'.*write "order": "time" in place of the duration upstream'
    MARK = r".*send a row that marks the deletion in place of the tombstone"

    def log_of(self, operators, changes, source=None):
        return self.run_job(operators, {"in": [change(*one) for one in changes]}, source)[1]

    @staticmethod
    def diamond(order, last=PASS):
        nodes = chain(last=last, orders=(order, "20ms"), also=["others"])
        return nodes | {"others": {"use": "sql", "from": "in", "params": {"select": ALL + " WHERE key = 'other'"}}}

    def test_one_source_comes_by_paths_with_different_durations(self):
        self.assertRegex(self.log_of(self.diamond("20ms"), [(100, 1), (101, None), (102, 2)]), self.ROW + self.ORDER)
        self.expect(self.diamond("20ms"), [(100, 1), (101, None), (102, 2)], [1, None, 2], sources=SOURCES[1:])
        for source in SOURCES:
            self.assertRegex(self.log_of(self.diamond("20ms", TIMEOUT), [(100, 1), (109, None)], source), self.TIMER + self.ORDER)
        self.expect(self.diamond("time"), [(100, 1), (101, None), (102, 2)], [1, None, 2])
        self.expect(self.diamond("20ms"), [(100, 1), (101, None), (122, 2)], [1, None, 2])

    def test_a_duration_is_shorter_than_the_delay_before_a_node_with_timers(self):
        changes = [(100, 1), (109, 2), (115, 7, "other")]
        self.expect(chain(last=TIMEOUT, orders=("20ms", "5ms")), changes, [1, -110, 2, -119], sources=[{}],
                    warning='come up to 20ms after their timestamp.*write "order": "20ms" on "last"')
        self.expect(chain(last=TIMEOUT), changes, [1, 2, -119], sources=[{}])
        with harness.Job(topology(chain(last=TIMEOUT, orders=("20ms", "5ms")), ["in"])) as job:
            self.assertTrue(json.loads(job.call("check", "--strict", "--json").stdout)["repeatable"])

    def test_a_timer_that_the_tombstone_sets_is_no_reason(self):
        self.expect(self.diamond("20ms", TIMEOUT), [(100, None), (500, 1)], [None, -110, 1, -510], sources=[{}])

    def test_a_row_has_the_same_millisecond_behind_a_node_with_timers(self):
        changes = [(100, 1), (101, None), (101, 2)]
        self.assertRegex(self.log_of(chain(first=SILENT_TIMERS), changes), self.ROW + self.ORDER)
        self.expect(chain(first=SILENT_TIMERS, orders=("time", "20ms")), changes, [1, None, 2])

    def test_so_does_a_row_after_the_tombstone_of_a_timer(self):
        expiry = step(until="state + 5", state="timestamp", end="SELECT key, NULL AS value FROM record")
        self.assertRegex(self.log_of(chain(first=expiry), [(100, 1), (105, 2)]), self.ROW + self.ORDER)

    def test_the_tombstone_is_made_from_a_result_with_a_delay(self):
        def run(unmatched):
            nodes = {"joined": {"use": "join_streams", "from": {"left": "in", "right": "b"},
                                "params": {"type": "left", "before": "0ms", "after": "5ms", "grace": "15ms"}},
                     "rows": {"use": "sql", "from": "joined", "params": {"select":
                              f"SELECT CASE WHEN value->'right'->>'v' IS NULL THEN {unmatched} ELSE value->'left' END AS value "
                              "FROM record"}},
                     "last": PASS | {"from": "rows", "order": "25ms"}}
            return self.run_job(nodes, {"in": [change(100, 1), change(110, 2)], "b": [change(110, 3)]})
        self.assertRegex(run("NULL")[1], self.ROW + self.MARK)
        out, log = run("json_object('v', 0)")
        self.assertEqual([value_of(record) for record in out], [0, 2])
        self.assertNotIn("level=warn", log)

    def test_a_source_that_only_a_sorter_without_a_duration_has_read_is_no_reason(self):
        nodes = chain(last=TIMEOUT, also=["plain"]) | {"plain": PASS | {"from": "b", "order": "time"}}
        inputs = {"in": [change(100, 1), change(500, 2, "other")],
                  "b": [change(90, 7, "other"), change(115, None), change(501, 8, "another")]}
        for source in SOURCES:
            out, log = self.run_job(nodes, inputs, source)
            self.assertEqual([value_of(record) for record in out if record["key"] == "k"], [1, -110, None, -125])
            self.assertNotIn("overtakes", log)

    def test_it_comes_last_in_its_millisecond_behind_a_node_with_timers(self):
        nodes = chain(first=SILENT_TIMERS | {"order_field": "created"})
        self.assertRegex(self.log_of(nodes, [(100, 1), (101, None), (102, 2)]), self.ROW)

    def test_it_is_behind_its_partition_and_a_later_row_moves_past_it(self):
        for order in "20ms", "5ms":
            log = self.log_of({"last": PASS | {"from": "in", "order": order}}, [(100, 1, "other"), (90, None), (92, 2)])
            self.assertRegex(log, self.ROW + self.MARK)

    def test_it_is_behind_its_partition_and_a_timer_of_the_second_node_passes_it(self):
        log = self.log_of(chain(last=TIMEOUT), [(100, 1), (115, 7, "other"), (108, None)])
        self.assertRegex(log, self.TIMER + self.MARK)

    def test_a_tombstone_overtakes_a_row_that_is_moved_forward(self):
        for source in SOURCES:
            log = self.log_of(chain(first=dated("timestamp + 10"), orders=("time", "20ms")), [(100, 1), (105, None)], source)
            self.assertRegex(log, r'node "last": the tombstone of key "k" overtakes an earlier row' + self.MARK)
        self.expect(chain(first=dated("timestamp + 10"), orders=("time", "20ms")), [(100, 1), (105, -1)], [1, -1])


class Cost(Runs):
    def test_the_tombstones_of_a_busy_key_take_no_longer_than_those_of_many_keys(self):
        def cpu_seconds(first, keys):
            records = [change(100 + i, i if i % 10 else None, f"k{i % keys}") for i in range(60000)]
            before = os.times().children_user
            out, _ = self.run_job(chain(first=first, orders=("1m", "1m")), {"in": records})
            self.assertEqual(len(out), len(records))
            return os.times().children_user - before
        for first in dated("timestamp + 10"), dated("timestamp + CASE WHEN value IS NULL THEN 0 ELSE 30000 END"):
            self.assertLess(cpu_seconds(first, 1), 1 + 4 * cpu_seconds(first, 6001))

    def test_nor_do_its_rows_that_come_late_among_deletions(self):
        def cpu_seconds(orders, keys):
            records = [change(100 + i - 3 * (i % 5 == 3), i if i % 10 else None, f"k{i % keys}") for i in range(90000)]
            before = os.times().children_user
            out, _ = self.run_job(chain(orders=orders), {"in": records}, SOURCES[1])
            self.assertEqual(len(out), len(records))
            return os.times().children_user - before
        for orders in ("time", "2m"), ("1ms", "2m"):
            self.assertLess(cpu_seconds(orders, 1), 1 + 2 * cpu_seconds(orders, 6001))


if __name__ == "__main__":
    unittest.main()
