#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A Kafka with a low offset.metadata.max.bytes stops a run that needs more, and the message names that setting."""
import contextlib
import json
import re
import sqlite3
import sys
import unittest

import harness

sys.dont_write_bytecode = True
sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka  # noqa: E402


class OffsetMetadata(harness.TestCase):
    def test_a_task_and_a_sink_stop(self):
        kafka = Kafka(["offset.metadata.max.bytes=4"])
        self.addCleanup(kafka.close)
        count = {"use": "aggregate", "from": "in", "params": {"columns": "count(*) AS n"}}
        with contextlib.closing(sqlite3.connect(self.job.folder / "rows.db")) as connection:
            connection.execute("CREATE TABLE t (k)")
        database = {"file": "rows.db", "write": "INSERT INTO t VALUES (:key)"}
        jobs = {"copy": {"sinks": {"out": {"topic": "out", "from": "in"}}},
                "count": {"operators": {"count": count}, "sinks": {"out": {"topic": "out", "from": "count"}}},
                "files": {"sinks": {"out": {"use": "files", "from": "in", "params": {"folder": "lake"}}}},
                "rows": {"sinks": {"out": {"use": "sqlite", "from": "in", "params": database}}}}
        for name, nodes in jobs.items():
            with self.subTest(name):
                self.job.write({"application": name, "sources": {"in": {"topic": name}}, **nodes,
                                "broker": {"kind": "kafka", "properties": {"bootstrap.servers": f"127.0.0.1:{kafka.port}"}}})
                self.job.create_topics()
                self.job.produce(name, [{"key": "k", "value": {}}])
                log = self.job.run(code=1)
                self.assertRegex(log, "(?m)^topology: .*raise offset.metadata.max.bytes")
                # Only the job with an operator has details to leave out, and it tries that once.
                self.assertEqual(re.findall("recovering[^,]*", log),
                                 ["recovering: the job goes on without recording its queries and the builds of its plugins"]
                                 if name == "count" else [])

    def test_a_job_in_sql_goes_on_without_recording_its_queries(self):
        kafka = Kafka(["offset.metadata.max.bytes=300"])
        self.addCleanup(kafka.close)
        job = self.enterContext(harness.Job(file="job.sql"))
        job.write_file("job.sql", f"""SET broker.kind = 'kafka';
            SET broker.properties."bootstrap.servers" = '127.0.0.1:{kafka.port}';
            CREATE SOURCE s (x INT); CREATE VIEW v AS SELECT {", ".join(f"sum(x + {i}) AS c{i}" for i in range(30))} FROM s;
            CREATE SINK out FROM v;""")
        job.create_topics()
        for _ in range(2):
            job.produce("s", [{"key": "k", "value": {"x": 1}}])
            self.assertRegex(job.run(), "level=warn.*without recording.*offset.metadata.max.bytes")
        self.assertEqual([json.loads(record["value"])["c0"] for record in job.consume("out")], [1, 2])


if __name__ == "__main__":
    unittest.main()
