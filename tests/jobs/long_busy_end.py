#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run with --until-end that outlasts a sorter's limit of a minute, while a partition has later records."""
import json
import unittest

from busy_end import Case


class LongRun(Case):
    def test_the_sorter_keeps_what_waits_for_that_partition(self):
        self.start({"use": "aggregate", "from": "gate", "by": "key", "order": "time",
                    "params": {"columns": ["last(value.\"in\") AS last"]}})
        job = json.loads((self.job.folder / "job.json").read_text())
        job["sources"]["other"] = {"topic": "other"}
        job["operators"]["slow"] = {"use": "./gate.so", "from": "other"}
        job["sinks"]["copy"] = {"topic": "copy", "from": "slow"}
        self.job.write(job)
        self.job.create_topics(partitions=2)
        self.job.produce("other", [{"key": "slow", "value": ""}] * 1400)
        self.send("in", 0, 0, 4)
        self.send("in", 1, 1)
        self.run_while_sending(("in", 1, 2), seconds=300)
        self.job.run("--close-windows")
        self.assertEqual([row["last"] for row in self.values()], [0, 1, 2, 4])


if __name__ == "__main__":
    unittest.main()
