# SPDX-License-Identifier: Apache-2.0
"""Reads the export `exported` of a job, so that a recorder can tell which stored forms its fixture holds."""
import json
import re
import struct


def read_entries(file):
    data, place = file.read_bytes(), 0
    while place < len(data):
        key_size, value_size = struct.unpack_from(">II", data, place)
        value_place = place + 8 + key_size
        yield data[place + 8:value_place], data[value_place:value_place + value_size]
        place = value_place + value_size


def entries(job, database):
    """Returns the keys and values that all tasks have in a database such as `NODE/STORE`."""
    prefix = database.encode() + b"\0"
    return [(key.removeprefix(prefix), value) for file in sorted(job.folder.glob("exported/*.state"))
            for key, value in read_entries(file) if key.startswith(prefix)]


def count_tasks(job, database):
    """Returns how many tasks have entries in the database."""
    prefix = database.encode() + b"\0"
    return sum(any(key.startswith(prefix) for key, _ in read_entries(file)) for file in job.folder.glob("exported/*.state"))


def format_numbers(job, store):
    return {int.from_bytes(value, "big") for key, value in entries(job, ".formats") if key == store.encode()}


def unread(job, repartition):
    """Returns the unread records of a repartition, each as a pack of one."""
    return [value for file in job.folder.glob(f"exported/{repartition}.records") for _, value in read_entries(file)]


def offset_texts(job):
    manifest = json.loads((job.folder / "exported/manifest.json").read_text(encoding="utf-8"))
    return " ".join(partition.get("metadata") or "" for topic in manifest["inputs"] for partition in topic["partitions"])


def require_offset_entries(job, letters):
    texts = offset_texts(job)
    missing = set(letters) - set(re.findall(r" ([A-Za-z])[0-9a-f]{8}=", texts))
    assert not missing, f"no offset has the entries {sorted(missing)}: {texts}"
