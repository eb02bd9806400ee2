#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Habits from a program of one's own, which go wrong in a plugin, are named with a fix that works."""
import json
import os
import subprocess
import unittest

import harness
import plugins
from guards import WITH_JSON, Case

SAY = 'char text[32]; leat_emit(ctx, 0, (leat_bytes){text, sprintf(text, "%%ld", (long)(%s))})'
SYMBOLIC = "-Wl,-Bsymbolic"


def values(done):
    return [record["value"] for record in harness.objects(done.stdout)]


class Symbols(Case):
    def test_a_replaced_name_warns_until_the_plugin_is_bound_to_its_own(self):
        for name, use, definition in [("daylight", "daylight", "int daylight = 77;"),
                                      ("rand", "rand()", "int rand(void) { return 77; }")]:
            with self.subTest(name):
                source = plugins.keyed(SAY % use, before=definition + " int of_mine_alone = 1; int *used = &of_mine_alone;")
                self.assertRegex(self.warnings(source), rf'uses "{name}" of \S+ in place of its own; add {SYMBOLIC}')
                self.job.check("--strict", code=2)
                done = self.tried(source, SYMBOLIC)
                self.assertEqual(values(done), [77] * 3)
                self.assertNotIn("level=warn", done.stderr)

    def test_a_replaced_function_of_its_shared_library_warns(self):
        plugins.build(self.job, "int rand(void) { return 77; }", name="libown")
        source = plugins.keyed(SAY % "rand()", before="int rand(void);")
        self.assertRegex(self.warnings(source, SYMBOLIC, "-L.", "-lown", "-Wl,-rpath,$ORIGIN"), '"rand" .* statically')

    def test_a_crash_after_overwriting_names_the_file_and_no_record(self):
        plugins.build(self.job, plugins.keyed(SAY % 1))
        self.job.write(plugins.topology())
        self.job.create_topics()
        self.job.produce("in", [{"key": "a", "value": 1}])
        self.job.environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":handle_segv=0:handle_sigbus=0"
        self.job.environment["TSAN_OPTIONS"] = os.environ.get("TSAN_OPTIONS", "") + ":handle_segv=0:handle_sigbus=0"
        running = self.job.start("run", stderr=subprocess.PIPE, text=True)
        harness.wait_until(lambda: self.job.consume("out"), lambda: "no result")
        self.job.write_file("mine.so", (self.job.folder / "mine.so").read_bytes())
        self.job.produce("in", [{"key": "a", "value": 2}])
        self.assertRegex(running.communicate(timeout=harness.HANG_SECONDS)[1],
                         r"topology: crashed with SIG\w+ after the plugin \S+/mine.so was overwritten.*mv or install")


class Statics(Case):
    def restarted(self, source, *flags):
        plugins.build(self.job, source, *flags)
        self.job.write(plugins.topology())
        return self.job.test([harness.to("in", "a", {"x": 1})] * 2, "--restart-between").stderr

    def test_a_changed_variable_warns(self):
        for storage in "static", "static _Thread_local":
            with self.subTest(storage):
                self.assertRegex(self.restarted(plugins.keyed(f"{storage} int seen; seen = 1")), r'static variable "\S*seen"')
        self.assertIn("changed a static variable", self.restarted(plugins.keyed("static int seen; seen++"), "-s"))

    def test_what_init_sets_does_not(self):
        init = "static int starts; static leat_status init(leat_context *ctx, void **self) { starts++; return LEAT_OK; }"
        body = 'leat_json_field x = {.name = "x"}; leat_json_read(ctx, record->value, &x, 1); leat_field_double(ctx, &x)'
        self.assertEqual(self.restarted(plugins.keyed(body, ".init = init", init), *WITH_JSON), "")


class Json(Case):
    def test_an_ignored_failure_fails_the_record(self):
        for call in "leat_json_read", "leat_json_object":
            with self.subTest(call):
                source = plugins.keyed(f"{call}(ctx, record->key, NULL, 0)")
                self.assertRegex(self.failure(source, *WITH_JSON), r"has ignored a failure .*: the value is not a JSON object")
        self.assertEqual(self.warnings(source, "-DLEAT_HANDLES_FAILURES", *WITH_JSON), "")

    def test_a_misspelt_field_warns_however_it_is_used(self):
        source = plugins.keyed('leat_json_field field = {.name = "gusets"}; leat_json_read(ctx, record->value, &field, 1)')
        self.assertIn('the field "gusets", which no record', self.warnings(source, *WITH_JSON))


class Loops(Case):
    def test_try_shares_offsets_only_after_by(self):
        self.assertEqual(values(self.tried(plugins.keyed(SAY % "record->offset"))), [0, 0, 0])
        self.job.write(plugins.topology())
        self.assertEqual(values(self.job.call("try", "in.csv", "--key", "name", "--output", "json")), [0, 1, 2])

    def test_check_names_the_partitioner_of_the_output(self):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.job.create_topics(partitions=3)
        rows = [{"key": f"k{n}", "value": n} for n in range(30)]
        self.job.produce("out", rows, "--partitioner", "fnv1a")
        self.assertIn('write "partitioner": "fnv1a" on "out"', self.job.check("--online", code=2))
        self.assertNotIn("warning", self.job.check("--online", "--set", "sinks.out.partitioner=fnv1a"))
        self.job.produce("out", rows)
        self.assertIn("no partitioner fits", self.job.run(code=2))
        self.job.run("--set", "sinks.out.partitioner=murmur2")


class Timers(Case):
    def test_try_counts_those_of_the_clock(self):
        timer = "static leat_status timer(leat_context *ctx, void *state, const leat_timer *due) { return LEAT_OK; }"
        source = plugins.keyed("leat_key_clock_timer(ctx, 0, 3600000)", ".clock = true, .timer = timer", timer)
        self.assertRegex(self.tried(source).stderr, r"\nn +3( +0)+ +2\n")

    def test_no_message_calls_them_windows(self):
        source = """#include <leat/operator.h>
static leat_status init(leat_context *ctx, void **self) { leat_declare_time(ctx, LEAT_TIME_RELEASES, 0); return LEAT_OK; }
static leat_status timer(void *self, leat_context *ctx, const leat_timer *due) { return LEAT_OK; }
static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, record->timestamp_ms + 60000, record->key);
}
LEAT_OPERATOR(.name = "mine", .init = init, .process = process, .timer = timer);
"""
        self.assertRegex(self.tried(source).stderr, "failed +timers +next due\n")
        self.job.create_topics()
        self.job.produce("in", [{"key": "a", "value": {"name": "ann"}}])
        log = self.job.run()
        self.assertIn(" timers=1 next_due=", log)
        self.assertNotIn("window", log.replace("--close-windows", ""))


# Each event is passed on if the task has the row "on".
SWITCH = """#include <leat/operator.h>
static const leat_port inputs[] = {{"events"}, {"rows", "", FIRST}, {0}};
static const leat_store_spec stores[] = {{"rows"}, {0}};
static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_input(ctx, 0, ORDER, GRACE);
    leat_declare_input(ctx, 1, ORDER | LEAT_PORT_TABLE | LEAT_PORT_ANY_KEY, INT64_MAX);
    if (LOOKUP) leat_declare_time(ctx, LEAT_TIME_LOOKUP, 1);
    return leat_store_open(ctx, "rows", (leat_store **)self);
}
static leat_status timer(void *self, leat_context *ctx, const leat_timer *due) { return LEAT_OK; }
static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    leat_bytes row;
    if (record->input == 1) return leat_put(self, record->key, record->value);
    return leat_get(self, (leat_bytes){"on", 2}, &row) == LEAT_OK ? leat_forward(ctx, 0, record) : LEAT_OK;
}
LEAT_OPERATOR(.name = "mine", .inputs = inputs, .stores = stores, .init = init, .process = process, .timer = TIMER);
"""
MAY_2024 = 1714550400000


class Broadcasts(harness.TestCase):
    def checked(self, timestamp=True, by=None, **macros):
        macros = {"FIRST": 0, "ORDER": 0, "LOOKUP": 1, "TIMER": 0, "GRACE": "INT64_MAX"} | macros
        plugins.build(self.job, SWITCH, *(f"-D{name}={value}" for name, value in macros.items()))
        topology = plugins.topology(**{"from": {"events": "in", "rows": "all"}}, **({"by": by} if by else {}))
        topology["sources"] = {"in": {"topic": "in", "timestamp": "at"},
                               "rows": {"topic": "rows"} | ({"timestamp": "at"} if timestamp else {})}
        self.job.write(topology | {"repartitions": {"all": {"from": "rows", "partition": "all", "idle": "2s"}}})
        report = json.loads(self.job.call("check", "--json", code=None).stdout)
        return "\n".join(report["warnings"] + report["notes"] if report["good"] else report["mistakes"])

    def passed(self):
        """Runs twenty events on four partitions. The row's time lies between the tenth and the eleventh."""
        self.job.create_topics(partitions=4)
        self.job.produce("in", [{"key": str(n), "value": {"at": MAY_2024 + 2 * n}} for n in range(20)])
        self.job.produce("rows", [{"key": "on", "value": {"at": MAY_2024 + 19}}])
        self.job.run()
        return sorted(int(record["key"]) for record in self.job.consume("out"))

    def test_the_advice_for_rows_with_event_time(self):
        for first in 0, 1:
            self.assertIn("declare all inputs with LEAT_PORT_NEEDS_ORDER", self.checked(FIRST=first))
        self.assertEqual(self.checked(ORDER="LEAT_PORT_NEEDS_ORDER", LOOKUP=0), "")
        self.assertEqual(self.passed(), list(range(10, 20)))

    def test_the_advice_for_rows_without(self):
        self.assertIn('mark that input "first"', self.checked(timestamp=False))
        self.checked(timestamp=False, FIRST=1)
        self.assertEqual(self.passed(), list(range(20)))

    def test_a_node_with_timers_needs_by_only_for_its_events(self):
        macros = {"ORDER": "LEAT_PORT_NEEDS_ORDER", "LOOKUP": 0, "TIMER": "timer"}
        self.assertEqual(self.checked(by={"events": "key"}, **macros), "")
        self.assertEqual(self.passed(), list(range(10, 20)))

    def test_a_table_that_moves_the_time_of_a_sorter_or_a_grace_is_refused(self):
        for macros in {"ORDER": "LEAT_PORT_NEEDS_ORDER"}, {"GRACE": 1000}:
            with self.subTest(macros):
                self.assertIn("LEAT_TIME_LOOKUP, 1), which neither LEAT_PORT_TABLE", self.checked(False, LOOKUP=0, **macros))
                self.job.check(code=2)


if __name__ == "__main__":
    unittest.main()
