#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long lists and sets of hot keys have the right items, and cost about as much as short ones."""
import json
import os
import random
import unittest

import harness

LIMIT = 40


def topology(columns, **params):
    return {"application": "lists", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "n"}},
            "operators": {"n": {"use": "aggregate", "from": "in", "params": {"columns": columns, **params}}}}


def seconds_for(function, keys):
    with harness.Job(topology([f"{function}(x) AS items"], window="session", gap="30m")) as job:
        job.create_topics()
        job.produce("in", ({"key": f"k{i % keys}", "value": {"x": {"n": i, "a": [1, 2, 3, 4]}}, "timestamp_ms": 10**12 + i}
                           for i in range(6000)))
        before = os.times()
        job.run("--close-windows")
        after = os.times()
    return after.children_user - before.children_user


class LongLists(harness.TestCase):
    def test_each_update_has_the_first_items(self):
        """There are more keys than the cache has room for, and their lists begin alike."""
        values = [1, 12, 'a,"', "\\", '\\",[', [1, [2, "]"]], {"a": ",", "b": {}}, *(f"{n}".ljust(30, ",") for n in range(50))]
        chance = random.Random(1)
        rows = [(f"k{key}", value) for value in values[-20:] for key in range(20)]
        rows += [(f"k{min(chance.randrange(20), chance.randrange(20))}", chance.choice(values)) for _ in range(1500)]
        self.job.write(topology(["list(x) AS l", "set(x) AS s"], list_limit=LIMIT))
        self.job.create_topics()
        self.job.produce("in", ({"key": key, "value": {"x": value}} for key, value in rows))
        self.job.run()
        kept = {}
        for (key, value), result in zip(rows, self.job.consume("out"), strict=True):
            items = kept.setdefault(key, {"l": [], "s": []})
            items["l"] = [*items["l"], value][:LIMIT]
            items["s"] = items["s"] if value in items["s"] else [*items["s"], value][:LIMIT]
            self.assertEqual(json.loads(result["value"]), items)


class Cost(unittest.TestCase):
    def test_a_hot_key_is_not_much_dearer(self):
        for function in "list", "set":
            self.assertLess(seconds_for(function, 1), 5 * seconds_for(function, 2000) + 0.1, function)


if __name__ == "__main__":
    unittest.main()
