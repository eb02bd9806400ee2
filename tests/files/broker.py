# SPDX-License-Identifier: Apache-2.0
"""An embedded broker in a temporary directory, with the commands that the tests of files need."""
import json
import os
import pathlib
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOPOLOGY = pathlib.Path(os.environ.get("LEAT_BUILD", ROOT / "build" / "dev")).resolve() / "topology"
HANG_SECONDS = 120


class Broker:
    def __init__(self, *topic_options):
        self.temporary = tempfile.TemporaryDirectory(prefix="leat-files.")
        self.directory = pathlib.Path(self.temporary.name)
        self.seen = 0
        self.write("job.json", json.dumps({"application": "files", "broker": {"directory": "log"},
                                         "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}))
        assert self.run("topics", "job.json", "create", "in", *topic_options).returncode == 0

    def close(self):
        self.temporary.cleanup()

    def write(self, name, content):
        (self.directory / name).write_bytes(content.encode() if isinstance(content, str) else content)
        return name

    def start(self, *words, **options):
        return subprocess.Popen([TOPOLOGY, *words], cwd=self.directory, **options)

    def run(self, *words, stdin=b"", **options):
        done = subprocess.run([TOPOLOGY, *words], cwd=self.directory, input=stdin.encode() if isinstance(stdin, str) else stdin,
                              capture_output=True, timeout=HANG_SECONDS, check=False, **options)
        done.stderr = done.stderr.decode(errors="replace")
        return done

    def produce(self, *words, **options):
        return self.run("produce", "job.json", "in", *words, **options)

    def consume(self, *words):
        done = self.run("consume", "job.json", "in", "--until-end", *words)
        assert done.returncode == 0, done.stderr
        return done

    def records(self):
        """The records that are new since the last call, if the topic has one partition."""
        records = [json.loads(line) for line in self.consume("--json", "--from", str(self.seen)).stdout.splitlines()]
        self.seen = records[-1]["offset"] + 1 if records else self.seen
        return records

    def values(self):
        return [record["value"] for record in self.records()]
