#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""postgresql.py [--until-end]: prints the new rows of the table `outbox`, for `topology produce --resume --command`.

DATABASE holds the connection string. A position is the place in PostgreSQL's log at which a transaction ends.
"""
import json
import os
import select
import signal
import struct
import sys
from typing import Any

import psycopg2.extras  # type: ignore[import-not-found, import-untyped, unused-ignore]


def parse_position(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def cells_of(insert: bytes) -> list[str | None]:
    """After 8 bytes, pgoutput's Insert has "n" for each null, and "t", a size and a text for each other cell."""
    cells: list[str | None] = []
    at = 8
    while at < len(insert):
        if insert[at] == ord("n"):
            cells.append(None)
            at += 1
        else:
            end = at + 5 + struct.unpack_from(">I", insert, at + 1)[0]
            cells.append(insert[at + 5:end].decode())
            at = end
    return cells


def acknowledge(slot: Any, wait_seconds: float) -> None:
    """Lets PostgreSQL drop what Leat has committed. The wait also ends when PostgreSQL sends more."""
    if sys.stdin in select.select([sys.stdin, slot], [], [], wait_seconds)[0]:
        # Leat writes a short line in one piece, and this read empties the pipe.
        positions = os.read(sys.stdin.fileno(), 1 << 20).decode().split()
        if not positions:
            sys.exit(0)
        slot.send_feedback(flush_lsn=parse_position(positions[-1]), force=True)


def main() -> None:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # It ends quietly if Leat is killed.
    start = parse_position(os.environ["LEAT_POSITION"] or "0/0")
    slot = psycopg2.connect(os.environ["DATABASE"], client_encoding="UTF8",
                            connection_factory=psycopg2.extras.LogicalReplicationConnection).cursor()
    slot.execute("IDENTIFY_SYSTEM")
    end = parse_position(slot.fetchone()[2])
    if start > end:
        sys.exit("the position lies beyond the log of this database; correct DATABASE, or give --resume a new name")
    slot.start_replication("outbox", start_lsn=start, options={"proto_version": "1", "publication_names": "outbox"})
    slot.send_feedback(flush_lsn=start, reply=True)  # A kill may have prevented the last acknowledgement.
    in_transaction = False
    while "--until-end" not in sys.argv or in_transaction or slot.wal_end < end:
        message = slot.read_message()
        if message is None:
            acknowledge(slot, 0.2)
        elif message.payload.startswith(b"B"):
            in_transaction = True
        elif message.payload.startswith(b"I"):
            key, value = cells_of(message.payload)
            print(json.dumps({"key": key, "value": value}))
        elif message.payload.startswith(b"C"):
            in_transaction = False
            high, low = struct.unpack_from(">II", message.payload, 10)
            print(json.dumps({"position": f"{high:X}/{low:X}"}), flush=True)
            acknowledge(slot, 0)


if __name__ == "__main__":
    main()
