# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores so that a later run or command refuses to go on, or does not repeat itself.

A run shows only one refusal, so the fixture has several small jobs. Each has a file and an application of its name.
"""
import json
import struct
import subprocess

import forms
from harness import HANG_SECONDS, NO_BYPASS, wait_until
from outputs import read
from recomputed import START
from release import create

MOVE = 'key "ann" is in partition 1 and in partition 2 of source "rows"'
# The first rows show only a decimal point, so `--decimal comma` does not apply to them. With the later rows it would.
PRICES, LATER_PRICES = "item;price\na;1.300\nb;12.5\n", "c;12,5\nd;1.300\n"
POSITIONS = "resumed-drop-positions"


def begin(job, name, partitions, **parts):
    job.file = f"{name}.json"
    create(job, {"application": name, "instance": "a", **parts}, partitions)


def refuse(job, text, *words):
    last = job.run(*words, code=1).splitlines()[-1]
    assert text in last, f"{job.file} has another failure: {last}"


def send(job, topic, value, partition=0):
    job.produce(topic, [{"key": "ann", "value": value, "partition": partition, "timestamp_ms": START + partition}])


def instance_file(job, name):
    file, = job.folder.glob(f"*.state/{job.file.removesuffix('.json')}/a/{name}")
    return file.read_bytes()


# ---- The key guard of a table ----

def record_moved(job):
    """The row that has stopped the run is unread in a repartition, and only its origin tells its source partition."""
    begin(job, "moved", 3, sources={"rows": {"topic": "rows"}}, repartitions={"all": {"from": "rows", "partitions": 1}},
          operators={"total": {"use": "aggregate", "from": "all", "by": "'all'", "table": True,
                               "params": {"columns": ["sum(n) AS n"]}}},
          sinks={"out": {"topic": "totals", "from": "total"}})
    send(job, "rows", {"n": 1}, 1)
    job.run()
    send(job, "rows", {"n": 2}, 2)
    refuse(job, MOVE, *NO_BYPASS)
    job.call("export", "exported")
    assert any(b"leat.origin\0:2" in row for row in forms.unread(job, "all")), "no unread row has its partition"


def record_passed(job):
    """The first row is written before the stop, so a later run sees only the second."""
    begin(job, "passed", 3, sources={"rows": {"topic": "rows"}},
          operators={"copy": {"use": "sql", "from": "rows", "table": True, "params": {"select": "SELECT n FROM record"}}},
          sinks={"out": {"topic": "copies", "from": "copy"}})
    send(job, "rows", {"n": 1}, 1)
    run = job.start("run", stderr=subprocess.PIPE, text=True)
    wait_until(lambda: read(job, "copies"), lambda: "the first row is not written")
    send(job, "rows", {"n": 2}, 2)
    assert MOVE in run.communicate(timeout=HANG_SECONDS)[1], "the guard does not stop the run"
    assert struct.unpack("=qqii", instance_file(job, ".rows-out")) == (0, START + 2, 2, 1), "the stop is not saved"


def check_guards(job):
    for name in "moved", "passed":
        job.file = f"{name}.json"
        refuse(job, MOVE)


# ---- The topics of a sink ----

def record_lost(job):
    """The topic is recreated, so the sink loses its offsets."""
    begin(job, "lost", 1, sources={"lines": {"topic": "lines"}},
          sinks={"lake": {"use": "files", "from": "lines", "params": {"folder": "lake", "compression": "none"}}})
    send(job, "lines", 1)
    job.run()
    job.call("topics", "delete", "lines")
    job.create_topics("lines", "--set", "retention.ms=-1")
    send(job, "lines", 2)
    assert instance_file(job, ".sinks").startswith(b"lost/lake lines "), "the sink's topic is not listed"


def check_lost(job):
    """Only the list tells that the sink is not new, and only its hashes that no record of this topic was written."""
    job.file = "lost.json"
    refuse(job, 'sink "lake" has lost its offsets of topic lines', "--set", "sources.lines.start=latest")
    job.run()
    lines = sorted(file.read_text(encoding="utf-8") for file in job.folder.glob("lake/**/lines-*"))
    assert lines == ["1\n", "2\n"], f"the files hold {lines}"


# ---- The bookmarks of `replay`, and the decimal signs of `produce --resume` ----

def load(job, text, sign, code=0):
    file = job.write_file("prices.csv", text)
    return job.call("produce", "prices", "--resume", "drop", "--decimal", sign, file, code=code).stderr


def last_position(job):
    return [value for key, value in read(job, POSITIONS) if key.endswith("/prices.csv")][-1]


def record_resumed(job):
    """A record has failed, has been replayed, and has failed again."""
    begin(job, "resumed", 1, sources={"prices": {"topic": "prices"}}, on_error="dead_letter", dead_letter="letters",
          operators={"failing": {"use": "sql", "from": "prices",
                                 "params": {"select": "SELECT CAST(price AS INTEGER) AS n FROM record"}}},
          sinks={"out": {"topic": "numbers", "from": "failing"}})
    job.create_topics("letters", "--set", "retention.ms=-1")
    send(job, "prices", {"price": "free"})
    job.run()
    job.call("replay", "--execute", "--to-sources")
    job.run()
    assert len(job.consume("letters")) == 2, "the record has not failed twice"
    assert b"bookmark" in (job.folder / "resumed.data/data.mdb").read_bytes(), "the replay has left no bookmark"
    load(job, PRICES, "comma")
    position = last_position(job)
    assert (position["signs"], position["decimal"]) == ("-.", "comma"), f"the position has other signs: {position}"


def check_resumed(job):
    job.file = "resumed.json"
    letters = json.loads(job.call("replay", "--execute", "--to-sources", "--json").stdout)["letters"]
    assert [entry["count"] for entry in letters] == [1], f"the replay does not go on at its bookmark: {letters}"
    # A position is stored under its file's real path, and the archive is unpacked elsewhere.
    job.produce(POSITIONS, [{"key": f"prices {job.folder.resolve()}/prices.csv", "value": last_position(job)}])
    log = load(job, PRICES + LATER_PRICES, "comma", code=1)
    assert "give --decimal point" in log, f"the load has another failure:\n{log}"
    load(job, PRICES + LATER_PRICES, "point")
    prices = [row["price"] for _, row in read(job, "prices")]
    assert prices == ["free", "free", 1.3, 12.5, "free", "12,5", 1.3], f"the topic has {prices}"


def record(release):
    with release.job() as job:
        for record_job in record_moved, record_passed, record_lost, record_resumed:
            record_job(job)
        release.pack(job, "guarded")


def check(release):
    with release.job("guarded") as job:
        check_guards(job)
        check_lost(job)
        check_resumed(job)
