#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A table of changes to a topology file: the dry run agrees with the run, and a refused file leaves no trace.

Each change is tried with the state directory kept and lost. LEAT_EVERY=N tries only every Nth change, in one of the two ways.
"""
import collections
import json
import os
import shutil
import unittest

import harness

EVERY = int(os.environ.get("LEAT_EVERY", "1"))
KEYS = ["ann", "bob", "cy", "di"]
COUNT = {"columns": ["count(*) AS n"]}
WIDER = {"columns": ["count(*) AS n", "sum(amount) AS total"]}
HOURLY = {**COUNT, "window": "tumbling", "size": "1h", "emit": "update", "window_key": False}
LEAVES = {"broker": {"membership": "dynamic"}}  # A reset waits for static members.
PARAMETERS = "its parameters changed; restore them, or give the node a new name to start it empty"


def job(params=COUNT, name="totals", source="orders", topic="orders", table=None, regroup=None, beside=None, **keys):
    """A count of `source` into "out". `table` adds a lookup, `regroup` a repartition before the count, `beside` another node."""
    made = {"application": "shop", "sources": {source: {"topic": topic}}, "repartitions": {}, "sinks": {},
            "operators": {name: {"use": "aggregate", "from": source, "params": params, **keys}}}
    if regroup:
        made["repartitions"][regroup["name"]] = {"from": source, **regroup.get("keys", {})}
        made["operators"][name]["from"] = regroup["name"]
    made["sinks"]["results"] = {"topic": "out", "from": name}
    if table:
        made["sources"][table] = {"topic": "people"}
        beside = {"use": "join_table", "from": {"left": source, "right": table}}
    if beside:
        made["operators"]["other"] = {"from": source, **beside}
        made["sinks"]["others"] = {"topic": "side", "from": "other"}
    return made


def with_web(made, **other):
    """Adds a source that is copied to a sink, and gives the node "other" more keys."""
    made["sources"]["web"] = {"topic": "web"}
    made["sinks"]["copies"] = {"topic": "copies", "from": "web"}
    if other:
        made["operators"]["other"].update(other)
    return made


def recipe(**keys):
    return job(source="orders_in", regroup={"name": "orders", "keys": {"partitions": 2, **keys}})


COPY = job({"select": "SELECT 0 AS n FROM record"}, name="copy", use="sql")
LOSS = "--accept-loss"
SECOND = {"use": "aggregate", "params": COUNT}

# `count` is the last count of each key after one record under each file; None: it is not compared.
# `said` is a part of the log or of the refusal. With `loses`, the new file is refused until it gets --accept-loss.
Change = collections.namedtuple("Change", "what old new verdicts count said code same_shape loses",
                                defaults=(2, "", 0, False, False))


def removal(what, old, new, verdicts, count=2, said="shop-orders-changelog"):
    return Change(what, old, new, {**verdicts, None: "refused"}, count, said, loses=True)


def refused(what, old, new, said, code=2, verdicts=None, same_shape=False):
    return Change(what, old, new, verdicts or {"totals": "refused"}, 2, said, code, same_shape)


KEPT = {"totals": "kept"}
CHANGES = [
    refused("a column is renamed", job(), job({"columns": ["count(*) AS orders"]}), PARAMETERS),
    Change("a column is appended behind by", job(by="customer"), job(WIDER, by="customer"), {"totals": "extended"},
           said="new columns count from now on"),
    refused("a column is removed behind by", job(WIDER, by="customer"), job(by="customer"), PARAMETERS),
    Change("nothing", job(), job(), KEPT, same_shape=True),
    Change("a table is added", job(), job(table="users"), {**KEPT, "other": "new"}),
    Change("where is added", job(), job(where="amount > 0"), KEPT, same_shape=True),
    refused("a table is added whose name sorts first", job(), job(table="customers"),
            'its state is named after "orders"; give source "customers" a name that sorts after it',
            verdicts={"totals": "refused", "other": "new"}),
    Change("select is added", job(), job(select=["n"]), KEPT, same_shape=True),
    Change("a stateless node is added", job(), job(beside={"use": "sql", "params": {"select": "SELECT * FROM record"}}), KEPT,
           same_shape=True),
    Change("the source gets a repartition with its name", job(), recipe(), KEPT),
    Change("a column is appended", job(), job(WIDER), {"totals": "extended"}, said="the old file cannot read this state"),
    refused("a column is put in front", job(), job({"columns": WIDER["columns"][::-1]}), PARAMETERS),
    removal("the node is renamed", job(), job(name="sums"), {"sums": "new"}, 1),
    refused("the running count gets columns", job({}), job(), PARAMETERS),
    refused("the running count becomes a sum", job({}), job({"function": "sum"}), PARAMETERS),
    Change("the first stateful node is added", COPY, job(), {"totals": "new"}, 1),
    refused("the window gets another size", job(HOURLY), job({**HOURLY, "size": "2h"}), "one of these: window, size, "),
    refused("the node gets another operator", job(), job({}, use="distinct"), PARAMETERS),
    removal("a table is removed", job(table="users"), job(), KEPT),
    Change("a stateful node is added", job(), job(beside=SECOND), {**KEPT, "other": "new"}),
    removal("a stateful node is removed", job(beside=SECOND), job(), KEPT),
    refused("by is added", job(), job(by="customer"), '"by" or "table" was added', 1),
    removal("the last stateful node is removed", job(), COPY, {}, 0),
    refused("the source is renamed", job(), job(source="sales"),
            'its state is named after "orders"; give source "sales" that name'),
    refused("a repartition is put in front", job(), job(regroup={"name": "keyed"}),
            "its state is in shop-orders-changelog; undo the change, which may be upstream; or empty the outputs"),
    removal("source and node are renamed", job(), job(source="sales", name="sums"), {"sums": "new"}, 1),
    refused("by is changed", job(by="customer"), job(by="amount"), '"by" or "table" was added', 1, same_shape=True),
    refused("the source gets another topic", job(), job(topic="people"), 'which sub-topology "orders" no longer reads', 1),
    refused("by gets other partitions", job(by="customer"), job(by="customer", partitions=3),
            'has 2 partitions, but 3 are needed: "partitions" of "totals" says so. Set it to 2', 1, same_shape=True),
    refused("the repartition of the source has another count", job(), recipe(partitions=3), "has 2 partitions, but 3", 1),
    refused("the repartition of the source is taken back", recipe(), job(), "holds topic shop-orders-repartition", 1),
    refused("the partitioner is changed", recipe(), recipe(partitioner="crc32"), "keys would move away", 1, same_shape=True),
    removal("a node with by is renamed", job(by="customer"), job(by="customer", name="sums"), {"sums": "new"}, 1,
            "shop-totals_by-changelog"),
    refused("by is changed, and the node reads a new source", job(by="customer"),
            job(by="amount", beside=COPY["operators"]["copy"], **{"from": "users"})
            | {"sources": {"orders": {"topic": "orders"}, "users": {"topic": "people"}}}, '"by" or "table" was added', 1),
]


class Changes(harness.TestCase):
    def start(self, topology):
        self.job.write(topology)
        self.job.create_topics("orders", "people", "out", "side", partitions=2)
        self.job.produce("people", [{"key": key, "value": {"city": "Oslo"}, "timestamp_ms": 9} for key in KEYS])
        return self.go_on(topology)

    def feed(self):
        order = {"amount": 5, "note": "x" * 80}  # Only a long record is worth a partial.
        self.job.produce("orders", [{"key": key, "value": {"customer": key, **order}, "timestamp_ms": 1} for key in KEYS])

    def go_on(self, topology, *words):
        self.job.write(topology)
        self.feed()
        return self.job.run(*words)

    def assert_counts(self, count, topic="out"):
        values = {record["key"]: json.loads(record["value"]) for record in self.job.consume(topic)}
        self.assertEqual({key: value["n"] if isinstance(value, dict) else value for key, value in values.items()},
                         dict.fromkeys(KEYS, count))

    def try_change(self, change, lost):
        self.start(change.old)
        self.feed()
        if lost:
            shutil.rmtree(self.job.folder / "shop.state")
        self.job.write(change.new)
        report = json.loads(self.job.call("check", "--online", "--json", code=2 if change.loses else change.code).stdout)
        self.assertEqual({entry["node"]: entry["verdict"] for entry in report["changes"]}, change.verdicts)
        self.assertEqual(report["same_shape"], change.same_shape)
        if change.loses:
            self.assertIn("run once with --accept-loss", self.job.run(code=2))
        log = self.job.run(*[LOSS] * change.loses, code=change.code)
        self.assertIn(change.said, log.replace('\\"', '"'))
        if change.code != 0:
            self.assertNotRegex(log, "level=info (?!component=topics|component=runtime to discard the state)")
            self.assertIn(change.said, report["mistakes"][0])
            self.job.write(change.old)
            self.assertNotIn("level=warn", self.job.run())
        elif lost and change.what == "the node is renamed":
            self.assertIn("store=totals/", log)
        self.assert_counts(change.count)

    def test_table(self):
        for index, change in list(enumerate(CHANGES))[::EVERY]:
            for lost in (False, True) if EVERY == 1 else (index % 2 == 1,):
                with self.subTest(change.what, lost=lost), harness.Job() as self.job:
                    self.try_change(change, lost)

    def test_a_table_is_read_first_when_it_is_added_and_may_go_and_come_back(self):
        self.start(job())
        self.go_on(job(table="users"))
        self.go_on(job(), LOSS)
        self.job.write(job(table="users"))
        self.assertEqual(self.job.call("check", "--online").stdout.splitlines()[1:],
                         ["totals  kept", "other  kept", "restart: the new file waits until all old instances have stopped"])
        self.go_on(job(table="users"))
        self.assert_counts(4)
        self.assertEqual([json.loads(record["value"])["right"] for record in self.job.consume("side")], [{"city": "Oslo"}] * 8)

    def test_a_removed_node_is_judged_when_it_returns(self):
        self.start(job())
        self.go_on(COPY, LOSS)
        self.job.write(job({}))
        self.assertRegex(self.job.run(code=2),
                         f'node "totals": {PARAMETERS}.*"use" or in one of these: function, .* Nothing was processed.\n$')
        self.assertIn("is used again", self.go_on(job(), LOSS))
        self.assert_counts(2)

    def test_a_renamed_node_with_by_finds_its_state_under_the_old_name(self):
        self.start(job(by="customer"))
        self.go_on(job(by="customer", name="sums"), LOSS)
        self.go_on(COPY, LOSS)
        self.job.write(job(by="amount"))
        self.assertIn('"by" or "table" was added', self.job.run(code=1))
        self.go_on(job(by="customer"), LOSS)
        self.assert_counts(2)

    def test_a_removed_join_cannot_return_without_its_by(self):
        regrouped = job(table="users")
        regrouped["operators"]["other"]["by"] = {"right": "upper(key)"}
        self.start(regrouped)
        self.go_on(job(), LOSS)
        self.job.write(job(table="users"))  # It would get the same changelog, whose rows have keys such as "ANN".
        self.assertIn('"by" or "table" was added', self.job.run(code=1))

    def test_a_source_that_never_fed_a_join_does_not_hide_that_its_by_is_gone(self):
        for number, between in enumerate([None, job(), job(source="web", topic="web", name="visits")]):
            with self.subTest(between=number), harness.Job() as self.job:
                self.job.write(with_web(job()))
                self.job.create_topics("web", "copies", partitions=2)
                self.start(with_web(job(table="users"), by={"right": "upper(key)"}))
                if between:
                    self.go_on(with_web(between), LOSS)
                self.job.write(with_web(job(table="users"), **{"from": {"left": ["orders", "web"], "right": "users"}}))
                self.assertIn('"by" or "table" was added', self.job.run(code=1))

    def test_another_by_is_refused_when_the_only_source_is_replaced(self):
        self.start({**job(by="customer"), **LEAVES})
        self.job.write(job(source="users", topic="people", by="amount"))
        self.assertIn('"by" or "table" was added', self.job.run(code=1))
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()

    def test_a_source_may_return_to_a_node_that_lost_its_by_at_a_reset(self):
        both = {"from": ["orders", "web"]}
        self.job.write(with_web(job()))
        self.job.create_topics("web", "copies", partitions=2)
        self.start(with_web(job(by="customer", **both)))
        self.job.write(job())
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.go_on(with_web(job(**both)))  # The offsets of "web" still have the grouping.
        self.assert_counts(2)

    def test_a_node_with_by_counts_as_removed_while_its_name_is_stateless(self):
        self.start(job(by="customer"))
        self.go_on(job({"select": "SELECT 0 AS n FROM record"}, use="sql"), LOSS)
        self.go_on(job(by="customer"), LOSS)
        self.assert_counts(2)

    def test_the_by_of_a_removed_node_is_forgotten_when_its_name_is_used_again(self):
        self.job.write(job(by="customer"))
        self.job.create_topics("orders", "people", "out", partitions=2)
        self.go_on(job(by="customer", where="amount < 0"))
        self.go_on(COPY, LOSS)
        self.go_on(job(by="amount"))
        self.go_on(COPY, LOSS)
        self.job.write(job(by="customer"))
        self.assertIn('"by" or "table" was added', self.job.run(code=1))

    def test_after_a_reset_nothing_has_state(self):
        self.start(job({}, table="users"))
        self.go_on(job({}), LOSS)
        self.job.write(job())
        self.job.call("reset", "--to", "beginning", "--execute")
        self.assertIn("totals  new\n", self.job.check("--online"))
        self.assertTrue(json.loads(self.job.call("check", "--online", "--json").stdout)["same_shape"])
        self.job.run()
        self.go_on(job(table="users"), LOSS)  # The offsets of the table still have the old signature.
        self.assert_counts(3)

    def test_a_reset_reaches_a_state_whose_source_gets_a_repartition(self):
        self.start({**job(), **LEAVES})
        self.job.call("reset", "--to", "end", "--execute")
        self.job.write({**recipe(), **LEAVES})
        self.assertIn("topology reset with this file", self.job.run(code=1))
        self.job.call("reset", "--to", "end", "--execute")
        self.go_on({**recipe(), **LEAVES})
        self.assert_counts(1)

    def reset_with_a_source_that_then_goes(self, later, source="web"):
        """No claim replaces the mark that the reset leaves on `source`. Each key then has the count 2."""
        both = {**job({}, **{"from": ["orders", source]}), **LEAVES}
        both["sources"][source] = {"topic": "web"}
        self.job.write(both)
        self.job.create_topics("web", partitions=2)
        self.start(both)
        self.job.call("reset", "--to", "beginning", "--execute")
        self.go_on(later)
        self.assert_counts(2)
        return both

    def test_an_old_reset_does_not_hide_that_parameters_changed(self):
        both = self.reset_with_a_source_that_then_goes(job({}))
        self.job.write({**both, "operators": {"totals": {**both["operators"]["totals"], "params": {"function": "sum"}}}})
        self.assertRegex(self.job.run(code=2), f"{PARAMETERS}.*topology reset FILE --to beginning")
        self.go_on(both)
        self.assert_counts(3)

    def test_an_old_reset_does_not_hide_that_a_node_moved(self):
        self.reset_with_a_source_that_then_goes(job({}))
        for moved in (job({}, regroup={"name": "keyed"}), job({}, source="sales", topic="people")):
            self.job.write(moved)
            self.assertIn("shop-orders-changelog", self.job.run(code=2))

    def test_an_old_reset_does_not_empty_the_state_when_its_source_returns(self):
        both = self.reset_with_a_source_that_then_goes(job({}), source="app")
        self.job.write(both)
        self.assertIn("a name that sorts after it", self.job.run(code=2))

    def test_an_old_reset_does_not_empty_a_state_that_is_to_be_kept(self):
        both = self.reset_with_a_source_that_then_goes(job({}))
        self.go_on(both, "--continue-from", "state")
        self.assert_counts(3)

    def test_a_reset_of_one_input_empties_the_state_that_is_judged_new(self):
        self.start({**job(), **LEAVES})
        self.job.write(job(source="users", topic="people"))
        self.job.call("reset", "--to", "end", "--execute")
        self.job.write(job(table="users"))
        self.assertIn("totals  new\n", self.job.check("--online"))
        self.go_on(job(table="users"))
        self.assert_counts(1)

    def test_a_new_join_of_a_table_that_was_read_before_is_refused(self):
        copying = job()
        copying["sources"]["users"] = {"topic": "people"}
        copying["sinks"]["copies"] = {"topic": "side", "from": "users"}
        self.start(copying)
        self.job.write(job(table="users"))
        said = "its table lacks the rows of topic people that the job has read before"
        self.assertIn(f"other  refused  it is new, so {said}", self.job.check("--online", code=2))
        self.assertIn(said, self.job.run(code=2))
        self.assertIn(said, self.job.run(LOSS))
        self.assertIn("other  new\n", self.job.call("check", "--online").stdout)

    def test_a_reset_deletes_the_state_of_a_removed_node(self):
        without, both = {**job({}, name="sums"), **LEAVES}, {**job({}, name="sums", beside={"use": "aggregate"}), **LEAVES}
        for store in ("has the node", "was built without it", "is lost", "is from before it")[:4 if EVERY == 1 else 2]:
            with self.subTest(store=store), harness.Job() as self.job:
                state, early = self.job.folder / "shop.state", self.job.folder / "early"
                self.start(without)
                shutil.copytree(state, early)
                self.go_on(both)
                if store != "has the node":
                    shutil.rmtree(state)
                if store == "is from before it":
                    early.rename(state)
                self.job.write(without)
                if store == "was built without it":
                    self.job.run(LOSS)
                self.job.call("reset", "--to", "end", "--execute")
                self.job.run()
                self.job.call("verify")
                self.go_on(both)
                self.assert_counts(1, "side")
                self.job.call("verify")


if __name__ == "__main__":
    unittest.main()
