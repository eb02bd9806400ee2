#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the instructions that an event takes in each Nexmark query, written by hand and in SQL. It needs valgrind.

    bench/nexmark_instructions.py [QUERY...]

A figure is the difference between a run over the stored sample and one over its first fifth, so the start does not count.
The last two columns are of the job in SQL: the instructions of its operators and their calls, and its scans of JSON.
"""

import os
import re
import sys
import tarfile
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from measure import ROOT, command  # noqa: E402
from nexmark import FOLDER, QUERIES, SAMPLE, SQL_FOLDER, Nexmark  # noqa: E402

TOPOLOGY = Path(os.environ.get("LEAT_BUILD", ROOT / "build/dev")).resolve() / "topology"


def profile(folder: Path, query: str, events: list[bytes], tool: str, *options: str) -> str:
    """Returns what a tool of valgrind writes of a whole run on the embedded broker."""
    with tempfile.TemporaryDirectory(prefix="leat-nexmark.") as name:
        work = Path(name)
        (work / "events.jsonl").write_bytes(b"".join(events))
        nexmark = Nexmark(TOPOLOGY, f"local:{work / 'data'}", work, work / "events.jsonl", folder=folder)
        nexmark.create(query)
        command("valgrind", f"--tool={tool}", *options, f"--{tool}-out-file={work / 'counts'}",
                TOPOLOGY, "run", nexmark.file(query), "--broker", nexmark.place,
                "--set", f"state.directory={work / 'state'}", "--set", "commit.interval=5s", "--until-end")
        return (work / "counts").read_text()


def count(query: str, events: list[bytes]) -> list[int]:
    """Returns the instructions by hand, in SQL and in its operators, and the scans."""
    profiles = [profile(folder, query, events, "cachegrind", "--cache-sim=no") for folder in (FOLDER, SQL_FOLDER)]
    profiles.append(profile(SQL_FOLDER, query, events, "callgrind", "--toggle-collect=task_run_record", "--compress-strings=no"))
    scans = sum(map(int, re.findall(r"^cfn=leat_json_(?:pick|scan)\ncalls=(\d+)", profiles[-1], re.MULTILINE)))
    return [*(int(re.findall(r"^summary: (\d+)", text, re.MULTILINE)[0]) for text in profiles), scans]


def main() -> None:
    with tarfile.open(SAMPLE) as archive:
        events = list(archive.extractfile("events.jsonl") or [])
    few = events[:len(events) // 5]
    print(f"{'':6}{'by hand':>10}{'SQL':>10}{'ratio':>8}{'operators':>11}{'scans':>7}")
    for query in sys.argv[1:] or QUERIES:
        by_hand, in_sql, operators, scans = ((more - fewer) / (len(events) - len(few))
                                             for more, fewer in zip(count(query, events), count(query, few), strict=True))
        print(f"{query:6}{by_hand:10.0f}{in_sql:10.0f}{in_sql / by_hand:8.2f}{operators:11.0f}{scans:7.1f}", flush=True)


if __name__ == "__main__":
    main()
