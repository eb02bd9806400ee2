#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A Python operator costs at most 3 us of CPU a record, beyond what a run with a `filter` costs."""
import pathlib
import resource
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))
import harness

COUNT = 300_000
# The functions do next to nothing themselves, so all that they cost counts against the operator.
FUNCTIONS = {"python": "ctx.emit(record.raw)", "python_json": "ctx.emit(record.value)",
             "python_keyed": "ctx.state = (ctx.state or 0) + record.value['amount']; ctx.emit({'total': ctx.state})"}


def cpu_us(job, name, node):
    """The least of three runs."""
    spent = []
    for attempt in range(3):
        job.write({"application": f"{name}{attempt}", "sources": {"in": {"topic": "in"}},
                   "operators": {"f": {"from": "in", **node}}, "sinks": {"out": {"topic": "out", "from": "f"}},
                   "broker": {"kind": "local", "directory": "data"}})
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        job.run()
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        spent.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
    return min(spent) * 1e6 / COUNT


def main():
    with harness.Job({"application": "t", "broker": {"kind": "local", "directory": "data"}, "sources": {"in": {"topic": "in"}},
                      "sinks": {"out": {"topic": "out", "from": "in"}}}) as job:
        job.create_topics()
        job.call("produce", "in", "--format", "key-value",
                 given="".join(f'k{n % 1000}\t{{"shop":"north","amount":{n}}}\n' for n in range(COUNT)))
        base = cpu_us(job, "filter", {"use": "filter", "params": {"field": "shop", "equals": "north"}})
        print(f"filter: {base:.2f} us a record")
        for name, body in FUNCTIONS.items():
            file = job.write_file("f.py", f"def process(record, ctx): {body}")
            more = cpu_us(job, name, {"use": name.removesuffix("_json"), "params": {"file": file}}) - base
            print(f"{name}: {more:.2f} us more, for {body}")
            assert more <= 3 or not harness.TIME_BOUNDS


if __name__ == "__main__":
    main()
