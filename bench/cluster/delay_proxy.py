# SPDX-License-Identifier: Apache-2.0
"""delay_proxy.py KAFKA_PORT ROUND_TRIP_MS: makes one Kafka node on 127.0.0.1 seem distant. Prints its own port."""

import contextlib
import queue
import socket
import sys
import threading
import time

HOST = "127.0.0.1"
ADDRESS_WITHIN = 512  # Metadata and FindCoordinator name the node at the start of their answers.


def address(port: int) -> bytes:
    return HOST.encode() + port.to_bytes(4, "big")


def send_when_due(messages: queue.SimpleQueue[tuple[float, bytes]], target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        for due, message in iter(messages.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            target.sendall(message)
        target.shutdown(socket.SHUT_RDWR)


def forward(source: socket.socket, target: socket.socket, delay_s: float, kafka_port: int, own_port: int) -> None:
    """Delays each message. The node's address is replaced by the proxy's, so that clients keep using the proxy."""
    messages: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
    threading.Thread(target=send_when_due, args=(messages, target), daemon=True).start()
    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with contextlib.suppress(OSError), source.makefile("rb") as stream:
        while prefix := stream.read(4):
            size = int.from_bytes(prefix, "big")
            due = time.monotonic() + delay_s
            head = stream.read(min(size, ADDRESS_WITHIN)).replace(address(kafka_port), address(own_port))
            messages.put((due, prefix + head))
            if size > len(head):
                messages.put((due, stream.read(size - len(head))))
    messages.put((0, b""))


def main() -> None:
    kafka_port, delay_s = int(sys.argv[1]), float(sys.argv[2]) / 2000
    with socket.create_server((HOST, 0)) as listener:
        own_port = listener.getsockname()[1]
        print(own_port, flush=True)
        while True:
            client, node = listener.accept()[0], socket.create_connection((HOST, kafka_port))
            for ends in (client, node), (node, client):
                threading.Thread(target=forward, args=(*ends, delay_s, kafka_port, own_port), daemon=True).start()


if __name__ == "__main__":
    main()
