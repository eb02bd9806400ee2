# SPDX-License-Identifier: Apache-2.0
"""Evaluates expressions with expression_probe.c, and reads the table of functions."""
import collections
import json
import subprocess
import sys

import harness

# The outcome is "silent", "warned", "failed" for the record, "refused" in init, or "stopped" for the run.
Answer = collections.namedtuple("Answer", "outcome json message")
Row = collections.namedtuple("Row", "group names arguments usage summary example gives", defaults=[""] * 4)


def run(words, lines):
    done = subprocess.run([harness.BUILD / "tests" / "expression_probe", *words], input="".join(lines).encode(),
                          stdout=subprocess.PIPE, timeout=harness.HANG_SECONDS, check=False)
    printed = done.stdout.decode(errors="replace").split("\n")[:-1]
    assert done.returncode == 0, f"the probe ended with {done.returncode} at {lines[len(printed):][:1]}"
    return printed


def evaluate(cases, *words):
    """Each case is an expression and the fields of its record."""
    lines = [f"{json.dumps(fields)}\t{sql}\n" for sql, fields in cases]
    return [Answer(*line.split("\t", 2)) for line in run(words, lines)]


def table():
    return [Row(*line.split("\t")) for line in run(["--table"], [])]


def literal(value):
    return "'" + value.replace("'", "''") + "'" if isinstance(value, str) else json.dumps(value)


def finish(faults, count):
    """Ends the test, and shows the shortest faults."""
    print(*sorted(faults, key=len)[:60], f"{len(faults)} of {count} expressions are wrong", sep="\n")
    sys.exit(len(faults) > 0 or count == 0)
