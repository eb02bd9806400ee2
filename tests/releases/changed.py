# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 stores of a job that has changed: keys in two layouts of a keyed plugin, and the state of a removed node.

One key also has a clock timer that has not fired, and the job has a placement table.
"""
import re
import subprocess

from harness import HANG_SECONDS, wait_until
from recomputed import KEYS, START, Record, so_far
from release import create
from stored import as_record, canonical

# The earlier version of the plugin reads the first part. The later one reads the second, while the job lacks the node "count".
PARTS = [[Record(key, "" if (part, key) == (1, KEYS[0]) else "visit", START + part * 1000 + place)
          for place, key in enumerate(keys)]
         for part, keys in enumerate((KEYS, KEYS[:3], KEYS))]


def make_topology(*names):
    plugins = {"probed": "probe_layouts", "count": "aggregate"}
    return {"application": "changed", "instance": "a", "broker": {"assignment": "sticky"},
            "sources": {"visits": {"topic": "visits"}},
            "operators": {name: {"use": plugins[name], "from": "visits"} for name in names},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in names}}


def feed(job, part):
    job.produce("visits", [{"key": key, "value": value, "timestamp_ms": time} for key, value, time in part])


def run_earlier_version(release, job, probe):
    """Runs the job with the first version of the probe in its node "probed"."""
    plugin = job.folder / f"{probe}.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-DEARLIER", "-I", release.include, release.folder.parent / f"{probe}.c",
                    "-o", plugin], check=True)
    job.run("--set", f"operators.probed.use={plugin}")
    plugin.unlink()


def has_fired(job):
    return any("clock" in result["value"] for result in job.consume("probed"))


def record(release):
    with release.job() as job:
        create(job, make_topology("probed", "count"), 1)
        job.create_topics("changed-placement", partitions=16)
        feed(job, PARTS[0])
        run_earlier_version(release, job, "probe_layouts")
        job.write(make_topology("probed"))
        verdicts = job.check("--online", code=2)  # The removal needs --accept-loss.
        assert re.search(r"probed +converted", verdicts), "the versions have the same layout"
        feed(job, PARTS[1])
        assert "wrote the placement table" in job.run("--accept-loss"), "the job has no placement table"
        assert not has_fired(job), "the clock timer has fired before the stop"
        job.call("export", "exported")
        release.pack(job, "changed")


def recompute():
    return {"probed": [(key, ["record", len(seen), seen[0].time]) for key, seen in so_far(PARTS[0] + PARTS[1] + PARTS[2])]
            + [(KEYS[0], ["clock", 2, START])],
            "count": [(key, len(seen)) for key, seen in so_far(PARTS[0] + PARTS[2])]}


def run_until(job, condition):
    """Runs the job until its clock timers have met the condition, and returns the warnings."""
    run = job.start("run", "--log-level", "warn", stderr=subprocess.PIPE, text=True)
    wait_until(lambda: condition(job) or run.poll() is not None, lambda: "a clock timer does not fire")
    run.terminate()
    log = run.communicate(timeout=HANG_SECONDS)[1]
    assert run.returncode == 0, log
    return log


def check(release):
    for way, job in release.continuations("changed"):
        run_until(job, has_fired)
        job.write(make_topology("probed", "count"))
        feed(job, PARTS[2])
        warnings = [line for line in job.run("--accept-loss").splitlines()
                    if not re.search(" level=info |recovery .* nodes changed", line)]
        assert len(warnings) == 1 and re.search(r'"count".* has missed the records', warnings[0]), f"{way}: {warnings}"
        for name, results in recompute().items():
            found = canonical(as_record(result)[:2] for result in job.consume(name))
            assert found == canonical(results), f"{way}: {name} has {list(found.elements())}"
