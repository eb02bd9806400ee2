# SPDX-License-Identifier: Apache-2.0
"""Tells the program where the files of plugins/ are, and runs some nodes in Python.

A job gives a plugin in C by one of the names in `IN_C`. A node with "x-python" runs as that Python file, which gives the same
results, if the build has Python.
"""
import json
import pathlib

import harness

TIMED = ("timed", "timed_with_table")
KEYED = ("keyed", "keyed_pair")
IN_C = TIMED + KEYED
LOOKUPS = ("join_table", "timed_with_table")  # Their right input is a lookup table.
PYTHON_OPERATORS = {"silence.py": "python_keyed", "timed.py": "python_keyed", "rekey.py": "python"}


def has_plugin(topology):
    return any(node["use"] in IN_C or "x-python" in node for node in topology["operators"].values())


def python_file(name, node, topology):
    """Every second sql_keyed with a timer runs in Python too, if only sinks read it. A node after it might need `by`."""
    feeds = json.dumps([other["from"] for kind in ("operators", "repartitions") for other in topology[kind].values()])
    is_silence = "end" in node["params"] and node["params"]["until"].startswith("state + ")
    return "silence.py" if is_silence and name[-1] in "13579" and f'"{name}"' not in feeds else node.get("x-python")


def as_run(name, node, topology):
    """The node as the topology file has it."""
    file = python_file(name, node, topology)
    if file and (harness.BUILD / "operators" / "python_keyed.so").exists():
        params = {"file": str(pathlib.Path(__file__).resolve().parent / "plugins" / file),
                  "args": [f"{parameter}={text}" for parameter, text in node["params"].items()]}
        return node | {"use": PYTHON_OPERATORS[file], "params": params}
    if node["use"] in IN_C:
        return node | {"use": str(harness.BUILD / "tests" / "random_jobs" / f"{node['use']}.so")}
    return node
