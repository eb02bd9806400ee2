#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keys that differ in a few digits, each in its right partition: the guard on keys must not take two for one."""
import itertools

from application import Application, expect

FAMILIES = (("shop-{:03}-{:03}", 30), ("store-{:02}-{:03}", 30), ("line-{:03}-{:03}-{:03}", 10))


def check_family(pattern, count):
    keys = [pattern.format(*numbers) for numbers in itertools.product(range(count), repeat=pattern.count("{"))]
    application = Application({"sources": {"in": {"topic": "in"}}, "operators": {"n": {"use": "aggregate", "from": "in"}},
                               "sinks": {"out": {"topic": "out", "from": "n"}}}, name="keys")
    try:
        for topic in ("in", "out"):
            application.create_topic(topic, 4)
        application.produce("in", [f"{key}\t1" for key in keys])
        application.drain()
        found = sorted((key, value) for *_, key, value in application.consume("out"))
        expect(found == [(key, "1") for key in sorted(keys)], f"{pattern}: {len(found)} results for {len(keys)} keys")
    finally:
        application.close(keep=False)


if __name__ == "__main__":
    for family in FAMILIES:
        check_family(*family)
    print("no two keys are taken for one")
