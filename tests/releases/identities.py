# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 stores for a sink with `upsert` on a ranked table: the ranks at which each row stands.

A row that moves stands at two ranks for a moment, and the fixture stops at that moment. When its old rank then gets another
row, the sink deletes it. Only the store `identities` tells that it must be written again. No input of a job in SQL stops
there, so the job has just the node that the compiler puts before such a sink, and its input is the changes of the ranking.
"""
from recomputed import START
from release import create
from stored import query

TOPOLOGY = {
    "application": "identities", "instance": "a", "sources": {"ranking": {"topic": "ranking"}},
    "operators": {"written": {"use": "part_upsert", "from": "ranking", "by": "substr(record.key, 1, 1)", "same_key": True,
                              "params": {"ranks": 4, "identity": ["shop"]}}},
    "sinks": {"out": {"use": "sqlite", "from": "written", "params": {"file": "sink.db", "upsert": "best"}}}}
# A change has a rank, a shop and its total. Eva takes the first rank, and at the stop Bob has the second and the third.
PARTS = ([(1, "ann", 90), (2, "bob", 80), (3, "cem", 70), (4, "dee", 60), (4, "cem", 70), (3, "bob", 80)],
         [(2, "ann", 90), (1, "eva", 99)])


def feed(job, part):
    job.produce("ranking", [{"key": {"rank": rank}, "value": {"shop": shop, "total": total}, "timestamp_ms": START}
                            for rank, shop, total in part])


def count_identities(job):
    return int(job.call("state", "count", "written/identities").stdout)


def record(release):
    with release.job() as job:
        query(job, "CREATE TABLE best (shop text PRIMARY KEY, total integer)")
        create(job, TOPOLOGY, 1)
        feed(job, PARTS[0])
        job.run()
        assert count_identities(job) == 4, "a rank has no identity"
        job.call("export", "exported")
        release.pack(job, "identities")


def check(release):
    wanted = sorted({rank: (shop, total) for part in PARTS for rank, shop, total in part}.values())
    for way, job in release.continuations("identities"):
        feed(job, PARTS[1])
        job.run()
        found = query(job, "SELECT shop, total FROM best ORDER BY shop")
        assert found == wanted, f"{way}: best has {found}"
        assert count_identities(job) == len(wanted), f"{way}: the identity of a replaced row is left"
