#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/sinks/parquet.py TOPOLOGY [RECORDS...]: time, size and peak memory of the formats of the sink `files`.

TOPOLOGY is the program. For each backlog, the formats take turns three times on the embedded broker, and the medians are printed.
Memory is the largest sample of RssAnon, which leaves out the broker's mapped log.
"""
import json
import os
import random
import re
import shutil
import statistics
import string
import subprocess
import sys
import tempfile
import time
from pathlib import Path

COLUMNS = ["auction long", "bidder long", "price decimal(18,2)", "channel text", "url text", "time timestamp", "extra text"]
FORMATS: dict[str, dict[str, object]] = {
    "lines-gzip": {}, "lines-zstd": {"compression": "zstd"},
    "parquet-gzip": {"parquet": COLUMNS, "compression": "gzip"}, "parquet-zstd": {"parquet": COLUMNS}}


def make_bid(source: random.Random, number: int) -> str:
    letters = "".join(source.choices(string.ascii_lowercase, k=80))
    return json.dumps({"auction": number // 15, "bidder": source.randrange(10**5), "price": source.randrange(10**7) / 100,
                       "channel": f"channel-{source.randrange(100)}", "url": f"https://example.com/{letters[:15]}/item.htm",
                       "time": f"2024-05-01T10:00:00.{number % 10**6:06}Z", "extra": letters[15:]}, separators=(",", ":")) + "\n"


def write_job(folder: Path, application: str, params: dict[str, object]) -> Path:
    job = folder / "job.json"
    sink = {"from": "in", "use": "files", "params": {"folder": "out", **params}}
    job.write_text(json.dumps({"application": application, "broker": {"directory": "broker"},
                               "sources": {"in": {"topic": "in"}}, "sinks": {"lake": sink}}))
    return job


def measure(program: str, job: Path) -> tuple[float, float, float, float]:
    """Returns the seconds of CPU and of the clock, the MiB of memory, and the bytes written."""
    before, peak_kib = os.times(), 0
    with subprocess.Popen([program, "run", job, "--until-end"], stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            found = re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())
            peak_kib = max(peak_kib, int(found[1]) if found else 0)
            time.sleep(0.005)
    after = os.times()
    if process.returncode != 0:
        sys.exit(f"the run ended with code {process.returncode}")
    size = sum(path.stat().st_size for path in (job.parent / "out").iterdir())
    shutil.rmtree(job.parent / "out")
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    return cpu, after.elapsed - before.elapsed, peak_kib / 1024, size


def compare(program: str, folder: Path, count: int) -> None:
    source, job = random.Random(1), write_job(folder, "load", {})
    with (folder / "bids").open("w") as file:
        file.writelines(make_bid(source, number) for number in range(count))
    subprocess.run([program, "topics", job, "create"], check=True, capture_output=True)
    subprocess.run([program, "produce", job, "in", folder / "bids"], check=True)
    turns = [{name: measure(program, write_job(folder, f"{name}-{turn}", params)) for name, params in FORMATS.items()}
             for turn in range(3)]
    for name in FORMATS:
        cpu, wall, memory, size = map(statistics.median, zip(*(turn[name] for turn in turns), strict=True))
        print(f"{count} records, {name}: {cpu:.2f} s CPU, {wall:.2f} s wall, {memory:.0f} MiB, {size / count:.0f} bytes each")


if __name__ == "__main__":
    if not sys.argv[1:]:
        sys.exit(__doc__)
    for backlog in sys.argv[2:] or ["400000", "1600000"]:
        with tempfile.TemporaryDirectory(prefix="leat-parquet.") as directory:
            compare(sys.argv[1], Path(directory), int(backlog))
