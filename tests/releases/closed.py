# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of closing: the closed time of a node that has no window left, and the end of the input within a step.

A function kills the release among the last periodic timers of `--close-windows`.
"""
import json
import signal

import forms
from harness import Job
from outputs import compare, produce, read
from release import Release, create

MINUTE = 60_000
START = 1_714_554_000_000
KEYS = [str(number) for number in range(6)]
FATAL_KEY = "3"


def make_topology(grace: str) -> dict[str, object]:
    nodes = {"counted": {"use": "aggregate", "from": "sales", "params": {"window": "tumbling", "size": "1m", "grace": grace},
                         "select": "count"},
             "minutes": {"use": "probe_minutes", "from": "visits", "select": "ended, probe_brake(CAST(key AS INTEGER)) AS n"}}
    return {"application": "closed", "instance": "a", "functions": ["probe_brake"], "operators": nodes,
            "sources": {name: {"topic": name} for name in ("sales", "visits")},
            "sinks": {f"{name}_out": {"topic": "results", "from": name} for name in nodes}}


def check_contents(job: Job) -> None:
    closed = dict(forms.entries(job, ".formats")).get(b"=closed/counted")
    assert closed == (START + MINUTE).to_bytes(8) + bytes(8), "no closed time is stored"
    assert not forms.entries(job, "counted/windows"), "the node still has the bounds of its windows"
    manifest = json.loads((job.folder / "exported/manifest.json").read_text(encoding="utf-8"))
    listed = [len(task["watermarks"]) for state in manifest["states"] for task in state["tasks"]]
    assert sorted(listed) == [0, 2], "no commit marker has the end of the input"


def record(release: Release) -> None:
    with release.job() as job:
        create(job, make_topology("0ms"), 1)
        produce(job, "sales", [("shop", {}, START), ("shop", {}, START + 1)])
        job.run("--close-windows")
        produce(job, "visits", [(key, {}, START) for key in KEYS])
        job.environment["PROBE_BRAKE"] = FATAL_KEY
        job.run("--close-windows", "--set", "commit.size=1B", code=-signal.SIGKILL)
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "closed")


def check(release: Release) -> None:
    """The late sale opens no window under the longer `grace`, and each key reports one minute."""
    for way, job in release.continuations("closed"):
        job.write(make_topology("1h"))
        produce(job, "sales", [("shop", {}, START + 2)])
        job.run("--close-windows")
        minutes = [(key, {"ended": START + MINUTE, "n": int(key)}) for key in KEYS]
        compare(way, read(job, "results"), [("shop", {"count": 2}), *minutes])
