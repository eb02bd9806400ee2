#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints and bounds the instructions a Nexmark bid takes through sql, the engine and the embedded broker.

The figure is the difference between a long and a short run under callgrind, so the start does not count.
"""
import json
import pathlib
import re
import subprocess
import tarfile
import tempfile
import unittest

from harness import BUILD, ROOT

TOPOLOGY = BUILD / "topology"
NEXMARK = ROOT / "bench" / "nexmark"
IN_LIST = "SELECT * FROM record WHERE Bid.channel IN ('Google', 'Facebook', 'Baidu')"


def read_bids():
    with tarfile.open(NEXMARK / "sample.tar.xz") as sample:
        values = [json.loads(line)["value"] for line in sample.extractfile("events.jsonl")]
    return [value + "\n" for value in values if value.startswith('{"Bid"')]


def count_instructions(topology, bids):
    """Returns the instructions of a run over the bids, and the number of its results."""
    with tempfile.TemporaryDirectory(prefix="leat-cost.") as name:
        folder = pathlib.Path(name)

        def call(command, *words, under=(), given=""):
            return subprocess.run([*under, TOPOLOGY, command, "t.json", *words], cwd=folder, input=given, text=True,
                                  capture_output=True, timeout=600, check=True).stdout

        (folder / "t.json").write_text(json.dumps(topology))
        call("topics", "create")
        call("produce", "events", given="".join(bids))
        call("run", "--until-end", under=("valgrind", "--tool=callgrind", "--callgrind-out-file=counts"))
        results = call("consume", next(iter(topology["sinks"].values()))["topic"], "--until-end").count("\n")
        return int(re.search(r"^summary: (\d+)", (folder / "counts").read_text(), re.MULTILINE)[1]), results


class Cost(unittest.TestCase):
    def expect_at_most(self, bound, query, select=None):
        topology = json.loads((NEXMARK / f"{query}.json").read_text())
        if select is not None:
            topology["operators"] = {"bids": {"use": "sql", "from": "events", "params": {"select": select}}}
        bids = read_bids()
        (short, few), (long, many) = (count_instructions(topology, bids * times) for times in (1, 3))
        each = (long - short) // (2 * len(bids))
        print(f"{select or query:.100}: {each} instructions a record")
        self.assertGreater(few, 0)
        self.assertEqual(many, 3 * few)
        self.assertLessEqual(each, bound)

    def test_five_columns(self):
        self.expect_at_most(8_000, "q1")

    def test_a_modulo(self):
        self.expect_at_most(10_500, "q2")

    def test_a_constant_list(self):
        self.expect_at_most(11_000, "q2", IN_LIST)

    def test_long_lists_are_looked_up(self):
        numbers = ", ".join(str(-n) for n in range(1, 2000))
        texts = ", ".join(f"'channel {n}'" for n in range(2000))
        select = IN_LIST.replace("('Google'", f"({texts}, 'Google'")
        self.expect_at_most(12_000, "q2", f"{select} AND Bid.price NOT IN ({numbers})")


if __name__ == "__main__":
    unittest.main()
