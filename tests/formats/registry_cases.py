#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rules, contexts, deleted versions and the habits of other registries, against the mock."""

import base64
import json
import unittest

import harness
from mapping import record
from mock_registry import Registry

CARD = record("Card", number="string")
LEG = record("Leg", start="string", end="string")
NO_SCHEMA = 404, {"error_code": 40403, "message": "Schema not found"}


def rules(kind="ENCRYPT", among="domainRules", **more):
    return {"ruleSet": {among: [{"name": "pii", "type": kind, "mode": "WRITEREAD", **more}]}}


def version(schema, subject=None, **references):
    listed = [{"name": name, "subject": to, "version": 1} for name, to in references.items()]
    return 200, {"id": 1, "schema": json.dumps(schema), "references": listed, **({"subject": subject} if subject else {})}


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.registry = Registry()
        self.addCleanup(self.registry.close)

    def create(self, source="raw", sink="raw"):
        self.job.write({"application": "t", "registry": {"url": self.registry.url},
                        "sources": {"in": {"topic": "in", "format": source}},
                        "sinks": {"out": {"topic": "out", "from": "in", "format": sink}}})
        self.job.write_file("card.avsc", json.dumps(CARD))
        self.job.create_topics("in", "out")

    def send(self, *values, **more):
        self.job.produce("in", [{"value_base64": base64.b64encode(value).decode(), **more} for value in values], "--raw")

    def shown(self, topic="in"):
        return [found["value"] for found in self.job.consume(topic)]


class Rules(Case):
    def add(self, rule_set):
        self.registry.add("out-value", CARD)
        self.registry.schemas[len(self.registry.schemas)].update(rule_set)

    def produce(self, *settings, code=0):
        words = [word for setting in settings for word in ("--set", f"sinks.out.format.{setting}")]
        return self.job.call("produce", "out", *words, given='{"number":"4111"}\n', code=code).stderr

    def test_nothing_writes_to_a_subject_that_encrypts(self):
        self.add(rules())
        self.create(sink={"type": "avro"})
        self.send(b'{"number":"4111"}')
        self.job.write_file("new.avsc", json.dumps(record("Card", number="string", holder=["null", "string"])))
        said = [self.job.run(code=1), self.job.check("--online", code=1), self.produce(code=1), self.produce("version=1", code=1),
                self.produce("schema=card.avsc", code=1), self.produce("schema=new.avsc", "register=true", code=1)]
        self.add(rules("ENCRYPT_PAYLOAD", "encodingRules"))
        for text in [*said, self.produce(code=1)]:
            self.assertRegex(text, r'subject out-value has the rule "pii" \(ENCRYPT')
        self.assertEqual((self.shown("out"), len(self.registry.schemas)), ([], 2))

    def test_the_rule_of_a_later_version_counts_unless_the_file_names_a_version(self):
        self.add({})
        self.registry.answers["/subjects/out-value/versions/latest"] = 200, {**version(CARD)[1], **rules()}
        self.create(sink={"type": "avro"})
        self.assertIn("cannot encrypt", self.produce("schema=card.avsc", code=1))
        self.assertIn("version 1 is written in the clear", self.produce("version=1"))
        self.registry.answers["/subjects/out-value/versions/latest"] = 403, {}
        self.assertNotIn("rule", self.produce("schema=card.avsc"))

    def test_other_rules_do_not_stop_a_writer(self):
        self.create(sink={"type": "avro"})
        for rule_set in rules(disabled=True), rules(mode="READ"), rules("JSONATA", "migrationRules"), {"ruleSet": None}:
            self.add(rule_set)
            self.assertNotIn("rule", self.produce())
        self.add(rules("CEL", mode="WRITE"))
        self.assertIn('"pii" (CEL), which Leat does not apply', self.produce())

    def test_a_reader_is_told_that_fields_stay_encrypted(self):
        self.add(rules())
        self.create("avro")
        self.send(b"\0\0\0\0\1\2x")
        self.assertIn("does not decrypt", self.job.run())


class Lookups(Case):
    def test_references_lie_in_the_context_of_their_parent(self):
        trip = record("Trip", tour="Tour", stop="Stop")
        self.registry.add("leg", record("Leg", end="string", start="string"))
        self.registry.answers = {
            "/schemas/ids/1?subject=in-value": version(trip, ":.eu:in-value", Tour="tour", Stop=":.us:stop"),
            "/subjects/:.eu:out/versions/latest": version(trip, Tour="tour", Stop=":.us:stop"),
            "/subjects/:.eu:tour/versions/1": version(record("Tour", leg="Leg"), Leg="leg"),
            "/subjects/:.eu:leg/versions/1": version(LEG),
            "/subjects/:.us:stop/versions/1": version(record("Stop", kind="Kind"), Kind="kind"),
            "/subjects/:.us:kind/versions/1": version({"type": "enum", "name": "Kind", "symbols": ["BUS"]}),
        }
        self.create("avro", {"type": "avro", "subject": ":.eu:out"})
        self.send(b"\0\0\0\0\1\2a\2b\0")
        self.assertEqual(self.shown(), ['{"tour":{"leg":{"start":"a","end":"b"}},"stop":{"kind":"BUS"}}'])
        self.job.run()
        self.assertEqual([found["value"] for found in self.job.consume("out", "--raw")], ["\0\0\0\0\1\2a\2b\0"])

    def test_a_reference_may_be_soft_deleted(self):
        frame = self.registry.add("in-value", record(leg="Leg"), Leg="leg")
        self.create("avro")
        self.send(frame + b"\2a\2b")
        self.assertIn("/subjects/leg/versions/1", self.job.run(code=1))
        self.registry.answers["/subjects/leg/versions/1?deleted=true"] = version(LEG)
        self.assertEqual(self.shown(), ['{"leg":{"start":"a","end":"b"}}'])

    def test_an_id_may_lie_under_another_subject(self):
        frames = [self.registry.add("Card", CARD) for _ in range(2)]
        self.registry.answers = {"/schemas/ids/1?subject=in-value": NO_SCHEMA,
                                 "/schemas/ids/2?subject=in-value": (404, {"error_code": 40401})}
        self.create("avro")
        self.send(*(frame + b"\2x" for frame in frames))
        self.assertEqual(self.shown(), ['{"number":"x"}'] * 2)

    def test_apicurios_own_ids_are_named(self):
        self.registry.answers["/schemas/ids/0"] = 403, {}  # This must not turn an unknown id into a stop.
        self.create("avro")
        self.send(b"\0" + (7).to_bytes(8, "big") + b"\2x")
        self.send(b"\2x", headers=[{"name": "apicurio.value.globalId", "value": "7"}])
        self.assertRegex(self.job.call("consume", "in", "--until-end").stderr,
                         "no schema 0; Apicurio's id of 8 bytes.*as-confluent.*\n.*Apicurio's headers.*as-confluent")

    def test_a_schema_that_only_imports_in_public(self):
        self.registry.add("shared", 'syntax = "proto3"; package p; message A {} message B { int32 n = 1; }', "PROTOBUF")
        descriptor = base64.b64encode(b"\x1a\x07s.proto\x50\x00\x62\x06proto3").decode()
        frames = [self.registry.add("out-value", text, "PROTOBUF", **{"s.proto": "shared"})
                  for text in (descriptor, 'syntax = "proto3"; package w; import public "s.proto";')]
        self.create("protobuf", {"type": "protobuf", "message": "p.B"})
        self.send(*(frame + b"\2\2\x08\x07" for frame in frames))
        self.job.run()
        self.assertEqual([found["value"] for found in self.job.consume("out", "--raw")], ["\0\0\0\0\3\2\2\x08\x07"] * 2)


if __name__ == "__main__":
    unittest.main()
