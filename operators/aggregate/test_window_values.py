#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Windows with many panes have the right counted values, however their keys come and go."""
import json
import random
import statistics
import unittest

import harness

START, STEP, SIZE = 10**12, 10, 600


class ManyPanes(harness.TestCase):
    def test_each_window_has_the_values_that_came_before_it_closed(self):
        """Some records are late for a part of their windows. Most keys are in few panes, and some in many."""
        self.job.write({"application": "panes", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "n"}},
                        "operators": {"n": {"use": "aggregate", "from": "in", "params": {
                            "window": "hopping", "size": f"{SIZE}ms", "advance": f"{STEP}ms", "grace": "0ms",
                            "columns": ["median(x) AS m", "count(DISTINCT y) AS d", "list(x) AS l"]}}}})
        self.job.create_topics(partitions=1)
        chance, rows, newest = random.Random(1), [], 0
        for now in range(0, 2400, 3):
            time = now - chance.randrange(300) if chance.random() < 0.02 and now > 300 else now
            key = f"k{chance.choice([0, 1 + now // 500, chance.randrange(60)])}"
            rows.append((key, time, newest, {"x": chance.randrange(40), "y": "y" * chance.randrange(30)}))
            newest = max(newest, time)
        self.job.produce("in", [{"key": key, "timestamp_ms": START + time, "value": value} for key, time, _, value in rows])
        self.job.run("--close-windows")
        expected = {}
        for key, time, arrival, value in sorted(rows, key=lambda row: row[1] // STEP):
            for end in range(max(time, arrival) // STEP * STEP + STEP, time + SIZE + 1, STEP):
                expected.setdefault((key, START + end), []).append(value)
        found = {(record["key"], (value := json.loads(record["value"]))["window_end"]): (value["m"], value["d"], value["l"])
                 for record in self.job.consume("out")}
        self.assertEqual(found.keys(), expected.keys())
        for window, values in expected.items():
            numbers = [value["x"] for value in values]
            self.assertEqual(found[window], (statistics.median(numbers), len({value["y"] for value in values}), numbers), window)


if __name__ == "__main__":
    unittest.main()
