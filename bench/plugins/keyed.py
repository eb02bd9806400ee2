# SPDX-License-Identifier: Apache-2.0
"""`bench/run keyed`: what leat/keyed.h adds to a count, what expiry leaves, and what a change costs in maps of two sizes."""

import heapq
import json
import shutil
import statistics
from typing import Any

from formats import count
from measure import Process, command

COUNT_BAR, MAP_BAR, MEMORY_BAR_MIB = 1.15, 2.0, 256
COUNTED_RECORDS, COUNTED_KEYS = (20_000, 220_000), 1000
SMALL_MAP = 100
MEMBERS_BAR, EXPIRY_BAR = 1.03, 1.2
EXPIRING_RECORDS, START_MS = (10_000, 100_000), 1_700_000_000_000
TTL_S = 1000  # This is as in expiring.c.
# These three are as in map_changes.c.
PATTERNS = ("ordered", "random", "book", "replace")
FILLED_PER_RECORD, SUMMED = 1000, 100
RUN_LIMIT_S = 600


class Job:
    """One plugin between two topics of one partition, on the embedded broker."""

    def __init__(self, bench: Any, plugin: str, params: dict[str, int]) -> None:
        self.folder = bench.work / bench.fresh(plugin)
        self.folder.mkdir()
        self.program, self.file = str(bench.programs / "topology"), self.folder / "job.json"
        self.run_words = [self.program, "run", str(self.file), "--until-end"]
        self.file.write_text(json.dumps({
            "application": "keyed", "broker": {"kind": "local", "directory": str(self.folder / "data")},
            "state": {"directory": str(self.folder / "state")}, "sources": {"in": {"topic": "in"}},
            "operators": {"node": {"use": str(bench.programs / "bench" / f"{plugin}.so"), "from": "in", "params": params}},
            "sinks": {"out": {"topic": "out", "from": "node"}}}))
        command(self.program, "topics", self.file, "create", "in", "out", "--partitions", 1)

    def produce(self, records: int, value: str = "x", keys: int = 1) -> None:
        lines = "".join(f'{{"key":"key-{i % keys}","value":"{value}"}}\n' for i in range(records))
        command(self.program, "produce", self.file, "in", "--format", "json", input=lines)

    def run(self, records: int, value: str = "x") -> Process:
        self.produce(records, value)
        process = Process(self.run_words, self.folder / "log")
        process.expect(RUN_LIMIT_S)
        return process

    def finish(self) -> list[str]:
        """Returns the values of the results, and removes the job."""
        lines = command(self.program, "consume", self.file, "out", "--format", "json", "--until-end").splitlines()
        shutil.rmtree(self.folder)
        return [json.loads(line)["value"] for line in lines]


def check(bench: Any, name: str, found: object, expected: object) -> None:
    if found != expected:
        bench.exact = False
        print(f"NOT EXACT: {name}: {found}, not {expected}", flush=True)


def verdict(figure: float, bar: float) -> str:
    return f"at most {bar}: {'met' if figure <= bar else 'not met'}"


# ---- A count ----

def instructions_per_record(bench: Any, plugin: str) -> float:
    costs = []
    for records in COUNTED_RECORDS:
        job = Job(bench, plugin, {})
        job.produce(records, keys=COUNTED_KEYS)
        # Valgrind slows the job down, so commits by the clock would be far more frequent than they are without it.
        costs.append(count("callgrind", [*job.run_words, "--set", "commit.interval=5s", "--set", "commit.records=10000"],
                           bench.work)[0])
        check(bench, plugin, len(job.finish()), records // COUNTED_KEYS // 3 * COUNTED_KEYS)
    return (costs[1] - costs[0]) / (COUNTED_RECORDS[1] - COUNTED_RECORDS[0])


def measure_count(bench: Any) -> None:
    plain, keyed, members = (instructions_per_record(bench, plugin) for plugin in ("count_plain", "count_keyed", "count_members"))
    bench.results["keyed count"] = {"plain": plain, "keyed": keyed, "members": members}
    print(f"count: {keyed:,.0f} instructions per record, {plain:,.0f} on leat/operator.h: {keyed / plain:.2f} times "
          f"({verdict(keyed / plain, COUNT_BAR)})", flush=True)
    print(f"members: {members:,.0f} instructions per record: {members / keyed:.3f} times the count without them "
          f"({verdict(members / keyed, MEMBERS_BAR)})", flush=True)


# ---- Expiry ----

def entries_left(bench: Any, records: int) -> int:
    """A record comes each second. Every other one has the key "busy", and the rest have keys that never come again."""
    job = Job(bench, "expiring", {})
    lines = (json.dumps({"key": f"key-{i}" if i % 2 else "busy", "value": "x" if i < records else None,
                         "timestamp_ms": START_MS + 1000 * i}) for i in range(records + 1))
    command(job.program, "produce", job.file, "in", "--format", "json", input="\n".join(lines))
    command(*job.run_words)
    entries = sum(int(command(job.program, "state", job.file, "count", store))
                  for store in ("node/keyed_state", "node/keyed_items"))
    check(bench, f"expiry, {records} records", job.finish(), [str(TTL_S // 2 - 1)])
    return entries


def measure_expiry(bench: Any) -> None:
    short, long = (entries_left(bench, records) for records in EXPIRING_RECORDS)
    bench.results["keyed expiry"] = {"short": short, "long": long}
    print(f"expiry: {short:,} entries after {EXPIRING_RECORDS[0]:,} records, {long:,} after {EXPIRING_RECORDS[1]:,}: "
          f"{long / short:.2f} times ({verdict(long / short, EXPIRY_BAR)})", flush=True)


# ---- Changes of a map ----

def scattered(number: int) -> int:
    bits = number * 0x9e3779b97f % 2**40
    return (bits ^ bits >> 20) * 0xbf58476d1d % 2**40


def expected_summary(pattern: str, entries: int, changes: int) -> str:
    numbers = range(changes, entries + changes)
    if pattern == "book":
        pairs = sorted((scattered(number), number) for number in range(entries))
        for number in range(entries, entries + changes):
            heapq.heapreplace(pairs, (pairs[0][0] + scattered(number), number))
    elif pattern == "replace":
        values = list(range(entries))
        for number in range(entries, entries + changes):
            values[(scattered(number) >> 8) % entries] = number
        pairs = [(scattered(place), value) for place, value in enumerate(values)]
    else:
        pairs = [(number if pattern == "ordered" else scattered(number), number) for number in numbers]
    return f"{entries} {sum(value for _, value in heapq.nsmallest(SUMMED, pairs))}"


def change_map(bench: Any, pattern: str, entries: int) -> dict[str, float]:
    """Fills a map, and changes it in a second run. A third run asks for the summary, and shows what a start costs."""
    changes = bench.options.records
    job = Job(bench, "map_changes", {"pattern": PATTERNS.index(pattern), "entries": entries})
    filling, changing, asking = job.run(-(-entries // FILLED_PER_RECORD)), job.run(changes), job.run(1, "")
    check(bench, f"{pattern}, {entries} entries", job.finish(), [expected_summary(pattern, entries, changes)])
    assert changing.cpu is not None and asking.cpu is not None
    return {"us": (changing.cpu - asking.cpu) / changes * 1e6, "peak_mib": max(filling.peak_mib, changing.peak_mib),
            "anonymous_mib": max(filling.anonymous_mib, changing.anonymous_mib)}


def measure_map(bench: Any, pattern: str) -> None:
    sizes = SMALL_MAP, bench.options.keys
    runs = [[change_map(bench, pattern, entries) for entries in sizes] for _ in range(bench.options.repetitions)]
    bench.results[f"keyed {pattern}"] = runs
    small, large = (statistics.median(run["us"] for run in each) for each in zip(*runs, strict=True))
    peak, anonymous = (max(run[name] for _, run in runs) for name in ("peak_mib", "anonymous_mib"))
    print(f"{pattern}: {small:.2f} µs with {sizes[0]:,} entries, {large:.2f} µs with {sizes[1]:,}: {large / small:.2f} times "
          f"({verdict(large / small, MAP_BAR)}); RssAnon {anonymous:.0f} MiB ({verdict(anonymous, MEMORY_BAR_MIB)}), "
          f"{peak:.0f} MiB with mapped pages", flush=True)


def measure(bench: Any) -> None:
    only = bench.options.only or ("count", "expiry", *PATTERNS)
    if "count" in only:
        measure_count(bench)
    if "expiry" in only:
        measure_expiry(bench)
    for pattern in PATTERNS:
        if pattern in only:
            measure_map(bench, pattern)
