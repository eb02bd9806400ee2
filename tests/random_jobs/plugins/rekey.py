# SPDX-License-Identifier: Apache-2.0
"""A file for `python` that does what a `sql` with `SELECT FIELD AS key FROM record` does. Its arg is that statement."""
path = []


def init(args):
    path.extend(args["select"].split()[1].split("."))


def process(record, ctx):
    key = record.value
    for name in path:
        key = (key or {}).get(name)
    ctx.emit(record.raw, key=key)
