#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The port of a real run: what each path answers, to whom, and that nobody holds it up."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import time

sys.dont_write_bytecode = True
import harness  # noqa: E402
from run import BUILD, MARKUP, ROOT, Run, expect, free_port  # noqa: E402


def keys_of(page):
    """What the page reads of status.json, by the names of its variables."""
    names = "s|h|node|task|worker|error|history|item"
    return set(re.findall(rf"\b(?:{names})\.([a-z][a-z0-9_]+)", page)) & set(KEYS)


KEYS = """format time_ms started_ms application instance version broker state summary tasks_total skipped dead_letters commit_p99_ms
    workers operators commit restore nodes name kind use from sub_topology records_in records_out busy lag lag_ms tasks
    partition worker state_size restored restore_total errors node what count text history interval_ms latency_p50_ms
    latency_p99_ms commits aborts standbys""".split()


def check_paths(run):
    expect(run.ask("/ready")[0] == 200 and run.ask("/ready")[2].startswith("Running"), "/ready is not 200")
    expect(run.ask("/live")[0] == 200, "/live is not 200")
    expect(run.ask("/nothing")[0] == 404, "/nothing is not 404")
    expect(run.ask("/", "POST")[0] == 405 and run.ask("/", "PUT")[1]["Allow"] == "GET, HEAD", "no 405")
    status, headers, body = run.ask("/metrics", "HEAD")
    expect(status == 200 and body == "" and int(headers["Content-Length"]) > 5000, "HEAD is not as GET")
    expect(headers["Content-Type"] == "text/plain; version=0.0.4", f"/metrics is {headers['Content-Type']}")
    for path in ("/", "/ready", "/status.json", "/nothing"):
        headers = run.ask(path)[1]
        expect("default-src 'none'" in headers["Content-Security-Policy"], f"{path}: no policy")
        expect(headers["Cache-Control"] == "no-store" and headers["X-Content-Type-Options"] == "nosniff",
               f"{path}: headers")


def check_hosts(run):
    for host in ("evil.example", f"127.0.0.1.evil.example:{run.port}", "localhost.evil.example", "", "10.0.0.1"):
        for path in ("/", "/status.json", "/metrics", "/ready"):
            expect(run.ask(path, Host=host)[0] == 403, f"Host {host!r} may read {path}")
    for host in ("localhost", f"LOCALHOST:{run.port}", "[::1]:8080", "127.0.0.1"):
        expect(run.ask("/ready", Host=host)[0] == 200, f"Host {host!r} may not read")


def check_metrics(run):
    lines = {'leat_records_in_total{application="shop",node="orders"} 1002',
             'leat_skipped_records_total{application="shop",node="orders"} 2',
             'leat_records_in_total{application="shop",node="totals"} 1000',
             'leat_tasks{application="shop",state="running"} 4', 'leat_ready{application="shop"} 1',
             'leat_lag_records{application="shop",node="by_product"} 0'}

    def missing():
        return lines - set(run.ask("/metrics")[2].splitlines())

    # The tasks after the repartition get the records only when the source's tasks have committed.
    run.wait(lambda: not missing(), lambda: f"{missing()} in /metrics")
    text = run.ask("/metrics")[2]
    told = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True, check=False)
    expect(told.returncode == 0 and told.stdout + told.stderr == "", f"promtool: {told.stdout}{told.stderr}")
    manual = (ROOT / "docs" / "reference" / "metrics.md").read_text(encoding="utf-8")
    for name in re.findall(r"^# TYPE (\w+)", text, re.M):
        expect(f"`{name}`" in manual, f"docs/reference/metrics.md lacks {name}")


def check_status(run):
    status = run.status()
    page = run.ask("/")[2]
    text = json.dumps(status)
    for key in keys_of(page) - {"restored", "restore_total"}:  # these are there while a task is restored
        expect(f'"{key}":' in text, f"the page reads {key}, which status.json lacks")
    expect(len(keys_of(page)) > 30, "the page reads fewer keys than it did")
    expect([(error["node"], error["what"], error["count"]) for error in status["errors"]] == [("orders", "skipped", 2)],
           f"errors: {status['errors']}")
    expect(MARKUP in status["errors"][0]["text"], "the error does not quote the record")
    expect({node["name"]: node["from"] for node in status["nodes"]}["total"] == ["by_product"], "from")
    run.wait(lambda: [(task["state_size"] or 0) > 0 for task in run.status()["tasks"]] == [True, True, False, False],
             "sizes of the stores")


def check_page(run):
    page = run.ask("/")[2]
    expect(len(page.encode()) < 40000, "the page has grown beyond 40 KB")
    expect(page == (ROOT / "framework/serve/page.html").read_text(encoding="utf-8"), "another page")
    for word in ("innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "src=", "@import"):
        expect(word not in page, f"the page has {word}")
    addresses = set(re.findall(r"(?:https?:)?//[a-z][^\s\"']*", page)) - {"http://www.w3.org/2000/svg"}
    expect(not [one for one in addresses if "." in one and " " not in one], f"foreign addresses: {addresses}")


def check_slow_clients(run):
    """Some say nothing, some stop in the middle, some do not read: others are answered at once."""
    held = []
    for given in (b"", b"GET / HT", b"GET /status.json HTTP/1.1\r\nHost: localhost\r\n", b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"):
        client = socket.create_connection(("127.0.0.1", run.port))
        client.sendall(given)
        held.append(client)
    begun = time.monotonic()
    for _ in range(20):
        expect(run.ask("/ready")[0] == 200, "not ready any more")
    took = time.monotonic() - begun
    bounded = "LEAT_TIME_BOUNDS" in os.environ and harness.TIME_BOUNDS
    expect(took < 2 or not bounded, f"20 answers took {took:.1f} s beside silent clients")
    for client in held:
        client.close()


def check_addresses(run):
    """A taken port is a failure that names it, a malformed address wrong usage."""
    for address, code, text in ((str(run.port), 1, f"127.0.0.1:{run.port}"), ("0", 2, "*:PORT"), ("a:b", 2, "*:PORT")):
        told = subprocess.run([BUILD / "topology", "run", "t.json", "--http", address, "--until-end"], cwd=run.folder,
                              env=run.environment, capture_output=True, text=True, check=False)
        expect(told.returncode == code and text in told.stderr, f"--http {address}: {told.returncode} {told.stderr}")


class Wide(Run):
    """Its stores take more descriptors than select() knows."""
    topology = {**Run.topology, "state": {"durability": "fast"}, "repartitions": {"by_product": {"from": "product", "partitions": 350}}}


def check_many_files():
    with Wide() as run:
        run.wait(lambda: run.ask("/ready")[0] == 200, "an answer beside many open files")
        expect(int(re.search(r"^process_open_fds (\d+)", run.ask("/metrics")[2], re.M)[1]) > 1024, "too few files are open")


def main():
    expect(shutil.which("promtool"), "promtool is missing: scripts/setup --tests")
    with Run() as run:
        run.wait(lambda: run.ask("/metrics")[0] == 200, "the port")
        run.wait_read()
        run.wait(lambda: run.ask("/ready")[0] == 200, "ready")
        for check in (check_paths, check_hosts, check_metrics, check_status, check_page, check_slow_clients,
                      check_addresses):
            check(run)
        run.process.terminate()
        expect(run.process.wait(30) == 0, "exit code")
    with Run("--set", "on_error=dead_letter", "--set", "dead_letter=totals") as run:
        run.wait(lambda: run.status()["dead_letters"] == 2 and run.status()["nodes"][0]["dead_letters"] == 2, "dead letters")
    with Run("--set", f"http=*:{free_port()}", "--http", "off") as run:
        run.wait(lambda: "task running" in (pathlib.Path(run.folder) / "log").read_text(), "a task that runs")
        expect(socket.socket().connect_ex(("127.0.0.1", run.port)) != 0, "a port is open although it is off")
    check_many_files()
    print("the port answers as it should")


if __name__ == "__main__":
    main()
