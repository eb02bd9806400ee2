#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The sink files in a run, on a directory."""
import gzip
import json
import re
import unittest

import harness


class Files(harness.TestCase):
    def write(self, params, **sink):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                        "sinks": {"lake": {"from": "in", "use": "files", "params": {"folder": "out", **params}, **sink}}})

    def files(self):
        out = self.job.folder / "out"
        return {str(path.relative_to(out)): gzip.decompress(path.read_bytes()).decode()
                for path in sorted(out.rglob("*")) if path.is_file()}

    def test_lines_of_records_are_what_consume_prints_and_produce_reads(self):
        self.write({"lines": "record"})
        self.job.create_topics("in", "copy")
        self.job.produce("in", [{"key_base64": "/wA=", "value": "a\n\0\u2028é", "headers": [{"name": 'h"', "value": None}]},
                                {"key": "gone", "value": None}, {"value": ""}])
        self.assertNotIn("level=warn", self.job.run())
        (name, text), = self.files().items()
        self.assertRegex(name, r"^in-0-\d{20}-\d{13}\.jsonl\.gz$")
        self.assertEqual(text, self.job.call("consume", "in", "--until-end", "--format", "json").stdout)
        self.job.call("produce", "copy", "--format", "json", given=text)
        self.assertEqual(self.job.consume("copy"), [{**record, "topic": "copy"} for record in harness.objects(text)])

    def test_names_are_those_that_spark_reads(self):
        self.job.write({"application": "t", "sources": {"in": {"topic": "_audit"}},
                        "sinks": {"lake": {"from": "in", "use": "files", "params": {"folder": "out", "path": "c=:value.c"}}}})
        self.job.create_topics()
        self.job.produce("_audit", [{"value": {"c": city}} for city in ("", "São Paulo", "東京")])
        self.job.run()
        self.assertEqual([name.split("-")[0] for name in self.files()],
                         ["c=São%20Paulo/%5Faudit", "c=__HIVE_DEFAULT_PARTITION__/%5Faudit", "c=東京/%5Faudit"])

    def test_a_failed_record_stops_the_run_until_it_may_be_skipped(self):
        self.write({"path": "n=:value.n"})
        self.job.create_topics()
        self.job.produce("in", [{"value": {"n": 1}}, {"value": "{oops"}, {"value": {"n": 2}}])
        self.assertRegex(self.job.run(code=1), "offset 1.*not a JSON object")
        self.assertEqual(self.files(), {})
        self.write({"path": "n=:value.n"}, on_error="skip")
        for _ in range(2):
            self.job.run()
            self.assertEqual([(re.sub("/.*", "", name), json.loads(text)) for name, text in self.files().items()],
                             [("n=1", {"n": 1}), ("n=2", {"n": 2})])

    def test_a_repeated_batch_judges_timestamps_as_its_first_try_did(self):
        self.job.write({"application": "t", "on_error": "skip", "sources": {"in": {"topic": "in", "timestamp": "t"}},
                        "sinks": {"lake": {"from": "in", "use": "files", "params": {"folder": "out", "path": "%Y"}}}})
        self.job.create_topics()
        # What looks like seconds fails only before the partition's first valid time.
        self.job.produce("in", [{"value": {"t": t}} for t in (1714560101, 1714560101000, 1714560102)])
        obstacle = self.job.folder / "out" / "1970"
        obstacle.parent.mkdir()
        obstacle.touch()
        self.assertIn("looks like seconds", self.job.run(code=1))
        obstacle.unlink()
        self.job.run()
        self.assertEqual(harness.objects("".join(self.files().values())), [{"t": 1714560102}, {"t": 1714560101000}])

    def test_a_check_warns_that_the_topics_of_a_pattern_lose_their_names(self):
        def check(source, feed, params, code=0):
            named = {"use": "sql", "from": "in", "params": {"select": 'SELECT value, topic AS "header.topic" FROM record'}}
            sink = {"from": feed, "use": "files", "params": {"folder": "out", **params}}
            self.job.write({"application": "t", "sources": {"in": source}, "operators": {"named": named},
                            "sinks": {"lake": {**sink, "partitions": 1} if "pattern" in source else sink}})
            return self.job.check(code=code)

        pattern, listed = {"pattern": "in.*"}, {"topics": ["a", "b"]}
        self.assertRegex(check(pattern, "in", {"path": ":topic"}), ":topic gives the sink's internal topic.*header.topic")
        self.assertIn("internal topic", check(pattern, "named", {"path": ":topic"}))
        self.assertIn("internal topic", check(pattern, "in", {"lines": "record"}))
        self.assertNotIn("internal topic", check(pattern, "named", {"lines": "record", "path": ":header.topic"}))
        self.assertNotIn("internal topic", check(listed, "in", {"lines": "record", "path": ":topic"}))
        self.assertIn("a parameter is written :value.day", check(listed, "in", {"path": "day={day}"}, code=2))

    def test_a_check_finds_mistakes_and_creates_no_folder(self):
        self.write({"path": "../up"})
        self.assertIn('"path" has a segment', self.job.check(code=2))
        self.write({"path": ":value.shop-logs"})
        self.assertIn('as in :value."tenant"-logs', self.job.check(code=2))
        self.write({}, delivery="at_most_once")
        self.job.check(code=2)
        self.write({})
        self.job.check("--strict")
        self.assertFalse((self.job.folder / "out").exists())


if __name__ == "__main__":
    unittest.main()
