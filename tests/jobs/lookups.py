#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A record of join_table waits for a table that the job computes, and no row expires before its time."""
import itertools
import json
import unittest

import harness

T, SECOND = 1714554000000, 1000
KEYS = "abc"
LATEST = {"use": "aggregate", "params": {"columns": ["latest(at) AS at"]}}
PEAK = {"use": "aggregate", "params": {"columns": ["max(at) AS at"], "window": "tumbling", "size": "10s", "grace": "7s"}}
SECONDS = {"use": "aggregate", "from": "events", "params": {"columns": ["max(at) AS at"], "window": "tumbling", "size": "1s"}}


def records(seconds):
    return [{"key": key, "value": {"at": at}, "timestamp_ms": T + at * SECOND} for at in seconds for key in KEYS]


def lookup(left, right):
    return {"use": "join_table", "from": {"left": left, "right": right}, "params": {"type": "left", "history": "1h"},
            "by": {"left": "key", "right": "key"}, "select": "left.at AS at"}


class Lookups(harness.TestCase):
    def define(self, params, by, table=None):
        operators = {"table": {**table, "from": "rows", "by": "key"}} if table else {}
        operators["joined"] = {"use": "join_table", "from": {"left": "events", "right": "table" if table else "rows"},
                               "params": {"type": "left", **params}, "select": "left.at AS event, right.at AS found",
                               **({"by": dict.fromkeys(by, "key")} if by else {})}
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in ("events", "rows")},
                        "operators": operators, "sinks": {"out": {"topic": "out", "from": "joined"}}})
        self.job.create_topics(partitions=3)

    def run_with(self, rows, events, *words):
        for topic, seconds in ("rows", rows), ("events", events):
            if seconds:
                self.job.produce(topic, records(seconds))
        return self.job.run(*words)

    def expect(self, found):
        """`found` maps the time of each event to that of its row."""
        results = [(record["key"], *json.loads(record["value"]).values()) for record in self.job.consume("out")]
        self.assertCountEqual(results, [(key, *pair) for key in KEYS for pair in found.items()])

    def test_a_second_run_waits_for_the_sorter_of_its_table(self):
        for params, by in ({"history": "1h"}, ["left"]), ({"history": "1h"}, []):
            with self.subTest(params=params, by=by), harness.Job() as self.job:
                self.define(params, by, LATEST)
                self.run_with([0], [1])
                self.assertNotIn("level=warn", self.run_with(range(2, 40, 2), range(2, 40)))
                self.expect({at: at // 2 * 2 for at in range(1, 40)})

    def test_without_history_a_record_may_get_a_later_row_but_no_older_one(self):
        self.define({}, ["left"], LATEST)
        self.assertIn("a record is joined with the row that has arrived by then", self.job.check())
        self.run_with([0], [1])
        self.assertNotIn("level=warn", self.run_with(range(2, 40, 2), range(2, 40)))
        results = [(record["key"], json.loads(record["value"])) for record in self.job.consume("out")]
        self.assertCountEqual([(key, row["event"]) for key, row in results], [(key, at) for key in KEYS for at in range(1, 40)])
        self.assertEqual([row for _, row in results if row["found"] < row["event"] // 2 * 2], [])

    def test_records_wait_for_the_grace_of_a_window_in_any_task(self):
        for by in ["left"], ["left", "right"]:
            with self.subTest(by=by), harness.Job() as self.job:
                self.define({"history": "1h"}, by, PEAK)
                self.job.check("--strict")
                self.assertIn('24 records still wait for a lookup table at node "joined"', self.run_with(range(25), range(25)))
                self.run_with(range(25, 33), range(25, 33), "--close-windows", "--set", "state.directory=elsewhere")
                self.expect({at: at // 10 * 10 - 1 if at >= 10 else None for at in range(33)})

    def test_records_wait_for_a_window_whose_source_is_quiet(self):
        self.define({"history": "1h"}, ["left"], PEAK)
        self.run_with([5], [50])
        self.run_with([60], [])
        self.expect({50: 5})

    def test_wait_does_not_pass_the_rows_that_another_task_holds(self):
        for table in PEAK, LATEST | {"order": "5s"}:
            with self.subTest(table=table), harness.Job() as self.job:
                self.define({"history": "1h", "wait": "1s"}, ["left", "right"], table)
                self.run_with([5], [50, 90])
                self.run_with([], [], "--close-windows")
                self.expect({50: 5, 90: 5})

    def test_wait_takes_a_table_of_its_own_task_along(self):
        self.define({"history": "1h", "wait": "1s"}, ["left"], PEAK)
        self.run_with([5], [50, 90])
        self.expect({50: 5})

    def test_a_quiet_table_holds_records_only_from_its_first_open_window_on(self):
        prompt = PEAK | {"params": PEAK["params"] | {"grace": "0s"}}
        for by in [], ["left"], ["left", "right"]:
            with self.subTest(by=by), harness.Job() as self.job:
                self.define({"history": "1h"}, by, prompt)
                self.run_with([5, 21], [12, 21, 28, 50])
                self.expect({12: 5, 21: 5, 28: 5})
                self.run_with([], [], "--close-windows")
                self.assertNotIn("still wait", self.run_with([], [70, 90]))
                self.expect({12: 5, 21: 5, 28: 5, 50: 21, 70: 21, 90: 21})

    def test_a_quiet_table_without_open_windows_holds_records_only_for_its_grace(self):
        self.define({"history": "1h"}, ["left", "right"], PEAK)
        self.run_with([5], [], "--close-windows")
        self.run_with([], [50, 60, 66])
        self.expect({50: 5})
        self.run_with([59], [80], "--close-windows")
        self.expect({50: 5, 60: 59, 66: 59, 80: 59})

    def define_way_around(self, chain, meeting, rows="events"):
        """`events` pass the nodes of `chain`, and meet the results at `total`. The nodes read the tables of `rows`."""
        operators = {"table": LATEST | {"from": rows, "by": "key", "order": "25s"},
                     "peaks": PEAK | {"from": rows, "by": "key", "params": PEAK["params"] | {"grace": "0s"}}, **chain,
                     "total": {"use": "aggregate", "from": meeting, "by": "'all'",
                               "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "10s"}}}
        sinks = {f"{name}_out": {"topic": name, "from": name} for name in operators}
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in {"events", rows}},
                        "operators": operators, "sinks": sinks})
        self.job.create_topics(partitions=2)

    def test_a_node_that_other_records_take_past_a_join_waits_for_its_lag(self):
        counts = {"use": "aggregate", "by": "key", "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "10s"}}
        chains = [{"last": lookup("events", "table")},
                  {"last": lookup("events", "peaks")},
                  {"first": lookup("events", "table"), "last": lookup("first", "table")},
                  {"first": lookup("events", "table"), "last": lookup("events", "first")},
                  {"first": lookup("events", "table"), "last": counts | {"from": ["first", "events"]}}]
        # With a new key, a task has results of the join but no records of the source.
        meetings = [("events", "key", 11), ("events", "concat(key, 'x')", 11), ("direct", "key", 2)]
        for chain, (other, by, per_key) in itertools.product(chains, meetings):
            with self.subTest(chain=chain, other=other, by=by), harness.Job() as self.job:
                windows = {"joined": counts | {"from": "last", "by": by}, "direct": counts | {"from": "events"}}
                self.define_way_around(chain | windows, ["joined", other])
                log = self.run_with([], range(70)) + self.run_with([], range(70, 150))
                log += self.run_with([], range(150, 200), "--close-windows")
                self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("total")],
                                 [per_key * len(KEYS)] * 20)
                self.assertNotRegex(log, "late records|make them late")

    def test_a_node_whose_sorter_releases_other_records_waits_for_the_lag_of_a_join(self):
        counts = {"use": "aggregate", "by": "key", "order": "time",
                  "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "10s"}}
        joined = {"joined": lookup("events", "table")}
        jobs = [(joined, ["joined", "events"], 20),
                (joined | {"both": counts | {"from": ["joined", "events"]}}, ["both"], 1),
                (joined | {"both": counts | {"from": ["joined", "events"]}}, ["both", "events"], 11)]
        for chain, meeting, per_key in jobs:
            with self.subTest(meeting=meeting), harness.Job() as self.job:
                self.define_way_around(chain, meeting)
                order = "--set", "operators.total.order=time"
                log = self.run_with([], range(70), *order) + self.run_with([], range(70, 150), *order)
                log += self.run_with([], range(150, 200), "--close-windows", *order)
                self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("total")],
                                 [per_key * len(KEYS)] * 20)
                self.assertNotRegex(log, "late records|level=warn.*make them late")

    def test_timers_keep_their_place_among_records_that_meet_those_of_a_join(self):
        """Each node ends a run of records half a second after its last, so a run is a record and its joined copy."""
        alarms = {"use": str(harness.BUILD / "tests" / "engine_operators" / "alarms.so"),
                  "params": {"releases": True, "timeout": SECOND // 2}}
        keyed = {"use": "sql_keyed",
                 "params": {"state": "json_object('t', timestamp, 'n', coalesce(state.n, 0) + 1)", "select": "",
                            "until": "state.t + 500", "end": "SELECT state.n AS n FROM record"}}
        moved = {"use": "sql", "from": "joined", "by": "key", "params": {"select": "SELECT at FROM record"}}
        for node, feed, order in itertools.product((alarms, keyed), ("joined", "moved"), ({}, {"order": "time"})):
            with self.subTest(use=node["use"], feed=feed, order=order), harness.Job() as self.job:
                ports = {"from": [feed, "events"], "by": "key"}
                ports = {name: {"in": value} for name, value in ports.items()} if node is alarms else ports
                chain = {"joined": lookup("events", "table"), "moved": moved, "runs": node | ports | order}
                self.define_way_around(chain, ["runs"])
                log = self.run_with([], range(70)) + self.run_with([], range(70, 150))
                log += self.run_with([], range(150, 200), "--close-windows")
                results = [(record["key"], json.loads(record["value"])["n"]) for record in self.job.consume("runs")]
                self.assertCountEqual(results, [(key, 2) for key in KEYS] * 200)
                self.assertNotRegex(log, "out of order|make them late|after their timestamp")

    def test_distinct_remembers_a_record_until_its_copy_has_passed_a_join(self):
        once = {"use": "distinct", "from": ["joined", "events"], "by": "concat(key, at)", "params": {"ttl": "5s"}}
        self.define_way_around({"joined": lookup("events", "table"), "once": once}, ["once"])
        for seconds, words in (range(70), []), (range(70, 150), []), (range(150, 200), ["--close-windows"]):
            self.run_with([], seconds, *words)
        passed = [json.loads(record["value"])["at"] for record in self.job.consume("once")]
        self.assertCountEqual(passed, [*range(200)] * len(KEYS))

    def test_records_around_a_join_wait_for_those_that_a_table_of_another_source_holds(self):
        self.define_way_around({"last": lookup("events", "table"), "joined": SECONDS | {"from": "last", "by": "key"}},
                               ["joined", "events"], "rows")
        log = self.run_with(range(50), range(100)) + self.run_with(range(50, 200), range(100, 200), "--close-windows")
        self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("total")], [20 * len(KEYS)] * 20)
        self.assertNotRegex(log, "late records|came too late")

    def define_two_joins(self, by, second, table=None, **more):
        """`first` looks `events` up in the hourly peaks of `rows`, or in what `table` makes of them."""
        join = {"use": "join_table", "params": {"type": "left", "history": "1h"},
                "select": "left.at AS at, right.at AS found", **({"by": {"left": "key", "right": "key"}} if by else {})}
        hourly = {"use": "aggregate", **({"by": "key"} if by else {}),
                  "params": {"columns": ["max(at) AS at"], "window": "tumbling", "size": "1h"}}
        operators = {"peaks": {**hourly, **(table or {}), "from": "rows"},
                     "first": {**join, "from": {"left": "events", "right": "peaks"}},
                     "second": {**join, "from": second}, **{name: {**hourly, "from": feed} for name, feed in more.items()}}
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in ("events", "rows", "others")},
                        "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": "first"}, "both": {"topic": "both", "from": "second"}}})
        self.job.create_topics()

    def test_a_join_that_feeds_the_table_of_another_does_not_wait_for_itself(self):
        for by in False, True:
            for right, more in ("first", {}), ("later", {"later": "first"}):
                with self.subTest(by=by, right=right), harness.Job() as self.job:
                    self.define_two_joins(by, {"left": "others", "right": right}, **more)
                    self.run_with([-10, 5], [])
                    self.job.produce("others", records([55, 70]))
                    self.run_with([], [50, 60])
                    self.expect({50: -10, 60: -10})
                    found = [json.loads(record["value"])["found"] for record in self.job.consume("both")]
                    self.assertCountEqual(found, ([None, None] if more else [50, 60]) * len(KEYS))

    def test_a_record_waits_for_a_row_of_its_time_that_waits_at_another_join(self):
        for by in False, True:
            with self.subTest(by=by), harness.Job() as self.job:
                self.define_two_joins(by, {"left": "others", "right": "first"}, table=LATEST | {"order": "9s"})
                self.job.produce("others", records([50]))
                self.run_with([5, 55], [20, 50])
                self.job.run("--close-windows")
                self.assertEqual([json.loads(record["value"])["found"] for record in self.job.consume("both")], [50] * len(KEYS))

    def test_a_record_waits_for_a_row_of_its_time_that_waits_for_its_order(self):
        for by, rows in itertools.product(([], ["left", "right"]), ([20, 50], [20, 50, 59])):
            with self.subTest(by=by, rows=rows), harness.Job() as self.job:
                self.define({"history": "1h"}, by, LATEST | {"order": "9s"})
                self.run_with(rows, [50, 70])
                self.job.run("--close-windows")
                self.expect({50: 50, 70: rows[-1]})

    def test_an_open_window_of_another_table_holds_no_record_back(self):
        self.define_two_joins(False, {"left": "events", "right": "open"}, open="others")
        self.run_with([5], [], "--close-windows")
        self.job.produce("others", records([3700]))
        self.run_with([], [3800, 7300])
        self.expect({3800: 5, 7300: 5})

    def test_a_wait_is_extended_to_the_delay_of_the_table(self):
        for by in ["left"], ["left", "right"]:
            with self.subTest(by=by), harness.Job() as self.job:
                self.define({"history": "1h", "wait": "2s"}, by, PEAK)
                self.run_with(range(25), range(25))
                self.run_with(range(25, 33), range(25, 33), "--close-windows")
                self.expect({at: at // 10 * 10 - 1 if at >= 10 else None for at in range(33)})

    def test_a_row_lives_for_the_ttl_after_its_own_timestamp(self):
        for by in [], ["left"]:
            with self.subTest(by=by), harness.Job() as self.job:
                self.define({"ttl": "8s"}, by)
                self.run_with([0], [1])
                self.run_with([100], [])
                self.run_with([], [107, 108])
                self.expect({1: 0, 107: 100, 108: None})

    def define_window_before_join(self, by, keeps="ttl"):
        join = {"use": "join_table", "from": {"left": "window", "right": "rows"}, "params": {"wait": "500ms", keeps: "80s"},
                "select": "left.at AS event, right.at AS found", **({"by": dict.fromkeys(by, "key")} if by else {})}
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in ("events", "rows")},
                        "operators": {"window": SECONDS, "joined": join}, "sinks": {"out": {"topic": "out", "from": "joined"}}})
        self.job.create_topics()

    def test_a_later_row_does_not_expire_the_row_of_an_open_window(self):
        for by, keeps, in_one_run in itertools.product(([], ["right"], ["left", "right"]), ("ttl", "history"), (True, False)):
            with self.subTest(by=by, keeps=keeps, in_one_run=in_one_run), harness.Job() as self.job:
                self.define_window_before_join(by, keeps)
                self.job.produce("rows", [*records([0]), records([200])[0] | {"key": "other"}])
                self.job.produce("events", records([1]))
                if not in_one_run:
                    self.job.run()
                self.job.run("--close-windows")
                self.expect({1: 0})

    def test_idle_advance_releases_the_last_window_while_the_tables_are_busy(self):
        self.define_waiting_joins(SECONDS)
        self.run_with([0], [1])
        self.job.start("run", "--set", "idle_advance=1s", "--log-level", "warn")

        def has_results_after_another_row():
            for topic in "rows", "others":
                self.job.produce(topic, [records([200])[0] | {"key": "other"}])
            return len(self.job.consume("out")) == len(KEYS)

        harness.wait_until(has_results_after_another_row, lambda: "the window has no result")
        self.expect({1: 0})

    def test_a_busy_table_keeps_no_window_open_after_a_repartition(self):
        join = {"use": "join_table", "from": {"left": "events", "right": "rows"}, "params": {"wait": "500ms"},
                "select": "left.at AS at"}
        self.job.write({"application": "t", "idle_advance": "1s",
                        "sources": {name: {"topic": name} for name in ("events", "rows")},
                        "operators": {"joined": join, "window": SECONDS | {"from": "joined", "by": "key", "select": "at"}},
                        "sinks": {"out": {"topic": "out", "from": "window"}}})
        self.job.create_topics(partitions=4)
        self.job.produce("rows", records([0]))
        self.job.produce("events", records([1]))
        self.job.start("run", "--log-level", "warn")

        def has_results_after_more_rows():
            self.job.produce("rows", [records([200])[0] | {"key": f"other{i}"} for i in range(20)])
            return len(self.job.consume("out")) == len(KEYS)

        harness.wait_until(has_results_after_more_rows, lambda: "the window has no result")
        self.assertEqual([json.loads(record["value"]) for record in self.job.consume("out")], [{"at": 1}] * len(KEYS))

    def define_waiting_joins(self, window=None):
        """`events`, or their windows, look up `others` and then `rows`."""
        join = {"use": "join_table", "params": {"wait": "500ms", "ttl": "80s"}}
        operators = {"window": window} if window else {}
        operators["first"] = join | {"from": {"left": "window" if window else "events", "right": "others"},
                                     "select": "left.at AS at"}
        operators["second"] = join | {"from": {"left": "first", "right": "rows"}, "select": "left.at AS event, right.at AS found"}
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in ("events", "rows", "others")},
                        "operators": operators, "sinks": {"out": {"topic": "out", "from": "second"}}})
        self.job.create_topics()
        self.job.produce("others", records([0]))

    def test_the_table_of_a_second_join_ends_the_wait_at_both(self):
        self.define_waiting_joins()
        self.run_with([0], [1])
        self.job.produce("rows", [records([200])[0] | {"key": "other"}])
        self.job.run()
        self.expect({1: 0})

    def test_a_record_that_a_table_releases_early_makes_none_late_at_the_next_join(self):
        first = {"use": "join_table", "from": {"left": "events", "right": "others"}, "params": {"wait": "10s"},
                 "select": "left.at AS at"}
        second = {"use": "join_table", "from": {"left": "first", "right": "rows"}, "params": {"history": "20s"},
                  "select": "left.at AS event, right.at AS found"}
        for keys in {}, {"by": {"left": "key"}}:
            with self.subTest(keys=keys), harness.Job() as self.job:
                self.job.write({"application": "t", "sources": {name: {"topic": name} for name in ("events", "rows", "others")},
                                "operators": {"first": first, "second": second | keys},
                                "sinks": {"out": {"topic": "out", "from": "second"}}})
                self.job.create_topics()
                self.job.produce("others", records([0]))
                self.run_with([0], [32])
                self.job.produce("others", records([100]))
                self.job.run()
                self.expect({32: 0})
                self.run_with([], [18])
                self.expect({32: 0, 18: 0})

    def test_a_miss_warns_if_the_time_of_the_table_may_have_expired_the_row(self):
        for wait, event, found, warns in ("1s", 2, None, True), ("1s", 99, None, False), ("0s", 2, 0, False):
            with self.subTest(wait=wait, event=event), harness.Job() as self.job:
                self.define({"ttl": "8s", "wait": wait}, [])
                self.run_with([0], [1])
                later_row = records([100])[0]
                self.job.produce("rows", [later_row | {"key": f"other{i}"} for i in range(20)])
                self.job.run()
                log = self.run_with([], [event])
                self.assertEqual("97 s after its wait had ended" in log, warns, log)
                self.assertEqual("the row may have expired meanwhile" in log, warns, log)
                self.expect({1: 0, event: found})

    def test_a_later_record_of_another_partition_does_not_remove_the_row(self):
        self.define({"ttl": "8s"}, ["left"])
        self.run_with([0], [])
        # Whichever partition is read first, it has a late event of a key whose early event lies elsewhere.
        self.job.produce("events", [record | {"partition": (KEYS.index(record["key"]) + record["value"]["at"]) % 3}
                                    for record in records([1, 20, 21])])
        self.job.run()
        self.expect({1: 0, 20: None, 21: None})


if __name__ == "__main__":
    unittest.main()
