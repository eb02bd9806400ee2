#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the instructions that an event takes in each Nexmark query, written by hand and in SQL. It needs valgrind.

    bench/nexmark_instructions.py [QUERY...]

A figure is the difference between a run over the stored sample and one over its first fifth, so the start does not count.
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


def count(folder: Path, query: str, events: list[bytes]) -> int:
    """Returns the instructions of a whole run on the embedded broker."""
    with tempfile.TemporaryDirectory(prefix="leat-nexmark.") as name:
        work = Path(name)
        (work / "events.jsonl").write_bytes(b"".join(events))
        nexmark = Nexmark(TOPOLOGY, f"local:{work / 'data'}", work, work / "events.jsonl", folder=folder)
        nexmark.create(query)
        command("valgrind", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={work / 'counts'}",
                TOPOLOGY, "run", nexmark.file(query), "--broker", nexmark.place,
                "--set", f"state.directory={work / 'state'}", "--set", "commit.interval=5s", "--until-end")
        return int(re.findall(r"^summary: (\d+)", (work / "counts").read_text(), re.MULTILINE)[0])


def main() -> None:
    with tarfile.open(SAMPLE) as archive:
        events = list(archive.extractfile("events.jsonl") or [])
    few = events[:len(events) // 5]
    print(f"{'':6}{'by hand':>10}{'SQL':>10}{'ratio':>8}")
    for query in sys.argv[1:] or QUERIES:
        by_hand, in_sql = ((count(folder, query, events) - count(folder, query, few)) // (len(events) - len(few))
                           for folder in (FOLDER, SQL_FOLDER))
        print(f"{query:6}{by_hand:10}{in_sql:10}{in_sql / by_hand:8.2f}", flush=True)


if __name__ == "__main__":
    main()
