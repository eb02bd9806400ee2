#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the random jobs do not show of windows: clock changes, spellings, advice, edits and the size of a repartition."""
import base64
import json
import re
import unittest

import harness

SOURCE = "CREATE SOURCE s (k TEXT, x INT, t TIMESTAMP, WATERMARK FOR t AS t){};\n"
# In Berlin, 27 October has 25 hours, and the clocks show 02:00 to 03:00 twice.
ROWS = "k,x,t\na,1,2024-10-26T22:00:00\nb,2,2024-10-27T01:10:00\na,3,2024-10-27T22:59:00\na,4,2024-10-31T23:30:00\n"
DAY, BERLIN = "INTERVAL '1' DAY", "time_zone => 'Europe/Berlin'"
LOCAL = f"TUMBLE(s, t, {DAY}, {BERLIN})"
MONTHS = f"(SELECT window_start, k, sum(x) AS n FROM TUMBLE(s, t, INTERVAL '1' MONTH, {BERLIN}) GROUP BY 1, 2)"
BEST = "SELECT x FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_end ORDER BY x DESC) AS n FROM {}) WHERE n = 1"

VIEWS = {
    "long_day": (f"SELECT window_start, window_end, sum(x) AS n FROM {LOCAL} WHERE x < 4 GROUP BY 1, 2",
                 [("10-26T22:00", "10-27T23:00", 6)]),
    "repeated_hour": (f"SELECT window_start FROM TUMBLE(s, t, {DAY}, INTERVAL '150' MINUTE, {BERLIN}) WHERE x = 2",
                      [("10-27T00:30",)]),
    "whole_day": (f"SELECT a.x, b.x AS y FROM {LOCAL} a JOIN {LOCAL} b USING (window_start, k) WHERE a.x < b.x", [(1, 3)]),
    "regrouped": (f"SELECT window_start, max(n) AS n FROM {MONTHS} m GROUP BY 1", [("09-30T22:00", 4), ("10-31T23:00", 4)]),
    "shares": (f"SELECT x, n FROM TUMBLE(s, t, INTERVAL '1' MONTH, {BERLIN}) JOIN {MONTHS} m USING (window_start, k)",
               [(1, 4), (2, 2), (3, 4), (4, 4)]),
    "unlike": (f"SELECT window_start, count(*) AS n FROM (SELECT window_start FROM TUMBLE(s, t, {DAY}) WHERE x = 2 UNION ALL "
               f"SELECT window_start FROM TUMBLE(s, t, {DAY}, INTERVAL '1' HOUR) WHERE x = 2) GROUP BY 1",
               [("10-27T00:00", 1), ("10-27T01:00", 1)]),
    "periods": (f"SELECT window_start, count(*) AS n FROM CUMULATE(s, t, INTERVAL '12' HOUR, {DAY}) WHERE x IN (2, 3) GROUP BY 1",
                [("10-27T00:00", 3)]),
    "bound_in_where": (f"SELECT sum(x) AS n FROM HOP(s, t, {DAY}, INTERVAL '2' DAY) WHERE t < window_start + {DAY} "
                       "GROUP BY window_end", [(1,), (4,), (5,)]),
    "named": ("SELECT window_start FROM TABLE(HOP(DATA => TABLE s, TIMECOL => DESCRIPTOR(t), SIZE => INTERVAL '2' DAYS, "
              f"SLIDE => {DAY}, `OFFSET` => -INTERVAL '1' HOUR)) WHERE x = 4", [("10-30T23:00",), ("10-31T23:00",)]),
    "sessions": (f"SELECT SESSION_START(t, {DAY}) AS t, SESSION_END(t, {DAY}) AS session_end FROM s WHERE x < 4 "
                 f"GROUP BY SESSION(t, {DAY}), k HAVING day(SESSION_ROWTIME(t, {DAY})) = 28",
                 [("10-27T01:10", "10-28T01:10"), ("10-27T22:59", "10-28T22:59")]),
    "after_join": (f"SELECT date_format(TUMBLE_PROCTIME(a.t, {DAY}), 'dd') AS d, count(*) AS n FROM s a JOIN s b "
                   f"ON a.k = b.k AND b.t BETWEEN a.t - INTERVAL '2' DAY AND a.t GROUP BY TUMBLE(a.t, {DAY})",
                   [("26", 1), ("27", 3), ("31", 1)]),
    "twice": (f"SELECT count(*) AS n FROM (SELECT TUMBLE_ROWTIME(t, {DAY}) AS window_end FROM s GROUP BY TUMBLE(t, {DAY})) d "
              "GROUP BY TUMBLE(window_end, INTERVAL '1' YEAR)", [(3,)]),
    "session_days": (f"SELECT window_start, count(*) AS n FROM TUMBLE((SELECT SESSION_ROWTIME(t, INTERVAL '3' HOUR) AS t FROM s "
                     f"GROUP BY SESSION(t, INTERVAL '3' HOUR), k), t, {DAY}) GROUP BY 1",
                     [("10-27T00:00", 2), ("10-28T00:00", 1), ("11-01T00:00", 1)]),
    "precision": ("SELECT window_end FROM TUMBLE(s, t, INTERVAL '120' MINUTE(3)) WHERE x = 2", [("10-27T02:00",)]),
    "days_so_far": (f"SELECT x, sum(x) OVER (ORDER BY window_time) AS n FROM TUMBLE(s, t, {DAY})",
                    [(1, 1), (2, 6), (3, 6), (4, 10)]),
    "sessions_so_far": (f"SELECT sum(sum(x)) OVER (ORDER BY window_time) AS n FROM SESSION(s, t, {DAY}) GROUP BY window_time",
                        [(6,), (10,)]),
    "after_ranks": (f"SELECT sum(x) AS n FROM ({BEST.format(LOCAL).replace('x FROM', 'x, window_time FROM')}) "
                    f"GROUP BY TUMBLE(window_time, INTERVAL '1' MONTH, {BERLIN})", [(3,), (4,)]),
}


class Windows(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def write(self, options="", **views):
        self.job.write_file("job.sql", SOURCE.format(options) + "".join(
            f"CREATE VIEW {name} AS {query}; CREATE SINK out_{name} FROM {name};\n" for name, query in views.items()))

    def tried(self, text=ROWS):
        """Returns the rows of each view, with times that lack their year and seconds."""
        done = self.job.call("try", f"--input=s={self.job.write_file('s.csv', text)}", "--output", "json")
        self.assertNotIn("level=warn", done.stderr)
        rows = {}
        for line in harness.objects(re.sub(r'"2024-([-\dT:]+):00(Z|\+[\d:]+)?"', r'"\1"', done.stdout)):
            rows.setdefault(line["node"].removeprefix("out_"), []).append(tuple(line["value"].values()))
        return {name: sorted(found) for name, found in rows.items()}

    def test_each_view_has_the_rows_of_its_query(self):
        self.write("; SET time_zone = 'UTC'", **{name: query for name, (query, _) in VIEWS.items()})
        self.assertEqual(self.tried(), {name: rows for name, (_, rows) in VIEWS.items()})

    def test_the_advice_on_local_time_aligns_the_windows(self):
        query, zone = "SELECT window_start FROM TUMBLE(s, t, {}) WHERE x = 2 GROUP BY 1", " WITH (timestamp_zone = '{}')"
        for size, name, start in ((DAY, "Asia/Kolkata", "00:00"), ("INTERVAL '6' HOUR", "Asia/Kolkata", "00:00"),
                                  ("INTERVAL '6' HOUR", "Asia/Tokyo", "00:00")):
            with self.subTest(size=size, zone=name):
                self.write(zone.format(name), v=query.format(size))
                advice = re.search(r"SET time_zone = '.*?'", self.job.check(code=2))[0]
                self.write(f"{zone.format(name)}; {advice}", v=query.format(size))
                self.assertEqual(self.tried(), {"v": [(f"10-27T{start}",)]})

    def test_a_local_time_is_converted_where_it_meets_a_bound(self):
        self.write(" WITH (timestamp_zone = 'Asia/Tokyo')",
                   v="SELECT x FROM TUMBLE(s, t, INTERVAL '1' HOUR) WHERE k < window_end")
        self.job.write_file("job.sql", (self.job.folder / "job.sql").read_text().replace("k TEXT", "k TIMESTAMP"))
        self.assertEqual(self.tried("k,x,t\n2024-05-01T09:30:00,1,2024-05-01T09:00:00\n"), {"v": [(1,)]})

    def test_an_edit_of_the_window_has_its_verdict(self):
        plain, moved = f"TUMBLE(s, t, {DAY})", f"TUMBLE(s, t, {DAY}, INTERVAL '1' HOUR)"
        joined = "SELECT a.x FROM {0} a JOIN {0} b USING (window_end)"
        self.write(v=f"SELECT window_end, sum(x) AS n FROM {plain} GROUP BY 1", j=joined.format(plain), r=BEST.format(plain))
        self.job.create_topics()
        self.job.produce("s", [{"key": None, "value": {"k": "a", "x": 1, "t": "2024-05-01T09:00:00"}}])
        self.job.run()
        self.write(v=f"SELECT TUMBLE_END(t, {DAY}), sum(x) AS n FROM s GROUP BY TUMBLE(t, {DAY})", j=joined.format(moved),
                   r=BEST.format(moved))
        changes = json.loads(self.job.call("check", "--online", "--json", code=None).stdout)["changes"]
        self.assertEqual({change["node"]: change["verdict"] for change in changes},
                         {"v_groups": "kept", "j_join_b": "stale", "r_ranks": "refused"})

    def test_a_ranking_sends_only_its_candidates_through_the_repartition(self):
        """The first row fails in the ranking and stops the run, so that the repartition keeps its records."""
        self.write(v=BEST.format(f"HOP(s, t, {DAY}, INTERVAL '3' DAY)"))
        self.job.create_topics()
        self.job.produce("s", [{"key": None, "value": {"k": "whole row", "x": x, "t": "2024-05-01T09:00:00"}}
                               for x in ("bad", 500, *range(300), 501)])
        self.job.run("--set", "commit.interval=4s", code=1)
        sent = self.job.consume("job-v_ranks_by-repartition")[1:]
        self.assertEqual(sum(base64.b64decode(record["value_base64"]).count(b"whole row") for record in sent), 2)

    def test_cumulate_takes_a_week_in_minutes(self):
        self.write(v="SELECT sum(x) AS n FROM CUMULATE(s, t, INTERVAL '1' MINUTE, INTERVAL '7' DAY) GROUP BY window_end")
        totals = self.tried("k,x,t\na,1,2024-05-02T00:00:30\na,2,2024-05-03T00:00:00\n")["v"]
        self.assertEqual((totals.count((1,)), totals.count((3,))), (1440, 8640))

    def test_microseconds_decide_the_first_and_last_row_of_a_window(self):
        query = BEST.format(f"TUMBLE(s, t, {DAY})")
        self.write(a=query.replace("x DESC", "t"), z=query.replace("x DESC", "t DESC"))
        rows = "k,x,t\n" + "".join(f"a,{x},2024-05-01T09:00:00.12345{us}\n" for x, us in enumerate((2, 1, 4, 3)))
        self.assertEqual(self.tried(rows), {"a": [(1,)], "z": [(2,)]})

    def test_arrival_decides_among_equal_times_in_a_window(self):
        query = BEST.format(f"HOP(s, t, {DAY}, INTERVAL '2' DAY)")
        self.write(a=query.replace("x DESC", "t"), z=query.replace("x DESC", "t DESC"))
        rows = "k,x,t\n" + "".join(f"a,{x},2024-05-01T09:00:00\n" for x in (2, 1, 4, 3))
        self.assertEqual(self.tried(rows), {"a": [(2,), (2,)], "z": [(3,), (3,)]})


if __name__ == "__main__":
    unittest.main()
