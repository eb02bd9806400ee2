#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With "emit": "change", a key gives no result if its row is what it was."""
import json
import tarfile
import unittest

import harness
from harness import out, to

SOURCE = "CREATE SOURCE s (k TEXT, x INT);"
MOST = "CREATE VIEW v AS SELECT k, max(x) AS most FROM s GROUP BY k;"
SECOND = "CREATE VIEW w AS SELECT most, count(*) AS n FROM v GROUP BY most; CREATE SINK out FROM w;"
RANKS = """CREATE VIEW w AS SELECT * FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY most) AS place FROM v) WHERE place < 3;
    CREATE SINK out FROM w;"""
LOOKUP = "CREATE VIEW w AS SELECT x, most FROM s JOIN v FOR SYSTEM_TIME AS OF PROCTIME() ON s.k = v.k; CREATE SINK out FROM w;"


class Results(harness.TestCase):
    def define(self, params, operators=None, **keys):
        node = {"use": "aggregate", "from": "in", "params": {"emit": "change", **params}, **keys}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node, **(operators or {})},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})

    def test_the_row_counts_and_not_its_totals(self):
        self.define({"columns": ["avg(x) AS mean", "count(DISTINCT x) > 1 AS varies"]})
        self.job.test([to("in", "a", {"x": 4}), out("a", {"mean": 4, "varies": False}), to("in", "a", {"x": 4}),
                       to("in", "b", {"x": 4}), out("b", {"mean": 4, "varies": False}),
                       to("in", "a", {"x": 7}), out("a", {"mean": 5, "varies": True}), to("in", "a", {"x": 5})])

    def test_a_running_sum(self):
        self.define({"function": "sum"})
        self.job.test([to("in", "a", "0"), out("a", "0"), to("in", "a", "0"), to("in", "a", "2"), out("a", "2")])

    def test_a_table(self):
        self.define({"columns": ["max(x) AS most"]}, table=True, by="g")
        self.job.test([to("in", "a", {"g": "g", "x": 5}), out("g", {"most": 5}), to("in", "b", {"g": "g", "x": 3}),
                       to("in", "b", {"g": "g", "x": 3, "unread": 1}), to("in", "b", {"g": "g", "x": 5}), to("in", "a", None),
                       to("in", "b", {"g": "h", "x": 5}), out("g", None), out("h", {"most": 5}),
                       to("in", "a", {"g": "g", "x": 5}), out("g", {"most": 5})])

    def test_having_sees_each_timestamp(self):
        row = {"g": "a", "x": 5}
        for keys in {}, {"table": True, "by": "g"}:
            self.define({"columns": ["max(x) AS most"]}, having="record.timestamp <> 3", **keys)
            self.job.test([to("in", "a", row, 1), out("a", {"most": 5}), to("in", "a", row, 2), to("in", "a", row, 3),
                           out("a", None), to("in", "a", row, 4), out("a", {"most": 5}), to("in", "a", row, 5)])

    def test_an_unchanged_row_renews_its_own_ttl(self):
        self.define({"columns": ["max(x) AS most"], "ttl": "80ms"})
        self.job.test([to("in", "a", {"x": 5}, 1), out("a", {"most": 5}),
                       *(to("in", "a", {"x": 1}, ms) for ms in range(50, 300, 50)),
                       to("in", "a", {"x": 1}, 1000), out("a", None), out("a", {"most": 1})])

    def test_each_value_goes_on_with_the_state_of_another(self):
        self.define({"columns": ["max(x) AS most"]}, by="key")
        self.job.create_topics()
        for emit, x in ("update", 5), ("change", 4), ("commit", 6), ("change", 6), ("update", 1), ("change", 7):
            self.job.produce("in", [{"key": "a", "value": {"x": x}}])
            self.job.run("--set", f"operators.n.params.emit={emit}")
        self.assertEqual([json.loads(record["value"])["most"] for record in self.job.consume("out")], [5, 6, 6, 7])

    def test_refusals(self):
        self.define({"window": "tumbling", "size": "1h"})
        self.assertIn('emit "change" does not work with a window', self.job.check(code=2))
        self.define({}, {"copy": {"use": "sql", "from": "n", "table": False, "params": {"select": "SELECT * FROM record"}},
                         "once": {"use": "distinct", "from": "copy", "params": {"ttl": "1h"}}})
        self.assertRegex(self.job.check(code=2), 'renews the ttl of "once".*set emit to "update" on "n"')
        self.job.check("--set", "operators.n.params.emit=update")


class InSql(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def emits(self, text):
        self.job.write_file("job.sql", SOURCE + MOST + text)
        nodes = json.loads(self.job.call("compile").stdout)["operators"]
        return {name: node["params"]["emit"] for name, node in nodes.items() if "emit" in node.get("params", {})}

    def test_it_is_the_default(self):
        self.assertEqual(self.emits(SECOND), {"v_groups": "change", "w_groups": "change"})
        self.assertEqual(self.emits(RANKS), {"v_groups": "change"})
        self.assertEqual(self.emits(SECOND + "SET emit = 'update';"), {})

    def test_groups_without_aggregates(self):
        self.job.write_file("job.sql", SOURCE + """CREATE SOURCE t (id INT, k TEXT, PRIMARY KEY (id));
            CREATE VIEW v AS SELECT k FROM s GROUP BY k; CREATE SINK out FROM v;
            CREATE VIEW w AS SELECT DISTINCT k FROM t; CREATE SINK once FROM w;""")
        row = {"k": "a"}
        self.job.test([to("s", None, row), out('{"k":"a"}', row), to("s", None, row),
                       to("t", "1", row | {"id": 1}), out('{"k":"a"}', row, "once"), to("t", "2", row | {"id": 2}),
                       to("t", "1", None), to("t", "2", None), out('{"k":"a"}', None, "once")])

    def test_not_upstream_of_a_reader_that_needs_every_update(self):
        self.assertEqual(self.emits("""CREATE OPERATOR o (most INT) WITH (use = 'aggregate', from = 'v', table = false);
            CREATE SINK out FROM o;"""), {})
        self.assertEqual(self.emits(LOOKUP), {"v_groups": "change"})
        self.assertEqual(self.emits(LOOKUP + "SET operators.w_join_v.params.ttl = '1h';"), {})
        self.assertEqual(self.emits(SECOND + "CREATE OPERATOR o (most INT) WITH (use = 'distinct', from = 'w');"), {})
        self.assertEqual(self.emits("""CREATE SINK out FROM v; CREATE SOURCE again (most INT) WITH (topic = 'out');
            CREATE SINK copy FROM again;"""), {})

    def test_an_operator_gets_it_if_it_is_a_table(self):
        operator = "CREATE OPERATOR o (k TEXT, n INT{}) WITH (use = 'aggregate', from = 's', by = 'k');"
        self.assertEqual(self.emits(operator.format(", PRIMARY KEY (k)")), {"v_groups": "change", "o": "change"})
        self.assertEqual(self.emits(operator.format("")), {"v_groups": "change"})

    def test_it_is_refused_before_a_ttl(self):
        text = """CREATE OPERATOR o (most INT) WITH (use = 'distinct', from = 'v', params.ttl = '1h');
            CREATE SINK out FROM o; SET emit = 'change';"""
        self.job.write_file("job.sql", SOURCE + MOST + text)
        self.assertIn("write SET operators.v_groups.params.emit = 'update'", self.job.check(code=2))
        self.assertEqual(self.emits(text + "SET operators.v_groups.params.emit = 'update';"), {"v_groups": "update"})

    def test_the_outputs_of_nexmark(self):
        """The events come as from the benchmark's two partitions. In order of time, each bid would change a row of q18."""
        folder = harness.ROOT / "bench" / "nexmark"
        with tarfile.open(folder / "sample.tar.xz") as archive:
            lines = archive.extractfile("events.jsonl").read().splitlines()
        events = [json.loads(line) for line in lines[::2] + lines[1::2]]
        for query, most in ("q4", 0.14), ("q18", 0.65):
            with self.subTest(query), harness.Job(file="job.sql") as job:
                job.write_file("job.sql", (folder / "sql" / f"{query}.sql").read_text())
                job.create_topics("--set", "retention.ms=-1")
                job.produce("events", events)
                job.run()
                share = len(job.consume(query)) / len(events)
                self.assertTrue(0 < share <= most, share)


if __name__ == "__main__":
    unittest.main()
