#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A warning of a node is in the metrics and in status.json; with --browser, on the page too."""
import json
import sys

sys.dont_write_bytecode = True
from browser import Browser  # noqa: E402
from run import MARKUP, SCRIPT, Run, expect  # noqa: E402


class Warns(Run):
    """A plugin that quotes a key in a warning."""
    topology = {
        "application": "shop", "instance": "a", "workers": 2,
        "sources": {"orders": {"topic": "orders"}},
        "operators": {"remember": {"use": SCRIPT, "from": "orders"}},
        "sinks": {"totals": {"topic": "totals", "from": "remember"}}}

    def fill(self):
        self.order("pass")

    def order(self, command):
        record = {"key": MARKUP, "value": command}
        self.call("produce", "t.json", "orders", "--format", "json", given=json.dumps(record) + "\n")

    def expect_counted(self, count):
        text = self.ask("/metrics")[2]
        for node, wanted in (("remember", count), ("orders", 0)):
            line = f'leat_warnings_total{{application="shop",node="{node}"}} {wanted}\n'
            expect(line in text, f"/metrics lacks {line}{text}")


def check_page(run):
    with Browser() as browser:
        browser.call("Page.navigate", url=f"http://127.0.0.1:{run.port}/")
        run.wait(lambda: f'remember: key "{MARKUP}"' in browser.text(), "the warning on the page")
        expect(browser.value("document.getElementById('summary').className") == "warn", "the summary is not amber")
        expect(browser.value("document.querySelector('.node .warn').innerText") == "warning", "the node is not marked")
        expect(browser.value("document.images.length") == 0, "a key became markup of the page")
        expect(not browser.console, f"the console has {browser.console}")


def main():
    with Warns() as run:
        run.wait(lambda: run.status()["nodes"][-1]["records_in"] == 1, "the first result")
        expect(run.status()["warnings"] == [], "a warning without a cause")
        run.expect_counted(0)
        run.order("warn")
        run.wait(lambda: run.status()["warnings"], "the warning")
        (warning,) = run.status()["warnings"]
        expect((warning["node"], warning["id"]) == ("remember", "script") and MARKUP in warning["text"], str(warning))
        run.expect_counted(1)
        if "--browser" in sys.argv:
            check_page(run)
    print("the warning is shown")


if __name__ == "__main__":
    main()
