#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/check-includes finds each kind of mistake that is planted in a clean tree."""
import sys
import unittest

from harness import ROOT
from tree import Tree

CLEAN = {
    "docs/internals/architecture.md": "engine -> base\nbase -> nothing\n",
    "scripts/include-circles.txt": "# None are known.\n",
    "framework/base/bytes.h": "",
    "framework/base/log.h": '#include "base/bytes.h"\n',
    "framework/engine/worker.h": '#include "base/log.h"\n',
    "framework/engine/CMakeLists.txt": "target_link_libraries(leat_engine leat_base)\n",
    "operators/base/field.h": "",
    "operators/base/CMakeLists.txt": "add_library(operators_base STATIC field.c)\n",
}


class Includes(Tree):
    def check(self, planted, code):
        for name, text in (CLEAN | planted).items():
            self.write(name, text)
        return self.execute(sys.executable, ROOT / "scripts/check-includes", self.root, code=code)

    def finds(self, name, text, message):
        self.assertRegex(self.check({name: text}, 1), f"(?m)^{name}:1: .*{message}")

    def test_the_clean_tree_passes(self):
        self.assertEqual(self.check({}, 0), "4 files keep the include rules\n")

    def test_an_include_of_operators(self):
        for header in ('"base/field.h"', '"operators/base/field.h"', "<base/field.h>"):
            self.finds("framework/engine/worker.c", f"#include {header}\n", "may include nothing of operators/")

    def test_a_link_with_operators(self):
        for word in ("operators_base", "${PROJECT_SOURCE_DIR}/operators/base/field.c"):
            self.finds("framework/engine/CMakeLists.txt", f"target_link_libraries(x {word})\n", "link nothing of operators/")

    def test_a_path_that_goes_up(self):
        self.finds("operators/split/split.c", '#include "../base/field.h"\n', 'without "../"')

    def test_a_new_circle(self):
        self.finds("framework/base/bytes.c", '#include "base/log.h"\n', "new circle")

    def test_a_missing_arrow(self):
        self.finds("framework/base/arena.c", '#include "engine/worker.h"\n', "no arrow base -> engine")

    def test_an_arrow_that_nothing_needs(self):
        self.assertIn("no include needs the arrow engine -> base", self.check({"framework/engine/worker.h": ""}, 1))


if __name__ == "__main__":
    unittest.main()
