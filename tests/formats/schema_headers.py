#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A header with a schema's id stays only with the key or value that it describes."""
import unittest

import harness

KEY, OTHER, VALUE = "__key_schema_id", "_trace", "__value_schema_id"


def sql(columns):
    return {"use": "sql", "params": {"select": f"SELECT {columns} FROM record"}}


class Headers(harness.TestCase):
    def test_each_kind_of_node(self):
        total = {"use": "aggregate", "params": {"columns": "sum(amount) AS total"}}
        cases = {
            "passed": ({"use": "distinct", "where": "amount > 0"}, [KEY, OTHER, VALUE]),
            "rekeyed": ({"use": "distinct", "by": "shop"}, [OTHER, VALUE]),
            "summed": (total, [KEY, OTHER]),
            "grouped": ({**total, "by": "shop"}, [OTHER]),
            "renamed": (sql("shop AS town"), [KEY, OTHER]),
            "narrowed": (sql("shop"), [KEY, OTHER]),
            "widened": (sql("1 AS n, amount, shop"), [KEY, OTHER]),
            "insisted": (sql(f"shop AS town, header('{VALUE}') AS \"header.{VALUE}\""), [KEY, OTHER, VALUE]),
            "joined": ({"use": "join_streams", "from": {"left": "in", "right": "later"},
                        "params": {"before": "1s", "after": "1s"}}, [KEY, OTHER]),
        }
        self.job.write({"application": "t",
                        "sources": {"in": {"topic": "in"}, "later": {"topic": "later", "fields": ["shop"]}},
                        "operators": {name: {"from": "in", **node} for name, (node, _) in cases.items()},
                        "sinks": {f"{name}_out": {"topic": name, "from": name} for name in cases}})
        self.job.create_topics()
        for time, topic in enumerate(("in", "later"), 1000):
            self.job.produce(topic, [{"key": "o1", "value": {"shop": "Ulm", "amount": 5}, "timestamp_ms": time,
                                      "headers": [{"name": name, "value": "id"} for name in (KEY, OTHER, VALUE)]}])
        log = self.job.run("--close-windows")
        found = {name: [[header["name"] for header in record["headers"]] for record in self.job.consume(name)] for name in cases}
        self.assertEqual(found, {name: [headers] for name, (_, headers) in cases.items()})
        self.assertNotIn(VALUE, log)


if __name__ == "__main__":
    unittest.main()
