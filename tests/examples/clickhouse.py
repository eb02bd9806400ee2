#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows docs/guides/clickhouse.md on a free port. The commands of the page fetch chDB from PyPI."""
import socket
import sys

import harness

sys.dont_write_bytecode = True
import examples  # noqa: E402


def main():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    page = (harness.ROOT / "docs" / "guides" / "clickhouse.md").read_text(encoding="utf-8")
    with harness.Job() as job:
        examples.follow(page.split("## On a server")[0].replace("18123", str(port)), job.folder, harness.BUILD, hang_seconds=540)


if __name__ == "__main__":
    main()
