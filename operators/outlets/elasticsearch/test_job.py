#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs with `elasticsearch` against a mock: whose fault an error is, and aliases that change."""
import json
import unittest

import web_mock

DAY_MS = 86400000
MAY_MS = 1714554000000


def error(status, kind, reason="", **more):
    return {"status": status, "error": {"type": kind, "reason": reason, **more}}


class Elasticsearch(web_mock.TestCase):
    """A document that has "status" is its own result."""

    def setUp(self):
        super().setUp()
        self.written, self.indices = [], []
        self.result = lambda meta, document: document if "status" in document else {"status": 201}
        self.answer = self.engine

    def engine(self, request):
        if request.command == "GET":
            return (400, "") if "pipeline" in request.path else (200, {"aliases": [{"indices": self.indices}]})
        lines, items = map(json.loads, request.body.splitlines()), []
        for line, document in zip(lines, lines, strict=True):
            (verb, meta), = line.items()
            items.append({verb: {"_index": meta["_index"], **self.result(meta, document)}})
            if items[-1][verb]["status"] == 201:
                self.written.append(meta)
        return 200, {"items": items}

    def write(self, params=None, **keys):
        self.write_sink("elasticsearch", {"index": "i", **(params or {})}, on_error="skip", **keys)

    def roll_over(self, indices):
        """The alias changes between its resolution and the write."""
        def result(*_):
            self.indices = indices
            return {"status": 201, "_index": indices[-1]}
        self.indices, self.result = ["i-1"], result
        self.fill({})

    def test_an_alias_does_not_roll_over_in_silence(self):
        self.write({"id": ":key"})
        self.roll_over(["i-1"])
        self.assertNotIn("level=warn", self.job.run())
        self.roll_over(["i-2"])
        self.assertIn("another index than i-1", self.job.run())
        self.roll_over(["i-1", "i-2"])
        self.assertIn("alias of several indices", self.job.run(code=1))
        self.write({"id": ":key"}, delivery="at_least_once")
        self.assertIn('remove "id"', self.job.run(code=1))
        self.write({}, delivery="at_least_once")
        self.job.run()

    def test_a_record_that_a_pipeline_refuses_is_a_failed_record(self):
        self.write({"url": "?pipeline=p&token=t"})
        self.fill(error(400, "illegal_argument_exception", "unable to parse date [soon]"),
                  error(500, "find_match", "Unable to find match for dissect pattern"), error(500, "fail_processor_exception"),
                  error(400, "illegal_argument_exception", "com.fasterxml.jackson.core.JsonParseException: Unrecognized token"),
                  error(400, "illegal_argument_exception", "cannot resolve [x] from null as part of path [t.x]"),
                  error(500, "class_cast_exception", "class java.lang.Integer cannot be cast to class java.lang.String"),
                  error(400, "other", header={"processor_type": "user_agent"}))
        self.job.run()
        self.assertEqual(self.requests[0].path, "/_resolve/index/i?token=t")
        self.assertRegex(self.requests[1].path, "&pipeline=p&token=t$")
        self.assertEqual(len(self.requests), 2)

    def test_a_processor_whose_node_is_away_is_asked_again(self):
        self.write({})
        self.fill({})
        away = {"type": "node_closed_exception", "header": {"processor_type": "enrich"}}
        self.answer_in_turn((200, {}), (200, {"items": [{"index": {"status": 500, "error": away}}]}), (200, {"errors": False}))
        self.job.run()
        self.assertEqual([request.command for request in self.requests], ["GET", "POST", "POST"])

    def test_an_unknown_error_is_the_records_if_others_are_written_or_it_is_listed(self):
        self.write()
        self.fill(error(400, "odd"), {})
        self.job.run()
        self.fill(error(400, "odd"))
        self.assertIn('"rejected"', self.job.run(code=1))
        self.write({"rejected": ["odd"]})
        self.job.run()
        self.fill({}, error(400, "illegal_argument_exception", "pipeline with id [p] does not exist"))
        self.job.run(code=1)

    def test_only_an_old_index_that_is_blocked_makes_a_failed_record(self):
        self.write({"index": "i-%d"})
        self.fill(error(403, "cluster_block_exception"), error(400, "index_closed_exception"), timestamp_ms=MAY_MS)
        self.fill({}, timestamp_ms=MAY_MS + DAY_MS)
        self.job.run()
        self.fill({}, timestamp_ms=MAY_MS + DAY_MS)
        self.fill(error(403, "cluster_block_exception"), timestamp_ms=MAY_MS + 2 * DAY_MS)
        self.assertIn('"rejected"', self.job.run(code=1))

    def test_an_index_that_makes_its_own_ids_gets_none_or_stops_the_run(self):
        refusal = error(400, "document_parsing_exception", caused_by={"reason": "_id must be unset or set to [x]"})
        self.result = lambda meta, _: refusal if "_id" in meta else {"status": 201}
        self.write()
        self.fill({}, {})
        self.assertIn("time_series", self.job.run(code=1))
        self.write(delivery="at_least_once")
        self.job.run()
        self.assertEqual(self.written, [{"_index": "i"}] * 2)

    def test_a_topic_that_is_no_name_of_an_index_stops_the_run(self):
        self.write({"index": "a-:topic"}, topic="Orders")
        self.fill({}, topic="Orders")
        self.assertIn("lower case", self.job.run(code=1))

    def test_opensearch_serverless_has_its_own_name_in_signatures(self):
        self.write({"aws_region": "eu-west-1", "aws_service": "aoss", "user": "id", "password": "made-up-secret"})
        self.fill({})
        self.job.run()
        self.assertIn("/eu-west-1/aoss/", self.requests[-1].headers["Authorization"])


if __name__ == "__main__":
    unittest.main()
