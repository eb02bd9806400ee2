#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The declared type of a column decides: its digits, its microseconds, and the equality of nested values."""
import decimal
import json
import unittest

import harness

decimal.getcontext().prec = 80
D = decimal.Decimal
TIMED = "t TIMESTAMP(6), WATERMARK FOR t AS t - INTERVAL '1' SECOND"
RANKED = "SELECT {} FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY {}) AS n FROM s) WHERE n {}"
FRAME = "OVER (ORDER BY t ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)"


def at(us):
    return f"2024-05-01T09:00:{us // 10 ** 6:02}.{us % 10 ** 6:06}"


def numbers(texts):
    return [f'{{"id": {i}, "x": {text}, "t": "{at(i * 1000)}"}}' for i, text in enumerate(texts)]


class Types(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def expect(self, head, views, warning=None, **inputs):
        """`views` has the rows of each query. A row of one column is its value, and a record is a value or (key, value)."""
        self.job.write_file("job.sql", head + "".join(f"CREATE VIEW v{i} AS {query}; CREATE SINK out{i} FROM v{i};\n"
                                                      for i, query in enumerate(views)))
        for name, records in inputs.items():
            pairs = [record if isinstance(record, tuple) else (None, record) for record in records]
            self.job.write_file(name, harness.json_lines({"key": key, "value": harness.text_of(value)} for key, value in pairs))
        done = self.job.call("try", *(f"--input={name}={name}" for name in inputs), "--format", "json", "--output", "json")
        lines = [json.loads(line, parse_float=D) for line in done.stdout.splitlines()]
        for i, (query, rows) in enumerate(views.items()):
            with self.subTest(query):
                found = [list(line["value"].values()) for line in lines if line["node"] == f"out{i}"]
                self.assertCountEqual([row[0] if len(row) == 1 else row for row in found], rows)
        if warning:
            self.assertIn(warning, done.stderr)
        else:
            self.assertNotRegex(done.stderr, "digits|places|its text|microsec|out of order|equal timest|every record")

    def test_a_long_decimal_keeps_its_digits(self):
        xs = a, b, c = D("12345678901234.000000000001"), D("12345678901234.000000000002"), D("-0.000000000007")
        self.expect(f"CREATE SOURCE s (id INT, x DECIMAL(30,12), {TIMED});", {
            "SELECT x, -x AS m, abs(x) AS a, x * 1.5 - id AS p FROM s": [[x, -x, abs(x), x * D("1.5") - i]
                                                                         for i, x in enumerate(xs)],
            "SELECT round(x * 5, 11) AS r, ceil(x) AS c, mod(x, 2) AS m, (x * 10)::text AS s FROM s WHERE id = 0":
                [[D("61728394506170.00000000001"), 12345678901235, D("1e-12"), "123456789012340.000000000010"]],
            "SELECT coalesce(x, 0) AS x, json_type('1') AS in_sqlite FROM s": [[x, "integer"] for x in xs],
            f"SELECT id FROM s WHERE x > {a}": [1],
            "SELECT sum(x) AS s, min(x) AS l, max(x) AS h, count(DISTINCT x) AS n FROM s": [[a + b + c, c, b, 3]],
            "SELECT avg(x) AS m, sum(-x) AS s FROM s WHERE x > 0": [[(a + b) / 2, -a - b]],
            "SELECT sum(y) AS s FROM (SELECT x * x AS y FROM s WHERE x < 0)": [c * c],
            "SELECT sum(x) AS s FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end": [a + b + c],
            f"SELECT sum(x) {FRAME} AS s FROM s": [a, a + b, b + c],
            "SELECT x FROM s GROUP BY x": xs,
            f"SELECT count(*) AS n FROM s GROUP BY x = {a}": [1, 2],
            "SELECT y::decimal(38,18) AS z FROM (SELECT x + 1 AS y FROM s) GROUP BY z": [x + 1 for x in xs],
            RANKED.format("x", "x DESC", "= 1"): [b],
        }, s=numbers([a, f'"{b}"', "-6.5e-12"]))

    def test_a_row_of_a_table_takes_all_its_digits_with_it(self):
        rows = numbers(["0.9999999999999", "0.1000000000002", "0.1000000000001", "-0.5000000000005"])
        self.expect("CREATE SOURCE s (id INT PRIMARY KEY, x DECIMAL(14,13));", {
            "SELECT sum(x) AS s, min(x) AS l, max(x) AS h FROM s": [[D("0.2000000000003"), D("0.1000000000001"),
                                                                     D("0.1000000000002")]],
        }, s=[*((str(i), row) for i, row in enumerate(rows)), ("0", None), ("3", None)])

    def test_the_least_and_the_best_double_are_found(self):
        xs = [D(text) for text in ("1.3e-12", "1.2e-12", "0.3", "0.30000000000000004", "1e30", "2e30")]
        self.expect(f"CREATE SOURCE s (id INT, x DOUBLE, {TIMED});", {
            "SELECT min(x) AS l, max(x) AS h FROM s GROUP BY id / 2": [[xs[1], xs[0]], xs[2:4], xs[4:]],
            f"SELECT max(x) {FRAME} AS h FROM s": [xs[0], xs[0], *xs[2:]],
            RANKED.format("id, n", "x DESC", "< 7"): [[i, n] for n, i in enumerate((5, 4, 3, 2, 0, 1), 1)],
        }, s=numbers(xs))

    def test_a_function_that_rounds_names_the_setting_that_helps(self):
        head, query = "CREATE SOURCE s (x DECIMAL(14,12));", "SELECT sum(DISTINCT x) AS s FROM s"
        setting, rows = "SET operators.v0_groups.params.places = 12", numbers(["1.000000000001", "1.000000000002"])
        self.expect(head, {query: [1]}, setting, s=rows)
        self.expect(f"{head} {setting};", {query: [D("2.000000000003")]}, s=rows)

    def test_microseconds_order_the_rows(self):
        for columns in (TIMED, "t TIMESTAMP, WATERMARK FOR t AS t"):
            self.expect(f"CREATE SOURCE s (id INT, {columns});", {
                RANKED.format("id", "t", "= 1"): [0],
                RANKED.format("id", "t DESC", "= 1"): [900],
                RANKED.format("id", "t DESC", "= 2"): [899],
                RANKED.format("id", "id * 0, t", "= 2"): [95],
                "SELECT earliest(id) AS a, latest(id) AS z FROM s": [[0, 900]],
                "SELECT id, LAG(id) OVER (ORDER BY t) AS b FROM s": [[0, None], [95, 0], [899, 95], [900, 899]],
            }, s=[{"id": us, "t": at(us)} for us in (899, 900, 0, 95)])

    def test_microseconds_decide_at_the_bounds_of_a_join(self):
        times = [400, 500, 600, 1_000_400, 1_000_500, 1_000_600]
        views = {}
        for bounds, partners in (("b.t BETWEEN a.t AND a.t + INTERVAL '1' SECOND", times[1:5]),
                                 ("b.t > a.t AND b.t < a.t + INTERVAL '1' SECOND", times[2:4])):
            query = f"SELECT a.k, b.k AS l FROM a {{}} JOIN b ON a.k = b.k AND {bounds}"
            pairs, alone = [[k, k] for k in partners], [k for k in times if k not in partners]
            views[query.format("")] = pairs
            views[query.format("FULL")] = pairs + [[k, None] for k in alone] + [[None, k] for k in alone]
        self.expect(f"CREATE SOURCE a (k INT, {TIMED}); CREATE SOURCE b (k INT, {TIMED});", views,
                    a=[{"k": k, "t": at(500)} for k in times], b=[{"k": k, "t": at(k)} for k in times])

    def test_a_partner_is_found_after_more_failed_pairs_than_a_step_has(self):
        self.expect(f"SET commit.size = '64KiB'; CREATE SOURCE a (k INT, {TIMED}); CREATE SOURCE b (k INT, n INT, {TIMED});",
                    {"SELECT n FROM a LEFT JOIN b ON a.k = b.k AND b.t BETWEEN a.t - INTERVAL '1' SECOND AND a.t": [998, 999]},
                    a=[{"k": 1, "t": at(1_000_998)}], b=[{"k": 1, "n": us, "t": at(us)} for us in range(1000)])

    def test_the_time_of_the_first_stream_bounds_a_third_one(self):
        query = ("SELECT a.k, c.k AS l FROM a {0} JOIN b ON a.k = b.k AND b.t BETWEEN a.t AND a.t + INTERVAL '10' SECOND "
                 "{0} JOIN c ON a.k = c.k AND c.t BETWEEN a.t AND a.t + INTERVAL '20' SECOND")
        keys = (4, 5, 25, 26)
        self.expect("".join(f"CREATE SOURCE {name} (k INT, {TIMED});" for name in "abc"),
                    {query.format(""): [[5, 5], [25, 25]], query.format("LEFT"): [[4, None], [5, 5], [25, 25], [26, None]]},
                    a=[{"k": k, "t": at(5_000_000)} for k in keys], b=[{"k": k, "t": at(12_000_000)} for k in keys],
                    c=[{"k": k, "t": at(k * 10 ** 6)} for k in keys])
        params = json.loads(self.job.call("compile").stdout)["operators"]["v0_join_c"]["params"]
        self.assertEqual((params["before"], params["after"]), ("10s", "20s"))

    def test_a_session_is_refused_for_declared_microseconds(self):
        self.job.write_file("job.sql", f"CREATE SOURCE s ({TIMED}); CREATE VIEW v AS SELECT count(*) AS n "
                                       "FROM SESSION(s, t, INTERVAL '1' SECOND) GROUP BY window_end; CREATE SINK out FROM v;")
        self.assertRegex(self.job.check(code=2), "SESSION goes by whole milliseconds.* precision 3")

    def test_nested_values_are_equal_by_their_types(self):
        row = "ROW<n INT, m MAP<TEXT, DOUBLE>, l ARRAY<TEXT>>"
        head = f"CREATE SOURCE s (a {row}, b {row});"
        one, same = {"n": 1, "m": {"x": 1, "y": 2.5}, "l": None}, {"more": 0, "m": {"y": 2.5, "x": 1.0}, "n": "1"}
        rows = [{"a": value, "b": one} for value in (one, same, one | {"l": []})]
        grouped = "SELECT count(*) AS n FROM s GROUP BY a"
        self.expect(head, {"SELECT a = b AS e, a.m IN (b.m) AS i FROM s": [[True, True], [True, True], [False, True]],
                           "SELECT count(*) AS n FROM s WHERE a <> b": [1],
                           "SELECT count(*) AS n FROM s GROUP BY canonical(a)": [2, 1],
                           "SELECT count(*) FILTER (WHERE canonical(a) = canonical(b)) AS n FROM s": [2]}, s=rows)
        self.expect(head,
                    {grouped: [2, 1], "SELECT count(DISTINCT a) AS n FROM s": [2], "SELECT DISTINCT a.m FROM s": [one["m"]]},
                    s=rows)

    def test_unnest_gives_the_fields_of_rows(self):
        self.expect("CREATE SOURCE s (parts ARRAY<ROW<name TEXT, size INT>>);", {
            "SELECT p.* FROM s CROSS JOIN UNNEST(parts) WITH ORDINALITY AS p (a, b, n)": [["7", 2, 1], [None, None, 2]],
            "SELECT sum(b) AS b FROM s CROSS JOIN UNNEST(parts) AS p (a, b)": [2],
            "SELECT r.name FROM s CROSS JOIN UNNEST(parts) AS p (r)": ["7", None],
        }, s=[{"parts": [{"size": "2", "name": 7}, None]}])


if __name__ == "__main__":
    unittest.main()
