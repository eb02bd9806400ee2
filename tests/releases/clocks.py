# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 stores of a keyed plugin whose `state_format` has risen: keys of both formats, each with many clock timers.

Some keys still have the first format, so their first timer upgrades them.
"""
import collections
import json

from changed import run_earlier_version, run_until
from recomputed import KEYS, START
from release import create

TOPOLOGY = {"application": "clocks", "instance": "a", "sources": {"payments": {"topic": "payments"}},
            "operators": {"probed": {"use": "probe_clocks", "from": "payments"}},
            "sinks": {"out": {"topic": "probed", "from": "probed"}}}
# The earlier version of the plugin reads the first part, and the later one the second.
PARTS = KEYS[:5] + KEYS[:2], KEYS[3:]
FIRED = [1, *range(3, 11), 12]  # The first timer of a key cancels the two others.


def feed(job, keys):
    job.produce("payments", [{"key": key, "value": "", "timestamp_ms": START} for key in keys])


def record(release):
    with release.job() as job:
        create(job, TOPOLOGY, 2)
        feed(job, PARTS[0])
        run_earlier_version(release, job, "probe_clocks")
        feed(job, PARTS[1])
        job.run()
        job.call("export", "exported")
        states = b"".join(file.read_bytes() for file in job.folder.glob("exported/*.state"))
        assert b"1/4,amount:i4@0\n2/8,amount:i8@0" in states, "no task has both layouts"
        assert job.call("state", "scan", "probed/keyed_items").stdout, "no timer lies outside the head of its key"
        assert not job.consume("probed"), "a clock timer has fired before the stop"
        release.pack(job, "clocks")


def check(release):
    wanted = {key: [["clock", timer, 100 * count] for timer in FIRED]
              for key, count in collections.Counter(PARTS[0] + PARTS[1]).items()}
    for way, job in release.continuations("clocks"):
        log = run_until(job, lambda job: len(job.consume("probed")) >= len(wanted) * len(FIRED))
        assert not log, f"{way}: the upgrade warns:\n{log}"
        found = collections.defaultdict(list)
        for result in job.consume("probed"):
            found[result["key"]].append(json.loads(result["value"]))
        assert found == wanted, f"{way}: the timers gave {dict(found)}"
        assert not job.call("state", "scan", "probed/keyed_items").stdout, f"{way}: a timer is left"
