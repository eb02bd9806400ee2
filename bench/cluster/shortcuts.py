# SPDX-License-Identifier: Apache-2.0
"""bench/run shortcuts: what a job costs without each shortcut of framework/broker/kafka/shortcuts/, in alternating runs."""

import json
import os
import statistics
import time
from collections.abc import Callable
from typing import Any

from measure import command, memory_mib

Figures = dict[str, float]
STORE_COUNT = 48
QUIET_S = 5  # A consumer takes so long to start, and to find that it is idle.


def drain(bench: Any) -> Figures:
    run = bench.drain("pass_through", bench.broker("kafka"), "shortcuts", {}, bench.options.records, bench.options.keys)
    return {"CPU s/M": run["cpu"]}


def live(bench: Any) -> Figures:
    run = bench.latency_of(bench.broker("kafka"), "pass_through", "shortcuts", {}, bench.options.rate, bench.options.seconds)
    return {"cores": run["cores"], "p50 ms": run["p50_ms"], "p90 ms": run["p90_ms"]}


def idle(bench: Any) -> Figures:
    broker, name = bench.broker("kafka"), bench.fresh("idle")
    broker.create(name)
    broker.create(f"{name}-output")
    process = bench.ours("pass_through", broker, name, name, f"{name}-output", {"broker.properties.debug": "protocol"},
                         until_end=False, flags=["--debug", "librdkafka"])
    time.sleep(QUIET_S)
    before = process.log.read_text().count(": Sent ")
    time.sleep(bench.options.seconds)
    requests = process.log.read_text().count(": Sent ") - before
    process.kill(15)
    return {"requests/s": requests / bench.options.seconds}


def stores(bench: Any) -> Figures:
    """The memory of a restarted count with many partitions, without its mapped files."""
    broker, name = bench.broker("local"), bench.fresh("stores")
    broker.create(name, partitions=STORE_COUNT)
    broker.create(f"{name}-output", partitions=STORE_COUNT)
    broker.call("fill", name, "--records", 1000, "--keys", 1000)
    bench.ours("count", broker, name, name, f"{name}-output", {}).expect(60)
    process = bench.ours("count", broker, name, name, f"{name}-output", {}, until_end=False)
    time.sleep(bench.options.seconds)
    resident = memory_mib(process.pid, "RssAnon")
    process.kill(15)
    return {"MiB": resident}


WORKLOADS: dict[Callable[[Any], Figures], list[str]] = {
    drain: ["header_check", "record_pool", "all"],
    live: ["fetch_hold", "backoff_guess", "timer_sleep", "all"],
    idle: ["idle_fetch"],
    stores: ["store_memory"],
}


def compare(bench: Any, workload: Callable[[Any], Figures], names: list[str]) -> None:
    runs: dict[str, list[Figures]] = {name: [] for name in ["", *names]}
    for _ in range(bench.options.warm_up):
        workload(bench)
    for _ in range(bench.options.repetitions):
        for name, found in runs.items():
            os.environ["LEAT_SHORTCUTS_OFF"] = name
            found.append(workload(bench))
    bench.results[f"shortcuts {workload.__name__}"] = runs
    print(f"\n{workload.__name__}: median (min-max) of {bench.options.repetitions}")
    for name, found in runs.items():
        cells = []
        for title in found[0]:
            values = [run[title] for run in found]
            cells.append(f"{title} {statistics.median(values):.3g} ({min(values):.3g}-{max(values):.3g})")
        print(f"{f'without {name}' if name else 'with all':24}{'   '.join(cells)}", flush=True)


def measure(bench: Any) -> None:
    os.environ["LEAT_SHORTCUTS_OFF"] = ""
    version = json.loads(command(bench.programs / "topology", "version", "--json"))
    print(f"librdkafka {version['librdkafka']['running']}")
    wanted = {*version["shortcuts"], "all"}
    for workload, names in WORKLOADS.items():
        chosen = [name for name in names if name in wanted and name in (bench.options.only or wanted)]
        if chosen:
            compare(bench, workload, chosen)
