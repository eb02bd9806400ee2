#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Credentials that expire during a run, and what AWS demands of a request."""
import base64
import hashlib
import hmac
import json
import re
import unittest
import urllib.parse

import web_mock
from web_mock import s3_error

AWS = {"url": "/lake", "aws_region": "eu-west-1"}
KEYS = {**AWS, "user": "id", "password": "made-up-secret"}
ONE_BY_ONE = {"commit": {"records": 1}}
# It counts its runs in the file "runs", and puts that number for each N.
COUNTING = "echo >> runs; sed s/_N/_$(wc -l < runs)/g output"


def is_signed(request, secret):
    """By AWS's description of signature version 4."""
    given = dict(re.findall(r"(\w+)=([^, ]+)", request.headers["Authorization"]))
    scope = given["Credential"].split("/", 1)[1]
    names = sorted({*given["SignedHeaders"].split(";"), "host",
                    *(name.lower() for name in request.headers if name.lower().startswith("x-amz"))})
    path, _, query = request.path.partition("?")
    pairs = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    lines = [request.command, path if "/s3/" in scope else urllib.parse.quote(path),
             urllib.parse.urlencode(pairs, quote_via=urllib.parse.quote),
             *(name + ":" + ",".join(" ".join(value.split()) for value in request.headers.get_all(name)) for name in names),
             "", ";".join(names), hashlib.sha256(request.body).hexdigest()]
    text = ["AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, hashlib.sha256("\n".join(lines).encode()).hexdigest()]
    key = ("AWS4" + secret).encode()
    for part in (*scope.split("/"), "\n".join(text)):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == given["Signature"]


class Credentials(web_mock.TestCase):
    def store(self, token):
        (self.job.folder / self.job.write_file("token", token + "\n")).chmod(0o600)

    def accept_each_once(self, header, refusal, body="{}", late=0):
        """Takes token_1, token_2 and so on, each for one request. The file follows after `late` refusals."""
        self.taken, self.refusals = 0, 0
        self.store("made_up_token_1")

        def answer(request):
            sent = request.headers[header].split()[-1]
            sent = base64.b64decode(sent).decode() if "Basic" in request.headers[header] else sent
            good = sent.endswith(f"token_{self.taken + 1}")
            self.taken += good
            self.refusals = 0 if good else self.refusals + 1
            if self.refusals >= late:
                self.store(f"made_up_token_{self.taken + 1}")
            return (200, body) if good else refusal
        self.answer = answer

    def test_each_sink_reads_a_renewed_file(self):
        file = {"file": "token"}
        for use, params, header, refusal in (
                ("files", {**KEYS, "session_token": file}, "x-amz-security-token", s3_error(400, "ExpiredToken")),
                ("http", {"password": file}, "Authorization", (403, "")),
                ("http_batch", {"user": "u", "password": file}, "Authorization", (401, "")),
                ("elasticsearch", {"index": "i", "password": file}, "Authorization", (401, ""))):
            with self.subTest(use):
                self.accept_each_once(header, refusal, {"errors": False})
                self.write_sink(use, params, topic=use, **ONE_BY_ONE)
                self.fill({}, {}, {}, topic=use)
                self.assertNotIn("level=warn", self.job.run())
                self.assertEqual(self.taken, 3 + (use == "elasticsearch"))

    def test_a_file_may_be_renewed_late_and_at_most_once_loses_nothing(self):
        self.accept_each_once("Authorization", (401, ""), late=2)
        self.write_sink("http", {"password": {"file": "token"}}, delivery="at_most_once")
        self.fill(1, 2)
        self.job.run()
        self.assertEqual(self.taken, 2)

    def test_a_listed_status_does_not_wait_for_new_credentials(self):
        self.store("made_up_token")
        for name in ("rejected", "accepted"):
            self.requests.clear()
            self.write_sink("http", {"password": {"file": "token"}, name: ["403"]}, on_error="skip")
            self.fill(1, 2)
            self.answer_in_turn((200, ""), (403, "subscription expired"), (200, ""))
            self.job.run()
            self.assertEqual(len(self.requests), 2)

    def test_a_lookup_reads_a_renewed_file_or_runs_the_command(self):
        self.job.write_file("output", "made_up_token_N\n")
        for params in ({"password": {"file": "token"}}, {"token_command": COUNTING}):
            self.accept_each_once("Authorization", (401, ""))
            node = {"use": "http_lookup", "from": "in", "params": {"url": self.url + "/:key", "concurrency": 1, **params}}
            self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"ask": node},
                            "sinks": {"out": {"from": "ask", "topic": "out"}}})
            self.fill({}, {}, {})
            self.job.run()
            self.assertEqual(self.taken, 3)

    def test_the_registry_client_reads_a_renewed_file(self):
        self.accept_each_once("Authorization", (401, ""), {"schema": '"long"'})
        self.job.write({"application": "t", "registry": {"url": self.url, "token": {"file": "token"}},
                        "sources": {"in": {"topic": "in", "format": "avro"}}, "sinks": {"out": {"from": "in", "topic": "out"}}})
        self.job.create_topics()
        self.job.produce("in", [{"value": f"\0\0\0\0{schema}\2"} for schema in "\1\2"], "--raw")
        self.job.run()
        self.assertEqual([record["value"] for record in self.job.consume("out")], ["1", "1"])
        self.assertGreater(len(self.requests), self.taken)

    def test_a_command_gives_all_credentials_of_aws_anew(self):
        self.job.write_file("output", json.dumps({"Version": 1, "AccessKeyId": "id_N", "SecretAccessKey": "secret_N",
                                                  "SessionToken": "made_up_token_N", "Expiration": "2999-01-01T00:00:00+00:00"}))
        self.accept_each_once("x-amz-security-token", s3_error(403, "InvalidAccessKeyId"))
        self.write_sink("files", {**AWS, "token_command": COUNTING}, **ONE_BY_ONE)
        self.fill(1, 2, 3)
        self.assertNotIn("wc -l", self.job.call("describe").stdout + self.job.check())
        self.assertFalse((self.job.folder / "runs").exists())
        self.job.run()
        self.assertEqual(len(self.requests), 5)
        self.assertIn("Credential=id_3/", self.requests[-1].headers["Authorization"])
        self.assertTrue(is_signed(self.requests[-1], "secret_3"))

    def test_a_command_runs_again_before_its_token_expires(self):
        self.job.write_file("output", json.dumps({"access_token": "made_up_token_N", "expires_in": 2}))
        self.answer = lambda request: (200 if request.headers["Authorization"].endswith("_2") else 503, "")
        self.write_sink("http", {"token_command": COUNTING})
        self.fill(1)
        self.job.run()
        self.assertEqual(self.requests[0].headers["Authorization"], "Bearer made_up_token_1")

    def test_a_refusal_that_lasts_stops_the_run_and_shows_no_secret(self):
        self.job.write_file("output", "made_up_token_N")
        self.answer = lambda _: (401, [request.headers["Authorization"] for request in self.requests])
        self.write_sink("http", {"token_command": COUNTING})
        self.fill(1)
        said = self.job.run(code=1)
        self.assertIn("Bearer ****", said)
        self.assertNotIn("made_up", said)
        self.assertEqual(len(self.requests), 2)

    def test_a_command_that_gives_no_credentials_is_named(self):
        self.write_sink("http", {})
        self.fill(1)
        for use, params, text in (("http", {"token_command": "exit 3"}, "exit code 3"),
                                  ("http", {"token_command": "echo made up"}, "expected a token"),
                                  ("files", {**AWS, "token_command": "echo made_up"}, "AccessKeyId")):
            self.write_sink(use, params)
            self.assertRegex(self.job.run(code=1), f"token_command.*{text}")
        self.write_sink("files", {**KEYS, "token_command": "true"})
        self.assertIn("either", self.job.check(code=2))

    def test_s3_gets_a_checksum_and_a_signature_of_all_headers(self):
        headers = ["x-amz-server-side-encryption: aws:kms", "x-amz-server-side-encryption-aws-kms-key-id: alias/lake",
                   "X-Amz-Meta-A:  two   words ", "x-amz-meta-a: again"]
        self.write_sink("files", {**KEYS, "headers": headers, "path": "a b=:value.c"})
        self.fill({"c": "ü/+"})
        self.job.run()
        request, = self.requests
        self.assertTrue(is_signed(request, KEYS["password"]))
        self.assertEqual(base64.b64decode(request.headers["Content-MD5"]), hashlib.md5(request.body).digest())

    def test_opensearch_gets_a_signature_of_any_path_and_query(self):
        self.answer_in_turn((200, {"errors": False}))
        self.write_sink("elasticsearch", {**KEYS, "url": "/a%20b?refresh&pipeline=a/b&a-b=1&a=2&a=1", "index": "ü"})
        self.fill({})
        self.job.run()
        self.assertEqual([is_signed(request, KEYS["password"]) for request in self.requests], [True, True])


if __name__ == "__main__":
    unittest.main()
