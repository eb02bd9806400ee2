#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A long cable: makes two TUN interfaces, and passes each packet from one to the other after a delay.

    tests/crash/delay.py NEAR FAR MILLISECONDS

It prints a line when the interfaces exist. Not every kernel has netem, and a TCP proxy would not delay a handshake.
"""
import collections
import contextlib
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000


def interface(name):
    file = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(file, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return file


def main():
    near, far, delay = interface(sys.argv[1]), interface(sys.argv[2]), float(sys.argv[3]) / 1000
    print("ready", flush=True)
    packets = collections.deque()  # (when it arrives, where, its bytes)
    while True:
        timeout = max(0, packets[0][0] - time.monotonic()) if packets else None
        for source in select.select([near, far], [], [], timeout)[0]:
            packets.append((time.monotonic() + delay, far if source == near else near, os.read(source, 65536)))
        while packets and packets[0][0] <= time.monotonic():
            _, target, packet = packets.popleft()
            with contextlib.suppress(OSError):  # An interface that is not up yet drops the packet.
                os.write(target, packet)


if __name__ == "__main__":
    main()
