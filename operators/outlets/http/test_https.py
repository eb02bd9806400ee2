#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The http sink in front of an HTTPS server on loopback, whose certificate nobody has signed."""
import http.server
import os
import pathlib
import ssl
import subprocess
import sys
import threading
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests" / "crash"))
from application import Application


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Https(unittest.TestCase):
    def test_an_untrusted_certificate_stops_the_run_and_loses_nothing(self):
        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        self.addCleanup(server.server_close)
        server.bodies = []
        url = f"https://127.0.0.1:{server.server_port}/"
        app = Application({"on_error": "skip", "sources": {"in": {"topic": "in"}},
                           "sinks": {"out": {"from": "in", "use": "http", "delivery": "at_most_once", "params": {"url": url}}}},
                          name="https")
        self.addCleanup(app.close, keep=False)
        certificate, key = app.directory / "certificate.pem", app.directory / "key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key], check=True, capture_output=True)
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)
        app.run_command("topics", "create", "in")
        app.run_command("produce", "in", text="1\n2\n")

        os.environ["no_proxy"] = "*"
        os.environ.pop("SSL_CERT_FILE", None)
        self.assertRegex(app.run_to_failure(1, "--until-end"), "offset 0: http: .*certificate.*SSL_CERT_FILE")
        os.environ["SSL_CERT_FILE"] = str(certificate)
        another_name = f"sinks.out.params.url={url.replace('127.0.0.1', 'localhost')}"
        self.assertIn("certificate", app.run_to_failure(1, "--until-end", "--set", another_name))
        self.assertEqual(server.bodies, [])
        app.run_to_failure(0, "--until-end")
        self.assertEqual(server.bodies, [b"1", b"2"])


if __name__ == "__main__":
    unittest.main()
