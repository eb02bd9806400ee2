#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What scripts/prove runs, remembers and reports, with parts that only note their names."""
import signal
import subprocess
import unittest

from harness import HANG_SECONDS, wait_until
from tree import Tree

PARTS = """part one dev 'the first' note one
reads=. part group/two asan 'the second' note two
part group/three dev 'the third' note three "$minutes"
rare=yes reads=model part four dev 'the fourth' note four
rare=yes part five dev 'the fifth' note five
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

    def test_a_result_holds_for_the_same_files_and_command(self):
        self.prove()
        self.assertEqual(self.prove("--minutes", "7"), ["three"])
        changed = self.write("changed", "")
        self.assertEqual(self.prove("--only", "one"), ["one"])
        self.commit()
        self.assertEqual(self.prove(), ["two", "three"])
        changed.write_text("again")
        self.assertEqual(self.prove("--only", "group"), ["two", "three"])
        changed.unlink()
        self.assertEqual(self.prove(), [])
        self.assertEqual(self.prove("--only", "group/t", code=2), [])

    def test_a_change_opens_only_the_parts_that_read_the_file(self):
        self.prove("--all")
        for file, opened in (("docs/page.md", ["two"]), ("README.md", ["two"]),
                             ("examples/README.md", ["one", "two", "three", "five"]),
                             ("model/a", ["one", "two", "three", "four", "five"])):
            self.write(file, "")
            self.assertEqual(self.prove("--all"), opened, file)

    def test_a_change_during_a_part_leaves_it_open(self):
        self.stub("bin/cmake", "touch changed")
        self.prove("--only", "one")
        (self.root / "changed").unlink()
        for _ in range(2):  # Neither the files from before the change nor those from after it have passed.
            self.assertEqual(self.prove("--only", "one"), ["one"])

    def test_three_turns_run_each_rare_part_once(self):
        ran = [self.prove("--all", "--again", "--turn", turn) for turn in "789"]
        self.assertEqual(ran, [["one", "two", "three", *rare] for rare in (["four"], ["five"], [])])
        self.assertEqual(self.prove("--turn", "1", code=2), [])

    def test_seeds_are_new_after_a_change_of_the_code(self):
        self.write("scripts/prove.d/parts.sh", 'part seeds dev seeds note "$first_seed"')
        [first] = self.prove()
        self.write("changed", "")
        [second] = self.prove()
        self.assertNotEqual(first, second)
        self.assertEqual(self.prove("--first-seed", "5"), ["5"])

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
