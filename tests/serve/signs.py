#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a run says without being asked: on a terminal, in log lines, to systemd."""
import json
import os
import pty
import select
import socket
import sys
import time

sys.dont_write_bytecode = True
from run import MARKUP, Run, expect  # noqa: E402


def on_terminal(*options, until=b"skipped", **environment):
    """All that a run writes to a terminal until it has said that, and while it ends: then it draws once more."""
    screen, terminal = pty.openpty()
    written = b""
    with Run(*options, terminal=terminal, environment=environment) as run:
        os.close(terminal)
        end = time.monotonic() + 60
        stopped = False
        while True:
            if (until in written or time.monotonic() > end) and not stopped:
                run.process.terminate()
                stopped = True
            if select.select([screen], [], [], 0.1)[0]:
                try:
                    written += os.read(screen, 65536)
                except OSError:  # the other end is closed
                    break
    os.close(screen)
    return written.decode()


def check_terminal():
    written = on_terminal(TERM=None, NO_COLOR="", until=b"All is read")
    expect("\033[32mRunning\033[0m. All is read" in written, f"no summary on the terminal:\n{written!r}")
    expect(written.endswith("\033[1A\r\033[J"), f"the block is still there at the end:\n{written!r}")
    expect("\033[32m" not in on_terminal(TERM="xterm", NO_COLOR="1", until=b"All is read"), "colours despite NO_COLOR")
    expect("\033" not in on_terminal(TERM="dumb"), "a dumb terminal gets a block")
    for line in on_terminal("--log-format", "json", TERM="xterm").splitlines():
        expect({"time", "level", "component", "text"} <= set(json.loads(line)), f"no log line: {line}")


def check_failure_as_json():
    with Run("--set", "on_error=fail", "--log-format", "json") as run:
        expect(run.process.wait(60) == 1, "exit code")
        run.log.seek(0)
        last = [json.loads(line) for line in run.log][-1]
    expect(last["level"] == "error" and MARKUP in last["text"], f"the last line is {last}")


def check_systemd(name):
    """Ready, a status, signs of life, and the stop; of a run that fails, why."""
    told = []
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(60)
        environment = {"NOTIFY_SOCKET": name, "WATCHDOG_USEC": "2000000"}
        with Run(environment=environment) as run:
            while told.count("WATCHDOG=1") < 2 or "READY=1" not in told:
                told.append(manager.recv(1000).decode())
            run.process.terminate()
            while "STATUS=Stopping: the open transaction is finished." not in told:
                told.append(manager.recv(1000).decode())
        with Run("--set", "on_error=fail", environment=environment) as run:
            told.append(manager.recv(1000).decode())
            while not told[-1].startswith("STATUS=Failed: "):
                told.append(manager.recv(1000).decode())
            expect(MARKUP in told[-1] and run.process.wait(30) == 1, f"why it failed: {told[-1]}")
        with Run("--until-end", environment=environment) as run:
            short = list(iter(lambda: manager.recv(1000).decode(), "STOPPING=1"))
            expect("READY=1" in short, f"a short run told {short}")
    expect([text for text in told if text in ("READY=1", "STOPPING=1")] == ["READY=1", "STOPPING=1"] * 2, f"systemd was told {told}")
    expect(any(text.startswith("STATUS=") for text in told[:3]), f"no status: {told}")


def main():
    check_terminal()
    check_failure_as_json()
    check_systemd(f"@leat-{os.getpid()}")
    print("a run shows how it is")


if __name__ == "__main__":
    main()
