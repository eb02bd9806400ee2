#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/test --full passes only if each program that it calls does. Stubs stand in for them."""
import unittest

from tree import Tree

STUBS = ["scripts/setup", "scripts/check-format", "scripts/check-includes", "scripts/check-tidy", "scripts/check-lint",
         "bin/cmake", "bin/ctest", "build/dev/tests/simulate", "tests/kafka/wrappers.py"]


class Gate(Tree):
    def setUp(self):
        super().setUp()
        self.copy("scripts/test")
        self.write("build/asan/kafka_address", "127.0.0.1:1")
        self.write("tests/simulation/failed-seeds.txt", "77 once failed\n")
        for name in STUBS:
            self.stub(name, 'case "${0##*/} $*" in $FAILING) exit 1 ;; esac')
        self.commit()

    def test_it_passes_if_all_do(self):
        self.assertIn("16 passed, 0 failed, 0 skipped", self.execute("scripts/test", "--full"))

    def test_the_summary_counts_what_tests_have_skipped(self):
        self.write("build/dev/Testing/Temporary/LastTest.log",
                   "1/3 Test: some\nOK (skipped=12)\n2/3 Test: whole\nOK\n3/3 Test: crash\ncrash: SKIPPED network cuts\n")
        # Two steps run tests, and both find this log.
        left_out, _, totals = self.execute("scripts/test", "--quick").split("\n\n")[1:]
        self.assertEqual(left_out.splitlines()[1:], ["crash: SKIPPED network cuts", "some: SKIPPED 12 of its tests"] * 2)
        self.assertEqual(totals, "5 passed, 0 failed, 26 skipped\n")

    def test_it_fails_in_the_step_whose_program_fails(self):
        for step, failing in (("style", "check-includes*"), ("ASan build", "cmake --build build/asan*"),
                              ("parts", "ctest *asan*kills|power*"), ("kills", "ctest *-L ^kills*"),
                              ("simulation", "simulate --seeds 77..77 *"), ("power", "ctest *-L ^(power*"),
                              ("wrappers", "wrappers.py*"), ("lint", "check-lint*")):
            with self.subTest(step):
                self.environment["FAILING"] = failing
                self.assertRegex(self.execute("scripts/test", "--full", code=1), f"(?m)^{step} .* FAILED")

    def test_it_fails_if_a_test_leaves_a_file(self):
        self.stub("scripts/check-tidy", "touch left-behind")
        self.assertRegex(self.execute("scripts/test", "--full", code=1), "(?m)^clone .* FAILED")


if __name__ == "__main__":
    unittest.main()
