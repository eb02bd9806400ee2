# SPDX-License-Identifier: Apache-2.0
"""The struct of plugins/evolving.c: its types, its bytes, and its changes from one version to the next.

A member is a list of its name, its type, and the size of an array or 0. A version has "members", a "format", and says whether
it "lists" its members.
"""
import struct

CODES = {"bool": "?", "int8_t": "b", "uint8_t": "B", "int16_t": "h", "uint16_t": "H", "int32_t": "i", "uint32_t": "I",
         "int64_t": "q", "uint64_t": "Q", "float": "f", "double": "d", "char": "B", "struct triple": "3s"}
# These types hold every value of the first.
WIDER = {"bool": ("int8_t", "uint32_t"), "int8_t": ("int16_t", "int64_t", "float"), "uint8_t": ("int16_t", "uint32_t"),
         "int16_t": ("int32_t", "int64_t", "float"), "uint16_t": ("int32_t", "uint64_t", "double"),
         "int32_t": ("int64_t", "double"), "uint32_t": ("int64_t", "uint64_t", "double"), "float": ("double",)}
NAMES = [f"m{n}" for n in range(6)]  # They are few, so that a removed name often comes back.


def code_of(member):
    return CODES[member[1]] * (member[2] or 1)


def zero(member):
    return bytes(struct.calcsize(code_of(member)))


def converted(values, old, new):
    """Returns the bytes of each member of `new`. `values` has those of `old`."""
    before = {member[0]: member for member in old}
    result = {member[0]: zero(member) for member in new}
    for member in new:
        if (name := member[0]) in before:
            items = struct.unpack(code_of(before[name]), values[name])
            result[name] = struct.pack(code_of(member), *items, *[0] * (member[2] - len(items)))
    return result


def whole_struct(values, members):
    """The plugin never writes to padding, so that is zero."""
    data, widest = b"", 1
    for name, type_, _ in members:
        alignment = struct.calcsize(CODES[type_][-1])
        data += bytes(-len(data) % alignment) + values[name]
        widest = max(widest, alignment)
    return data + bytes(-len(data) % widest)


def draw_value(chance, member):
    _, type_, count = member
    if type_ == "char":
        return bytes(chance.choices(b"abcxyz", k=chance.randint(0, count))).ljust(count, b"\0")
    if type_ in ("bool", "float", "double"):
        return struct.pack(code_of(member), *chance.choices((0, 1, -0.1, 3e30), k=count or 1))
    return bytes(chance.choices((0, 1, 0x7f, 0x80, 0xff), k=len(zero(member))))


def draw_member(chance, name):
    type_ = chance.choice(list(CODES))
    is_array = type_ == "char" or (type_ != "struct triple" and chance.random() < 0.2)
    return [name, type_, chance.randint(2, 5) if is_array else 0]


def draw_struct(chance):
    return [draw_member(chance, name) for name in chance.sample(NAMES, chance.randint(2, 5))]


def widened(chance, member):
    name, type_, count = member
    if type_ == "char":
        return [name, type_, count + chance.randint(1, 5)]
    return [name, chance.choice(WIDER.get(type_, [type_])), count]


def next_version(chance, earlier):
    last = earlier[-1]
    if not last["lists"]:  # The first build with a list must keep the layout.
        return last | {"lists": True}
    if chance.random() < 0.25:
        return last | {"format": last["format"] + chance.randint(1, 2), "members": draw_struct(chance)}
    members = [widened(chance, member) if chance.random() < 0.2 else member for member in last["members"]]
    free = [name for name in NAMES if all(name != member[0] for member in members)]
    change = chance.choice(("add", "add", "remove", "remove", "none"))
    if change == "remove" and len(members) > 1:
        members.remove(chance.choice(members))
    elif change == "add" and free:
        former = [member for version in earlier for member in version["members"] if member[0] in free]
        new = chance.choice(former) if former and chance.random() < 0.6 else draw_member(chance, chance.choice(free))
        members.insert(chance.randint(0, len(members)), new)
        # Going back gives exactly the layout of an earlier build, whose keys must lose the member all the same.
        if len(earlier) > 1 and all(member in earlier[-2]["members"] for member in last["members"]) and chance.random() < 0.5:
            return last | {"members": earlier[-2]["members"]}
    if chance.random() < 0.5:
        chance.shuffle(members)
    return last | {"members": members}


def draw_versions(chance):
    versions = [{"members": draw_struct(chance), "format": 0, "lists": chance.random() < 0.75}]
    for _ in range(chance.randint(3, 6)):
        versions.append(next_version(chance, versions))
    return versions


def draw_refused(chance, version):
    """Returns a build that must not follow this one, which lists its members."""
    (name, type_, count), *others = version["members"]
    other_kind = [name, "int32_t" if type_ == "struct triple" else "struct triple", 0]
    changes = [{"lists": False}, {"members": [["renamed", type_, count], *others]}, {"members": [other_kind, *others]}]
    changes += [{"members": [[name, narrow, count], *others]} for narrow, wider in WIDER.items() if type_ in wider]
    changes += [{"format": version["format"] - 1}] * (version["format"] > 0)
    return version | chance.choice(changes)
