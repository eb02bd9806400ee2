#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One record has limits on its results and on the work of its patterns, and a large window closes in steps.

The classes whose names begin with Capped use the default limits, and run under caps of memory and CPU time.
"""
import json
import os
import pathlib
import random
import re
import resource
import signal
import subprocess
import time
import unittest

import harness

START, HOUR = 1714550400000, 3600000
CAP_MIB, CAP_SECONDS = 256, 40
BOUND_MIB = 197  # This is the bound of docs/reference/performance.md, without the changed pages of the stores.
SMALL = {"limits": {"result_memory": "1MiB", "pattern_steps": 1000000}}
TOO_MANY = r'node "many": the results of one {} take more than {} of memory;.*"limits.result_memory"'
TOO_COSTLY = r'patterns exceed "limits.pattern_steps" \(\d+\); simplify them, or raise it'
TRACE = "at shop.Cart.add(Cart.java:12) "


def sql(select, source="in"):
    return {"use": "sql", "from": source, "params": {"select": select}}


def aggregate(columns, **params):
    return {"use": "aggregate", "from": "in", "params": {"columns": columns, **params}}


def plugin(**params):
    return {"use": str(harness.BUILD / "tests" / "engine_operators" / "multiplying.so"), "from": "in", "params": params}


def python(use="python", **params):
    return {"use": use, "from": "in", "params": {"file": "many.py", **params}}


SCRIPT = """
def process(record, ctx):
    try:
        for i in range(record.value):
            ctx.emit(i)
    except MemoryError:
        pass
"""
EACH = "SELECT i.value AS v FROM record, json_each(items) i"
PAIRS = "SELECT a.value AS a, b.value AS b FROM record, json_each(items) a, json_each(items) b"
# Each has a node, and makes the value for which that node gives a square number of results.
MULTIPLIERS = {
    "sql": (sql(PAIRS), lambda count: {"items": [1] * round(count ** 0.5)}),
    "python": (python(), str),
    "python_keyed": (python("python_keyed"), str),
    "plugin": (plugin(), str),
    "timer": (plugin(timer=True), str),
}


def letters(size):
    return "".join(random.Random(size).choices("ab", k=size))


def visits(count, step_ms=0):
    return [("hot", {"n": i, "user": f"{i:032x}"}, START + i * step_ms) for i in range(count)]


class Case(harness.TestCase):
    def prepare(self, operators, records, source=None, **settings):
        """Makes a new job, whose sink reads the last node. A record is a value, or a key, a value and a time."""
        self.job = self.enterContext(harness.Job())
        self.job.write_file("many.py", SCRIPT)
        self.job.write({"application": "limits", "sources": {"in": {"topic": "in", **(source or {})}}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": [*operators, "in"][len(operators) - 1]}}, **settings})
        self.job.create_topics()
        whole = (record if isinstance(record, tuple) else ("k", record, START) for record in records)
        self.job.produce("in", ({"key": key, "value": value, "timestamp_ms": ms} for key, value, ms in whole))

    def values(self):
        return [record["value"] and json.loads(record["value"]) for record in self.job.consume("out")]

    def count(self):
        return self.job.call("consume", "out", "--until-end").stdout.count("\n")

    def run_capped(self, *words, cap_mib=CAP_MIB):
        """Runs to the end, and kills the run at either cap. Returns its log and its seconds of CPU time."""
        with open(self.job.folder / "log", "w") as log:
            run = self.job.start("run", "--until-end", *words, stderr=log)
        resource.prlimit(run.pid, resource.RLIMIT_CPU, (CAP_SECONDS, CAP_SECONDS))
        peak_mib = 0
        while not (ended := os.wait4(run.pid, os.WNOHANG))[0]:
            status = pathlib.Path(f"/proc/{run.pid}/status").read_text()
            peak_mib = max([peak_mib, *(int(kib) >> 10 for kib in re.findall(r"RssAnon:\s*(\d+)", status))])
            if peak_mib > cap_mib:
                os.kill(run.pid, signal.SIGKILL)
            time.sleep(0.005)
        run.returncode, seconds = os.waitstatus_to_exitcode(ended[1]), ended[2].ru_utime + ended[2].ru_stime
        text = (self.job.folder / "log").read_text()
        print(f"{self._subtest or self}: {peak_mib} MiB, {seconds:.2f} s")
        self.assertEqual(run.returncode, 0, f"{peak_mib} MiB, {seconds} s\n{text}")
        return text, seconds

    def check_growth(self, size, measure):
        """A busy machine only adds time, so the better of two tries counts. A start takes up to 20 ms."""
        ratios = (measure(size) / max(measure(size // 10), 0.02) for _ in range(2))
        self.assertTrue(any(ratio <= 15 for ratio in ratios))


class Results(Case):
    def test_each_operator_fails_by_name_and_the_error_policy_applies(self):
        for name, (node, make) in {**MULTIPLIERS, "split": ({"use": "split", "from": "in"}, "1 ".__mul__)}.items():
            with self.subTest(name):
                self.prepare({"many": node}, map(make, (4, 40000, 9)), **SMALL)
                message = TOO_MANY.format("timer" if name == "timer" else "record", "1MiB")
                log = self.job.run(code=1)
                self.assertRegex(log, message)
                self.assertRegex(log, "a timer of task in-0" if name == "timer" else r"offset[ =]1\b")
                self.assertRegex(self.job.run("--set", "on_error=skip"), message)
                self.assertEqual(self.count(), 4 + 9)

    def test_the_file_raises_the_limit(self):
        self.prepare({"many": plugin()}, ["40000"], **SMALL)
        self.job.run(code=1)
        self.job.run("--set", "limits.result_memory=16MiB")
        self.assertEqual(self.count(), 40000)

    def test_a_chain_names_the_node_that_multiplies_most_and_leaves_no_state(self):
        twice = sql("SELECT i.value AS n FROM record, json_each('[1,2]') i", "many")
        total = {**aggregate(["count(*) AS n"], window="tumbling", size="1h"), "from": "twice"}
        self.prepare({"many": sql(EACH), "twice": twice, "total": total}, [{"items": [1] * n} for n in (4, 40000, 9)],
                     on_error="dead_letter", dead_letter="dead", **SMALL)
        self.assertRegex(self.job.run("--close-windows"), TOO_MANY.format("record", "1MiB"))
        self.assertEqual([value["n"] for value in self.values()], [26])
        self.assertEqual([json.loads(letter["value"]) for letter in self.job.consume("dead")], [{"items": [1] * 40000}])

    def test_results_that_are_all_dropped_come_to_an_end(self):
        none = {"use": "filter", "from": "many", "params": {"pattern": "x"}}
        self.prepare({"many": plugin(), "none": none}, ["100000", "1000000"], **SMALL)
        self.assertRegex(self.job.run(code=1), r"offset[ =]1\b.*" + TOO_MANY.format("record", "1MiB"))

    def test_the_work_of_one_callback_on_its_state_is_no_result(self):
        self.prepare({"many": plugin(writes=True)}, ["20000"], **SMALL)
        self.job.run()
        self.assertEqual(self.count(), 3)

    def test_a_join_takes_smaller_steps_if_its_pairs_multiply(self):
        sides = {name: sql(f"SELECT * FROM record WHERE side = '{name}'") for name in ("left", "right")}
        join = {"use": "join_streams", "from": {"left": "left", "right": "right"}, "params": {"before": "1h", "after": "1h"}}
        many = sql(f"SELECT i.value AS n FROM record, json_each('{list(range(20))}') i", "join")
        self.prepare({**sides, "join": join, "many": many}, [*[{"side": "left"}] * 1000, {"side": "right"}], **SMALL)
        self.job.run()
        self.assertEqual([value["n"] for value in self.values()], list(range(20)) * 1000)


def hours(*counts):
    """Each record but the last sets the number of results of one tick."""
    return [("k", str(count), START + i * (HOUR + 1)) for i, count in enumerate(counts)]


class Ticks(Case):
    STOP = 'two successive ticks have failed for a limit.*raise "limits.{}"'

    def test_a_tick_between_two_failures_keeps_the_run_going(self):
        self.prepare({"many": plugin(hourly=True)}, hours(40000, 4, 40000, 9, 0), on_error="skip", **SMALL)
        self.assertRegex(self.job.run(), TOO_MANY.format("timer", "1MiB"))
        self.assertEqual(self.count(), 4 + 9)

    def test_the_second_failure_stops_each_run_until_the_limit_is_raised(self):
        node = {**plugin(hourly=True), "retries": 1, "backoff": "1ms"}
        self.prepare({"many": node}, hours(4, 40000, 20000, 9, 0), on_error="dead_letter", dead_letter="dead", **SMALL)
        for _ in range(2):
            self.assertRegex(self.job.run(code=1), self.STOP.format("result_memory"))
            self.assertEqual((self.count(), len(self.job.consume("dead"))), (4, 1))
        self.job.run("--set", "limits.result_memory=16MiB")
        self.assertEqual(self.count(), 4 + 20000 + 9)

    def test_the_steps_of_patterns_count_too(self):
        match = {"use": "filter", "from": "many", "params": {"match": "regex", "pattern": "^.*x"}}
        self.prepare({"many": plugin(hourly=True), "match": match}, hours(*["300" + " " * 10000] * 3), on_error="skip", **SMALL)
        self.assertRegex(self.job.run(code=1), self.STOP.format("pattern_steps"))

    def test_other_timers_follow_the_error_policy(self):
        self.prepare({"many": plugin(timer=True)}, ["40000", "40001", "9"], on_error="skip", **SMALL)
        self.job.run()
        self.assertEqual(self.count(), 9)


def condition(test):
    return {"many": sql(f"SELECT length(line) AS size FROM record WHERE {test}")}


# The second alternative is slow in PCRE2, and the first in the automaton, which reads a text from its end.
MANY_STATES = "c[ab]{300}a|[ab]*[cd]"
# Each has the nodes, the settings of the source, and a short line that matches. Random letters a and b cost too much.
COSTLY = {
    "states": (condition(f"line REGEXP '{MANY_STATES}'"), None, "c" + "a" * 301),
    "reference": (condition(r"line REGEXP '^(.*)(.*)(.*)\3\2\1[^ab]'"), None, "c"),
    "perl": (condition(r"line ~ '^(\w+)+\1$'"), None, "aa"),
    "lookahead": (condition(r"regexp_count(line, '([ab])(?=.*!\1)') > 0"), None, "a!a"),
    "filter": ({"many": {"use": "filter", "from": "in", "params": {"match": "regex", "pattern": MANY_STATES}}}, None,
               "c" + "a" * 301),
    "format": ({}, {"format": {"type": "regex", "pattern": f"({MANY_STATES})", "columns": ["line"]}}, "c" + "a" * 301),
    **{name: (condition(test.format("_" * 9000, "?" * 9000)), None, "a" * 9000 + "c") for name, test in {
        "like": "line LIKE '%{0}c%'", "ilike": "line ILIKE '%{0}c%'", "escape": "line LIKE '%{0}c%' ESCAPE '!'",
        "classes": "line GLOB '*" + "[a-b]" * 2000 + "c*'", "glob": "line GLOB '*{1}c*'",
        "function": "glob('*{1}c*', line)"}.items()},
}
# Each of these took quadratic or exponential time in a text without a match. All match "1 timeout 2024".
ORDINARY = ["regexp_extract(line, '(.*) timeout', 1) IS NOT NULL", "line REGEXP '.*timeout'", "line ~ '[^;]*[0-9]{4}'",
            r"regexp_replace(line, '(?i)(.*?)\s+TIMEOUT', '', 'g') <> line", r"line ~ '(^|;)(\S+\s?)+2024$'",
            "regexp_like(line, '(?=.*[at])(?=.*timeout)')", "regexp_extract(line, '([^;]+?)(?= timeout)', 1) IS NOT NULL",
            r"regexp_count(line, '(?i)[12](?!.*(ü|\) $))') > 0",
            r"regexp_replace(line, '(1)(?=.*(time|space))', '\1\1', 'g') <> line"]


class Patterns(Case):
    def test_each_costly_pattern_fails_by_name_and_the_error_policy_applies(self):
        for name, (operators, source, short) in COSTLY.items():
            with self.subTest(name):
                self.prepare(operators, [{"line": letters(30000) + "!"}, {"line": short}], source,
                             limits={"pattern_steps": 30000000 if len(short) > 9000 else 2000000})
                self.assertRegex(self.job.run(code=1), r"offset[ =]0\b.*" + TOO_COSTLY)
                self.assertRegex(self.job.run("--set", "on_error=skip"), TOO_COSTLY)
                self.assertEqual(self.count(), 1)

    def test_ordinary_patterns_give_the_answer_for_a_long_line(self):
        lines = [TRACE * 3000, TRACE * 3000 + ";1 timeout 2024"]
        for test in ORDINARY:
            with self.subTest(test):
                self.prepare(condition(test), [{"line": line} for line in lines], limits={"pattern_steps": 5000000})
                self.job.run()
                self.assertEqual(self.values(), [{"size": len(lines[1])}])

    def test_a_glob_of_many_classes_costs_little_in_a_text_that_they_seldom_fit(self):
        lines = [TRACE * 3000, TRACE * 3000 + "0123456789abcdef" * 2]
        self.prepare(condition(f"line GLOB '*{'[0-9a-f]' * 32}*'"), [{"line": line} for line in lines], **SMALL)
        self.job.run()
        self.assertEqual(self.values(), [{"size": len(lines[1])}])

    def test_all_rows_of_a_record_share_its_steps_and_the_next_record_has_its_own(self):
        rows = sql("SELECT i.value AS v FROM record, json_each(items) i WHERE (line || i.value) REGEXP '^a*1$'")
        self.prepare({"many": rows}, [{"line": "a" * 100000, "items": [1] * n} for n in (20, 20, 40)], **SMALL)
        self.assertRegex(self.job.run(code=1), r"offset[ =]2\b.*" + TOO_COSTLY)
        self.job.run("--set", "limits.pattern_steps=2000000")
        self.assertEqual(self.count(), 80)

    def test_a_large_count_is_allowed(self):
        self.prepare(condition("line REGEXP '^.{1,20000}$'"), [{"line": "a" * size} for size in (0, 20000, 20001)])
        self.job.run()
        self.assertEqual(self.values(), [{"size": 20000}])

    def test_a_huge_pattern_in_a_field_fails_its_record(self):
        self.prepare(condition("line REGEXP pattern"), [{"line": "a", "pattern": p} for p in ("((a{999}){999}){999}", "a")])
        self.assertIn("regular expression is too large", self.job.run("--set", "on_error=skip"))
        self.assertEqual(self.count(), 1)


VALUES = ["count(DISTINCT user) AS users", "median(n) AS middle"]
NEXT_DAY = ("hot", {"n": 7, "user": f"{0:032x}"}, START + 24 * HOUR)
OTHER_KEY = ("other", *NEXT_DAY[1:])


def windows(count):
    """Each has a node, the records after those of the large key, and the columns of its last results."""
    both = [{"users": count, "middle": (count - 1) / 2}, {"users": 1, "middle": 7}]
    users = [{"users": count}, {"users": 1}]
    return {
        "tumbling": (aggregate([*VALUES, "percentile(n, 0.9) AS high"], window="tumbling", size="1h"), [NEXT_DAY], both),
        "hopping": (aggregate(VALUES, window="hopping", size="2h", advance="1h"), [NEXT_DAY],
                    [both[i] for i in (0, 0, 1, 1)]),
        "session": (aggregate(VALUES, window="session", gap="1h"), [NEXT_DAY], both),
        "session with updates": (aggregate(VALUES[:1], window="session", gap="1h", emit="update", window_key=False),
                                 [NEXT_DAY], users),
        "sliding, by a record": (aggregate(VALUES[:1], window="sliding", size="1h"),
                                 [(*NEXT_DAY[:2], START + HOUR - 1), (*NEXT_DAY[:2], START + HOUR)],
                                 [users[0], users[1]]),
        "sliding, by a timer": (aggregate(VALUES[:1], window="sliding", size="1h"), [OTHER_KEY], users),
        "ttl, and the key returns": (aggregate(VALUES[:1], ttl="1h"), [NEXT_DAY], [users[0], None, users[1]]),
        "ttl": (aggregate(VALUES[:1], ttl="1h"), [OTHER_KEY], [users[0], None, users[1]]),
    }


class WindowCase(Case):
    def check_results(self, count, expected):
        lines = self.job.call("consume", "out", "--until-end", "--format", "json").stdout.splitlines()
        last = [json.loads(line)["value"] for line in lines[-len(expected):]]
        self.assertEqual([value and {name: json.loads(value)[name] for name in wanted or ()}
                          for value, wanted in zip(last, expected, strict=True)], expected)
        self.assertIn(len(lines) - len(expected), (0, count - 1, count))
        self.assertLessEqual(len(self.job.call("state", "scan", "many/entries").stdout.splitlines()), 1)


class Windows(WindowCase):
    def test_a_large_key_leaves_in_steps_and_nothing_of_it_stays(self):
        count = 30000
        for name, (node, after, expected) in windows(count).items():
            with self.subTest(name):
                self.prepare({"many": node}, visits(count) + after, **SMALL)
                self.job.run("--close-windows")
                self.check_results(count, expected)


class CappedResults(Case):
    def test_a_record_past_the_limit_is_skipped_quickly(self):
        wide = (sql("SELECT i.value AS v, note FROM record, json_each(items) i"),
                lambda count: {"items": [1] * min(count, 100000), "note": "x" * 2000})
        for name, (node, make) in {**MULTIPLIERS, "wide": wide}.items():
            with self.subTest(name):
                self.prepare({"many": node}, map(make, (4, 9000000, 9)), on_error="skip")
                log, seconds = self.run_capped()
                self.assertRegex(log, TOO_MANY.format("(record|timer)", "128MiB"))
                self.assertLess(seconds, 4)
                self.assertEqual(self.count(), 4 + 9)

    def test_a_tick_only_warns_at_the_default_limit(self):
        self.prepare({"many": plugin(hourly=True)}, hours("400" + " " * 100000, 0))
        self.assertRegex(self.job.run(), "level=warn.*one tick of a schedule take more than 128MiB.*fails at 1GiB")
        self.assertEqual(self.count(), 400)

    def test_the_largest_array_of_a_record_passes(self):
        self.prepare({"many": sql(EACH)}, ['{"items":[' + "1," * 499999 + "1]}"])
        self.run_capped()
        self.assertEqual(self.count(), 500000)


class CappedGrowth(WindowCase):
    def test_results_just_below_the_limit(self):
        for name, (node, make) in MULTIPLIERS.items():
            def measure(count, node=node, make=make):
                count = round(count ** 0.5) ** 2
                self.prepare({"many": node}, [make(count)])
                seconds = self.run_capped()[1]
                self.assertEqual(self.count(), count)
                return seconds
            with self.subTest(name):
                self.check_growth(480000 if "python" in name else 640000, measure)

    def test_large_results_just_below_the_limit_after_a_full_transaction(self):
        def measure(count):
            self.prepare({"many": sql("SELECT note FROM record, json_each(items)")},
                         [{"items": [1] * n, "note": "x" * 2000} for n in (count // 2, count // 2, count, count)])
            seconds = self.run_capped()[1]
            self.assertEqual(self.count(), 3 * count)
            return seconds
        self.check_growth(31000, measure)

    def test_a_tick_fails_at_one_gibibyte(self):
        self.prepare({"many": plugin(hourly=True)}, hours("4000" + " " * 100000, 0))
        self.assertRegex(self.job.run(code=1), TOO_MANY.format("timer", "1GiB"))

    def test_ordinary_patterns(self):
        for test in ORDINARY:
            def measure(count, test=test):
                self.prepare(condition(test), [{"line": TRACE * count + end} for end in ("", ";1 timeout 2024") * 5])
                seconds = self.run_capped()[1]
                self.assertEqual(self.count(), 5)
                return seconds
            with self.subTest(test):
                self.check_growth(30000, measure)

    def test_costly_patterns_end_quickly(self):
        for name, (operators, source, short) in COSTLY.items():
            with self.subTest(name):
                self.prepare(operators, [{"line": letters(900000) + "!"}, {"line": short}], source, on_error="skip")
                log, seconds = self.run_capped()
                self.assertRegex(log, TOO_COSTLY + "|more than 64 MiB")
                self.assertLess(seconds, 4)
                self.assertEqual(self.count(), 1)

    def test_the_memory_limit_of_a_match_is_named(self):
        self.prepare(condition(r"regexp_like(line, '^(\w|\W)*$')"), [{"line": letters(900000)}], on_error="skip")
        self.assertIn("more than 64 MiB for this text, and no setting raises that", self.run_capped()[0])

    def test_sigterm_ends_a_backlog_of_costly_records(self):
        self.prepare(COSTLY["lookahead"][0], [{"line": letters(100000)}] * 300, on_error="skip")
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.assertTrue(any(re.search(TOO_COSTLY, line) for line in run.stderr))
        run.terminate()
        run.communicate(timeout=20)
        self.assertEqual(run.returncode, 0)

    def test_windows_of_a_million_values(self):
        for name in windows(1):
            def measure(count, name=name):
                node, after, expected = windows(count)[name]
                self.prepare({"many": node}, visits(count) + after)
                # A sliding window stores each record, so its backlog also uses the budget for changed pages.
                seconds = self.run_capped("--close-windows", cap_mib=CAP_MIB if "sliding" in name else BOUND_MIB)[1]
                self.check_results(count, expected)
                return seconds
            with self.subTest(name):
                self.check_growth(1000000, measure)


if __name__ == "__main__":
    unittest.main()
