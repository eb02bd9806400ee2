# SPDX-License-Identifier: Apache-2.0
"""A folder that scripts/record-release made, and jobs that run with its plugins and on its archives."""
import shutil
import subprocess

import harness


class Release:
    def __init__(self, name):
        self.name = name
        self.folder = harness.ROOT / "tests" / "releases" / name
        # Only the last release keeps its headers. The probes of the others are built with today's.
        has_headers = (self.folder / "include").exists()
        self.include = (self.folder if has_headers else harness.ROOT) / "include"
        self.probes = harness.BUILD / "release_probes" / (name if has_headers else "today")

    def job(self, archive=None):
        """Its folder is empty or has the contents of the archive. It finds the probes."""
        job = harness.Job(file="topology.json", environment={"LC_ALL": "C", "LEAT_OPERATOR_PATH": str(self.probes)})
        if archive is not None:
            subprocess.run(["tar", "--no-same-owner", "-xzf", self.folder / f"{archive}.tar.gz", "-C", job.folder], check=True)
        return job

    def continuations(self, archive, ways=("kept", "restored", "imported")):
        """Gives each way with a job that has the archive's state, or that has lost it, or that has imported `exported`."""
        for way in ways:
            with self.job(archive) as job:
                if (job.folder / "topology.sql").exists():
                    job.file = "topology.sql"
                if way == "restored":
                    state, = job.folder.glob("*.state")
                    shutil.rmtree(state)
                elif way == "imported":
                    job.call("import", "exported", "--rewind", "--execute")
                yield way, job

    def pack(self, job, archive):
        subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0",
                        "-I", "gzip -9n", "-cf", self.folder / f"{archive}.tar.gz", "-C", job.folder, "."], check=True)


def create(job, topology, partitions):
    """Writes the file and creates its topics. They keep their records, however old a fixture gets."""
    job.write(topology)
    nodes = [*topology["sources"].values(), *topology["sinks"].values()]
    for topic in {node["topic"] for node in nodes if "topic" in node}:  # The first release takes one name at a time.
        job.create_topics(topic, "--set", "retention.ms=-1", partitions=partitions)
