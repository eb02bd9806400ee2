#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What scripts/check-lint finds and remembers, with the real clang-tidy and clippy."""
import shutil
import unittest

from tree import Tree

REDUNDANT = "static inline int same(int a) { return a == a; }\n"


class Lint(Tree):
    def setUp(self):
        super().setUp()
        self.copy("scripts/check-lint")
        self.copy(".clang-tidy")
        self.write("scripts/lint-exempt.txt", "old.c\n")

    def is_checked(self, code=0):
        calls = self.write("build/calls", "")
        self.execute("scripts/check-lint", "framework/a.c", code=code)
        return calls.read_text() != ""

    def test_a_clean_file_is_checked_again_only_after_a_change_that_concerns_it(self):
        self.stub("bin/clang-tidy", f"""test $1 != --version || exec cat version
            echo >> build/calls; exec {shutil.which("clang-tidy")} "$@" """)
        files = {"framework/a.c": '#include "a.h"\n', "framework/a.h": "", "version": "1", "framework/other.h": "",
                 ".clang-tidy": (self.root / ".clang-tidy").read_text()}
        for file, text in files.items():
            self.write(file, text)
        self.assertTrue(self.is_checked())
        for file, text in files.items():
            self.write(file, text + "\n")
            self.assertEqual(self.is_checked(), file != "framework/other.h", file)
        self.write("framework/a.h", REDUNDANT)
        self.assertEqual([self.is_checked(code=123), self.is_checked(code=123)], [True, True])

    def test_it_reads_cpp(self):
        self.write("include/leat/new.hpp", REDUNDANT)
        self.assertIn("misc-redundant-expression", self.execute("scripts/check-lint", "include/leat/new.hpp", code=123))

    def test_it_reads_a_module_of_rust_with_its_crate(self):
        module = "examples/rust_operator/src/leat.rs"
        self.write("examples/rust_operator/src/lib.rs", "pub mod leat;\n")
        self.write(module, "pub fn same(a: i32) -> bool { a == a }\n")
        self.assertIn("eq_op", self.execute("scripts/check-lint", module, code=123))


if __name__ == "__main__":
    unittest.main()
