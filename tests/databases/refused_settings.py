#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""refused_settings.py PORT: a `connection` that the client refuses gives exit code 2. PostgreSQL listens at the port."""
import sys
import unittest

import harness
import tls_files

SERVER = f"host=127.0.0.1 port={sys.argv.pop(1)} dbname=leat user=leat"


class Refused(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.environment.update(HOME=str(self.job.folder), PGPASSWORD="", WRONG="wrong-secret")
        self.write("postgresql", SERVER)
        self.job.create_topics()

    def write(self, plugin, connection, **params):
        statement = "redis.call('SET', 'a', 'b')" if plugin == "redis" else "INSERT INTO t VALUES (:key)"
        sink = {"from": "in", "use": plugin, "params": {"connection": connection, "write": statement, **params}}
        self.job.write({"application": "refused", "sources": {"in": {"topic": "in"}}, "sinks": {"out": sink}})

    def expect(self, plugin, connection, pattern):
        with self.subTest(connection):
            self.write(plugin, connection)
            self.assertRegex(self.job.run(code=2), f'topology: sink "out": {plugin}: "connection".*{pattern}')

    def test_options_that_are_refused_before_connecting(self):
        for option in ("sslmode=verify", "sslrootcrt=a", "ssl_min_protocol_version=1", "channel_binding=yes", "port=x",
                       "port=70000", "service=absent", "hostaddr=x sslmode=disable"):
            self.expect("postgresql", f"{SERVER} sslmode=require {option}", option.partition("=")[0])
        self.expect("mysql", f"{SERVER} tls=yes", "tls")
        self.expect("redis", "tls://127.0.0.1", "rediss://")
        self.job.check()  # It accepts a placeholder for the connection.

    def test_files_of_postgresql(self):
        tls_files.make(self.job.folder)
        for options, name in (("sslmode=verify-full", "sslrootcert"), ("sslmode=verify-ca sslrootcert=absent", "sslrootcert"),
                              ("sslrootcert=text", "sslrootcert"), ("sslcert=text sslkey=a.key", "sslcert"),
                              ("sslcert=a.pem", "sslkey"), ("sslcert=a.pem sslkey=locked.key", "sslkey"),
                              ("sslcert=a.pem sslkey=b.key", "sslkey")):
            self.expect("postgresql", f"{SERVER} sslmode=require {options}", f"{name} must name")

    def test_libpq_refuses_a_missing_password_and_the_server_a_wrong_one(self):
        self.expect("postgresql", SERVER, 'give "password"')
        self.write("postgresql", SERVER, password={"env": "WRONG"})
        self.assertIn("password authentication failed", self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
