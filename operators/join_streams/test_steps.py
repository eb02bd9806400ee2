#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A record with many partners is joined in steps, with the results that one callback gives."""
import json
import random
import subprocess
import unittest

import harness

START, PARTNERS = 1714554000000, 40
IN_STEPS = ("--set", "commit.size=1KiB")
TIMES = random.Random(1).choices(range(START, START + 4), k=PARTNERS)
ORDER = sorted(range(PARTNERS), key=TIMES.__getitem__)
FAILS = ("--set", f"operators.pairs.where=json(CASE WHEN left.n = {ORDER[30]} AND right.n = 0 THEN 'x' ELSE '1' END) = '1'")


def join(left="left", right="right", kind="inner"):
    return {"use": "join_streams", "from": {"left": left, "right": right}, "params": {"type": kind, "after": "1h", "grace": "1m"}}


def sql(source, select):
    return {"use": "sql", "from": source, "params": {"select": select}}


def prepare(job, operators=None, out="pairs", partitions=1):
    """The large partners fit no block, so blocks and singles alternate."""
    pairs = sql("join", 'SELECT left.n AS l, right.n AS r, topic AS t, "offset" AS o FROM record')
    job.write({"application": "steps", "instance": "a", "state": {"durability": "fast"},
               "sources": {"left": {"topic": "left"}, "right": {"topic": "right"}},
               "operators": {"join": join(), "pairs": pairs, **(operators or {})},
               "sinks": {"out": {"topic": "out", "from": out}}})
    job.create_topics(partitions=partitions)
    job.produce("left", ({"key": "k", "value": {"n": n, "text": "x" * 40000 if n % 17 == 16 else ""}, "timestamp_ms": ms}
                         for n, ms in enumerate(TIMES)))
    job.produce("right", ({"key": "k", "value": {"n": n, "items": [{"n": 2}, {"n": 3}]}, "timestamp_ms": START + 10}
                          for n in (0, 1)))


def results(job):
    return [(record["key"], record["value"], record["timestamp_ms"]) for record in job.consume("out")]


def results_at_once(*shape):
    with harness.Job() as job:
        prepare(job, *shape)
        job.run("--close-windows")
        return results(job)


class Steps(harness.TestCase):
    def pairs(self):
        return [(pair["l"], pair["r"]) for pair in (json.loads(value) for _, value, _ in results(self.job))]

    def check_as_at_once(self, count, *shape):
        prepare(self.job, *shape)
        self.job.run("--close-windows", *IN_STEPS)
        expected = results_at_once(*shape)
        self.assertEqual(len(expected), count)
        self.assertEqual(results(self.job), expected)

    def test_other_branches_and_records_of_the_same_callback_come_afterwards(self):
        each = sql("right", "SELECT i.value AS value FROM record, json_each(items) i")
        operators = {"each": each, "join": join(right="each", kind="outer")}
        self.check_as_at_once(4 * PARTNERS + 4 + 2, operators, ["pairs", "each", "right"])

    def test_a_join_after_a_join(self):
        first = sql("pairs", "SELECT * FROM record WHERE l < 2")
        self.check_as_at_once(6 * PARTNERS, {"first": first, "again": join(right="first")}, ["again", "pairs"])

    def test_a_node_is_told_from_its_parts(self):
        """With this name, the `name_hash` of the join and that of its part differ in one bit."""
        prepare(self.job, {"o5": join("right", "right") | {"by": {"left": "key"}}, "join": sql("o5", "SELECT * FROM record"),
                           "rest": sql("left", "SELECT * FROM record WHERE n < 0")}, ["pairs", "rest"])
        self.job.run("--set", "commit.size=1B")
        self.assertCountEqual(self.pairs(), [(0, 0), (0, 1), (1, 0), (1, 1)])

    def test_a_sorter_and_a_window_downstream_with_kills(self):
        window = {"use": "aggregate", "from": "pairs", "by": "t", "order": "time",
                  "params": {"window": "tumbling", "size": "1s", "columns": ["list(l) AS partners", "count(*) AS n"]}}
        shape = ({"window": window}, "window", 2)
        prepare(self.job, *shape)
        self.job.run(*IN_STEPS, *FAILS, code=1)
        for commits in (6, 8):
            run = self.job.start("run", "--until-end", "--log-level", "debug", *IN_STEPS, stderr=subprocess.PIPE, text=True)
            lines = (line for line in run.stderr if "committed units" in line)
            for _ in range(commits):
                next(lines, None)
            run.kill()
            run.communicate()
        self.job.run("--close-windows", *IN_STEPS)
        self.assertEqual([json.loads(value)["partners"] for _, value, _ in results(self.job)], [ORDER * 2])

    def stop_between_steps(self, *shape):
        prepare(self.job, *shape)
        self.assertIn('topic right partition 0 offset 0: node "pairs"', self.job.run(*IN_STEPS, *FAILS, code=1))
        done = len(self.pairs())
        self.assertTrue(20 < done <= 30, done)
        return done

    def test_a_new_run_goes_on_before_partners_expire_or_change_their_form(self):
        self.stop_between_steps()
        self.job.produce("left", [{"key": "other", "value": {}, "timestamp_ms": START + 10**7}])
        self.job.run("--set", "operators.join.params.type=left")
        pairs = self.pairs()
        self.assertEqual(pairs[:PARTNERS], [(n, 0) for n in ORDER])
        self.assertCountEqual(pairs[PARTNERS:], [(n, 1) for n in ORDER])

    def test_a_failed_step_ends_its_record_only(self):
        done = self.stop_between_steps()
        self.job.create_topics("dead")
        self.job.run(*IN_STEPS, *FAILS, "--set", "on_error=dead_letter", "--set", "dead_letter=dead")
        self.assertEqual(self.pairs(), [(n, 0) for n in ORDER[:done]] + [(n, 1) for n in ORDER])
        [letter] = self.job.consume("dead")
        self.assertEqual(json.loads(letter["value"])["n"], 0)
        self.assertIn("leat.error.partial", str(letter["headers"]))

    def test_a_removed_node_is_not_passed_over_in_silence(self):
        self.stop_between_steps({"rest": sql("right", "SELECT -1 AS l, n AS r FROM record")}, ["pairs", "rest"])
        topology = json.loads((self.job.folder / self.job.file).read_text())
        del topology["operators"]["rest"]
        topology["sinks"]["out"]["from"] = "pairs"
        self.job.write(topology)
        self.assertIn("run the former file once more", self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
