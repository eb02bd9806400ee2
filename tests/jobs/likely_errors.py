#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The program names a likely error of its user at the moment when that error is made."""
import fcntl
import json
import subprocess
import unittest

import harness

NEW_KEY = {"use": "sql", "from": "in", "params": {"select": "SELECT c AS key, c FROM record"}}


def count(source="in", **keys):
    return {"use": "aggregate", "from": source, **keys}


class Case(harness.TestCase):
    def define(self, top=None, **operators):
        """Each operator has a sink of its own."""
        self.job.write({"application": "t", "broker": {"directory": "data", "membership": "dynamic"},
                        "sources": {"in": {"topic": "in"}}, "operators": operators,
                        "sinks": {f"to_{name}": {"topic": name, "from": name} for name in operators}, **(top or {})})

    def report(self, *words, code=0):
        return json.loads(self.job.call("check", "--json", *words, code=code).stdout)

    def run_one_record(self, *words):
        self.job.produce("in", [{"key": "k", "value": {"c": "x"}}])
        return self.job.run(*words)


class Check(Case):
    def test_too_many_stores(self):
        def define(number):
            node = {"use": "sql_keyed", "from": "in", "params": {"state": "1"}}
            operators = {f"d{i}": {"use": "distinct", "from": "in"} for i in range(254)} | {f"k{i}": node for i in range(number)}
            self.define({"sinks": {}}, **operators)

        define(1)
        self.job.create_topics()
        self.job.run()
        define(2)
        [error] = self.report(code=2)["mistakes"]
        self.assertIn('the nodes of sub-topology "in" have 764 stores, and the limit is 763; move', error)

    def test_a_new_key_gets_by(self):
        clause = {"use": "distinct", "from": "in", "select": "c AS key, c"}
        for setter in NEW_KEY, clause:
            self.define(k=setter, total=count("k", where="c > ''"))
            self.assertIn("total_by", self.job.call("describe").stdout)

    def test_a_new_key_that_needs_no_by(self):
        same_key = NEW_KEY | {"params": {"select": "SELECT key, c FROM record"}}
        for setter, reader in ((NEW_KEY, count("k", by="key")), (NEW_KEY, count("k", per_partition=True)), (same_key, count("k")),
                               (NEW_KEY, {"use": "distinct", "from": "k", "params": {"field": "c"}}),
                               (NEW_KEY | {"by": "c", "partitions": 1}, count("k"))):
            self.define(k=setter, total=reader)
            self.assertNotIn("implied", self.job.call("describe").stdout, (setter, reader))

    def test_strict_names_the_messages_that_fail(self):
        self.define(k=NEW_KEY, total=count("k"), parts=count(per_partition=True))
        self.assertNotIn("fails_strict", self.report())
        report = self.report("--strict", code=2)
        self.assertEqual((len(report["warnings"]), len(report["notes"]), report["fails_strict"]), (0, 1, report["notes"]))
        lines = self.job.call("check", "--strict", code=2).stderr.splitlines()
        self.assertEqual([line for line in lines if "--strict" in line],
                         [f"topology: --strict fails, because of: {report['notes'][0][:62]}..."])


class NodeReturns(Case):
    def leave_and_return(self, node, top=None):
        self.define(top, stays=count(), total=node)
        self.job.create_topics()
        self.run_one_record()
        self.define(stays=count())
        self.run_one_record("--accept-loss")
        self.define(top, stays=count(), total=node)
        [refusal] = self.report("--online", code=2)["mistakes"]
        self.assertRegex(refusal, '^node "total": its state has missed the records')
        self.assertIn(refusal.partition(". ")[0], self.run_one_record("--accept-loss"))
        self.assertEqual([record["value"] for record in self.job.consume("total")], ["1", "2"])
        self.define(top, stays=count(), total=node, more=count())
        self.job.create_topics("more")
        self.assertEqual(self.report("--online")["warnings"], [])

    def test_in_a_task_that_stays(self):
        self.leave_and_return(count())

    def test_with_by(self):
        self.leave_and_return(count(by="c"))

    def test_with_its_repartition(self):
        self.leave_and_return(count("keyed"), {"repartitions": {"keyed": {"from": "in"}}})

    def test_with_its_source_it_has_missed_nothing(self):
        other = {"other": {"topic": "other"}}
        both = {"sources": other | {"in": {"topic": "in"}}}
        self.define(both, stays=count("other"), total=count())
        self.job.create_topics()
        self.job.produce("other", [{"key": "k", "value": {}}])
        self.run_one_record()
        self.define({"sources": other}, stays=count("other"))
        self.run_one_record("--accept-loss")
        self.define(both, stays=count("other"), total=count())
        self.assertEqual(self.report("--online")["warnings"], [])


class FileThatOnlySomeTasksRan(Case):
    def stop_and_edit_again(self, node, task, top=None):
        """The source's task commits with the edited file, while a lock keeps the node's task from starting."""
        self.define(top, total=node)
        self.job.create_topics("in", "total", "more")
        self.run_one_record()
        self.define(top, total=node, more=count())
        self.job.produce("in", [{"key": "k", "value": {"c": "x"}}])
        (path,) = self.job.folder.glob(f"**/{task}-0/lock")
        with path.open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            process = self.job.start("run", stderr=subprocess.DEVNULL)
            harness.wait_until(lambda: self.job.consume("more"), lambda: "the source's task does not commit")
            process.terminate()
            process.wait(harness.HANG_SECONDS)
        self.define(top, total=node, more=count(), third=count())
        self.job.create_topics("third")
        self.job.run()
        self.assertEqual([record["value"] for record in self.job.consume("total")], ["1", "2"])

    def test_a_node_with_by_has_missed_nothing(self):
        self.stop_and_edit_again(count(by="c"), "total_by")

    def test_a_node_after_a_repartition_has_missed_nothing(self):
        self.stop_and_edit_again(count("keyed"), "keyed", {"repartitions": {"keyed": {"from": "in"}}})


class Feedback(Case):
    def test_the_end_names_what_the_job_has_written_to_its_own_source(self):
        less = {"use": "sql", "from": "in", "params": {"select": "SELECT n - 1 AS n FROM record WHERE value.n > 0"}}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"less": less},
                        "sinks": {"again": {"topic": "in", "from": "less"}}})
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": {"n": 1}}])
        log = self.job.run()
        is_read = json.loads(self.job.call("lag", "--json").stdout)["lag"] == 0
        self.assertEqual("topic in has up to 1 unread record" in log, not is_read)
        self.assertNotIn("unread", self.job.run())


class Commands(Case):
    def test_a_sink_without_a_position_says_where_it_begins(self):
        for start, effect in ("latest", "skips"), ("earliest", "also writes"):
            with harness.Job() as self.job:
                (self.job.folder / "out").mkdir()
                self.define({"sources": {"in": {"topic": "in", "start": start}},
                             "sinks": {"lake": {"use": "files", "from": "in", "params": {"folder": "out"}}}})
                self.job.create_topics()
                self.assertIn(f'offsets have expired: by "start" it {effect} the records before offset', self.run_one_record())
                self.assertNotIn("no position", self.run_one_record())

    def test_going_back_names_the_tables_that_keep_later_rows(self):
        self.define(total=count(), once={"use": "distinct", "from": "in"})
        self.job.create_topics()
        self.run_one_record()
        self.job.call("export", "backup")
        self.assertNotIn("keys that came later", self.job.call("import", "backup", "--rewind").stderr)
        self.run_one_record()
        log = self.job.call("import", "backup", "--rewind", "--execute").stderr
        [line] = [line for line in log.splitlines() if "keys that came later" in line]
        self.assertIn('sink "to_total"', line)

    def test_the_state_of_a_view_is_that_of_its_node(self):
        with harness.Job(file="job.sql") as self.job:
            self.job.write_file("job.sql", """CREATE SOURCE s (c TEXT) WITH (topic = 'in');
                CREATE VIEW totals AS SELECT c, count(*) AS n FROM s GROUP BY c; CREATE SINK o FROM totals;""")
            self.job.create_topics()
            self.run_one_record()
            self.assertRegex(self.job.call("state", "scan", "totals", code=2).stderr,
                             r"totals is a view, whose rows are not stored; .* name its node: totals_groups\b")
            self.assertEqual(self.job.call("state", "scan", "totals_groups").stdout, '{"c":"x"}\t{"a1":1}\n')


if __name__ == "__main__":
    unittest.main()
