#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A source on another cluster, with two embedded brokers. tests/kafka/two_clusters.py has the kills and outages."""
import contextlib
import json
import signal
import sqlite3
import subprocess
import unittest

import harness

STAND_IN = "t-shop-orders-offsets"
COUNT = {"n": {"use": "aggregate", "from": "in", "params": {"function": "count"}}}


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.shop = self.enterContext(harness.Job({"application": "shop", "sources": {"in": {"topic": "orders"}}}))
        self.directory = str(self.shop.folder / "shop.data")

    def write(self, source=None, **more):
        self.job.write({"application": "t", "instance": "a", "clusters": {"shop": {"directory": self.directory}},
                        "sources": {"in": {"topic": "orders", "cluster": "shop", **(source or {})}},
                        "sinks": {"out": {"topic": "orders", "from": "n" if "operators" in more else "in"}}, **more})

    def create(self, source=None, **more):
        self.write(source, **more)
        self.shop.create_topics()
        self.job.create_topics()

    def send(self, *values, **fields):
        self.shop.produce("orders", [{"key": "k", "value": value, **fields} for value in values])

    def recreate(self, *values):
        self.shop.call("topics", "delete", "orders")
        self.shop.create_topics()
        self.send(*values)

    def values(self, *words):
        return [record["value"] for record in self.job.consume("orders", *words)]


class Commands(Case):
    def test_a_count_goes_on_and_writes_only_at_home(self):
        self.create(operators=COUNT, state={"standby": "all"})
        self.send("a", "b")
        self.job.check("--online")
        self.job.run()
        self.send("c")
        stored = (self.shop.folder / "shop.data/data.mdb").read_bytes()
        self.assertRegex(self.job.call("lag").stdout, r"in +0 +2 +3 +1")
        self.job.run()
        self.job.call("verify")
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.values(), list("123123"))
        self.assertEqual(self.values("--cluster", "shop"), list("abc"))
        self.assertEqual(self.job.consume(STAND_IN), [])
        self.assertTrue(stored == (self.shop.folder / "shop.data/data.mdb").read_bytes())

    def test_commands_that_write_do_not_open_the_cluster(self):
        self.write(sinks={"out": {"topic": "out", "from": "in"}})
        self.job.create_topics()
        self.assertIn("to which Leat never writes", self.job.call("produce", "orders", given="a\n", code=1).stderr)
        self.assertIn("add --cluster shop", self.job.call("consume", "orders", code=1).stderr)
        self.assertIn('cluster "shop": ', self.job.run(code=1))
        self.assertFalse((self.shop.folder / "shop.data").exists())

    def test_try_and_cases_see_the_bare_name_in_sql(self):
        operators = {"n": {"use": "sql", "from": "in", "params": {"select": "SELECT topic AS value FROM record"}}}
        self.write(operators=operators)
        self.shop.create_topics()
        self.send("{}")
        self.assertIn('"value":"orders"', self.job.call("try").stdout)
        self.assertFalse((self.job.folder / "t.data").exists())
        self.job.test([step for name in ("orders", "shop/orders")
                       for step in (harness.to(name, "k", "{}"), harness.out("k", "orders", "orders"))])
        self.write(operators=operators, clusters={"shop": {"kind": "kafka", "properties": {"sasl.password": {"env": "UNSET"}}}})
        sample = self.job.write_file("sample.jsonl", "{}\n")
        self.assertIn('"value":"orders"', self.job.call("try", "--input", f"orders={sample}").stdout)

    def test_describe_shows_the_stand_in_and_no_secret(self):
        properties = {"bootstrap.servers": "127.0.0.1:1", "sasl.password": "hidden-word"}
        self.write(clusters={"shop": {"kind": "kafka", "properties": properties, "token_command": "login hidden-argument"}})
        text = self.job.call("describe").stdout
        self.assertIn(STAND_IN, text)
        self.assertRegex(text, r'clusters.shop.properties."sasl.password".*\(secret\)')
        self.assertNotIn("hidden", text)

    def test_errors_of_the_file(self):
        def kafka(properties):
            return {"clusters": {"shop": {"kind": "kafka", "properties": properties}}}

        for change, message in (
                ({"source": {"cluster": "shp"}}, '$.sources.in.cluster: expected "shop", found "shp"'),
                ({"sources": {"in": {"pattern": "o.*", "cluster": "shop"}}}, 'a source with "cluster" needs "topic" or "topics"'),
                ({"source": {"topic": "x" * 240}}, "shorten the name"),
                ({"dead_letter": STAND_IN}, "free for the offsets"),
                ({"clusters": {"shop": {}}}, "found neither"),
                (kafka({"bootstrap.servers": "shop.invalid:1"}), "--set 'clusters.shop.properties."),
                (kafka({"bootstrap.servers": "127.0.0.1:1", "isolation.level": "x"}), "decides exactly-once")):
            with self.subTest(message):
                self.write(**change)
                self.assertIn(message, self.job.check(code=2))

    def test_a_dead_letter_names_the_cluster(self):
        self.create({"timestamp": "at"}, on_error="dead_letter", dead_letter="failed")
        self.send("{}")
        self.job.run()
        self.assertIn('"shop/orders"', json.dumps(self.job.consume("failed")[0]["headers"]))

    def test_sink_plugins_read_it_directly(self):
        self.create(sinks={
            "db": {"from": "in", "use": "sqlite", "params": {"file": "db", "write": "INSERT INTO t VALUES (:topic, :value.n)"}},
            "lake": {"from": "in", "use": "files", "params": {"folder": "lake"}}})
        (self.job.folder / "lake").mkdir()
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "db")))
        database.execute("CREATE TABLE t (topic TEXT, n INTEGER)")
        for number in (1, 2):
            self.send({"n": number})
            self.job.run()
        self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [("orders", 1), ("orders", 2)])
        self.assertEqual(len(list(self.job.folder.glob("lake/**/shop.orders-0-*"))), 2)
        self.recreate({"n": 3}, {"n": 4}, {"n": 5})
        self.assertRegex(self.job.run(code=1), 'sink "db": topic shop/orders was recreated.* reset --sink db.* stand-in')
        self.job.call("topics", "delete", STAND_IN)
        self.job.run(code=1)  # The database still has its own position.
        database.executescript("UPDATE leat_position SET next_offset = 0, last_hash = 0")
        self.job.run()
        self.assertEqual([n for n, in database.execute("SELECT n FROM t")], [1, 2, 3, 4, 5])


class Changes(Case):
    def begin(self, source=None, **more):
        self.create(source, **more)
        self.send("a", "b")
        self.job.run()

    def test_a_longer_new_topic_stops_the_job_until_a_reset(self):
        self.begin()
        self.job.run()  # A run that reads nothing must keep the fingerprint.
        self.recreate("x", "y", "z")
        self.assertIn("topic shop/orders was recreated", self.job.check("--online", code=1))
        self.assertIn('cluster "shop" is not the one that the offsets belong to; nothing was processed', self.job.run(code=1))
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.values(), list("abxyz"))

    def test_a_shorter_new_topic_follows_on_offset_lost(self):
        self.begin()
        self.recreate("x")
        self.assertIn("was recreated", self.job.run(code=1))
        self.job.run("--set", "sources.in.on_offset_lost=earliest")
        self.assertEqual(self.values(), list("abx"))

    def test_a_new_topic_follows_on_offset_lost_wherever_the_job_began(self):
        for number, (start, reset) in enumerate((("latest", ()), ("earliest", ("--to", "end")))):
            with self.subTest(start):
                self.write({"start": start}, application=f"t{number}", broker={"directory": f"data{number}"})
                self.shop.call("topics", "delete", "orders", code=None)
                self.shop.create_topics()
                self.job.create_topics()
                self.send("a", "b")
                self.job.call(*(("reset", *reset, "--execute") if reset else ("run", "--until-end")))
                self.recreate("x", "y", "z")
                self.assertIn("topic shop/orders was recreated", self.job.run(code=1))
                self.job.run("--set", "sources.in.on_offset_lost=earliest")
                self.job.run()
                self.assertEqual(self.values(), list("xyz"))

    def test_latest_passes_a_new_topic_of_the_same_length(self):
        self.begin({"on_offset_lost": "latest"}, operators=COUNT)
        self.recreate("x", "y")
        self.assertIn("was recreated", self.job.run())
        self.send("z")
        self.assertNotIn("was recreated", self.job.run())
        self.assertEqual(self.values(), list("123"))

    def test_a_copy_with_the_same_records_is_the_same_log(self):
        self.create()
        self.send("a", "b", timestamp_ms=4000000000000)
        self.job.run()
        self.shop.call("topics", "delete", "orders")
        self.shop.create_topics()
        self.send("a", "b", "c", timestamp_ms=4000000000000)
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual(self.values(), list("abc"))

    def test_a_topic_that_is_replaced_in_a_run_follows_on_offset_lost(self):
        self.begin({"on_offset_lost": "earliest"}, operators=COUNT)
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.send("c")
        harness.wait_until(lambda: len(self.values()) == 3, self.values)
        self.job.suspend(run)
        self.recreate(*"wxyz")
        run.send_signal(signal.SIGCONT)
        self.assertTrue(any("was recreated" in line for line in run.stderr))
        run.terminate()
        run.communicate(timeout=harness.HANG_SECONDS)
        self.job.run()
        self.assertEqual(self.values(), list("1234567"))

    def test_a_topic_of_the_own_broker_that_is_replaced_in_a_run_stops_it(self):
        self.job.write({"application": "t", "sources": {"in": {"topic": "own", "start": "latest"}},
                        "sinks": {"out": {"topic": "orders", "from": "in"}}})
        self.job.create_topics()
        self.job.run()
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.job.produce("own", [{"value": "a"}])
        harness.wait_until(self.values, self.values)
        self.job.suspend(run)
        self.job.call("topics", "delete", "own")
        self.job.create_topics()
        self.job.produce("own", [{"value": value} for value in "xyz"])
        run.send_signal(signal.SIGCONT)
        self.assertRegex(run.communicate(timeout=harness.HANG_SECONDS)[1], 'topic own partition 0 is gone.*"on_offset_lost"')
        self.assertEqual((run.returncode, self.values()), (1, ["a"]))
        self.job.run("--set", "sources.in.on_offset_lost=earliest", "--set", "sources.in.start=earliest")
        self.assertEqual(self.values(), list("axyz"))

    def test_a_database_sink_follows_on_offset_lost(self):
        self.create({"on_offset_lost": "earliest"}, sinks={
            "db": {"from": "in", "use": "sqlite", "params": {"file": "db", "write": "INSERT INTO t VALUES (:value.n)"}}})
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "db")))
        database.execute("CREATE TABLE t (n INTEGER)")
        self.send({"n": 1}, {"n": 2})
        self.job.run()
        self.recreate({"n": 3}, {"n": 4}, {"n": 5})
        self.assertIn("was recreated", self.job.run())
        self.job.run()
        self.assertEqual([n for n, in database.execute("SELECT n FROM t")], [1, 2, 3, 4, 5])

    def test_growth_stops_a_run_and_the_named_command_lets_it_go_on(self):
        self.create()
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.assertTrue(any("running ms=" in line for line in run.stderr))
        self.shop.call("topics", "grow", "orders", "--partitions", 3)
        self.send("a", partition=2)
        command = f"topics job.json grow {STAND_IN} --partitions 3"
        message = f"topic shop/orders has grown from 1 to 3 partitions; give {STAND_IN} 3 too: topology {command}"
        self.assertIn(message, run.communicate(timeout=harness.HANG_SECONDS)[1])
        self.assertIn(message, self.job.run(code=1))
        self.job.execute(*command.split())
        self.job.run()
        self.assertEqual(self.values(), ["a"])

    def test_the_rule_for_state_comes_first(self):
        self.begin(operators=COUNT)
        self.shop.call("topics", "grow", "orders", "--partitions", 3)
        self.assertIn('"in_in": {"topic": "orders", "cluster": "shop",', self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
