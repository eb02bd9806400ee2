#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The page of an instance that keeps up shows the lag of one that does not. Screenshots are left in the build directory."""
import os
import re
import unittest

import harness
from browser import Browser
from prometheus import Shop, ask
from run import free_port


class Page(unittest.TestCase):
    def test_the_lag_of_another_instance_is_shown(self):
        with Shop() as run, Browser() as browser:
            def await_line(pattern, colour):
                def line():
                    return browser.value("(job => job && !job.hidden ? job.className + ' ' + job.innerText : '')"
                                         "(document.getElementById('job'))")
                run.wait(lambda: re.fullmatch(f"{colour} All instances: {pattern}", line()), line)

            alone = {"partitions": 4, "partitions_here": 4, "lag": 0, "lag_packs": 0, "lag_ms": 0}
            run.wait(lambda: run.status()["job"] == alone, "the lag of a job with one instance")
            browser.call("Page.navigate", url=f"http://127.0.0.1:{run.port}/")
            run.wait(lambda: "4 of 4 running here" in browser.text(), browser.text)
            self.assertNotIn("All instances", browser.text())
            port = free_port()
            with run.beside(harness.BUILD / "topology", "run", "t.json", "--set", "instance=b", "--http", str(port)):
                run.wait(lambda: [task["state"] for task in ask(port, "/status.json")["tasks"]] == ["running"] * 2,
                         "the tasks of b")
                await_line(r"no lag\.", "good")
                theirs = [task["partition"] for task in ask(port, "/status.json")["tasks"]]
                os.mkfifo(f"{run.folder}/gate")  # The operator waits there until the pipe has a reader.
                run.order("mark gate", [600 if partition in theirs else 0 for partition in range(run.partitions)])
                await_line(r"lag of 1,200 records, for at least [\d.]+ s\.", "warn")
                self.assertEqual(run.status()["nodes"][0]["lag"], 0)
                for width, scheme in ((1400, "light"), (400, "dark")):
                    browser.screen(width, 800, scheme)
                    (harness.BUILD / f"job-lag-{width}.png").write_bytes(browser.picture())
                self.addCleanup(os.close, os.open(f"{run.folder}/gate", os.O_RDWR))
                await_line(r"no lag\.", "good")
            self.assertFalse(browser.console)
            run.kill()


if __name__ == "__main__":
    unittest.main()
