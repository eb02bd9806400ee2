# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores after edits of a job: a signature that `--keep-state` has accepted, timers that were given up, and
a change of subkeys that is under way.

A function kills the release within that change. The row of a new empty total waits behind it, since both nodes share a task.
"""
import re
import signal

import forms
from changed import run_earlier_version
from harness import NO_BYPASS
from outputs import compare, finish, produce, read
from recomputed import KEYS, START, Record, so_far
from release import create

# The large offers fit no block. They are converted last and one in each step, so only the stored entry tells that some are left.
OFFERS = [Record(KEYS[step % 2], {"n": step, "text": "." * (40000 if step >= 24 else 10)}, START + step) for step in range(30)]
FATAL_OFFER = 28
# The release reads the first part, and is killed at the second. The third is unread, and comes after the times of the timers.
PARTS = [[Record(KEYS[number % 2], {"n": number}, START + ms + number) for number in numbers]
         for numbers, ms in ((range(4), 100), (range(4, 5), 100), (range(5, 9), 1_800_000))]
BIDS = [bid for part in PARTS for bid in part]


def make_topology(is_edited):
    nodes = {"probed": {"use": "probe_retired", "from": "bids"},
             "summed": {"use": "aggregate", "from": "bids",
                        "params": {"columns": [f"sum({'n + n' if is_edited else '2 * n'}) AS twice"]}},
             "met": {"use": "join_streams", "from": {"left": "offers", "right": "bids"}, "by": {"left": "key", "right": "key"},
                     "select": "left.n AS offer, right.n AS bid",
                     "params": {"after": "1h", "left_subkey": "probe_brake(n) % 3" if is_edited else "n % 5",
                                "right_subkey": "n % 3" if is_edited else "n % 5"}}}
    return {"application": "edited", "instance": "a", "functions": ["probe_brake"], "operators": nodes,
            "sources": {name: {"topic": name} for name in ("offers", "bids")},
            "sinks": {f"{name}_out": {"topic": "results", "from": name} for name in nodes}}


def add_total(topology):
    topology["operators"]["total"] = {"use": "aggregate", "from": "bids", "where": "n > 7", "by": "'all'",
                                     "params": {"columns": ["count(*) AS high"], "lasting_key": "all"}}
    topology["sinks"]["met_out"]["from"] = ["met", "total"]
    return topology


def check_contents(job):
    assert any(key.startswith(b"=kept/summed/") for key, _ in forms.entries(job, ".formats")), "no former signature is kept"
    assert len({total[:4] for _, total in forms.entries(job, "summed/windows")}) == 2, "the totals do not have both signatures"
    assert re.search(r" L[0-9a-f]{8}=1\b", forms.offset_texts(job)), "no timers were given up"
    waiting = dict(forms.entries(job, "met/left"))
    change = waiting.get(b"\0\3", b"")
    assert change[4:12] == bytes(8) and change[12:], "no change of the subkeys is under way"
    assert {block[:4] for key, block in waiting.items() if key.startswith(b"\0\2")} == {change[:4]}, "a block is not converted"
    assert len({key[5:9] for key in waiting if key[0]}) == 2, "the large offers do not have both old and new tags"
    assert any(key.startswith(b"\xff") and value[4:9] == b"\0\0\0\1t" for key, value in forms.entries(job, ".order")), \
        "no row of an empty total waits"


def record(release):
    with release.job() as job:
        create(job, make_topology(False), 1)
        produce(job, "offers", OFFERS)
        produce(job, "bids", PARTS[0])
        run_earlier_version(release, job, "probe_retired")
        job.write(make_topology(True))
        job.run("--keep-state", "--accept-loss")
        produce(job, "bids", PARTS[1])
        job.environment["PROBE_BRAKE"] = str(FATAL_OFFER)
        job.run("--set", "commit.size=1KiB", *NO_BYPASS, code=-signal.SIGKILL)
        job.write(add_total(make_topology(True)))
        job.call("run", *NO_BYPASS, code=-signal.SIGKILL)  # A run without an end asks for the empty total at its claim.
        produce(job, "bids", PARTS[2])
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "edited")


def recompute():
    def meets(offer, bid):
        return offer.key == bid.key and (offer.value["n"] - bid.value["n"]) % (5 if bid in PARTS[0] else 3) == 0

    return [*((key, {"count": len(bids)}) for key, bids in so_far(BIDS)),
            *((key, {"twice": sum(2 * bid.value["n"] for bid in bids)}) for key, bids in so_far(BIDS)),
            *((bid.key, {"offer": offer.value["n"], "bid": bid.value["n"]})
              for bid in BIDS for offer in OFFERS if meets(offer, bid)),
            ("all", {"high": 0}), ("all", {"high": 1})]


def check(release):
    """The run needs neither `--keep-state` nor `--accept-loss`. Only the stored continuation gives the total of 0."""
    for way, job in release.continuations("edited"):
        finish(job, way)
        compare(way, read(job, "results"), recompute())
