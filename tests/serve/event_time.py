#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run shows watermarks and late records in the metrics and in status.json; with --browser, on the page too."""
import json
import re
import sys

sys.dont_write_bytecode = True
from browser import Browser
from run import Run, expect

START_MS = 1_700_000_000_000
SENTENCE = "Node hourly has dropped 1 % of its records as late."


class Hourly(Run):
    topology = {
        "application": "shop", "instance": "a",
        "sources": {"orders": {"topic": "orders", "timestamp": "at"}},
        "operators": {"hourly": {"use": "aggregate", "from": "orders",
                                 "params": {"window": "tumbling", "size": "1h", "grace": "0ms", "emit": "update"}}},
        "sinks": {"totals": {"topic": "totals", "from": "hourly"}}}
    sent = 0

    def fill(self):
        pass

    def node(self):
        return next(node for node in self.status()["nodes"] if node["name"] == "hourly")

    def order(self, partition, times, **fields):
        """Returns when the node has counted them."""
        records = [{"key": f"k{partition}", "value": json.dumps({"at": at}), "partition": partition, **fields}
                   for at in times]
        self.call("produce", "t.json", "orders", "--format", "json", given="".join(json.dumps(one) + "\n" for one in records))
        self.sent += len(records)
        self.wait(lambda: self.node()["records_in"] == self.sent, f"{self.sent} records")

    def gauges(self):
        return dict(re.findall(r'^leat_watermark_seconds\{application="shop",node="(.*)"\} (.*)$', self.ask("/metrics")[2], re.M))

    def wait_watermark(self, seconds):
        self.wait(lambda: self.gauges() == {"hourly": seconds}, lambda: f"the watermark {seconds}, but {self.gauges()}")
        expect(self.node()["watermark_ms"] == int(seconds.replace(".", "")), f"status.json has {self.node()}")

    def expect_late(self, count, amber):
        self.wait(lambda: self.node()["late_dropped"] == count, f"{count} late records")
        summary = self.status()["summary"]
        expect(summary.endswith(SENTENCE) if amber else "late" not in summary, f"{count} of {self.sent} are late: {summary}")
        if "--browser" in sys.argv:
            with Browser() as browser:
                browser.call("Page.navigate", url=f"http://127.0.0.1:{self.port}/")
                self.wait(lambda: f"{count} dropped as late" in browser.text(), "the late records on the page")
                colour = browser.value("document.getElementById('summary').className")
                expect(colour == ("warn" if amber else "good"), f"{count} of {self.sent} are late, and the summary is {colour}")


def check_watermark(run):
    """The gauge follows the slowest task, and an older record does not lower it."""
    run.wait(lambda: run.status()["state"] == "running", "the start")
    expect(run.gauges() == {}, f"a watermark without a record: {run.gauges()}")
    run.order(0, [START_MS + 7])
    run.order(1, [START_MS + 5250])
    run.wait_watermark("1700000000.007")
    run.order(0, [START_MS + 9000, START_MS])
    run.wait_watermark("1700000005.250")


def check_late(run):
    """Exactly 1 % is not yet too many, and the sentence goes when the share falls again."""
    timely, late = START_MS + 9000, START_MS - 86_400_000
    run.order(0, [timely] * (99 - run.sent) + [late])
    run.expect_late(1, amber=False)
    run.order(0, [timely] * 98 + [late])
    run.expect_late(2, amber=True)
    run.order(0, [timely])
    run.expect_late(2, amber=False)


def check_tiles(run):
    """Old timestamps give no figure for the latency, and no tile cuts its text off on a narrow screen."""
    with Browser() as browser:
        browser.call("Page.navigate", url=f"http://127.0.0.1:{run.port}/")
        run.wait(lambda: run.order(0, [START_MS + 9000], timestamp_ms=START_MS) or "over 1 h old" in browser.text(),
                 "the note on old timestamps")
        expect("1 h p99" not in browser.text(), "the age of the timestamps is shown as a latency")
        for width in (780, 900, 1100):
            browser.screen(width, 900, "light")
            expect(browser.value("[...document.querySelectorAll('.tile dd')].every(one => one.scrollWidth <= one.clientWidth)"),
                   f"a tile is clipped at {width} pixels")


def main():
    with Hourly() as run:
        check_watermark(run)
        check_late(run)
        if "--browser" in sys.argv:
            check_tiles(run)
    print("event time is shown")


if __name__ == "__main__":
    main()
