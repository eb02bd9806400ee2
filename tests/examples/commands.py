#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Holds docs/reference/commands.md to `--help`: it has a section for each command, and names only options that exist."""
import re
import subprocess
import unittest

from harness import BUILD, ROOT

PAGE = (ROOT / "docs/reference/commands.md").read_text(encoding="utf-8")
SECTIONS = re.findall(r"^## ([a-z]+)\n(.*?)(?=^## |\Z)", PAGE, re.M | re.S)


def help_of(*command):
    return subprocess.run([BUILD / "topology", *command, "--help"], check=True, capture_output=True, text=True).stdout


class Commands(unittest.TestCase):
    commands = re.findall(r"^  ([a-z]+) ", help_of(), re.M)

    def test_each_command_has_one_section(self):
        self.assertIn("run", self.commands)
        self.assertEqual([name for name, _ in SECTIONS], self.commands)

    def test_the_named_options_exist(self):
        options = {name: re.findall(r"^  (--[a-z-]+)", help_of(name), re.M) for name in self.commands}
        for name, text in SECTIONS:
            # An option belongs to the section's command, unless another stands before it, as in `produce --sort`.
            for word, option in re.findall(r"(?:`(?:topology )?([a-z]+) )?(--[a-z][a-z-]*)", text):
                with self.subTest(section=name):
                    self.assertIn(option, options.get(word, options[name]))


if __name__ == "__main__":
    unittest.main()
