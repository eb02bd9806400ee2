#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""examples/rust_operator/src/leat.rs and leat_keyed.rs have the structs and constants of leat/operator.h and leat/keyed.h.

Both lay a struct out by the rules of C, so it is enough that the members have the same types in the same order.
"""
import re
import unittest

import harness


def read(*paths):
    return "".join((harness.ROOT / path).read_text(encoding="utf-8") for path in paths)


HEADER = re.sub(r"/\*.*?\*/", "", read("include/leat/operator.h", "include/leat/keyed.h"), flags=re.S)
RUST = read("examples/rust_operator/src/leat.rs", "examples/rust_operator/src/leat_keyed.rs")

STRUCTS = {"bytes": "Bytes", "header": "Header", "record": "Record", "timer": "Timer", "answer": "Answer", "stored": "Stored",
           "host": "Host",
           "param": "Param", "port": "Port", "store_spec": "StoreSpec", "operator": "Description",
           "keyed_operator": "KeyedDescription", "keyed_host": "KeyedHost", "entry": "Entry", "member": "Member"}
TYPES = {"void": "c_void", "char": "c_char", "bool": "bool", "double": "f64", "size_t": "usize", "int32_t": "i32",
         "uint32_t": "u32", "int64_t": "i64", "struct": "c_void",
         "leat_context": "Context", "leat_store": "StoreObject", "leat_cursor": "Cursor",
         **dict.fromkeys(re.findall(r"typedef int32_t (\w+);", HEADER), "i32"), "leat_status": "Status",
         **{f"leat_{name}": rust for name, rust in STRUCTS.items()}}
RENAMED = {"type": "kind", "self": "instance", "default_value": "default"}


def rust_type(declaration):
    """Of a parameter or member in C, with or without its name. A callback has a type of its name."""
    if callback := re.search(r"\(\*(\w+)\)|leat_(\w+)_fn", declaration):
        return (callback[1] or callback[2]).title().replace("_", "")
    const, base, stars = re.match(r"\s*(const )?(\w+)(?: leat_\w+)?\s*(\**)", declaration).groups()
    innermost = ("*const " if const else "*mut ") if stars else ""
    return "*mut " * (len(stars) - 1) + innermost + TYPES[base]


def split(parameters):
    """At the commas outside parentheses."""
    return re.findall(r"(?:[^,(]|\([^)]*\))+", parameters)


def c_members(struct):
    body = re.search(rf"typedef struct leat_{struct} \{{(.*?)\}} leat_{struct};", HEADER, re.S)[1]
    for member in (" ".join(text.split()) for text in body.split(";")[:-1]):
        if function := re.fullmatch(r"([^(]*)\(\*(\w+)\)\((.*)\)", member):
            result = "" if function[1].strip() == "void" else f" -> {rust_type(function[1])}"
            yield RENAMED.get(function[2], function[2]), f"fn({', '.join(map(rust_type, split(function[3])))}){result}"
        else:
            for declarator in member.split(","):
                name = re.search(r"\w+$", declarator)[0]
                yield RENAMED.get(name, name), rust_type(member)


def rust_members(struct):
    body = re.search(rf"#\[repr\(C\)\]\n(?:#.*\n)?(?:pub )?struct {struct}\b.*\{{\n((?:.*\n)*?)\}}", RUST)[1]
    for name, kind in re.findall(r"(\w+): (.*),\n", body):
        kind = re.sub(r'(Option<)?(?:unsafe )?extern "C" (.*)(?(1)>)', r"\2", kind)
        yield name, re.sub(r"\bT\b", "c_void", kind).replace("*const u8", "*const c_void")


class Layout(unittest.TestCase):
    maxDiff = None

    def test_structs(self):
        for c_name, rust_name in STRUCTS.items():
            with self.subTest(c_name):
                self.assertEqual(list(rust_members(rust_name)), list(c_members(c_name)))

    def test_constants(self):
        constants = dict(re.findall(r"(?m)^pub const (\w+): \w+ = (-?\d+);", RUST))
        self.assertEqual(constants.pop("ABI_VERSION"), re.search(r"LEAT_ABI_MINOR (\d+)", HEADER)[1])
        self.assertEqual(constants, dict(re.findall(r"LEAT_(\w+) = (-?\d+)", HEADER)))


if __name__ == "__main__":
    unittest.main()
