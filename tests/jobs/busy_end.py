#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run with --until-end, while producers go on."""
import json
import subprocess
import unittest

import harness

START, MINUTE = 1_700_000_040_000, 60_000
# The first record waits until the test has written more, which is after the run has noted its ends. Long keys are slow.
GATE = """#include <leat/operator.h>
#include <unistd.h>
static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    fclose(fopen("reached", "w"));
    while (access("open", F_OK) != 0) usleep(1000);
    if (record->key.size > 1) usleep(50000);
    return leat_forward(ctx, 0, record);
}
LEAT_OPERATOR(.name = "gate", .process = process);
"""


class Case(harness.TestCase):
    def start(self, node, gated="in"):
        self.job.write_file("gate.c", GATE)
        subprocess.run(["cc", "-shared", "-fPIC", "-I", harness.ROOT / "include", "gate.c", "-o", "gate.so"],
                       cwd=self.job.folder, check=True)
        self.job.write({"application": "t", "sources": {name: {"topic": name, "timestamp": "t"} for name in ("in", gated)},
                        "operators": {"gate": {"use": "./gate.so", "from": gated}, "n": node},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics(partitions=2)

    def send(self, topic, partition, *minutes):
        self.job.produce(topic, [{"key": "a", "partition": partition, "value": {"t": START + minute * MINUTE, topic: minute}}
                                 for minute in minutes])

    def run_while_sending(self, records, *words, seconds=harness.HANG_SECONDS):
        run = self.job.start("run", "--until-end", *words, stderr=subprocess.PIPE, text=True)
        harness.wait_until((self.job.folder / "reached").exists, "the first record")
        self.send(*records)
        self.job.write_file("open", "")
        log = run.communicate(timeout=seconds)[1]
        self.assertEqual(run.returncode, 0, log)
        return log

    def values(self):
        return [json.loads(record["value"]) for record in self.job.consume("out")]

    def counts(self):
        return [((row["window_start"] - START) // MINUTE, row["count"]) for row in self.values()]


class BusyEnd(Case):
    def start_windows(self):
        self.start({"use": "aggregate", "from": "gate", "by": "key", "params": {"window": "tumbling", "size": "1m"}})
        self.send("in", 0, 0, 1, 2, 3, 4)
        self.send("in", 1, 0, 1)

    def test_a_partition_with_later_records_holds_event_time(self):
        self.start_windows()
        self.assertIn("left for the next one", self.run_while_sending(("in", 1, 2)))
        self.assertEqual(self.counts(), [(0, 2)])
        self.send("in", 1, 3)
        self.assertNotIn("level=warn", self.job.run("--close-windows"))
        self.assertEqual(self.counts(), [(0, 2), (1, 2), (2, 2), (3, 2), (4, 1)])

    def test_it_does_so_also_when_a_task_with_two_inputs_has_taken_them(self):
        self.start({"use": "aggregate", "from": ["in", "gate"], "by": "key", "params": {"window": "tumbling", "size": "1m"}},
                   gated="behind")
        self.send("behind", 0, 0)
        self.send("in", 0, *[0] * 20000, 4)  # The worker polls again before it has read so many.
        self.run_while_sending(("behind", 0, 1))
        self.assertEqual(self.counts(), [(0, 20001)])
        self.send("behind", 0, 2)
        self.job.run()
        self.assertEqual(self.counts(), [(0, 20001), (1, 1), (2, 1)])

    def test_close_windows_takes_the_input_at_the_start_as_complete(self):
        self.start_windows()
        self.run_while_sending(("in", 1, 9), "--close-windows")
        self.assertEqual(self.counts(), [(0, 2), (1, 2), (2, 1), (3, 1), (4, 1)])

    def test_records_wait_for_a_table_with_later_rows(self):
        self.start({"use": "join_table", "from": {"left": "in", "right": "gate"}, "by": {"left": "key", "right": "key"},
                    "params": {"history": "1h"}}, gated="rows")
        self.send("rows", 0, 0, 2)
        self.send("in", 0, 1, 5)
        self.run_while_sending(("rows", 0, 4))
        self.assertEqual([row["right"]["rows"] for row in self.values()], [0])
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual([row["right"]["rows"] for row in self.values()], [0, 4])


if __name__ == "__main__":
    unittest.main()
