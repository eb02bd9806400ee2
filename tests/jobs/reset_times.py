#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The times and durations that `reset --to` takes."""
import json
import sys
import time
import unittest

sys.dont_write_bytecode = True
from application_case import ApplicationCase

NOON_MS = 1_714_564_800_000  # 2024-05-01T12:00:00Z
HOUR_MS = 3_600_000


class ResetTimes(ApplicationCase):
    def stand_behind(self, times):
        """A run would get there too, but the next reset would have to wait for its session to time out."""
        self.create()
        self.send(*({"value": "x", "timestamp_ms": at} for at in times))
        self.app.run_command("reset", "--to", "end", "--execute")

    def expect_from(self, when, times, first):
        """The plan must be to read the records from the time `first` on again."""
        with self.subTest(when):
            (source,) = json.loads(self.app.run_command("reset", "--to", when, "--json"))["sources"]
            self.assertEqual(times[len(times) - source["read_again"]:], times[times.index(first):])

    def test_offsets_and_fractions(self):
        times = [NOON_MS + ms for ms in (-1, 0, 1, 249, 250, 251, 499, 500, 501)]
        self.stand_behind(times)
        for when, ms in (("2024-05-01T14:00:00+02:00", 0), ("2024-05-01T17:30+0530", 0), ("2024-04-30T23:00:00-13", 0),
                         ("20240501T130000+0100", 0), ("2024-05-01 12:00:00.001 UTC", 1), ("2024-05-01T12:00:00.5Z", 500),
                         ("2024-05-01T14:00:00.250000+02:00[Europe/Berlin]", 250)):
            self.expect_from(when, times, NOON_MS + ms)
        self.app.run_command("reset", "--to", "2024-05-01T08:30:00.25-03:30", "--execute")
        self.drain()
        self.assertEqual([record["timestamp_ms"] for record in self.results()], times[4:])

    def test_a_day_has_24_hours(self):
        now_ms = int(time.time() * 1000)
        times = [now_ms - hours * HOUR_MS for hours in (169, 167, 49, 47, 25, 23)]
        self.stand_behind(times)
        for when, hours in (("1d", 23), ("2d", 47), ("7d", 167), ("100000d", 169)):
            self.expect_from(when, times, now_ms - hours * HOUR_MS)

    def test_ambiguous_times_are_refused(self):
        self.create()
        for when in ("2024-05-01T12:00:00", "2024-05-01", "1714564800", "7"):
            message = self.app.run_command("reset", "--to", when, code=2)
            self.assertIn("a time with its zone", message)
            self.assertIn(f'found "{when}"', message)


if __name__ == "__main__":
    unittest.main()
