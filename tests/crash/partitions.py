# SPDX-License-Identifier: Apache-2.0
"""Gives a topic on Kafka more partitions."""
import socket
import struct


def add_partitions(address, topic, count):
    """A CreatePartitions request, version 0: no tool that is here has it."""
    host, port = address.rsplit(":", 1)
    name = topic.encode()
    body = (struct.pack(">hhih", 37, 0, 0, -1) + struct.pack(">ih", 1, len(name)) + name + struct.pack(">ii", count, -1)
            + struct.pack(">i?", 10000, False))
    with socket.create_connection((host, int(port)), 10) as node:
        node.sendall(struct.pack(">i", len(body)) + body)
        answer = node.makefile("rb").read(4 + 4 + 4 + 4 + 2 + len(name) + 2)
    code, = struct.unpack(">h", answer[-2:])
    assert code == 0, f"Kafka adds no partitions: error {code}"
