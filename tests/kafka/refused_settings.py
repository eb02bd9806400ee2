#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A setting that librdkafka refuses gives exit code 2 and its name. A port that refuses connections stands for Kafka."""
import contextlib
import socket
import socketserver
import struct
import threading
import unittest

import harness
import tls_files

SSL = {"security.protocol": "SSL"}
CLIENT = {**SSL, "ssl.certificate.location": "a.pem"}
SASL = {"security.protocol": "SASL_SSL"}
MISTYPED = {**SSL, "ssl.ca.location": "absent"}


class OffersKerberos(socketserver.StreamRequestHandler):
    """Answers ApiVersions 3 and SaslHandshake 1, which come before a login."""

    def handle(self):
        versions = b"".join(struct.pack(">hhhx", key, 0, 1) for key in (3, 11, 17, 18, 36))
        answers = {18: b"\0\0\6" + versions + bytes(5), 17: struct.pack(">hih", 0, 1, 6) + b"GSSAPI"}
        with contextlib.suppress(ConnectionError):
            while request := self.rfile.read(int.from_bytes(self.rfile.read(4), "big")):
                answer = request[4:8] + answers[request[1]]
                self.wfile.write(struct.pack(">i", len(answer)) + answer)


class Refused(harness.TestCase):
    def setUp(self):
        super().setUp()
        port = self.enterContext(socket.socket())
        port.bind(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{port.getsockname()[1]}"

    def broker(self, properties, **keys):
        return {"kind": "kafka", "properties": {"bootstrap.servers": self.address, **properties}, **keys}

    def write(self, properties, **keys):
        self.job.write({"application": "t", "broker": self.broker(properties, **keys), "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "in"}}})

    def expect(self, pattern, properties, **keys):
        with self.subTest(properties=properties, **keys):
            self.write(properties, **keys)
            log = self.job.run(code=2)
            self.assertRegex(log, r"(?m)^topology: broker\..*" + pattern)
            self.assertNotIn("-secret", log)

    def test_files_that_are_missing_or_hold_something_else(self):
        self.job.write_file("text", "not-pem\n")
        for kind in ("ca", "certificate", "key", "crl", "keystore"):
            name, others = f"ssl.{kind}.location", {**SSL, "ssl.keystore.password": tls_files.PASSWORD}
            self.expect(f'"{name}": cannot read .*absent: No such file', {**others, name: "absent"})
            self.expect(f"{name}.*; name a P", {**others, name: "text"})

    def test_values_that_openssl_refuses(self):
        for name in ("ssl.ca.pem", "ssl.certificate.pem", "ssl.key.pem", "ssl.cipher.suites", "ssl.curves.list",
                     "ssl.sigalgs.list"):
            self.expect(name, {**SSL, name: "nonsense"})

    def test_keys_and_their_passwords(self):
        tls_files.make(self.job.folder)
        for key in ({"ssl.key.location": "locked.key"}, {"ssl.key.pem": {"file": "locked.key"}}):
            self.expect("ssl.key.password", {**CLIENT, **key})
            self.expect("ssl.key.password", {**CLIENT, **key, "ssl.key.password": "wrong-secret"})
        self.expect("ssl.key.location", {**CLIENT, "ssl.key.location": "b.key"})
        self.expect("ssl.certificate.location", {**SSL, "ssl.key.location": "a.key"})
        self.expect("ssl.keystore.password", {**SSL, "ssl.keystore.location": "a.p12"})
        self.job.environment["LSAN_OPTIONS"] = "detect_leaks=0"  # librdkafka leaks an empty key when it cannot open a keystore.
        self.expect("ssl.keystore.password", {**SSL, "ssl.keystore.location": "a.p12", "ssl.keystore.password": "wrong-secret"})

    def test_sasl_without_a_companion(self):
        self.expect("sasl.password", {**SASL, "sasl.mechanism": "PLAIN", "sasl.username": "ann"})
        self.expect("sasl.username", {**SASL, "sasl.mechanism": "SCRAM-SHA-512", "sasl.password": "a-secret"})
        self.expect("sasl.mechanism", {**SASL, "sasl.username": "ann", "sasl.password": "a-secret"})
        oauth = {**SASL, "sasl.mechanism": "OAUTHBEARER"}
        self.expect("sasl.oauthbearer", {**oauth, "sasl.oauthbearer.method": "oidc"})
        self.expect("sasl.oauthbearer.extensions", {**oauth, "sasl.oauthbearer.extensions": "pool_1=a"}, token_command="echo a")
        self.expect("ssl.ca.location", {**MISTYPED, **oauth}, token_command="echo a")
        oidc = {"method": "oidc", "client.id": "ann", "client.secret": "a-secret",
                "token.endpoint.url": f"https://{self.address}"}
        self.expect("(ssl.ca.location|built without OIDC)",
                    {**MISTYPED, **oauth, **{f"sasl.oauthbearer.{name}": value for name, value in oidc.items()}})

    def test_kerberos_without_its_module(self):
        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), OffersKerberos))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.address = f"127.0.0.1:{server.server_address[1]}"
        self.job.environment["SASL_PATH"] = str(self.job.folder)
        # Confluent's build of librdkafka has no GSSAPI at all.
        self.expect('(install the package libsasl2-modules-gssapi-mit|has no sasl.mechanism "GSSAPI")',
                    {"security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.min.time.before.relogin": 0})

    def test_settings_that_contradict_each_other(self):
        self.expect("bootstrap.servers", {**SSL, "bootstrap.servers": f"https://{self.address}"})
        self.expect("consumer: .*receive.message.max.bytes", {}, consumer={"receive.message.max.bytes": 1000})
        self.expect("producer: .*reconnect.backoff.ms", {}, producer={"reconnect.backoff.ms": 9000})
        self.expect("socket.timeout.ms.*broker.transaction_timeout", {"socket.timeout.ms": 60000})
        self.assertIn("socket.timeout.ms", self.job.check(code=2))

    def test_each_command_that_connects(self):
        self.write(MISTYPED)
        self.job.check()  # The machine that checks a file need not have its certificates.
        for words in ("check --online", "topics list", "produce in", "consume out", "lag", "verify", "try", "export copy"):
            with self.subTest(words):
                done = self.job.call(*words.split(), given="a\n", code=2)
                self.assertIn('"ssl.ca.location": cannot read', done.stdout + done.stderr)

    def test_another_cluster(self):
        self.job.write({"application": "t", "clusters": {"far": self.broker(MISTYPED)},
                        "sources": {"in": {"topic": "in", "cluster": "far"}}, "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.assertIn('clusters.far.properties: "ssl.ca.location": cannot read', self.job.run(code=2))

    def test_a_broker_that_is_down_is_awaited(self):
        tls_files.make(self.job.folder)
        self.write({**CLIENT, "ssl.ca.location": "b.pem", "sasl.kerberos.keytab": "absent"}, connect_timeout="1s")
        self.assertRegex(self.job.run(code=1), '(?s)"sasl.kerberos.keytab": cannot read.*"ssl.certificate.location" is ignored.*'
                                               f"no broker answers at {self.address} within 1 s")


if __name__ == "__main__":
    unittest.main()
