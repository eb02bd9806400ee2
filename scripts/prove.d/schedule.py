# SPDX-License-Identifier: Apache-2.0
"""Decides which part starts next. Each part has one of four loads:

ordinary  It waits for much of its time. Two run at once, and up to four while they leave half of the CPU time unused.
busy      It keeps all cores busy with a fixed amount of work. One runs beside the others, at a low priority.
serial    It has short timeouts (RUN_SERIAL), so only a busy part runs beside it.
alone     It measures time or needs all cores, so nothing runs beside it.
"""
import os
import pathlib
import time

from part import Part

LOADS = ["alone", "serial", "busy", "ordinary"]
SAMPLE_SECONDS = 10


def in_order(parts: list[Part], seconds: dict[str, float]) -> list[Part]:
    """Long parts come first, so that none runs by itself at the end. Until a part has run, its timeouts stand for its length."""
    def length(part: Part) -> float:
        return seconds.get(part.name, sum(test.get("TIMEOUT", 0) for test in part.tests.values()) / 10 or 180)

    return sorted(parts, key=lambda part: (LOADS.index(part.load), -length(part)))


def next_part(waiting: list[Part], running: list[Part], cpu_is_spare: bool) -> Part | None:
    loads = [part.load for part in running]
    if "alone" in loads:
        return None
    others = len(loads) - loads.count("busy")
    only_busy_left = all(part.load == "busy" for part in waiting)
    has_place = {"alone": not running,
                 "serial": others == 0,
                 "busy": "busy" not in loads or (only_busy_left and len(running) < 2),
                 "ordinary": "serial" not in loads and others < (4 if cpu_is_spare else 2)}
    held = {lock for part in running for lock in part.locks}
    return next((part for part in waiting if has_place[part.load] and not part.locks & held), None)


class CpuMeter:
    """Measures the CPU time that is idle or goes to processes of low priority."""

    def __init__(self) -> None:
        self.restart()

    @staticmethod
    def ticks() -> tuple[int, int]:
        """Returns the spare ticks and all ticks of the cores that this process may use."""
        names = {f"cpu{core}" for core in os.sched_getaffinity(0)}
        lines = map(str.split, pathlib.Path("/proc/stat").read_text(encoding="ascii").splitlines())
        cores = [list(map(int, line[1:9])) for line in lines if line[0] in names]
        return sum(nice + idle for _, nice, _, idle, *_ in cores), sum(map(sum, cores))

    def restart(self) -> None:
        self.start, (self.spare, self.total) = time.monotonic(), self.ticks()

    def is_spare(self) -> bool:
        """Is true at most once for each sample, so that the load of one more part shows before the next starts."""
        if time.monotonic() - self.start < SAMPLE_SECONDS:
            return False
        spare, total = self.spare, self.total
        self.restart()
        return 2 * (self.spare - spare) > self.total - total
