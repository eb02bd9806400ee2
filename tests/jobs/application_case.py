# SPDX-License-Identifier: Apache-2.0
"""A test case with applications on the embedded broker, for the Python tests of this folder."""
import json
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "crash"))
from application import Application


class ApplicationCase(unittest.TestCase):
    def create(self, source=(), partitions=1, **config):
        """Makes `self.app`. It has the source `in` and, unless it names its own sinks, copies it to `out`."""
        self.app = Application({"sources": {"in": {"topic": "in", **dict(source)}},
                                "sinks": {"out": {"topic": "out", "from": "in"}}, **config}, name="engine")
        self.addCleanup(self.app.close, keep=False)
        self.app.run_command("topics", "create", "in", "out", "--partitions", str(partitions))

    def send(self, *records):
        self.app.produce("in", map(json.dumps, records), "json")

    def drain(self, *options, code=0):
        """Returns the log of a run to the end of the input."""
        return self.app.run_to_failure(code, "--until-end", *options)

    def results(self):
        lines = self.app.run_command("consume", "out", "--until-end", "--format", "json").splitlines()
        return [json.loads(line) for line in lines]
