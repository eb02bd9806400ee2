#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Hopping windows of whole days in a `time_zone`, compared with Python's zoneinfo."""
import json
import sys
import unittest
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

sys.dont_write_bytecode = True
from application_case import ApplicationCase

HOUR_MS = 3_600_000


def local_ms(zone, day, minutes=0):
    """The time of a day since 1970. Like Leat, zoneinfo moves a skipped time forward and takes the earlier of two."""
    return int((datetime(1970, 1, 1, tzinfo=ZoneInfo(zone)) + timedelta(days=day, minutes=minutes)).timestamp()) * 1000


class LocalDays(ApplicationCase):
    def aggregate(self, **params):
        self.create(operators={"days": {"use": "aggregate", "from": "in", "params": params}},
                    sinks={"out": {"topic": "out", "from": "days"}})

    def compare(self, zone, change, size, advance, minutes=0):
        """Sends records every five hours and on both sides of each day's start, in the days around a change of clocks."""
        self.aggregate(window="hopping", size=f"{size}d", advance=f"{advance}d", offset=f"{minutes}m", time_zone=zone)
        middle = (datetime.fromisoformat(change) - datetime(1970, 1, 1)).days
        starts = [local_ms(zone, day, minutes) for day in range(middle - 5, middle + 6)]
        times = sorted([*starts, *(start - 1 for start in starts), *range(starts[0], starts[-1], 5 * HOUR_MS)])
        self.send(*({"key": "k", "value": "{}", "timestamp_ms": time} for time in times))
        self.drain("--close-windows")

        expected = []
        for day in range((middle - 20) // advance * advance, middle + 20, advance):
            start, end = local_ms(zone, day, minutes), local_ms(zone, day + size, minutes)
            if count := sum(start <= time < end for time in times):
                expected.append((end - 1, {"window_start": start, "window_end": end, "count": count}))
        lengths = {window["window_end"] - window["window_start"] for _, window in expected}
        self.assertEqual(len(lengths), 2, "the clocks must change within these days")
        self.assertEqual([(one["timestamp_ms"], json.loads(one["value"])) for one in self.results()], expected)

    def test_clocks_go_forward(self):
        self.compare("Europe/Berlin", "2024-03-31", size=3, advance=1)

    def test_clocks_go_back(self):
        self.compare("America/New_York", "2024-11-03", size=4, advance=2)

    def test_clocks_change_by_half_an_hour(self):
        self.compare("Australia/Lord_Howe", "2024-04-07", size=2, advance=1)

    def test_midnight_is_skipped(self):
        self.compare("America/Sao_Paulo", "2018-11-04", size=2, advance=1)

    def test_the_offset_lies_in_the_skipped_hour(self):
        self.compare("Europe/Berlin", "2024-03-31", size=2, advance=1, minutes=150)

    def test_the_offset_lies_in_the_repeated_hour(self):
        self.compare("Europe/Berlin", "2024-10-27", size=2, advance=1, minutes=150)

    def test_an_unknown_zone_is_named(self):
        self.aggregate(window="tumbling", size="1d", time_zone="Europe/Atlantis")
        self.assertRegex(self.app.run_command("check", code=2),
                         'node "days".*`time_zone` is "Europe/Atlantis": tzdata has no zone of that name')

    def test_other_windows_are_refused(self):
        for params in ({}, {"window": "session", "gap": "1d"}, {"window": "sliding", "size": "1d"}):
            with self.subTest(params):
                self.aggregate(time_zone="Europe/Berlin", **params)
                self.assertRegex(self.app.run_command("check", code=2),
                                 "days.*`time_zone` has an effect only with window")


if __name__ == "__main__":
    unittest.main()
