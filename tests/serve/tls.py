#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The port with http_tls."""
import http.client
import json
import ssl
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
import harness  # noqa: E402
from run import free_port  # noqa: E402

TOKEN = "0123456789abcdef"


class Tls(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        for name in ("port", "other"):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", "/CN=port", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{name}.key",
                            "-out", f"{name}.pem"], cwd=self.job.folder, check=True, capture_output=True)
        self.job.environment["TOKEN"] = TOKEN
        self.job.write({"application": "t", "http": self.port, "http_tls": {"certificate": "port.pem", "key": "port.key"},
                        "queries": {"nodes": ["count"], "token": {"env": "TOKEN"}}, "sources": {"in": {"topic": "in"}},
                        "operators": {"count": {"use": "aggregate", "from": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "count"}}})
        self.job.create_topics()

    def ask(self, path, **headers):
        context = ssl.create_default_context(cafile=self.job.folder / "port.pem")
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=harness.HANG_SECONDS)
        self.addCleanup(connection.close)
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read()

    def test_the_port_speaks_only_https(self):
        self.job.produce("in", [{"key": "k", "value": "1"}])
        run = self.job.start("run", stderr=subprocess.PIPE, text=True)
        self.assertIn(f"listening at https://127.0.0.1:{self.port}/", next(line for line in run.stderr if "listening" in line))
        harness.wait_until(lambda: self.ask("/ready")[0] == 200, lambda: "the run is not ready")
        self.assertEqual(json.loads(self.ask("/status.json")[1])["application"], "t")
        self.assertEqual(self.ask("/state")[0], 401)
        self.assertEqual(self.ask("/state", Authorization=f"Bearer {TOKEN}")[0], 200)
        plain = http.client.HTTPConnection("127.0.0.1", self.port, timeout=harness.HANG_SECONDS)
        self.addCleanup(plain.close)
        with self.assertRaises((ConnectionError, http.client.HTTPException)):
            plain.request("GET", "/live")
            plain.getresponse()
        run.terminate()
        run.communicate()
        self.assertEqual(run.returncode, 0)

    def test_files_that_cannot_be_used_stop_the_run(self):
        for setting, text in (("key=absent", "http_tls.key: cannot read .*absent"), ("key=port.pem", "has no key in the format"),
                              ("certificate=port.key", "has no certificate"), ("certificate=.", "Is a directory"),
                              ("key=other.key", "other.key is the unencrypted key of")):
            self.assertRegex(self.job.run("--set", f"http_tls.{setting}", code=2), text)


if __name__ == "__main__":
    unittest.main()
