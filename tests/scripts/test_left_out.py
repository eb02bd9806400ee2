#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/conda.d/left-out.txt names each test that runs a tool of scripts/setup, which scripts/conda lacks."""
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def short_tests():
    """Returns the tests that scripts/test chooses from. A folder of its own keeps ctest from the build's logs."""
    with tempfile.TemporaryDirectory() as folder:
        build = pathlib.Path(os.environ["LEAT_BUILD"]).resolve()
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{build}")\n')
        listing = subprocess.check_output(["ctest", "--test-dir", folder, "--show-only=json-v1", "-FA", ".*",
                                           "-L", "^(unit|operator|engine|abi|package|kills)$", "-LE", "^prove$"])
    return json.loads(listing)["tests"]


def left_out():
    lines = (ROOT / "scripts/conda.d/left-out.txt").read_text().splitlines()
    return [name for line in lines if line and not line.startswith("#") for name in line.split(": ")[1].split()]


class LeftOut(unittest.TestCase):
    def test_each_test_that_runs_an_installed_tool_is_named(self):
        needing = [test["name"] for test in short_tests() if "/build/tools/" in " ".join(test.get("command", []))]
        self.assertTrue(needing)
        expression = "|".join(left_out())
        self.assertEqual([name for name in needing if not re.fullmatch(expression, name)], [])


if __name__ == "__main__":
    unittest.main()
