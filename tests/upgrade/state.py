#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows the advice of each refusal that protects state or a position, on jobs that the last release has begun."""
import json
import subprocess
import time
import unittest

from upgrade_case import OLD_BUILD, UpgradeCase

LOSS = "--accept-loss"
NO_EFFECT = "--accept-loss has had no effect"
SUM = {"use": "aggregate", "from": "in", "by": "account", "params": {"columns": ["sum(amount) AS total"]}}
QUIET = """
def process(record, ctx):
    ctx.set_timer(record.timestamp + 1000) if record.value == "wait" else ctx.emit("now")
"""


def job(source=None, **operators):
    """Each operator has a sink and a topic, which are named after its place in the file."""
    sinks = {f"out{n}": {"topic": f"out{n}", "from": name} for n, name in enumerate(operators or ["in"])}
    return {"sources": {"in": {"topic": "in", **(source or {})}}, "operators": operators, "sinks": sinks}


def pay(amount):
    return [{"key": "ann", "value": {"account": "ann", "amount": amount}}]


class Case(UpgradeCase):
    def change(self, topology):
        for key, value in topology.items():
            self.edit(key, value)
        self.job.create_topics()

    def refuse(self, pattern, code=2):
        self.assertRegex(self.job.run(code=code), pattern)

    def accept(self):
        """The option counts for one start, and the next one needs none."""
        self.assertIn("going on with --accept-loss", self.job.run(LOSS))
        self.job.run()
        self.assertIn(NO_EFFECT, self.job.run(LOSS))

    def recompute(self, *outputs):
        for topic in outputs:
            self.job.call("topics", "delete", topic)
        self.job.create_topics()
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()

    def totals(self, topic="out0"):
        return [value["total"] for _, value in self.rows(topic)]


class RenamedNode(Case):
    def setUp(self):
        super().setUp()
        self.begin(job(sums=SUM), {"in": pay(100)})
        self.job.produce("in", pay(1))
        self.change(job(balances=SUM))
        self.refuse("job-sums_by-changelog was removed or renamed.* old name.* --accept-loss.* reset FILE")

    def test_the_old_name_goes_on(self):
        self.change(job(sums=SUM))
        self.job.run()
        self.assertEqual(self.totals(), [100, 101])

    def test_a_reset_gives_exact_rows(self):
        self.recompute("out0")
        self.assertEqual(self.totals(), [100, 101])

    def test_it_starts_empty_with_the_option_and_returns_with_it(self):
        self.accept()
        self.job.produce("in", pay(20))
        self.change(job(sums=SUM))
        self.refuse('node "sums": its state has missed the records')
        self.accept()
        self.assertEqual(self.totals(), [100, 1, 120])

    def test_an_import_needs_the_option_too(self):
        count = {"use": "aggregate", "from": "in"}
        self.change(job(sums=SUM, count=count))
        self.job.run()
        self.job.call("export", "backup")
        self.change(job(balances=SUM, count=count))
        self.assertRegex(self.job.call("import", "backup", "--execute", code=2).stderr, "removed or renamed.* add --accept-loss")
        self.job.call("import", "backup", "--execute", LOSS)
        self.job.produce("in", pay(20))
        self.job.run()
        self.assertEqual(self.totals(), [100, 101, 20])


class UnusedState(Case):
    def test_what_the_last_release_has_left_unused_does_not_count(self):
        old = self.job.program
        self.begin(job(sums=SUM, count={"use": "aggregate", "from": "in"}, more={"use": "aggregate", "from": "in"}),
                   {"in": pay(100)})
        self.job.program = old
        self.change(job(count={"use": "aggregate", "from": "in"}))
        self.job.run()
        self.upgrade()
        self.job.run()
        self.change(job(count={"use": "aggregate", "from": "in"}, other=SUM))
        self.job.run()


class AddedJoin(Case):
    def add(self, use):
        sources = {"in": {"topic": "in"}, "people": {"topic": "people"}}
        first = {"use": "join_table", "from": {"left": "in", "right": "people"}}
        self.begin(job(first=first) | {"sources": sources}, {"people": [{"key": "ann", "value": {"city": "Oslo"}}]})
        self.change(job(first=first, second={"use": use, "from": {"left": "other", "right": "people"}})
                    | {"sources": sources | {"other": {"topic": "other"}}})
        self.job.produce("other", pay(1))
        self.refuse('node "second": it is new, so its table lacks the rows of topic people')

    def test_a_reset_finds_the_rows(self):
        for use in "join_table", "join_tables":
            with self.subTest(use):
                self.setUp()
                self.add(use)
                self.recompute("out0", "out1")
                self.assertIn("Oslo", str(self.table("out1")["ann"]))

    def test_with_the_option_a_row_is_found_once_it_is_written_again(self):
        self.add("join_tables")
        self.accept()
        self.assertEqual(self.table("out1"), {})
        self.job.produce("people", [{"key": "ann", "value": {"city": "Oslo"}}])
        self.job.run()
        self.assertIn("Oslo", str(self.table("out1")["ann"]))


class ChangedTtl(Case):
    def change_ttl(self, runs_first):
        """The offsets name the ttl only once this build has run."""
        self.begin(job(once={"use": "distinct", "from": "in", "params": {"ttl": "1d"}}), {"in": pay(1)})
        if runs_first:
            self.job.run()
        self.edit("operators.once.params.ttl", "0ms")
        self.refuse('node "once": its ttl was changed.* undo that.* --accept-loss.* reset FILE')

    def test_each_way_on(self):
        ways = {"undo": (lambda: self.edit("operators.once.params.ttl", "1d"), 1), "accept": (self.accept, 2),
                "reset": (lambda: self.recompute("out0"), 1)}
        for runs_first in False, True:
            for name, (way, count) in ways.items():
                with self.subTest(name, runs_first=runs_first):
                    self.setUp()
                    self.change_ttl(runs_first)
                    way()
                    self.job.produce("in", pay(1))
                    self.job.run()
                    self.assertEqual(len(self.rows("out0")), count)


class Python(Case):
    def start(self, use, script, value):
        self.job.write_file("mine.py", script)
        self.begin(job(mine={"use": use, "from": "in", "params": {"file": "mine.py"}}),
                   {"in": [{"key": "k", "value": json.dumps(value), "timestamp_ms": 5000}]})

    def test_timers_without_their_callback(self):
        timer = "def timer(ctx): ctx.emit('later')\n"
        for brings_back, expected in (True, ["later", "now"]), (False, ["now"]):
            with self.subTest(brings_back=brings_back):
                self.setUp()
                self.start("python_keyed", QUIET + timer, "wait")
                self.job.write_file("mine.py", QUIET)
                self.refuse('node "mine": its timer callback was removed.* --accept-loss')
                if brings_back:
                    self.job.write_file("mine.py", QUIET + timer)
                else:
                    self.accept()
                self.job.produce("in", [{"key": "k", "value": '"go"', "timestamp_ms": 9000}])
                self.job.run("--close-windows")
                self.assertEqual([record["value"].strip('"') for record in self.job.consume("out0")], expected)

    def test_a_returned_value_fails_until_it_is_emitted(self):
        self.start("python", "def process(record, ctx): return record.value", 1)
        self.job.produce("in", [{"key": "k", "value": "2"}])
        self.refuse("process has returned a value; give results to ctx.emit", code=1)
        self.job.write_file("mine.py", "def process(record, ctx): ctx.emit(record.value)")
        self.job.run()
        self.assertEqual(self.rows("out0"), [("k", 2)])


class Plugins(Case):
    """Each plugin is built with the headers of the last release."""

    KEYED = """#include <leat/keyed.h>
static leat_status timer(leat_context *ctx, void *state, const leat_timer *due) { return LEAT_OK; }
static leat_status process(leat_context *ctx, void *state, const leat_record *record) { BODY; return LEAT_OK; }
LEAT_KEYED_OPERATOR(.name = "mine", .state_size = 8, .process = process, .timer = TIMER);
"""
    PLAIN = """#include <leat/operator.h>
static leat_status timer(void *self, leat_context *ctx, const leat_timer *due) { return LEAT_OK; }
static leat_status init(leat_context *ctx, void **self) { return leat_store_open(ctx, "state", (leat_store **)self); }
static leat_status process(void *self, leat_context *ctx, const leat_record *record) { BODY; return LEAT_OK; }
static const leat_store_spec stores[] = {{"state", ""}, {0}};
LEAT_OPERATOR(.name = "mine", .stores = stores, .init = init, .process = process, .timer = TIMER);
"""

    def build(self, source, body, timer="NULL"):
        self.job.write_file("mine.c", source.replace("BODY", body).replace("TIMER", timer))
        subprocess.run(["cc", "-shared", "-fPIC", "-I", OLD_BUILD / "source" / "include", "mine.c", "-o", "mine.so"],
                       cwd=self.job.folder, check=True)

    def start(self):
        self.begin(job(mine={"use": "./mine.so", "from": "in"}), {"in": pay(1)})

    def test_timers_without_their_callback(self):
        for source, body in ((self.KEYED, "leat_key_timer(ctx, 0, record->timestamp_ms + 60000)"),
                             (self.PLAIN, "leat_timer_set(ctx, LEAT_STREAM_TIME, 0, record->timestamp_ms + 60000, record->key)")):
            with self.subTest(body):
                self.setUp()
                self.build(source, body, "timer")
                self.start()
                self.build(source, "")
                self.refuse('node "mine": its timer callback was removed.* --accept-loss')
                self.accept()

    def test_an_ignored_failure_goes_on_once_it_is_called_handled(self):
        ignores = "leat_put(self, (leat_bytes){0}, record->value); leat_forward(ctx, 0, record)"
        self.build(self.PLAIN, ignores)
        self.start()
        self.job.produce("in", pay(2))
        self.refuse("leat_put has failed.* call leat_fail with LEAT_OK", code=1)
        self.build(self.PLAIN, ignores + '; leat_fail(ctx, LEAT_OK, "no key")')
        self.job.run()
        self.assertEqual([value["amount"] for _, value in self.rows("out0")], [1, 2])


class Retention(Case):
    def setUp(self):
        super().setUp()
        self.job.write({"application": "job", "broker": {"kind": "local", "directory": "data"}, **job()})
        self.job.create_topics("in", "--set", "retention.ms=300")
        self.begin(job(sums=SUM), {"in": pay(100)})

    def pay_later(self, amount):
        time.sleep(0.4)
        record = json.dumps(pay(amount)[0]["value"])
        return self.job.call("produce", "in", given=record).stderr

    def test_a_reset_keeps_the_only_totals(self):
        self.pay_later(1)
        self.assertIn("add --accept-loss", self.job.call("reset", "--to", "beginning", "--execute", code=1).stderr)
        self.job.run()
        self.job.call("export", "backup")
        self.assertNotIn(NO_EFFECT, self.job.call("reset", "--to", "beginning", "--execute", LOSS).stderr)
        self.assertIn(NO_EFFECT, self.job.call("reset", "--to", "beginning", "--execute", LOSS).stderr)
        self.job.run()
        self.assertEqual(self.totals(), [100, 101, 1])

    def test_what_the_target_skips_needs_no_option(self):
        self.pay_later(1)
        self.job.call("reset", "--to", "end", "--execute")

    def test_unread_records_stay_until_the_job_has_read_them(self):
        self.pay_later(1)
        self.assertRegex(self.pay_later(2), 'topic in grows beyond its retention, since the group "job".* --remove')
        self.job.run()
        self.assertEqual(self.totals(), [100, 101, 103])
        self.assertNotIn("level=warn", self.pay_later(4))
        self.assertEqual(len(self.job.consume("in")), 1)

    def test_a_removal_frees_them(self):
        self.pay_later(1)
        self.assertIn("job-sums_by-changelog", self.job.call("reset", "--remove").stdout)
        self.job.call("reset", "--remove", "--execute")
        self.assertEqual(self.job.call("topics", "list").stdout.split(), ["in", "out0"])
        self.assertFalse((self.job.folder / "state" / "job").exists())
        self.pay_later(2)
        self.job.run()
        self.assertEqual(self.totals(), [100, 2])


class LostOffsets(Case):
    def lose(self, start):
        self.begin(job({"start": start}), {})
        self.job.produce("in", pay(1))
        self.job.run()
        self.job.call("topics", "delete", "in")
        self.job.create_topics()
        self.job.produce("in", pay(2))
        self.refuse("has lost its offsets of topic in.* --accept-loss.* reset FILE --to", code=1)

    def amounts(self):
        return [value["amount"] for _, value in self.rows("out0")]

    def test_the_option_begins_at_the_start(self):
        for start, expected in ("earliest", [1, 2]), ("latest", [1]):
            with self.subTest(start):
                self.setUp()
                self.lose(start)
                self.accept()
                self.assertEqual(self.amounts(), expected)

    def test_a_reset_chooses_the_place(self):
        self.lose("latest")
        self.job.call("reset", "--to", "1h", "--execute")
        self.job.run()
        self.assertEqual(self.amounts(), [1, 2])


class TableTopics(Case):
    def test_each_table_keeps_its_rows(self):
        self.upgrade()
        joins = {"last": {}, "versions": {"params": {"history": "1h"}}, "by_key": {"by": {"right": "key.id"}}}
        operators = {name: {"use": "join_table", "from": {"left": "in", "right": f"{name}_rows"}, **keys}
                     for name, keys in joins.items()}
        sources = {f"{name}_rows": {"topic": name} for name in joins}
        self.job.write(job(**operators) | {"application": "job", "sources": sources | {"in": {"topic": "in"}}})
        self.job.create_topics()
        listed = map(json.loads, self.job.call("topics", "list", "--json").stdout.splitlines())
        kept = {topic["topic"]: "compact" if topic["cleanup_policy"] == "compact" else topic["retention_ms"] for topic in listed}
        self.assertEqual([kept[name] for name in (*joins, "in")], ["compact", -1, "compact", 7 * 86400000])


class TimeAhead(Case):
    def test_each_way_on_keeps_the_open_window(self):
        now = int(time.time() * 1000) // 60000 * 60000
        minutes = SUM | {"params": SUM["params"] | {"window": "tumbling", "size": "1m", "grace": "1d"}}
        for key, value, totals in ("sources.in.max_ahead", "0ms", [101, 20]), ("on_error", "skip", [101]):
            with self.subTest(key):
                self.setUp()
                self.begin(job(minutes=minutes), {"in": [pay(100)[0] | {"timestamp_ms": now}]})
                self.job.produce("in", [pay(20)[0] | {"timestamp_ms": now + 3000000}, pay(1)[0] | {"timestamp_ms": now}])
                self.refuse('ahead of the clock.*"max_ahead": "0ms".*"on_error"', code=1)
                self.edit(key, value)
                self.job.run("--close-windows")
                self.assertEqual(self.totals(), totals)


class OutputKeys(Case):
    def test_only_a_first_start_needs_the_partitioner(self):
        keys = [{"key": f"user{n}", "value": "1"} for n in range(20)]
        self.begin(job(), {}, partitions=4)
        self.job.produce("out0", keys, "--partitioner", "crc32")
        self.job.run()
        self.edit("application", "second")
        self.job.produce("in", keys)
        self.refuse('sink "out0" would put the keys .* write "partitioner": "crc32"')
        self.edit("sinks.out0.partitioner", "crc32")
        self.job.run()
        self.assertEqual(len({(record["key"], record["partition"]) for record in self.job.consume("out0")}), len(keys))


class GoingBack(Case):
    """The last release exports, and goes on. The corrected job leaves those later records out."""

    def go_back(self, node, first, later, partitions=2):
        sources = {name: {"topic": name} for name in first}
        old = self.job.program
        self.begin(job(table=node) | {"sources": sources}, first, partitions)
        self.job.program = old
        exported = self.table("out0")
        self.job.call("export", "backup")
        for topic, records in later.items():
            self.job.produce(topic, records)
        self.job.run()
        self.assertNotEqual(self.table("out0"), exported)
        self.upgrade()
        ends = [f"{topic}:{partition}={sum(record['partition'] == partition for record in self.job.consume(topic))}"
                for topic in first for partition in range(partitions)]
        for _ in range(2):  # The second import no longer sees how far the job had come.
            said = self.job.call("import", "backup", "--rewind", "--execute", "--sources", ",".join(ends)).stderr
            self.assertIn('sink "out0" gets each row of the export again', said)
        self.job.run()
        self.assertEqual(self.table("out0"), exported)
        count = len(self.job.consume("out0"))
        self.job.run()
        self.assertEqual(len(self.job.consume("out0")), count)
        self.job.call("verify")

    @staticmethod
    def payments(count, amount):
        return [{"key": f"k{n}", "value": {"account": f"k{n}", "shop": n % 3, "amount": amount + n}} for n in range(count)]

    def test_each_kind_of_table(self):
        columns = SUM["params"]
        nodes = [SUM, SUM | {"having": "total < 2000", "select": "total * 2 AS twice"},
                 SUM | {"params": columns | {"emit": "commit"}}, {"use": "aggregate", "from": "in"},
                 SUM | {"by": "shop", "table": True}, SUM | {"params": {"columns": ["row_number(amount, 2) AS best"]}},
                 {"use": "top_n", "from": "in", "by": "account", "params": {"order_by": "amount DESC", "limit": 2}}]
        for node in nodes:
            with self.subTest(node):
                self.setUp()
                self.go_back(node, {"in": self.payments(2500, 1)}, {"in": self.payments(2500, 7)})

    def test_a_join_of_tables(self):
        shops = [{"key": str(n), "value": {"city": "Ulm"}} for n in range(2)]
        moved = [{"key": str(n), "value": {"city": "Oslo"}} for n in range(3)]
        join = {"use": "join_tables", "from": {"left": "in", "right": "shops"}}
        self.go_back(join | {"params": {"key": "shop"}}, {"in": self.payments(9, 1), "shops": shops}, {"shops": moved}, 1)
        self.setUp()
        self.go_back(join | {"params": {"type": "outer"}}, {"in": moved[1:], "shops": shops}, {"in": shops, "shops": moved})

    def test_a_node_that_counts_updates_does_not_get_the_rows_again(self):
        self.begin(job(sums=SUM, updates={"use": "aggregate", "from": "sums", "table": False}), {"in": pay(1)})
        self.job.call("export", "backup")
        self.job.produce("in", pay(2))
        self.job.run()
        self.job.call("import", "backup", "--rewind", "--execute")
        self.job.run()
        self.assertEqual((self.totals(), [count for _, count in self.rows("out1")]), ([1, 3, 1, 3], [1, 2, 1, 2]))

    def test_a_sink_of_windows_is_named(self):
        self.begin(job(days=SUM | {"params": SUM["params"] | {"window": "tumbling", "size": "1d", "emit": "update"}}),
                   {"in": pay(1)})
        self.job.call("export", "backup")
        self.job.produce("in", pay(2))
        self.job.run()
        self.assertIn('sink "out0" cannot get the rows', self.job.call("import", "backup", "--rewind").stderr)


class Mirror(Case):
    def test_a_sample_that_fits_several_places_needs_the_offset(self):
        """The records differ only in bytes that a fingerprint does not read."""
        orders = [{"key": None, "timestamp_ms": 5000,
                   "value": {"account": "ann", "id": 100 + n, "note": "x" * 60, "amount": 1}} for n in range(20)]
        old, mirror = self.job.program, ("--broker", "local:mirror")
        self.begin(job(sums=SUM), {"in": orders[:12]})
        self.job.call("export", "new")
        self.job.program = old
        self.job.call("export", "old")
        self.upgrade()
        self.job.create_topics(*mirror)
        self.job.produce("in", orders[3:], *mirror)
        self.assertIn("--sources", self.job.call("import", "old", *mirror, code=1).stderr)
        for words in ("old", "--sources", "in:0=9"), ("new", "--rewind"):
            self.job.call("import", *words, "--execute", *mirror)
            self.job.run(*mirror)
            self.assertEqual(json.loads(self.job.consume("out0", *mirror)[-1]["value"]), {"total": 20})


if __name__ == "__main__":
    unittest.main()
