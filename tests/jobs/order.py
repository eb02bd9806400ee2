#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sorters and extra grace in runs on several partitions. The simulator has them under faults."""
import itertools
import json
import random
import unittest

import harness

T = 1714554000000  # a full hour
SECOND, MINUTE = 1000, 60000
BEFORE = {"state": "v", "select": "SELECT before AS before, v FROM record"}
SECONDS = {"use": "aggregate", "from": "in", "by": "device",
           "params": {"window": "tumbling", "size": "1s", "columns": ["max(v) AS v", "max(d) AS d"]}}


def reading(seconds, v, partition=0, device="a"):
    return {"key": None, "value": {"device": device, "v": v}, "timestamp_ms": T + seconds * SECOND, "partition": partition}


def event(key, minutes):
    return {"key": key, "value": {"shop": "s"}, "timestamp_ms": T + minutes * MINUTE}


def row(key, minutes, v, partition=0):
    return {**event(key, minutes), "value": {"shop": "s", "v": v}, "partition": partition}


class Runs(harness.TestCase):
    def write(self, operators, sources=("in",), **settings):
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in sources}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": list(operators)[-1]}}, **settings})

    def values(self):
        return [json.loads(record["value"]) for record in self.job.consume("out")]


class Order(Runs):
    def start(self, records, params=BEFORE, node=None, **settings):
        self.write_step(params, node, **settings)
        self.job.create_topics(partitions=3)
        self.job.produce("in", records)

    def write_step(self, params=BEFORE, node=None, **settings):
        self.write({"step": {"use": "sql_keyed", "from": "in", "by": "device", "params": params, **(node or {})}}, **settings)

    def pairs(self):
        return [(value["before"], value["v"]) for value in self.values()]

    def test_records_of_all_partitions_come_in_order_of_time_without_internal_headers(self):
        self.start([reading(i, i, i % 3) for i in range(3000)])
        log = self.job.run("--set", "commit.records=200", "--set", "workers=2")
        self.assertEqual(self.pairs(), [(i - 1 if i else None, i) for i in range(3000)])
        self.assertNotIn("level=warn", log)
        self.assertFalse(any(record.get("headers") for record in self.job.consume("out")))

    def test_in_one_partition_a_record_does_not_overtake_the_timer_of_a_node_below(self):
        silent = {"state": "timestamp", "until": "state + 30000", "select": "", "end": "SELECT state AS since FROM record"}
        self.write({"step": {"use": "sql_keyed", "from": "in", "by": "device", "params": BEFORE},
                    "silent": {"use": "sql_keyed", "from": "step", "params": silent},
                    "alarms": {"use": "aggregate", "from": "silent", "by": "key",
                               "params": {"window": "tumbling", "size": "1s", "columns": ["count(*) AS n"]}}})
        self.job.create_topics()
        self.job.produce("in", [reading(0, 1), reading(90, 2)])
        self.assertNotIn("late", self.job.run("--close-windows"))
        self.assertEqual([value["window_start"] - T for value in self.values()], [30 * SECOND, 120 * SECOND])

    def test_a_released_record_fails_alone_and_its_dead_letter_names_its_place(self):
        self.start([reading(i, i, i % 3) for i in range(6)], {**BEFORE, "state": "iif(v = 2, json('{'), v)"},
                   on_error="dead_letter", dead_letter="dead")
        self.job.run()
        self.assertEqual(self.pairs(), [(None, 0), (0, 1), (1, 3), (3, 4), (4, 5)])
        letter, = self.job.consume("dead")
        self.assertEqual((letter["key"], json.loads(letter["value"])["v"]), ("a", 2))
        self.assertIn("t-step_by-repartition", json.dumps(letter["headers"]))
        headers = {header["name"]: header["value"] for header in letter["headers"]}
        self.assertEqual((headers["leat.error.bypass"], headers.get("leat.error.offset")), ("handed over in memory", None))
        self.assertNotIn("leat.sort", json.dumps(letter["headers"]))

    def test_a_released_record_that_stops_the_run_is_kept(self):
        self.start([reading(i, i, i % 3) for i in range(4)], {**BEFORE, "state": "iif(v = 2, json('{'), v)"})
        self.assertRegex(self.job.run(code=1), r"topic t-step_by-repartition partition \d \(handed over in memory\): ")
        self.write_step()
        self.job.run()
        self.assertEqual(self.pairs(), [(None, 0), (0, 1), (1, 2), (2, 3)])

    def test_a_duration_repairs_a_partition_and_what_waits_for_it_outlasts_the_run(self):
        self.start([reading(10, 2), reading(8, 1), reading(20, 4), reading(17, 3)], node={"order": "5s"})
        self.assertIn('2 records still wait for the "order"', self.job.run())
        self.assertEqual(self.pairs(), [(None, 1), (1, 2)])
        self.job.run("--close-windows", "--set", "state.directory=elsewhere")
        self.assertEqual(self.pairs(), [(None, 1), (1, 2), (2, 3), (3, 4)])

    def write_moved(self, order, first=None):
        """Writes a job that moves each record `d` seconds ahead after a repartition, where that moves no watermark."""
        moved = {"use": "sql", "params": {"select": "SELECT v, timestamp + 1000 * d AS timestamp FROM record"}}
        moved |= {"from": "first"} if first else {"from": "in", "by": "device"}
        nodes = ({"first": first} if first else {}) | {"moved": moved}
        self.write(nodes | {"step": {"use": "sql_keyed", "from": "moved", "order": order, "params": BEFORE}})
        self.job.create_topics(partitions=3)

    def produce_moved(self, seconds):
        """Each four records are moved into the reverse order, by 7, 5, 3 and 1 s. `v` is the new time."""
        moves = {at: 7 - 2 * (at % 4) for at in seconds}
        self.job.produce("in", [reading(at, 0, at % 3) | {"value": {"device": "a", "v": at + d, "d": d}}
                                for at, d in moves.items()])

    def test_a_duration_sorts_timestamps_that_a_node_has_moved_ahead(self):
        for first in None, SECONDS:
            with self.subTest(first=first), harness.Job() as self.job:
                self.write_moved("8s", first)
                self.produce_moved(range(20))
                log = self.job.run()
                self.produce_moved(range(20, 40))
                log += self.job.run("--close-windows", "--set", "state.directory=elsewhere")
                self.assertEqual(self.pairs(), list(itertools.pairwise([None, *range(4, 44)])))
                self.assertNotIn("out of order", log)

    def test_timestamps_that_are_further_ahead_warn_with_the_duration_that_sorts_them(self):
        for first, order in (None, "time"), (None, "1s"), (SECONDS, "1s"):
            with self.subTest(first=first, order=order), harness.Job() as self.job:
                self.write_moved(order, first)
                self.produce_moved(range(40))
                log = self.job.run("--close-windows")
                self.assertRegex(log, 'because a node upstream has moved that one ahead of event time; set "order"')
                self.assertRegex(log, '"order": "7s" would have put all records of this run in order')

    def test_an_update_with_the_late_time_of_a_deletion_is_not_out_of_order(self):
        operators = {"count": {"use": "aggregate", "from": "in", "by": "shop", "partitions": 1,
                               "params": {"table": True, "columns": ["count(*) AS n"]}},
                     "named": {"use": "join_tables", "from": {"left": ["shops", "stalls"], "right": "count"},
                               "by": {"left": "key", "right": "key"}, "select": "right.n"}}
        self.write(operators, ("in", "shops", "stalls"))
        self.job.create_topics(partitions=2)
        self.job.produce("shops", [event("s", 0)])
        rows = [{"key": key, "value": {"shop": "s", "t": T + minutes * MINUTE}, "partition": partition}
                for key, minutes, partition in (("a", 1, 0), ("b", 2, 0), ("c", 4, 1), ("d", 3, 0))]
        rows[3]["value"]["shop"] = "other"
        self.job.produce("in", [*rows[:2], {**event("a", 600), "value": None, "partition": 0}, *rows[2:]])
        log = self.job.run("--set", "sources.in.timestamp=t", "--close-windows")
        self.assertEqual({record["key"]: record["value"] for record in self.job.consume("out")}, {"s": '{"n":2}'})
        self.assertNotIn("out of order", log)

    def test_a_node_that_loses_its_sorter_first_processes_what_waits(self):
        self.start([reading(2, 2), reading(1, 1)], node={"order": "1h"})
        self.job.run()
        self.write_step(node={"order": "arrival"})
        self.job.produce("in", [reading(3, 3)])
        self.job.run()
        self.assertEqual(self.pairs(), [(None, 1), (1, 2), (2, 3)])

    def test_a_record_that_missed_its_place_is_processed_with_a_warning(self):
        self.start([reading(60, 1, 0)])
        self.job.run()
        self.job.produce("in", [reading(30, 2, 1)])
        self.assertRegex(self.job.run(), r'out of order.*"idle": "32s" on source "in"')
        self.assertEqual(self.pairs(), [(None, 1), (1, 2)])

    def test_disorder_and_ties_between_partitions_warn_with_their_cure(self):
        self.start([reading(9, 1, 0), reading(10, 9, 1, "b"), reading(4, 2, 1), reading(20, 3, 0), reading(20, 4, 2)])
        log = self.job.run()
        self.assertRegex(log, rf'timestamp {T + 4 * SECOND} came after {T + 9 * SECOND}.*"order": "6s"')
        self.assertRegex(log, rf'timestamp {T + 20 * SECOND} in different partitions.*"timestamp" of source "in".*produce --key')
        self.assertIn("step.out_of_order=1", log)

    def test_distinct_warns_only_of_ties_between_records_with_one_id(self):
        once = {"use": "distinct", "from": "in", "by": "device", "params": {"field": "v"}}
        self.write({"once": once})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [reading(1, 1, 0), reading(1, 2, 1)])
        self.assertNotIn("level=warn", self.job.run())
        self.job.produce("in", [reading(2, 3, 0), {**reading(2, 3, 1), "value": {"device": "a", "v": 3, "again": True}}])
        self.assertIn("in different partitions", self.job.run())

    def test_distinct_warns_of_all_ties_if_a_node_downstream_needs_their_order(self):
        self.write({"once": {"use": "distinct", "from": "in", "by": "device", "params": {"field": "v"}},
                    "step": {"use": "sql_keyed", "from": "once", "params": BEFORE}})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [reading(1, 1, 0), reading(1, 2, 1)])
        self.assertIn("in different partitions", self.job.run())

    def test_without_a_duration_a_partition_keeps_its_order_and_nothing_warns(self):
        self.start([reading(90, 1), reading(30, 2), reading(60, 3)])
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual(self.pairs(), [(None, 1), (1, 2), (2, 3)])

    def test_a_partition_that_is_out_of_order_by_the_time_field_warns_with_an_order_that_repairs_it(self):
        rows = [{"key": "a", "value": {"device": "a", "v": v, "t": T + v * SECOND}} for v in (3, 2, 1)]
        for by, partitions in ({}, 2), ({"by": "device"}, 1), ({"by": "device"}, 2):
            with self.subTest(by=by, partitions=partitions), harness.Job() as self.job:
                self.write({"step": {"use": "sql_keyed", "from": "in", "params": BEFORE, **by}}, broker={"directory": "data"})
                self.job.create_topics(partitions=partitions)
                self.job.produce("in", rows)
                timed = "--set", "sources.in.timestamp=t"
                self.assertRegex(self.job.run(*timed), r'(?s)out of order.*"order": "2s" would have put all')
                log = self.job.run(*timed, "--set", "operators.step.order=2s", "--set", "application=again", "--close-windows")
                self.assertNotIn("level=warn", log)
                self.assertEqual(self.pairs()[3:], [(None, 1), (1, 2), (2, 3)])

    def test_exact_duplicates_in_two_partitions_do_not_warn(self):
        self.start([reading(1, 1, 0), reading(1, 1, 1)])
        self.assertNotIn("level=warn", self.job.run())

    def test_a_sorted_table_does_not_warn_of_the_order_of_its_changes(self):
        self.write({"sum": {"use": "aggregate", "from": "in", "by": "'all'", "table": True, "order": "time",
                            "params": {"columns": ["sum(v) AS total"]}}})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [row("a", 10, 1), row("b", 20, 0, 1) | {"value": None}, row("b", 5, 2, 1)])
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual(self.values()[-1], {"total": 3})

    def test_a_sorted_table_keeps_a_change_whose_result_fails(self):
        self.write({"sum": {"use": "aggregate", "from": "in", "by": "'all'", "table": True, "order": "time",
                            "params": {"columns": ["sum(v) AS total"]}, "select": "iif(total = 3, json('{'), total) AS total"}},
                   on_error="skip")
        self.job.create_topics(partitions=3)
        self.job.produce("in", [{**reading(i, v, i), "key": f"k{i}"} for i, v in enumerate((1, 2, 4))])
        self.job.run()
        self.assertEqual(self.values(), [{"total": 1}, {"total": 7}])

    def test_rekeyed_rows_that_reach_a_sink_unsorted_get_a_note(self):
        self.write({"keyed": {"use": "sql", "from": "in", "params": {"select": "SELECT device AS key FROM record"}},
                    "rows": {"use": "sql", "from": "again", "params": {"select": "SELECT * FROM record", "table": True}}},
                   repartitions={"again": {"from": "keyed"}})
        self.assertIn("an older update may come last", self.job.check("--strict", code=2))

    def test_the_end_of_a_run_names_the_order_that_all_records_needed(self):
        self.start([reading(90, 1), reading(80, 2), reading(70, 3), reading(30, 4, 0, "b")], node={"order": "1s"})
        self.assertRegex(self.job.run("--close-windows"), r'"order": "1m" would have put all')

    def test_each_change_of_a_foreign_row_reaches_a_later_sorter_in_its_place(self):
        self.write({"named": {"use": "join_tables", "from": {"left": "in", "right": "shops"},
                              "params": {"key": "shop"}, "by": {"left": "key", "right": "key"}, "partitions": 1},
                    "step": {"use": "sql_keyed", "from": "named", "by": "key", "partitions": 2,
                             "params": {"state": "right.v", "select": "SELECT before AS before, right.v FROM record"}}},
                   ("in", "shops"))
        self.job.create_topics()
        self.job.produce("shops", [{**event("s", minutes), "value": {"v": v}} for minutes, v in ((0, 1), (2, 2), (3, 3))])
        self.job.produce("in", [event("order", 1)])
        self.job.run()
        self.assertEqual(self.pairs(), [(None, 1), (1, 2), (2, 3)])

    def test_a_late_foreign_row_does_not_overtake_an_earlier_update(self):
        self.write({"named": {"use": "join_tables", "from": {"left": "in", "right": "shops"},
                              "params": {"key": "shop"}, "by": {"left": "key", "right": "key"}, "partitions": 1},
                    "step": {"use": "sql_keyed", "from": "named", "by": "key", "partitions": 2,
                             "params": {"state": "1", "select": "SELECT left.v AS l, right.v AS r FROM record"}}},
                   ("in", "shops"))
        self.job.create_topics("in", partitions=2)
        self.job.create_topics("shops", "out")
        self.job.produce("shops", [row("s", 0, 1)])
        self.job.produce("in", [row("order", 1, 1), row("other", 10, 0, partition=1)])
        self.job.run()
        self.job.produce("in", [row("order", 2, 2)])
        self.job.produce("shops", [row("s", 3, 2)])
        self.job.run()
        self.assertEqual([value for value in self.values() if value["l"]][-1], {"l": 2, "r": 2})

    def test_late_rows_keep_their_order_in_further_sorters_of_the_same_task(self):
        copy = {"use": "sql_keyed", "params": {"state": "1", "select": "SELECT * FROM record"}}
        self.write({"both": {"use": "join_tables", "from": {"left": "in", "right": "shops"},
                             "by": {"left": "key", "right": "key"}, "partitions": 1},
                    "second": {**copy, "from": ["both", "regrouped"]}, "third": {**copy, "from": ["second", "regrouped"]}},
                   ("in", "shops", "more"), repartitions={"regrouped": {"from": "more", "partitions": 1}})
        self.job.create_topics("in", partitions=2)
        self.job.create_topics("shops", "more", "out")
        self.job.produce("in", [row("a", 0, 1), row("b", 10, 0, partition=1)])
        self.job.produce("shops", [row("a", 1, 1), row("b", 1, 0)])
        self.job.produce("more", [row("c", 1, 0)])
        self.job.run()
        self.job.produce("shops", [row("a", 2, 2)])
        self.job.produce("in", [row("a", 3, 2)])
        self.job.run()
        self.assertEqual([self.values()[-1][side]["v"] for side in ("left", "right")], [2, 2])

    def test_a_release_does_not_overtake_the_results_of_late_records_with_its_sort_key(self):
        copy = {"use": "sql_keyed", "params": {"state": "1", "select": "SELECT * FROM record"}}
        count = {"state": "coalesce(before, 0) + 1", "select": "SELECT coalesce(before, 0) + 1 AS n FROM record"}
        self.write({"first": {**copy, "from": "in", "by": "device", "partitions": 2},
                    "count": {"use": "sql_keyed", "from": "first", "by": "'s'", "partitions": 1, "params": count},
                    "second": {**copy, "from": ["count", "regrouped"]}},
                   ("in", "more"), repartitions={"regrouped": {"from": "more", "partitions": 1}})
        self.job.create_topics("in", partitions=2)
        self.job.create_topics("more", "out")
        self.job.produce("in", [reading(300, 0, 0, "a"), reading(600, 0, 1, "d")])
        self.job.run()
        self.job.produce("in", [reading(seconds, 0, 0, device) for seconds in (60, 120, 180) for device in "da"])
        self.job.run()
        self.assertEqual([value["n"] for value in self.values()], list(range(1, 9)))

    def test_the_writer_of_a_large_table_that_is_read_first_never_pauses(self):
        self.write({"named": {"use": "join_table", "from": {"left": "in", "right": "shops"}, "by": {"right": "key"},
                              "params": {"wait": "1s"}, "select": "right.v"},
                    "step": {"use": "sql_keyed", "from": "named", "by": "key", "partitions": 2, "params": BEFORE}},
                   ("in", "shops"))
        self.job.create_topics()
        self.job.produce("shops", [{**event("s", i), "value": {"v": i, "text": "x" * 900000}} for i in range(100)])
        self.job.produce("in", [event("s", 100)])
        self.job.run("--close-windows")
        self.assertEqual(self.pairs(), [(None, 99)])


class LongerOrder(Runs):
    def test_the_records_that_wait_upstream_stay_ahead_of_their_timers(self):
        """`middle` has sorted a record later than the timestamps of the next two, so these miss their turn there."""
        copy = {"state": "1", "select": "SELECT * FROM record"}
        timed = copy | {"state": "timestamp", "until": "state + 1", "end": "SELECT 'expired' AS v FROM record"}
        self.write({"first": {"use": "sql_keyed", "from": "in", "params": copy, "order": "30m"},
                    "middle": {"use": "distinct", "from": "first", "params": {"field": "v"}, "order": "1m"},
                    "last": {"use": "sql_keyed", "from": "middle", "params": timed, "order": "30m"}})
        self.job.create_topics(partitions=1)
        self.job.produce("in", [row("a", 18, 1), row("b", 33, 2), row("b", 33, 3), row("c", 51, 4)])
        self.job.run()
        self.job.produce("in", [row("c", 120, 5)])
        self.job.run("--set", "operators.middle.order=30m", "--close-windows")
        self.assertEqual([json.loads(record["value"])["v"] for record in self.job.consume("out") if record["key"] == "b"],
                         [2, 3, "expired"])


class BehindADuration(Runs):
    def test_a_node_without_a_duration_of_its_own_warns_of_the_disorder_that_is_left(self):
        self.write({"first": {"use": "sql_keyed", "from": "in", "params": {"state": "1", "select": "SELECT * FROM record"},
                              "order": "1m"},
                    "all": {"use": "sql_keyed", "from": "first", "by": "'all'", "params": BEFORE}})
        self.job.create_topics(partitions=1)
        self.job.produce("in", [row(f"k{n}", minutes, n) for n, minutes in enumerate((10, 20, 30, 15, 40))])
        self.assertIn('node "all": records are out of order', self.job.run("--close-windows"))


class TimerInThePast(Runs):
    """The node `step` sets a timer in the past. The sorter of `second` must keep the order of its results."""

    COPY = {"use": "sql_keyed", "params": {"state": "1", "select": "SELECT * FROM record"}}

    def write_below(self, above, reads, end="'expired'", **repartitions):
        step = {"state": "ends", "until": "state", "select": "SELECT name FROM record",
                "end": f"SELECT {end} AS name FROM record"}
        self.write({**above, "step": {"use": "sql_keyed", "params": step, **reads},
                    "second": {**self.COPY, "from": ["step", "regrouped"]}}, ("in", "more"),
                   repartitions={name: {"from": node, "partitions": 1}
                                 for name, node in {**repartitions, "regrouped": "more"}.items()})

    def write_job(self, below_sorter, end="'expired'"):
        parts = "SELECT record.key AS key, j.value AS value FROM record, json_each(record.value) j"
        regrouped = {"from": "parts", "by": "key", "partitions": 1}
        self.write_below({"parts": {"use": "sql", "from": "in", "params": {"select": parts}},
                          **({"first": {**self.COPY, **regrouped}} if below_sorter else {})},
                         {"from": "first"} if below_sorter else regrouped, end)

    def check(self, below_sorter, stops):
        """One record becomes two with one sort key, and the first sets the timer."""
        self.write_job(below_sorter, "json(key)")
        self.job.create_topics("in", partitions=2)
        self.job.create_topics("more", "out")
        value = [{"name": "old", "ends": T}, {"name": "new", "ends": T + 60 * MINUTE}]
        self.job.produce("in", [{"key": "a", "value": value, "timestamp_ms": T}])
        for _ in range(stops):
            self.assertIn("malformed JSON", self.job.run("--set", "commit.records=1", code=1))
        self.write_job(below_sorter)
        self.job.run()
        self.assertEqual([value["name"] for value in self.values()], ["old", "expired", "new"])

    def test_the_next_release_does_not_overtake_its_results(self):
        self.check(below_sorter=False, stops=0)

    def test_nor_at_a_node_below_the_sorter(self):
        self.check(below_sorter=True, stops=0)

    def test_nor_after_restarts_before_the_timer(self):
        self.check(below_sorter=False, stops=2)

    def test_nor_after_such_restarts_at_a_node_below_the_sorter(self):
        self.check(below_sorter=True, stops=2)

    def names_with_a_late_record(self):
        self.job.create_topics("in", partitions=2)
        self.job.create_topics("more", "out")
        for partition, name, minutes, ends in (0, "early", 10, T + 60 * MINUTE), (1, "late", 1, T):
            self.job.produce("in", [{**event("a", minutes), "value": {"name": name, "ends": ends}, "partition": partition}])
            self.job.run()
        return [value["name"] for value in self.values()]

    def test_it_does_not_overtake_the_results_of_the_late_record_that_set_it(self):
        self.write_below({"first": {**self.COPY, "from": "in", "by": "key", "partitions": 1}}, {"from": "first"})
        self.assertEqual(self.names_with_a_late_record(), ["early", "late", "expired"])

    def test_nor_if_that_record_is_late_by_its_input_alone(self):
        early = "SELECT * FROM record WHERE name = 'early'"
        self.write_below({"up": {**self.COPY, "from": "in", "by": "key", "partitions": 1},
                          "only": {"use": "sql", "from": "in", "params": {"select": early}},
                          "first": {**self.COPY, "from": ["all", "some"]}}, {"from": "first"}, all="up", some="only")
        self.assertEqual(self.names_with_a_late_record(), ["early", "early", "late", "expired"])

    def test_a_timer_that_the_tick_of_another_node_has_passed_stays_behind_earlier_records(self):
        script = str(harness.BUILD / "tests" / "engine_operators" / "script.so")
        timer = {"do": f"set s 1 {T + 5500} k", "on_timer": 'fwd {"n":"expired"}'}
        self.write({"tick": {"use": script, "from": {"left": "in"}, "params": {"init": "every s 1000 0", "on_timer": "try"}},
                    "step": {"use": script, "from": {"left": "tick.other"}, "params": timer},
                    "second": {**self.COPY, "from": ["tick.out", "step.out"], "by": "key", "partitions": 1}})
        self.job.create_topics(partitions=2)
        orders = {0: "out 1 x", **{ms: f'fwd {{"n":{ms}}}' for ms in (2000, 4900, 20000)}}
        self.job.produce("in", [{"key": "t", "value": order, "timestamp_ms": T + ms, "partition": 0}
                                for ms, order in orders.items()])
        self.job.run()
        self.assertEqual([value["n"] for value in self.values()], [2000, 4900, "expired", 20000])


class Timers(Runs):
    def test_a_timer_does_not_overtake_what_an_upstream_timer_of_its_time_has_caused(self):
        """`count` numbers its results. Its key sorts before, between and after the keys of the upstream timers."""
        alarm = {"state": "timestamp", "select": "", "until": "state + 60000", "end": "SELECT 1 AS v FROM record"}
        count = {"state": "json_object('v', coalesce(state.v, 0) + 1, 'at', coalesce(state.at, timestamp))",
                 "until": "state.at + 60001",
                 "select": "SELECT state.v AS v FROM record", "end": "SELECT state.v + 1 AS v FROM record"}
        for key in "amz":
            with self.subTest(key), harness.Job() as self.job:
                self.write({"alarm": {"use": "sql_keyed", "from": "in", "by": "key", "params": alarm},
                            "count": {"use": "sql_keyed", "from": "alarm", "by": f"'{key}'", "params": count},
                            "step": {"use": "sql_keyed", "from": "count", "by": "key", "params": BEFORE}})
                self.job.create_topics(partitions=3)
                self.job.produce("in", [event("b", 0), *({**event(name, 1), "timestamp_ms": T + 60001} for name in "cx")])
                self.job.run("--close-windows")
                self.assertEqual([value["v"] for value in self.values()], [1, 2, 3, 4])

    def test_the_result_of_a_timer_passes_distinct_exactly_one_ttl_later(self):
        alarm = {"state": "timestamp", "select": "SELECT 0 AS v FROM record", "until": "state + 3000",
                 "end": "SELECT 0 AS v FROM record"}
        self.write({"alarm": {"use": "sql_keyed", "from": "in", "params": alarm},
                    "once": {"use": "distinct", "from": "alarm", "params": {"ttl": "3s"}}})
        self.job.create_topics()
        self.job.produce("in", [{**reading(0, 0), "key": "a"}])
        self.job.run("--close-windows")
        self.assertEqual([(record["timestamp_ms"] - T) // SECOND for record in self.job.consume("out")], [0, 3])

    def test_closing_fires_the_timers_of_a_chain_in_order_of_time(self):
        def alarm(ms):
            return {"state": "timestamp", "select": "SELECT 0 AS v FROM record", "until": f"state + {ms}",
                    "end": "SELECT 0 AS v FROM record"}

        self.write({"slow": {"use": "sql_keyed", "from": "in", "by": "key", "params": alarm(9000)},
                    "fast": {"use": "sql_keyed", "from": "slow", "params": alarm(2000)}})
        self.job.create_topics()
        self.job.produce("in", [{**reading(seconds, 0), "key": key} for seconds, key in enumerate("ab")])
        self.job.run("--close-windows")
        self.assertEqual([(record["timestamp_ms"] - T) // SECOND for record in self.job.consume("out")],
                         [0, 1, 2, 3, 9, 10, 11, 12])


class SlidingWindow(Runs):
    """The result of a timer for T has the same sort time as the records and results with the timestamp T - 1."""

    WINDOW = SECONDS | {"params": SECONDS["params"] | {"columns": ["max(v) AS v"]}}
    PRECISE = reading(0, 1) | {"value": {"device": "a", "v": 1, "at": "2024-05-01T09:00:00.000500Z"}}

    @staticmethod
    def alarm(ms, select=""):
        return {"use": "sql_keyed", "from": "in", "by": "device", "params": {
            "state": "coalesce(state, timestamp)", "until": f"state + {ms}", "select": select,
            "end": "SELECT 'a' AS device, 100 AS v FROM record"}}

    @staticmethod
    def sliding(feeds, grace="0ms", **keys):
        return {"use": "aggregate", "from": feeds, **keys,
                "params": {"window": "sliding", "size": "1m", "grace": grace, "columns": ["sum(v) AS v"], "table": False}}

    def results(self, records, partitions=3):
        self.job.create_topics(partitions=partitions)
        self.job.produce("in", records)
        self.assertNotRegex(self.job.run("--close-windows"), 'level=warn.*node "recent"')
        return [(record["timestamp_ms"] - T, json.loads(record["value"])["v"]) for record in self.job.consume("out")]

    def test_it_counts_a_window_that_ends_at_the_time_of_a_timer(self):
        for grace, keys, partitions in itertools.product(("0ms", "1s"), ({}, {"by": "key"}), (1, 3)):
            with self.subTest(grace=grace, keys=keys, partitions=partitions), harness.Job() as self.job:
                self.write({"alarm": self.alarm(1000), "seconds": self.WINDOW,
                            "recent": self.sliding(["alarm", "seconds"], grace, **keys)})
                self.assertEqual(self.results([reading(0, 1)], partitions), [(999, 1), (1000, 101)])

    def test_it_counts_the_unmatched_record_just_before_a_timer(self):
        self.write({"alarm": self.alarm(1),
                    "alone": {"use": "join_streams", "from": {"left": "in", "right": "alarm"}, "select": "left.v AS v",
                              "by": {"left": "device", "right": "'none'"}, "params": {"type": "left", "after": "5s"}},
                    "recent": self.sliding(["alarm", "alone"])})
        self.assertEqual(self.results([reading(0, 1)]), [(0, 1), (1, 101)])

    def test_it_counts_a_record_with_microseconds_just_before_a_timer(self):
        self.write({"alarm": self.alarm(1, "SELECT v, at FROM record"), "recent": self.sliding("alarm", order_field="at")})
        self.assertEqual(self.results([self.PRECISE]), [(0, 1), (1, 101)])

    def test_it_counts_a_record_that_a_node_upstream_has_sorted_by_microseconds(self):
        self.write({"alarm": self.alarm(1),
                    "step": {"use": "sql_keyed", "from": "in", "by": "device", "order_field": "at", "params": BEFORE},
                    "recent": self.sliding(["alarm", "step"])})
        self.assertEqual(self.results([self.PRECISE]), [(0, 1), (1, 101)])

    def test_a_window_with_order_field_keeps_the_results_of_timers_in_order_for_the_next(self):
        self.write({"early": self.alarm(1000), "later": self.alarm(1001), "first": self.sliding("early", "1s", order_field="at"),
                    "recent": self.sliding(["first", "later"])})
        self.assertEqual(self.results([reading(0, 1)]), [(1000, 100), (1001, 200)])

    def test_it_counts_a_window_before_one_that_has_its_end_as_the_timestamp(self):
        moved = "100 AS v, window_end AS timestamp"
        for name, nodes in {"sql": {"ends": self.WINDOW, "moved": {"use": "sql", "from": "ends",
                                                                   "params": {"select": f"SELECT {moved} FROM record"}}},
                            "clause": {"moved": self.WINDOW | {"select": moved}}}.items():
            with self.subTest(name), harness.Job() as self.job:
                self.write(nodes | {"seconds": self.WINDOW, "recent": self.sliding(["moved", "seconds"])})
                self.assertEqual(self.results([reading(0, 1)]), [(999, 1), (1000, 101)])

    def test_it_counts_a_window_that_ends_when_a_row_expires(self):
        total = {"use": "aggregate", "from": "live", "by": "'a'", "params": {"table": True, "columns": ["100 * count(*) AS v"]}}
        records = [reading(0, 1, device=device) | {"timestamp_ms": T + ms} for ms, device in ((0, "a"), (500, "b"), (1200, "c"))]
        for use, params in {"aggregate": {"columns": ["sum(v) AS v"]}, "top_n": {"order_by": ["v"], "limit": 1}}.items():
            with self.subTest(use), harness.Job() as self.job:
                self.write({"live": {"use": use, "from": "in", "by": "device", "params": params | {"ttl": "1s"}}, "total": total,
                            "seconds": self.WINDOW, "recent": self.sliding(["total", "seconds"])})
                self.assertEqual(self.results(records, 1),
                                 [(0, 100), (500, 300), (999, 301), (999, 1), (1000, 401), (1200, 601), (1999, 1)])

    def test_a_node_with_order_field_keeps_the_order_of_its_results(self):
        last = {"use": "aggregate", "from": "recent", "by": "'all'", "order_field": "at",
                "params": {"columns": ["latest(v) AS v"]}}
        for grace in "0ms", "1s":
            with self.subTest(grace), harness.Job() as self.job:
                self.write({"alarm": self.alarm(1000), "seconds": self.WINDOW,
                            "recent": self.sliding(["alarm", "seconds"], grace), "last": last})
                self.assertEqual(self.results([reading(0, 1)]), [(999, 1), (1000, 101)])

    def test_results_of_windows_alone_keep_their_place_after_an_earlier_timer(self):
        self.write({"alarm": self.alarm(1000), "seconds": self.WINDOW, "recent": self.sliding("seconds"),
                    "step": {"use": "sql_keyed", "from": ["alarm", "recent"], "by": "key", "params": BEFORE}})
        self.job.create_topics(partitions=3)
        self.job.produce("in", [reading(0, 1)])
        self.job.run("--close-windows")
        self.assertEqual(self.values(), [{"before": None, "v": 100}, {"before": 100, "v": 1}])


class Microseconds(Runs):
    """With `order_field`, a millisecond's records come in order of their microseconds, and before the timers of the next."""

    FIELD = {"order_field": "at"}
    COPY = {"use": "sql_keyed", "from": "in", "by": "device", **FIELD,
            "params": {"state": "1", "select": "SELECT v, at FROM record"}}
    ALONE = {"use": "join_streams", "from": {"left": "in", "right": "in"}, "select": "10 * left.v AS v, left.at AS at",
             "by": {"left": "device", "right": "'none'"}, "params": {"type": "left", "after": "5s"}}

    @staticmethod
    def at(ms, us, v, device="a"):
        value = {"device": device, "v": v, "at": f"2024-05-01T09:00:00.{ms:03}{us:03}Z"}
        return {"key": None, "value": value, "timestamp_ms": T + ms, "partition": 0}

    def check(self, operators, feeds, records, expected, **keys):
        """Compares the order in which one more node gets the results of `feeds`."""
        last = {"use": "sql_keyed", "from": feeds, "by": "'all'", "params": BEFORE, **keys}
        for partitions in 1, 3:
            with self.subTest(partitions=partitions), harness.Job() as self.job:
                self.write(operators | {"last": last})
                self.job.create_topics(partitions=partitions)
                self.job.produce("in", records)
                self.job.run("--close-windows")
                self.assertEqual([value["v"] for value in self.values()], expected)

    def test_a_record_comes_before_the_timer_of_the_next_millisecond(self):
        self.check({"alarm": SlidingWindow.alarm(1, "SELECT v, at FROM record")}, "alarm",
                   [self.at(0, 500, 2), self.at(0, 200, 1)], [1, 2, 100], **self.FIELD)

    def test_its_result_does_so_too_at_a_node_without_the_field(self):
        self.check({"alarm": SlidingWindow.alarm(1), "copy": self.COPY}, ["alarm", "copy"],
                   [self.at(0, 500, 2), self.at(0, 200, 1)], [1, 2, 100])

    def test_unmatched_records_of_a_join_come_between_the_others(self):
        self.check({"alarm": SlidingWindow.alarm(1), "alone": self.ALONE}, ["in", "alone", "alarm"],
                   [self.at(0, 0, 1), self.at(0, 200, 2), self.at(0, 500, 3)], [1, 10, 2, 20, 3, 30, 100],
                   order="6s", **self.FIELD)

    def test_rows_that_a_range_has_released_keep_their_order(self):
        for order in "time", "10s":
            ranges = {"use": "over", "from": "in", "by": "device", "order": order, **self.FIELD,
                      "params": {"time": "at",
                                 "columns": ["count(*) OVER (RANGE BETWEEN INTERVAL '1' SECOND PRECEDING AND CURRENT ROW) AS n"]}}
            with self.subTest(order):
                self.check({"ranges": ranges}, "ranges", [self.at(0, 0, 1), self.at(0, 325, 2)], [1, 2], **self.FIELD)

    def test_they_do_so_behind_a_sorter_with_a_duration(self):
        step = {"use": "sql_keyed", "from": ["in", "alone"], "by": "coalesce(device, 'none')", "order": "6s",
                "params": self.COPY["params"]}
        self.check({"alarm": SlidingWindow.alarm(30000), "alone": self.ALONE, "step": step}, ["step", "alarm"],
                   [self.at(0, 200, 2), self.at(0, 500, 3)], [2, 20, 3, 30, 100], **self.FIELD)

    def test_a_timer_in_another_branch_changes_no_order(self):
        other = {"use": "sql_keyed", "from": "alarm", "by": "'all'", "params": BEFORE}
        self.check({"alarm": SlidingWindow.alarm(1), "other": other, "alone": self.ALONE}, ["in", "alone"],
                   [self.at(0, 0, 1), self.at(0, 500, 3)], [1, 10, 3, 30], order="6s", **self.FIELD)

    def test_updates_without_the_field_keep_their_order(self):
        total = {"use": "sql_keyed", "from": ["alarm", "seconds"], "by": "'a'",
                 "params": {"state": "coalesce(state, 0) + v", "select": "SELECT state AS v FROM record"}}
        self.check({"alarm": SlidingWindow.alarm(1000), "seconds": SlidingWindow.WINDOW, "total": total}, "total",
                   [self.at(0, 0, 1)], [100, 101], **self.FIELD)

    def test_a_timer_that_meets_one_of_two_branches_changes_no_order(self):
        branches = {device: self.COPY | {"where": f"device = '{device}'"} for device in "ab"}
        other = {"use": "sql_keyed", "from": ["a", "alarm"], "by": "'all'", "params": BEFORE}
        self.check(branches | {"alarm": SlidingWindow.alarm(30000), "other": other}, ["a", "b"],
                   [self.at(0, 200, 1, "b"), self.at(0, 500, 2)], [1, 2])

    def test_results_on_a_whole_millisecond_move_on_a_single_partition_too(self):
        seconds = SECONDS | {"params": SECONDS["params"] | {"columns": ["max(v) AS v", "max(at) AS at"]}}
        step = self.COPY | {"from": "seconds", "by": "'all'"}
        self.check({"alarm": SlidingWindow.alarm(1000), "seconds": seconds, "step": step},
                   ["alarm", "step"], [self.at(0, 0, 1)], [1, 100])

    def test_the_updates_of_a_table_keep_their_order(self):
        live = {"use": "aggregate", "from": "in", "by": "'all'", "order": "time",
                "params": {"columns": ["sum(v) AS v", "min(at) AS at"]}}
        self.check({"live": live}, "live", [self.at(0, 500, 1), self.at(0, 200, 2)], [1, 3])
        with harness.Job() as self.job:
            self.write({"live": live, "last": self.COPY | {"from": "live"}})
            self.assertRegex(self.job.check(code=2), r'"order_field" has no effect.*move it to "live"')

    def test_results_of_a_sliding_window_behind_a_ttl_come_between_the_records(self):
        live = {"use": "aggregate", "from": "in", "by": "device", **self.FIELD,
                "params": {"columns": ["sum(v) AS v", "latest(at) AS at"], "ttl": "1h"}}
        recent = SlidingWindow.sliding("live")
        recent["params"]["columns"] = ["10 * sum(v) AS v", "at"]
        self.check({"live": live, "recent": recent}, ["in", "recent"],
                   [self.at(0, 200, 1), self.at(0, 500, 2)], [1, 10, 2, 40], **self.FIELD)

    def test_results_of_a_sliding_window_without_the_field_keep_their_order(self):
        seconds = SECONDS | {"params": SECONDS["params"] | {"columns": ["10 * max(v) AS v", "max(at) AS at"]}}
        for grace in "0ms", "1s":
            recent = SlidingWindow.sliding(["alarm", "seconds"], grace)
            recent["params"]["columns"] = ["sum(v) AS v", "at"]
            with self.subTest(grace):
                self.check({"alarm": SlidingWindow.alarm(1, "SELECT v, at FROM record"), "seconds": seconds, "recent": recent},
                           "recent", [self.at(999, 500, 1)], [1, 11, 111], **self.FIELD)


class TombstonesAmongMicroseconds(Runs):
    """A tombstone has no `order_field`, and still keeps its place among the records of its key."""

    PASS = {"use": "sql_keyed", "by": "key || ''", "order_field": "at",
            "params": {"state": "1", "select": "SELECT key, value FROM record"}}

    @staticmethod
    def row(key, ms, us, v):
        return Microseconds.at(ms, us, v) | {"key": key}

    @staticmethod
    def tombstone(key, ms):
        return {"key": key, "value": None, "timestamp_ms": T + ms, "partition": 0}

    def check(self, records, expected):
        """Compares the values of each key behind two nodes with the field.

        With a duration, the job restarts while records wait.
        """
        for source, order, partitions in itertools.product(({}, {"timestamp": "at"}), ("time", "1s"), (1, 3)):
            with self.subTest(source=source, order=order, partitions=partitions), harness.Job() as self.job:
                self.job.write({"application": "order", "sources": {"in": {"topic": "in", **source}},
                                "operators": {"first": self.PASS | {"from": "in", "order": order},
                                              "last": self.PASS | {"from": "first"}},
                                "sinks": {"out": {"topic": "out", "from": "last"}}})
                self.job.create_topics(partitions=partitions)
                first = len(records) * 2 // 3 if order == "1s" else 0
                if first:
                    self.job.produce("in", records[:first])
                    self.job.run()
                self.job.produce("in", records[first:])
                self.job.run("--close-windows")
                found = {}
                for record in self.job.consume("out"):
                    found.setdefault(record["key"], []).append(record["value"] and json.loads(record["value"])["v"])
                self.assertEqual(found, expected)

    def test_a_later_one_follows_the_last_row(self):
        self.check([self.row("k", 0, 500, 1), self.tombstone("k", 5000)], {"k": [1, None]})

    def test_it_stays_between_the_rows_of_one_millisecond(self):
        self.check([self.row("k", 0, 500, 1), self.tombstone("k", 0), self.row("k", 0, 700, 2)], {"k": [1, None, 2]})

    def test_an_earlier_row_of_another_key_does_not_move_it(self):
        self.check([self.row("k", 0, 500, 1), self.tombstone("k", 0), self.row("j", 0, 300, 3), self.row("j", 0, 100, 2)],
                   {"k": [1, None], "j": [2, 3]})

    def test_random_records_come_in_order_of_time_between_the_tombstones_of_their_key(self):
        draw = random.Random(1)
        records, places, deleted_ms, ms = [], [], {}, 0
        for offset in range(600):
            ms += draw.random() < 0.1
            key, us = draw.choice("abcdef"), draw.choice((0, draw.randrange(1000)))
            is_row = offset == 0 or draw.random() < 0.85 or records[-1]["timestamp_ms"] != T + ms
            records.append(self.row(key, ms, us, offset) if is_row else self.tombstone(key, ms))
            if not is_row:
                deleted_ms[key] = ms
            places.append((ms, 1000 if deleted_ms.get(key) == ms else us, offset, key, offset if is_row else None))
        expected = {}
        for *_, key, v in sorted(places):
            expected.setdefault(key, []).append(v)
        self.check(records, expected)

    def test_rows_that_are_behind_their_partition_keep_their_order(self):
        self.check([self.row("j", 5, 0, 0), self.row("k", 3, 700, 1), self.row("k", 4, 200, 2), self.row("k", 5, 100, 3)],
                   {"j": [0], "k": [1, 2, 3]})

    def test_a_row_that_is_behind_its_partition_comes_before_the_later_times_that_wait(self):
        self.check([self.row("k", 5, 500, 2), self.row("k", 3, 700, 1), self.row("k", 5, 600, 3)], {"k": [1, 2, 3]})

    def test_it_follows_its_row_if_another_input_is_sorted_already(self):
        self.write({"first": self.PASS | {"from": "b"}, "last": self.PASS | {"from": ["in", "first"]}}, sources=("in", "b"))
        self.job.create_topics(partitions=3)
        self.job.produce("in", [self.row("k", 0, 500, 1), self.tombstone("k", 0)])
        self.job.run("--close-windows")
        self.assertEqual([record["value"] is None for record in self.job.consume("out")], [False, True])

    def test_one_that_a_node_makes_keeps_the_microseconds_of_its_cause(self):
        select = "SELECT 'k' AS key, CASE WHEN v > 0 THEN value END AS value FROM record"
        first = self.PASS | {"from": "in", "by": "device", "params": {"state": "1", "select": select}}
        for feeds in ["first"], ["first", "b"]:
            with self.subTest(feeds), harness.Job() as self.job:
                self.write({"first": first, "last": self.PASS | {"from": feeds}}, sources=("in", *feeds[1:]))
                self.job.create_topics(partitions=3)
                self.job.produce("in", [Microseconds.at(0, us, v) for us, v in ((700, 2), (500, 0), (200, 1))] +
                                 [Microseconds.at(1, 300, 3), Microseconds.at(1, 0, 0)])
                self.job.run("--close-windows")
                self.assertEqual([record["value"] and json.loads(record["value"])["v"] for record in self.job.consume("out")],
                                 [1, None, 2, None, 3])


class Delay(Runs):
    def write_orders(self, after):
        self.write({"paid": {"use": "join_streams", "from": {"left": "in", "right": "payments"},
                             "params": {"type": "left", "after": after}},
                    "hours": {"use": "aggregate", "from": "paid", "by": "left.shop",
                              "params": {"window": "tumbling", "size": "1h"}}}, ("in", "payments"))

    def counts(self):
        return [((value["window_start"] - T) // (60 * MINUTE), value["count"]) for value in self.values()]

    def test_a_window_waits_for_the_unmatched_records_of_a_left_join(self):
        self.write_orders("25m")
        self.job.create_topics()
        self.job.produce("in", [event(f"o{i}", 5 * i) for i in range(36)])
        self.job.produce("payments", [event(f"o{i}", 5 * i + 1) for i in range(0, 36, 2)])
        self.assertNotIn("late", self.job.run("--close-windows"))
        self.assertEqual(self.counts(), [(0, 12), (1, 12), (2, 12)])

    def test_a_node_that_is_sorted_for_a_later_one_does_not_warn_within_its_extra_grace(self):
        join = {"use": "join_streams", "params": {"type": "left", "before": "1m", "after": "1m", "grace": "5m"}}
        self.write({"late": {**join, "from": {"left": "in", "right": "in"}, "by": {"left": "key", "right": "key"}},
                    "again": {**join, "from": {"left": "late", "right": "late"}, "by": {"left": "left.v", "right": "left.v"},
                              "params": {"before": "0ms", "after": "0ms"}},
                    "step": {"use": "sql_keyed", "from": "again", "order": "10m", "params": {"state": "1", "select": ""}}})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [row("a", 4, 1, 0), row("b", 5, 2, 1), row("c", 3, 1, 1)])
        self.assertNotIn("level=warn", self.job.run("--close-windows"))

    def test_closing_two_windows_in_a_row_keeps_their_results_in_time_for_a_sorter(self):
        hours = {"window": "tumbling", "size": "1h"}
        self.write({"hops": {"use": "aggregate", "from": "in", "params": {"window": "hopping", "size": "6h", "advance": "1h"}},
                    "hours": {"use": "aggregate", "from": "hops", "params": hours | {"grace": "2h"}},
                    "sorted": {"use": "sql_keyed", "from": "hours", "by": "'all'", "order": "2h",
                               "params": {"state": "1", "select": "SELECT 1 AS n FROM record"}},
                    "count": {"use": "aggregate", "from": "sorted", "params": hours}})
        self.job.create_topics()
        self.job.produce("in", [event("a", 1)])
        log = self.job.run("--close-windows")
        self.assertEqual([count for _, count in self.counts()], [1] * 6)
        self.assertNotIn("level=warn", log)

    def test_a_closed_window_stays_closed_when_the_extra_grace_grows(self):
        self.write_orders("1m")
        self.job.create_topics()
        self.job.produce("in", [event("a", 10), event("b", 70)])
        self.job.run()
        self.assertEqual(self.counts(), [(0, 1)])
        self.write_orders("2h")
        self.job.produce("in", [event("c", 50)])
        self.job.produce("payments", [event("c", 51)])
        stated = [f"--set=operators.{name}.params.grace=0ms" for name in ("paid", "hours")]
        self.assertIn("1 late record was dropped", self.job.run(*stated))
        self.job.run("--close-windows", *stated)
        self.assertEqual([hour for hour, _ in self.counts()], [0, 1])

    def test_a_timer_that_exceeds_its_delay_names_the_grace(self):
        silent = {"state": "timestamp", "select": "", "until": "state + 1800000",
                  "end": "SELECT state AS timestamp, 1 AS n FROM record"}
        self.write({"silent": {"use": "sql_keyed", "from": "in", "params": silent},
                    "hours": {"use": "aggregate", "from": "silent", "params": {"window": "tumbling", "size": "1h"}}})
        self.job.create_topics()
        self.job.produce("in", [event("a", 0), event("b", 40)])
        self.assertRegex(self.job.run(), r'"silent".*late for "hours".*"grace" of at least "30m"')

    def test_a_row_of_a_table_with_wait_closes_no_window_above_its_join(self):
        for params, by in itertools.product(({"wait": "1s"}, {"wait": "1s", "ttl": "1h"}), (False, True)):
            with self.subTest(params=params, by=by), harness.Job() as self.job:
                hours = {"use": "aggregate", "from": "in", "params": {"window": "tumbling", "size": "1h"}}
                named = {"use": "join_table", "from": {"left": "hours", "right": "shops"}, "params": params,
                         "select": "left.window_start, left.count"}
                if by:
                    hours["by"], named["by"] = "key", {"right": "key"}
                self.write({"hours": hours, "named": named}, ("in", "shops"))
                self.job.create_topics()
                self.job.produce("shops", [event("s", 5000)])
                for minutes, words in ((1, ()), (2, ("--close-windows",))):
                    self.job.produce("in", [event("s", minutes)])
                    self.job.run(*words)
                self.assertEqual(self.counts(), [(0, 2)])

    def test_a_record_beyond_grace_that_counts_after_by_warns_of_backlogs(self):
        session, hopping = {"window": "session", "gap": "10m"}, {"window": "hopping", "size": "20m", "advance": "10m"}
        for params, needed in ((session, "7m"), (hopping, "301s")):
            with self.subTest(params["window"]), harness.Job() as self.job:
                self.write({"count": {"use": "aggregate", "from": "in", "by": "key", "params": params | {"grace": "0ms"}}})
                self.job.create_topics()
                self.job.produce("in", [event("a", minutes) for minutes in (0, 15, 8)])
                self.assertRegex(self.job.run("--close-windows"), rf'backlog and of live input can differ.*"{needed}"')


if __name__ == "__main__":
    unittest.main()
