# SPDX-License-Identifier: Apache-2.0
"""A batch intent that a release left open is completed under its own end and version, so no record is written twice."""
from harness import objects
from release import create

TOPOLOGY = {"application": "intent", "instance": "a", "sources": {"in": {"topic": "in"}},
            "sinks": {"lake": {"use": "files", "from": "in",
                               "params": {"folder": "lake", "path": ":key", "compression": "none"}}}}


def produce(job, numbers):
    job.produce("in", [{"key": "ab"[number % 2], "value": number} for number in numbers], "--transactional")


def written(job):
    return sorted(objects(file.read_text(encoding="utf-8")) for file in job.folder.glob("lake/*/in-*"))


def record(release):
    """A file in place of a directory stops the run between the two files of a batch."""
    with release.job() as job:
        create(job, TOPOLOGY, 1)
        produce(job, range(4))
        (job.folder / "lake").mkdir()
        obstacle = job.folder / job.write_file("lake/b", "")
        log = job.run(code=None)
        assert written(job) == [[0, 2]], f"the batch is not half written:\n{log}"
        obstacle.unlink()
        release.pack(job, "intent")


def check(release):
    with release.job("intent") as job:
        produce(job, range(4, 6))
        job.run()
        assert written(job) == [[0, 2], [1, 3], [4], [5]], f"the files hold {written(job)}"
