#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The tester of the pages notices each line that a page has too few or too many."""
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
from examples import follow

WARNS, LOGS = "echo 'time=1 level=warn late' >&2", "echo 'time=1 level=info running' >&2"


class Pages(unittest.TestCase):
    def follow(self, commands, *blocks, after=""):
        with tempfile.TemporaryDirectory() as directory:
            follow(f"```sh\n{commands}\n```\n" + "".join(f"```\n{block}\n```\n" for block in blocks) + after, directory)

    def refuses(self, commands, *blocks, after=""):
        with self.assertRaisesRegex(AssertionError, "the page shows"):
            self.follow(commands, *blocks, after=after)

    def test_an_extra_line_fails_wherever_it_is(self):
        self.follow("seq 3", "1\n2\n3")
        for shown in ("2\n3", "1\n3", "1\n2"):
            self.refuses("seq 3", shown)
            self.refuses("seq 3", shown, after="```sh\ntrue\n```\n")
        self.refuses("echo 1; echo 1", "1")

    def test_a_missing_or_moved_line_fails(self):
        self.refuses("seq 2", "1\n2\n3")
        self.refuses("seq 2", "2\n1")

    def test_the_blocks_after_a_command_count_together(self):
        self.follow("seq 3", "1", "2\n3")
        self.refuses("seq 3", "1", "3")

    def test_dots_in_a_line_stand_for_no_further_line(self):
        self.follow("echo 123", "1...")
        self.refuses("echo 123; echo 4", "1...")

    def test_dots_alone_stand_for_any_lines(self):
        self.follow(f"seq 4; {WARNS}", "1\n...\n4")
        self.refuses("seq 5", "1\n...\n4")

    def test_standard_error_is_shown_or_marked_except_for_information(self):
        self.follow(f"{LOGS}; seq 1", "1")
        self.follow(f"{LOGS}; seq 1", "... running\n1")
        self.follow(f"{WARNS}; seq 1", "... late\n1")
        self.follow(f"{WARNS}; seq 1", "1\n... (a warning)")
        self.refuses(f"{WARNS}; seq 1", "1")
        self.refuses(f"{WARNS}; seq 2", "1\n... (a warning)")


if __name__ == "__main__":
    unittest.main()
