#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How the sinks that speak HTTP class the answers of their services, in a run and in `check --online`."""
import json
import re
import unittest

import web_mock
from web_mock import s3_error

AWS = {"url": "/lake", "aws_region": "eu-west-1", "user": "id", "password": "made-up-secret"}


class Answers(web_mock.TestCase):
    def test_s3_is_asked_again_after_an_error_that_passes(self):
        self.write_sink("files", AWS)
        self.fill(1)
        self.answer_in_turn(s3_error(501, "NotImplemented"), s3_error(400, "RequestTimeout"),
                            s3_error(200, "InternalError"), (200, ""))
        self.assertIn("If-None-Match", self.job.run(code=1))
        self.job.run()
        self.assertEqual(len(self.requests), 4)
        self.assertRegex(self.requests[0].headers["User-Agent"], r"^leat/\d")

    def test_a_redirect_that_lasts_stops_the_run(self):
        self.write_sink("http", {}, on_error="skip")
        self.fill(1)
        self.answer_in_turn((307, ""))
        self.assertIn('correct "url"', self.job.run(code=1))
        self.assertEqual(len(self.requests), 6)

    def test_207_is_no_success_if_an_item_has_failed(self):
        self.write_sink("http_batch", {}, on_error="skip")
        self.fill(1, 2)
        for body in ([{"status": 201}, {"status": 400}], {"errors": [{"at": 1}]}, {"results": [{"success": False}]}):
            self.answer_in_turn((207, body))
            self.assertIn('"rejected"', self.job.run(code=1))
        self.answer_in_turn((207, {"errors": [], "failed": 0, "items": [{"status": 201, "error": None}]}))
        self.assertIn("207", self.job.run())
        self.write_sink("http", {}, on_error="skip")
        self.fill(3)
        self.answer_in_turn((207, {"error": "no"}))
        self.assertRegex(self.job.run(), "offset 2.*HTTP status 207")

    def test_207_may_repeat_a_record_that_looks_like_a_failure(self):
        good = [[{"status": 201, "item": {"status": 500}}], [{"success": True, "error_message": "disk"}],
                {"status": 200, "item": {"status": 500}}, {"failed": {"count": 0}}]
        bad = [{"status": 207, "items": [{"status": 400}]}, {"status": 200, "data": {"items": [{"ok": False}]}},
               {"failed": {"count": 1}}, [{"status": 200, "success": False}]]
        self.write_sink("http", {}, on_error="skip")
        self.fill(*range(8))
        self.answer_in_turn(*((207, body) for body in good + bad))
        self.assertEqual(re.findall(r"offset (\d).*HTTP status 207", self.job.run()), list("4567"))

    def test_many_rejected_records_cost_about_one_request_each(self):
        self.write_sink("http_batch", {}, on_error="skip")
        self.fill(*range(40))
        self.answer_in_turn((400, ""))
        self.job.run()
        self.assertLess(len(self.requests), 60)

    def test_a_gateway_of_hbase_that_cannot_delete_is_named(self):
        self.write_sink("hbase", {"table": "t", "family": "d"})
        self.fill(None)
        self.answer_in_turn((200, {"ColumnSchema": [{"name": "d"}]}),
                            (404, "Not found\nColumn family ZA does not exist in region"))
        self.assertIn("gateway is too old", self.job.run(code=1))

    def test_a_whole_number_may_have_a_fraction_of_zero(self):
        self.write_sink("http", {"retries": 5.0}, commit={"records": 50.0})
        self.job.check()
        self.write_sink("http", {"retries": 5.5})
        self.assertIn("found 5.5", self.job.check(code=2))

    def test_an_online_check_asks_the_service_or_says_that_it_has_not(self):
        search = {"index": "i"}
        for use, params, answer, code, text in (
                ("http", {}, (200, ""), 0, 'not checked: sink "out"'),
                ("files", AWS, s3_error(404, "NoSuchKey"), 0, "databases as they must be"),
                ("files", AWS, s3_error(403, "AccessDenied"), 0, "not checked"),
                ("files", AWS, s3_error(403, "SignatureDoesNotMatch"), 2, '"password"'),
                ("files", AWS, s3_error(404, "NoSuchBucket"), 2, "check the bucket"),
                ("elasticsearch", {"index": "i-%Y"}, (200, {}), 0, "databases as they must be"),
                ("elasticsearch", search, (401, ""), 2, "401"),
                ("elasticsearch", search, (200, {"aliases": [{"indices": ["a", "b"]}]}), 2, "alias"),
                ("elasticsearch", search, (403, ""), 0, "not checked")):
            with self.subTest(use=use, answer=answer):
                self.write_sink(use, params)
                if use == "http":
                    self.job.create_topics()
                self.answer_in_turn(answer)
                said = self.job.check("--online", code=code)
                self.assertIn(text, said)
                self.assertEqual("databases" in said, "databases" in text)
        self.assertIn("403", json.loads(self.job.call("check", "--online", "--json").stdout)["not_checked"]["out"])
        self.assertEqual([request.command for request in self.requests], ["GET"] * 9)


if __name__ == "__main__":
    unittest.main()
