# SPDX-License-Identifier: Apache-2.0
"""The instructions and allocations that a format costs per record, counted by valgrind. Part of bench/run."""

import json
import re
import subprocess
from pathlib import Path

AVRO, PROTOBUF = 1, 2  # enum format_type
DECODE_BAR, ENCODE_BAR, PLAIN_BAR = 4000, 12000, 1.01
RECORD = {"id": 123456789012, "customer": "customer-4711", "country": "DE", "status": "PAID", "amount": 1299.5,
          "pieces": 3, "paid": True, "created": "2024-05-01T12:00:00.250Z", "article": "article-0815",
          "note": "by the door"}
AVRO_TYPES = ["long", "string", "string", {"type": "enum", "name": "Status", "symbols": ["OPEN", "PAID"]}, "double",
              "int", "boolean", {"type": "long", "logicalType": "timestamp-millis"}, "string", ["null", "string"]]
PROTOBUF_TYPES = ["int64", "string", "string", "Status", "double", "int32", "bool", "google.protobuf.Timestamp",
                  "string", "optional string"]
SCHEMAS = {
    AVRO: json.dumps({"type": "record", "name": "Order",
                      "fields": [{"name": name, "type": kind} for name, kind in zip(RECORD, AVRO_TYPES, strict=True)]}),
    PROTOBUF: 'syntax = "proto3"; import "google/protobuf/timestamp.proto"; enum Status { OPEN = 0; PAID = 1; } message Order {'
              + "".join(f"{kind} {name} = {i};" for i, (name, kind) in enumerate(zip(RECORD, PROTOBUF_TYPES, strict=True), 1))
              + "}",
}
# The same with the field numbers falling, and with a map of two entries in place of the last two texts.
REVERSED = re.sub(r"(?<=[a-z] = )(\d+);", lambda number: f"{11 - int(number[1])};", SCHEMAS[PROTOBUF])
WITH_MAP = SCHEMAS[PROTOBUF].replace("string article = 9;optional string note = 10;", "map<string, string> tags = 9;")
TAGGED = {**dict(list(RECORD.items())[:8]), "tags": {"article": "0815", "note": "door"}}
CASES = [("Avro", AVRO, SCHEMAS[AVRO], RECORD), ("Protobuf", PROTOBUF, SCHEMAS[PROTOBUF], RECORD),
         ("Protobuf, unordered", PROTOBUF, REVERSED, RECORD), ("Protobuf, a map", PROTOBUF, WITH_MAP, TAGGED)]


def count(tool: str, argv: list[str], work: Path, text: str = "") -> tuple[int, str]:
    """Returns the instructions (callgrind) or the allocations (memcheck) of a program, and its output."""
    options = [f"--callgrind-out-file={work}/callgrind.out"] if tool == "callgrind" else []
    done = subprocess.run(["valgrind", f"--tool={tool}", *options, *argv], input=text, capture_output=True, text=True,
                          check=True)
    found = re.search(r"(?:refs:|heap usage:) +([\d,]+)", done.stderr)
    assert found, done.stderr
    return int(found[1].replace(",", "")), done.stdout


def per_record(tool: str, programs: Path, work: Path, kind: int, schema: str, verb: str, data: bytes) -> tuple[int, bytes]:
    """The cost of 1,100 records less that of 100, and the result."""
    runs = [count(tool, [str(programs / "bench_codec")], work,
                  f"schema {kind} {schema.encode().hex()}\n{verb} {records:04} {data.hex()}\n")
            for records in (100, 1100)]
    answer = runs[1][1].splitlines()[-1]
    assert answer.startswith("ok "), answer
    return -((runs[0][0] - runs[1][0]) // 1000), bytes.fromhex(answer[3:])


def plain_run(programs: Path, work: Path) -> float:
    """The instructions per record of a run that copies a topic without formats."""
    costs = []
    for records in (10000, 60000):
        file = work / "plain.json"
        file.write_text(json.dumps({"application": f"plain-{len(list(work.iterdir()))}",
                                    "commit": {"interval": "5s", "records": 10000},
                                    "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}))
        program = str(programs / "topology")
        subprocess.run([program, "topics", file, "create", "in", "out"], check=True, capture_output=True)
        subprocess.run([program, "produce", file, "in"], input=f"{json.dumps(RECORD)}\n" * records, text=True, check=True)
        costs.append(count("callgrind", [program, "run", str(file), "--until-end"], work)[0])
    return (costs[1] - costs[0]) / 50000


def measure(programs: Path, before: Path | None, work: Path) -> bool:
    """Prints the figures, and returns whether all are within their bars."""
    within = True
    for name, kind, schema, record in CASES:
        data = json.dumps(record, separators=(",", ":")).encode()
        for verb, bar in (("encode", ENCODE_BAR), ("decode", DECODE_BAR)):
            allocations, _ = per_record("memcheck", programs, work, kind, schema, verb, data)
            instructions, result = per_record("callgrind", programs, work, kind, schema, verb, data)
            print(f"{name:19} {verb} {len(data):3} to {len(result):3} bytes: {instructions:6,} instructions "
                  f"(at most {bar:,}), {allocations} allocations")
            within = within and instructions <= bar and allocations == 0
            data = result
    if before is not None:
        now, then = plain_run(programs, work), plain_run(before, work)
        print(f"without formats: {now:,.0f} instructions per record, {now / then:.3f} of before (at most {PLAIN_BAR})")
        within = within and now / then <= PLAIN_BAR
    return within
