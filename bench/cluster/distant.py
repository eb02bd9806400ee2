# SPDX-License-Identifier: Apache-2.0
"""`bench/run distant`: a backlog through `by` and windows, with Kafka behind a proxy that delays each message."""

import copy
import json
import statistics
import sys
import time
from typing import Any

from measure import ROOT, Failure, Process, command, timeline

LIMIT_S = 300


def behind_proxy(bench: Any) -> Any:
    """Returns the broker with the address of a new proxy, which ends with the benchmark."""
    broker = copy.copy(bench.broker("kafka"))
    proxy = Process([sys.executable, ROOT / "bench/cluster/delay_proxy.py", broker.port, bench.options.round_trip],
                    bench.log("proxy"))
    while not proxy.tail().isdigit():
        if proxy.poll():
            raise Failure(f"the proxy has ended: {proxy.tail()}")
        time.sleep(0.01)
    broker.place = f"kafka:127.0.0.1:{proxy.tail()}"
    return broker


def drain(bench: Any, distant: Any, system: str) -> tuple[dict[str, float], list[str]]:
    """Returns the figures and the sorted rows of one run."""
    broker, records = bench.broker("kafka"), bench.options.records
    source, name = bench.filled(broker, records, bench.options.keys), bench.fresh(f"distant-{system}")
    sink = f"{name}-output"
    broker.create(sink)
    watch = broker.watch(source, name, bench.log(f"{name}-watch"), records)
    process = bench.ours("windows", distant, name, source, sink, {}, flags=["--close-windows"])
    process.expect(LIMIT_S)
    watch.wait(10)
    points = timeline(watch)
    (first_at, first), (last_at, last) = points[1], points[-1]
    if first == last:
        raise Failure("the backlog took only one transaction; raise --records")
    lines = command(bench.programs / "topology", "consume", bench.work / "windows.json", sink, "--broker", broker.place,
                    "--until-end", "--format", "json")
    rows = [json.loads(line) for line in lines.splitlines()]
    if (counted := sum(json.loads(row["value"])["records"] for row in rows)) != records:
        raise Failure(f"{name} has counted {counted} of {records} records")
    figures = {"k records/s": (last - first) / (last_at - first_at) / 1e3,
               "exec to exit": records / (process.ended - process.began) / 1e3,
               "CPU s/M": process.cpu / records * 1e6, "peak MiB": process.peak_mib}
    return figures, sorted(f"{row['key']} {row['value']}" for row in rows)


def measure(bench: Any) -> None:
    options, distant = bench.options, behind_proxy(bench)
    runs: dict[str, list[dict[str, float]]] = {"leat": [], "before": []} if options.before else {"leat": []}
    expected: list[str] = []
    for repetition in range(-options.warm_up, options.repetitions):
        for system, found in runs.items():
            figures, rows = drain(bench, distant, system)
            expected = expected or rows
            if rows != expected:
                raise Failure(f"{system} has written other rows than the first run")
            if repetition >= 0:
                found.append(figures)
    bench.results["distant"] = runs
    print(f"by and windows at a round trip of {options.round_trip} ms: {options.records} records; "
          f"median of {options.repetitions}")
    for title in runs["leat"][0]:
        medians = {system: statistics.median(run[title] for run in found) for system, found in runs.items()}
        ratio = f"   ratio {medians['leat'] / medians['before']:.2f}" if options.before else ""
        print(f"{title:14}" + "".join(f"{system:>9}{value:9.2f}" for system, value in medians.items()) + ratio)
