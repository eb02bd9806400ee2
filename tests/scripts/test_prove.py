#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What scripts/prove runs, remembers and reports, with parts that only note their names."""
import signal
import subprocess
import unittest

from harness import HANG_SECONDS, wait_until
from tree import Tree

PARTS = """part one dev 'the first' note one
part group/two asan 'the second' note two
part group/three dev 'the third' note three "$minutes"
"""


class Prove(Tree):
    def setUp(self):
        super().setUp()
        self.copy("scripts/prove")
        self.write("scripts/prove.d/parts.sh", PARTS)
        self.stub("scripts/setup")
        self.stub("bin/cmake", "! test -e build/broken")
        self.stub("bin/note", """echo $1 >> build/ran; echo "$1 used $LEAT_BUILD"
            if test -e build/hang-$1; then exec sleep 600; fi; ! test -e build/fail-$1""")
        self.commit()

    def prove(self, *options, code=0):
        """Returns the parts that ran."""
        ran = self.write("build/ran", "")
        self.printed = self.execute("scripts/prove", *options, code=code)
        return ran.read_text().split()

    def test_it_goes_on_after_a_failure_and_repeats_only_that(self):
        fault = self.write("build/fail-two", "")
        self.assertEqual(self.prove(code=1), ["one", "two", "three"])
        self.assertRegex(self.printed, r"group/two +\| FAILED")
        self.assertEqual(self.prove("--list"), [])
        self.assertEqual([line.split()[1] for line in self.printed.splitlines()], ["passed", "open", "passed"])
        fault.unlink()
        self.assertEqual(self.prove(), ["two"])
        self.assertEqual(self.prove(), [])
        self.assertIn("two used build/asan", self.printed)

    def test_a_result_holds_for_one_commit_and_one_command(self):
        self.prove()
        self.assertEqual(self.prove("--minutes", "7"), ["three"])
        self.write("changed", "")
        for _ in range(2):
            self.assertEqual(self.prove("--only", "one"), ["one"])
        self.commit()
        self.assertEqual(self.prove("--only", "group"), ["two", "three"])
        self.assertEqual(self.prove("--only", "group/t", code=2), [])

    def test_a_failure_of_a_repeated_part_ends_its_pass(self):
        self.prove("--only", "one")
        self.write("build/fail-one", "")
        self.assertEqual(self.prove("--only", "one", "--again", code=1), ["one"])
        self.assertEqual(self.prove("--only", "one", code=1), ["one"])

    def test_a_failed_build_fails_its_part(self):
        self.write("build/broken", "")
        self.assertEqual(self.prove(code=1), [])

    def test_a_part_is_stopped_at_the_limit(self):
        self.write("build/hang-one", "")
        self.environment["LEAT_PART_LIMIT"] = "0.1s"
        self.prove("--only", "one", code=1)
        self.assertIn("stopped after 0.1s", self.printed)

    def test_it_continues_after_an_interruption(self):
        hang, ran = self.write("build/hang-two", ""), self.write("build/ran", "")
        with subprocess.Popen(["scripts/prove"], cwd=self.root, env=self.environment, stdout=subprocess.DEVNULL) as run:
            wait_until(lambda: "two" in ran.read_text(), lambda: "the second part does not start")
            run.send_signal(signal.SIGTERM)
            self.assertEqual(run.wait(HANG_SECONDS), 130)
        hang.unlink()
        self.assertEqual(self.prove(), ["two", "three"])


if __name__ == "__main__":
    unittest.main()
