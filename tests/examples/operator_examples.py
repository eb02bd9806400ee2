#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the examples in the READMEs of the operators on the embedded broker, with four partitions.

An example is a ```json block of nodes. A table of its records must follow before the next block or heading:

    | record | time | key | value |
    |---|---|---|---|
    | in `orders` | 01:05 | `o1` | `{"paid": true}` |
    | out `paid` | | `o1` | `{"paid": true}` |

- `in` sends a record to the source of that name. The times are on 1 January 1970, as HH:MM or HH:MM:SS. The column may be
  absent; then the records are one second apart.
- `out` lists every record of a node, or of an output such as `hourly.late`, in any order. A time is compared if it is given.
- `final` takes the place of `out` where the output is a table, and lists the last record of each key.
- A key or value is text in backquotes, or the word null. Values are compared as text, apart from the blanks of JSON.

Two kinds of example need more:

- Each ```python NAME block of the page becomes a file beside the topology.
- A table with the head `| path | the service answers |` starts a service on loopback, which takes the place of https://example.org.
  It answers 404 to all other paths.

The run closes all windows at its end. With the names of operators as arguments, only their READMEs run.
"""
import collections
import concurrent.futures
import contextlib
import http.server
import json
import re
import sys
import threading

import harness

PARTITIONS = 4
EXAMPLE = re.compile(r"^```json\n(.*?)^```\n(.*?)(?=^```json\n|^#|\Z)", re.S | re.M)
TABLE = re.compile(r"^\| record \|( time \|)? key \| value \|\n\|[-|]+\n((?:\|.*\n)+)", re.M)
FILE = re.compile(r"^```python (\S+)\n(.*?)^```", re.S | re.M)
SERVED = re.compile(r"^\| `(/.*?)` \| `(.*)` \|$", re.M)

Row = collections.namedtuple("Row", "kind name ms key value")


def text_in(cell):
    if cell == "null":
        return None
    assert re.fullmatch("`.*`", cell), f"expected null or a text in backquotes, found {cell}"
    return cell[1:-1].replace("\\|", "|")


def milliseconds(time):
    hours, minutes, seconds = map(int, [*time.split(":"), 0][:3])
    return ((hours * 60 + minutes) * 60 + seconds) * 1000


def read_rows(text):
    table = TABLE.search(text)
    assert table, f"no table of records follows; {__file__} describes it"
    rows = []
    for number, line in enumerate(table[2].splitlines(), 1):
        record, *time, key, value = (cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1])
        named = re.fullmatch(r"(in|out|final) `([\w.]+)`", record)
        assert named, f"expected in, out or final with a name in backquotes, found {record}"
        untimed = number * 1000 if named[1] == "in" else None
        rows.append(Row(*named.groups(), milliseconds(time[0]) if any(time) else untimed, text_in(key), text_in(value)))
    return rows


def without_blanks(value):
    """Removes the blanks between the tokens of a JSON object or list, and leaves digits and order as they are."""
    if value is None or not value.startswith(("{", "[")):
        return value
    return re.sub(r'("(?:\\.|[^"\\])*")|\s+', lambda token: token[1] or "", value)


def compare(name, rows, records):
    if rows[0].kind == "final":
        records = {record["key"]: record for record in records}.values()
    unlisted = [(record["key"], without_blanks(record["value"]), record["timestamp_ms"]) for record in records]
    missing = []
    for row in sorted(rows, key=lambda row: row.ms is None):
        wanted = (row.key, without_blanks(row.value))
        found = next((record for record in unlisted if record[:2] == wanted and row.ms in (None, record[2])), None)
        if found is None:
            missing.append((*wanted, row.ms))
        else:
            unlisted.remove(found)
    assert not missing and not unlisted, f"{name} does not give {missing}, and also gives {unlisted}"


@contextlib.contextmanager
def service(bodies):
    """Gives its address."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200 if self.path in bodies else 404)
            self.end_headers()
            self.wfile.write(bodies.get(self.path, "").encode())

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def run(nodes, rows, files):
    inputs, outputs = collections.defaultdict(list), collections.defaultdict(list)
    for row in rows:
        (inputs if row.kind == "in" else outputs)[row.name].append(row)
    unchecked = set(nodes) - {name.split(".")[0] for name in outputs}
    fed = json.dumps([node["from"] for node in nodes.values()])
    assert all(re.search(f'"{name}[".]', fed) for name in unchecked), f"the table lists no result of {sorted(unchecked)}"
    topology = {"application": "example", "sources": {name: {"topic": name} for name in inputs}, "operators": nodes,
                "sinks": {f"to_{name}".replace(".", "_"): {"topic": name, "from": name} for name in outputs}}
    with harness.Job(topology) as job:
        job.environment.pop("VIRTUAL_ENV", None)
        for name, text in files:
            job.write_file(name, text)
        job.create_topics(partitions=PARTITIONS)
        for name, sent in inputs.items():
            job.produce(name, [{"key": row.key, "value": row.value, "timestamp_ms": row.ms} for row in sent])
        job.run("--close-windows")
        for name, listed in outputs.items():
            compare(name, listed, job.consume(name))


def failure(example):
    place, files, block, after = example
    try:
        with contextlib.ExitStack() as stack:
            if "https://example.org" in block:
                block = block.replace("https://example.org", stack.enter_context(service(dict(SERVED.findall(after)))))
            run(json.loads(f"{{{block}}}"), read_rows(after), files)
    except (AssertionError, ValueError) as error:
        return f"{place}: {error}"
    return None


def main():
    examples, failures = [], []
    for name in sys.argv[1:] or sorted(file.parent.name for file in harness.ROOT.glob("operators/*/README.md")):
        page = f"operators/{name}/README.md"
        text = (harness.ROOT / page).read_text(encoding="utf-8")
        found = [(f"{page}:{len(text[:match.start()].splitlines()) + 1}", FILE.findall(text), *match.groups())
                 for match in EXAMPLE.finditer(text)]
        if not found and (harness.ROOT / "operators" / name / f"{name}.c").exists():
            failures.append(f"{page}: an operator needs an example")
        if (harness.BUILD / "operators" / f"{name}.so").exists() or not name.startswith("python"):
            examples += found
    # A run mostly waits for the disk, so several go side by side.
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        failures += filter(None, pool.map(failure, examples))
    if failures or not examples:
        sys.exit("\n".join(failures) or "no example was found")
    print(f"{len(examples)} examples give their results on {PARTITIONS} partitions")


if __name__ == "__main__":
    main()
