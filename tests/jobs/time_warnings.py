#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Refusals and warnings of jobs whose times probably mean something else: zones, `fill` and tables."""
import datetime
import json
import re
import unittest

import harness
from harness import out, to

OPERATORS = harness.BUILD / "tests" / "engine_operators"
HOUR, DAY = 3_600_000, 86_400_000
MAY = 1_714_521_600_000  # 2024-05-01T00:00:00Z


def node(use, source, params=None, **keys):
    """by=None leaves the repartition out."""
    keys = {name: value for name, value in {"by": "key", **keys}.items() if value is not None}
    return {"use": str(use), "from": source, "params": params or {}, **keys}


def window(source, size="1d", kind="tumbling", keys=None, **params):
    return node("aggregate", source, {"window": kind, "size": size, **params}, **(keys or {}))


def pair(use, left, right, **params):
    return node(use, {"left": left, "right": right}, params, by={"left": "key", "right": "key"})


def local(zone):
    return {"a": {"timestamp": "at", "timestamp_zone": zone}}


def warnings_in(log):
    return [line for line in log.splitlines() if "level=warn" in line]


class Case(harness.TestCase):
    def define(self, sources=None, **operators):
        """The last operator feeds the sink. The sources a and b exist if something reads them."""
        text = json.dumps([given["from"] for given in operators.values()])
        sources = {name: {"topic": name, **(sources or {}).get(name, {})} for name in "ab" if f'"{name}"' in text}
        self.job.write({"application": "t", "sources": sources, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": list(operators)[-1]}}})

    def expect(self, *patterns):
        """Each error of `check` has a pattern, and there is no warning."""
        found = json.loads(self.job.call("check", "--json", code=2 if patterns else 0).stdout)
        lines = found["mistakes" if patterns else "warnings"]
        self.assertEqual(len(lines), len(patterns), found)
        for line, pattern in zip(lines, patterns, strict=True):
            self.assertRegex(line, pattern)

    def values(self):
        return [json.loads(record["value"]) for record in self.job.consume("out")]


class UtcWindows(Case):
    def test_try_names_the_fix_that_gives_one_local_day(self):
        rides = self.job.write_file("rides.csv", "at,id\n2023-07-04 06:00:00,x\n2023-07-04 23:30:00,x\n")
        self.define(local("America/Chicago"), days=window("a", keys={"by": "id"}))
        self.assertIn('give the file "time_zone": "America/Chicago"', self.job.call("try", rides, code=2).stderr)
        for zone, counts in ("UTC", [1, 1]), ("America/Chicago", [2]):
            self.define(local("America/Chicago"), days=window("a", keys={"by": "id"}, time_zone=zone))
            done = self.job.call("try", rides, "--output", "json")
            self.assertEqual([result["value"]["count"] for result in harness.objects(done.stdout)], counts)

    def test_all_windows_of_days_and_months(self):
        for given in (window("a", "7d"), window("a", "1mo"), window("a", DAY), window("a", "7d", "hopping", advance="1d"),
                      window("a", offset="23h"), window("a", emit="update")):
            self.define(local("Europe/Berlin"), days=given)
            self.expect('days: .*aligned to UTC, but source "a" has the "timestamp_zone" Europe/Berlin; give the file '
                        '"time_zone"')

    def test_shorter_windows_get_the_zone_too(self):
        rides = self.job.write_file("rides.csv", "at,id\n2023-07-04 00:00:00,x\n2023-07-04 00:59:00,x\n")
        for zone, size in ("Asia/Kolkata", "1h"), ("-05:00", "6h"), ("Europe/Berlin", "8h"):
            self.define(local(zone), shifts=window("a", size, keys={"by": "id"}))
            self.expect(f'give the file "time_zone": "{zone}"')
            [result] = harness.objects(self.job.call("try", rides, "--output", "json", "--set", f"time_zone={zone}").stdout)
            start = datetime.datetime.fromtimestamp(result["value"]["window_start"] / 1000, datetime.UTC)
            self.assertEqual((result["value"]["count"], f"{start:%H:%M}"),
                             (2, {"1h": "18:30", "6h": "05:00", "8h": "22:00"}[size]))

    def test_windows_with_the_same_bounds_in_the_zone(self):
        for zone, given in (("UTC", window("a")), ("Africa/Abidjan", window("a")), ("Europe/Berlin", window("a", "1h")),
                            ("Asia/Kolkata", window("a", "15m")), ("Asia/Kolkata", window("a", "1h", offset="30m")),
                            ("+01:00", window("a", offset="23h")), ("Europe/Berlin", window("a", "1d", "hopping", advance="1h")),
                            ("Europe/Berlin", window("a", "1d", "sliding")), ("Europe/Berlin", window("a", "7m")),
                            ("Europe/Berlin", window("a", time_zone="Asia/Tokyo"))):
            self.define(local(zone), days=given)
            self.expect()

    def test_the_zone_passes_other_nodes_up_to_one_that_names_its_own(self):
        copy = node("sql", ["b", "a"], {"select": "SELECT * FROM record"})
        self.define(local("Asia/Tokyo"), copy=copy, hours=window("copy", "1h"), days=window("hours"))
        self.expect('days: .*source "a"')
        self.define(local("Asia/Tokyo"), days=window("a", time_zone="UTC"), months=window("days", "1mo"))
        self.expect()
        self.define(days=window("a", time_zone="Asia/Tokyo"), months=window("days", "1mo"))
        self.expect('months: .*node "days" has the "time_zone" Asia/Tokyo; give the file "time_zone"')

    def test_the_zone_of_a_lookup_table_does_not_count(self):
        self.define(local("Asia/Tokyo"), joined=pair("join_table", "b", "a", history="1d"), days=window("joined"))
        self.expect()


class FixedHours(Case):
    DAYS = window("a", time_zone="America/Denver")

    def counts(self, start, last):
        """One record at each noon, for five days around a change of the clocks."""
        self.define(days=self.DAYS, last=last)
        first = datetime.datetime.fromisoformat(f"{start}T19:00:00+00:00")
        lines = [{"key": "k", "value": "{}", "timestamp_ms": int(first.timestamp()) * 1000 + day * DAY} for day in range(5)]
        done = self.job.call("try", self.job.write_file("in.jsonl", harness.json_lines(lines)), "--format", "json",
                             "--output", "json")
        return [result["value"]["count"] for result in harness.objects(done.stdout)], warnings_in(done.stderr)

    def test_the_fix_of_a_sliding_window_works(self):
        self.define(days=self.DAYS, last=window("days", "2d", "sliding"))
        size = re.search(r'"size" counts 24 hours.*"hopping" window.*or write "(\w+)"', self.job.check(code=2))[1]
        self.assertEqual(self.counts("2023-03-09", window("days", size, "sliding")), ([1, 2, 2, 2, 2], []))

    def test_the_fix_of_a_session_works(self):
        self.define(days=self.DAYS, last=node("aggregate", "days", {"window": "session", "gap": "1d"}))
        gap = re.search(r'"gap" counts 24 hours.*write "(\w+)" to include', self.job.check(code=2))[1]
        self.assertEqual(self.counts("2023-11-02", node("aggregate", "days", {"window": "session", "gap": gap})), ([5], []))

    def test_other_durations_also_after_other_nodes(self):
        copy = node("sql", "days", {"select": "SELECT * FROM record"})
        self.define(days=self.DAYS, copy=copy, once=node("distinct", "copy", {"ttl": "168h"}))
        self.expect('once: .*its "ttl" counts 24 hours.*local day of "days".*America/Denver.*"180h" to include.*"156h" to leave')
        self.define(days=self.DAYS, joined=pair("join_streams", "days", "days", before="1d"))
        self.expect('joined: .*its "before".*"36h" to include')
        self.define(days=self.DAYS, joined=pair("join_streams", "days", "a", before="1d"))
        self.expect('joined: .*its "before".*write "25h", and compare')

    def test_durations_that_the_clocks_do_not_change(self):
        week = window("days", "7d", "sliding")
        for days, last in ((window("a"), week), (window("a", time_zone="Asia/Tokyo"), week),
                           (self.DAYS, window("days", "6h", "sliding", grace="1d")),
                           (self.DAYS, window("days", "7d", "hopping", advance="1d", time_zone="America/Denver")),
                           (self.DAYS, window("days", "12h")), (self.DAYS, node("aggregate", "days", {"ttl": "30d"}))):
            self.define(days=days, last=last)
            self.expect()


class Fill(Case):
    """The key x ends on 2 May, and y on 4 May."""
    RECORDS = (("x", MAY + HOUR), ("y", MAY + 2 * HOUR), ("x", MAY + DAY), ("y", MAY + 3 * DAY + 23 * HOUR + 1))
    END = RECORDS[-1][1]
    WARNING = (rf'node "days".*"fill" has written.* ends at 2024-05-04T23:00:00.001Z.* begins at 2024-05-09T00:00:00Z'
               rf'.*"having" with the condition window_start <= {END}')

    def load(self, keys=None, **operators):
        self.define(**operators, days=window(next(iter(operators), "a"), keys=keys, fill="5d"))
        self.job.create_topics(partitions=2)
        self.job.produce("a", [{"key": key, "value": {"n": int(key == "x")}, "timestamp_ms": ms, "partition": int(key == "y")}
                               for key, ms in self.RECORDS])

    def expect_warning(self, log):
        [warning] = (line for line in warnings_in(log) if '"fill"' in line)
        self.assertRegex(warning, self.WARNING)

    def test_a_run_warns_once_and_only_if_it_closes_the_windows(self):
        self.load()
        self.expect()
        self.assertNotIn('"fill"', self.job.run())
        self.expect_warning(self.job.run("--close-windows"))
        self.assertEqual(len(self.values()), 7 + 9)
        self.assertEqual(warnings_in(self.job.run("--close-windows")), [])

    def test_the_end_is_that_of_all_partitions(self):
        self.load({"by": None})
        self.expect_warning(self.job.run("--close-windows", "--set", "workers=2"))

    def test_the_end_is_known_after_a_restart(self):
        self.load({"by": None})
        self.job.run()
        self.expect_warning(self.job.run("--close-windows"))

    def test_the_end_is_not_moved_by_an_upstream_window(self):
        self.load(hours=window("a", "1h", grace="1h"))
        self.expect_warning(self.job.run("--close-windows"))

    def test_the_fix_keeps_all_days_of_the_input(self):
        self.load({"having": f"window_start <= {self.END}"})
        self.assertEqual(warnings_in(self.job.run("--close-windows")), [])
        self.assertEqual(sorted(value["window_start"] for value in self.values()), sorted([*range(MAY, MAY + 4 * DAY, DAY)] * 2))

    def test_empty_windows_before_the_last_filtered_record_are_no_reason(self):
        self.load({"where": "n = 1"})
        self.assertEqual(warnings_in(self.job.run("--close-windows", "--set", "operators.days.params.fill=2d")), [])
        self.assertEqual([value["count"] for value in self.values()], [1, 1, 0, 0])

    def test_try_and_test_warn_too(self):
        self.define(days=window("a", fill="5d"))
        lines = harness.json_lines({"key": key, "value": "{}", "timestamp_ms": ms} for key, ms in self.RECORDS)
        self.expect_warning(self.job.call("try", self.job.write_file("in.jsonl", lines), "--format", "json").stderr)
        results = [out("y", {"window_start": start, "window_end": start + DAY, "count": int(start < self.END)})
                   for start in range(MAY + 3 * DAY, MAY + 9 * DAY, DAY)]
        self.expect_warning(self.job.test([to("a", "y", {}, self.END), {"close": True}, *results]).stderr)


def listing(name="listing", rows="b", **params):
    return node(OPERATORS / f"{name}.so", {"events": "a", "rows": rows}, params, by=None)


class TableTime(Case):
    CAUSE = r'input "rows" is a table, but the rows of source "b" move the event time of "{}".*LEAT_TIME_LOOKUP, 1\)'

    def test_a_table_beside_a_stream_upstream_of_event_time(self):
        for mine in (listing(has_rows=True), listing("listing_first")):
            self.define(mine=mine, hours=window("mine", "1h"))
            self.expect(self.CAUSE.format("hours"))
        self.define(copy=node("sql", "b", {"select": "SELECT * FROM record"}, by=None, table=True),
                    mine=listing(rows="copy", has_rows=True, timed=True))
        self.expect(self.CAUSE.format("mine"))

    def test_inputs_that_do_no_harm(self):
        for mine in (listing(), listing(has_rows=True, looks_up=True), listing(rows="a", has_rows=True)):
            self.define(mine=mine, hours=window("mine", "1h"))
            self.expect()
        self.define(mine=listing(has_rows=True), count=node("aggregate", "mine"))
        self.expect()

    def replay(self, last, row_ms, **params):
        """Loads a row, and then six events in two runs. Returns the warnings of the second."""
        self.job = self.enterContext(harness.Job())
        self.define(mine=listing("listing_first", **params), last=last)
        self.job.create_topics()
        self.job.produce("b", [{"key": "k", "value": {}, "timestamp_ms": row_ms}])
        for minutes, options in (((0, 1, 2), []), ((4, 3, 5), ["--close-windows"])):
            self.job.produce("a", [{"key": "k", "value": {"n": 1}, "timestamp_ms": MAY + 60000 * minute} for minute in minutes])
            log = self.job.run(*options)
        return [line for line in warnings_in(log) if 'node "last"' in line]

    def test_the_fix_counts_all_events(self):
        self.assertEqual(self.replay(window("mine", "1h", grace="5m"), MAY + 400 * DAY, looks_up=True), [])
        self.assertEqual([value["count"] for value in self.values()], [6])


if __name__ == "__main__":
    unittest.main()
