#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A duration delays the results of its node. They keep their place, so the next one takes that back (rules S13 to S16)."""
import base64
import collections
import itertools
import json
import os
import random
import subprocess
import unittest

import harness

T = 1714554000000
SOURCES = ({}, {"timestamp": "at"})
ALL = "SELECT key, value FROM record"
PASS = {"use": "sql_keyed", "by": "key || ''", "params": {"state": "1", "select": ALL}}


def step(**params):
    return PASS | {"params": PASS["params"] | params}


DATING = str(harness.BUILD / "tests" / "engine_operators" / "dating.so")
ALL_LATER, ROWS_LATER = {"rows": 10, "tombstones": 10}, {"rows": 10}
# Each record or tombstone puts the timer off by 10 ms.
TIMEOUT = step(state="timestamp", until="state + 10", end=f"SELECT key, {T} - timestamp AS v FROM record")
# It has timers, none of which gives a result.
SILENT_TIMERS = step(state="timestamp", until="state + 5000", end="SELECT 0 AS v FROM record WHERE false")
MARKER = step(select="SELECT key, coalesce(value, json_object('v', -1)) AS value FROM record")
EXPIRY = step(until="state + 5", state="timestamp", end="SELECT key, NULL AS value FROM record")


def change(ms, v, key="k", partition=0, **fields):
    return {"key": key, "value": v and {"v": v, "at": T + ms, **fields}, "timestamp_ms": T + ms, "partition": partition}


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


def chain(first=PASS, last=PASS, orders=("20ms", "20ms"), also=(), dates=None):
    """With `dates`, a plugin with these parameters dates the results of the first node later."""
    dating = {} if dates is None else {"dated": {"use": DATING, "from": "first", "params": dates}}
    return {"first": first | {"from": "in", "order": orders[0]}, **dating,
            "last": last | {"from": ["dated" if dating else "first", *also], "order": orders[1]}}


def diamond(last=PASS, orders=("20ms", "20ms")):
    return chain(last=last, orders=orders, also=["others"]) | {
        "others": {"use": "sql", "from": "in", "params": {"select": ALL + " WHERE key = 'other'"}}}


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
            self.assertEqual(entries_left(job) if "by" in operators["last"] else [], [])
            return job.consume("out"), log

    def expect(self, operators, changes, values, others=None, sources=SOURCES, runs=1, warning=None):
        inputs = {"in": [one if isinstance(one, dict) else change(*one) for one in changes]}
        inputs |= {"b": [change(*one) for one in others]} if others else {}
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

    def test_a_node_that_merges_both_waits_for_the_delay(self):
        nodes = chain()
        nodes["middle"] = PASS | {"from": ["first", "b"], "order": "time"}
        nodes["last"]["from"] = "middle"
        out, _ = self.run_job(nodes, {"in": [change(100, None)], "b": [change(110, 1)]})
        self.assertEqual([value_of(record) for record in out], [None, 1])

    def test_an_older_row_still_moves_before_it(self):
        self.expect(chain(orders=("5ms", "20ms")), [(100, None), (90, 1)], [1, None], sources=[{}])

    def test_the_tombstone_of_a_timer_has_the_time_of_that_timer(self):
        for ms in 105, 106:
            self.expect(chain(first=EXPIRY), [(100, 1), (ms, 2)], [1, None, 2, None])

    def test_a_row_follows_the_row_of_a_timer_with_its_own_time(self):
        self.expect(chain(first=TIMEOUT), [(100, 1), (110, 2)], [1, -110, 2, -120])

    def test_a_tombstone_follows_the_row_of_a_timer_with_its_own_time(self):
        self.expect(chain(first=TIMEOUT), [(100, 1), (110, None), (112, 2)], [1, -110, None, 2, -122])

    def test_it_stays_behind_a_row_that_is_dated_later(self):
        for dates in ALL_LATER, ROWS_LATER:
            self.expect(chain(dates=dates), [(100, 1), (105, None)], [1, None])
            self.expect(chain(dates=dates), [(100, 1), (105, None), (106, 2)], [1, None, 2])

    def test_so_do_its_copies(self):
        nodes = chain(dates=ROWS_LATER) | {name: {"use": "sql", "from": "dated", "params": {"select": ALL}} for name in "ab"}
        nodes["last"]["from"] = ["a", "b"]
        self.expect(nodes, [(100, 1), (105, None)], [1, 1, None, None])

    def test_a_row_that_the_same_record_gives_next_follows_it(self):
        replace = step(select=f"SELECT key, NULL AS value FROM record UNION ALL {ALL}")
        for dates in None, ALL_LATER:
            self.expect(chain(first=replace, dates=dates), [(100, 1)], [None, 1])

    def test_a_later_row_that_is_dated_alike_does_not_hold_it_back(self):
        self.expect(chain(dates=ALL_LATER), [(100, 1), (100, None), (100, 2)], [1, None, 2])

    def test_nor_does_one_that_has_come_first_from_another_task(self):
        groups = step(select="SELECT substr(key, 1, 3) AS key, value FROM record")
        records = [record for group in range(20) for record in
                   (change(100 * group + 105, None, f"g{group:02}a"), change(100 * group + 107, 1, f"g{group:02}b", 1))]
        out, _ = self.run_job(chain(first=groups, dates=ALL_LATER), {"in": records})
        self.assertEqual({record["key"]: value_of(record) for record in out}, {f"g{group:02}": 1 for group in range(20)})

    def test_a_tombstone_that_a_node_has_dated_later_follows_the_timers_before_that_date(self):
        self.expect(chain(dates=ALL_LATER, last=TIMEOUT), [(100, 1), (112, None), (500, 2, "other")],
                    [1, -120, None, -132])

    def test_it_stays_behind_a_row_whose_delay_is_longer_than_the_duration(self):
        nodes = chain(orders=("30ms", "20ms"), also=["shorter"]) | {"shorter": PASS | {"from": "b", "order": "20ms"}}
        self.expect(nodes, [(100, 1)], [1, None], others=[(90, 7, "other"), (105, None), (200, 8, "other")])

    def test_it_stays_behind_a_later_date_after_a_restart(self):
        changes = [(100, 1), (122, 7, "other", 1), (105, None), (123, 8, "other", 1)]
        self.expect(chain(dates=ROWS_LATER), changes, [1, None], runs=2)

    def test_so_does_one_whose_place_has_passed(self):
        before = [(100, 1), *((97, 7, f"other{i}", 1) for i in range(12)), (129, 8, "other", 1)]
        after = [(105, None), *[(140, 8, "other", 1)] * (len(before) - 1)]
        self.expect(chain(dates=ROWS_LATER), before + after, [1, None], runs=2)

    def test_a_deletion_that_is_ahead_of_the_next_row_stays_before_it_when_both_get_a_new_date(self):
        for ms in 156, 9000:
            self.expect(chain(dates=ALL_LATER), [(100, 1), (ms, None), (149, 2)], [1, None, 2], sources=SOURCES[1:])

    def test_no_row_moves_back_past_the_deletion_that_it_follows_in_its_partition(self):
        changes = [change(*one) for one in ((100, 1), (107, None), (110, 6, "other"), (105, 2))]
        for orders in ("time", "20ms"), ("2ms", "20ms"), ("20ms", "30ms"):
            for runs, filler in (1, []), (2, [change(111, 6, "other")] * 2):
                with self.subTest(orders=orders, runs=runs):
                    out, _ = self.run_job(chain(orders=orders), {"in": changes + filler}, SOURCES[1], runs)
                    self.assertEqual([value_of(record) for record in out if record["key"] == "k"], [1, None, 2])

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
                 (None, "time", "20ms", [(100, 1), (110, 7, "other")], [(110, None), (110, 2)], [1, None, 2]),
                 (ROWS_LATER, "20ms", "time", [(100, 1), (101, None), (122, 7, "other", 1)], [(200, 2)], [1, None, 2])]
        for dates, old, new, before, after, values in cases:
            with self.subTest(old=old, before=before), harness.Job() as job:
                for order, changes, flags in (old, before, []), (new, after, ["--close-windows"]):
                    job.write(topology(chain(dates=dates, orders=(order, "20ms")), ["in"]))
                    job.create_topics(partitions=3)
                    job.produce("in", [change(*one) for one in changes])
                    job.run(*flags)
                self.assertEqual([value_of(record) for record in job.consume("out") if record["key"] == "k"], values)
                self.assertEqual(entries_left(job), [])

    def test_a_row_that_is_made_of_a_deletion_has_the_same_place_on_one_partition_and_on_several(self):
        for partitions in 1, 3:
            with harness.Job(topology(chain(first=MARKER, orders=("time", "5ms")), ["in"], SOURCES[1])) as job:
                job.create_topics(partitions=partitions)
                job.produce("in", [change(*one) for one in ((110, 1), (103, None), (113, 2))])
                job.run("--close-windows")
                self.assertEqual([value_of(one) for one in job.consume("out")], [-1, 1, 2])

    def test_such_a_row_stays_among_the_rows_that_are_dated_alike(self):
        for orders in ("time", "20ms"), ("2ms", "20ms"), ("20ms", "20ms"):
            with self.subTest(orders=orders):
                self.expect(chain(first=MARKER, orders=orders, dates=ALL_LATER), [(100, 1), (105, None), (107, 2), (300, 3)],
                            [1, -1, 2, 3], sources=SOURCES[1:])

    def test_the_later_dates_of_another_source_do_not_move_one_that_is_ahead_behind_the_next_row(self):
        nodes = chain(first=MARKER, orders=("time", "20ms"), also=["dated"])
        nodes["dated"] = {"use": DATING, "from": "b", "params": {"rows": 15}}
        inputs = {"in": [change(*one) for one in ((100, 1), (110, None), (107, 2), (300, 3))], "b": [change(50, 7, "k")]}
        out, _ = self.run_job(nodes, inputs, SOURCES[1])
        self.assertEqual([value_of(one) for one in out], [7, 1, -1, 2, 3])

    def test_it_does_so_in_a_task_that_has_seen_none_of_them_yet(self):
        with harness.Job(topology(chain(first=MARKER, orders=("time", "20ms"), dates=ALL_LATER), ["in"], SOURCES[1])) as job:
            job.create_topics(partitions=3)
            for changes in [(105, None)], [(104, 1, "k", 1), (300, 2)]:
                job.produce("in", [change(*one) for one in changes])
            job.run("--close-windows")
            self.assertEqual([value_of(one) for one in job.consume("out")], [1, -1, 2])

    def test_it_stays_behind_a_row_that_is_dated_later_than_the_next_row(self):
        self.expect(chain(dates={}), [change(100, 1, later=15), change(101, 2, later=5), (102, None)], [2, 1, None])

    def test_one_source_may_come_by_paths_with_different_durations(self):
        self.expect(diamond(), [(100, 1), (101, None), (102, 2)], [1, None, 2])
        self.expect(diamond(TIMEOUT), [(100, 1), (109, None), (500, 2, "other")], [1, None, -119])

    def test_a_row_of_the_same_millisecond_follows_it_behind_a_node_with_timers(self):
        for extra in {}, {"order_field": "created"}:
            self.expect(chain(first=SILENT_TIMERS | extra), [(100, 1), (101, None), (101, 2)], [1, None, 2])

    def test_the_first_node_with_order_field_moves_it_too(self):
        self.expect(chain(last=TIMEOUT | {"order_field": "created"}), [(100, 1), (109, None), (500, 2, "other")], [1, None, -119])

    def test_one_that_is_made_of_a_result_with_a_delay_moves_as_that_result_would(self):
        nodes = {"joined": {"use": "join_streams", "from": {"left": "in", "right": "b"},
                            "params": {"type": "left", "before": "0ms", "after": "5ms", "grace": "15ms"}},
                 "rows": {"use": "sql", "from": "joined", "params": {"select":
                          "SELECT CASE WHEN value->'right'->>'v' IS NOT NULL THEN value->'left' END AS value FROM record"}},
                 "last": PASS | {"from": "rows", "order": "25ms"}}
        self.expect(nodes, [(100, 1), (110, 2)], [None, 2], others=[(110, 3)], sources=[{}])

    def test_a_source_that_only_a_sorter_without_a_duration_has_read_keeps_its_place(self):
        nodes = chain(last=TIMEOUT, also=["plain"]) | {"plain": PASS | {"from": "b", "order": "time"}}
        inputs = {"in": [change(100, 1), change(500, 2, "other")],
                  "b": [change(90, 7, "other"), change(115, None), change(501, 8, "another")]}
        for source in SOURCES:
            out, _ = self.run_job(nodes, inputs, source)
            self.assertEqual([value_of(record) for record in out if record["key"] == "k"], [1, -110, None, -125])

    def test_a_row_waits_behind_a_tombstone_that_is_behind_its_partition(self):
        for order in "20ms", "9ms":
            self.expect({"last": PASS | {"from": "in", "order": order}}, [(100, 1, "other"), (90, None), (92, 2)], [None, 2])


class DeletionRuns(Runs):
    """The task that reads the source gives a deletion its place (rule D5)."""

    HOLD = step(state="CASE WHEN value IS NOT NULL THEN timestamp END", until="state + 10",
                end=f"SELECT key, {T} - timestamp AS v FROM record")

    def expired(self, records, tasks, **keys):
        with harness.Job(topology({"last": self.HOLD | {"from": "in", "partitions": tasks} | keys}, ["in"], SOURCES[1])) as job:
            job.create_topics(partitions=1)
            job.produce("in", records)
            job.run("--close-windows")
            return sorted(one["key"] for one in job.consume("out") if one["value"] and value_of(one) < 0)


class Deletions(DeletionRuns):
    def test_it_comes_before_the_next_row_whichever_task_gets_that(self):
        records = [change(100 * key + ms, v, f"{name}{key}") for key in range(1, 13)
                   for ms, v, name in ((0, 1, "k"), (9000, None, "k"), (5, 2, "other"))]
        for tasks in 1, 4:
            self.assertEqual(self.expired(records, tasks), sorted(f"other{key}" for key in range(1, 13)))

    def test_a_later_row_of_its_key_that_is_out_of_order_takes_it_along(self):
        self.expect({"last": PASS | {"from": "in", "order": "20ms"}}, [(100, 1), (9000, None), (110, 3), (105, 2)],
                    [1, None, 2, 3], sources=SOURCES[1:])

    def test_one_of_another_key_does_not_in_any_task(self):
        records = [change(100 * key + ms, v, f"{name}{key}") for key in range(1, 13)
                   for ms, v, name in ((0, 1, "k"), (12, None, "k"), (15, 2, "other"), (5, 3, "other"))]
        for tasks in 1, 4:
            self.assertEqual(self.expired(records, tasks, order="20ms")[:12], sorted(f"k{key}" for key in range(1, 13)))

    def test_the_end_of_a_run_waits_for_no_next_row(self):
        self.expect({"last": PASS | {"from": "in"}}, [(100, 1), (105, None)], [1, None], sources=[SOURCES[1] | {"idle": "1h"}])

    def test_it_stays_before_the_next_row_at_the_time_0(self):
        rows = [change(100, 1, at=0), change(100, None), change(100, 2, at=0)]
        self.expect({"last": PASS | {"from": "in"}}, rows, [1, None, 2], sources=[SOURCES[1] | {"timestamp_unit": "ms"}])


class ManyDeletions(DeletionRuns):
    def test_the_next_row_may_follow_more_deletions_than_a_buffer_holds(self):
        keys = [f"k{key}" for key in range(25000)]
        records = [*(change(100, 1, key) for key in keys), *(change(9000, None, key) for key in keys),
                   change(105, 2, "next"), change(500, 3, "last")]
        self.assertEqual(self.expired(records, 4), ["last", "next"])

    def test_as_many_may_end_the_input(self):
        keys = [f"k{key}" for key in range(25000)]
        self.assertEqual(self.expired([*(change(100, 1, key) for key in keys), *(change(105, None, key) for key in keys)], 4), [])


class LiveDeletions(harness.TestCase):
    def test_a_deletion_at_the_end_of_its_partition_waits_for_a_row_that_comes_without_a_pause(self):
        nodes = {"last": Deletions.HOLD | {"from": "in", "partitions": 4}}
        job = topology(nodes, ["in"], SOURCES[1])
        self.job.write(job | {"sinks": job["sinks"] | {"copy": {"topic": "copy", "from": "in"}}})
        self.job.create_topics(partitions=1)
        process = self.job.start("run", stderr=subprocess.DEVNULL)
        for key in range(1, 9):
            self.job.produce("in", [change(100 * key, 1, f"k{key}"), change(9000, None, f"k{key}")])
            harness.wait_until(lambda key=key: any(one["key"] == f"k{key}" for one in self.job.consume("copy")),
                               lambda: "no copy")
            self.job.produce("in", [change(100 * key + 5, 2, f"other{key}")])
        process.terminate()
        process.wait()
        self.job.run("--close-windows")
        expired = [one["key"] for one in self.job.consume("out") if one["value"] and value_of(one) < 0]
        self.assertEqual(sorted(expired), [f"other{key}" for key in range(1, 9)])


class Delays(Runs):
    """A node with timers or several paths waits for the delay of its input, whatever its `order` says."""

    def test_no_timer_fires_between_two_records_that_have_a_delay(self):
        for order in "5ms", "time", None:
            nodes = chain(last=TIMEOUT, orders=("20ms", order))
            nodes["last"] = {key: value for key, value in nodes["last"].items() if value is not None}
            self.expect(nodes, [(100, 1), (109, 2), (115, 7, "other")], [1, 2, -119])

    def test_no_record_of_another_path_passes_one_that_has_a_delay(self):
        for order in "5ms", "time":
            self.expect(chain(orders=("20ms", order), also=["b"]), [(100, 1), (110, None), (112, 4, "other")], [1, 2, None, 3],
                        others=[(105, 2), (112, 3)])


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
                        out, _ = self.run_job(chain(last=TIMEOUT, orders=(first, "20ms")), {"in": records}, source)
                        results.append(sorted(((record["key"], value_of(record)) for record in out), key=lambda pair: pair[0]))
                    self.assertGreater(len(results[0]), len(records))
                    self.assertEqual(results[1], results[0])

    def test_no_tombstone_passes_an_earlier_row_whatever_the_dates_and_pauses(self):
        for seed in range(8):
            draw = random.Random(seed)
            leads = draw.choice([2, 7, 19])
            orders = "20ms", draw.choice(["20ms", "30ms"])
            # Each run gets the records of one partition, which is then often behind the other.
            records, times, runs = [], [100, 100], 10
            for run in range(runs):
                for _ in range(12):
                    times[run % 2] += draw.choice([0, 1, 2, 7])
                    value = draw.choice([len(records) + 1] * 2 + [None])
                    records.append(change(times[run % 2], value, f"k{run % 2}{draw.randrange(4)}", run % 2,
                                          later=len(records) % leads))
            with self.subTest(seed=seed):
                out, _ = self.run_job(chain(dates={}, orders=orders), {"in": records}, runs=runs)
                self.assertEqual(len(out), len(records))
                given = deletions_before((one["key"], one["value"] and one["value"]["v"]) for one in records)
                found = deletions_before((one["key"], value_of(one)) for one in out)
                self.assertEqual([row for row in given if found[row] > given[row]], [])


class Refusals(Runs):
    """Where a tombstone cannot get its place, the file is refused or the record fails."""

    PASSED = r'node "last": a timer of key "k" has passed this tombstone by 2 ms, since "order" .* a row that marks the deletion'
    BEHIND = [(100, 1), (115, 7, "other"), (108, None)]
    DATED = "SELECT key, value, timestamp + 10 AS timestamp FROM record"

    def stop_of(self, job, changes, *flags):
        job.create_topics(partitions=3)
        job.produce("in", [change(*one) for one in changes])
        return job.run(*flags, code=1)

    def values(self, job):
        return [value_of(one) for one in job.consume("out") if one["key"] == "k"]

    def test_a_tombstone_that_a_timer_has_passed_stops_the_run_until_the_durations_go(self):
        alone = {"last": TIMEOUT | {"from": "in", "order": "20ms"}}
        for nodes, source in itertools.product((alone, chain(last=TIMEOUT)), SOURCES):
            with self.subTest(nodes=list(nodes), source=source), harness.Job(topology(nodes, ["in"], source)) as job:
                self.assertRegex(self.stop_of(job, self.BEHIND, "--close-windows"), self.PASSED)
                self.assertRegex(job.run("--close-windows", code=1), self.PASSED)
                job.write(topology({name: node | {"order": "time"} for name, node in nodes.items()}, ["in"], source))
                job.run("--close-windows")
                self.assertEqual(self.values(job)[:3], [1, -110, None])

    def test_a_row_that_marks_the_deletion_is_sorted(self):
        self.expect(chain(last=TIMEOUT), [*self.BEHIND[:2], (108, -1)], [1, -1, -118])

    def test_so_is_one_that_the_job_makes_of_the_tombstone(self):
        select = "SELECT coalesce(value, json_object('v', -1)) AS value FROM record"
        marked = {"use": "sql", "from": "in", "params": {"select": select}}
        in_task = {key: value for key, value in TIMEOUT.items() if key != "by"}
        for last, after in itertools.product((TIMEOUT, in_task), ([], [(116, 8, "other")])):
            nodes = {"marked": marked, "last": last | {"from": "marked", "order": "20ms"}}
            for source in SOURCES:
                out, _ = self.run_job(nodes, {"in": [change(*one) for one in self.BEHIND + after]}, source)
                self.assertEqual([value_of(one) for one in out if one["key"] == "k"], [1, -1, -118])

    def test_a_row_that_a_tombstone_has_held_back_is_not_told_to_set_a_shorter_order(self):
        self.expect({"last": PASS | {"from": "in", "order": "20ms"}}, [(100, 1), (90, None), (92, 2)], [1, None, 2],
                    sources=[{}], warning="092 came after .*100, because it follows a tombstone of its key; send a row")

    def test_on_error_decides_also_if_the_timer_has_fired_in_an_earlier_run(self):
        nodes = chain(last=TIMEOUT | {"on_error": "dead_letter"})
        with harness.Job(topology(nodes, ["in"]) | {"dead_letter": "dead"}) as job:
            job.create_topics(partitions=1)
            job.produce("in", [change(*one) for one in (*self.BEHIND, (132, 8, "other"))])
            job.run()
            self.assertEqual(self.values(job), [1, -110])
            job.run("--close-windows")
            self.assertEqual(self.values(job), [1, -110])
            self.assertEqual([(one["key"], one["value"]) for one in job.consume("dead")], [("k", None)])

    def test_a_timer_of_another_key_or_without_an_effect_is_no_reason(self):
        nodes = chain(last=TIMEOUT)
        self.expect(nodes, [(100, 7, "another"), (107, 1), (115, 7, "other"), (108, None)], [1, None, -118])
        self.expect(nodes, [(100, 1), (107, 2), (115, 7, "other"), (108, None)], [1, 2, None, -118])

    def test_nor_is_a_tombstone_whose_clock_is_further_behind_than_the_duration(self):
        self.expect(chain(last=TIMEOUT), [(100, 1), (115, 7, "other"), (50, None)], [1, -110, None, -60], sources=SOURCES[1:])

    def check(self, dating, last=PASS):
        nodes = {"dated": dating | {"from": "in"}, "last": last | {"from": "dated", "order": "20ms"}}
        with harness.Job(topology(nodes, ["in"])) as job:
            done = job.call("check", code=None)
            return done.returncode, done.stderr

    def test_sql_that_computes_the_timestamp_and_passes_tombstones_is_refused_and_the_advice_ends_that(self):
        selects = [self.DATED, "SELECT *, at AS timestamp FROM record WHERE key <> 'x'",
                   "SELECT json_set(value, '$.a', 1) AS value, at AS timestamp FROM record WHERE v > 1 OR value IS NULL",
                   "SELECT CASE WHEN value IS NULL THEN NULL ELSE json_object('a', v) END AS value, at AS timestamp FROM record",
                   "SELECT replace(value, 'a', 'b') AS value, at AS timestamp FROM record",
                   "SELECT iif(key <> 'x', value, '{}') AS value, at AS timestamp FROM record"]
        nodes = [*({"use": "sql", "params": {"select": select}} for select in selects), step(select=self.DATED),
                 PASS | {"select": "*, at AS timestamp"}]
        for dating in nodes:
            with self.subTest(dating=dating):
                code, said = self.check(dating)
                self.assertEqual(code, 2)
                self.assertRegex(said, r'operators\.last\.order: node "dated" computes timestamp and passes tombstones.*'
                                       r'"where": "value IS NOT NULL" on "dated"')
                self.assertEqual(self.check(dating | {"where": "value IS NOT NULL"})[0], 0)

    def test_it_is_not_if_no_tombstone_comes_to_a_node_that_minds_it(self):
        for select in (self.DATED + " WHERE value IS NOT NULL", self.DATED + " WHERE key <> 'x' AND v > 1", ALL,
                       "SELECT v, at AS timestamp FROM record",
                       "SELECT json_object('a', v) AS value, at AS timestamp FROM record",
                       "SELECT coalesce(value, '{}') AS value, at AS timestamp FROM record",
                       "SELECT CASE WHEN value IS NULL THEN '{}' ELSE value END AS value, at AS timestamp FROM record"):
            with self.subTest(select=select):
                self.assertEqual(self.check({"use": "sql", "params": {"select": select}})[0], 0)
        total = {"use": "aggregate", "params": {"columns": ["list(v) AS vs"]}}
        self.assertEqual(self.check({"use": "sql", "params": {"select": self.DATED}}, total)[0], 0)

    def test_nor_may_sql_compute_the_timestamp_of_rows_that_it_has_made_of_deletions(self):
        def check(dating, source=SOURCES[1], **nodes):
            nodes = {name: node | {"from": before} for before, (name, node) in zip(("in", *nodes), nodes.items(), strict=False)}
            nodes |= {"dated": dating | {"from": list(nodes)[-1]}, "last": PASS | {"from": "dated", "order": "20ms"}}
            with harness.Job(topology(nodes, ["in"], source)) as job:
                done = job.call("check", code=None)
                return done.returncode, done.stderr

        select, dropping = self.DATED + " WHERE value IS NOT NULL", {"where": "value IS NOT NULL"}
        for dating in step(select=select), {"use": "sql", "params": {"select": select}}:
            with self.subTest(dating=dating):
                code, said = check(dating, first=MARKER)
                self.assertEqual(code, 2)
                self.assertRegex(said, r'node "dated" computes timestamp for rows that are made of tombstones.*'
                                       r'"where": "value IS NOT NULL" on "first"')
                self.assertEqual(check(dating, first=MARKER | dropping)[0], 0)
                self.assertEqual(check(dating, SOURCES[0], first=MARKER)[0], 0)
                self.assertEqual(check(dating, first=step(select="SELECT key, v, at FROM record"))[0], 0)
                self.assertEqual(check(dating, expiring=EXPIRY | dropping, first=MARKER)[0], 0)

    def test_a_plugin_that_dates_rows_later_before_a_single_duration_gets_a_warning(self):
        nodes = chain(dates=ALL_LATER, orders=("time", "20ms"))
        for source in SOURCES:
            log = self.run_job(nodes, {"in": [change(100, 1), change(105, None)]}, source)[1]
            self.assertRegex(log, r'node "last": the tombstone of key "k" may overtake an earlier row.*marks the deletion')
        self.expect(nodes, [(100, 1), (105, -1)], [1, -1])
        nodes = chain(first=MARKER, dates=ALL_LATER, orders=("time", "20ms"))
        log = self.run_job(nodes, {"in": [change(100, 1), change(9000, None), change(107, 2)]}, SOURCES[1])[1]
        self.assertIn('the tombstone of key "k" may overtake an earlier row', log)


class Cost(Runs):
    def test_the_tombstones_of_a_busy_key_take_no_longer_than_those_of_many_keys(self):
        def cpu_seconds(dates, keys):
            records = [change(100 + i, i if i % 10 else None, f"k{i % keys}") for i in range(60000)]
            before = os.times().children_user
            out, _ = self.run_job(chain(dates=dates, orders=("1m", "1m")), {"in": records})
            self.assertEqual(len(out), len(records))
            return os.times().children_user - before
        for dates in ALL_LATER, {"rows": 30000}:
            self.assertLess(cpu_seconds(dates, 1), 1 + 4 * cpu_seconds(dates, 6001))

    def test_a_tombstone_that_is_far_behind_takes_no_longer_for_the_timers_that_have_fired(self):
        def cpu_seconds(behind_ms, count=400000):
            records = [record for i in range(count, 2 * count, 2) for record in
                       (change(i, 1, f"k{i}"), change(i - behind_ms, None, f"d{i}"))]
            before = os.times().children_user
            self.run_job({"last": Deletions.HOLD | {"from": "in", "order": "1h"}}, {"in": records})
            return os.times().children_user - before
        # A tombstone that is behind at all has an entry in the store, so both runs write those.
        self.assertLess(cpu_seconds(400000), 1 + 1.5 * cpu_seconds(1))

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
