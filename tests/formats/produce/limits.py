#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`produce` streams: its memory does not grow with the input, and it refuses a record past a limit before the record ends."""
import itertools
import os
import pathlib
import re
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from broker import Broker
from harness import HANG_SECONDS

MIB = 1 << 20
ROW = '2024-05-01T12:00:00.000Z,62.229,-145.7631,8.6,2.5,ml,,,ak,"17km NW of Somewhere, Alaska",earthquake\n'
OBJECT = '{"time": "2024-05-01T12:00:00.000Z", "place": "17km NW of Somewhere, Alaska", "depth": 8.6, "mag": 2.5},'


def measure(name, head, item, tail, count):
    """Returns the CPU seconds and the peak of the process's own memory. Pages of the broker's file do not count."""
    broker = Broker()
    with open(broker.folder / name, "w", encoding="utf-8") as file:
        file.writelines(itertools.chain([head], itertools.repeat(item, count), [tail]))
    # ASan would keep freed memory in its quarantine.
    broker.environment["ASAN_OPTIONS"] = "quarantine_size_mb=0"
    producer = broker.start("produce", "in", name)
    peak = 0
    while True:
        found = re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{producer.pid}/status").read_text(encoding="utf-8"))
        peak = max(peak, int(found[1]) << 10 if found else 0)
        pid, status, usage = os.wait4(producer.pid, os.WNOHANG)
        if pid != 0:
            break
        time.sleep(0.002)
    assert status == 0
    assert len(broker.dump("--from", str(count - 1)).stdout.splitlines()) == 1 + tail.count("}")
    broker.close()
    return usage.ru_utime + usage.ru_stime, peak


def check_streaming(*shape):
    (seconds, memory), (more_seconds, more_memory) = measure(*shape, 200000), measure(*shape, 2000000)
    print(f"{shape[0]}: 200,000 records in {seconds:.2f} s of CPU and {memory / MIB:.1f} MiB; "
          f"2,000,000 in {more_seconds:.2f} s and {more_memory / MIB:.1f} MiB")
    assert more_memory < memory + 16 * MIB
    assert more_seconds < 30 * seconds, "the time is not linear"


def check_refusal(format_name, head, filler, limit, message):
    """The input has no end. `produce` must close it soon after the limit."""
    broker = Broker()
    written = 0
    with broker.start("produce", "in", "/dev/stdin", "--format", format_name, stdin=subprocess.PIPE,
                      stderr=subprocess.PIPE, bufsize=0) as producer:
        try:
            producer.stdin.write(head)
            while written < limit + 2 * MIB:
                written += producer.stdin.write(filler * 65536)
            sys.exit(f"{format_name}: {head} was still read after {written} bytes")
        except BrokenPipeError:
            errors = producer.stderr.read().decode()
        assert producer.wait(HANG_SECONDS) == 1 and message in errors, errors
    broker.close()


def main():
    check_refusal("csv", b"a,b", b"c", MIB, "line 1: the header does not end within the first 1048576 bytes")
    check_refusal("csv", b'a,b\n1,"', b"\n", 16 * MIB,
                  "line 2: the row is longer than 16777216 bytes (16 MiB); is a closing quote")
    check_refusal("csv", b"a,b\n1,2\n", b",", MIB, "line 3: the row has more than 16384 cells")
    check_refusal("objects", b'[{},\n{"a":"', b"x", 48 * MIB, "line 2: the JSON object is longer than 50331648 bytes")
    check_refusal("objects", b'{"a":1\n', b"{}\n", 0, "line 2: not JSON")
    check_refusal("value", b"a\n", b"x", 48 * MIB, "line 2: longer than 50331648 bytes")
    check_streaming("t.csv", "time,lat,lon,depth,mag,kind,nst,gap,net,place,type\n", ROW, "")
    check_streaming("t.json", "[", OBJECT, "{}]")


if __name__ == "__main__":
    main()
