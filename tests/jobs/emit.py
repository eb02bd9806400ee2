#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With "emit": "commit", a key gives at most one result in a transaction, and final rows and dead letters stay the same."""
import base64
import json
import random
import re
import tarfile
import unittest

import harness

# Only the number of records ends such a transaction.
LONG = {"interval": "10m", "min_interval": "10m"}
# Such a transaction takes all waiting input, however slow the machine is.
UNTIL_IDLE = {"commit": {"interval": "10m", "min_interval": "0ms"}, "broker": {"transaction_timeout": "20m"}}
COLUMNS = ["count(*) AS n", "sum(x) AS total", "min(x) AS low", "stddev(x) AS spread", "count(DISTINCT u) AS users",
           "count(DISTINCT u) FILTER (WHERE x > 4) AS large", "count(DISTINCT x) AS xs", "sum(DISTINCT x) AS once",
           "count(DISTINCT (u, x)) AS pairs", "last(u) AS newest", "max_by(u, x) AS best"]
# These are merged whatever `on_error` is.
WITHOUT_SUMS = [column for column in COLUMNS if not column.startswith(("sum", "stddev"))]
FICKLE = str(harness.BUILD / "tests" / "engine_operators" / "fickle.so")
LARGEST = 10**29 - 1


def aggregate(*columns, source="in", params=None, **keys):
    return {"use": "aggregate", "from": source, **keys,
            "params": {"emit": "commit", **({"columns": columns} if columns else {}), **(params or {})}}


def records(*pairs, start=1):
    return [{"key": key, "value": {"x": x} if isinstance(x, int) else x, "timestamp_ms": start + number}
            for number, (key, x) in enumerate(pairs)]


def random_records(count, start=1):
    dice = random.Random(start)
    return records(*((dice.choice("aaabc"), {"x": dice.randrange(10), "u": dice.choice((None, 3, "u" * dice.randrange(20)))})
                     for _ in range(count)), start=start)


def updates(job, topic="n"):
    return [(record["key"], record["value"] and json.loads(record["value"])) for record in job.consume(topic)]


def rows(job, topic="n"):
    return {key: row for key, row in dict(updates(job, topic)).items() if row is not None}


def dead_letters(job):
    return sorted((record["timestamp_ms"], record["key"], record["value"]) for record in job.consume("bad"))


class Case(unittest.TestCase):
    maxDiff = 3000

    def create(self, operators, emit="commit", partitions=1, **settings):
        topology = {"application": "t", "state": {"directory": "state", "durability": "fast"},
                    "sources": {"in": {"topic": "in"}},
                    "operators": json.loads(json.dumps(operators).replace('"commit"', f'"{emit}"')),
                    "sinks": {f"to_{name}": {"topic": name, "from": name} for name in operators}, **settings}
        job = self.enterContext(harness.Job(topology))
        job.create_topics("--set", "retention.ms=-1", partitions=partitions)
        return job

    def in_transactions(self, operators, *transactions):
        """Runs the lists of records, which have one length, as one transaction each."""
        job = self.create(operators, commit=LONG | {"records": len(transactions[0])}, broker={"transaction_timeout": "20m"})
        job.produce("in", records(*(pair for pairs in transactions for pair in pairs)))
        job.run()
        return job

    def compare(self, operators, given, **settings):
        """Returns the job with "commit", once it has given the rows and dead letters of "update"."""
        found = []
        for emit in "update", "commit":
            job = self.create(operators, emit, **settings)
            job.produce("in", given)
            job.run()
            found.append(({name: rows(job, name) for name in operators},
                          "dead_letter" in settings and dead_letters(job)))
        self.assertEqual(found[1], found[0])
        self.assertTrue(all(found[0][0].values()))
        return job


class Results(Case):
    def test_streams(self):
        job = self.in_transactions(
            {"n": aggregate("sum(x) AS s"), "large": aggregate("sum(x) AS s", having="s > 4"), "count": aggregate(),
             "shown": aggregate("max(x) AS most", "count(*) AS n", select="most"), "ranks": aggregate("row_number(x, 1) AS x")},
            [("a", 1), ("", 9), ("a", 5), ("", -8)], [("a", -3), ("a", 3), ("", 0), ("", 1)], [("a", -1)] * 4)
        self.assertEqual(updates(job), [("a", {"s": 6}), ("", {"s": 1}), ("", {"s": 2}), ("a", {"s": 2})])
        self.assertEqual(updates(job, "large"), [("a", {"s": 6}), ("a", None)])
        self.assertEqual(updates(job, "count"), [("a", 2), ("", 2), ("a", 4), ("", 4), ("a", 8)])
        self.assertEqual(updates(job, "shown"), [("a", {"most": 5}), ("", {"most": 9})])
        self.assertEqual(updates(job, "ranks"), [("#1", {"x": 9, "rank": 1}), ("a#1", {"x": 5, "rank": 1})])

    def test_a_chain_of_tables(self):
        job = self.in_transactions(
            {"large": aggregate("count_if(x > 4) AS n", source="n", table=True), "n": aggregate("max(x) AS x", table=True)},
            [("a", 1), ("b", 2), ("b", None)], [("a", None), ("a", 1), ("c", 7)], [("a", 9), ("a", 2), ("c", None)])
        self.assertEqual(updates(job), [("a", {"x": 1}), ("c", {"x": 7}), ("a", {"x": 2}), ("c", None)])
        self.assertEqual(updates(job, "large"), [("a", {"n": 0}), ("c", {"n": 1}), ("c", None)])

    def test_each_record_of_a_case_is_a_transaction(self):
        job = self.enterContext(harness.Job(file="job.sql"))
        job.write_file("job.sql", """SET emit = 'commit'; CREATE SOURCE s (k TEXT, x BIGINT);
            CREATE VIEW v AS SELECT k, max(x) AS most FROM s GROUP BY k HAVING count(*) > 1; CREATE SINK out FROM v;""")
        first, second, third, fourth = (harness.to("s", None, {"k": "a", "x": x}) for x in (5, 4, 3, 6))
        job.test([first, second, harness.out('{"k":"a"}', {"k": "a", "most": 5}), third,
                  fourth, harness.out('{"k":"a"}', {"k": "a", "most": 6})])


class Failures(Case):
    def test_records_that_fail_here_or_in_another_node(self):
        picky = {"use": "sql", "from": "in", "params": {"select": "SELECT iif(x = 9, json('{'), 0) AS x FROM record"}}
        given = [*random_records(60), *records(("a", {"x": "dear"}), ("b", None), ("a", {"u": "u" * 2000}), start=100),
                 *random_records(60, 200), *records(("c", 10**29 - 10**5), ("c", 10**6), ("c", 1), start=300)]
        job = self.compare({"n": aggregate(*COLUMNS, by="key"), "ranks": aggregate("row_number(x, 3, u) AS u", by="key"),
                            "merged": aggregate(*WITHOUT_SUMS, by="key"), "held": aggregate("count(*) AS n"), "picky": picky},
                           given, on_error="dead_letter", dead_letter="bad")
        self.assertGreater(len(dead_letters(job)), 5)

    def test_a_sum_that_an_earlier_run_has_filled(self):
        sums = {f"n{number}": aggregate(call.format("(record.value)") + " AS s", "count(*) AS n", by="key")
                for number, call in enumerate(("sum({})", "avg({})", "sum(DISTINCT {})", "stddev({})"))}
        operators = sums | {"running": aggregate(by="key", params={"function": "sum"})}
        job = self.create(operators, on_error="dead_letter", dead_letter="bad", **UNTIL_IDLE)
        for values in [LARGEST - 5], [1, 9, 2]:
            job.produce("in", records(*(("a", str(value)) for value in values)))
            job.run()
        self.assertEqual([letter.get("value") for letter in job.consume("bad")], ["9"] * len(operators))
        self.assertEqual([rows(job, name)["a"]["n"] for name in sums], [3] * len(sums))
        self.assertEqual(rows(job, "running"), {"a": LARGEST - 2})

    def test_an_overflow_tells_that_its_record_was_merged(self):
        for node in aggregate("sum((record.value)) AS s", by="key"), aggregate(by="key", params={"function": "sum"}):
            job = self.create({"n": node}, **UNTIL_IDLE)
            job.produce("in", records(("a", str(LARGEST - 5))))
            job.run()
            job.produce("in", records(("a", "1"), ("a", "9")))
            for log in job.run(code=1), job.run("--set", "on_error=skip"):
                self.assertIn("this record stands for all with its key", log)

    def test_a_result_that_fails_only_at_the_commit(self):
        for on_error, words, letters in ("skip", "skipped", []), ("dead_letter", "dead letter for", [(2, "fickle", '{"s":2}')]):
            job = self.create({"n": aggregate("sum(x) AS s"), "reader": {"use": FICKLE, "from": "n"}},
                              on_error=on_error, dead_letter="bad")
            job.produce("in", records(("a", 1), ("fickle", 2), ("b", 3)))
            self.assertIn(f'{words} the result of node "n" for key "fickle": node "reader": not this time', job.run())
            job.produce("in", records(("fickle", 4)))
            job.run("--set", "operators.n.params.emit=update")
            for topic in "n", "reader":
                self.assertEqual(updates(job, topic), [("a", {"s": 1}), ("b", {"s": 3}), ("fickle", {"s": 6})])
            self.assertEqual(dead_letters(job), letters)

    def test_a_node_that_skips_gets_every_update(self):
        reader = {"use": "sql", "from": "n", "on_error": "skip",
                  "params": {"select": "SELECT iif(s = 3, json('{'), s) AS s FROM record"}}
        job = self.create({"n": aggregate("sum(x) AS s"), "reader": reader})
        job.produce("in", records(("a", 1), ("a", 2)))
        self.assertIn("has no effect here", job.run())
        self.assertEqual((updates(job, "reader"), updates(job, "n")[-1]), ([("a", {"s": 1})], ("a", {"s": 3})))

    def test_a_result_that_fails_takes_its_record_back(self):
        job = self.compare({"n": aggregate("sum(x) AS s", by="key", select="iif(s = 3, json('{'), iif(s = 4, 'four', s)) AS s"),
                            "all": aggregate("sum(s) AS s", source="n", table=True, by="'all'")},
                           records(("a", 1), ("a", 2), ("a", 3), ("a", 4)), on_error="dead_letter", dead_letter="bad")
        self.assertEqual(dead_letters(job), [(2, "a", '{"x":2}'), (3, "a", '{"x":3}')])

    def test_a_sink_lacks_the_row_that_has_failed_elsewhere(self):
        def reader(column, table):
            return {"use": "sql", "from": "n", "table": table, "params": {"select": f"SELECT {column} FROM record"}}

        job = self.compare({"n": aggregate("max(x) AS x", "count(*) AS n", table=True, by="'all'"), "shown": reader("x", True),
                            "picky": reader("iif(n = 2, json('{'), n) AS n", False)},
                           records(("a", 1), ("b", 5), ("c", 2)), on_error="skip", commit={"records": 1})
        self.assertEqual(rows(job, "shown"), {"all": {"x": 5}})
        self.compare({"n": aggregate("max(x) AS x", "count(*) AS n", table=True, by="'all'", select="x",
                                     having="iif(n = 2, json('{'), n) > 0")},
                     records(("a", 1), ("b", 5), ("c", 2)), on_error="skip", commit={"records": 1})

    def test_keys_that_expire_among_records_that_fail(self):
        ttl = {"ttl": "8ms"}
        self.compare({"n": aggregate(*COLUMNS, params=ttl, having="n <> 2", select="iif(total = 9, json('{'), users) AS users"),
                      "most": aggregate("max(x) AS x", params=ttl), "ranks": aggregate("row_number(x, 2) AS x", params=ttl)},
                     random_records(200), on_error="dead_letter", dead_letter="bad", commit={"records": 25})

    def test_records_that_fail_in_sql(self):
        found = []
        for emit in "update", "commit":
            job = self.enterContext(harness.Job(file="job.sql"))
            job.write_file("job.sql", f"""SET emit = '{emit}'; SET on_error = 'dead_letter'; SET dead_letter = 'bad';
                CREATE SOURCE s (u TEXT, x BIGINT);
                CREATE VIEW v AS SELECT u, json(iif(sum(x) % 7 = 3, 'odd', '' || sum(x)))::bigint AS total FROM s GROUP BY u;
                CREATE VIEW w AS SELECT * FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY total, u) AS place FROM v) WHERE place < 4;
                CREATE SINK n FROM v; CREATE SINK least FROM w;""")
            job.create_topics("--set", "retention.ms=-1", partitions=1)
            job.produce("s", [*records(("a", {"x": "dear"})), *random_records(100, 10)])
            self.assertNotIn("has no effect", job.run())
            found.append((rows(job), rows(job, "least"), dead_letters(job)))
        self.assertEqual(found[1], found[0])
        self.assertGreater(min(map(len, found[0])), 2)


class Plan(Case):
    def test_readers_that_need_every_update(self):
        counter = aggregate(source="n", table=False)
        self.assertIn('"reader" takes every update as an event', self.create({"n": aggregate(), "reader": counter}).check(code=2))
        alarm = {"use": "sql", "from": "n", "params": {"select": "SELECT value FROM record WHERE value = '100'"}}
        job = self.create({"n": aggregate(), "reader": alarm | {"table": False}})
        self.assertIn("every update as an event", job.check(code=2))
        self.create({"n": aggregate(), "reader": alarm | {"table": True}}).check("--strict")
        job = self.create({"n": aggregate(), "reader": counter | {"params": {"window": "tumbling", "size": "2ms"}}})
        job.produce("in", records(*[("a", 1)] * 3))
        self.assertIn('"reader" needs every update', job.run("--close-windows"))
        self.assertEqual([row["count"] for _, row in updates(job, "reader")], [1, 2])
        self.assertIn("does not work with a window", job.check("--set", "operators.reader.params.emit=commit", code=2))

    def test_the_setting_in_sql(self):
        job = self.enterContext(harness.Job(file="job.sql"))

        def emits(text):
            job.write_file("job.sql", f"{text} SET emit = 'commit';")
            nodes = json.loads(job.call("compile").stdout).get("operators", {})
            return {name: node["params"]["emit"] for name, node in nodes.items() if "emit" in node["params"]}

        source = "CREATE SOURCE s (k TEXT);"
        views = """CREATE VIEW v AS SELECT k, count(*) AS n FROM s GROUP BY k; CREATE VIEW w AS SELECT * FROM
            (SELECT *, ROW_NUMBER() OVER (ORDER BY n) AS place FROM v) WHERE place < 3; CREATE SINK out FROM w;"""
        self.assertEqual(emits(source + "CREATE SINK out FROM s;"), {})
        self.assertEqual(emits(source + views), {"v_groups": "commit", "w_ranks": "commit"})
        self.assertEqual(emits(source + views + "SET operators.v_groups.params.emit = 'update';"),
                         {"v_groups": "update", "w_ranks": "commit"})
        job.write_file("job.sql", source + views + "SET emit = 'close';")
        self.assertIn("emit must be 'update', 'change' or 'commit'", job.check(code=2))


class Changes(Case):
    def test_unread_partials_outlast_a_switch_a_split_and_a_new_column(self):
        operators = {"n": aggregate(*COLUMNS, "top(x, 3, u) AS most", by="key")}
        given = [*records(("a", {"x": "dear"})), *random_records(300, 10)]
        job = self.create(operators, commit=LONG | {"records": len(given)}, broker={"transaction_timeout": "20m"})
        job.produce("in", given)
        self.assertIn("sum needs a number", job.run(code=1))
        self.assertEqual([base64.b64decode(record["value_base64"])[:8] for record in job.consume("t-n_by-repartition")[1:]],
                         [b"\xffleat.1m"] * 3)
        job.call("export", "export")
        topology = json.loads((job.folder / job.file).read_text()) | {"commit": {}, "on_error": "skip"}
        topology["operators"]["n"]["partitions"] = 3
        job.write(topology)
        job.call("import", "export", "--execute")
        topology["operators"]["n"]["params"]["columns"].append("count(DISTINCT absent) AS new")
        job.write(topology)
        job.run("--set", "operators.n.params.emit=update")
        job.produce("in", more := random_records(50, 1000))
        job.run("--set", "on_error=fail")
        self.assertEqual(rows(job), rows(self.compare(topology["operators"], given + more, on_error="skip")))

    def test_two_instances_that_differ(self):
        operators, given = {"n": aggregate(*COLUMNS, by="key", partitions=4)}, random_records(400)
        job = self.create(operators, partitions=4)
        logs = [job.folder / emit for emit in ("update", "commit")]
        for log in logs:
            with log.open("w") as stderr:
                job.start("run", "--set", f"instance={log.name}", "--set", f"operators.n.params.emit={log.name}",
                          "--debug", "transaction", stderr=stderr)
            harness.wait_until(lambda log=log: "committed units" in log.read_text(), log.read_text)
        job.produce("in", [record | {"partition": record["timestamp_ms"] % 4} for record in given])
        right = rows(self.compare(operators, given))
        harness.wait_until(lambda: rows(job) == right, lambda: [log.read_text() for log in logs])
        for log in logs:
            harness.wait_until(lambda log=log: re.search("committed units=[1-9]", log.read_text()), log.read_text)

    def test_an_appended_column_changes_the_row(self):
        job = self.in_transactions({"n": aggregate("max(x) AS x")}, [("a", 5)])
        job.produce("in", records(("a", 1)))
        job.run("--set", 'operators.n.params.columns=["max(x) AS x", "max(y) AS y"]')
        self.assertEqual(updates(job), [("a", {"x": 5}), ("a", {"x": 5, "y": None})])

    def test_merged_records_still_count_if_their_result_is_skipped_later(self):
        job = self.create({"n": aggregate("sum(x) AS s", by="key", select="iif(s = 3, json('{'), s) AS s")})
        job.produce("in", records(("a", 1), ("a", 2)))
        self.assertIn('the result of node "n" for key "a"', job.run(code=1))
        job.produce("in", records(("a", 4)))
        job.run("--set", "on_error=skip")
        self.assertEqual(rows(job), {"a": {"s": 7}})

    def test_keys_that_expire(self):
        job = self.create({"n": aggregate("max(x) AS x", params={"ttl": "8ms"})}, **UNTIL_IDLE)
        job.produce("in", records(("a", 1), ("b", 1)))
        job.run()
        job.produce("in", records(("c", 1), start=100) + records(("a", 1), start=200))
        job.run()
        self.assertEqual(updates(job), [("a", {"x": 1}), ("b", {"x": 1}), ("b", None)])


class Limits(Case):
    def test_a_result_that_the_broker_refuses(self):
        given = records(("a", {"u": "u" * 600000}), ("b", {"u": 1}), ("a", {"u": "v" * 600000}), ("a", {"u": 2}), ("b", {"u": 3}))
        job = self.compare({"n": aggregate("list(u) AS us")}, given, on_error="dead_letter", dead_letter="bad")
        self.assertEqual([letter[0] for letter in dead_letters(job)], [3])

    def test_many_values_of_one_key(self):
        self.compare({"n": aggregate("count(DISTINCT u) AS n", by="key")},
                     records(*(("a", {"u": f"{number % 19000:1000}"}) for number in range(20000))))

    def test_a_result_that_fails_in_a_node_with_state(self):
        keeper = {"use": "sql_keyed", "from": "n",
                  "params": {"state": "iif(s = 3, json('{'), s)", "select": "SELECT state AS s, record.topic AS t FROM record"}}
        operators = {"n": aggregate("sum(x) AS s"), "keeper": keeper}
        job = self.compare(operators, records(("a", 1), ("a", 2), ("b", 4)), on_error="dead_letter", dead_letter="bad")
        self.assertEqual(dead_letters(job), [(2, "a", '{"x":2}')])
        self.assertIn('a record that fails in "keeper"', job.check())
        self.assertIn('"keeper" takes every update as an event', self.create(operators).check(code=2))

    def test_held_memory_counts_for_the_size_of_a_transaction(self):
        job = self.create({"n": aggregate(*COLUMNS, by="key")}, commit={"size": "100KiB"})
        job.produce("in", records(*((str(number), 1) for number in range(1000))))
        self.assertLess(max(map(int, re.findall(r"committed units=(\d+)", job.run("--debug", "transaction")))), 200)
        self.assertEqual(len(rows(job)), 1000)

    def test_running_sums(self):
        values = "1", "2.5", "-7", "x", None, "1e2", "+3", " 4", "0.0000000001", "9" * 28, "5"
        self.compare({"n": aggregate(by="key", params={"function": "sum"}), "count": aggregate(by="key")},
                     records(*(("a", value) for value in values)), on_error="dead_letter", dead_letter="bad")
        self.compare({"n": aggregate(by="key", params={"function": "sum"})},
                     records(*(("a", value) for value in ("1", "2.5", "-7", "1e2", "0.0000000001", "9" * 28, "5"))))

    def test_a_join_that_works_in_steps(self):
        join = {"use": "join_tables", "from": {"left": "left", "right": "right"}, "params": {"key": "x"}}
        given = records(*((f"k{n}", n % 3) for n in range(300)), *((str(n % 3), n) for n in range(30)))
        self.compare({"left": aggregate("max(x) AS x"), "right": aggregate("sum(x) AS s"), "n": join}, given,
                     commit={"size": "2KiB"})


class GoingBack(Case):
    def test_an_import_replaces_the_rows_since_the_export(self):
        job = self.create({"n": aggregate("sum(x) AS total")})
        job.produce("in", records(("a", 5)))
        job.run()
        job.call("export", job.folder / "backup")
        job.produce("in", records(("a", 7), start=2))
        job.run()
        job.produce("in", records(("a", -7), start=3))
        self.assertNotIn("until it has caught up", job.call("import", job.folder / "backup", "--rewind", "--execute").stderr)
        job.run()
        self.assertEqual(rows(job), {"a": {"total": 5}})

    def test_a_reset_tells_how_to_remove_a_row_that_comes_and_goes(self):
        job = self.create({"n": aggregate("sum(x) AS total", having="total < 10")})
        job.produce("in", records(("a", 5)))
        job.run()
        self.assertEqual(rows(job), {"a": {"total": 5}})
        job.produce("in", records(("a", 7), start=2))
        going_back = ("reset", "--to", "beginning")
        every_update = ("--set", "operators.n.params.emit=update")
        self.assertNotIn("until it has caught up", job.call(*going_back, *every_update).stderr)
        self.assertIn('with "emit": "update" until it has caught up', job.call(*going_back, "--execute").stderr)
        job.run(*every_update)
        self.assertEqual(rows(job), {})


class Nexmark(unittest.TestCase):
    """What an event of the stored sample costs."""

    def run_query(self, query):
        folder = harness.ROOT / "bench" / "nexmark"
        topology = json.loads((folder / f"{query}.json").read_text()) | UNTIL_IDLE
        for node in topology["operators"].values():
            node["params"] |= {"emit": "commit"} if node["use"] == "aggregate" else {}
        job = self.enterContext(harness.Job(topology))
        job.create_topics("--set", "retention.ms=-1")
        with tarfile.open(folder / "sample.tar.xz") as archive:
            events = archive.extractfile("events.jsonl").read()
        job.call("produce", "events", "--format", "json", given=events)
        job.run(*harness.NO_BYPASS)
        return job, events.count(b"\n")

    def assert_bytes(self, query, topic, most):
        job, count = self.run_query(query)
        size = sum(len(record["key"]) + len(record.get("value") or base64.b64decode(record["value_base64"]))
                   for record in job.consume(topic))
        self.assertTrue(0 < size <= most * count, size / count)

    def test_outputs_of_q4(self):
        job, count = self.run_query("q4")
        self.assertTrue(0 < len(job.consume("q4")) <= 0.16 * count)

    def test_repartition_of_q15(self):
        self.assert_bytes("q15", "nexmark_q15-counts_by-repartition", 5)

    def test_output_of_q19(self):
        self.assert_bytes("q19", "q19", 200)


if __name__ == "__main__":
    unittest.main()
