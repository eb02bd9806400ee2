#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Looking ahead: batches of leat_prepare, through the plugin preparing.c."""
import json
import unittest

import harness


def preparing(source, params=None, keyed=False, **keys):
    plugin = harness.BUILD / "tests" / "engine_operators" / ("preparing_keyed.so" if keyed else "preparing.so")
    return {"use": str(plugin), "from": source, "params": params or {}, **keys}


class Batches(harness.TestCase):
    def define(self, top=None, source=None, **operators):
        """The last operator feeds the sink."""
        self.job.write({"application": "t", "sources": {"in": {"topic": "in", **(source or {})}}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": list(operators)[-1]}}, **(top or {})})

    def load(self, count, keys=None, partitions=1):
        """Record n has the key keys[n], or else "k"."""
        self.job.create_topics(partitions=partitions)
        self.job.produce("in", [{"key": (keys or {}).get(n, "k"), "value": {"n": n, "t": 1714554000000 + n},
                                 "timestamp_ms": 1714554000000 + n, "partition": n % partitions} for n in range(count)])

    def results(self, *names):
        values = [json.loads(record["value"]) for record in self.job.consume("out")]
        return [tuple(value[name] for name in names) for value in values]

    def test_batches_are_full_behind_pure_nodes_and_results_keep_their_order(self):
        self.define(source={"timestamp": "t"}, odd={"use": "sql", "from": "in", "params": {"select": "SELECT n FROM record"}},
                    p=preparing("odd", where="n % 2 = 1"))
        self.load(46)
        self.job.run()
        self.assertEqual(self.results("n", "p"), [(n, 10 if n < 40 else 3) for n in range(1, 46, 2)])

    def test_what_the_last_record_gives_beyond_most_goes_into_further_calls(self):
        select = "SELECT n * 10 + item.value AS n FROM record, json_each('[0,1,2,3,4,5,6]') item"
        self.define(many={"use": "sql", "from": "in", "params": {"select": select}}, p=preparing("many", {"most": 3}))
        self.load(1)
        self.job.run()
        self.assertEqual(self.results("n", "p"), list(enumerate([3, 3, 3, 3, 3, 3, 1])))

    def test_a_lower_node_stops_where_the_upper_one_has_no_answers(self):
        self.define(upper=preparing("in", {"most": 4}), lower=preparing("upper", {"most": 3}))
        self.load(8)
        self.job.run()
        self.assertEqual(self.results("n", "upper", "lower"), [(n, 4, 1 if n % 4 == 3 else 3) for n in range(8)])

    def test_each_bad_record_fails_alone(self):
        self.define({"on_error": "dead_letter", "dead_letter": "failed"}, p=preparing("in", where="json(iif(n = 2, '[', '1'))"))
        self.load(21, {5: "bad", 14: "poison"})
        self.job.run()
        self.assertEqual(self.results("n", "p"), [(n, 10 if n <= 10 else 1) for n in range(21) if n not in (2, 5, 14)])
        letters = self.job.consume("failed")
        self.assertEqual([json.loads(letter["value"])["n"] for letter in letters], [2, 5, 14])
        self.assertIn("the service refused it", json.dumps(letters[1]["headers"]))
        self.assertIn("one of them is poison", json.dumps(letters[2]["headers"]))

    def test_a_retry_is_prepared_alone(self):
        self.define(p=preparing("in", retries=1, backoff="1ms"))
        self.load(3, {1: "flaky"})
        self.job.run()
        self.assertEqual(self.results("n", "p"), [(0, 3), (1, 1), (2, 3)])

    def test_the_records_in_front_of_an_abort_are_committed(self):
        self.define(p=preparing("in"))
        self.load(9, {3: "busy", 7: "denied"})
        log = self.job.run(code=1)
        self.assertIn('topic in partition 0 offset 7: node "p": the token has expired', log)
        self.assertEqual(self.results("n", "p"), [(n, 9 if n < 3 else 6) for n in range(7)])

    def test_a_forward_in_prepare_stops_the_run(self):
        self.define({"on_error": "skip"}, p=preparing("in"))
        self.load(3, {1: "forward"})
        self.assertIn("leat_forward is not allowed here", self.job.run(code=1))
        self.assertEqual(self.results("n"), [])

    def test_a_sorter_gives_batches_from_all_partitions(self):
        self.define(p=preparing("in", {"most": 8}, keyed=True, by="'all'"))
        self.load(40, partitions=3)
        self.assertNotIn("prepared alone", self.job.run())
        results = self.results("n", "p")
        self.assertEqual([n for n, _ in results], list(range(40)))
        self.assertGreater([size for _, size in results].count(8), 20)

    def test_a_window_behind_the_node_loses_nothing(self):
        window = {"use": "aggregate", "from": "p", "by": "'all'",
                  "params": {"window": "tumbling", "size": "10ms", "columns": ["count(*) AS records", "min(p) AS least"]}}
        self.define(p=preparing("in", by="n % 2"), w=window)
        self.load(60, partitions=3)
        self.job.run("--close-windows")
        self.assertEqual(self.results("records"), [(10,)] * 6)

    def test_a_call_beyond_the_timeout_halves_the_batches(self):
        self.define({"callback_timeout": "500ms", "broker": {"kind": "local", "directory": "data", "session_timeout": "500ms"}},
                    p=preparing("in", {"most": 4, "sleep": "130ms"}))
        self.load(6)
        self.assertIn("at most 2 at a time", self.job.run())
        self.assertEqual([n for n, in self.results("n")], list(range(6)))

    def test_check_names_the_node_that_is_in_the_way(self):
        once = {"use": "distinct", "from": "in"}
        self.define(once=once, p=preparing("once"))
        self.assertIn('cannot look ahead through "once", so each record from there is prepared alone; write "by": "key" on "p"',
                      self.job.check())
        self.load(3, {0: "a", 1: "b"})
        self.job.run()
        self.assertEqual(self.results("n", "p"), [(0, 1), (1, 1), (2, 1)])
        self.define(once=once, p=preparing("once", by="key"))
        self.assertNotIn("prepared alone", self.job.check())
        self.define(p=preparing("in", keyed=True, order="1s"))
        self.assertIn("its sorter releases records one by one", self.job.check())

    def test_a_case_prepares_each_line_alone(self):
        self.define(p=preparing("in"))
        self.job.test([harness.to("in", "a", {"n": 1}), harness.out("a", {"n": 1, "p": 1}),
                       harness.to("in", "b", {"n": 2}), harness.out("b", {"n": 2, "p": 1})])

    def test_most_has_limits(self):
        for most in 0, 10001:
            self.define(p=preparing("in", {"most": most}))
            self.assertIn("1 to 10000", self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
