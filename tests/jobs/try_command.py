#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`topology try`, and `produce --sort`, which sorts in the same way."""
import collections
import contextlib
import gzip
import json
import os
import pty
import random
import re
import signal
import subprocess
import sys
import unittest

import harness

sys.dont_write_bytecode = True
sys.path.insert(0, str(harness.ROOT / "tests" / "formats"))
from mock_registry import Registry  # noqa: E402

SCRIPT = str(harness.BUILD / "tests" / "engine_operators" / "script.so")
TIMED = {"topic": "in", "timestamp": "t", "timestamp_unit": "ms"}
WINDOWS = {"use": "aggregate", "from": "in", "by": "k",
           "params": {"window": "tumbling", "size": "10ms", "columns": ["count(*) AS n"]}}
TOTALS = {"use": "aggregate", "from": "in", "by": "k", "params": {"columns": ["sum(t) AS total"]}}
UNSORTED = "t,k\n25,b\n3,a\n12,a\n5,a\n"
JOIN = {"application": "t", "sources": {"in": TIMED, "names": {"topic": "names"}},
        "operators": {"joined": {"use": "join_table", "from": {"left": "in", "right": "names"}, "by": {"left": "k"},
                                 "select": "left.t, right.name"}}}
AVRO = {"type": "record", "name": "r", "fields": [{"name": "t", "type": "long"}, {"name": "k", "type": "string"}]}


def script(statements, **keys):
    return {"use": SCRIPT, "from": "in", "params": {"do": statements}, **keys}


class TryCase(harness.TestCase):
    """No call may leave a temporary file."""

    def setUp(self):
        super().setUp()
        self.temporary = self.job.folder / "tmp"
        self.temporary.mkdir()
        self.job.environment["TMPDIR"] = str(self.temporary)
        self.job.write_file("in.csv", UNSORTED)

    def define(self, source=None, sink=None, top=None, **operators):
        """The last operator feeds the sink."""
        self.job.write({"application": "t", "sources": {"in": source or TIMED}, "operators": operators,
                        "sinks": {"out": {"from": ["in", *operators][-1], **(sink or {"topic": "out"})}}, **(top or {})})

    def call(self, *words, **options):
        before = set(self.job.folder.iterdir())
        done = self.job.call("try", *words, **options)
        self.assertEqual(list(self.temporary.iterdir()), [])
        if "--save" not in words or done.returncode != 0:
            self.assertEqual(set(self.job.folder.iterdir()), before)
        return done

    def records(self, *words, **options):
        return harness.objects(self.call(*words, **options).stdout)

    def rows(self, *words, **options):
        return [(record["key"], record["value"]) for record in self.records(*words, **options)]

    def field(self, name, *words, **options):
        return [value[name] for _, value in self.rows(*words, **options)]


class Files(TryCase):
    def test_an_unsorted_file_gives_the_batch_answer(self):
        self.define(windows=WINDOWS)
        done = self.call("in.csv")
        self.assertEqual(harness.objects(done.stdout), [
            {"node": "out", "key": key, "value": {"window_start": start, "window_end": start + 10, "n": n},
             "timestamp_ms": start + 9} for key, start, n in (("a", 0, 2), ("a", 10, 1), ("b", 20, 1))])
        log, nodes = done.stderr.split("\n", 1)
        self.assertRegex(log, r'level=info .*in\.csv: .* 3 of 4 records .*"grace": "22ms"')
        self.assertEqual([line.split()[:3] for line in nodes.splitlines()],
                         [["node", "in", "out"], ["in", "4", "4"], ["windows", "4", "3"], ["out", "3", "3"]])
        stated = "--set=operators.windows.params.grace=0ms"
        self.assertEqual(self.field("window_start", "in.csv", "--keep-order", stated), [20])

    def test_a_window_over_records_without_times_names_the_missing_key(self):
        self.define({"topic": "in"}, windows=WINDOWS)
        self.assertIn('node "windows" sees them all at the present time; give the source "timestamp"', self.call("in.csv").stderr)
        self.define({"topic": "in"}, totals=TOTALS)
        self.assertNotIn("present time", self.call("in.csv").stderr)

    def test_the_sort_is_stable_over_all_files_and_a_tombstone_stays_last(self):
        self.define()
        lines = [{"key": "x", "value": '{"t":9}'}, {"key": "x", "value": None}, {"key": "y", "value": '{"t":2}'}]
        self.job.write_file("a.gz", gzip.compress(harness.json_lines(lines).encode()))
        more = harness.json_lines([{"key": "z", "value": '{"t":2}'}])
        self.assertEqual(self.rows("a.gz", "-", "--format", "json", given=more),
                         [("y", {"t": 2}), ("z", {"t": 2}), ("x", {"t": 9}), ("x", None)])

    def test_two_files_are_joined_and_saved_as_a_case(self):
        self.job.write(JOIN | {"sinks": {"db": {"use": "sqlite", "from": "joined", "params": {
            "file": "x.db", "write": "INSERT INTO x VALUES (:key)"}}}})
        self.job.write_file("names.jsonl", '{"id": "a", "name": "Ann"}\n{"id": "b", "name": "Bo"}\n')
        words = "--input", "in=in.csv", "--input", "names=names.jsonl", "--key", "names=id"
        self.assertEqual(self.field("name", *words, "--save", "case.jsonl"), ["Ann", "Ann", "Ann", "Bo"])
        steps = harness.objects((self.job.folder / "case.jsonl").read_text())
        self.assertEqual([step["value"]["t"] for step in steps if step.get("from") == "db"], [3, 5, 12, 25])
        self.job.call("test", "case.jsonl")

    def test_the_format_of_a_source_is_applied_before_the_sort(self):
        source = {"timestamp": "t", "timestamp_unit": "ms", "format": {"type": "csv", "columns": ["t", "k"]}}
        self.job.write_file("rows.txt", UNSORTED)
        for file, topic in (("rows.txt", {"topic": "in"}), ("in.csv", {"pattern": "shop[.].*"})):
            self.define(source | topic)
            self.assertEqual(self.field("t", file, "--save", "case.jsonl"), [3, 5, 12, 25])
            self.job.call("test", "case.jsonl")

    def test_wrong_usage_names_the_fix(self):
        self.job.write(JOIN)
        both = "--input", "in=in.csv", "--input", "names=in.csv"
        for words, text in ((["in.csv"], r"several sources \(in, names\).*--input"), (["--input", "x=in.csv"], "in, names"),
                            (["--input", "in.csv"], "SOURCE=PATH"), ([*both, "--key", "k"], "SOURCE=FIELD"),
                            (["--key", "in=k"], "has none"), (["--last", "-1"], "whole number"),
                            ([*both, "--last", "1"], "without a file"), ([*both, "--show", "joind"], 'mean "joined"'),
                            ([*both, "--show", "joined.x"], "an output"), ([*both, "--save", "in.csv"], "overwrite"),
                            ([*both, "--show", "in", "--show", "names", "--output", "csv"], "one node"),
                            (["--input", "in=-", "--input", "names=-"], "only once")):
            with self.subTest(words):
                self.assertRegex(self.call(*words, code=2).stderr, text)

    def test_a_failure_names_the_option_that_may_be_missing(self):
        self.job.write(JOIN)
        self.assertIn("--key names=FIELD", self.call("--input", "in=in.csv", "--input", "names=in.csv", code=1).stderr)
        log = self.call("--input", "in=-", "--input", "names=in.csv", "--key", "names=k", given=UNSORTED, code=1).stderr
        self.assertIn("--format csv", log)
        self.assertNotIn("--key", log)

    def test_a_key_for_a_mistyped_source_is_wrong_usage(self):
        self.define(totals=TOTALS)
        self.assertIn("with a source (in)", self.call("in.csv", "--key", "inn=k", code=2).stderr)

    def test_produce_sorts_too(self):
        self.define()
        self.job.create_topics()
        self.job.write_file("bad.csv", "t,k\n1,a\n2\n")
        self.assertRegex(self.job.call("produce", "in", "in.csv", "bad.csv", "--sort", code=1).stderr, r"bad\.csv: line 3")
        self.assertIn('"grace": "22ms"', self.job.call("produce", "in", "in.csv", "--sort", "--key", "k").stderr)
        self.job.call("produce", "in", "--sort", "--transactional", given='{"t":2}\n{"t":1}\n')
        self.assertEqual([(record["key"], json.loads(record["value"])["t"]) for record in self.job.consume("in")],
                         [("a", 3), ("a", 5), ("a", 12), ("b", 25), (None, 1), (None, 2)])
        self.assertIn('"timestamp"', self.job.call("produce", "out", "in.csv", "--sort", code=2).stderr)


class Outputs(TryCase):
    def test_a_table_gives_its_final_rows_in_key_order(self):
        self.define(totals=TOTALS | {"having": "total < 26"})
        self.job.write_file("more.csv", "t,k\n1,c\n2,A\n30,b\n")
        self.assertEqual(self.rows("in.csv", "more.csv"), [("A", {"total": 2}), ("a", {"total": 20}), ("c", {"total": 1})])
        self.assertEqual(self.field("total", "in.csv", "--updates"), [3, 8, 20, 25])

    def test_updates_of_windows_give_a_final_row_for_each_window(self):
        updating = WINDOWS | {"params": WINDOWS["params"] | {"emit": "update"}}
        self.define(windows=updating)
        self.assertEqual([(key, value["window_start"], value["n"]) for key, value in self.rows("in.csv")],
                         [("a", 0, 2), ("a", 10, 1), ("b", 20, 1)])
        self.define(windows=updating | {"select": "n"})
        done = self.call("in.csv")
        self.assertEqual(len(harness.objects(done.stdout)), 4)
        self.assertIn("lack window_start", done.stderr)

    def test_updates_that_have_no_final_rows_are_announced(self):
        self.define(totals=TOTALS, keyed={"use": "sql", "from": "totals", "table": False,
                                          "params": {"select": "SELECT 'x' AS key FROM record"}})
        self.assertIn("each update is printed", self.call("in.csv").stderr)

    def test_what_try_leaves_out_is_announced(self):
        self.define(sink={"topic": "in"}, totals=TOTALS)
        self.assertIn('source "in" reads topic in, which sink "out" writes', self.call("in.csv").stderr)
        self.define(top={"sinks": {}}, totals=TOTALS)
        self.assertIn("the case has no results", self.call("in.csv", "--save", "case.jsonl").stderr)
        self.define(sink={"pattern": "t.*", "topic_by": "'t' || key"}, totals=TOTALS)
        self.assertIn("--output json shows", self.call("in.csv", "--output", "csv").stderr)

    def test_a_job_that_is_not_repeatable_is_announced(self):
        self.job.write({"application": "t", "idle_advance": "1s", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.job.write_file("in.csv", "a\n1\n")
        self.assertIn('note: with "idle_advance"', self.call("in.csv").stderr)

    def test_no_note_names_a_sink_that_only_shows_a_node(self):
        self.define(totals=TOTALS, other=TOTALS, both={"use": "filter", "from": ["totals", "other"], "params": {"pattern": "1"}})
        log = self.call("in.csv", "--show", "both").stderr
        self.assertIn('rows reach "out"', log)
        self.job.write({"application": "t", "sources": {"in": TIMED}, "operators": {"totals": TOTALS}})
        self.assertNotIn("/show", log + self.call("in.csv").stderr)

    def test_the_sql_in_warnings_on_csv_works_as_it_stands(self):
        self.job.write_file("in.csv", "t,zip,unit price,paid\n1,012,1,TRUE\n2,123,NA,false\n")
        self.define()
        advised = re.findall(r"write (.*) in SQL", self.call("in.csv").stderr)
        columns = ", ".join(f"{sql} AS c{i}" for i, sql in enumerate(advised))
        self.define(fixed={"use": "sql", "from": "in", "params": {"select": f"SELECT {columns} FROM record"}})
        self.assertEqual([list(value.values()) for _, value in self.rows("in.csv")], [[1, True], [None, False]])

    def test_any_output_can_be_shown(self):
        self.define(windows=WINDOWS | {"select": "k, n"})
        shown = self.records("in.csv", "--keep-order", "--show", "windows.late", "--show", "windows", "--show", "in")
        self.assertEqual(collections.Counter(record["node"] for record in shown), {"windows.late": 3, "windows": 1, "in": 4})
        self.assertEqual(shown[3]["value"], {"k": "b", "n": 1})

    def test_without_sinks_the_nodes_that_nothing_reads_are_shown(self):
        self.job.write({"application": "t", "sources": {"in": TIMED, "other": {"topic": "other"}},
                        "operators": {"same": {"use": "sql", "from": "in", "params": {"select": "SELECT t FROM record"}}}})
        files = "--input", "in=in.csv", "--input", "other=in.csv"
        self.assertEqual({record["node"] for record in self.records(*files)}, {"same", "other"})
        self.assertEqual({record["node"] for record in self.records(*files, "--show", "in")}, {"in"})

    def test_text_stays_text_in_each_output(self):
        self.define({"topic": "in"})
        given = harness.json_lines([{"key": "=1", "value": '{"s":"\\u001b[2J\\n","n":1.50}'}, {"key": "日本", "value": "plain"}])
        words = "-", "--format", "json", "--output"
        self.assertEqual(self.rows(*words, "json", given=given), [("=1", {"s": "\x1b[2J\n", "n": 1.5}), ("日本", "plain")])
        self.assertEqual(self.call(*words, "table", given=given).stdout.splitlines(), [
            "out: 2 rows", "key   s               n  value", "=1    \\x1b[2J\\x0a  1.50", "日本                     plain"])
        self.assertEqual(self.call(*words, "csv", given=given.splitlines()[0]).stdout, "key,s,n\n'=1,\"\x1b[2J\n\",1.50\n")
        self.assertIn("out, record 2: the value is not a JSON object", self.call(*words, "csv", given=given, code=1).stderr)

    def on_terminal(self, *words):
        """What the terminal shows of a command whose input begins after the progress bar."""
        terminal, other_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.job.environment["TERM"] = "xterm"
        process = self.job.start(*words, "-", stdin=subprocess.PIPE, stdout=other_end, stderr=other_end)
        os.close(other_end)
        screen = os.read(terminal, 4096)
        self.assertIn(b"MiB reading ", screen)
        process.stdin.write(harness.json_lines({"t": i} for i in range(100)).encode())
        process.stdin.close()
        with contextlib.suppress(OSError):
            while more := os.read(terminal, 4096):
                screen += more
        self.assertEqual(process.wait(), 0)
        return screen.decode()

    def test_a_terminal_gets_forty_rows_and_a_progress_bar(self):
        self.define()
        self.assertRegex(self.on_terminal("try"), r"(?s)\x1b\[Kout: 100 rows.*null +39\s+\.\.\. and 60 more")
        self.job.create_topics()
        self.assertTrue(self.on_terminal("produce", "in").endswith("\r\x1b[K"))


class Failures(TryCase):
    def test_bad_input_names_its_file_and_line(self):
        self.define(totals=TOTALS)
        for name, text, line in (("cells.csv", "t,k\n1,a\n2\n", 3), ("cut.jsonl", '{"t":1}\n\n{"t":', 3),
                                 ("time.csv", "t,k\n9,a\nnoon,a\n1,a\n", 3)):
            done = self.call("in.csv", self.job.write_file(name, text), "--save", "case.jsonl", code=1)
            self.assertIn(f"{name}: line {line}", done.stderr)
            self.assertEqual(done.stdout, "")
        self.assertIn("none.csv: No such file", self.call("none.csv", code=1).stderr)

    def test_the_cures_for_a_value_that_does_not_fit_its_column_work_in_a_sql_job(self):
        def total(declared, argument, setting="", **options):
            self.job.file = self.job.write_file("t.sql", f"""{setting} CREATE SOURCE sales (shop TEXT, n {declared});
                CREATE VIEW totals AS SELECT shop, sum({argument}) AS total FROM sales GROUP BY shop;
                CREATE SINK report FROM totals;""")
            return self.call("in.csv", "--output", "csv", **options)
        self.job.write_file("in.csv", "shop,n\na,1\na,NA\na,2\n")
        log = total("INT", "n", code=1).stderr
        self.assertIn("declare that column as TEXT", log)
        self.assertIn("write SET on_error = 'skip'", log)
        rows = 'key,shop,total\n"{""shop"":""a""}",a,'
        self.assertEqual(total("TEXT", "TRY_CAST(n AS DOUBLE)").stdout, rows + "3.0\n")
        self.assertEqual(total("INT", "n", "SET on_error = 'skip';").stdout, rows + "3\n")

    def test_a_record_keeps_its_line_through_repartitions_and_sorters(self):
        def fail_at_12(policy):
            first = {"use": "distinct", "from": "in", "by": "t", "order": "5ms"}
            second = TOTALS | {"from": "first", "order": "2ms", "params": {"columns": ["sum(iif(t = 12, 'x', t)) AS total"]}}
            self.define(top={"on_error": policy, "dead_letter": "letters"}, first=first, second=second)
            return self.call("in.csv", code=int(policy == "fail"))

        self.assertIn("topology: in.csv: line 4: ", fail_at_12("fail").stderr)
        self.assertIn("skipped in.csv: line 4: ", fail_at_12("skip").stderr)
        self.assertIn('dead letter for in.csv: line 4: node "second"', fail_at_12("dead_letter").stderr)

    def test_dead_letters_are_counted_and_three_are_shown(self):
        self.define(top={"on_error": "dead_letter", "dead_letter": "letters"})
        done = self.call("-", given='{"t":1}\n' + "bad\n" * 5)
        self.assertEqual(len(harness.objects(done.stdout)), 1)
        self.assertEqual([line.split(": line ")[1][0] for line in done.stderr.splitlines() if "dead letter for" in line],
                         ["2", "3", "4"])
        self.assertIn("5 dead letters", done.stderr)

    def test_an_aborted_transaction_repeats_no_result(self):
        tries = self.job.write_file("tries", "")
        second = script("on c; bad no; pass", by={"left": "1"}) | {"from": {"left": "first"}}
        self.define({"topic": "in"}, top={"on_error": "skip"}, first=script(""), second=second)
        done = self.call("-", "--show", "first", given=f"fwd a\nfirst {tries} 1 retry; fwd b\nfwd c\n")
        self.assertIn("recovering", done.stderr)
        self.assertEqual([record["value"] for record in harness.objects(done.stdout)], ["a", "b", "c"])
        self.assertIn("skipped stdin: line 3: ", done.stderr)

    def test_a_large_state_outlives_an_abort_although_no_changelog_has_it(self):
        """A run would flush such a store only after every fourth transaction."""
        self.define({"topic": "in"}, keep=script(""))
        given = ""
        for turn in range(4):
            tries = self.job.write_file(f"tries{turn}", "")
            given += "".join(f"put a {key} *1000:{turn}\n" for key in range(2000))
            given += f"put a turn {turn}; commit\nfirst {tries} 1 retry; get a turn\n"
        done = self.call("-", given=given)
        self.assertIn("recovering", done.stderr)
        self.assertEqual([record["value"] for record in harness.objects(done.stdout)], [f"turn={turn}" for turn in range(4)])


class Topics(TryCase):
    def fill(self, topic, times, partition=0):
        self.job.produce(topic, [{"key": "a", "value": {"t": t, "k": "a"}, "partition": partition} for t in times])

    def test_the_last_records_of_each_partition_are_merged_by_time(self):
        self.define()
        self.job.create_topics(partitions=3)
        self.fill("in", [0, 2, 4, 6, 8, 10, 14, 12])
        self.fill("in", [11, 13], partition=2)
        self.assertEqual(self.field("t", "--last", "3"), [10, 11, 13, 14, 12])
        self.assertEqual(len(self.rows()), 10)
        self.assertEqual(self.rows("--last", "0"), [])
        self.job.produce("in", [{"value": "bad", "partition": 1}])
        self.assertIn("topic in partition 1 offset 0: ", self.call(code=1).stderr)

    def test_a_topic_that_is_cut_short_is_announced(self):
        self.define()
        self.job.create_topics()
        self.fill("in", [1, 2, 3])
        self.assertIn("topic in has more records", self.call("--last", "2").stderr)
        self.assertNotIn("has more records", self.call("--last", "3").stderr)

    def test_a_source_that_feeds_only_tables_is_read_whole(self):
        self.job.write(JOIN)
        self.assertIn("--input in=PATH", self.call(code=1).stderr)
        self.job.create_topics(partitions=1)
        self.job.produce("names", [{"key": key, "value": {"name": key.upper()}} for key in "abc"])
        self.fill("in", [1, 2])
        self.assertEqual(self.rows("--last", "1"), [("a", {"t": 2, "name": "A"})])
        self.assertEqual(self.field("name", "--input", "in=in.csv", "--last", "1"), ["A", "A", "A", "B"])

    def test_patterns_and_chosen_topics(self):
        named = {"use": "sql", "from": "in", "params": {"select": "SELECT topic AS source FROM record"}}
        self.define({"pattern": "shop[.].*"}, {"pattern": "to[.].*", "topic_by": "'to.' || source"}, named=named)
        self.assertEqual({record["topic"] for record in self.records("in.csv")}, {"to.in"})
        self.assertEqual({record["topic"] for record in self.records("--input", "shop.x=in.csv", "--save", "case.jsonl")},
                         {"to.shop.x"})
        self.assertEqual((self.job.folder / "case.jsonl").read_text().count('"from":"to.shop.x"'), 4)
        self.job.call("test", "case.jsonl")
        self.job.create_topics("shop.a", "shop.b", "other")
        for topic in ("shop.a", "shop.b", "other"):
            self.fill(topic, [1])
        self.assertEqual(sorted(self.field("source")), ["shop.a", "shop.b"])

    def test_a_registry_is_only_read(self):
        registry = self.enterContext(contextlib.closing(Registry()))
        self.job.write_file("r.avsc", json.dumps(AVRO))
        sink = {"topic": "out", "format": {"type": "avro", "schema": "r.avsc", "register": True}}
        self.define(TIMED | {"format": "avro"}, sink, {"registry": {"url": registry.url}})
        self.job.write_file("zip.csv", "t,k\n2,10001\n1,7\n")
        done = self.call("zip.csv")
        self.assertIn("without a schema", done.stderr)
        self.assertEqual([record["value"]["k"] for record in harness.objects(done.stdout)], [7, 10001])
        registry.add("in-value", AVRO)
        self.assertEqual(self.field("k", "zip.csv", "--save", "case.jsonl"), ["7", "10001"])
        self.job.call("test", "case.jsonl")
        self.job.create_topics()
        self.job.call("produce", "in", "zip.csv", "--sort")
        self.assertEqual(self.field("k"), ["7", "10001"])
        self.assertEqual(list(registry.subjects), ["in-value"])


class Plugins(TryCase):
    def test_no_sink_is_opened_and_no_secret_is_needed(self):
        sink = {"use": "postgres", "params": {"connection": "${LEAT_UNSET}", "password": {"env": "LEAT_UNSET"}}, "workers": 4}
        broker = {"kind": "kafka", "properties": {"sasl.password": {"file": "none"}}}
        self.define(sink=sink, top={"broker": broker, "queries": {"nodes": "x", "token": {"env": "LEAT_UNSET"}}},
                    totals=TOTALS | {"partitions": 8})
        self.assertEqual(self.field("total", "in.csv"), [20, 25])

    @unittest.skipUnless((harness.BUILD / "operators" / "python.so").exists(), "the build has no Python")
    def test_a_registry_that_only_a_sink_uses_needs_no_variable(self):
        self.define(sink={"topic": "out", "format": "avro"}, top={"registry": {"url": "${LEAT_TEST_UNSET}"}}, totals=TOTALS)
        self.assertEqual(self.field("total", "in.csv"), [20, 25])

    def test_python_runs(self):
        self.job.write_file("twice.py", "def process(record, ctx):\n    ctx.emit({'t': 2 * record.value['t']})\n")
        self.job.environment["PYTHONDONTWRITEBYTECODE"] = "1"
        self.define(twice={"use": "python", "from": "in", "params": {"file": "twice.py"}})
        self.assertEqual(self.field("t", "in.csv", "--save", "case.jsonl"), [6, 10, 24, 50])
        self.job.call("test", "case.jsonl")

    def test_http_lookup_is_announced(self):
        registry = self.enterContext(contextlib.closing(Registry()))
        self.define(asked={"use": "http_lookup", "from": "in", "params": {"url": registry.url + "/:value.k"}})
        self.assertIn('node "asked" sends its real requests', self.call("in.csv").stderr)
        self.assertTrue(registry.requests)


class Traces(TryCase):
    def start(self, *words, **options):
        process = self.job.start("try", *words, stderr=subprocess.PIPE, text=True, **options)
        harness.wait_until(lambda: list(self.temporary.glob("*/broker")), process.poll)
        return process

    def test_a_signal_leaves_nothing_while_it_reads_or_runs(self):
        self.define({"topic": "in"}, again=script("retry later"))
        for number, source in ((signal.SIGINT, "-"), (signal.SIGTERM, "in.csv")):
            process = self.start(source, stdin=subprocess.PIPE)
            self.assertEqual([folder.stat().st_mode & 0o777 for folder in self.temporary.iterdir()], [0o700])
            if source != "-":
                next(line for line in process.stderr if "later" in line)
            process.send_signal(number)
            self.assertEqual(process.wait(), 1)
            self.assertEqual(list(self.temporary.iterdir()), [])
            self.assertIn("stopped before the end", process.stderr.read())

    def test_a_signal_fails_a_consume_that_has_not_reached_its_end(self):
        self.define()
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": "x" * 1000}] * 2000)
        for words, code in ((["--until-end"], 1), (["--count", "2000"], 1), ([], 0)):
            process = self.job.start("consume", "in", *words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            process.stdout.readline()
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(), code)
            self.assertEqual("stopped before the end" in process.stderr.read(), code == 1)

    def test_a_kill_leaves_nothing(self):
        self.define()
        self.start("-", stdin=subprocess.PIPE).kill()
        harness.wait_until(lambda: not list(self.temporary.iterdir()), lambda: "the directory stays")

    def test_a_closed_pipe_leaves_nothing(self):
        self.define()
        process = self.start("-", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        process.stdout.close()
        process.stdin.write('{"t":1}\n')
        process.stdin.close()
        self.assertEqual(process.wait(), 0)
        self.assertEqual(list(self.temporary.iterdir()), [])

    def test_it_works_while_the_job_runs(self):
        self.define(top={"instance": "a"}, totals=TOTALS)
        self.job.create_topics()
        self.job.call("produce", "in", "in.csv")
        run = self.job.start("run", stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: len(self.job.consume("out")) == 4, run.poll)
        topics = self.job.call("topics", "list").stdout
        self.assertEqual(self.field("total"), [20, 25])
        self.assertEqual((self.job.call("topics", "list").stdout, len(self.job.consume("out")), run.poll()), (topics, 4, None))


class Large(TryCase):
    def test_memory_does_not_follow_the_file(self):
        count, chance = 1_000_000, random.Random(1)
        times = [chance.randrange(50_000) for _ in range(count)]
        with open(self.job.folder / "large.csv", "w", encoding="ascii") as file:
            file.write("t,k,padding\n")
            file.writelines(f"{t},{i},{'x' * 400}\n" for i, t in enumerate(times))
        self.define(slim={"use": "sql", "from": "in", "by": "k", "params": {"select": "SELECT t FROM record"}})
        process = self.job.start("try", "large.csv", "--output", "csv", stdout=subprocess.PIPE, text=True)
        rows = process.stdout.read().split()[1:]
        _, status, usage = os.wait4(process.pid, 0)
        self.assertEqual(status, 0)
        expected = [f"{i},{times[i]}" for i in sorted(range(count), key=times.__getitem__)]
        self.assertTrue(rows == expected, "the rows are not in stable order")
        if harness.TIME_BOUNDS:
            self.assertLess(usage.ru_maxrss, 256 << 10)


if __name__ == "__main__":
    unittest.main()
