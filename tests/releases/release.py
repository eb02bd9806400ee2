# SPDX-License-Identifier: Apache-2.0
"""A folder that scripts/record-release made, and jobs that run with its plugins and on its archives."""
import re
import subprocess

import harness


class Release:
    def __init__(self, name):
        self.name = name
        self.folder = harness.ROOT / "tests" / "releases" / name
        header = (self.folder / "include/leat/operator.h").read_text(encoding="utf-8")
        self.abi = tuple(int(re.search(rf"define LEAT_ABI_{part} (\d+)", header)[1]) for part in ("MAJOR", "MINOR"))

    def job(self, archive=None):
        """Its folder is empty or has the contents of the archive. It finds the probes that have this release's ABI."""
        job = harness.Job(file="topology.json", environment={
            "LC_ALL": "C", "LEAT_OPERATOR_PATH": str(harness.BUILD / "release_probes" / self.name)})
        if archive is not None:
            subprocess.run(["tar", "--no-same-owner", "-xzf", self.folder / f"{archive}.tar.gz", "-C", job.folder], check=True)
        return job

    def pack(self, job, archive):
        subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0",
                        "-I", "gzip -9n", "-cf", self.folder / f"{archive}.tar.gz", "-C", job.folder, "."], check=True)


def create(job, topology, partitions):
    """Writes the file and creates its topics. They keep their records, however old a fixture gets."""
    job.write(topology)
    nodes = [*topology["sources"].values(), *topology["sinks"].values()]
    for topic in {node["topic"] for node in nodes if "topic" in node}:  # The first release takes one name at a time.
        job.create_topics(topic, "--set", "retention.ms=-1", partitions=partitions)
