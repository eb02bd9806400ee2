# SPDX-License-Identifier: Apache-2.0
"""A `topology` program under test: today's, or that of a release while it is recorded."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time

HANG_SECONDS = 120


def expect(condition, text):
    if not condition:
        raise SystemExit(text)


def wait_until(condition, what):
    """`what` is called for the message if the condition never holds."""
    deadline = time.monotonic() + HANG_SECONDS
    while not condition():
        expect(time.monotonic() < deadline, what())
        time.sleep(0.05)


def abi_of(release):
    header = (release / "include/leat/operator.h").read_text(encoding="utf-8")
    return tuple(int(re.search(rf"define LEAT_ABI_{part} (\d+)", header)[1]) for part in ("MAJOR", "MINOR"))


@contextlib.contextmanager
def scratch(archive=None):
    """A temporary folder, empty or with the contents of an archive."""
    with tempfile.TemporaryDirectory(prefix="leat-release.") as name:
        if archive is not None:
            subprocess.run(["tar", "--no-same-owner", "-xzf", archive, "-C", name], check=True)
        yield pathlib.Path(name)


def pack(folder, archive):
    subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0",
                    "-I", "gzip -9n", "-cf", archive, "-C", folder, "."], check=True)


class Program:
    """`build` holds the program and its operators, and `probes` the plugins that have a release's ABI."""

    def __init__(self, build, probes):
        self.build = build
        self.environment = {**os.environ, "LC_ALL": "C", "LEAT_OPERATOR_PATH": str(probes)}

    def call(self, folder, *words, given=""):
        done = subprocess.run([self.build / "topology", *words], cwd=folder, env=self.environment, input=given,
                              capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
        expect(done.returncode == 0, f"topology {' '.join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def objects(self, folder, *words):
        return [json.loads(line) for line in self.call(folder, *words).stdout.splitlines()]

    def create(self, folder, topology, partitions):
        """Writes the file and creates its topics. They keep their records, however old a fixture gets."""
        (folder / "topology.json").write_text(json.dumps(topology, indent=1), encoding="utf-8")
        for node in [*topology["sources"].values(), *topology["sinks"].values()]:
            if "topic" in node:
                self.call(folder, "topics", "topology.json", "create", node["topic"], "--partitions", str(partitions),
                          "--set", "retention.ms=-1")

    def produce(self, folder, topic, records):
        self.call(folder, "produce", "topology.json", topic, "--format", "json",
                  given="".join(json.dumps(record) + "\n" for record in records))

    def consume(self, folder, topic):
        return self.objects(folder, "consume", "topology.json", topic, "--until-end", "--format", "json")

    def drain(self, folder):
        """Runs to the end of the input and returns the log."""
        return self.call(folder, "run", "topology.json", "--until-end").stderr

    @contextlib.contextmanager
    def running(self, folder, *options):
        """A run that is killed when the block ends."""
        with subprocess.Popen([self.build / "topology", "run", "topology.json", "--log-level", "error", *options],
                              cwd=folder, env=self.environment) as process:
            try:
                yield process
            finally:
                process.kill()
