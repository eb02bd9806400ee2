#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""page.py [FOLDER]: the page in a real browser, asking a real run of 30 nodes and 64 tasks.

The run is held in each state while the page is looked at: on a desk and on a phone, dark and light. FOLDER gets pictures.
"""
import fcntl
import json
import os
import pathlib
import re
import shutil
import socket
import sys
import threading
import time

sys.dont_write_bytecode = True
from browser import Browser  # noqa: E402
from run import MARKUP, SCRIPT, Run, expect  # noqa: E402

SCREENS = ((1400, 900, "dark"), (1400, 900, "light"), (390, 800, "light"), (390, 800, "dark"))
BACKGROUNDS = {"dark": "rgb(17, 19, 21)", "light": "rgb(247, 247, 245)"}
# What is wider than its room, and nodes that lie on each other.
MISPLACED = """(() => {
    const all = selector => [...document.querySelectorAll(selector)]
    const meet = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom
    const covered = a => all(".node").some(b => a != b && meet(a.getBoundingClientRect(), b.getBoundingClientRect()))
    return all("html, section, #summary, #graph, .tile dt, .tile dd").filter(one => one.scrollWidth > one.clientWidth)
        .concat(all(".node").filter(covered)).map(one => `${one.tagName} ${one.id} ${one.innerText.slice(0, 50)}`)
})()"""


def large_topology():
    """A source and two operators, then three branches of nine nodes."""
    operators = {"parse": {"use": SCRIPT, "from": "orders", "on_error": "dead_letter"},
                 "remember": {"use": SCRIPT, "from": "parse", "on_error": "skip",
                              "params": {"do": "on unknown;bad unknown;put a k v;pass"}}}
    repartitions, sinks = {}, {}
    for name in ("product", "region", "customer_and_payment_method"):
        operators[name] = {"use": SCRIPT, "from": "remember", "params": {"do": "pass"}}
        repartitions[f"by_{name}"] = {"from": name}
        operators[f"{name}_count"] = {"use": "aggregate", "from": f"by_{name}", "params": {"function": "count"}}
        for twig in ("a", "b", "c"):
            operators[f"{name}_{twig}"] = {"use": "aggregate", "from": f"{name}_count", "table": False,
                                           "params": {"function": "sum"}}
            sinks[f"{name}_{twig}_out"] = {"topic": "totals", "from": f"{name}_{twig}"}
    return {"application": "shop", "instance": "a", "dead_letter": "totals", "state": {"durability": "fast"},
            "broker": {"transaction_timeout": "5m", "session_timeout": "5m"},
            "sources": {"orders": {"topic": "orders"}}, "operators": operators, "repartitions": repartitions, "sinks": sinks}


class Large(Run):
    topology = large_topology()
    partitions = 16

    def order(self, scripts, **fields):
        """The operator `parse` does what they say."""
        self.call("produce", "t.json", "orders", "--format", "json",
                  given="".join(json.dumps({"key": f"k{i}", "value": script, **fields}) + "\n" for i, script in enumerate(scripts)))

    def fill(self):
        self.order(["pass"] * 500 + ["fwd unknown"] * 3 + ["bad " + MARKUP.replace(" ", "/")] * 2)


def look(browser, state, colour, *patterns):
    """Waits until the page says all that; then it must do so on each screen."""
    def missing(text):
        return [pattern for pattern in patterns if not re.search(pattern, text)]

    for width, height, scheme in SCREENS:
        where = f"{state}-{width}-{scheme}"
        browser.screen(width, height, scheme)
        end = time.monotonic() + 90
        while True:
            text, found = browser.value("[document.body.innerText, document.getElementById('summary').className]")
            if not missing(text):
                break
            expect(time.monotonic() < end, f"{where}: the page lacks {missing(text)}:\n{text}\n{browser.console}")
            time.sleep(0.1)
        if len(sys.argv) > 1:
            pathlib.Path(sys.argv[1], f"{where}.png").write_bytes(browser.picture())
            browser.screen(width, height, scheme)
        expect(found == colour, f"{where}: the summary is {found}:\n{text}")
        expect(not re.search("NaN|undefined|null|Infinity", text), f"{where}: a figure is none:\n{text}")
        expect(browser.value("document.querySelectorAll('.node').length") == 30, f"{where}: not 30 nodes")
        expect(browser.value("getComputedStyle(document.body).backgroundColor") == BACKGROUNDS[scheme], f"{where}: colours")
        misplaced = browser.value(MISPLACED)
        expect(not misplaced, f"{where}: no room for {misplaced}")


def visit(browser, run):
    run.wait(run.status, "the port")
    browser.call("Page.navigate", url=f"http://127.0.0.1:{run.port}/")
    run.wait(lambda: "instance a on" in browser.text(), "the page")


def check_running(browser, run):
    look(browser, "running", "good", r"Running\. All is read", "64 of 64 running here", "3 records skipped, 2 dead-lettered since the start",
         re.escape(MARKUP.replace(" ", "/")))
    expect(browser.value("document.images.length") == 0, "markup of a record became part of the page")
    run.wait(lambda: sum(node["records_in"] for node in run.status()["nodes"] if node["kind"] == "sink") == 9 * 500, "all results")
    browser.value("document.querySelector('#tasks button').click()")
    look(browser, "all-tasks", "good", r"Running\. All is read", r"orders-15\s+running", r"by_region-0\s+running")
    browser.value("document.querySelector('#tasks button').click()")
    expect(not browser.console, f"the console has {browser.console}")


def check_gone(browser, run):
    run.kill()
    look(browser, "gone", "bad", r"No answer for [\d.]+ \w+\. The figures below are old\.", "64 of 64 running here")
    expect(browser.value("getComputedStyle(document.querySelector('main')).opacity") == "0.45", "old figures look like new ones")


def forget_refusals(browser, run, text):
    """The page finds the next process by itself. Until then the browser notes each refused request: no page can stop that."""
    run.wait(lambda: text in browser.text(), lambda: f"{text} in {browser.text()}")
    browser.console = [one for one in browser.console if "net::ERR_" not in one.get("entry", {}).get("text", "")]


def check_restoring_and_behind(browser, run):
    shutil.rmtree(pathlib.Path(run.folder, "shop.state"))
    # Old records, and work for more than half an hour.
    run.order(["sleep 100;pass"] * 20000, partition=3, timestamp_ms=int(time.time() - 3 * 3600) * 1000)
    # The log goes into a pipe with room for one line. So the run waits where its reader does: in the midst of the restores.
    log, into = os.pipe2(os.O_DIRECT | os.O_CLOEXEC)
    fcntl.fcntl(log, fcntl.F_SETPIPE_SZ, 1)
    run.start(terminal=into)
    os.close(into)
    lines = iter(lambda: os.read(log, 4096), b"")
    for _ in range(40):
        expect(any(b"restored records=" in line for line in lines), "the run has ended")
    forget_refusals(browser, run, "Restoring")
    look(browser, "restoring", "warn", r"Restoring state of \d+ tasks: \d+ %", r"-\d+\s+restoring \d+ %")
    threading.Thread(target=list, args=[lines], daemon=True).start()
    # The repartitions fall behind too, and the page names their packs once it has counted them.
    look(browser, "behind", "warn", r"Running, \d\dk records (and \S+ packs? of records )?behind",
         r"orders-3\s+running\s+\S+\s+[\d.]+k, 3 h", "lag 3 h")
    expect(not browser.console, f"the console has {browser.console}")


def check_broker_away(browser, run):
    run.kill()
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        run.start("--broker", f"kafka:127.0.0.1:{nobody.getsockname()[1]}", "--set", "broker.connect_timeout=1h")
        forget_refusals(browser, run, "on kafka")
        look(browser, "broker-away", "warn", r"Waiting for the broker for [\d.]+ \w+\.")
        expect((run.ask("/ready")[0], run.ask("/live")[0]) == (503, 200), "without a broker it lives and is not ready")
    expect(not browser.console, f"the console has {browser.console}")


def main():
    with Large() as run, Browser() as browser:
        for step in (visit, check_running, check_gone, check_restoring_and_behind, check_broker_away):
            step(browser, run)
    print("the page shows each state")


if __name__ == "__main__":
    main()
