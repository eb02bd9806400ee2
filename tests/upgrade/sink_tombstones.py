#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Release 0.6.0 has dropped the tombstones of a sink `files`."""
import unittest

from upgrade_case import UpgradeCase


class Upgrade(UpgradeCase):
    def test_the_sink_goes_on_once_the_file_says_skip(self):
        sink = {"from": "in", "use": "files", "params": {"folder": "out", "compression": "none"}}
        self.begin({"sources": {"in": {"topic": "in"}}, "sinks": {"lake": sink}},
                   {"in": [{"key": "a", "value": "1"}, {"key": "a", "value": None}]})
        self.job.produce("in", [{"key": "b", "value": "2"}, {"key": "b", "value": None}, {"key": "c", "value": "3"}])
        self.assertIn('"tombstones": "skip"', self.job.run(code=1))
        self.edit("sinks.lake.params.tombstones", "skip")
        self.job.run()
        self.assertEqual("".join(path.read_text() for path in sorted((self.job.folder / "out").iterdir())), "1\n2\n3\n")


if __name__ == "__main__":
    unittest.main()
