# SPDX-License-Identifier: Apache-2.0
"""What the HTTP port costs the records. Part of bench/run."""

import re
import signal
import statistics

from measure import ROOT, Process

REQUESTS = 10000  # a second
COUNTED_RECORDS = 200000  # under Valgrind


def compare(bench, title, sides, run, columns, repetitions):
    """The sides take turns, and each round goes the other way round. Medians, and their ratio to the first side's."""
    runs = bench.results[title] = {side: [] for side in sides}
    for repetition in range(repetitions):
        for side in sides[::-1] if repetition % 2 else sides:
            runs[side].append(run(side))
    print(f"\n{title}; median (min-max) of {repetitions}")
    for key, (name, digits) in columns.items():
        first = statistics.median(one[key] for one in runs[sides[0]])
        for side in sides:
            values = [one[key] for one in runs[side]]
            middle = statistics.median(values)
            ratio = f"   {middle / first:.4f} of {sides[0]}" if first and side != sides[0] else ""
            print(f"{name:22}{side:10}{middle:12.{digits}f} ({min(values):.{digits}f}-{max(values):.{digits}f}){ratio}", flush=True)


def measure(bench, place):
    options, broker = bench.options, bench.broker(place)
    addresses = {"off": "off", "on": f"127.0.0.1:{options.port + 6}"}

    def drain(side):
        return bench.drain("pass_through", broker, side, {"http": addresses[side]}, options.records, options.keys)

    def latency(side):
        client = side != "none" and Process([bench.programs / "bench_requests", options.port + 6, side, REQUESTS], bench.log("client"))
        found = bench.latency_of(broker, "pass_through", "http", {"http": addresses["on"]}, options.rate, options.seconds)
        if client:
            client.kill(signal.SIGTERM)
            client.expect(0)
        return {**found, "requests": int(client.tail().split()[0]) if client else 0}

    def instructions(side):
        name = bench.fresh("instructions")
        broker.create(name)
        settings = {"application": name, "state.directory": bench.work / "state", "http": addresses[side], "sinks.output.topic": name,
                    "sources.input.topic": bench.filled(broker, COUNTED_RECORDS, options.keys),
                    "commit.interval": "5s", "commit.records": 20000}  # as many commits, however slow it is
        process = Process(["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null", bench.programs / "topology",
                           "run", ROOT / "bench/topologies/pass_through.json", "--broker", broker.place, "--until-end",
                           *(word for key, value in settings.items() for word in ("--set", f"{key}={value}"))], bench.log(name))
        process.expect(300)
        bench.verify("pass_through", broker, name, COUNTED_RECORDS, options.keys)
        broker.delete(name)
        return {"each": int(re.search(r"I\s+refs:\s+([\d,]+)", process.tail())[1].replace(",", "")) / COUNTED_RECORDS}

    parts = options.only or ("drain", "latency")
    if "drain" in parts:
        for _ in range(options.warm_up):
            drain("off")
        compare(bench, f"pass-through of {options.records} records on {place}, http on within 2 % of off", ("off", "on"), drain,
                {"whole_rate": ("records/s", 0), "cpu": ("CPU s/M", 3)}, 3 * options.repetitions)  # 2 % is little
    if "latency" in parts:
        compare(bench, f"latency at {options.rate} records/s on {place}, beside up to {REQUESTS} requests/s", ("none", "/ready", "/metrics"), latency,
                {"requests": ("answered/s", 0), "p50_ms": ("p50 ms", 2), "p99_ms": ("p99 ms", 2), "cores": ("cores", 2)}, options.repetitions)
    if "instructions" in parts:
        compare(bench, f"pass-through under Valgrind on {place}", ("off", "on"), instructions,
                {"each": ("instructions a record", 1)}, options.repetitions)
