#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A load that `produce --resume` of release 0.6.0 has begun goes on, although its file is now read otherwise."""
import unittest

from upgrade_case import UpgradeCase

JOB = {"application": "job", "broker": {"kind": "local", "directory": "data"}, "sources": {"in": {"topic": "in"}},
       "sinks": {"out": {"topic": "out", "from": "in"}}}


class Upgrade(UpgradeCase):
    def load(self, name, text, *options, code=0):
        return self.job.call("produce", "in", "--resume", "drop", self.job.write_file(name, text), *options, code=code).stderr

    def begin_load(self, name, text, *options):
        self.job.write(JOB)
        self.job.create_topics(partitions=1)
        self.load(name, text, *options)
        self.written = len(self.job.consume("in"))
        self.upgrade()

    def new_records(self):
        return [(record["key"], record["value"]) for record in self.job.consume("in")[self.written:]]

    def test_blanks_codes_thousands_and_a_repeated_header(self):
        old = "city; zip; n\nUlm; 10001; 1.300\n\ufeffcity; zip; n\n Bonn; 00501; 12,5\n"
        self.begin_load("a.csv", old, "--key", "city")
        self.load("a.csv", old, "--key", "city")
        self.load("a.csv", old + "city; zip; n\n Kiel; 24103; 2.450\n", "--key", "city")
        self.assertEqual(self.new_records(), [("Kiel", '{"city":"Kiel","zip":"24103","n":2450}')])

    def test_only_new_rows_need_an_option(self):
        old = "1;n\nx;1.300\nTotal;1.300"
        self.begin_load("a.csv", old)
        self.load("a.csv", old)
        self.assertIn("--decimal", self.load("a.csv", old + "\ny;2.450\n", code=1))
        self.load("a.csv", old + "\ny;2.450\n", "--decimal", "comma")
        self.assertEqual(self.new_records(), [(None, '{"1":"y","n":2450}')])


if __name__ == "__main__":
    unittest.main()
