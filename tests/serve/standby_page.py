#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The page shows an instance's standby copies while they catch up and when they are warm."""
import re
import sys
import unittest

import harness
from browser import Browser

sys.path.append(str(harness.ROOT / "tests" / "jobs"))
from standby import Count, Instance  # noqa: E402


class Page(Count):
    def test_copies_are_shown_until_their_tasks_run_here(self):
        a = Instance(self.job, "a")
        self.count_all_keys()
        with Browser() as browser:
            def await_text(pattern):
                harness.wait_until(lambda: re.search(pattern, browser.text()), browser.text)

            with self.lock_a_task("b"):
                b = Instance(self.job, "b")
                b.wait(lambda status: status["standbys"])
                browser.call("Page.navigate", url=f"http://127.0.0.1:{b.port}/")
                await_text(r"4 copies of tasks that are not here\s+in 1 of 4 catching up")
            await_text(r"2 copies of tasks that are not here\s+in at most .+ old")
            a.stop()
            await_text("4 of 4 running here")
            self.assertNotIn("tasks that are not here", browser.text())
            self.assertFalse(browser.console)


if __name__ == "__main__":
    unittest.main()
