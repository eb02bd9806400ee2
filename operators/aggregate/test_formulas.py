#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Columns as other engines write them: expressions over aggregates, other names, and texts in min and max."""
import json
import unittest

import harness

T = 1714554000000
SALES = [{"shop": "Ulm", "item": "tea", "price": 60, "qty": 7}, {"shop": "Ulm", "item": None, "price": 20, "qty": 3},
         {"shop": "Ulm", "item": "bun", "price": 5, "qty": 7}]
WINDOW = {"window": "tumbling", "size": "1h"}


class Columns(harness.TestCase):
    def run_with(self, columns, values, *options, code=0, node=None, **params):
        """Returns the log of a run that gets these values too."""
        node = {"use": "aggregate", "from": "in", "by": "shop", "params": {"columns": columns, **params}, **(node or {})}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics(partitions=1)
        self.job.produce("in", [{"key": "k", "value": value, "timestamp_ms": T + i} for i, value in enumerate(values)])
        return self.job.run(*options, code=code)

    def results(self):
        return [record["value"] for record in self.job.consume("out")]

    def check(self, expected, values=SALES):
        log = self.run_with([f"{text} AS c{i}" for i, text in enumerate(expected)], values, "--close-windows", **WINDOW)
        (result,) = self.results()
        self.assertEqual(dict(zip(expected, list(json.loads(result).values())[2:], strict=True)), expected)
        self.assertNotIn("level=warn", log)

    def test_check_does_not_look_for_the_calls_in_the_input(self):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "n"}},
                        "operators": {"a": {"use": "sql", "from": "in", "params": {"select": "SELECT x FROM record"}},
                                      "n": {"use": "aggregate", "from": "a", "params": {"columns": ["2 * sum(x) AS y"]}}}})
        self.job.check("--strict")

    def test_formulas(self):
        self.check({
            "round(avg(price), 2)": 28.33,
            "sum(price * qty) / sum(qty) / 5 * 17": 103,
            "count(item) / count(*) > 0.5": True,
            "sum(qty) / 2": 8.5,
            "sum(qty) / nullif(count(*) - 3, 0)": None,
            "max(sum(qty), 20)": 20,
            "shop || ': ' || count(*)": "Ulm: 3",
            "sum(price) * 1000 / (window_end - window_start) * 3600": 85,
            "json_object('items', list(item), 'n', count(*))": {"items": ["tea", "bun"], "n": 3},
            "CASE WHEN sum(price) FILTER (WHERE qty = 7) > 50 THEN 'big' END": "big",
            "1 + percentile_cont(0.5) WITHIN GROUP (ORDER BY price)": 21,
            "json_array_length(set(qty))": 2,
            "2 * sum((SELECT max(value) FROM json_each(json_array(qty, 5))))": 38,
        })

    def test_an_array_counts_from_1(self):
        self.check({"list(DISTINCT qty ORDER BY qty)[1]": 3, "set(item)[1]": "tea", "top(price, 2)[2]": 20,
                    "array_agg(qty)[-2]": 3, "sum(ARRAY[1, (ARRAY[qty, 0][2])][2])": 0,
                    "(list(price) FILTER (WHERE qty = 7))[1]": 60, "first(split(item, 'e'))[1]": "t",
                    "first(json_array(qty, 1))[0]": 7, "list(order)[1]": "a"},
                   [row | {"order": row["item"] and row["item"][-1]} for row in SALES])

    def test_the_index_0_and_weeks_are_refused(self):
        for params, words in (({"columns": ["list(qty)[0] AS c"]}, "from 1"),
                              ({"columns": ["count(*) AS c"], **WINDOW, "size": "2w"}, 'write "14d", and set "offset" to "4d"')):
            self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                            "operators": {"n": {"use": "aggregate", "from": "in", "params": params}},
                            "sinks": {"out": {"topic": "out", "from": "n"}}})
            self.assertIn(words, self.job.call("check", code=2).stderr)

    def test_a_division_by_0_gives_null(self):
        log = self.run_with(["sum(qty) / 0 AS c"], SALES)
        self.assertEqual((self.results(), log.count("level=warn")), (['{"c":null}'] * 3, 0))

    def test_names_of_other_engines(self):
        self.check({
            "LATEST_BY_OFFSET(item)": "bun",
            "EARLIEST_BY_OFFSET(item)": "tea",
            "COLLECT_LIST(qty)": [7, 3, 7],
            "COLLECT_SET(qty)": [7, 3],
            "COUNT_DISTINCT(qty)": 2,
            "TOPK(price, 2)": [60, 20],
            "count(0)": 3,
            "first((qty > 1)::boolean)": True,
            "count(DISTINCT (shop, qty))": 2,
            "sum(DISTINCT qty)": 10,
            "array_agg(item)": ["tea", None, "bun"],
            "list(price ORDER BY item NULLS FIRST)": [20, 5, 60],
            "string_agg(item, ' & ')": "tea & bun",
            "group_concat(json_object('n', qty))": '{"n":7},{"n":3},{"n":7}',
            "listagg(price, '''') WITHIN GROUP (ORDER BY price DESC)": "60'20'5",
            "arg_min(item, price)": "bun",
        })

    def test_numbers_as_a_bank_exports_them_and_a_huge_variance(self):
        self.check({"sum(x)": 14.5, "max(x)": 12.5, "variance(y)": 2e40},
                   [{"shop": 1, "x": x, "y": y} for x, y in [("+12.50", 1e20), (" -.5 ", -1e20), ("2.", None), (".5", None)]])

    def test_times_without_leading_zeros_are_ordered_as_in_sql(self):
        days = ["2024-7-1", "2024/7/1 9:30", "2024-07-01 10:00", "2024-12-3"]
        self.check({"min(day)": days[0], "max(day)": days[-1], "list(day ORDER BY day)": days},
                   [{"shop": 1, "day": day} for day in reversed(days)])

    def test_intervals_are_ordered_by_length(self):
        trips = [{"shop": 1, "began": "2024-05-01 10:00", "ended": f"2024-05-01 {at}"} for at in ("12:30", "10:40", "09:00")]
        self.check({"max(ended - began)": "PT2H30M", "list(ended - began ORDER BY ended - began)[-2]": "PT40M",
                    "epoch(min(ended - began))": -3600}, trips)

    def test_the_items_of_a_distinct_row_are_equal_by_value(self):
        values = [f'{{"shop":1,"a":{a},"b":{b}}}' for a, b in [(5, 1.5), ("5.0", "1.50"), ('"5"', 1.5), (51, 0.5)]]
        self.check({"count(DISTINCT (a, b))": 3}, values)

    def test_string_agg_writes_what_it_computes_as_a_cast_does(self):
        self.check({"string_agg(mod(qty, 4), ',')": "3,3,3", "string_agg(qty > 5, ',' ORDER BY price)": "true,false,true"})

    def test_numbers_that_are_ordered_as_texts_cause_a_warning(self):
        self.assertIn("x::double", self.run_with(["max_by(shop, x) AS c"], [{"shop": 1, "x": x} for x in ("9", "10")]))

    def test_a_code_fails_in_min_and_max_until_the_file_says_what_it_is(self):
        rows = [{"shop": 1, "x": x} for x in ("10115", "01067")]
        with harness.Job() as self.job:
            self.assertRegex(self.run_with(["min(x) AS c"], rows, code=1), r"01067.*min_text.*x::double")
        with harness.Job() as self.job:
            self.check({"min_text(x)": "01067", "min(x::double)": 1067}, rows)

    def test_select_divides_each_kind_of_mean_with_its_fraction(self):
        columns = ["mean(qty) AS a", "sum(qty) / count(*) AS b", "coalesce(avg(qty), 0) AS c", "count(*) AS n"]
        log = self.run_with(columns, SALES[:1], node={"select": "ARRAY[a / 2, b / 2, c / 2, n / 2] AS value"})
        self.assertEqual(self.results(), ["[3.5,3.5,3.5,0.5]"])
        self.assertNotIn("level=warn", log)

    def test_round_fails_where_it_would_lose_a_digit(self):
        log = self.run_with(["round(sum(x), 2) AS r"], [{"shop": 1, "x": "12345678901234.57"}], code=1)
        self.assertIn("15 digits that round keeps", log)

    def test_results_show_the_columns_as_written_and_clauses_read_them(self):
        self.run_with(["sum(price) / count(*) AS mean", "count(*) AS n", "max(qty) - min(qty) AS spread"], SALES,
                      node={"having": "mean < 50"})
        self.assertEqual(self.results()[0], '{"mean":40,"n":2,"spread":4}')

    def test_a_formula_may_change_and_be_appended_while_its_calls_have_state(self):
        self.run_with(["count(*) AS n", "round(avg(price), 1) AS mean"], SALES[:2])
        self.run_with(["count(*) AS n", "round(avg(price), 2) AS mean", "2 * count(*) + sum(qty) AS more"], SALES[2:])
        self.assertEqual(self.results(), ['{"n":1,"mean":60.0}', '{"n":2,"mean":40.0}', '{"n":3,"mean":28.33,"more":13}'])
        self.assertIn("its parameters changed", self.run_with(["count(*) AS n", "round(sum(price), 2) AS mean"], [], code=2))

    def test_a_formula_is_null_in_a_window_from_before_one_of_its_calls(self):
        self.run_with(["count(*) AS n"], SALES, **WINDOW)
        self.run_with(["count(*) AS n", "2 * count(*) AS twice", "coalesce(sum(qty), 0) AS qty"], [], "--close-windows", **WINDOW)
        self.assertEqual([list(json.loads(value).values())[2:] for value in self.results()], [[3, 6, None]])

    def test_a_text_after_a_number_and_a_marker_fail_their_records(self):
        values = [{"shop": 1, "x": x} for x in ("n/a", "", 5, "oops", "7")]
        self.run_with(["max(x) AS most", "count(*) AS n"], values, "--close-windows", node={"on_error": "skip"}, **WINDOW)
        self.assertEqual([list(json.loads(value).values())[2:] for value in self.results()], [[7, 2]])

    def test_a_group_with_texts_and_numbers_fails(self):
        for params in {}, {"window": "sliding", "size": "1h"}, {"window": "tumbling", "size": "1h"}:
            for values in ("oops", 5), (5, 6, "oops"):
                with self.subTest(values, **params), harness.Job() as self.job:
                    rows = [{"shop": 2, "x": "fine"}, *({"shop": 1, "x": x} for x in values)]
                    log = self.run_with(["max(x) AS most"], rows, "--close-windows", "--set", "on_error=skip", **params)
                    self.assertIn('has both numbers and the text "oops"', log.replace("\\", ""))
                    self.assertIn("skipped=1 ", log)


if __name__ == "__main__":
    unittest.main()
