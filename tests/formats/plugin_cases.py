#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Formats in C (leat/codec.h), with marked.c and the example for MessagePack."""
import base64
import functools
import json
import pathlib
import re
import signal
import sqlite3
import struct
import subprocess
import tempfile
import unittest

import harness

BUILT = tempfile.TemporaryDirectory(prefix="leat-formats.")
LETTERS = {"on_error": "dead_letter", "dead_letter": "dead"}


@functools.cache
def build(name, *flags, source="tests/formats/marked.c"):
    file = pathlib.Path(BUILT.name) / f"{name}.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-I", harness.ROOT / "include", harness.ROOT / source, "-o", file,
                    *flags], check=True)
    return str(file)


def marked(only=None, **params):
    use = build(only, f"-DDIRECTIONS=.{only}={only}") if only else build("marked")
    return {"use": use} | ({"params": params} if params else {})


def said(letter):
    return {header["name"].removeprefix("leat.error."): header["value"] for header in letter["headers"]}


class Case(harness.TestCase):
    def define(self, source, sink=None, top=LETTERS, **operators):
        """The last operator feeds the sink."""
        self.job.write({"application": "t", "sources": {"in": {"topic": "in", **source}}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": ["in", *operators][-1], **(sink or {})}}, **top})

    def send(self, *values, key="k"):
        self.job.create_topics()
        self.job.produce("in", [{"key": key, "value": value} for value in values], "--raw")

    def values(self, topic="out", *words):
        return [record["value"] for record in self.job.consume(topic, *words)]


class Records(Case):
    def test_keys_and_values_pass_both_formats_with_their_parameters(self):
        self.define({"format": marked(), "key_format": marked(mark="k"), "timestamp": "t"},
                    {"format": marked(mark="v:"), "key_format": marked(mark="K")})
        self.send('~ { "t": 7,\n "a": "x y" }', None, key='k"a\\"nn"')
        self.job.run()
        written = self.job.consume("out", "--raw")
        self.assertEqual([(record["key"], record["value"]) for record in written],
                         [('K"a\\"nn"', 'v:{"t":7,"a":"x y"}'), ('K"a\\"nn"', None)])
        self.assertEqual((written[0]["timestamp_ms"], self.job.consume("out")[0]["key"]), (7, 'a"nn'))

    def test_nodes_read_the_value_as_it_is_after_the_check_of_its_json(self):
        texts = ['{"t":1,"a":[1]}', ' {"t":2,"a":[2]}', '{"t":3,"a":[3]}\n', '{"t": 4,"a":[ 4]}', '{"t": 5,"a":[ 5]}',
                 json.dumps('{"t":6,"a":[6]}'), '{"t":7,"a":[7]}']
        compact = [f'{{"t":{n},"a":[{n}]}}' for n in range(1, 8)]
        select = {"n": {"use": "sql", "from": "in", "params": {"select": "SELECT t, a FROM record"}}}
        for source, operators in ({}, {}), ({}, select), ({"timestamp": "t"}, select):
            with self.subTest(source=source, operators=operators), harness.Job() as self.job:
                self.define({"format": marked(), "key_format": marked(mark="k"), **source}, **operators)
                self.send(*(f"~{text}" for text in texts), key='k{"t":0,"a":0}')
                self.job.run()
                self.assertEqual(self.values(), compact)

    def test_each_failure_is_a_dead_letter_with_its_bytes_and_can_be_replayed(self):
        bad = {"1": "lacks the mark", "~{": "not JSON", "~": "not JSON", '~["decode counts"]': "gave no JSON",
               '~["decode fails"]': "decoded as marked: decode fails", '~["encode fails"]': "encoded as marked: encode fails",
               '~["encode wastes"]': "32 MiB"}
        self.define({"format": marked()}, {"format": marked()})
        self.send(*bad, "~2", "~null")
        self.job.run()
        self.assertEqual(self.values(), ["2", None])
        for letter, (value, why) in zip(self.job.consume("dead", "--raw"), bad.items(), strict=True):
            self.assertEqual(letter["value"], value)
            self.assertIn(why, said(letter)["text"])
        self.job.environment["FIXED"] = "1"
        self.job.call("replay", "--execute", "--to-sources")
        self.job.run()
        self.assertEqual(self.values()[2:], [value[1:] for value in list(bad)[3:]])

    def test_sql_with_a_primary_key_in_change_events(self):
        self.job.file = "job.sql"
        self.job.write_file("job.sql", f"""SET application = 't';
            CREATE SOURCE users (id INT, n INT, PRIMARY KEY (id))
              WITH (format.use = '{marked()["use"]}', format.params.mark = '#', format.unwrap = 'debezium');
            CREATE VIEW total AS SELECT sum(n) AS n FROM users;
            CREATE SINK out FROM total WITH (format.use = '{marked()["use"]}');""")
        self.job.create_topics()
        events = [{"op": "u", "before": None, "after": {"id": id_, "n": n}} for id_, n in ((1, 5), (2, 7), (1, 1))]
        self.job.call("produce", "users", given=harness.json_lines(events))
        self.job.run()
        self.assertEqual((self.values("users", "--raw")[0][0], self.values("out", "--raw")[-1]), ("#", '~{"n":8}'))

    def test_the_shared_object_is_made_once(self):
        self.define({"format": marked(shares=True)})
        self.send("~1")
        self.assertEqual(self.job.run("--set", "workers=2").count("the shared object is made"), 1)

    def test_a_failure_that_is_not_of_the_record_skips_nothing(self):
        for source, sink, why in (({"format": marked(inits=1)}, {}, "no more instances"),
                                  ({}, {"format": marked(inits=1)}, "no more instances"),
                                  ({"format": marked()}, {}, "a format cannot call leat_request_commit")):
            with self.subTest(source=source), harness.Job() as self.job:
                self.define(source, sink, {"on_error": "skip"})
                self.send('~"decode commits"')
                self.assertIn(why, self.job.run(code=1))
                self.define({}, top={})
                self.job.run()
                self.assertEqual(self.values(), ['~"decode commits"'])


class Commands(Case):
    def test_produce_consume_try_and_test(self):
        self.define({"format": marked(), "timestamp": "t"}, {"format": marked()})
        self.job.create_topics()
        self.job.call("produce", "in", given='{"t":5}\n')
        self.assertEqual((self.values("in"), self.values("in", "--raw")), (['{"t":5}'], ['~{"t":5}']))
        [result] = harness.objects(self.job.call("try", self.job.write_file("rows.jsonl", '{"t":5}\n')).stdout)
        self.assertEqual((result["value"], result["timestamp_ms"]), ({"t": 5}, 5))
        self.job.test([harness.to("in", "k", {"t": 5}), harness.out("k", {"t": 5})])
        self.assertIn("plugin, use " + marked()["use"], self.job.call("describe").stdout)

    def test_a_missing_direction(self):
        self.define({"format": marked("decode")}, {"format": marked("encode")})
        self.send("~1")
        self.job.run()
        self.assertRegex(self.job.call("produce", "in", given="1\n", code=2).stderr, "has no encode.*--raw")
        self.assertRegex(self.job.call("consume", "out", "--until-end", code=2).stderr, "has no decode.*--raw")
        self.assertEqual(self.values("out", "--raw"), ["~1"])
        self.assertEqual(harness.objects(self.job.call("try", self.job.write_file("rows.txt", "~[1]\n")).stdout)[0]["value"], [1])
        self.job.test([harness.to("in", "k", {"t": 5}), harness.out("k", {"t": 5})])

    def test_declare_takes_the_plugin_of_the_job_and_hides_its_secret(self):
        self.job.environment["WORD"] = "sesame"
        self.define({"format": marked(mark="#'#", inits=50, password={"env": "WORD"})})
        self.send('#\'#{"n":1,"name":"ann"}', '#\'#{"n":2,"name":"bob"}')
        statement = self.job.execute("declare", "in", "--job", "job.json").stdout
        self.assertRegex(statement, r"n +BIGINT")
        self.assertIn(f"WITH (format.use = '{marked()['use']}', format.params.mark = '#''#', format.params.inits = 50, "
                      "format.params.password.env = 'password', exact = true);", statement)
        self.job.environment["password"] = "sesame"
        self.job.execute("check", self.job.write_file("job.sql", f'{statement}CREATE SINK out FROM "in";'))

    def test_lines_of_consume_as_values_get_a_hint(self):
        self.define({})
        file = self.job.write_file("rows.jsonl", '{"value":"value_base64"}\n{"value_base64":"/w=="}\n{"value_base64":"/g=="}\n')
        self.assertEqual(re.findall(r"(line \d): .* add --format json", self.job.call("try", file).stderr), ["line 2"])
        for name in "json", "value":
            self.assertNotIn("--format json", self.job.call("try", file, "--format", name).stderr)

    def test_declare_does_not_advise_the_on_error_that_the_job_has(self):
        self.define({}, top={})
        self.send('{"n":1}', '{"n":2}', "broken")
        words = "declare", "in", "--job", "job.json"
        self.assertIn("SET on_error = 'skip'", self.job.execute(*words, code=1).stderr)
        log = self.job.execute(*words, "--set", "on_error=skip", code=1).stderr
        self.assertRegex(log, "(?s)offset 2.*not JSON.*does not read all samples")
        self.assertNotIn("SET on_error", log)

    def test_operators(self):
        self.assertRegex(self.job.execute("operators", marked("decode")["use"]).stdout, r"(?s)format +only decodes.*mark +string")
        shown = json.loads(self.job.execute("operators", marked("encode")["use"], "--json").stdout)
        self.assertEqual([shown[name] for name in ("kind", "format", "decode", "encode")], ["format", "marked", False, True])


class Mistakes(Case):
    def test_each_names_its_place(self):
        for source, sink, text in (
                (marked("encode"), "raw", r'in.format.use: the format "marked" has no decode'),
                ("raw", marked("decode"), r'out.format.use: the format "marked" has no encode'),
                ({"use": "sql"}, "raw", 'expected a format .*, found the operator "sql"'),
                ({"use": "./absent.so"}, "raw", "format.use: .*no such file"),
                (marked(marc="x"), "raw", 'params.marc: format "marked" has no parameter "marc"; did you mean "mark"'),
                (marked(inits=0), "raw", 'in.format: init of the format "marked" failed: no more instances'),
                (marked() | {"type": "csv"}, "raw", "format.use: expected it only with plugin"),
                ({"params": {"mark": "x"}}, "raw", "format.params: expected it only with plugin"),
                ("plugin", "raw", 'expected the key "use"')):
            self.define({"format": source}, {"format": sink})
            self.assertRegex(self.job.check(code=2), text)
        self.define({}, n=marked() | {"from": "in"})
        self.assertIn("this plugin is a format", self.job.check(code=2))


class Crashes(Case):
    def test_each_gives_one_dead_letter_which_consume_survives(self):
        bugs = ['~{"t":2,"a":"decode crashes"}', '~{"t":3,"a":"encode crashes"}']
        for operators in {}, {"n": {"use": "sql", "from": "in", "params": {"select": "SELECT t, a FROM record"}}}:
            with self.subTest(operators=operators), harness.Job() as self.job:
                self.define({"format": marked(), "timestamp": "t"}, {"format": marked()}, **operators)
                self.send('~{"t":1}', *bugs, '~{"t":4}')
                log = self.job.run()
                self.assertEqual([json.loads(value)["t"] for value in self.values()], [1, 4])
                self.assertEqual([(letter["value"], said(letter)["node"], said(letter)["attempts"])
                                  for letter in self.job.consume("dead")],
                                 [(bugs[0], "in", "3"), (bugs[1][1:], "out", "3")])
                line = r'(\w+) of node "\w+" \(format marked\) crashed with SIGSEGV .* offset (\d), key "k", time (\d)'
                self.assertEqual(re.findall(line, log),
                                 [(name, offset, time) for name, offset in (("decode", "1"), ("encode", "2")) for time in "123"])

    def test_with_fail_the_third_ends_the_process_after_the_earlier_work_is_committed(self):
        self.define({"format": marked()}, top={"commit": {"interval": "4s"}})
        self.send("~1", '~"decode crashes"', "~2")
        self.assertRegex(self.job.run(code=-signal.SIGSEGV), 'time 3 of 3; .* set "on_error" .* in the topology file\n$')
        self.assertEqual(self.values(), ["1"])
        self.assertIn('decode of node "in" (format marked) crashed',
                      self.job.call("consume", "in", "--until-end", code=-signal.SIGSEGV).stderr)

    def test_a_record_that_is_decoded_for_a_merge(self):
        sources = {name: {"topic": name, "format": marked(), "timestamp": "t"} for name in ("in", "other")}
        self.define({}, {"from": ["in", "other"]}, LETTERS | {"sources": sources})
        self.send('~{"t":1}', '~"decode crashes"', '~{"t":3}')
        self.job.produce("other", [{"key": "k", "value": {"t": 2}}])
        self.assertEqual(self.job.run().count("; the process starts again"), 3)
        self.assertEqual((self.values(), self.values("dead")), (['{"t":1}', '{"t":2}', '{"t":3}'], ['~"decode crashes"']))

    def test_before_a_sink_plugin(self):
        with sqlite3.connect(self.job.folder / "db") as database:
            database.execute("CREATE TABLE numbers (n)")
        sink = {"use": "sqlite", "from": "in", "params": {"file": "db", "write": "INSERT INTO numbers VALUES (:value)"}}
        self.define({"format": marked()}, top=LETTERS | {"sinks": {"out": sink}})
        self.send("~1", '~"decode crashes"', "~2")
        self.job.run()
        self.assertEqual(([int(n) for n, in database.execute("SELECT n FROM numbers")], len(self.values("dead"))), ([1, 2], 1))


class Hangs(Case):
    def test_each_gives_one_dead_letter(self):
        short = {"callback_timeout": "1s", "broker": {"session_timeout": "1s", "transaction_timeout": "1s"}}
        self.define({"format": marked()}, {"format": marked()}, LETTERS | short)
        self.send("~1", '~"decode hangs"', '~"encode hangs"', "~2")
        log = self.job.run()
        self.assertEqual((self.values(), self.values("dead")), (["1", "2"], ['~"decode hangs"', "encode hangs"]))
        self.assertEqual(re.findall(r'(\w+) of node .* ran beyond callback_timeout .* time 3', log), ["decode", "encode"])
        self.assertRegex(log, 'node "in" at topic in partition 0 offset 1.* has not returned')


class MessagePack(Case):
    """The bytes follow the specification at msgpack.org."""

    BOTH_WAYS = {b"\x82\xa1a\x93\x01\xd0\x80\xc0\xa1b\x80": '{"a":[1,-128,null],"b":{}}', b"\x92\xc3\xc2": "[true,false]",
                 b"\xcf" + b"\xff" * 8: str(2**64 - 1), b"\xd3\x80" + bytes(7): str(-2**63),
                 b"\xcb" + struct.pack(">d", 0.1): "0.1", b'\x91\xa5"\\\n\xc3\xa4': r'["\"\\\u000aä"]',
                 b"\xa3ann": "ann", b"\xa0": ""}
    READ = {b"\xca" + struct.pack(">f", 0.1): "0.1", b"\x91\xcb" + struct.pack(">d", float("nan")): "[null]",
            b"\x81\xff\x01": '{"-1":1}',
            b"\x93\xc4\x01a\xc4\x02ab\xc4\x04abc\xff": '["YQ==","YWI=","YWJj/w=="]', b"\xd6\xff\x00\x00\x00\x02": "2000"}
    DAMAGED = (b"", b"\xc1", b"\x92\x01", b"\x01\x02", b"\xa1\xff", b"\x81\xc0\x01", b"\xd4\x05\x00", b"\x91" * 40 + b"\x01")

    def test_the_mapping(self):
        flags = subprocess.run("pkg-config --silence-errors --libs msgpack-c || pkg-config --libs msgpack", shell=True,
                               check=True, capture_output=True, text=True).stdout.split()
        plugin = build("messagepack", harness.BUILD / "framework" / "record" / "libleat_json.a", *flags,
                       source="examples/messagepack/messagepack.c")
        self.define({"format": {"use": plugin}}, {"format": {"use": plugin}})
        self.job.create_topics()
        inputs = [*self.BOTH_WAYS, *self.READ, *self.DAMAGED]
        self.job.produce("in", [{"value_base64": base64.b64encode(data).decode()} for data in inputs], "--raw")
        self.job.run()
        self.assertEqual(self.values(), [*self.BOTH_WAYS.values(), *self.READ.values()])
        written, dead = ([base64.b64decode(record["value_base64"]) if "value_base64" in record else record["value"].encode()
                          for record in self.job.consume(topic, "--raw")] for topic in ("out", "dead"))
        self.assertEqual((written[:len(self.BOTH_WAYS)], dead), (list(self.BOTH_WAYS), list(self.DAMAGED)))
        self.assertIn("does not fit", self.job.call("produce", "in", given=f"{2**64}\n", code=1).stderr)


if __name__ == "__main__":
    unittest.main()
