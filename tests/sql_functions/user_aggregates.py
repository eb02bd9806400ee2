#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Aggregate functions in C (leat/function.h) work where `sum` does. The plugin is user_aggregates.c."""
import json
import pathlib
import random
import signal
import subprocess
import unittest

import harness

PLUGIN = str(harness.BUILD / "tests" / "engine_operators" / "user_aggregates.so")
SOURCE = pathlib.Path(__file__).with_suffix(".c")
TUMBLING = {"window": "tumbling", "size": "1m", "grace": "0ms"}
SLIDING = {"window": "sliding", "size": "5s"}
LETTERS = {"on_error": "dead_letter", "dead_letter": "dead"}


def records(numbers, first_ms=1000, key="a"):
    return [{"key": key, "value": {"g": "x", "n": n}, "timestamp_ms": first_ms + 1000 * i} for i, n in enumerate(numbers)]


def rows(*pairs):
    return [{"key": key, "value": {"g": "x", "n": n}, "timestamp_ms": 1000} for key, n in pairs]


class Case(harness.TestCase):
    def define(self, columns, params=None, node=None, **top):
        operator = {"use": "aggregate", "from": "in", "params": {"columns": columns, **(params or {})}, **(node or {})}
        self.job.write({"application": "t", "functions": [PLUGIN], "sources": {"in": {"topic": "in"}},
                        "operators": {"n": operator}, "sinks": {"out": {"topic": "out", "from": "n"}}, **top})

    def define_sql(self, text):
        self.job.file = self.job.write_file("job.sql", f"SET functions = ARRAY['{PLUGIN}'];\n{text}")

    def tried(self, *values, code=0):
        self.job.write_file("in.jsonl", harness.json_lines(values))
        done = self.job.call("try", "in.jsonl", "--output", "json", code=code)
        return done.stderr if code else [json.loads(harness.text_of(record["value"])) for record in harness.objects(done.stdout)]

    def start(self, given, partitions=1):
        self.job.create_topics(partitions=partitions)
        self.job.produce("in", given)

    def values(self, topic="out"):
        return [json.loads(record["value"]) for record in self.job.consume(topic) if record["value"] is not None]

    def totals(self):
        return [value["total"] for value in self.values()]

    def build(self, source, *flags):
        subprocess.run(["cc", "-shared", "-fPIC", "-I", harness.ROOT / "include", source, "-o", "mine.so", *flags],
                       cwd=self.job.folder, check=True)


class Places(Case):
    def compare_with_sum(self, params, node):
        """Half of the records come after a restart. Some lack the argument, and in a table some are tombstones."""
        self.define(["coalesce(sum(n), 0) AS right", "c_sum(n) AS mine",
                     "coalesce(sum(n) FILTER (WHERE n > 4), 0) * 4 AS right_some",
                     "twice(C_SUM(twice(n)) FILTER (WHERE n > 4)) AS mine_some"], params, node)
        chance, time_ms, given = random.Random(1), 0, []
        for _ in range(200):
            time_ms += chance.choice((10, 10, 300, 2500))
            value = {"g": chance.choice("xyz"), "n": chance.choice((None, *range(10)))}
            given.append({"key": f"k{chance.randrange(9)}", "timestamp_ms": time_ms,
                          "value": None if "table" in node and chance.random() < 0.2 else value})
        self.start(given[:100], partitions=2)
        self.job.run()
        self.job.produce("in", given[100:])
        self.job.run("--close-windows")
        results = self.values()
        self.assertGreater(len({result["right"] for result in results}), 3)
        for result in results:
            self.assertEqual((result["mine"], result["mine_some"]), (result["right"], result["right_some"]))

    def test_it_equals_sum_in_each_kind_of_node(self):
        steps = {"size": "9s", "advance": "3s", "grace": "10s"}
        for params, node in [({}, {}), ({"emit": "commit"}, {"by": "g"}), ({"ttl": "4s"}, {}), ({}, {"table": True, "by": "g"}),
                             ({}, {"table": True}), (SLIDING | {"grace": "10s"}, {"by": "g"}),
                             ({"window": "tumbling", "size": "3s", "fill": "6s", "grace": "10s"}, {"by": "g"}),
                             ({"window": "hopping", **steps}, {"by": "g"}),
                             ({"window": "hopping", "emit": "update", **steps}, {}),
                             ({"window": "cumulating", **steps}, {}),
                             ({"window": "session", "gap": "2s", "grace": "10s"}, {"by": "g"})]:
            with self.subTest(params=params, node=node), harness.Job() as self.job:
                self.compare_with_sum(params, node)

    def test_the_largest_state_works(self):
        for params, node, totals in [({"window": "hopping", "size": "4s", "advance": "2s"}, {"by": "g"}, [1, 6, 5]),
                                     ({"window": "sliding", "size": "2s"}, {}, [1, 3, 5]),
                                     ({}, {"table": True, "by": "g"}, [1, 2, 3])]:
            with self.subTest(params=params), harness.Job() as self.job:
                self.define(["large(n) AS total"], params, node)
                self.start(records([1, 2, 3]))
                self.job.run("--close-windows")
                self.assertEqual(self.totals(), totals)

    def test_records_for_a_large_state_are_not_combined(self):
        """Each would take memory for a copy of the state. The dead letter shows what has passed the repartition."""
        columns = ["large(n) AS total", "capped(n) AS capped"]
        self.define(columns, TUMBLING, {"by": "g"})
        self.start(records([60, 50]))
        self.job.run(code=1)
        self.define(columns, TUMBLING, {"by": "g"}, **LETTERS)
        self.job.create_topics("dead")
        self.job.run()
        self.assertEqual(self.values("dead"), [{"g": "x", "n": 50}])

    def test_the_state_shows_the_result_so_far(self):
        self.define(["c_sum(n) AS total"], TUMBLING)
        self.start(records([20, 22]))
        self.job.run()
        self.assertRegex(self.job.call("state", "get", "n", "a").stdout, r'"total": ?42')

    def test_having_finds_the_column_by_its_call(self):
        self.define(["c_sum(n) AS total"], node={"by": "g", "having": "c_sum(n) > 2"})
        self.assertEqual(self.tried({"g": "x", "n": 2}, {"g": "x", "n": 3}), [{"total": 5}])

    def test_it_hides_the_shipped_function(self):
        self.define(["median(n) AS total"], node={"by": "g"})
        self.assertEqual(self.tried({"g": "x", "n": 2}, {"g": "x", "n": 3})[-1], {"total": 5})


class Arguments(Case):
    CALLS = ("an_integer({}i) AS i", "a_double({}d) AS d", "a_boolean({}b) AS b", "a_text({}t) AS t", "some_bytes({}t) AS x",
             "some_json({}j) AS j", "a_time({}at) AS at")

    def test_each_kind_goes_in_and_out_as_a_field_and_as_an_expression(self):
        exact = {"i": 2**62 + 1, "d": 1.5, "b": True, "t": 'é"', "j": {"a": [1]}, "at": "2024-05-01T00:00:00.250Z"}
        converted = {"i": "12", "d": 3, "b": 0, "t": 10**25 + 1, "j": True, "at": 1714521600000}
        for prefix in "", "value.":
            self.define([call.format(prefix) for call in self.CALLS], node={"by": "g"})
            self.assertEqual(self.tried(exact | {"g": 1}, converted | {"g": 2}, dict.fromkeys(exact) | {"g": 3}), [
                exact | {"x": 'é"'},
                {"i": 12, "d": 3.0, "b": False, "t": str(10**25 + 1), "x": str(10**25 + 1), "j": True,
                 "at": "2024-05-01T00:00:00Z"},
                dict.fromkeys([*exact, "x"])])

    def test_a_constant_is_not_the_name_of_a_field(self):
        self.define(["an_integer(7) AS i", "an_integer(-7) AS negative", "a_double(0.5) AS d", "a_double(1e3) AS large",
                     "a_boolean(TRUE) AS yes", "a_boolean(false) AS no", "a_text('7') AS t", 'an_integer("7") AS field',
                     "an_integer(7d) AS name"], node={"by": "g"})
        self.assertEqual(self.tried({"g": 1, "7d": 2}), [{"i": 7, "negative": -7, "d": 0.5, "large": 1000, "yes": True,
                                                          "no": False, "t": "7", "field": None, "name": 2}])

    def test_a_double_is_written_with_15_digits(self):
        chance = random.Random(2)
        numbers = [chance.uniform(-10, 10) * 10**chance.randint(-5, 13) for _ in range(500)] + [0.1 + 0.2, 999.9999999999999, 0.0]
        self.define(["first(i) AS i", "a_double(d) AS d"], node={"by": "i"})
        written = {row["i"]: row["d"] for row in self.tried(*({"i": i, "d": d} for i, d in enumerate(numbers)))}
        for i, number in enumerate(numbers):
            self.assertEqual(written[i], float(f"{written[i]:.15g}"))
            self.assertAlmostEqual(written[i], number, delta=abs(number) * 5.5e-15)

    def test_the_timestamp_is_a_time_although_it_is_small(self):
        self.define(["a_time(record.timestamp) AS at"])
        self.job.test([harness.to("in", "a", {}, 5000), harness.out("a", {"at": "1970-01-01T00:00:05Z"})])

    def test_a_row_with_null_counts_only_with_takes_null(self):
        self.define(["missing(n, t) AS nulls", "c_sum(n) AS total", "c_sum(*) AS records"], node={"by": "g"})
        self.assertEqual(self.tried({"g": 1}, {"g": 1, "n": 4, "t": None}, {"g": 1, "n": 1, "t": ""}),
                         [{"nulls": 3, "total": 5, "records": 3}])
        self.assertEqual(self.tried({"g": 1}), [{"nulls": 2, "total": 0, "records": 1}])

    def test_a_failure_names_the_call(self):
        for call, text in [("c_sum(0 - n)", "in c_sum(0 - n), -3 is negative"), ("c_sum(g)", "is not a whole number"),
                           ("even(n)", "in even(n), the total is odd"), ("wrong_kind(n)", "another kind than it declares")]:
            with self.subTest(call):
                self.define([f"{call} AS x"], node={"by": "g"})
                self.assertIn(text, self.tried({"g": "x", "n": 3}, code=1))


class Failures(Case):
    def test_a_failed_record_changes_nothing_and_becomes_a_dead_letter(self):
        for params, node, totals in [({}, {}, [60, 90]), ({"emit": "commit"}, {"by": "g"}, [90]), (TUMBLING, {"by": "g"}, [90]),
                                     (SLIDING, {}, [60, 90]),
                                     ({"window": "session", "gap": "1m", "grace": "0ms"}, {"by": "g"}, [90])]:
            with self.subTest(params), harness.Job() as self.job:
                self.define(["count(*) AS records", "capped(n) AS total"], params, node, **LETTERS)
                self.start(records([60, -5, 50, 30]))
                self.job.run("--close-windows")
                self.assertEqual((self.totals()[-len(totals):], self.values()[-1]["records"]), (totals, 2))
                self.assertEqual([letter["n"] for letter in self.values("dead")], [-5, 50])

    def test_a_record_that_was_combined_fails_alone_after_a_change_of_on_error(self):
        self.define(["capped(n) AS total"], TUMBLING, {"by": "g"})
        self.start(records([60, 50, 30, 20, 1, -5, 2]))
        self.assertIn("the total is above the cap", self.job.run(code=1))
        self.define(["capped(n) AS total"], TUMBLING, {"by": "g"}, **LETTERS)
        self.job.create_topics("dead")
        self.job.run("--close-windows")
        self.assertEqual(self.totals(), [93])
        letters = self.job.consume("dead")
        self.assertEqual(json.loads(letters[-1]["value"])["n"], -5)
        self.assertEqual([letter["timestamp_ms"] for letter in letters], [2000, 4000, 6000])

    def test_dead_letters_are_whole_after_a_change_of_on_error_if_the_file_had_their_topic(self):
        for params in TUMBLING, {"emit": "commit"}:
            with self.subTest(params), harness.Job() as self.job:
                self.define(["capped(n) AS total"], params, {"by": "g"}, dead_letter="dead")
                self.start(records([60]))
                self.job.run()
                self.job.produce("in", records([50, 30], 2000))
                self.job.run(code=1)
                self.job.run("--close-windows", "--set", "on_error=dead_letter")
                self.assertEqual((self.totals()[-1], self.values("dead")), (90, [{"g": "x", "n": 50}]))

    def test_merged_records_are_never_left_out_together(self):
        self.define(["capped(n) AS total"], {"emit": "commit"}, {"by": "g"})
        self.start(records([60]))
        self.job.run()
        self.job.produce("in", records([1, 50]))
        for words in harness.NO_BYPASS, ("--set", "on_error=skip"):
            self.assertIn("the records of one transaction have been merged", self.job.run(*words, code=1))

    def test_merged_records_that_no_topic_has_yet_fail_one_by_one(self):
        self.define(["capped(n) AS total"], {"emit": "commit"}, {"by": "g"})
        self.start(records([60]))
        self.job.run()
        self.job.produce("in", records([1, 50]))
        self.assertIn("the records of one transaction have been merged", self.job.run(code=1))
        self.job.run("--set", "on_error=skip")
        self.assertEqual(self.totals(), [60, 61])

    def test_a_crash_leaves_out_no_merged_records(self):
        self.define(["fragile(n) AS total"], {"emit": "commit"}, {"by": "g"})
        self.start(records([600, 66]))
        self.assertIn("time 3 of 3", self.job.run(code=-signal.SIGABRT))
        self.assertIn("cannot leave out records that were merged", self.job.run("--set", "on_error=skip", code=1))

    def test_a_refused_row_of_a_table_leaves_the_old_one(self):
        self.define(["c_sum(n) AS total"], node={"table": True, "by": "g"}, on_error="skip")
        self.start(rows(("a", 1), ("b", 2), ("a", -5), ("a", 4)))
        self.job.run()
        self.assertEqual(self.totals(), [1, 3, 6])

    def test_the_job_stops_where_leaving_a_record_out_would_falsify_a_group(self):
        for params, node, given, text in [
                ({}, {"table": True, "by": "g"}, rows(("a", 60), ("b", 50)), "cannot leave out a change"),
                (SLIDING, {}, records([77, 1, 1, 1, 1, 1]), "an earlier row is leaving its window")]:
            with self.subTest(text), harness.Job() as self.job:
                self.define(["capped(n) AS total"], params, node, on_error="skip")
                self.start(given)
                self.assertIn(text, self.job.run("--close-windows", code=1))

    def test_a_failed_result_of_a_window_fails_alone(self):
        self.define(["even(n) AS total"], TUMBLING, on_error="skip")
        self.start(records([1, 2]) + records([1, 3], 3000, key="b"))
        self.job.run("--close-windows")
        self.assertEqual(self.totals(), [4])

    def test_a_crash_fails_one_record(self):
        self.define(["c_sum(n) AS total"], TUMBLING, {"by": "g"}, **LETTERS)
        self.start(records([1, 666, 2]))
        self.assertIn("time 3 of 3", self.job.run("--close-windows"))
        self.assertEqual((self.totals(), self.values("dead")), ([3], [{"g": "x", "n": 666}]))


class Builds(Case):
    def test_another_state_is_refused_while_the_node_has_state(self):
        self.build(SOURCE)
        self.define(["c_sum(n) AS total"], functions=["./mine.so"])
        self.start(records([1]))
        self.job.run()
        for flag in "-DFORMAT=1", "-DPADDING=8":
            self.build(SOURCE, flag)
            self.assertIn("state_size, state_format", self.job.run(code=2))
        self.build(SOURCE, "-DNDEBUG")
        self.define(["capped(n) AS total"], functions=["./mine.so"])
        self.job.run(code=2)
        self.define(["c_sum( n ) AS total", "c_sum(*) AS since"], functions=["./mine.so"])
        self.job.produce("in", records([2]))
        self.job.run()
        self.assertEqual(self.values()[-1], {"total": 3, "since": 1})

    def test_a_wrong_row_is_refused(self):
        for row, text in [('{"Up", {1}, 1, 8, a, m, r}', "begins with a letter"),
                          ('{"up", {1}, 1, 8, a, 0, r}', 'has no "merge"'),
                          ('{"up", {1}, 1, 65537, a, m, r}', "64 KiB"), ('{"up", {1}, 1, 0, a, m, r}', "a state_size of 0"),
                          ('{"up", {1}, 5, 8, a, m, r}', "LEAT_VALUE_BYTES"), ('{"up", {1}, 0, 8, a, m, r}', "a kind such as"),
                          ('{"up", {1}, 1, 8, a, m, r}, {"up", {2}, 1, 8, a, m, r}', "two functions are called up")]:
            self.build(self.job.write_file("mine.c", f"""#include <leat/function.h>
                static void a(leat_call *call, void *state, const leat_value *values) {{}}
                static void m(leat_call *call, void *state, const void *other) {{}}
                static leat_value r(leat_call *call, const void *state) {{ return leat_value_null(); }}
                static const leat_aggregate rows[] = {{{row}}};
                LEAT_AGGREGATES(rows);"""))
            with self.subTest(row):
                self.assertIn(text, self.job.execute("operators", "./mine.so", code=2).stderr)

    def test_operators_lists_the_aggregates(self):
        self.assertRegex(self.job.execute("operators", PLUGIN).stdout,
                         r"\naggregates +c_sum\(integer\) -> integer +adds whole numbers")
        self.assertEqual(json.loads(self.job.execute("operators", PLUGIN, "--json").stdout)["aggregates"][0],
                         {"name": "c_sum", "summary": "adds whole numbers", "usage": "c_sum(integer) -> integer", "state_size": 8,
                          "state_format": 0, "remove": True})

    def test_a_known_table_needs_remove(self):
        self.define(["even(n) AS x"], node={"by": "g"},
                    sources={"in": {"topic": "in", "format": {"unwrap": "debezium"}}})
        self.assertIn('has no "remove"', self.job.check(code=2))

    def test_a_wrong_call_is_refused(self):
        for column, params, node, text in [("even(n) AS x", {}, {"table": True}, 'a table, since the function has no "remove"'),
                                           ("even(n) AS x", SLIDING, {}, '"sliding", since the function has no "remove"'),
                                           ("c_sum(DISTINCT n) AS x", {}, {}, "has DISTINCT"),
                                           ("c_sum(n ORDER BY n) AS x", {}, {}, "has ORDER BY"),
                                           ("c_sum(n)", {}, {}, "has no name"),
                                           ("renamed(n) AS x", {}, {}, 'the plugins in "functions" have c_sum, '),
                                           ("n * n + a_field_with_a_long_name AS x", {}, {}, "computes with them\n"),
                                           ("even(n, 1) AS x", {}, {}, "declares even(integer) -> integer"),
                                           ("count(*) AS x", {}, {"where": "c_sum(n) > 0"}, "one record at a time"),
                                           ("c_sum(n) OVER (ROWS 2 PRECEDING) AS x", {}, {"use": "over"}, "OVER does not take")]:
            with self.subTest(text):
                self.define([column], params, node)
                self.assertIn(text, self.job.check(code=2))


class InSql(Case):
    EVENTS = "CREATE SOURCE t (g TEXT, n INT, at TIMESTAMP(3), WATERMARK FOR at AS at);\n"
    TABLE = "CREATE SOURCE t (id INT, g TEXT, n INT, PRIMARY KEY (id));\n"

    def select(self, query, source=EVENTS):
        self.define_sql(f"{source}CREATE VIEW v AS {query};\nCREATE SINK out FROM v;")

    def test_it_works_in_groups_with_filter_and_having_and_has_its_type(self):
        self.select("SELECT g, C_SUM(n) / 2 AS half, c_sum(n + 1) FILTER (WHERE n > 2) AS some, c_sum(*) AS records, "
                    "EXTRACT(YEAR FROM a_time(at)) AS year, a_boolean(n > 0) AS good, missing(n, NULL) AS nulls "
                    "FROM TUMBLE(t, at, INTERVAL '1' HOUR) GROUP BY g, window_start HAVING c_sum(n) > 1")
        given = [{"g": g, "n": n, "at": "2024-05-01T10:00:00"} for g, n in [("x", 2), ("y", 1), ("x", 5)]]
        self.assertEqual(self.tried(*given),
                         [{"g": "x", "half": 3, "some": 6, "records": 2, "year": 2024, "good": True, "nulls": 2}])

    def test_it_takes_the_rows_of_a_table_out_again(self):
        self.select("SELECT c_sum(n) AS total FROM t", self.TABLE)
        self.assertEqual(self.tried({"id": 1, "n": 2}, {"id": 2, "n": 3}, {"id": 1, "n": 10})[-1], {"total": 13})

    def test_a_wrong_call_is_refused_at_its_place(self):
        for query, source, text in [("SELECT even(n) AS x FROM t", self.TABLE, 'has no "remove"'),
                                    ("SELECT c_sum(DISTINCT n) AS x FROM t", self.EVENTS, "not supported with DISTINCT"),
                                    ("SELECT c_sum(n) OVER (ORDER BY at) AS x FROM t", self.EVENTS, "not supported with OVER"),
                                    ("SELECT even(n, n) AS x FROM t", self.EVENTS, "write even(integer) -> integer"),
                                    ("SELECT n FROM t WHERE c_sum(n) > 1", self.EVENTS, "cannot stand here"),
                                    ("SELECT c_summ(n) AS x FROM t", self.EVENTS, "the most similar name is c_sum"),
                                    ("SELECT quantile_cont(n, 0.5) AS x FROM TUMBLE(t, at, INTERVAL '1' HOUR) "
                                     "GROUP BY window_start", self.EVENTS, "needs the shipped one")]:
            with self.subTest(text):
                self.select(query, source)
                message = self.job.check(code=2)
                self.assertIn(text, message)
                self.assertIn("job.sql:3:", message)


if __name__ == "__main__":
    unittest.main()
