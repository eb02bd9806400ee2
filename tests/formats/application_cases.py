#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Formats through the commands and `run`, on the embedded broker, with a mock of the registry."""

import base64
import json
import os
import pathlib
import socket
import socketserver
import sqlite3
import ssl
import subprocess
import sys
import threading
import unittest
import urllib.request
import uuid

from mapping import record
from mock_registry import Refuser, Registry
from probe import zigzag

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "crash"))
from application import Application, wait_until

ORDER = record("Order", id="long", amount="long")
PROTO = """syntax = "proto3"; package p;
message A { map<string, int32> m = 1; message In { int32 n = 1; } }
message B { message In { int32 n = 1; } }"""


def order(frame, number, amount=1):
    return frame + zigzag(number) + zigzag(amount)


def encoded(name, data):
    return {} if data is None else {f"{name}_base64": base64.b64encode(data).decode()}


def raw(found, name):
    if f"{name}_base64" in found:
        return base64.b64decode(found[f"{name}_base64"])
    return None if found[name] is None else found[name].encode()


class Case(unittest.TestCase):
    def setUp(self):
        self.registry = Registry()
        self.addCleanup(self.registry.close)

    def create(self, source=(), sink=(), files=(), partitions=1, **config):
        self.app = Application(
            {
                "registry": {"url": self.registry.url},
                "dead_letter": "dead",
                "sources": {"in": {"topic": "in", **dict(source)}},
                "sinks": {"out": {"topic": "out", "from": "in", **dict(sink)}},
                **config,
            },
            name="formats",
        )
        self.addCleanup(self.app.close, keep=False)
        for name, content in dict(files).items():
            (self.app.directory / name).write_text(content if isinstance(content, str) else json.dumps(content))
        self.app.run_command("topics", "create", "in", "out", "dead", "--partitions", str(partitions))

    def send(self, *values, key=None, headers=(), **more):
        lines = [
            {
                **encoded("key", key),
                "value": None,
                **more,
                "headers": [{"name": name, **encoded("value", data)} for name, data in dict(headers).items()],
            }
            for _ in values
        ]
        for line, value in zip(lines, values, strict=True):
            if value is not None:
                del line["value"]
                line.update(encoded("value", value))
        self.app.run_command("produce", "in", "--raw", "--json", text="".join(json.dumps(line) + "\n" for line in lines))

    def read(self, topic="out", *options):
        return [
            json.loads(line) for line in self.app.run_command("consume", topic, "--until-end", "--json", *options).splitlines()
        ]

    def values(self, topic="out"):
        return [found["value"] for found in self.read(topic)]

    def drain(self, *options, code=0):
        return self.app.run_to_failure(code, "--until-end", *options)

    def errors(self):
        return [{header["name"]: header.get("value") for header in letter["headers"]} for letter in self.read("dead", "--raw")]


class Frames(Case):
    def test_each_record_is_read_with_its_own_schema(self):
        self.registry.add("money", record("Money", cents="int"))
        first = self.registry.add("in-value", ORDER)
        second = self.registry.add("in-value", record("Order", id="long", price="Money"), Money="money")
        guid = uuid.UUID(int=0x0123456789ABCDEF0123456789ABCDEF)
        self.registry.guids[str(guid)] = 2
        self.create({"format": "avro", "key_format": "long"})
        self.send(order(first, 1), order(second, 2, 5), None, key=(42).to_bytes(8, "big"))
        self.send(order(b"", 3), headers={"__value_schema_id": b"\1" + guid.bytes, "kept": b"x"})
        self.drain()
        found = self.read()
        self.assertEqual(
            [(each["key"], each["value"]) for each in found],
            [("42", '{"id":1,"amount":1}'), ("42", '{"id":2,"price":{"cents":5}}'), ("42", None), (None, '{"id":3,"amount":1}')],
        )
        self.assertEqual(found[3]["headers"], [{"name": "kept", "value": "x"}])
        self.assertEqual(
            self.registry.requests,
            [
                "GET /base/schemas/ids/2?subject=in-value",
                "GET /base/schemas/ids/3?subject=in-value",
                "GET /base/subjects/money/versions/1",
                f"GET /base/schemas/guids/{guid}",
            ],
        )

    def test_message_indexes_and_bare_bytes(self):
        frame = self.registry.add("in-value", PROTO, "PROTOBUF")
        key = self.registry.add("k", '"bytes"')
        self.create(
            {"format": {"type": "protobuf", "named": True}, "key_format": "avro"},
            {
                "format": {"type": "protobuf", "subject": "in-value", "message": "p.B.In"},
                "key_format": {"type": "avro", "subject": "k", "version": 1},
            },
        )
        self.send(frame + b"\4\0\0\x08\x07", key=key + b"abc")
        self.assertEqual([(each["key"], each["value"]) for each in self.read("in")], [("YWJj", '{"@type":"p.A.In","n":7}')])
        self.drain()
        self.assertEqual(
            [(raw(each, "key"), raw(each, "value")) for each in self.read("out", "--raw")],
            [(key + b"abc", frame + b"\4\2\0\x08\x07")],
        )

    def test_bad_records_keep_their_bytes_and_do_not_stop_the_rest(self):
        good = self.registry.add("in-value", ORDER)
        other = self.registry.add("x", "not compiled", "PROTOBUF")
        self.create(
            {"format": "avro"},
            {"format": {"type": "avro", "framing": "none", "schema": "out.avsc"}, "ignore": ["amount"]},
            {"out.avsc": record(id="int")},
            on_error="dead_letter",
        )
        bad = {
            b"plain": "no frame",
            order(good, 1) + b"x": "left over",
            b"\0\xff\0\0\0": "negative",
            other: "type Protobuf",
            b"\0\0\0\0\x63": "no schema 99",
            order(good, 2**40): "field id: expected an integer in the range",
        }
        self.send(*bad, order(good, 7))
        self.drain()
        self.assertEqual(self.values(), ['{"id":7}'])
        self.assertEqual([raw(each, "value") for each in self.read("dead", "--raw")], list(bad))
        for letter, reason in zip(self.errors(), bad.values(), strict=True):
            self.assertIn(reason, letter["leat.error.text"])
        self.assertEqual(self.errors()[-1]["leat.error.node"], "out")
        self.assertEqual(sum("ids/99" in request for request in self.registry.requests), 2)
        self.registry.add("late", ORDER)
        self.assertEqual(self.read("dead", "--from", "5")[0]["value"], f'{{"id":{2**40},"amount":1}}')

    def test_a_key_is_hashed_as_it_is_encoded(self):
        self.create(sink={"key_format": "long"}, partitions=6)
        self.app.produce("in", [f"{number}\tx" for number in range(20)])
        self.drain()
        for number in range(20):
            self.send(b"x", key=number.to_bytes(8, "big"))
        placed = {raw(each, "key"): each["partition"] for each in self.read("in") if len(raw(each, "key")) == 8}
        self.assertEqual({raw(each, "key"): each["partition"] for each in self.read("out", "--raw")}, placed)

    def test_a_database_sink_reads_a_source_decoded(self):
        frame = self.registry.add("in-value", record(id="long", time="long"))
        self.create(
            {"format": "avro", "timestamp": "time"},
            on_error="dead_letter",
            sinks={
                "db": {
                    "use": "sqlite",
                    "from": "in",
                    "params": {"file": "t.db", "write": "INSERT INTO t VALUES (:value.id, :timestamp)"},
                }
            },
        )
        database = sqlite3.connect(self.app.directory / "t.db")
        self.addCleanup(database.close)
        database.execute("CREATE TABLE t (id PRIMARY KEY, time)")
        values = [order(frame, 1, 1714564800000), b"plain", order(frame, 1, 1714564800001), order(frame, 2, 1714564800002)]
        self.send(*values)
        self.registry.trouble = 503, {}
        instance = self.app.start("a", "--until-end")
        wait_until(lambda: len(self.registry.requests) > 1, 120, "it asks again")
        self.registry.trouble = None
        self.assertEqual(instance.wait(120), 0, instance.tail())
        self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [(1, 1714564800000), (2, 1714564800002)])
        self.assertEqual(sorted(raw(each, "value") for each in self.read("dead", "--raw")), sorted(values[1:3]))


class Lines(Case):
    def test_csv(self):
        self.create(
            {"format": {"type": "csv", "columns": ["a", "b", "c"], "separator": ";"}},
            {"format": {"type": "csv", "columns": ["c", "a", "b"]}},
            on_error="dead_letter",
        )
        self.app.produce("in", ['1,5;"x,""y""";', "007;;é\r", '{"a":1,"b":"p;q"}', "too;few", "{x};2;3"], "value")
        self.drain()
        self.assertEqual([each["value"] for each in self.read("out", "--raw")], [',1.5,"x,""y"""', "é,007,", ",1,p;q", "3,{x},2"])
        self.assertIn("2 cells", self.errors()[0]["leat.error.text"])

    def test_regex(self):
        pattern = {"type": "regex", "pattern": "([a-z]+) (x|([0-9]+))", "columns": ["word", "", "number"]}
        self.create({"format": pattern}, on_error="dead_letter")
        self.send(b"- ab 12", b"a" * 500000, b"a" * 5000 + b" x")
        self.drain()
        self.assertEqual(self.values(), ['{"word":"ab","number":12}', f'{{"word":"{"a" * 5000}","number":null}}'])
        self.assertIn("does not match", self.errors()[0]["leat.error.text"])

    def test_regex_has_the_syntax_of_perl(self):
        self.create({"format": {"type": "regex", "pattern": r"^(.*?) (?:id=)?(\d+)(.)", "columns": ["word", "n", "next"]}})
        self.send("a b id=12ö 3 4".encode())
        self.drain()
        self.assertEqual(self.values(), ['{"word":"a b","n":12,"next":"ö"}'])

    def test_debezium(self):
        self.create({"format": {"unwrap": "debezium"}}, on_error="dead_letter")
        self.send(
            b'{"op":"u","after":{"big":"__debezium_unavailable_value","id":1, "tags":["__debezium_unavailable_value"]}}',
            b'{"op":"d","after":null}',
            None,
            b'{"op":"t"}',
            b'{"id":1}',
        )
        self.drain()
        self.assertEqual(
            [(each["value"], [header["value"] for header in each["headers"]]) for each in self.read()],
            [('{"id":1}', ["u", '{"big":true,"tags":true}']), (None, ["d"]), (None, [])],
        )
        self.assertEqual(["truncate" in letter["leat.error.text"] for letter in self.errors()], [True, False])


class Sinks(Case):
    def test_a_schema_is_registered_only_when_the_file_allows_it(self):
        self.create(sink={"format": {"type": "avro", "schema": "o.avsc"}}, files={"o.avsc": ORDER})
        self.assertIn("subject out-value", self.drain(code=1))
        self.assertIn("subject out-value", self.app.run_command("check", "--online", code=1))
        allow = "--set", "sinks.out.format.register=true"
        self.app.run_command("check", "--online", *allow)
        self.assertEqual(self.registry.schemas, {})
        self.send(b'{"id":1,"amount":"2"}')
        self.drain(*allow)
        self.drain()
        self.assertEqual([raw(each, "value") for each in self.read("out", "--raw")], [order(b"\0\0\0\0\1", 1, 2)])
        self.assertEqual(len(self.registry.schemas), 1)

    def test_a_misfit_undoes_the_state_of_a_record_and_fails_a_timer(self):
        sink = {"from": "sum", "format": {"type": "avro", "framing": "none", "schema": "o.avsc"}}
        for window, results, letter in [
            ({}, ['{"n":1}', '{"n":3}'], str(2**31).encode()),
            ({"window": "tumbling", "size": "1d"}, [], b'"n":2147483651}'),
        ]:
            self.create(
                {"format": {"type": "csv", "columns": ["x"]}},
                sink,
                {"o.avsc": record(n="int")},
                on_error="dead_letter",
                operators={"sum": {"use": "aggregate", "from": "in", "params": {"columns": ["sum(x) AS n"], **window}}},
            )
            self.send(b"1", str(2**31).encode(), b"2", key=b"k", timestamp_ms=1714564800000)
            self.drain("--close-windows")
            self.assertEqual(self.values(), results)
            self.assertEqual([each["leat.error.node"] for each in self.errors()], ["out"])
            self.assertTrue(raw(self.read("dead", "--raw")[0], "value").endswith(letter))

    def test_a_registry_that_is_away_at_the_start(self):
        self.create(sink={"format": "json_schema"})
        self.registry.trouble = "drop"
        self.assertIn("subject out-value", self.drain("--set", "broker.connect_timeout=300ms", code=1))
        self.registry.requests.clear()
        instance = self.app.start()
        wait_until(lambda: self.registry.requests, 120, "it asks")
        instance.terminate()

    def test_produce_encodes_with_the_latest_version_and_checks_files_first(self):
        self.registry.add("in-value", record(old="int"))
        frame = self.registry.add("in-value", ORDER)
        self.create({"format": "avro", "key_format": "int"}, files={"a.jsonl": '{"id":1,"amount":2}\n', "b.jsonl": '{"id":2}\n'})
        files = [str(self.app.directory / name) for name in ("a.jsonl", "b.jsonl")]
        self.assertRegex(
            self.app.run_command("produce", "in", *files, code=1), "b.jsonl: line 1: .*field amount.*nothing was written"
        )
        self.app.run_command("produce", "in", files[0], "--key", "id")
        self.assertEqual(
            [(raw(each, "key"), raw(each, "value")) for each in self.read("in", "--raw")], [(b"\0\0\0\1", order(frame, 1, 2))]
        )

    def test_a_test_case_shows_misfits_without_a_registry(self):
        case = [{"to": "in", "value": {"amount": "2", "id": 1, "x": 0}}, {"from": "out", "value": {"id": 1, "amount": 2}}]
        self.create(
            {"format": "avro"},
            {"format": {"type": "avro", "schema": "o.avsc"}, "ignore": ["x"]},
            {"o.avsc": ORDER, "good.jsonl": "\n".join(map(json.dumps, case)), "bad.jsonl": '{"to": "in", "value": {"id": 1}}'},
        )
        self.app.run_command("test", str(self.app.directory / "good.jsonl"))
        done = subprocess.run(
            self.app.argv("test", str(self.app.file), str(self.app.directory / "bad.jsonl")),
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("field amount: it is missing", done.stdout + done.stderr)
        self.assertEqual(self.registry.requests, [])


class Outages(Case):
    def test_a_partition_waits_while_the_others_go_on(self):
        old, new = (self.registry.add("in-value", ORDER) for _ in range(2))
        self.create({"format": "avro"}, partitions=2, on_error="skip")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port = probe.getsockname()[1]
        timeouts = ["--set", "broker.session_timeout=2s", "--set", "broker.transaction_timeout=2s"]
        instance = self.app.start("a", "--http", str(port), *timeouts)

        def page(path):
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/{path}") as answer:
                return answer.read().decode()

        reader = self.app.read("out")
        self.send(order(old, 0), partition=0)
        wait_until(lambda: len(reader.records) == 1, 120, "the first record")
        self.registry.trouble = "drop"
        self.send(order(new, 1), order(old, 2), partition=0)
        for trouble in ("drop", (200, "<html>"), (429, {}), (408, {}), (500, {}), (503, {})):  # These pauses last over 3 s.
            self.registry.trouble, asked = trouble, len(self.registry.requests)
            wait_until(lambda asked=asked: len(self.registry.requests) > asked, 120, "it asks again")
        self.send(order(old, 3), partition=1)
        wait_until(lambda: len(reader.records) == 2, 120, "the other partition goes on")
        self.assertRegex(page("metrics"), r"\nleat_registry_waiting(\{.*\})? 1\n")
        self.assertIn("schema 2 from the registry", page("status.json"))
        self.assertIn("waiting for schema 2", instance.text())
        instance.terminate()
        instance = self.app.start("a", "--until-end", *timeouts)
        wait_until(lambda: "waiting for schema" in instance.text(), 120, "it waits again")
        self.registry.trouble = None
        self.assertEqual(instance.wait(120), 0, instance.tail())
        self.assertEqual(sorted(json.loads(value)["id"] for value in self.values()), [0, 1, 2, 3])

    def test_refusals_stop_the_run_although_bad_records_are_skipped(self):
        frame = self.registry.add("in-value", ORDER)
        self.create({"format": "avro"}, on_error="skip")
        self.send(order(frame, 1))
        self.assertIn("check registry.url", self.drain("--set", f"registry.url={self.registry.url}/wrong", code=1))
        self.registry.authorization = "Basic " + base64.b64encode(b"leat:open sesame").decode()
        self.assertIn("401", self.drain(code=1))
        os.environ["REGISTRY_SECRET"] = "open sesame"
        login = "--set", "registry.user=leat", "--set", "registry.password.env=REGISTRY_SECRET"
        self.registry.trouble = 200, {"schema": "[1]"}
        self.assertIn("does not compile", self.drain(*login, code=1))
        self.registry.trouble = (
            200,
            {"schema": '"int"', "references": [{"name": str(i), "subject": "s", "version": 1} for i in range(201)]},
        )
        self.assertIn("200 references", self.drain(*login, code=1))
        self.registry.trouble, self.registry.authorization = None, "Bearer open sesame"
        self.drain("--set", "registry.token.env=REGISTRY_SECRET")
        self.assertEqual(self.values(), ['{"id":1,"amount":1}'])

    def test_a_secret_that_the_registry_repeats_is_not_shown(self):
        self.create({"format": "avro"})
        self.send(order(self.registry.add("in-value", ORDER), 1))
        secret = os.environ["REGISTRY_SECRET"] = "sesame" * 50
        basic = base64.b64encode(f"leat:{secret}".encode()).decode()
        token = "--set", "registry.token.env=REGISTRY_SECRET"
        login = "--set", "registry.user=leat", "--set", "registry.password.env=REGISTRY_SECRET"
        bearer = f"Bearer {secret}"
        for options, header, status in (token, bearer, 401), (login, f"Basic {basic}", 400), (token, bearer, 200):
            self.registry.authorization, self.registry.trouble = header, (status, {"message": f"bad {header}"})
            shown = self.app.run_command("consume", "in", "--until-end", "--set", "broker.connect_timeout=1s", *options, code=1)
            self.assertRegex(shown, r"bad B\w+ \*\*\*")
            self.assertNotRegex(shown, f"sesame|{basic[:12]}")

    def test_certificates_are_verified_on_both_sides(self):
        self.create({"format": "avro"}, on_error="skip")
        pem, key = self.app.directory / "c.pem", self.app.directory / "k.pem"
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ed25519",
                "-nodes",
                "-subj",
                "/CN=test",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-out",
                pem,
                "-keyout",
                key,
            ],
            check=True,
            capture_output=True,
        )
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=pem)
        context.load_cert_chain(pem, key)
        context.verify_mode = ssl.CERT_REQUIRED
        secure = Registry(context)
        self.addCleanup(secure.close)
        self.send(order(secure.add("in-value", ORDER), 1))
        self.app.config["registry"] = {"url": secure.url}
        self.app.write()
        self.assertIn("certificate", self.drain(code=1))
        self.assertIn("certificate", self.drain("--set", f"registry.ca={pem}", code=1))
        self.drain("--set", f"registry.ca={pem}", "--set", f"registry.certificate={pem}", "--set", f"registry.key={key}")
        self.assertEqual(len(self.values()), 1)
        self.send(order(secure.add("in-value", ORDER), 2))
        refuser = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Refuser)
        refuser.context = context
        threading.Thread(target=refuser.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(refuser.server_close)
        self.addCleanup(refuser.shutdown)
        url = f"https://127.0.0.1:{refuser.server_address[1]}"
        for protocols in (["http/1.1"], ["h2", "http/1.1"]):
            context.set_alpn_protocols(protocols)
            log = self.app.run_to_failure(1, "--until-end", "--set", f"registry.ca={pem}", "--set", f"registry.url={url}",
                                          seconds=30)
            self.assertIn("alert certificate required", log)


class Mistakes(Case):
    def test_keys_and_files(self):
        self.create(
            files={
                "a.proto": 'syntax = "proto3"; import "b.proto"; message A { B b = 1; }',
                "bad.avsc": "{",
                "b.proto": "message B {}",
                "huge.avsc": " " * (4 << 20) + '"int"',
            }
        )
        source, sink = "sources.in.format=", "sinks.out.format="
        for setting, reason in [
            (source + "avo", 'did you mean "avro"'),
            (source + '{"type":"avro","schema":"a"}', '"framing": "none"'),
            (source + '{"type":"avro","subject":"a"}', "only on a sink"),
            (source + '{"type":"long","framing":"none"}', "avro or"),
            (source + '{"type":"avro","framing":"none"}', 'the key "schema"'),
            (source + "csv", 'the key "columns"'),
            (source + '{"type":"csv","columns":["a","a"]}', "twice"),
            ('sources.in.key_format={"unwrap":"debezium"}', '"format"'),
            (source + '{"type":"regex","pattern":"(a)(b)","columns":["a"]}', "2 groups"),
            (source + '{"type":"regex","pattern":"(ab){60000}","columns":["a"]}', "too large"),
            (source + '{"type":"regex","pattern":"(a","columns":["a"]}', "not a regular expression"),
            (sink + "regex", "only on a source"),
            (sink + "connect_json", 'the key "schema"'),
            (sink + '{"type":"avro","register":true}', 'beside "schema"'),
            (sink + '{"type":"avro","version":0}', "from 1 on"),
            ("sinks.out.key_format=avro", "would move every key"),
            (sink + '{"type":"avro","schema":"@/bad.avsc"}', "not JSON"),
            (sink + '{"type":"avro","schema":"@/huge.avsc"}', "4 MiB"),
            (sink + '{"type":"protobuf","schema":"@/a.proto"}', "imports of its own"),
            (sink + '{"type":"protobuf","schema":"@/a.proto","framing":"none","message":"B"}', 'such as "A"'),
            ('registry={"url":"http://registry.example.org","token":{"env":"HOME"}}', "in the clear"),
            ("registry.password=plain", "a secret"),
            ("registry.url=registry.example.org", "https://HOST"),
        ]:
            with self.subTest(setting):
                self.assertIn(
                    reason, self.app.run_command("check", "--set", setting.replace("@", str(self.app.directory)), code=2)
                )
        del self.app.config["registry"]
        self.app.write()
        self.assertIn('section "registry"', self.app.run_command("check", "--set", source + "avro", code=2))
        self.app.run_command("check", "--set", source + "json_schema")
        self.app.run_command("check", "--set", source + "connect_json", "--set", "sources.in.format.unwrap=debezium")

    def test_advice_says_why_a_policy_that_is_set_does_not_apply(self):
        operator = {"use": "extract", "from": "in", "on_error": "skip", "params": {"key": "id"}}
        self.create({"format": "long"}, {"from": "o"}, operators={"o": operator})
        self.send(bytes(8), b"short")
        self.assertIn("in the topology file; that of an operator or a sink does not cover this", self.drain(code=1))
        self.send(bytes(8))
        self.assertIn('on operator "o", whose "fail" overrides the file',
                      self.drain("--set", "on_error=skip", "--set", "operators.o.on_error=fail", code=1))

    def test_describe_shows_the_formats(self):
        bare = {"type": "avro", "framing": "none", "schema": "o.avsc"}
        source = {"format": {"type": "protobuf", "unwrap": "debezium"}, "key_format": "long"}
        self.create(source, {"format": bare}, {"o.avsc": ORDER})
        text = self.app.run_command("describe")
        self.assertIn("earliest)\n    key_format long\n    format     protobuf, unwrap debezium\n", text)
        self.assertRegex(text, r"from in\n    format     avro, framing none, schema \S*o.avsc\n")
        part = json.loads(self.app.run_command("describe", "--json"))["sub_topologies"][0]
        self.assertEqual(part["inputs"][0]["key_format"], {"type": "long"})
        self.assertEqual(part["nodes"][0]["format"]["framing"], "none")
        self.assertNotIn("key_format", part["nodes"][0])

    def test_data_in_another_form_names_the_cure(self):
        frame = self.registry.add("in-value", ORDER)
        bare = {"type": "avro", "framing": "none", "schema": "o.avsc"}
        self.create({"format": bare}, files={"o.avsc": ORDER, "o.avro": "Obj\1\4", "p.proto": PROTO})
        line = json.dumps(encoded("value", order(frame, 1000)))
        self.assertIn("--raw", self.app.run_command("produce", "in", "--json", text=line, code=1))
        self.assertIn("Avro container", self.app.run_command("produce", "in", str(self.app.directory / "o.avro"), code=1))
        self.send(order(frame, 1), order(b"", 1))
        self.assertIn("like the frame of a registry", self.drain(code=1))
        self.assertIn('"framing": "none"', self.drain("--set", "sources.in.format=avro", code=1))
        self.assertIn('"register": true', self.drain("--set", "sinks.out.format=avro", code=1))
        short = {"type": "protobuf", "schema": str(self.app.directory / "p.proto"), "message": "B"}
        self.assertIn('such as "p.B"', self.app.run_command("check", "--set", f"sinks.out.format={json.dumps(short)}", code=2))

    def test_keys_that_feed_one_store_need_one_format(self):
        self.create(
            sources={"a": {"topic": "a", "key_format": "long"}, "b": {"topic": "b", "key_format": "long"}},
            operators={"n": {"use": "aggregate", "from": ["a", "b"]}},
            sinks={"out": {"topic": "out", "from": "n"}},
        )
        self.app.run_command("check")
        self.assertIn(
            'a repartition after source "a"', self.app.run_command("check", "--set", "sources.b.key_format=raw", code=2)
        )
        both = "--set", "sources.a.key_format=avro", "--set", "sources.b.key_format=avro"
        self.assertIn("repartition", self.app.run_command("check", *both, code=2))
        self.app.config["repartitions"] = {"r": {"from": "b"}}
        self.app.config["operators"]["n"]["from"] = ["a", "r"]
        self.app.write()
        self.assertIn('source "a"', self.app.run_command("check", code=2))
        self.app.run_command("check", "--set", "repartitions.r.partition=all", *both)


if __name__ == "__main__":
    unittest.main()
