#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`export` and `import`: a job goes back, moves and grows, and each wrong use is refused before anything changes.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka. The other broker is always an embedded one.
"""
import contextlib
import json
import os
import shutil
import signal
import sqlite3
import subprocess
import unittest
import uuid

import harness

KAFKA = os.environ.get("LEAT_TEST_KAFKA")
START_MS = 1_800_000_000_000 - 10**11
KEYS = [f"shop{number}" for number in range(12)]
TOTALS = {"use": "aggregate", "from": "sales", "by": "shop", "partitions": 2, "params": {"columns": ["sum(n) AS n"]}}
WINDOWS = {**TOTALS, "params": {**TOTALS["params"], "window": "tumbling", "size": "10s"}}
ELSEWHERE = ("--broker", "local:other")


class Case(harness.TestCase):
    """The job reads "sales". Its node "totals" writes "out"."""

    def setUp(self):
        super().setUp()
        self.name = f"t{uuid.uuid4().hex[:10]}"
        self.seen = {}
        self.second = 0

    def topic(self, name):
        return f"{self.name}_{name}"

    def write(self, totals=TOTALS, out="out", source=None, operators=None, sinks=None, **more):
        broker = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {"directory": "data"}
        operators = {**({"totals": totals} if totals else {}), **(operators or {})}
        self.job.write({"application": self.name, "instance": "a", "state": {"directory": "state"},
                        "broker": {**broker, "session_timeout": "6s"},
                        "sources": {"sales": {"topic": self.topic("sales"), **(source or {})}}, "operators": operators,
                        "sinks": sinks or {"out": {"topic": self.topic(out), "from": next(iter(operators))}}, **more})

    def send(self, n, *words, topic="sales", second=None):
        """Each shop sells n, one second after the last call."""
        self.second = self.second + 1 if second is None else second
        self.job.produce(self.topic(topic), [{"key": f"till of {key}", "value": {"shop": key, "n": n},
                                              "timestamp_ms": START_MS + self.second * 1000} for key in KEYS], *words)

    def begin(self, *definition, **more):
        """The job has summed 1 for each shop, and is exported to "monday"."""
        self.write(*definition, **more)
        self.job.create_topics(partitions=2)
        self.send(1)
        self.job.run()
        self.job.call("export", "monday")

    def assert_results(self, *totals, topic="out", words=()):
        """Since the last call, each shop has got exactly these results."""
        records = self.job.consume(self.topic(topic), *words)
        found = {}
        for record in records:
            found.setdefault(record["key"], []).append(json.loads(record["value"])["n"])
        expected = self.seen[topic, words] = self.seen.get((topic, words), []) + list(totals)
        self.assertEqual(found, dict.fromkeys(KEYS, expected) if expected else {})

    def restore(self, *words, directory="monday", code=0):
        done = self.job.call("import", directory, "--execute", *words, code=code)
        return done.stdout + done.stderr

    def snapshot(self):
        return self.job.call("lag", "--json", code=None).stdout, [
            line for line in self.job.call("topics", "list").stdout.splitlines() if self.name in line]

    def assert_refused(self, code, text, *words, directory="monday"):
        """The plan and the import are refused alike, and nothing changes."""
        before = self.snapshot()
        self.assertIn(text, self.job.call("import", directory, *words, code=code).stderr)
        self.assertIn(text, self.restore(*words, directory=directory, code=code))
        self.assertEqual(strip_ages(self.snapshot()), strip_ages(before))

    def verify(self, *words):
        self.job.call("verify", *words)


def strip_ages(snapshot):
    return [(row["topic"], row["partition"], row["committed"]) for row in harness.objects(snapshot[0])], snapshot[1]


class GoingBack(Case):
    def test_a_job_goes_back_only_with_rewind(self):
        self.begin()
        self.send(10)
        self.job.run()
        self.assert_results(1, 11)
        self.assert_refused(1, "the results of 12 records would be written again; add --rewind to accept that")
        self.assertIn("12 records will be read again", self.job.call("import", "monday", "--rewind").stdout)
        self.restore("--rewind")
        self.verify()
        self.send(100)
        self.assertNotIn("level=warn", self.job.run())
        self.assert_results(1, 11, 111)
        self.verify()
        self.assertEqual(list(self.job.folder.glob("state/**/*.kept")), [])

    def test_a_job_that_has_only_idled_needs_no_rewind_and_an_import_can_be_repeated_or_exported(self):
        self.begin()
        self.job.run()
        self.restore()
        self.restore()
        self.job.call("export", "tuesday")
        self.restore(directory="tuesday")
        self.send(10)
        self.job.run()
        self.assert_results(1, 11)

    def test_closed_windows_count_as_going_on_and_open_again(self):
        self.begin(WINDOWS)
        self.job.run("--close-windows")
        self.assert_results(1)
        self.assert_refused(1, "has got results since the export, which would be written again; add --rewind")
        self.restore("--rewind")
        self.send(10)
        self.job.run("--close-windows")
        self.assert_results(11)

    def test_a_closed_window_stays_closed(self):
        self.write(WINDOWS)
        self.job.create_topics(partitions=2)
        self.send(1)
        self.send(2, second=25)
        self.job.run()
        self.job.call("export", "monday")
        self.write({**WINDOWS, "partitions": 6})
        self.restore()
        self.send(50, second=3)
        self.send(10, second=26)
        self.job.run("--close-windows", "--set=operators.totals.params.grace=0ms")
        self.assert_results(1, 12)

    def test_the_changelog_gives_the_same_export_as_the_local_store(self):
        self.begin()
        shutil.rmtree(self.job.folder / "state")
        self.job.call("export", "tuesday")
        files = [{path.name: path.read_bytes() for path in (self.job.folder / name).glob("*.state")}
                 for name in ("monday", "tuesday")]
        self.assertEqual(len(files[0]), 2)
        self.assertEqual(*files)

    def test_a_store_that_is_behind_is_not_exported(self):
        self.begin()
        shutil.copytree(self.job.folder / "state", self.job.folder / "old")
        self.send(10)
        self.job.run()
        self.job.call("export", "tuesday", "--set", "state.directory=old")
        self.restore(directory="tuesday")
        self.send(100)
        self.job.run()
        self.assert_results(1, 11, 111)

    def test_the_state_of_a_later_version_does_not_count_records_twice(self):
        self.begin()
        later = {"operators": {"again": TOTALS}, "sinks": {"out": {"topic": self.topic("out"), "from": "totals"},
                                                           "more": {"topic": self.topic("more"), "from": "again"}}}
        self.write(**later)
        self.job.create_topics(self.topic("more"))
        self.send(10)
        self.job.run()
        self.assertIn("is not in the export, and begins empty", self.restore("--rewind"))
        self.job.run()
        self.assert_results(10, 10, topic="more")
        self.write()
        self.restore("--rewind")
        self.write(**later)
        self.job.run()
        self.assert_results(10, topic="more")

    def test_a_source_of_a_later_version_needs_rewind(self):
        self.begin()
        later = {"sources": {name: {"topic": self.topic(name)} for name in ("sales", "clicks")},
                 "operators": {"again": {**TOTALS, "from": "clicks"}},
                 "sinks": {name: {"topic": self.topic(name), "from": node}
                           for name, node in (("out", "totals"), ("more", "again"))}}
        self.write(**later)
        self.job.create_topics()
        self.send(5, topic="clicks")
        self.job.run()
        self.write()
        self.assert_refused(1, "the results of 12 records would be written again")
        self.restore("--rewind")
        self.job.run()
        self.write(**later)
        self.job.run()
        self.assert_results(5, 5, topic="more")

    def test_an_import_of_a_later_export_does_not_hide_that_the_job_has_gone_on(self):
        self.begin(WINDOWS)
        self.job.run("--close-windows")
        self.job.call("export", "tuesday")
        self.restore(directory="tuesday")
        self.assert_refused(1, "has got results since the export")

    def test_a_stateless_job_goes_back(self):
        self.begin(None, sinks={"out": {"topic": self.topic("out"), "from": "sales"}})
        self.send(10)
        self.job.run()
        self.restore("--rewind")
        self.job.run()
        self.assertEqual(sorted(json.loads(record["value"])["n"] for record in self.job.consume(self.topic("out"))),
                         [1] * 12 + [10] * 24)


class Moving(Case):
    def test_another_application_runs_beside_the_first(self):
        self.begin()
        self.write(application=f"{self.name}_fix")
        self.assert_refused(1, f"topic {self.topic('out')} is an output of the exported job too")
        self.write({**TOTALS, "partitions": 4}, out="trial", application=f"{self.name}_fix")
        self.assertIn("the job cannot start yet", self.restore())
        self.job.create_topics(self.topic("trial"))
        self.send(10)
        self.job.run()
        self.assert_results(11, topic="trial")
        self.verify()
        self.write()
        self.job.run()
        self.assert_results(1, 11)

    def test_the_state_of_another_job_is_not_replaced_in_silence(self):
        self.begin()
        self.write(out="trial", application=f"{self.name}_fix")
        self.job.create_topics(self.topic("trial"))
        self.job.run()
        self.assert_refused(1, "its own state would be lost")

    @unittest.skipIf(KAFKA, "only the embedded broker has a folder")
    def test_a_moved_folder_is_told_why_it_needs_rewind(self):
        self.begin()
        (self.job.folder / "data").rename(self.job.folder / "other")
        self.assertRegex(self.restore(*ELSEWHERE, code=1), "embedded one at another path.* add --rewind")
        self.restore(*ELSEWHERE, "--rewind")
        self.send(10, *ELSEWHERE)
        self.job.run(*ELSEWHERE)
        self.assert_results(1, 11, words=ELSEWHERE)

    def test_a_copy_of_the_source_goes_on_at_the_exported_offsets(self):
        self.begin()
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.send(1, *ELSEWHERE, second=1)
        self.send(10, *ELSEWHERE)
        self.assertIn("goes on at the exported offsets", self.restore(*ELSEWHERE))
        self.job.run(*ELSEWHERE)
        self.assert_results(11, words=ELSEWHERE)
        self.verify(*ELSEWHERE)

    def test_other_records_need_sources(self):
        self.begin()
        self.job.create_topics(*ELSEWHERE, partitions=2)
        lacks = self.restore(*ELSEWHERE, code=1)
        self.assertRegex(lacks, 'source "sales": topic .* lacks the exported offset .* --sources')
        for n in (10, 100, 1000):
            self.send(n, *ELSEWHERE)
        self.assertRegex(self.restore(*ELSEWHERE, code=1), 'source "sales": topic .* has other records .* --sources')
        self.restore(*ELSEWHERE, "--sources", START_MS + 3000)
        self.job.run(*ELSEWHERE)
        self.assert_results(101, 1101, words=ELSEWHERE)
        self.assertIn("--sources expects", self.restore("--sources", "soon", code=2))

    def test_the_exported_offset_in_a_topic_with_other_records_gets_a_warning(self):
        self.begin()
        partitions = json.loads((self.job.folder / "monday/manifest.json").read_text())["inputs"][0]["partitions"]

        def offsets(step):
            return ",".join(f"{self.topic('sales')}:{number}={old['offset'] + step}" for number, old in enumerate(partitions))

        self.assertNotIn("same partition", self.restore("--rewind", "--sources", offsets(0)))
        self.job.create_topics(*ELSEWHERE, partitions=2)
        for n in (1, 10):
            self.send(n, *ELSEWHERE)
        self.assertNotIn("same partition", self.job.call("import", "monday", *ELSEWHERE, "--sources", offsets(1)).stderr)
        self.assertRegex(self.restore(*ELSEWHERE, "--sources", offsets(0)),
                         f"level=warn.*topic {self.topic('sales')} has other records.*same partition.*--key")
        self.job.run(*ELSEWHERE)
        self.assert_results(11, words=ELSEWHERE)

    def test_the_source_stays_on_the_old_broker(self):
        self.begin()
        self.send(10)
        old = json.loads((self.job.folder / "job.json").read_text())["broker"]
        del old["session_timeout"]
        self.write(source={"cluster": "old"}, clusters={"old": old}, broker={"directory": "other"})
        self.job.create_topics(self.topic("out"))
        self.assertIn("goes on at the exported offsets", self.restore())
        self.job.run()
        self.assert_results(11)
        self.job.call("export", "tuesday")
        self.restore(directory="tuesday")
        self.job.run()
        self.assert_results()

    def test_deleted_records_need_sources(self):
        self.begin()
        self.send(10)
        self.send(100)
        end = harness.objects(self.job.call("lag", "--json").stdout)[0]
        self.job.broker_tool(f"kafka:{KAFKA}" if KAFKA else "local:data", "delete", self.topic("sales"), 0, end["committed"] + 1)
        self.assert_refused(1, "--sources")
        self.restore("--sources", "beginning")
        self.job.run()
        last = {record["key"]: json.loads(record["value"])["n"] for record in self.job.consume(self.topic("out"))}
        self.assertEqual(sorted(last.values()), [101] + [111] * 11)

    def test_copies_under_other_names_need_sources(self):
        def write(*names):
            self.write(sources={"sales": {"topics": [self.topic(name) for name in names]}})
            self.job.create_topics()

        write("sales", "more")
        self.send(1)
        self.job.run()
        self.job.call("export", "monday")
        write("copy_of_sales", "more")
        self.assert_refused(1, f"the exported job has read topic {self.topic('sales')}, which no topic here continues")
        self.assertIn("no topic of the file continues it", self.restore("--sources", "end"))

    def join(self, table):
        """Each shop has the price 1 from second 1 on. Returns the function that writes the file for other topics."""
        def write(sales, prices):
            join = {"from": {"left": "sales", "right": table}, "by": {"left": "shop", "right": "key"}}
            repartitions = {}
            if table != "prices":  # Without `idle`, a row could be taken while an earlier sale is still on its way.
                join = {"from": {"left": "tills", "right": table}, "params": {"key": "shop"}}
                repartitions = {"tills": {"from": "sales", "idle": "3s"}, table: {"from": "prices", "partition": "all"}}
            self.write({"use": "join_table", "select": "left.shop AS key, right.n AS n", **join}, repartitions=repartitions,
                       sources={"sales": {"topic": self.topic(sales)}, "prices": {"topic": self.topic(prices)}})
            self.job.create_topics(partitions=2)

        write("sales", "prices")
        self.send_prices("prices", 1)
        self.send(0, second=2)
        self.job.run()
        self.assert_results(1)
        return write

    def send_prices(self, topic, second, **fields):
        self.job.produce(self.topic(topic), [{"key": key, "value": {"shop": key, "n": second, **fields},
                                              "timestamp_ms": START_MS + second * 1000} for key in KEYS])

    def test_the_old_rows_of_a_moved_table_are_read_before_the_stream(self):
        write = self.join("prices")
        self.send_prices("prices", 9)
        self.job.run()
        self.job.call("export", "monday")
        write("sales", "copy")
        for second in (1, 9):
            self.send_prices("copy", second, copied=True)
        self.send(0, second=3)
        self.restore("--sources", "beginning")
        self.job.run()
        self.assert_results(9)

    def test_a_moved_stream_keeps_its_place_among_the_rows_of_a_table(self):
        write = self.join("everywhere")
        self.job.call("export", "monday")
        write("later", "prices")
        self.send_prices("prices", 9)
        self.send(7, topic="later", second=3)
        self.restore("--sources", "beginning")
        self.job.run()
        self.assert_results(1)

    def test_resumed_input_is_not_loaded_again_and_its_positions_never_go_back(self):
        self.write()
        self.job.create_topics(partitions=2)
        self.job.create_topics(*ELSEWHERE, partitions=2)
        rows = [json.dumps({"shop": key, "n": n}) + "\n" for n in (1, 10) for key in KEYS]

        def load(count, *words):
            self.job.call("produce", self.topic("sales"), self.job.write_file("sales.jsonl", "".join(rows[:count])),
                          "--resume", "daily-rows", *words)
            self.job.run(*words)

        load(12)
        self.job.call("export", "monday")
        self.assertNotIn("had not read", self.restore(*ELSEWHERE, "--sources", "beginning"))
        load(24, *ELSEWHERE)
        self.assert_results(11, words=ELSEWHERE)
        load(24)
        self.restore("--rewind")
        load(24)
        self.assert_results(1, 11, 1, 11)

    def test_resumed_input_that_the_job_had_not_read_is_reported_where_the_topic_lacks_it(self):
        self.begin()
        self.job.create_topics(*ELSEWHERE, partitions=2)
        rows = self.job.write_file("sales.jsonl", harness.json_lines([{"shop": key, "n": 10} for key in KEYS]))
        self.job.call("produce", self.topic("sales"), rows, "--resume", "daily-rows")
        for name, words in ("stopped", ()), ("live", ("--live",)):
            self.job.call("export", name, *words)
            self.assertIn(f"had not read 12 of the records in topic {self.topic('sales')}",
                          self.restore(*ELSEWHERE, "--sources", "beginning", directory=name))
        self.assertNotIn("had not read", self.restore(directory="live"))
        self.job.run()
        self.assert_results(1, 11)


class DatabaseSinks(Case):
    def sink(self, node, file="shop.db"):
        with contextlib.closing(sqlite3.connect(self.job.folder / file)) as database:
            database.execute("CREATE TABLE IF NOT EXISTS rows (n)")
        return {"use": "sqlite", "from": node, "params": {"file": file, "write": "INSERT INTO rows VALUES (:value.n)"}}

    def assert_rows(self, *totals):
        with contextlib.closing(sqlite3.connect(self.job.folder / "shop.db")) as database:
            self.assertEqual([n for n, in database.execute("SELECT n FROM rows ORDER BY n")], sorted(totals * len(KEYS)))

    def test_a_sink_writes_again_what_the_plan_says(self):
        self.begin(sinks={"db": self.sink("totals")})
        self.send(10)
        self.job.run()
        self.assertIn("those of 12 records are written again", self.restore("--rewind"))
        self.job.run()
        self.assert_rows(1, 11, 1, 11)

    def test_a_sink_goes_on_with_its_database_on_another_broker(self):
        self.begin(sinks={"db": self.sink("totals")})
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.send(10, *ELSEWHERE)
        self.assertIn("sink db is an output of the exported job too", self.restore(*ELSEWHERE, "--sources", "beginning", code=1))
        self.restore(*ELSEWHERE, "--sources", "beginning", "--rewind")
        self.job.run(*ELSEWHERE)
        self.assert_rows(1, 11)
        self.job.call("export", "tuesday", *ELSEWHERE)
        (self.job.folder / "shop.db").rename(self.job.folder / "away.db")
        self.assert_refused(1, 'sink "db"', "--sources", "end", "--rewind", directory="tuesday")
        (self.job.folder / "away.db").rename(self.job.folder / "shop.db")
        self.restore("--sources", "end", "--rewind", directory="tuesday")
        self.send(100)
        self.job.run()
        self.assert_rows(1, 11, 111)

    def test_a_sink_that_reads_the_source_keeps_its_position(self):
        sinks = {"out": {"topic": self.topic("out"), "from": "totals"}, "db": self.sink("sales")}
        self.begin(sinks=sinks)
        self.send(10)
        self.job.run()
        self.assertIn("keeps its position", self.restore("--rewind"))
        self.job.run()
        self.assert_rows(1, 10)
        self.write(sinks=sinks, application=f"{self.name}_fix")
        self.assert_refused(1, 'sink "db" cannot keep its position', "--rewind")

    def test_a_position_in_the_group_moves_with_the_job(self):
        sinks = {"db": {**self.sink("sales"), "delivery": "at_least_once"}}
        self.begin(None, sinks=sinks)
        self.send(10)
        self.write(None, sinks=sinks, application=f"{self.name}_fix")
        self.restore("--rewind")
        self.job.run()
        self.assert_rows(1, 10)

    def test_resumed_input_that_a_sink_had_not_read_is_reported_where_the_topic_lacks_it(self):
        self.begin(None, sinks={"db": self.sink("sales")})
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.send(1, *ELSEWHERE, second=1)  # This mirror ends before the loaded rows.
        rows = self.job.write_file("sales.jsonl", harness.json_lines([{"shop": key, "n": 10} for key in KEYS]))
        self.job.call("produce", self.topic("sales"), rows, "--resume", "daily-rows")
        self.job.call("export", "tuesday")
        self.assertIn("had not read 12 of the records", self.job.call("import", "tuesday", *ELSEWHERE, "--rewind").stderr)
        self.assertNotIn("had not read", self.restore(directory="tuesday"))
        self.job.run()
        self.assert_rows(1, 10)


class Refusals(Case):
    def test_each_damage_is_refused_with_the_name_of_the_file(self):
        self.begin()
        self.write({**TOTALS, "partitions": 4})
        for path in sorted((self.job.folder / "monday").iterdir()):
            whole = path.read_bytes()
            flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:] for at in (0, 20, len(whole) // 2, len(whole) - 1)]
            for damaged in (None, b"", whole[:-1], whole + b"\n", *flipped):
                with self.subTest(file=path.name, damaged=damaged):
                    path.unlink() if damaged is None else path.write_bytes(damaged)
                    self.assertIn(f"monday/{path.name}", self.restore(code=2))
            path.write_bytes(whole)
        self.assert_refused(2, "nowhere/manifest.json is missing", directory="nowhere")
        self.write()
        self.send(10)
        self.job.run()
        self.assert_results(1, 11)

    def test_a_file_of_another_export_is_refused(self):
        self.begin()
        self.send(2)
        self.job.run()
        self.job.call("export", "tuesday")
        shutil.copy(self.job.folder / "tuesday" / "totals_by-1.state", self.job.folder / "monday")
        self.assert_refused(2, "monday/totals_by-1.state", "--rewind")

    def test_a_file_that_does_not_fit_is_refused(self):
        self.begin()
        for totals, more, text in (
                ({**TOTALS, "partitions": 5}, {}, '"totals" has 2 partitions, and can get 4, 6, 8 ...; found 5'),
                ({**TOTALS, "partitions": 1}, {}, "found 1"),
                (WINDOWS, {}, 'node "totals" does not fit the export: its parameters changed'),
                ({**TOTALS, "by": "n"}, {}, '"by" or "table" was added, removed or changed'),
                (None, {"operators": {"other": TOTALS}}, "is of another job")):
            with self.subTest(text):
                self.write(totals, **more)
                self.assertIn(text, self.restore(code=2))
        self.write()
        self.job.run()

    def test_the_state_of_a_source_is_not_split(self):
        self.begin({"use": "aggregate", "from": "sales", "params": {"columns": ["sum(n) AS n"]}})
        self.job.create_topics(*ELSEWHERE, partitions=4)
        self.assertIn('cannot be split, since its tasks read source "sales"',
                      self.restore(*ELSEWHERE, "--sources", "end", code=2))

    def test_an_export_needs_a_job_that_has_run_with_this_file_and_an_empty_directory(self):
        self.write()
        self.job.create_topics(partitions=2)
        self.assertIn("nothing to export", self.job.call("export", "first", code=1).stderr)
        self.begin()
        self.assertRegex(self.job.call("export", "monday", code=2).stderr, "monday is not empty.* holds an earlier export$")
        self.assertIn("job.json is not a directory", self.job.call("export", "job.json", code=2).stderr)
        self.write(WINDOWS)
        self.assertIn("export with the file that ran last", self.job.call("export", "first", code=1).stderr)
        self.write()
        self.job.call("reset", "--to", "beginning", "--execute")
        self.assertIn("has not run since a reset", self.job.call("export", "first", code=1).stderr)
        self.assertFalse((self.job.folder / "first").exists())

    def test_an_interrupted_import_stops_a_run_until_it_is_repeated(self):
        sinks = {"db": {"use": "sqlite", "from": "totals", "timeout": "1s",
                        "params": {"file": "shop.db", "write": "INSERT INTO rows VALUES (:value.n)"}}}
        with contextlib.closing(sqlite3.connect(self.job.folder / "shop.db", isolation_level=None)) as database:
            database.execute("CREATE TABLE rows (n)")
            self.begin(sinks=sinks)
            self.job.create_topics(*ELSEWHERE, partitions=2)
            self.send(10, *ELSEWHERE)
            self.write({**TOTALS, "partitions": 4}, sinks=sinks)
            words = (*ELSEWHERE, "--sources", "beginning", "--rewind")
            # The lock holds the import up between its marks and its commit point.
            database.execute("BEGIN IMMEDIATE")
            process = self.job.start("import", "monday", "--execute", *words, stderr=subprocess.PIPE, text=True)
            while "created topic" not in process.stderr.readline():
                self.assertIsNone(process.poll())
            process.kill()
            process.wait()
            database.execute("ROLLBACK")
            for partitions in (2, 4):
                refusal = self.job.run(*ELSEWHERE, "--set", f"operators.totals.partitions={partitions}", code=1)
                self.assertIn("an import was interrupted; run it again", refusal)
            self.assertIn("an import was interrupted", self.job.run(*ELSEWHERE, "--continue-from", "offsets", code=1))
            self.assertIn("an import was interrupted", self.job.call("export", "tuesday", *ELSEWHERE, code=1).stderr)
            self.restore(*words)
            self.job.run(*ELSEWHERE)
            self.assertEqual(database.execute("SELECT n, count(*) FROM rows GROUP BY n").fetchall(), [(1, 12), (11, 12)])


class RunningInstances(Case):
    """Each refusal comes after the session timeout."""

    def test_a_running_instance_refuses_both_commands_and_a_stopped_one_does_not(self):
        self.begin()
        process = self.job.start("run", stderr=subprocess.DEVNULL)
        self.send(10)
        harness.wait_until(lambda: len(self.job.consume(self.topic("out"))) == 24, lambda: "no results")
        waiting = [self.job.start(*words, stderr=subprocess.PIPE, text=True)
                   for words in (("export", "tuesday"), ("import", "monday", "--execute", "--rewind"))]
        for command, end in zip(waiting, (". With --live", "\n"), strict=True):
            self.assertIn(f"runs as instance a: stop it first; nothing was changed{end}", command.communicate()[1])
            self.assertEqual(command.returncode, 1)
        process.send_signal(signal.SIGKILL)
        process.wait()
        self.restore("--rewind")
        self.job.run()
        self.assert_results(1, 11, 1, 11)


if __name__ == "__main__":
    unittest.main()
