#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/reference/formats.md that random round trips do not reach: conversions, refusals and limits."""

import json
import struct
import unittest

from probe import Probe, Refused, varint, zigzag


def record(name="R", **fields):
    return {
        "type": "record",
        "name": name,
        "fields": [
            {"name": key, **(kind if isinstance(kind, dict) and "default" in kind else {"type": kind})}
            for key, kind in fields.items()
        ],
    }


def logical(name, kind="long", **more):
    return {"type": kind, "logicalType": name, **more}


def proto(fields, head=""):
    return f'syntax = "proto3"; {head} message M {{ {fields} }}'


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.probe = Probe()
        cls.addClassCleanup(cls.probe.close)

    def becomes(self, *pairs):
        """Each JSON text is encoded, and decoded to the other."""
        for given, expected in pairs:
            self.assertEqual(self.probe.decode(self.probe.encode(given)), expected)

    def refuses(self, action, *pairs):
        for given, reason in pairs:
            with self.subTest(given=str(given)[:80]), self.assertRaisesRegex(Refused, reason):
                action(given)


class JavaNumbers(Case):
    def test_bytes_are_those_of_javas_serializers(self):
        for kind, text, data in [
            ("long", "42", "000000000000002a"),
            ("int", "-2", "fffffffe"),
            ("short", "3", "0003"),
            ("float", "0.1", "3dcccccd"),
            ("double", "NaN", "7ff8000000000000"),
            ("double", "-0.0", "8000000000000000"),
            ("float", "NaN", "7fc00000"),
            ("double", "1e21", "444b1ae4d6e2ef50"),
            ("long", str(-(2**63)), "8000000000000000"),
        ]:
            self.probe.schema(kind)
            self.assertEqual(self.probe.encode(text).hex(), data)
            self.assertEqual(self.probe.decode(bytes.fromhex(data)), text)

    def test_conversions_and_refusals(self):
        self.probe.schema("short")
        self.becomes(("3.0", "3"), ('"7"', "7"), ("1e2", "100"), ("-0", "0"))
        self.refuses(
            self.probe.encode,
            ("32768", "range"),
            ("1.5", "an integer"),
            ("x", "a number"),
            ("", "a number"),
            ("1e999999999999", "range"),
        )
        self.refuses(self.probe.decode, (b"abc", "expected 2 bytes, found 3"))
        self.probe.schema("float")
        self.becomes(("0.123456789012", "0.12345679"), ("16777217", "16777216.0"), ("1e-60", "0.0"))
        self.refuses(self.probe.encode, ("1e39", "range of a float"))


class Avro(Case):
    def test_missing_fields_take_their_default_or_null(self):
        self.probe.schema(
            "avro",
            record(
                a={"type": "bytes", "default": "\u00ff"},
                b=["int", "null"],
                c={"type": logical("date", "int"), "default": 1},
                d={"type": ["string", "null"], "default": "x"},
                e="boolean",
            ),
        )
        self.becomes(('{"other":null,"e":1}', '{"a":"/w==","b":null,"c":"1970-01-02","d":"x","e":true}'))
        self.refuses(
            self.probe.encode,
            ("{}", "field e: it is missing"),
            ('{"e":2}', "field e: expected true or false"),
            ('{"e":0,"c":null}', "field c"),
            ("[]", "expected an object"),
            ("{", "not JSON"),
        )

    def test_a_union_changes_a_kind_only_if_no_branch_takes_it(self):
        self.probe.schema("avro", record(a=["string", "int", "boolean", record("S", n="int")], b=["null", "long", "string"]))
        self.becomes(
            ('{"a":true,"b":true}', '{"a":true,"b":1}'),
            ('{"a":{"n":"1"},"b":{}}', '{"a":{"n":1},"b":"{}"}'),
            ('{"a":[1]}', '{"a":"[1]","b":null}'),
        )
        self.probe.schema("avro", ["int", "string"])
        self.becomes(("true", "true"))
        self.refuses(self.probe.encode, ("{}", "fits a branch"))

    def test_times(self):
        self.probe.schema("avro", record(t=logical("timestamp-micros")))
        for given, expected in [
            ('"2024-05-01T14:00:00.1234567+02:00"', "2024-05-01T12:00:00.123456Z"),
            ("1714564800250", "2024-05-01T12:00:00.250000Z"),
            ('"1714564800250"', "2024-05-01T12:00:00.250000Z"),
            ("-0.0005", "1969-12-31T23:59:59.999999Z"),
        ]:
            self.becomes((f'{{"t":{given}}}', f'{{"t":"{expected}"}}'))
        self.refuses(
            self.probe.encode,
            ('{"t":"2024-05-01T12:00:00"}', "a timestamp"),
            ('{"t":"2023-02-29T12:00:00Z"}', "a timestamp"),
            ('{"t":1e17}', "range"),
            ('{"t":1714564800000000}', "field t: .*1714564800000000.*milliseconds.*divide"),
            ('{"t":"-100000000000000"}', "milliseconds.*divide"),
        )
        self.becomes(('{"t":253402329599000}', '{"t":"253402329599000000"}'))  # It is the end of 9999 in California.
        self.probe.schema("avro", record(t=logical("timestamp-millis")))
        self.becomes((f'{{"t":{2**63 - 1}}}', f'{{"t":"{2**63 - 1}"}}'))

    def test_decimals_are_never_rounded(self):
        self.probe.schema("avro", logical("decimal", "bytes", precision=6, scale=2))
        self.assertEqual(self.probe.encode("2560").hex(), "0603e800")
        self.assertEqual(self.probe.encode("-1.28").hex(), "0280")
        self.becomes(("12.500", "12.5"), ('"1e3"', "1000"))
        self.refuses(self.probe.encode, ("0.001", "at most 2 places"), ("10000", "at most 4 digits"))

    def test_a_union_prefers_the_branch_without_conversions(self):
        self.probe.schema("avro", record(u=["int", "long", "float", "double", "string", "boolean"]))
        for given, branch in [("1", 0), ("4294967296", 1), ("3.0", 2), ("0.123456789012", 3), ('"1"', 4), ("true", 5)]:
            self.assertEqual(self.probe.encode(f'{{"u":{given}}}')[0], 2 * branch, given)
        self.probe.schema("avro", ["null", record("A", x=["null", "int"]), record("B", x="int", y="int")])
        self.becomes(
            ('{"x":1,"y":2}', '{"@type":"B","x":1,"y":2}'),
            ('{"z":null}', '{"@type":"A","x":null}'),
            ('{"x":1,"y":null,"@type":"A"}', '{"@type":"A","x":1}'),
            ("null", None),
        )
        self.refuses(self.probe.encode, ('{"x":"a"}', "fits a branch"), ('{"@type":"B","x":1}', "field y"),
                     ('{"z":1}', 'the schema lacks the field "z"'), ('{"x":1,"y":2,"@type":"A"}', 'lacks the field "y"'))

    def test_a_whole_string_is_its_text(self):
        self.probe.schema("avro", ["null", "string"])
        self.becomes(("42", "42"), ('"q"', '"q"'), ("null", "null"), ("", ""))
        self.refuses(self.probe.encode, (b"\xff", "not UTF-8"))
        self.probe.schema("avro", ["long", "string"])
        self.becomes(("42", "42"), ("abc", "abc"), ("true", "true"))

    def test_the_last_of_a_repeated_map_key_counts(self):
        self.probe.schema("avro", {"type": "map", "values": {"type": "map", "values": "int"}})
        inner = b"\x04\x02a\x02\x02b\x04\x02\x02a\x06\x00"
        self.assertEqual(self.probe.decode(b"\x06\x02x\x00\x02y" + inner + b"\x02x\x00\x00"), '{"y":{"b":2,"a":3},"x":{}}')
        many = zigzag(60) + b"".join(b"\x02" + bytes([97 + i % 20]) + zigzag(i) for i in range(60)) + b"\x00"
        self.assertEqual(self.probe.decode(b"\x02\x00" + many + b"\x00"),
                         '{"":{' + ",".join(f'"{chr(97 + i)}":{40 + i}' for i in range(20)) + "}}")

    def test_damaged_data_is_named_by_its_path(self):
        self.probe.schema("avro", record(items={"type": "array", "items": record("I", s="string")}))
        self.assertEqual(self.probe.decode(b"\x01\x04\x02a\x02\x00\x00"), '{"items":[{"s":"a"},{"s":""}]}')
        self.refuses(
            self.probe.decode,
            (b"\x04\x00\x02\xff\x00", r"field items\[1\].s: the text is not UTF-8"),
            (b"\x02\x08a", "ends early"),
            (b"\x00\x00", "1 byte is left over"),
            (b"\xff" * 11, "malformed"),
        )

    def test_schemas_that_do_not_compile(self):
        self.refuses(
            lambda schema: self.probe.schema("avro", schema),
            ('{\n"type": }', "line 2"),
            (record(a="Missing"), 'field a: .*"Missing"'),
            ([record(), record()], "R is defined twice"),
            ([["int"]], "union"),
            ({"type": "enum", "name": "E", "symbols": ["a", "a"]}, "twice"),
            ({"type": "fixed", "name": "F"}, "size"),
        )

    def test_comments_in_a_schema(self):
        self.probe.schema("avro", '/* a "licence" */ {"type": "enum", // "x\n"name": "E", "symbols": ["a//\\"/*b"]} //')
        self.assertEqual(self.probe.decode(b"\0"), 'a//"/*b')
        self.refuses(lambda schema: self.probe.schema("avro", schema), ('/*\n*/ "int" /*', "line 2"))

    def test_connect_names(self):
        variable = {**record("V", scale="int", value="bytes"), "connect.name": "io.debezium.data.VariableScaleDecimal"}
        self.probe.schema("avro", record(t={"type": "long", "connect.name": "io.debezium.time.MicroTime"}, v=["null", variable]))
        self.assertEqual(self.probe.decode(b"\x02\x02\x04\x02\xff"), '{"t":"00:00:00.000001","v":-0.01}')
        self.assertEqual(self.probe.encode('{"t":"00:00:00.000001","v":-0.01}'), b"\x02\x02\x04\x02\xff")


class Protobuf(Case):
    def test_refusals(self):
        self.probe.schema(
            "protobuf",
            "message M { required int32 a = 1; oneof o { int32 b = 2; E c = 3; } repeated uint32 d = 4; enum E { X = 0; } }",
        )
        self.becomes(('{"a":0,"b":null,"c":7}', '{"a":0,"b":null,"c":7,"d":[]}'))
        self.refuses(
            self.probe.encode,
            ("{}", "field a: it is missing"),
            ('{"a":1,"b":1,"c":"X"}', "one oneof"),
            ('{"a":1,"c":"Y"}', "a symbol of M.E"),
            ('{"a":1,"d":[1,-1]}', r"field d\[1\]: .*range"),
        )
        self.refuses(self.probe.decode, (b"\x08", "ends early"), (b"\x00\x00", "malformed"), (b"\x22\x01\x80", "field d"))

    def test_built_in_types_and_missing_imports(self):
        imports = 'import "confluent/type/decimal.proto"; import "google/type/money.proto"; import "unused.proto";'
        self.probe.schema(
            "protobuf", proto("confluent.type.Decimal d = 1; google.type.Money m = 2 [(x.y) = { a: [1] }];", imports)
        )
        self.assertEqual(self.probe.encode('{"d":12.5}').hex(), "0a070a017d10031801")
        self.becomes(('{"d":-1e3,"m":{"units":"5"}}', '{"d":-1000,"m":{"currency_code":"","units":5,"nanos":0}}'))

    def test_variant_is_built_in(self):
        self.probe.schema("protobuf", proto("confluent.type.Variant v = 1;", 'import "confluent/type/variant.proto";'))
        self.assertEqual(self.probe.decode(b"\x0a\x06\x0a\x01\x01\x12\x01\x04"), '{"v":{"metadata":"AQ==","value":"BA=="}}')

    def test_names_of_protobufs_own_json(self):
        self.probe.schema("protobuf", proto('int32 line_2_no = 1; int32 b = 2 [deprecated = true, json_name = "@b"];'
                                            "repeated M sub_parts = 3;"))
        self.assertEqual(self.probe.encode('{"line2No":1,"@b":2,"subParts":[{"@b":3}]}').hex(), "080110021a021003")
        for both in '{"line2No":1,"line_2_no":2}', '{"line_2_no":2,"line2No":1}':
            self.refuses(self.probe.encode, (both, 'lacks the field "line2No"'))
        self.probe.schema("protobuf", "message M { optional int32 a_b = 1; optional int32 a__b = 2; }")
        self.refuses(self.probe.encode, ('{"aB":1}', 'lacks the field "aB"'))

    def test_strings_of_protobufs_own_json(self):
        self.probe.schema("protobuf", proto("google.protobuf.Duration d = 1; google.protobuf.FieldMask m = 2; bytes b = 3;",
                                            'import "google/protobuf/duration.proto";'
                                            'import "google/protobuf/field_mask.proto";'))
        for given, same in [
            ('"d":"1.5s"', '"d":{"seconds":1,"nanos":500000000}'),
            ('"d":"-0.000000001s"', '"d":{"nanos":-1}'),
            ('"d":"-315576000000s"', '"d":{"seconds":-315576000000}'),
            ('"m":"user.displayName,photo"', '"m":{"paths":["user.display_name","photo"]}'),
            ('"m":""', '"m":{}'),
            *((f'"b":"{text}"', '"b":"+/8="') for text in ("-_8=", "-_8", "+/8")),
        ]:
            self.assertEqual(self.probe.encode(f"{{{given}}}"), self.probe.encode(f"{{{same}}}"), given)
        durations = '"1.5"', '"s"', '"1.0000000001s"', '"315576000001s"', '"1s "', "15"
        self.refuses(self.probe.encode, *((f'{{"d":{text}}}', "field d: expected a duration") for text in durations),
                     *((f'{{"b":"{text}"}}', "field b: .*base64") for text in ("abcde", "ab=", "a b")))

    def test_an_any_with_its_fields(self):
        self.probe.schema("protobuf", proto("google.protobuf.Any a = 1; int32 part_no = 2;",
                                            'import "google/protobuf/any.proto"; import "google/type/date.proto";'))
        for name, members, data in [("M", ',"partNo":1', "EAE="), ("M", "", ""), ("google.type.Date", ',"day":2', "GAI="),
                                    ("google.protobuf.Duration", ',"value":"3s"', "CAM=")]:
            self.assertEqual(self.probe.encode(f'{{"a":{{"@type":"x/{name}"{members}}}}}'),
                             self.probe.encode(f'{{"a":{{"type_url":"x/{name}","value":"{data}"}}}}'))
        self.refuses(self.probe.encode, ('{"a":{"@type":"x/N"}}', "field a: .*names N, which the schema lacks"),
                     ('{"a":{"@type":"x/google.protobuf.Duration"}}', '"value" beside'))

    def test_a_struct_keeps_its_integers(self):
        self.probe.schema("protobuf", proto("google.protobuf.Struct s = 1;", 'import "google/protobuf/struct.proto";'))
        self.becomes(('{"s":{"a":[42,0,0.5,"1.0",1e300]}}', '{"s":{"a":[42,0,0.5,"1.0",1e300]}}'))

    def test_fields_in_any_order_and_interleaved(self):
        fields = "map<int32, string> m = 3; repeated int32 l = 1; oneof o { int32 a = 4; int32 b = 2; }"
        self.probe.schema("protobuf", proto(fields))
        first, second, third = b"\x1a\x05\x08\x01\x12\x01x", b"\x1a\x02\x08\x02", b"\x1a\x05\x08\x01\x12\x01y"
        expected = '{"m":{"2":"","1":"y"},"l":[5,6],"a":null,"b":7}'
        for data in (b"\x0a\x02\x05\x06\x10\x07" + first + second + third,
                     first + second + third + b"\x10\x01\x78\x00\x10\x07\x08\x05\x08\x06",
                     b"\x08\x05" + first + b"\x10\x07" + second + b"\x0a\x01\x06" + third,
                     b"\x20\x01\x10\x07\x0a\x01\x05\x08\x06" + first + second + b"\x1a\x05\x12\x01y\x08\x01"):
            self.assertEqual(self.probe.decode(data), expected)

    def test_a_carriage_return_ends_a_comment(self):
        self.probe.schema("protobuf", proto("// a\rint32 a = 1;"))
        self.assertEqual(self.probe.decode(b""), '{"a":0}')

    def test_an_explicit_entry_makes_a_map(self):
        self.probe.schema(
            "protobuf", proto("repeated E e = 1; message E { option map_entry = true; bool key = 1; int32 value = 2; }")
        )
        self.becomes(('{"e":{"true":0}}', '{"e":{"true":0}}'))

    def test_schemas_that_do_not_compile(self):
        self.refuses(
            lambda schema: self.probe.schema("protobuf", schema),
            ('edition = "2023";', "editions"),
            ("message M { optional group G = 1 {} }", "groups"),
            (proto("\nT t = 1;", 'import "t.proto";'), 'line 2: .*T is not defined, and the import "t.proto"'),
            (proto("int32 a = 1; int32 b = 1;"), "number 1 twice"),
            (proto("int32 a = 0;"), "from 1 to"),
            (proto("map<float, int32> a = 1;"), "key"),
            ("message M { int32 a = 1; }", "proto2"),
            ("message M { /* ", "never closed"),
            ('syntax = "proto3";', "with a message"),
            ("AAAA", "neither"),
        )


class Connect(Case):
    def test_both_directions(self):
        schema = {
            "type": "struct",
            "fields": [
                {"field": "d", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}},
                {"field": "t", "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp", "optional": True},
                {"field": "m", "type": "map", "keys": {"type": "int32"}, "values": {"type": "double"}},
                {"field": "n", "type": "int8", "default": 5},
            ],
        }
        self.probe.schema("connect_json", schema)
        data = self.probe.encode('{"m":{"1":"NaN"},"d":2560,"t":"1970-01-01T00:00:01Z"}')
        self.assertEqual(json.loads(data), {"schema": schema, "payload": {"d": "A+gA", "t": 1000, "m": [[1, "NaN"]], "n": 5}})
        self.assertEqual(self.probe.decode(data), '{"d":2560,"t":"1970-01-01T00:00:01.000Z","m":{"1":"NaN"},"n":5}')
        self.refuses(self.probe.encode, ('{"m":{}}', "field d: it is missing"), ('{"d":1,"m":{},"n":128}', "field n: .*range"))

    def test_envelopes(self):
        self.probe.schema("connect_json")
        for data, text in [
            ('{"schema": null, "payload": {"a b": [1, 12345678901234567890.10]}}', '{"a b":[1,12345678901234567890.10]}'),
            ('{"schema":{"type":"string"},"payload":"a\\nb"}', "a\nb"),
            ('{"schema":{"type":"int8","optional":true},"payload":null}', None),
            ('{"schema":{"type":"map","keys":{"type":"int8"},"values":{"type":"int8"}},"payload":[[1,2],[1,3]]}', '{"1":3}'),
        ]:
            self.assertEqual(self.probe.decode(data), text)
        self.refuses(self.probe.decode, ('{"a":1}', "payload"), ('{"schema":{"type":"x"},"payload":1}', "does not compile"))


class Limits(Case):
    def test_levels(self):
        self.probe.schema("avro", record(next=["null", "R"]))
        text = self.probe.decode(b"\x02" * 99 + b"\x00")
        self.assertEqual(self.probe.encode(text), b"\x02" * 99 + b"\x00")
        self.refuses(self.probe.decode, (b"\x02" * 100 + b"\x00", "100 levels"))
        self.refuses(self.probe.encode, (f'{{"next":{text}}}', "100 levels"))
        self.probe.schema("protobuf", proto("M next = 1;"))
        data = b""
        for _ in range(100):
            data = b"\x0a" + varint(len(data)) + data
        self.refuses(self.probe.decode, (data, "100 levels"), (b"\x13" * 100000, "malformed"))
        self.refuses(lambda schema: self.probe.schema("protobuf", schema), ("message M {" * 5000, "100 levels"))
        self.refuses(lambda schema: self.probe.schema("avro", schema), ("[" * 5000, "too deeply"))

    def test_small_inputs_with_huge_results(self):
        self.probe.schema("avro", {"type": "array", "items": "null"})
        self.refuses(self.probe.decode, (zigzag(2**62), "16 MiB"), (zigzag(-(2**63)) + b"\0", "16 MiB"))
        wide = record("W0", **{"x" * 5000: {"type": "null", "default": None}})
        for i in range(1, 30):
            wide = record(f"W{i}", a={"type": wide, "default": {}}, b={"type": f"W{i - 1}", "default": {}})
        self.probe.schema("avro", wide)
        self.refuses(self.probe.decode, (b"", "16 MiB"))
        self.refuses(self.probe.encode, ("{}", "too long"))

    def test_replaced_map_entries_count_against_the_work(self):
        wide = record(**{"x" * 900: "null"})
        self.probe.schema("avro", {"type": "array", "items": {"type": "map", "values": {"type": "array", "items": wide}}})
        entries = b"\x04\x00" + zigzag(10000) + b"\x00" + b"\x00\x00\x00"
        self.refuses(self.probe.decode, (zigzag(10000) + entries * 10000 + b"\x00", "repeated keys"))

    def test_nested_unions_do_not_take_exponential_time(self):
        self.probe.schema("avro", record("A", x=["null", "A", record("B", x=["null", "A", "B"])]))
        self.refuses(self.probe.encode, ('{"x":' * 60 + json.dumps("x" * 5000) + "}" * 60, "too long"))

    def test_decimal_digits(self):
        self.probe.schema("protobuf", proto("confluent.type.Decimal d = 1;", 'import "confluent/type/decimal.proto";'))
        self.becomes((f'{{"d":{"9" * 1000}}}',) * 2)
        self.refuses(self.probe.encode, (f'{{"d":{"9" * 1001}}}', "1,000 digits"), ('{"d":1e-2000000000}', "1,000 digits"))
        self.refuses(
            self.probe.decode,
            (b"\x0a\x09\x0a\x01\x01\x18" + varint(2**31 - 1), "1,000 digits"),
            (b"\x0a\xeb\x07\x0a\xe8\x07" + struct.pack("B", 1) * 1000, "1,000 digits"),
        )


if __name__ == "__main__":
    unittest.main()
