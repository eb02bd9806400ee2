#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs of the last release whose times now mean something else are stopped, and go on with their state after the advised edit."""
import re
import unittest

from upgrade_case import UpgradeCase

HEAD = "SET broker.kind = 'local'; SET broker.directory = 'data'; SET state.directory = 'state';"
SOURCE = "CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, WATERMARK FOR t AS t){};"
SHANGHAI = " WITH (timestamp_zone = 'Asia/Shanghai')"
TRIP = {"key": "k", "value": {"t": "2026-03-02 01:00:00", "u": "2026-03-02 01:20:00"}}


class Zones(UpgradeCase):
    def start(self, options, query):
        self.text = f"{HEAD} {SOURCE.format(options)} CREATE VIEW v AS {query}; CREATE SINK out FROM v;"
        self.begin(self.text, {"s": [TRIP]})

    def change(self, old, new):
        self.text = self.text.replace(old, new)
        self.job.write_file("job.sql", self.text)

    def finish(self):
        self.job.produce("s", [TRIP])
        self.assertNotIn("level=warn", self.job.run("--close-windows"))
        return list(self.table("out").values())

    def test_a_local_column_keeps_its_keys_with_the_zone_utc(self):
        self.start(SHANGHAI, "SELECT u, count(*) AS n FROM s GROUP BY u")
        self.change("u TIMESTAMP", "u TIMESTAMP " + re.search(r"WITH \(zone = 'UTC'\)", self.job.run(code=2))[0])
        self.assertEqual(self.finish(), [{"u": "2026-03-02T01:20:00", "n": 2}])

    def test_a_week_keeps_its_windows_with_the_advised_offset(self):
        self.start("", "SELECT window_start, count(*) AS n FROM TUMBLE(s, t, INTERVAL '1' WEEK) GROUP BY window_start")
        offset = re.search(r"the offset (INTERVAL '\d' DAY)", self.job.run(code=2))[1]
        self.job.run("--keep-state", code=2)
        self.change("WEEK", f"WEEK, {offset}")
        self.assertEqual(self.finish(), [{"window_start": "2026-02-26T00:00:00", "n": 2}])

    def test_a_session_goes_on_with_the_advised_precision(self):
        self.start("", "SELECT count(*) AS n FROM SESSION(s, t, INTERVAL '1' HOUR) GROUP BY window_end")
        self.job.produce("s", [{"key": "k", "value": {"t": "2026-03-02 01:00:00.000001"}}])
        self.assertIn("declare t with the precision 3", self.job.run(code=1))
        self.change("t TIMESTAMP", "t TIMESTAMP(3)")
        self.assertEqual(self.finish(), [{"n": 3}])

    def test_local_windows_get_their_dates_with_the_zone_of_the_job(self):
        self.start(SHANGHAI, "SELECT CAST(window_start AS DATE) AS day, count(*) AS n, max(t) AS m FROM TUMBLE(s, t, "
                             "INTERVAL '1' DAY, time_zone => 'Asia/Shanghai') GROUP BY window_start")
        self.change("CREATE SOURCE", re.search(r"SET time_zone = 'Asia/Shanghai'", self.job.run(code=2))[0] + "; CREATE SOURCE")
        self.assertEqual(self.finish(), [{"day": "2026-03-02", "n": 2, "m": "2026-03-02T01:00:00+08:00"}])

    def test_groups_of_days_in_utc_go_on_with_that_zone(self):
        self.start(SHANGHAI, "SELECT CAST(t AS DATE) AS day, count(*) AS n FROM s GROUP BY 1")
        self.change("CREATE SOURCE", re.search(r"SET time_zone = 'UTC'", self.job.run(code=2))[0] + "; CREATE SOURCE")
        self.assertEqual(self.finish(), [{"day": "2026-03-01", "n": 2}])


if __name__ == "__main__":
    unittest.main()
