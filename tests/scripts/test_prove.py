#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What scripts/prove runs, remembers and reports, with parts that only note their names."""
import json
import shutil
import signal
import subprocess
import unittest

from harness import HANG_SECONDS, ROOT, wait_until
from tree import Tree

PARTS = """part one dev 'the first' note one
part group/two asan 'the second' note two
part group/three dev 'the third' note three "$minutes"
rare=yes part four dev 'the fourth' note four
rare=yes part five dev 'the fifth' note five
"""


class Case(Tree):
    def setUp(self):
        super().setUp()
        self.copy("scripts/prove")
        shutil.copytree(ROOT / "scripts/prove.d", self.root / "scripts/prove.d")
        self.write("scripts/prove.d/parts.sh", PARTS)
        self.stub("scripts/setup")
        self.stub("bin/cmake", 'test $1 != --build || { echo $2 >> build/built; ! test -e build/broken; }')
        self.stub("bin/note", """echo $1 >> build/ran; echo "$1 used $LEAT_BUILD"
            if test -e build/hang-$1; then exec sleep 600; fi; ! test -e build/fail-$1""")
        for preset in "dev", "asan":
            self.write(f"build/{preset}/build.ninja", "")
            self.write(f"build/{preset}/CTestTestfile.cmake", "")
        self.write("framework/engine.c", "")
        self.commit()

    def prove(self, *options, code=0, jobs=1, seconds=None):
        """Returns the parts that ran. `seconds` has their earlier lengths, which decide their order."""
        ran = self.write("build/ran", "")
        self.write("build/prove/seconds.json", json.dumps(seconds or {}))
        self.printed = self.execute("scripts/prove", "--jobs", str(jobs), *options, code=code)
        return ran.read_text().split()


class Schedule(Case):
    def declare_tests(self, **properties):
        """Each test is a part, and notes its name."""
        tests = {"kafka_up": "FIXTURES_SETUP kafka", "kafka_down": "FIXTURES_CLEANUP kafka", **properties}
        self.write("build/dev/CTestTestfile.cmake", "".join(
            f"add_test({name} note {name})\nset_tests_properties({name} PROPERTIES WORKING_DIRECTORY {self.root} {more})\n"
            for name, more in tests.items()))
        return self.write("scripts/prove.d/parts.sh", "".join(
            f"part {name} dev x ctest --test-dir build/dev -FA kafka -R ^{name}$\n" for name in properties))

    def test_long_parts_come_first_and_each_preset_is_built_once(self):
        self.assertEqual(self.prove(seconds={"one": 1, "group/two": 3, "group/three": 2}), ["two", "three", "one"])
        self.assertEqual((self.root / "build/built").read_text(), "build/asan\nbuild/dev\n")

    def test_two_parts_run_beside_a_busy_one_of_low_priority(self):
        self.stub("bin/meet", "echo $1$(nice) >> build/ran; until test $(wc -l < build/ran) = 3; do sleep 0.01; done")
        self.write("scripts/prove.d/parts.sh", "part a dev x meet a; part b dev x meet b; load=busy part c dev x meet c")
        usual = int(self.execute("nice"))
        self.assertEqual(sorted(self.prove(jobs=9)), [f"a{usual}", f"b{usual}", f"c{min(usual + 10, 19)}"])

    def test_timed_serial_and_locked_tests_do_not_overlap(self):
        self.stub("bin/note", "echo $1 >> build/ran; sleep 0.1; echo $1 >> build/ran")
        self.declare_tests(a="RESOURCE_LOCK port", b="RESOURCE_LOCK port", s="RUN_SERIAL TRUE", t="LABELS timed")
        self.assertEqual("".join(self.prove(jobs=9)), "ttssaabb")

    def test_parts_share_a_kafka_until_one_fails_or_a_test_comes_again(self):
        parts = self.declare_tests(**dict.fromkeys("abc", "FIXTURES_REQUIRED kafka"))
        parts.write_text(parts.read_text() + "part again dev x ctest --test-dir build/dev -FA kafka -R ^c$")
        self.write("build/fail-b", "")
        self.assertEqual(self.prove(code=1),
                         [name for tests in ("ab", "c", "c") for name in ("kafka_down", "kafka_up", *tests, "kafka_down")])


class Receipts(Case):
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
        changed = self.write("framework/changed", "")
        self.assertEqual(self.prove("--only", "one"), ["one"])
        self.commit()
        self.assertEqual(self.prove(), ["two", "three"])
        changed.write_text("again")
        self.assertEqual(self.prove("--only", "group"), ["two", "three"])
        changed.unlink()
        self.assertEqual(self.prove(), [])
        self.assertEqual(self.prove("--only", "group/t", code=2), [])

    def test_a_change_during_a_part_leaves_it_open(self):
        self.stub("bin/cmake", "test $1 != --build || touch framework/changed")
        self.prove("--only", "one")
        (self.root / "framework/changed").unlink()
        for _ in range(2):  # Neither the files from before the change nor those from after it have passed.
            self.assertEqual(self.prove("--only", "one"), ["one"])

    def test_three_turns_run_each_rare_part_once(self):
        ran = [self.prove("--all", "--again", "--turn", turn) for turn in "789"]
        self.assertEqual(ran, [["one", "two", "three", *rare] for rare in (["four"], ["five"], [])])
        self.assertEqual(self.prove("--turn", "1", code=2), [])

    def test_seeds_are_new_after_a_change_of_the_product(self):
        self.write("scripts/prove.d/parts.sh", 'part seeds dev seeds note "$first_seed"')
        [first] = self.prove()
        self.write("operators/sql/test_sql.py", "")
        self.assertEqual(self.prove("--again"), [first])
        self.write("framework/changed", "")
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
        with subprocess.Popen(["scripts/prove", "--jobs", "1"], cwd=self.root, env=self.environment,
                              stdout=subprocess.DEVNULL) as run:
            wait_until(lambda: "two" in ran.read_text(), lambda: "the second part does not start")
            run.send_signal(signal.SIGTERM)
            self.assertEqual(run.wait(HANG_SECONDS), 130)
        hang.unlink()
        self.assertEqual(self.prove(), ["two", "three"])


if __name__ == "__main__":
    unittest.main()
