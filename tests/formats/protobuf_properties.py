# SPDX-License-Identifier: Apache-2.0
"""protobuf_properties.py FIRST_SEED COUNT: random Protobuf schemas and messages, in both directions, judged by Google's
protoc and library. Leat reads each schema as text and as a descriptor."""
import base64
import importlib.resources
import pathlib
import random
import sys
import tempfile

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor as Field
from grpc_tools import protoc
from probe import TEXTS, Number, Pairs, Probe, Real, parse, random_integer, random_real, timestamp_text

KEYS = ["int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool",
        "string"]
SCALARS = [*KEYS, "bytes", "float", "double"]
KNOWN = ["Timestamp", "Duration", "Struct", "Value", "ListValue", "Timestamp", "Int64Value", "StringValue", "BoolValue",
         "FloatValue", "BytesValue", "Any", "Empty", "FieldMask", "Api", "Type", "Enum"]
IMPORTS = ["timestamp", "duration", "struct", "wrappers", "any", "empty", "field_mask", "api", "type"]
INTEGERS = {Field.CPPTYPE_INT32: (32, True), Field.CPPTYPE_INT64: (64, True), Field.CPPTYPE_UINT32: (32, False),
            Field.CPPTYPE_UINT64: (64, False)}
REALS = {Field.CPPTYPE_FLOAT: "f", Field.CPPTYPE_DOUBLE: "d"}


def make_fields(rng, proto3, names):
    lines = []
    numbers = iter(rng.choice([list, sorted, sorted])(rng.sample([*range(1, 20), 2047, 2048, 2 ** 29 - 1], 20)))

    def field(kind, options=""):
        number = next(numbers)
        return f"{kind} field_{number} = {rng.choice([str, hex])(number)}{options};"

    def any_type():
        return rng.choice(rng.choice([SCALARS, SCALARS, names, [f"google.protobuf.{name}" for name in KNOWN]]))

    for i in range(rng.randint(1, 6)):
        shape, kind = rng.choice(["single", "single", "optional", "repeated", "map", "oneof"]), any_type()
        if shape == "map":
            lines.append(field(f"map<{rng.choice(KEYS)}, {kind}>"))
        elif shape == "oneof":
            lines.append(f"oneof choice_{i} {{ {field(kind)} {field(any_type())} {field(any_type())} }}")
        elif shape == "repeated":
            packs = kind in SCALARS and kind not in ("string", "bytes")
            lines.append(field(f"repeated {kind}", rng.choice(
                ["", " [packed = true]", " [deprecated = true, packed = false]"]) if packs else ""))
        else:
            lines.append(field(f"{'' if proto3 and shape == 'single' else 'optional '}{kind}", " /* a ; } */"))
    return "\n  ".join(lines)


def make_file(rng, seed):
    proto3 = rng.random() < 0.6
    names = ["Top", "Other", "Other.Inner", f".p{seed}.q.Other.Inner", "q.Color", "Color"]
    imports = "\n".join(f'import public "google/protobuf/{name}.proto";' for name in IMPORTS)
    return f"""// A comment with "quotes" and {{ braces.
syntax = "{'proto3' if proto3 else 'proto2'}";
package p{seed}.q;
{imports}
option java_package = "a;b}}";
message Top {{
  reserved 100 to 110; reserved "old";
  {make_fields(rng, proto3, names)}
}}
enum Color {{ option allow_alias = true; RED = 0; GREEN = 1; LIME = 1; BLUE = -2 [deprecated = true]; }}
message Other {{
  message Inner {{ {make_fields(rng, proto3, [*names, "Inner"])} }}
  {make_fields(rng, proto3, [*names, "Inner"])}
}};
service Calls {{ rpc Call (Top) returns (stream Other) {{ option deprecated = true; }} }}
"""


def random_scalar(rng, field):
    if field.cpp_type in INTEGERS:
        return random_integer(rng, *INTEGERS[field.cpp_type])
    if field.cpp_type in REALS:
        return random_real(rng, REALS[field.cpp_type])
    if field.cpp_type == Field.CPPTYPE_ENUM:
        return rng.choice([value.number for value in field.enum_type.values] + [77] * (not field.enum_type.is_closed))
    if field.cpp_type == Field.CPPTYPE_BOOL:
        return rng.random() < 0.5
    return rng.randbytes(rng.randrange(5)) if field.type == Field.TYPE_BYTES else rng.choice(TEXTS)


def is_map(field):
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def fill_value(rng, value, depth, most):
    kind = rng.choice(["null", "number", "string", "bool"] + ["struct", "list"] * (depth > 0))
    if kind in ("struct", "list"):
        fill(rng, getattr(value, f"{kind}_value"), depth - 1, most)
    else:
        setattr(value, f"{kind}_value", {"null": 0, "number": rng.random(), "string": "a", "bool": False}[kind])


def fill(rng, message, depth, most):
    """`most` bounds the entries of a map."""
    message.SetInParent()
    name = message.DESCRIPTOR.full_name
    if name == "google.protobuf.Timestamp":
        message.seconds, message.nanos = random_integer(rng, 64), rng.choice([0, rng.randrange(10 ** 9)])
        return
    if name == "google.protobuf.Value":
        fill_value(rng, message, depth, most)
        return
    for field in message.DESCRIPTOR.fields:
        if rng.random() < 0.3 or (field.message_type is not None and depth <= 0):
            continue
        held = getattr(message, field.name)
        if is_map(field):
            key, value = field.message_type.fields
            for _ in range(rng.randint(0, most)):
                if value.message_type is None:
                    held[random_scalar(rng, key)] = random_scalar(rng, value)
                else:
                    fill(rng, held[random_scalar(rng, key)], depth - 1, most)
        elif field.is_repeated and field.message_type is None:
            held.extend(random_scalar(rng, field) for _ in range(rng.choice([1, 3, 40])))
        elif field.message_type is not None:
            for item in [held.add(), held.add()] if field.is_repeated else [held]:
                fill(rng, item, depth - 1, most)
        else:
            setattr(message, field.name, random_scalar(rng, field))


class Map(dict):
    """Google's library does not keep the order of a map."""

    def __eq__(self, found):
        return len(found) == len(self) and dict(self) == dict(found)


def spell(field, value):
    if field.message_type is not None:
        return spell_message(value)
    if field.cpp_type in REALS:
        return Real(value, REALS[field.cpp_type])
    if field.cpp_type == Field.CPPTYPE_ENUM:
        return next((symbol.name for symbol in field.enum_type.values if symbol.number == value), Number(value))
    if field.type == Field.TYPE_BYTES:
        return base64.b64encode(value).decode()
    return Number(value) if field.cpp_type in INTEGERS else value


def spell_field(message, field):
    held = getattr(message, field.name)
    if is_map(field):
        return Map((str(key).lower() if isinstance(key, bool) else str(key),
                    spell(field.message_type.fields[1], held[key])) for key in held)
    if field.is_repeated:
        return [spell(field, item) for item in held]
    return None if field.has_presence and not message.HasField(field.name) else spell(field, held)


def spell_message(message):
    kind = message.DESCRIPTOR
    if kind.full_name == "google.protobuf.Timestamp":
        return timestamp_text(message.seconds * 10 ** 9 + message.nanos, 9)
    if kind.full_name == "google.protobuf.Value":
        member = message.WhichOneof("kind")
        return None if member in (None, "null_value") else spell_field(message, kind.fields_by_name[member])
    if kind.file.name in ("google/protobuf/wrappers.proto", "google/protobuf/struct.proto"):
        return spell_field(message, kind.fields[0])
    return Pairs((field.name, spell_field(message, field)) for field in kind.fields)


def compile_all(texts):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in texts.items():
            pathlib.Path(folder, name).write_text(text)
        assert protoc.main(["protoc", f"-I{folder}", f"-I{importlib.resources.files('grpc_tools') / '_proto'}",
                            "--include_imports", f"--descriptor_set_out={folder}/set", *texts]) == 0
        return descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(folder, "set").read_bytes()).file


def has_null_value(message):
    """A field that holds Value's null is decoded as null, and therefore encoded as unset."""
    for field, held in message.ListFields():
        if field.message_type is None:
            continue
        if not field.is_repeated and field.message_type.name == "Value" and held.WhichOneof("kind") == "null_value":
            return True
        items = held.values() if is_map(field) else held if field.is_repeated else [held]
        if any(hasattr(item, "ListFields") and has_null_value(item) for item in items):
            return True
    return False


def check(probe, rng, top, seed):
    one, other = top(), top()
    fill(rng, one, 3, 1)
    fill(rng, other, 3, 4)
    data = one.SerializeToString()
    # Joined messages merge. The field numbers 104 and 105, of which one is a group, are unknown.
    for joined in (data, data + b"\xc0\x06\x01\xcb\x06\x08\x01\xcc\x06" + other.SerializeToString() + data):
        text = probe.decode(joined)
        expected = spell_message(top.FromString(joined))
        assert expected == parse(text), f"seed {seed}:\n{expected}\n{text}"
        encoded = probe.encode(text)
        assert spell_message(top.FromString(encoded)) == parse(text), f"seed {seed}:\n{text}"
        assert joined != data or has_null_value(one) or encoded == data, f"seed {seed}:\n{text}"


def main():
    first, count = int(sys.argv[1]), int(sys.argv[2])
    texts = {f"{seed}.proto": make_file(random.Random(seed), seed) for seed in range(first, first + count)}
    pool = descriptor_pool.DescriptorPool()
    probe = Probe()
    for file in compile_all(texts):
        pool.Add(file)
        if file.name not in texts:
            continue
        seed = int(file.name.split(".")[0])
        rng = random.Random(seed)
        top = message_factory.GetMessageClass(pool.FindMessageTypeByName(f"p{seed}.q.Top"))
        for schema in (texts[file.name], base64.b64encode(file.SerializeToString())):
            probe.schema("protobuf", schema)
            for _ in range(2):
                check(probe, rng, top, seed)
    probe.close()
    print(f"{count} schemas with {8 * count} messages agree with Google's library")


if __name__ == "__main__":
    main()
