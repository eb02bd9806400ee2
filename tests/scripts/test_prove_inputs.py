#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which parts of scripts/prove a change opens, in a small project that the real CMake builds."""
import json
import unittest

import test_prove

PRESET = {"name": "dev", "generator": "Ninja", "binaryDir": "build/dev"}
FILES = {
    "CMakePresets.json": json.dumps({"version": 6, "configurePresets": [PRESET]}),
    "CMakeLists.txt": "cmake_minimum_required(VERSION 3.25)\nproject(small C)\nenable_testing()\nadd_subdirectory(tests)\n",
    "tests/CMakeLists.txt": """add_executable(test_unit unit/test_unit.c)
        add_library(plugin MODULE unit/plugin.c)
        add_test(NAME unit COMMAND test_unit)
        add_test(NAME job COMMAND true ${CMAKE_CURRENT_SOURCE_DIR}/jobs/job.py)
        add_test(NAME page COMMAND true ${CMAKE_CURRENT_SOURCE_DIR}/jobs/page.py)\n""",
    "tests/unit/test_unit.c": '#include "steps.h"\nint main(void) { return 0; }\n',
    "tests/jobs/job.py": '"""See docs/guide.md."""\nimport helper\nload(BUILD / "tests" / "libplugin.so")\n',
    "tests/jobs/page.py": 'read(ROOT / "docs" / "guide.md", ROOT.glob("operators/*/README.md"))\n',
    "tests/support/helper.py": 'run(ROOT / "scripts" / "server")\n',
    "scripts/server": '#!/bin/sh\n# See docs/guide.md.\ncat "$root/scripts/server.d/$name"\n',
    "scripts/prove.d/parts.sh": """for test in unit job page; do part $test dev x ctest --test-dir build/dev -R $test; done
        reads=examples part seeds dev x true "$first_seed"
        rare=yes product=framework/broker/kafka part library dev x ctest --test-dir build/dev -R job\n""",
}
ROUTINE = "unit job page seeds"
# A change of these files together opens these parts.
CHANGES = {
    "docs/other.md README.md tests/jobs/other.py operators/sql/test_sql.c scripts/test tests/CMakeLists.txt": "",
    "docs/guide.md": "page",
    "operators/sql/README.md examples/job.json": "page seeds",
    "tests/jobs/page.py": "page",
    "tests/unit/steps.h": "unit",
    "tests/unit/plugin.c": "job library",
    "scripts/server.d/settings.txt": "job library",
    "tests/jobs/cases/input.csv": "job page library",
    "framework/engine.c": ROUTINE,
    "operators/sql/sql.c": ROUTINE,
    "framework/broker/kafka/client.c": f"{ROUTINE} library",
}


class Inputs(test_prove.Case):
    def opened_by(self, files, addition="\n"):
        for file in files:
            self.write(file, FILES.get(file, "") + addition)
        self.prove("--all", "--list")
        for file in files:
            self.write(file, FILES.get(file, ""))
        return " ".join(name for name, state, _ in map(str.split, self.printed.splitlines()) if state == "open")

    def test_a_change_opens_only_the_parts_that_read_the_file(self):
        (self.root / "bin/cmake").unlink()
        for file in [*FILES, *" ".join(CHANGES).split()]:
            self.write(file, FILES.get(file, ""))
        self.prove("--all", jobs=2)
        self.assertEqual({files: self.opened_by(files.split()) for files in CHANGES}, CHANGES)
        settings = "target_compile_definitions(test_unit PRIVATE MORE)\nset_tests_properties(page PROPERTIES ENVIRONMENT A=1)\n"
        self.assertEqual(self.opened_by(["tests/CMakeLists.txt"], settings), "unit page")


if __name__ == "__main__":
    unittest.main()
