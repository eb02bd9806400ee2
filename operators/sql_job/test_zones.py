#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With timestamp_zone, times that meet are in UTC. Keys and the results that release 0.5.0 had right stay local."""
import re
import unittest

import harness

SOURCE = "CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, WATERMARK FOR t AS t) WITH (timestamp_zone = 'Asia/Shanghai'{});"
TRIP = "t,u\n2026-03-02 01:00,2026-03-02 01:20\n"
LOCAL, UTC = "2026-03-02T01:20:00", "2026-03-01T17:20:00"


class Zones(unittest.TestCase):
    def tried(self, query, more="", options="", given=TRIP):
        """Returns the only row, and sets `key` and `warnings`."""
        with harness.Job(file="job.sql") as job:
            job.write_file("job.sql", f"{SOURCE.format(options)} CREATE VIEW v AS {query}; CREATE SINK out FROM v {more};")
            done = job.call("try", job.write_file("s.csv", given))
        [result] = harness.objects(done.stdout)
        self.key, self.warnings = result["key"], "\n".join(re.findall("level=warn.*timestamp_zone.*", done.stderr))
        return list(result["value"].values())

    def test_a_right_job_keeps_its_rows_without_a_warning(self):
        for query, row in [
            ("SELECT u, HOUR(u) AS h FROM s WHERE u > TIMESTAMP '2026-03-02 01:00:00'", [LOCAL, 1]),
            ("SELECT max(u) FILTER (WHERE u > '2026-03-02') AS m, count(*) AS n FROM s", [LOCAL, 1]),
            ("SELECT TIMESTAMPDIFF(MINUTE, t, convert_tz(u, 'Asia/Shanghai', 'UTC')) AS m FROM s", [20]),
            ("SELECT TIMESTAMPDIFF(MINUTE, convert_tz(t, 'UTC', 'Asia/Shanghai'), u) AS m FROM s", [20]),
        ]:
            self.assertEqual((self.tried(query), self.warnings), (row, ""), query)

    def test_times_that_meet_are_in_utc(self):
        for query, row in [
            ("SELECT t, u FROM s", ["2026-03-01T17:00:00", UTC]),
            ("SELECT TIMESTAMPDIFF(MINUTE, min(t), max(u)) AS m FROM s", [20]),
            ("SELECT m FROM (SELECT TIMESTAMPDIFF(MINUTE, t, u) AS m FROM s) GROUP BY m", [20]),
            ("SELECT max(u) < window_end AS b FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end", [True]),
            ("SELECT HOUR(convert_tz(u, 'UTC', 'Asia/Shanghai')) AS h FROM s", [1]),
        ]:
            self.assertEqual((self.tried(query), self.warnings), (row, ""), query)

    def test_a_key_keeps_its_bytes_until_the_advice_is_followed(self):
        for query, more in [
            ("SELECT w, max(t) AS m FROM (SELECT t, u AS w FROM s) GROUP BY w", ""),
            ("SELECT DISTINCT t, u FROM s", ""),
            ("SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY u ORDER BY t DESC) AS n FROM s) WHERE n = 1", ""),
            ("SELECT a.t FROM s a JOIN s b USING (u)", ""),
            ("SELECT t, u FROM s", "PARTITION BY u"),
        ]:
            self.tried(query, more)
            self.assertIn(LOCAL, self.key, query)
            self.tried(query, more + ";" + re.search(r"SET dialect = '\w+'", self.warnings)[0])
            self.assertIn(UTC, self.key, query)

    def test_each_place_with_another_zone_has_a_warning_whose_fix_works(self):
        for query, column, wrong, right in [
            ("SELECT HOUR({}) AS h FROM s", "t", 17, 1),
            ("SELECT {} >= TIMESTAMP '2026-03-02 00:00:00' AS b FROM s", "t", False, True),
            ("SELECT sum(TIMESTAMPDIFF(MINUTE, t, {})) AS m FROM s GROUP BY CAST(u AS DATE)", "u", 500, 20),
        ]:
            self.assertEqual(self.tried(query.format(column)), [wrong])
            fix = re.search(r"convert_tz\(.*?\)", self.warnings)[0].replace("(x", f"({column}")
            self.assertEqual((self.tried(query.format(fix)), self.warnings), ([right], ""))

    def test_a_local_time_is_read_by_the_format(self):
        self.assertEqual(self.tried("SELECT u FROM s", options=", timestamp_format = '%d.%m.%Y %H:%M'",
                                    given=TRIP.replace("2026-03-02", "02.03.2026")), [LOCAL])


if __name__ == "__main__":
    unittest.main()
