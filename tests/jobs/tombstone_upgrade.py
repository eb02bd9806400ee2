#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rows that release 0.5.0 has left in a sorter have no entries (rule S14). It needs LEAT_OLD_BUILD."""
import unittest

import harness
from standby import OLD_BUILD
from tombstone_order import ROWS_LATER, chain, change, value_of


class Upgrade(harness.TestCase):
    def run_with(self, build, changes, *flags):
        self.job.program = build / "topology"
        self.job.produce("in", [change(*one) for one in changes])
        self.job.run(*flags)

    def values(self, key):
        return [value_of(record) for record in self.job.consume("out") if record["key"] == key]

    def test_a_tombstone_follows_a_row_that_has_waited_since_before(self):
        self.assertNotEqual(OLD_BUILD, harness.BUILD, __doc__)
        self.job.program = OLD_BUILD / "topology"
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": chain(first=ROWS_LATER),
                        "sinks": {"out": {"topic": "out", "from": "last"}}})
        self.job.create_topics(partitions=3)
        self.run_with(OLD_BUILD, [(100, 1), (122, 7, "other", 1)])
        self.run_with(harness.BUILD, [(102, 3, "another"), (123, 8, "other", 1)])
        self.assertEqual(self.values("k"), [])
        changes = [(105, None), (200, None, "later"), (201, 2, "later"), (300, 9, "other", 1)]
        self.run_with(harness.BUILD, changes, "--close-windows")
        self.assertEqual(self.values("k"), [1, None])
        self.assertEqual(self.values("later"), [None, 2])


if __name__ == "__main__":
    unittest.main()
