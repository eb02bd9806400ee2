#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The keys where, by, having and select of a node, through the `topology` program."""
import json
import shutil
import subprocess
import unittest

import harness
from harness import out, to

BOTH = {"left": "a", "right": "b"}
COUNT = {"use": "aggregate", "from": "a"}
PASS = {"use": "sql", "from": "a", "params": {"select": "SELECT * FROM record"}}
JOIN = {"use": "join_table", "from": BOTH}
TABLES = {"use": "join_tables", "from": BOTH}


def pair(left, right):
    return {"left": left, "right": right}


class Job(harness.TestCase):
    def call(self, *words, code=0, **options):
        done = self.job.call(*words, code=code, **options)
        return done.stdout + done.stderr if code else done.stdout

    def write(self, node, others=None, **more):
        """The node `n` between the topics a and b, and out. Each key of the file has a line of its own."""
        operators = {"n": node, **(others or {})}
        sources = ("a", "b") if '"b"' in json.dumps(operators) else ("a",)
        self.job.write({
            "application": "t", "instance": "i", "broker": {"membership": "dynamic"},
            "sources": {name: {"topic": name} for name in sources}, "operators": operators,
            "sinks": {"out": {"topic": "out", "from": "n"}}, **more})


class Timers(Job):
    """The part that computes `where` has the name of its node, by which timers are stored."""

    def start(self, **more):
        self.write({**COUNT, "where": "n > 0", "params": {"window": "tumbling", "size": "10ms"}, **more})
        self.job.create_topics()
        self.job.produce("a", [{"key": key, "value": {"n": 1}, "timestamp_ms": 1} for key in "aabc"])

    def test_a_window_goes_on_closing_after_a_result_that_fails(self):
        self.start(having="iif(count = 2, json('['), 1)", on_error="skip")
        self.job.run("--close-windows")
        self.assertEqual([record["key"] for record in self.job.consume("out")], ["b", "c"])

    def test_the_end_of_a_run_names_open_windows(self):
        self.start()
        self.assertRegex(self.job.run(), r'node "n".*--close-windows')


class MissingKeys(Job):
    def send(self, *values):
        self.job.create_topics()
        self.job.produce("a", [{"value": value, "timestamp_ms": 1} for value in values])

    def test_a_null_identity_fails_before_the_repartition(self):
        for node in ({"use": "distinct", "by": "id"}, {"use": "distinct", "by": ["n", "id"]},
                     {"use": "over", "by": "id", "params": {"columns": ["lag(n) AS before"]}},
                     {"use": "sql_keyed", "by": "id", "params": {"state": "1", "select": "SELECT n FROM record"}}):
            with self.subTest(node=node):
                self.setUp()
                self.write(node | {"from": "a"})
                self.send({"id": 1, "n": 1}, {"n": 2}, {"id": 3, "n": 3})
                self.assertRegex(self.job.run(code=1), r'topic a .*offset 1.*by: "id" is NULL')
                self.write(node | {"from": "a", "where": "id IS NOT NULL"})
                self.job.run()
                self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("out")], [1, 3])

    def test_null_stays_a_key_where_it_is_no_identity(self):
        for node in (COUNT, {"use": "distinct", "from": "a", "params": {"field": "n"}}):
            self.setUp()
            self.write(node | {"by": "id"})
            self.send({"n": 1}, {"n": 2})
            self.job.run()
            self.assertEqual([record["key"] for record in self.job.consume("out")], ["null", "null"])

    def test_a_join_fails_a_record_without_a_key_unless_by_gives_that(self):
        for by, code in (({"right": "key"}, 1), ({"left": "id"}, 0)):
            self.setUp()
            self.write(JOIN | {"by": by})
            self.send({"n": 1})
            self.assertEqual("the key is null" in self.job.run(code=code), code == 1)

    def test_where_is_advised_for_a_record_that_waits_only_upstream(self):
        before = {"use": "distinct", "from": "a", "by": "n", "order": "1s"}
        node = {"use": "distinct", "from": "before", "by": "id"}
        self.write(node, {"before": before})
        self.send({"n": 1})
        self.assertIn('leave such records out with "where"', self.job.run("--close-windows", code=1))
        self.write(node | {"where": "id IS NOT NULL"}, {"before": before})
        self.job.run("--close-windows")

    def test_where_is_not_advised_for_a_result_of_a_timer_that_waits_at_the_join(self):
        totals = COUNT | {"params": {"window": "tumbling", "size": "10ms"}}
        join = {"use": "join_streams", "from": pair("totals", "totals"), "params": {"after": "1s"}, "order": "1s"}
        self.write(join, {"totals": totals})
        self.job.create_topics(partitions=1)
        self.job.produce("a", [{"key": "", "value": {}, "timestamp_ms": 1}])
        self.assertIn('this one has passed "where" already', self.job.run("--close-windows", code=1))


class Results(Job):
    def case(self, node, *steps, others=None, **more):
        self.write(node, others, **more)
        self.job.test(steps, "--restart-between")

    def test_all_four_in_order_on_any_operator(self):
        self.case({"use": "distinct", "from": "a", "where": "n > 0", "by": "shop.id", "having": "n < 9",
                   "select": ["key AS shop -- the new key", "n * 2 AS twice"]},
                  to("a", None, {"shop": {"id": 7}, "n": 0}),
                  to("a", None, {"shop": {"id": 7}, "n": 1}), out("7", {"shop": "7", "twice": 2}),
                  to("a", None, {"shop": {"id": 7}, "n": 2}),
                  to("a", None, {"shop": {"id": 8}, "n": 9}), to("a", None, {"shop": {"id": 8}, "n": 1}))

    def test_carry_replaces_the_value_after_by(self):
        self.case(PASS | {"where": "x > 0", "by": "k", "carry": ["x + 1 AS y", "record.key AS was"]},
                  to("a", "old", {"k": "new", "x": 0}), to("a", "old", {"k": "new", "x": 1}), out("new", {"y": 2, "was": "old"}))
        for node, message in ((PASS | {"carry": "x"}, "one input that is a stream"),
                              (COUNT | {"by": "k", "table": True, "carry": "x"}, "one input that is a stream"),
                              (PASS | {"by": "k", "carry": "x AS key"}, "it gives only the value"),
                              (COUNT | {"by": "k", "carry": "x", "params": {"columns": ["sum(y) AS s"]}}, '"y"')):
            self.write(node)
            self.assertIn(message, self.job.check(code=2))

    def test_null_is_one_group(self):
        self.case({**COUNT, "by": "shop", "table": False}, to("a", "k", {}), out("null", "1"),
                  to("a", "j", {"shop": None}), out("null", "2"), to("a", "k", None), out("null", "3"))

    def test_an_item_that_is_always_null_warns(self):
        self.write({**COUNT, "by": ["shop", "TRY_CAST(day AS DATE)"]})
        self.call("topics", "create")
        self.call("produce", "a", given='{"shop":null,"day":"01.01.2001"}\n{"shop":1,"day":"02.01.2001"}\n')
        (warning,) = (line for line in self.job.run().splitlines() if "NULL for every record" in line)
        self.assertRegex(warning, r"TRY_CAST\(day AS DATE\)")

    def test_a_list_is_compact_and_escaped_in_one_way(self):
        key = '["é/\\"\\n\\u0001",7,null,{"x":["A"]}]'
        self.case({**COUNT, "by": ["s", "n + 1", "absent", "o"]},
                  to("a", None, '{"s":"é/\\"\\n\\u0001","n":6,"o":{"x":["A"]}}'), out(key, "1"),
                  to("a", None, '{"s": "\\u00e9\\/\\u0022\\u000a\\u0001", "n": 6, "o": { "x": [ "\\u0041" ] }}'), out(key, "2"))

    def test_a_list_of_one_is_its_item_and_key_only_regroups(self):
        self.case({**PASS, "by": ["s"]}, to("a", "k", {"s": "x"}), out("x", {"s": "x"}))
        self.case({**PASS, "by": "key"}, to("a", "k", "no JSON"), out("k", "no JSON"), to("a", None, "x"), out(None, "x"))

    def test_null_matches_nothing_in_a_join(self):
        half, whole = {"x": 1}, {"x": 1, "y": 2}
        self.case({"use": "join_streams", "from": BOTH, "by": {"left": ["x", "y"], "right": ["x", "y"]},
                   "params": {"before": "1s", "after": "1s"}},
                  to("a", "k", half), to("b", "k", half), to("a", "p", whole), to("b", "q", whole),
                  out("[1,2]", pair(whole, whole)))
        self.case({**JOIN, "by": {"left": "id"}, "params": {"type": "left"}},
                  to("b", "null", half), to("a", "null", {}), out(None, pair({}, None)))

    def test_a_tombstone_passes_having_and_select(self):
        self.case({**PASS, "having": "n > 1", "select": "n AS m"}, to("a", "k", None), out("k", None), to("a", "k", {"n": 1}),
                  to("a", "k", {"n": 2}), out("k", {"m": 2}))

    def test_where_judges_a_tombstone_of_a_stream(self):
        self.case({**PASS, "where": "n > 1"}, to("a", "k", None))

    def test_only_the_first_output_is_shaped(self):
        self.case({**PASS, "params": {"select": "SELECT * FROM record WHERE n > 1"}, "select": "n AS m"},
                  to("a", "k", {"n": 2}), out("k", {"m": 2}), to("a", "k", {"n": 1}), out("k", {"n": 1}, "rest"),
                  sinks={"out": {"topic": "out", "from": "n.out"}, "rest": {"topic": "rest", "from": "n.rest"}})

    def test_a_row_that_fails_where_is_deleted(self):
        row = {"open": True}
        self.case({**JOIN, "where": {"right": "open"}, "by": {"left": "id", "right": "key.id"}},
                  to("b", '{"id":7}', row), to("a", None, {"id": 7}), out("7", pair({"id": 7}, row)),
                  to("b", '{"id":7}', {"open": False}), to("a", None, {"id": 7}),
                  to("b", '{"id":7}', row), to("b", '{"id":7}', None), to("a", None, {"id": 7}))

    def test_a_result_that_fails_having_is_deleted(self):
        self.case({**TABLES, "where": {"left": "n > 0"}, "having": "left.n < right.n", "select": "left.n"},
                  to("b", "k", {"n": 5}), to("a", "k", {"n": 1}), out("k", {"n": 1}), to("a", "k", {"n": 6}), out("k", None),
                  to("a", "k", {"n": 2}), out("k", {"n": 2}), to("a", "k", {"n": 0}), out("k", None))

    def test_select_may_assign_time(self):
        self.case({**COUNT, "from": "dated", "params": {"window": "tumbling", "size": "10ms"}},
                  to("a", "k", {"at": 11}, 500), to("a", "k", {"at": 12}, 600), to("a", "k", {"at": 20}, 700),
                  out("k", {"window_start": 10, "window_end": 20, "count": 2}),
                  others={"dated": {**PASS, "select": "at AS timestamp"}})

    def test_a_failure_is_that_of_the_node(self):
        headers = [{"name": "leat.error.node", "value": "n"}, {"name": "leat.error.operator", "value": "distinct"}]
        self.case({"use": "distinct", "from": "a", "where": "n > 0", "select": "unhex AS m, zeroblob(n) AS b",
                   "on_error": "dead_letter"},
                  to("a", "k", "{torn"), out("k", "{torn", "bad", headers=headers),
                  to("a", "k", {"n": 1}), out("k", {"n": 1}, "bad", headers=headers), dead_letter="bad")


class Mistakes(Job):
    def refused(self, node, key, *texts, command="check"):
        self.write(node)
        message = self.call(command, code=2)
        lines = (self.job.folder / self.job.file).read_text().splitlines()
        line = max(i for i, text in enumerate(lines, 1) if f'"{key.split(".")[-1]}":' in text)
        for text in (f"job.json:{line}: $.operators.n.{key}: ", *texts):
            self.assertIn(text, message)
        self.assertNotIn("clause", message)

    def test_an_expression_is_reported_with_its_line(self):
        self.refused({**COUNT, "where": "n > > 1"}, "where", "syntax error")
        self.refused({**COUNT, "by": ["a", "lowr(b)"]}, "by", "lowr", "is lower", command="run")
        self.refused({**PASS, "select": "n + 1"}, "select", "AS")
        self.refused({**JOIN, "where": {"right": 'status = "in progress"'}}, "where.right", "in progress")

    def test_so_is_one_in_a_parameter(self):
        self.refused({**COUNT, "having": "value >"}, "having")
        self.refused({**COUNT, "params": {"columns": ["sum(x) FILTER (WHERE lowr(x)) AS n"]}}, "params.columns", "lowr")
        self.refused({**PASS, "params": {"select": "SELECT i.sku FROM record, json_each(items) i"}}, "params.select", "sku")

    def test_aggregate_functions(self):
        for key in ("where", "by", "having", "select"):
            self.refused({**PASS, key: "count(*) AS n" if key == "select" else "count(*)"}, key, "aggregate")

    def test_all_are_reported_at_once(self):
        self.write({**PASS, "where": "(", "having": ")", "retries": -1})
        self.assertIn("3 errors", self.call("check", code=2))

    def test_a_table_keeps_its_tombstones_meaningful(self):
        self.refused({**JOIN, "by": {"right": "id"}}, "by.right", "only its key")
        self.refused({**TABLES, "by": {"left": ["key.a", "b"]}}, "by.left", '"b" reads more than the key')
        self.refused({**TABLES, "select": "left.id AS key"}, "select", "table")
        self.refused({**COUNT, "select": "value AS key"}, "select", "table")

    def test_the_form_fits_the_operator(self):
        self.refused({**JOIN, "from": "a", "by": "id"}, "by", "several")
        self.refused({**COUNT, "from": {"in": "a"}, "by": {"in": "id"}}, "by.in", "one input")
        self.refused({"use": "split", "from": "a", "table": True}, "table", 'no parameter "table"')

    def test_parts_have_no_names_of_their_own(self):
        self.write({**COUNT, "from": ["a", "n"], "by": "id", "select": "value AS m"})
        self.assertIn("expected no cycle, found n -> n\n", self.call("check", code=2))
        self.write({**COUNT, "by": "id"}, sinks={"out": {"topic": "out", "from": "n_by"}})
        self.assertIn('found "n_by"', self.call("check", code=2))


class RefusedResults(Job):
    NODE = {**COUNT, "table": True, "by": "zone", "on_error": "skip", "params": {"columns": ["count(*) AS n"]},
            "select": "iif(n = 2, x'00', n) AS n"}
    ROWS = (("p", {"zone": "z"}), ("q", {"zone": "z"}), ("r", {"zone": "z"}), ("p", None), ("q", None), ("r", None))

    def test_a_group_keeps_the_change_in_a_run(self):
        self.write(self.NODE)
        self.call("topics", "create")
        for rows in (self.ROWS[:2], self.ROWS[2:]):
            self.call("produce", "a", "--format", "json", given="".join(
                json.dumps({"key": key, "value": row and json.dumps(row)}) + "\n" for key, row in rows))
            self.job.run()
        lines = self.call("consume", "out", "--until-end", "--format", "json").splitlines()
        self.assertEqual([json.loads(line)["value"] for line in lines], ['{"n":1}', '{"n":3}', '{"n":1}', None])
        self.call("verify")


class Shown(Job):
    def test_check_lists_the_warnings_of_a_node(self):
        self.write({**COUNT, "use": "sql_keyed", "params": {"state": "1", "until": "state", "end": "SELECT x FROM record"}})
        (warning,) = json.loads(self.call("check", "--json"))["warnings"]
        self.assertRegex(warning, '^node "n": .*always NULL')

    def test_describe_shows_a_node_once_with_its_parts(self):
        self.write({**JOIN, "where": {"left": "paid"}, "by": {"left": ["x", "y"]}, "select": "left.id"})
        self.assertIn("4 nodes, 2 sub-topologies", self.call("check"))
        text = self.call("describe")
        self.assertEqual(text.count("  operator "), 1)
        self.assertIn('    where      left: "paid"\n    by         left: "x", "y"\n'
                      '    repartition left: n_left, topic t-n_left-repartition\n    select     "left.id"\n', text)
        self.assertIn("t-n_left-repartition: as many partitions as the inputs of its node without by", text)
        nodes = [node for part in json.loads(self.call("describe", "--json"))["sub_topologies"] for node in part["nodes"]]
        self.assertEqual([node["name"] for node in nodes], ["n", "out"])
        self.assertEqual([part["kind"] for part in nodes[0]["parts"]], ["where", "by", "repartition", "select"])


class OnBroker(Job):
    def create(self, **partitions):
        for topic, count in {"out": 1, **partitions}.items():
            self.call("topics", "create", topic, "--partitions", str(count))

    def send(self, topic, *records):
        """Records are (key, value), or (key, value, timestamp)."""
        lines = [{"key": key, "value": None if value is None else json.dumps(value), "timestamp_ms": at[0] if at else 1}
                 for key, value, *at in records]
        self.call("produce", topic, "--format", "json", given="".join(json.dumps(line) + "\n" for line in lines))

    def results(self, *options):
        lines = self.call("consume", "out", *(options or ["--until-end"]), "--format", "json").splitlines()
        return [(record["key"], record["value"] and json.loads(record["value"])) for record in map(json.loads, lines)]


class Partitions(OnBroker):
    def counts(self):
        self.job.run()
        topics = map(json.loads, self.call("topics", "list", "--json").splitlines())
        return {topic["topic"].split("-")[1]: topic["partitions"] for topic in topics if topic["topic"].endswith("-repartition")}

    def test_as_the_node_says(self):
        self.write({**JOIN, "by": {"left": "id", "right": "key"}, "partitions": 3})
        self.create(a=1, b=2)
        self.assertEqual(self.counts(), {"n_left": 3, "n_right": 3})

    def test_as_the_largest_source_above_any_input(self):
        self.write({**JOIN, "by": {"left": "id", "right": "key"}})
        self.create(a=1, b=2)
        self.assertEqual(self.counts(), {"n_left": 2, "n_right": 2})

    def test_as_the_inputs_without_by_even_if_these_are_regrouped_above(self):
        self.write({**JOIN, "from": {"left": "once", "right": "b"}, "by": {"right": "key"}},
                   {"pass": PASS, "once": {"use": "distinct", "from": "pass", "by": "id", "partitions": 2}})
        self.create(a=1, b=3)
        self.assertEqual(self.counts(), {"once_by": 2, "n_right": 2})


class State(OnBroker):
    def test_state_verify_and_reset_know_the_node_by_its_name(self):
        self.write({**COUNT, "where": "n > 0", "by": "shop"})
        self.create(a=2)
        self.send("a", *((f"sale{n}", {"shop": f"s{n % 2}", "n": n}) for n in range(6)))
        self.job.run()
        self.assertEqual(sorted(self.call("state", "scan", "n/state").splitlines()), ["s0\t2", "s1\t3"])
        self.call("verify")
        self.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.call("state", "get", "n/state", "s1"), "s1\t3\n")

    def ran(self, node, others=None, **more):
        self.write(node, others, **more)
        self.create(a=2, b=2)
        self.send("a", ("k", {"shop": "s"}))
        self.send("b", ("k", {"shop": "s"}))
        self.job.run()

    def stops(self, node, others=None):
        self.write(node, others)
        self.assertRegex(self.call("run", "--until-end", code=1),
                         'node "n" has state in .*"by" or "table" was added, removed or changed.*new name')

    def test_adding_by_stops_the_run_until_it_is_undone(self):
        self.ran(COUNT)
        self.send("a", ("k", {"shop": "s"}))
        self.stops({**COUNT, "by": "shop"})
        shutil.rmtree(self.job.folder / "t.state")
        self.stops({**COUNT, "from": "pass"}, {"pass": {**PASS, "by": "shop"}})
        self.write({**COUNT, "where": "shop IS NOT NULL", "select": "value AS value"})
        self.job.run()
        self.assertEqual(self.results(), [("k", 1), ("k", 2)])

    def test_removing_by_stops_the_run_until_a_reset(self):
        self.ran({**COUNT, "by": "shop"})
        self.stops(COUNT)
        self.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.job.run()
        self.stops({**COUNT, "by": "shop"})
        self.assertEqual(self.results(), [("s", 1), ("k", 1)])

    def test_another_expression_stops_the_run_but_white_space_does_not(self):
        by = ["shop||' a'", "NOT x"]
        self.ran({**COUNT, "by": by})
        for other in ("shop", by[::-1], ["shop||'a'", "NOT x"], ["shop||' a'", "NOTx"]):
            self.stops({**COUNT, "by": other})
        self.write({**COUNT, "by": [" shop\n|| ' a' -- it's the shop", "NOT/* */\tx "]})
        self.send("a", ("k", {"shop": "s"}))
        self.job.run()
        self.assertEqual(self.results(), [('["s a",null]', 1), ('["s a",null]', 2)])

    def test_another_expression_on_a_table_stops_the_run_but_white_space_does_not(self):
        rows = {**COUNT, "table": True}
        self.ran({**rows, "by": "upper(shop)"})
        self.write({**rows, "by": ["upper( shop )"]})
        self.send("a", ("j", {"shop": "s"}))
        self.job.run()
        self.assertEqual(self.results(), [("S", 1), ("S", 2)])
        self.stops({**rows, "by": "lower(shop)"})

    def test_another_expression_on_a_join_stops_the_run(self):
        self.ran({**JOIN, "by": {"left": "shop", "right": "key"}})
        self.stops({**JOIN, "by": {"left": "shop", "right": "upper(key)"}})

    def test_another_expression_above_stops_a_node_that_is_grouped_by_its_key(self):
        node = {**COUNT, "from": "pass", "by": "upper(key)"}
        self.ran(node, {"pass": {**PASS, "by": "shop"}})
        self.stops(node, {"pass": {**PASS, "by": "town"}})

    def test_another_expression_above_does_not_stop_a_node_with_a_key_of_its_own(self):
        node = {**COUNT, "from": "pass", "by": "shop"}
        self.ran(node, {"pass": {**PASS, "by": "shop"}})
        self.write(node, {"pass": {**PASS, "by": "town"}})
        self.job.run()

    def test_the_long_form_does_not_become_the_short_one_in_silence(self):
        self.ran({**COUNT, "from": "shops"}, repartitions={"shops": {"from": "a"}})
        self.stops({**COUNT, "by": "key"})

    def test_by_on_another_input_stops_the_run(self):
        self.ran({**JOIN, "by": {"left": "key"}})
        self.stops({**JOIN, "by": {"left": "key", "right": "key"}})

    def test_adding_and_removing_table_stops_the_run(self):
        rows = {**COUNT, "by": "shop", "params": {"columns": ["count(*) AS n"]}}
        self.ran(rows)
        self.stops({**rows, "table": True})
        self.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.stops(rows)

    def test_a_node_without_state_may_get_by(self):
        self.ran({**COUNT, "where": "0"}, {"other": COUNT})
        self.write({**COUNT, "by": "shop"}, {"other": COUNT, "new": {**COUNT, "by": "shop"}})
        self.send("a", ("k", {"shop": "s"}))
        self.job.run()
        self.job.run()
        self.assertEqual(self.results(), [("s", 1)])

    def test_the_key_guard_names_by(self):
        self.write(COUNT)
        self.create(a=2)
        lines = "".join(f'{{"key":"{key}","value":"","partition":{partition}}}\n' for key in "jk" for partition in (0, 1))
        self.call("produce", "a", "--format", "json", given=lines)
        self.assertIn('with "by"', self.call("run", "--until-end", code=1))


class RegroupedTable(OnBroker):
    def start(self, partitions):
        """A first run, after which the table is no longer read first."""
        self.write({**JOIN, "by": {"right": "key.id"}, "params": {"type": "left"}, "select": "left AS at, right AS row"})
        self.create(a=1, b=partitions)
        self.send("a", ("1", 5, 5))
        self.send("b", ('{"id":1}', 10, 10))
        self.job.run()
        self.assertEqual(self.results(), [("1", {"at": 5, "row": 10})])

    def test_a_backlog_joins_the_row_of_its_time(self):
        self.start(1)
        self.send("b", *(('{"id":1}', ms, ms) for ms in (20, 30, 40)))
        self.send("a", *(("1", ms, ms) for ms in (19, 20, 35, 41)))
        self.job.run()
        self.assertEqual([value["row"] for _, value in self.results()[1:]], [10, 20, 30, 40])

    def test_more_rows_than_the_buffer_holds(self):
        self.start(3)
        self.send("b", *((f'{{"id":{n}}}', n, 100 + n) for n in range(12000)), ('{"id":"last"}', 7, 20))
        self.send("a", ("last", 20, 20), ("11999", 0, 99999))
        self.job.run()
        self.assertEqual([value["row"] for _, value in self.results()[1:]], [7, 11999])

    def test_a_live_record_finds_the_row_that_was_produced_before_it(self):
        self.start(2)
        with self.job.start("run", "--set", "commit.interval=500ms", stderr=subprocess.DEVNULL) as run:
            try:
                self.send("a", ("1", 11, 11))
                self.results("--count", "2")  # The table is idle now.
                self.send("b", ('{"id":2}', 20, 20))
                self.send("a", ("2", 21, 21))
                self.assertEqual(self.results("--count", "3")[2], ("2", {"at": 21, "row": 20}))
            finally:
                run.terminate()

    def test_a_table_that_cannot_be_waited_for_is_refused(self):
        self.write({**JOIN, "from": {"left": "a", "right": "a"}, "by": {"right": "key"}})
        self.assertIn("cannot wait", self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
