# SPDX-License-Identifier: Apache-2.0
"""Tests that begin with the program of the last release, and go on with this one.

    class Grace(UpgradeCase):
        def test_a_stated_grace_goes_on_with_the_open_window(self):
            self.begin(TOPOLOGY, {"in": first_records})
            self.job.produce("in", late_records)
            self.assertIn('"grace"', self.job.run(code=1))
            self.edit("operators.hourly.params.grace", "0ms")
            self.job.run("--close-windows")
            self.assertEqual(self.rows("out"), [("ann", {"total": 3})])

By hand: tests/upgrade/with-last-release tests/upgrade/FILE.py
"""
import json
import os
import pathlib

import harness

OLD_BUILD = pathlib.Path(os.environ["LEAT_OLD_BUILD"])


class UpgradeCase(harness.TestCase):
    """`self.job` runs the program of the last release until `upgrade` is called."""

    def setUp(self):
        self.job = self.enterContext(harness.Job(build=OLD_BUILD))

    def upgrade(self):
        self.job.program = harness.BUILD / "topology"

    def begin(self, topology, records, partitions=1):
        """The last release runs a job on the records of each topic. Later commands are those of this build.

        The job is the text of a file in SQL, or a topology, which gets an application and an embedded broker if it has none.
        """
        if isinstance(topology, str):
            self.job.file = self.job.write_file("job.sql", topology)
        else:
            self.job.write({"application": "job", "instance": "a", "broker": {"kind": "local", "directory": "data"},
                            "state": {"directory": "state"}, **topology})
        self.job.create_topics(partitions=partitions)
        for topic, its_records in records.items():
            self.job.produce(topic, its_records)
        log = self.job.run()
        self.upgrade()
        return log

    def edit(self, path, value):
        """Sets a key of the job in JSON, such as `operators.total.params.table`. None removes it."""
        topology = json.loads((self.job.folder / self.job.file).read_text(encoding="utf-8"))
        *parents, name = path.split(".")
        parent = topology
        for step in parents:
            parent = parent.setdefault(step, {})
        if value is None:
            del parent[name]
        else:
            parent[name] = value
        self.job.write(topology)

    def rows(self, topic):
        """The key and the parsed value of each record, by key and then in the order of the topic."""
        records = sorted(self.job.consume(topic), key=lambda record: record["key"] or "")
        return [(record["key"], record["value"] and json.loads(record["value"])) for record in records]

    def table(self, topic):
        """The last value of each key that is not deleted."""
        return {key: value for key, value in dict(self.rows(topic)).items() if value is not None}
