#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job has one time zone, and a column may state how it is written. tests/sql_jobs/zones.py compares expressions with DuckDB."""
import json
import re
import unittest

import harness

BERLIN = "SET time_zone = 'Europe/Berlin';"
ZONED = "CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, d DATE, WATERMARK FOR t AS t) WITH (timestamp_zone = 'Asia/Shanghai');"
PLAIN = "CREATE SOURCE s (t TIMESTAMP, u TIMESTAMP, d DATE, WATERMARK FOR t AS t);"
TRIP = {"t": "2026-03-02 01:00", "u": "2026-03-02 01:20", "d": "2026-03-02"}


class Case(harness.TestCase):
    def write(self, head, query):
        self.job.file = "job.sql"
        self.job.write_file("job.sql", f"{head} CREATE VIEW v AS {query}; CREATE SINK out FROM v;")

    def run_on(self, *values, key=None, code=0):
        """Returns the rows and sets `keys`, or returns the error."""
        lines = harness.json_lines([{"key": key, "value": json.dumps(value), "timestamp_ms": 1772380800000} for value in values])
        done = self.job.call("try", self.job.write_file("in.jsonl", lines), "--format", "json", "--output", "json", code=code)
        results = harness.objects(done.stdout)
        self.keys = [result["key"] for result in results]
        return done.stderr if code else [list(result["value"].values()) for result in results]

    def tried(self, head, query, *values, **options):
        self.write(head, query)
        return self.run_on(*(values or [TRIP]), **options)


class WithoutTimeZone(Case):
    def test_what_needs_no_calendar_or_has_its_own_zone_is_computed_in_utc(self):
        self.assertEqual(self.tried(ZONED, "SELECT t, u, timestampdiff(MINUTE, t, u) AS m, month(d + INTERVAL '1' MONTH) AS n, "
                                           "hour(convert_tz(u, 'UTC', 'Asia/Shanghai')) AS h, date_format(t, 'HH', "
                                           "'Asia/Tokyo') AS f, "
                                           "t + INTERVAL '1' HOUR AS l FROM s WHERE t > '2026-03-01T00:00:00Z'"),
                         [["2026-03-01T17:00:00", "2026-03-01T17:20:00", 20, 4, 1, "02", "2026-03-01T18:00:00"]])

    def test_a_calendar_is_refused_with_both_zones(self):
        for sql in ("hour(u)", "CAST(t AS DATE)", "t > TIMESTAMP '2026-03-02 00:00:00'", "t > d", "t + INTERVAL '1' DAY",
                    "date_trunc('day', t)", "'at ' || t", "hour(to_timestamp(epoch(t)))", "t AT TIME ZONE 'Asia/Shanghai'",
                    "convert_tz(u, 'Asia/Shanghai', 'UTC')", "u > concat(d)", "substr(u, 1, 10)",
                    "timestampdiff(HOUR, '2026-03-02 00:00', u)"):
            self.write(ZONED, f"SELECT {sql} AS x FROM s")
            self.assertRegex(self.job.check(code=2), "SET time_zone = 'Asia/Shanghai', or SET time_zone = 'UTC'", sql)

    def test_a_column_in_utc_is_not_moved_and_may_be_converted(self):
        source = ZONED.replace("u TIMESTAMP", "u TIMESTAMP WITH (zone = 'UTC')")
        self.assertEqual(self.tried(source, "SELECT u, u AT TIME ZONE 'Asia/Tokyo' AS x FROM s"),
                         [["2026-03-02T01:20:00", "2026-03-01T16:20:00Z"]])

    def test_weeks_begin_on_monday(self):
        for more, start in ("", "2026-03-02T00:00:00"), (", INTERVAL '3' DAY", "2026-02-26T00:00:00"):
            self.assertEqual(self.tried(PLAIN, f"SELECT window_start FROM TUMBLE(s, t, INTERVAL '1' WEEK{more}) GROUP BY "
                                               "window_start"),
                             [[start]])


class WithTimeZone(Case):
    def test_nested_times_and_keys(self):
        head = BERLIN + "CREATE SOURCE s (t TIMESTAMP, r ROW<n INT, times ARRAY<TIMESTAMP>>);"
        rows = self.tried(head, "SELECT t, max_by(r, t) AS r, array_agg(t) AS l, json_build_object('t', t) AS j FROM s GROUP "
                                "BY t",
                          {"t": "2026-07-01 12:00", "r": {"n": 1, "times": ["2026-01-01 12:00", None]}})
        noon = "2026-07-01T12:00:00+02:00"
        self.assertEqual(rows, [[noon, {"n": 1, "times": ["2026-01-01T12:00:00+01:00", None]}, [noon], {"t": noon}]])
        self.assertEqual(self.keys, ['{"t":"2026-07-01T10:00:00Z"}'])

    def test_a_final_select_is_ordered_by_its_instants(self):
        self.job.file = self.job.write_file("job.sql", f"{BERLIN} CREATE SOURCE s (t TIMESTAMP); SELECT t FROM s ORDER BY t")
        done = self.job.call("try", self.job.write_file("s.csv", "t\n2026-10-25T01:10:00Z\n2026-10-25T00:50:00Z\n"), "--output",
                             "json")
        self.assertEqual([(result["node"], result["value"]) for result in harness.objects(done.stdout)],
                         [("result", {"t": "2026-10-25T02:50:00+02:00"}), ("result", {"t": "2026-10-25T02:10:00+01:00"})])

    def test_a_time_in_the_primary_key_is_read_in_the_zone(self):
        for value in {"t": "2026-07-01 12:00"}, {}:
            self.assertEqual(self.tried(BERLIN + "CREATE SOURCE s (t TIMESTAMP, PRIMARY KEY (t));", "SELECT t FROM s", value,
                                        key="2026-07-01 12:00"), [["2026-07-01T12:00:00+02:00"]])
            self.assertEqual(self.keys, ['{"t":"2026-07-01T10:00:00Z"}'])

    def test_computed_and_operator_columns_are_read_in_the_zone_once(self):
        for head in ("CREATE SOURCE s (u TIMESTAMP, t AS u - INTERVAL '20' MINUTE, WATERMARK FOR t AS t);",
                     "CREATE SOURCE s (u TEXT, t AS strptime(u, '%Y-%m-%d %H:%M') - INTERVAL '20' MINUTE, WATERMARK FOR t AS t);",
                     PLAIN.replace("SOURCE s", "SOURCE r") + "CREATE OPERATOR s (t TIMESTAMP, WATERMARK FOR t AS t) "
                     "WITH (use = 'sql', from = 'r', params.select = 'SELECT * FROM record');"):
            self.assertEqual(self.tried(BERLIN + head, "SELECT window_start, max(t) AS m FROM TUMBLE(s, t, INTERVAL '1' MINUTE) "
                                                       "GROUP BY window_start"), [["2026-03-02T01:00:00+01:00"] * 2], head)

    def test_cumulating_hours_follow_the_clocks(self):
        for day, hours in ("2026-03-29", 23), ("2026-10-25", 24):
            for query in "SELECT window_end FROM {} GROUP BY window_end", "SELECT window_end FROM {}":
                ends = self.tried(BERLIN + PLAIN, query.format("CUMULATE(s, t, INTERVAL '1' HOUR, INTERVAL '1' DAY)"),
                                  {"t": f"{day} 00:10"})
                self.assertEqual((len(ends), len({end for [end] in ends}), max(ends)[0][11:16]), (hours, hours, "00:00"))

    def test_refusals_name_what_to_write(self):
        for query, fix in (("SELECT convert_tz(t, 'Asia/Tokyo', 'UTC') AS x FROM s", "AT TIME ZONE"),
                           ("SELECT t FROM s UNION ALL SELECT d FROM s", "CAST to TIMESTAMPTZ"),
                           ("SELECT count(*) OVER (ORDER BY t RANGE INTERVAL '2' DAY PRECEDING) AS n FROM s",
                            "INTERVAL '48' HOUR")):
            self.write(BERLIN + PLAIN, query)
            self.assertIn(fix, self.job.check(code=2))
        self.write(PLAIN, "SELECT t FROM s")
        self.assertIn("this key in the file", self.job.check("--set", "time_zone=UTC", code=2))
        self.write(PLAIN + "SET sources.s.timestamp_zone = 'Asia/Tokyo';", "SELECT t FROM s")
        self.assertIn("write timestamp_zone in the WITH of s", self.job.check(code=2))

    def test_the_zone_enters_only_the_nodes_that_use_a_calendar(self):
        def stateful_nodes(head, group):
            self.write(head + PLAIN, f"SELECT count(*) AS n, max(u) AS m FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY "
                                     f"window_end, {group}")
            node = json.loads(self.job.call("compile").stdout)["operators"]["v_groups"]
            return node["by"], node["params"]
        self.assertEqual(stateful_nodes(BERLIN, "u"), stateful_nodes("", "u"))
        self.assertEqual(stateful_nodes("SET time_zone = 'UTC';", "hour(u)"), stateful_nodes("", "hour(u)"))
        self.assertNotEqual(stateful_nodes(BERLIN, "hour(u)"), stateful_nodes("", "hour(u)"))


class Numbers(Case):
    def column(self, declaration, value, options="", **more):
        return self.tried(f"CREATE SOURCE s (x {declaration}){options};", "SELECT x FROM s", value, **more)

    def test_a_date_or_a_time_needs_a_unit_and_the_advice_works(self):
        for type_, number, advice, right in (("DATE", 20240501, r"\(format = .*?\)", "2024-05-01"),
                                             ("DATE", 19844, r"\(unit = 'days'\)", "2024-05-01"),
                                             ("TIME", 34200000, r"\(unit = 'ms'\)", "09:30:00")):
            error = self.column(type_, {"x": number}, code=1)
            self.assertIn(f"in the column x, the number {number} needs a unit", error)
            self.assertEqual(self.column(f"{type_} WITH {re.search(advice, error)[0]}", {"x": number}), [[right]])

    def test_debezium_gives_the_unit(self):
        for type_, number, right in (("DATE", 19844, "2024-05-01"), ("TIME", 34200000000, "09:30:00"),
                                     ("TIME(3)", 34200250, "09:30:00.250"), ("TIMESTAMP", 5, "1970-01-01T00:00:00.005")):
            self.assertEqual(self.column(type_, {"op": "c", "after": {"x": number}}, " WITH (format.unwrap = 'debezium')"),
                             [[right]])

    def test_a_number_that_does_not_fit_its_unit_fails(self):
        self.assertIn("out of range", self.column("TIME WITH (unit = 'ms')", {"x": 34200000000}, code=1))
        self.assertIn("needs a unit", self.column("DATE", {"x": 20240501}, " WITH (timestamp_unit = 's')", code=1))

    def test_the_time_column_states_its_own_form(self):
        head = "CREATE SOURCE s (t TIMESTAMP WITH (unit = 's'), u TIMESTAMP, WATERMARK FOR t AS t) WITH (timestamp_unit = 'us');"
        query = "SELECT window_start, max(u) AS u FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_start"
        self.assertEqual(self.tried(head, query, {"t": 1714550400, "u": 1714550400000001}),
                         [["2024-05-01T08:00:00", "2024-05-01T08:00:00.000001"]])


class MixedTypes(Case):
    HEAD = BERLIN + "CREATE SOURCE s (t TIMESTAMP, w TIMESTAMP, x TEXT, a ARRAY<TIMESTAMP>, j JSON, WATERMARK FOR t AS t);"
    TEXT, SHOWN = "2026-03-02 00:30", "2026-03-02T00:30:00+01:00"

    def test_an_instant_keeps_its_zone_beside_a_text_and_within_an_array(self):
        row = {"t": self.TEXT, "w": None, "x": self.TEXT, "a": [self.TEXT], "j": {"q": self.TEXT}}
        times = (f"coalesce(t, '{self.TEXT}')", "coalesce(w, x)", "if(j.no, w, j.q)", "CASE WHEN true THEN t ELSE x END",
                 "coalesce(t, 1772380800000)", "array_max(a)", "array_join(a, ',')", "a->>0",
                 f"lag(t, 1, '{self.TEXT}') OVER (ORDER BY t)")
        columns = ", ".join(f"{sql} AS c{i}" for i, sql in enumerate(times))
        self.assertEqual(self.tried(self.HEAD, f"SELECT {columns}, hour(coalesce(t, x)) AS h, array_contains(a, t) AS b, "
                                               "array_contains(a, x) AS c, substr(t, 1, 10) = '2026-03-02' AS d FROM s", row),
                         [[self.SHOWN] * len(times) + [0, True, True, True]])

    def test_a_union_with_an_unknown_type_needs_a_cast(self):
        self.write(self.HEAD, "SELECT t FROM s UNION ALL SELECT j.q FROM s")
        self.assertIn("add a CAST", self.job.check(code=2))


class InJson(Case):
    def define(self, select, source_zone=None, **keys):
        self.job.write({"application": "j", "broker": {"kind": "local", "directory": "data"}, "state": {"directory": "state"},
                        "sources": {"s": {"topic": "s", "timestamp": "t"}
                                    | ({"timestamp_zone": source_zone} if source_zone else {})},
                        "operators": {"v": select if isinstance(select, dict) else
                                      {"use": "sql", "from": "s", "params": {"select": f"SELECT {select} FROM record"}}},
                        "sinks": {"out": {"topic": "out", "from": "v"}}} | keys)

    def test_a_field_and_the_timestamp_agree(self):
        self.define("month(t) AS a, month(timestamp) AS b, t::timestamp AS c, t = '2026-06-30T22:30:00Z' AS d, "
                    "datetime(t, 'start of day', '+3 hours') AS e, unixepoch(t) * 1000 = timestamp AS f",
                    time_zone="Europe/Berlin")
        self.assertEqual(self.run_on({"t": "2026-07-01 00:30"}),
                         [[7, 7, "2026-07-01T00:30:00+02:00", True, "2026-07-01 03:00:00", True]])

    def test_a_field_of_another_zone_fails_as_a_time(self):
        for sql in "hour(t)", "TRY_CAST(t AS TIMESTAMP)", "t < '2026-01-01 10:00'", "t + INTERVAL '1' HOUR":
            self.define(f"{sql} AS x", "Asia/Tokyo", time_zone="Europe/Berlin")
            self.assertIn("its source names another zone", self.run_on(TRIP, code=1), sql)
        self.define("hour(timestamp) AS x, timestamp > '2026-03-01 16:59' AS y", "Asia/Tokyo", time_zone="Europe/Berlin")
        self.assertEqual(self.run_on(TRIP), [[17, True]])

    def test_a_text_without_an_offset_is_sorted_in_the_zone_of_the_job(self):
        early, late = "2026-03-02 08:00", "2026-03-02T01:00:00Z"
        for use, params, column in (("aggregate", {"columns": ["min(u) AS m"]}, 0),
                                    ("aggregate", {"columns": ["min_by(u, u) AS m"]}, 0),
                                    ("over", {"columns": ["min(u) OVER (ROWS BETWEEN 5 PRECEDING AND CURRENT ROW) AS m"]}, -1),
                                    ("top_n", {"order_by": ["u"], "limit": 1}, 1)):
            node = {"use": use, "from": "s", "params": params}
            records = [{"t": late, "u": late}, {"t": late, "u": early}]
            self.define(node, time_zone="Asia/Tokyo")
            self.assertEqual(self.run_on(*records, key="k")[-1][column], early, params)
            self.define(node, "Asia/Tokyo")
            self.assertIn("give the file that time_zone", self.run_on(*records, key="k", code=1), params)

    def test_a_calendar_needs_the_zone_of_the_job(self):
        self.define("month(t) AS x", "Asia/Tokyo")
        self.assertIn('"time_zone": "Asia/Tokyo", or "time_zone": "UTC"', self.job.check(code=2))
        self.define("hour(timestamp AT TIME ZONE 'Asia/Tokyo') AS x, t < u AS y", "Asia/Tokyo")
        self.assertEqual(self.run_on(TRIP), [[1, True]])

    def test_another_zone_is_refused_only_for_state_that_depends_on_it(self):
        def node(by, **params):
            return {"use": "aggregate", "from": "s", "by": by, "params": {"columns": ["count(*) AS n"], **params}}
        cases = (node("d"), 0), (node("hour(t)"), 1), (node("d", window="tumbling", size="1d"), 2)
        for number, (given, code) in enumerate(cases):
            self.define(given, time_zone="Europe/Berlin", application=f"j{number}")
            self.job.create_topics(partitions=1)
            self.job.produce("s", [{"key": "k", "value": TRIP}])
            self.job.run()
            self.define(given, time_zone="Asia/Tokyo", application=f"j{number}")
            self.job.run(code=code)
        self.job.run("--keep-state", code=2)


if __name__ == "__main__":
    unittest.main()
