#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Files that libcurl would refuse give exit code 2 and the setting's name, even while the server is down."""
import socket
import unittest

import harness
import tls_files

FAULTS = [({"ca": "absent"}, "ca", "No such file"), ({"ca": "text"}, "ca", "a certificate in PEM"),
          ({"certificate": "a.p12", "key": "a.key"}, "certificate", "a certificate in PEM"),
          ({"certificate": "a.pem", "key": "locked.key"}, "key", "without a password"),
          ({"certificate": "a.pem", "key": "b.key"}, "key", "belongs to"), ({"certificate": "a.pem"}, "certificate", '"key"')]
COPY = {"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}


class Refused(harness.TestCase):
    def setUp(self):
        super().setUp()
        port = self.enterContext(socket.socket())
        port.bind(("127.0.0.1", 0))
        self.url = f"https://127.0.0.1:{port.getsockname()[1]}/a"
        tls_files.make(self.job.folder)
        self.job.write(COPY)
        self.job.create_topics()

    def expect(self, pattern, **sections):
        with self.subTest(**sections):
            self.job.write({**COPY, **sections})
            self.assertRegex(self.job.run(code=2), pattern)

    def test_the_registry(self):
        sources = {"in": {"topic": "in", "format": "avro"}}
        for files, name, words in FAULTS:
            self.expect(f"registry.{name}: .*{words}", registry={"url": self.url, **files}, sources=sources)
        self.expect("registry.url: ", registry={"url": "https://127.0.0.1:x"}, sources=sources)
        self.expect("registry.ca: ", registry={"url": self.url, "ca": "text"},
                    sinks={"out": {"topic": "out", "from": "in", "format": "avro"}})

    def test_http_lookup(self):
        for files, name, words in FAULTS:
            lookup = {"use": "http_lookup", "from": "in", "params": {"url": self.url, **files}}
            self.expect(f'"{name}".*{words}', operators={"a": lookup}, sinks={"out": {"topic": "out", "from": "a"}})

    def test_the_sinks(self):
        plugins = {"http": {}, "http_batch": {}, "files": {}, "elasticsearch": {"index": "a"},
                   "hbase": {"table": "a", "family": "a"}}
        for (plugin, params), (files, name, words) in zip(plugins.items(), FAULTS[1:], strict=True):
            sink = {"use": plugin, "from": "in", "delivery": "at_least_once", "params": {"url": self.url, **params, **files}}
            self.expect(f'"{name}".*{words}', sinks={"out": sink})


if __name__ == "__main__":
    unittest.main()
