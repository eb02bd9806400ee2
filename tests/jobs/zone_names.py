#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Old names of time zones, on a system whose tzdata has no files for them."""
import pathlib
import unittest
import zoneinfo

import harness


class OldNames(harness.TestCase):
    def add_zone(self, folder, name, original):
        source = next(file for top in zoneinfo.TZPATH if (file := pathlib.Path(top, original)).exists())
        (self.job.folder / folder / name).parent.mkdir(parents=True, exist_ok=True)
        self.job.write_file(f"{folder}/{name}", source.read_bytes())

    def read_noon(self, zone, hour_in_utc, code=0):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in", "timestamp": "at", "timestamp_zone": zone}},
                        "sinks": {"out": {"topic": "out", "from": "in"}}})
        value = '{"at":"1970-01-01 12:00:00"}'
        steps = [harness.to("in", "k", value), harness.out("k", value, timestamp_ms=int(hour_in_utc * 3_600_000))]
        return self.job.test(steps, code=code).stderr

    def test_a_name_comes_from_the_list_of_links_or_from_the_fallback(self):
        self.job.environment.update(TZDIR=str(self.job.folder / "system"), LEAT_TZDIR_FALLBACK=str(self.job.folder / "own"))
        for name in "Etc/UTC", "America/New_York":
            self.add_zone("system", name, name)
        self.assertIn("the package tzdata-legacy", self.read_noon("US/Eastern", 17, code=2))
        self.job.write_file("system/tzdata.zi", "L Etc/UTC US/East\nL America/New_York US/Eastern\n")
        self.read_noon("US/Eastern", 17)
        self.add_zone("own", "Asia/Calcutta", "Asia/Kolkata")
        self.read_noon("Asia/Calcutta", 6.5)


if __name__ == "__main__":
    unittest.main()
