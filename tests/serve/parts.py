#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node with where, by and select is one node in the metrics and in status.json; with --browser, on the page too."""
import re
import sys

sys.dont_write_bytecode = True
from browser import Browser  # noqa: E402
from run import Run, expect  # noqa: E402


class ShortForm(Run):
    topology = {
        "application": "shop", "instance": "a", "on_error": "skip",
        "sources": {"orders": {"topic": "orders"}},
        "operators": {"first": {"use": "distinct", "from": "orders", "where": "n <> '<b>'", "by": "shop", "having": "n < 9",
                                "select": "n"}},
        "sinks": {"totals": {"topic": "totals", "from": "first"}}}

    def fill(self):
        lines = ('{"shop":1,"n":1}', '{"shop":1,"n":1}', '{"shop":2,"n":9}', '{"shop":3}', "torn")
        self.call("produce", "t.json", "orders", given="".join(line + "\n" for line in lines))

    def counts(self):
        return [(node["name"], node["records_in"], node["records_out"], node["skipped"]) for node in self.status()["nodes"]]


def check_page(run):
    with Browser() as browser:
        browser.call("Page.navigate", url=f"http://127.0.0.1:{run.port}/")
        run.wait(lambda: browser.value("document.querySelectorAll('.node').length") == 3, "three nodes on the page")
        browser.value("document.querySelector('.node.operator').onfocus()")
        expect("where n <> '<b>'; by shop; repartition first_by; having n < 9; select n" in browser.text(), browser.text())
        expect(not browser.console, f"the console has {browser.console}")


def main():
    with ShortForm() as run:
        run.wait(lambda: run.counts() == [("orders", 5, 4, 0), ("first", 4, 1, 1), ("totals", 1, 1, 0)], run.counts)
        node = run.status()["nodes"][1]
        expect([part["kind"] for part in node["parts"]] == ["where", "by", "repartition", "having", "select"], str(node))
        expect("lag" in node, f"the lag of its repartition is not the node's: {node}")
        series = re.findall(r"^(\w+\{.*node=\"(\w*)\".*\}) ", run.ask("/metrics")[2], re.M)
        expect({name for _, name in series} == {"orders", "first", "totals"}, f"/metrics has other nodes: {series}")
        expect(len(series) == len(set(series)), "/metrics has a series twice")
        if "--browser" in sys.argv:
            check_page(run)
    print("the node is shown once")


if __name__ == "__main__":
    main()
