# SPDX-License-Identifier: Apache-2.0
"""`bench/run reads`: how fast a running count answers for a key over HTTP, and what that costs it."""

import http.client
import json
import signal
import time
from typing import Any

import port
from measure import Failure, Process, cpu_seconds, now

SIDES = ("0", "1000", "10000")  # reads a second
LIMIT_S = 300
COLUMNS = {"reads": ("reads/s", 0), "read_p99_ms": ("p99 of a read, ms", 2), "cores": ("cores", 3),
           "p99_ms": ("p99 of a record, ms", 1)}


def stored_key(number: int) -> str:
    connection = http.client.HTTPConnection("127.0.0.1", number, timeout=LIMIT_S)
    try:
        connection.request("GET", "/state/count?limit=1")
        return str(json.load(connection.getresponse())["rows"][0]["key"])
    finally:
        connection.close()


def measure(bench: Any, place: str) -> None:
    options, broker = bench.options, bench.broker(place)
    name, number = bench.fresh("reads"), options.port + 6
    source, sink = f"{name}-input", f"{name}-output"
    broker.create(source)
    broker.create(sink)
    broker.call("fill", source, "--records", options.keys, "--keys", 1000 * options.keys)  # Hardly any key comes twice.
    watch = broker.watch(source, name, bench.log(bench.fresh("watch")), options.keys, 200, LIMIT_S)
    job = bench.ours("count", broker, name, source, sink, {"http": number, "queries.nodes": '["count"]'}, until_end=False)
    while not watch.poll():
        if job.poll():
            raise Failure(f"the count has ended:\n{job.tail()}")
        time.sleep(0.1)
    path = f"/state/count?key={stored_key(number)}"

    def run(side: str) -> dict[str, float]:
        words = [bench.programs / "bench_requests", number, path, side, "keep-alive"]
        client = None if side == "0" else Process(words, bench.log("client"))
        bench.count += 1
        began, cpu = now(), cpu_seconds(job.pid)
        found = broker.call("probe", source, "--output", sink, "--rate", options.rate, "--seconds", options.seconds,
                            "--warm-up", 2, "--keys", 10000, "--seed", bench.count, check=False)
        cores = (cpu_seconds(job.pid) - cpu) / (now() - began)
        bench.exact = bench.exact and found["exact"]
        reads, p99_ms = 0.0, 0.0
        if client:
            client.kill(signal.SIGTERM)
            client.expect(0)
            reads, p99_ms = map(float, client.tail().split())
        return {"reads": reads, "read_p99_ms": p99_ms, "cores": cores, "p99_ms": found["p99_ms"]}

    port.compare(bench, f"reads of one of {options.keys} keys beside {options.rate} records/s on {place}", SIDES, run,
                 COLUMNS, options.repetitions)
    job.kill(signal.SIGTERM)
