#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The http sink with at_most_once in front of servers on loopback. A fault of TLS stops the run, and nothing is lost."""
import http.server
import pathlib
import ssl
import subprocess
import sys
import threading
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests" / "support"))
import harness

# The first value outlasts the socket's buffer, so the sink is still sending when a server hangs up.
VALUES = ["1" * 900_000, "2"]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.bodies.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Https(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.environment["no_proxy"] = "*"
        self.job.environment.pop("SSL_CERT_FILE", None)
        self.server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False))
        self.server.server_bind()
        self.server.bodies = []
        self.address = f"127.0.0.1:{self.server.server_port}/"
        self.set_params(url="https://" + self.address)
        self.job.create_topics()
        self.job.produce("in", [{"value": value} for value in VALUES])

    def set_params(self, **params):
        self.job.write({"application": "shop", "on_error": "skip", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"from": "in", "use": "http", "delivery": "at_most_once", "params": params}}})

    def certify(self, name):
        paths = self.job.folder / f"{name}.pem", self.job.folder / f"{name}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-out", paths[0], "-keyout", paths[1]], check=True, capture_output=True)
        return paths

    def context(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.certify("server"))
        return context

    def serve(self, context=None):
        self.server.server_activate()
        if context is not None:
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.shutdown)

    def expect_stop(self, pattern, scheme="https://", **params):
        self.set_params(**{"url": scheme + self.address, **params})
        self.assertRegex(self.job.run(code=1), "offset 0: http: .*" + pattern)

    def expect_all(self, scheme="https://", **params):
        self.set_params(url=scheme + self.address, **params)
        self.job.run()
        self.assertTrue(self.server.bodies == VALUES, [len(body) for body in self.server.bodies])

    def test_an_untrusted_certificate_and_plain_http_to_its_port(self):
        self.serve(self.context())
        self.expect_stop("certificate.*SSL_CERT_FILE")
        self.expect_stop("write https://", scheme="http://")
        self.job.environment["SSL_CERT_FILE"] = str(self.job.folder / "server.pem")
        self.expect_stop("certificate", url="https://" + self.address.replace("127.0.0.1", "localhost"))
        self.expect_all()

    def test_a_port_without_tls(self):
        self.serve()
        self.expect_stop("speaks no TLS")
        self.expect_all(scheme="http://")

    def test_a_service_that_demands_a_certificate(self):
        context = self.context()
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(self.certify("client")[0])
        self.certify("stranger")
        self.serve(context)
        self.expect_stop('certificate required.*"certificate"', ca="server.pem")
        self.expect_stop("unknown ca", ca="server.pem", certificate="stranger.pem", key="stranger.key")
        self.set_params(url="https://" + self.address, ca="server.pem", certificate="client.pem", key="stranger.key")
        self.assertIn('"key": expected the key that belongs to', self.job.run(code=2))
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        self.expect_stop('handshake failure.*"certificate"', ca="server.pem")
        self.expect_all(ca="server.pem", certificate="client.pem", key="client.key")

    def test_records_wait_for_a_service_that_is_away(self):
        self.set_params(url="http://" + self.address)
        process = self.job.start("run", "--until-end", stderr=subprocess.PIPE, text=True)
        self.assertIn("it is tried again", next(line for line in process.stderr if "connect" in line))
        self.serve()
        process.communicate(timeout=harness.HANG_SECONDS)
        self.assertTrue(self.server.bodies == VALUES, [len(body) for body in self.server.bodies])


if __name__ == "__main__":
    unittest.main()
