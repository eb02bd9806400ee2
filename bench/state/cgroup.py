# SPDX-License-Identifier: Apache-2.0
"""Memory limits for measured programs, by cgroups of version 1 or 2.

Each cgroup is a child of this process's own, so the limits of that one still apply.
"""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from measure import Failure


def own_cgroup() -> tuple[Path, int]:
    """The directory of this process's memory cgroup, and its version."""
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    paths = {name: Path(path) for _, names, path in lines for name in names.split(",")}
    version, path = (1, paths["memory"]) if "memory" in paths else (2, paths[""])
    for line in Path("/proc/self/mountinfo").read_text().splitlines():
        _, _, _, root, mount_point, *_, kind, _, options = line.split()
        fits = kind == "cgroup2" if version == 2 else kind == "cgroup" and "memory" in options.split(",")
        if fits and path.is_relative_to(root):
            return Path(mount_point) / path.relative_to(root), version
    raise FileNotFoundError("no memory cgroup is mounted")


def make_child(parent: Path, name: str, undo: ExitStack) -> Path:
    child = parent / f"leat-bench-{os.getpid()}-{name}"
    child.mkdir()
    undo.callback(child.rmdir)
    return child


def enable_controller(parent: Path, pids: list[int], undo: ExitStack) -> None:
    """Version 2 limits only the children of a cgroup without processes, so `pids` move to a child too."""
    control = parent / "cgroup.subtree_control"
    if "memory" in control.read_text().split():
        return
    others = make_child(parent, "others", undo)
    for pid in pids:
        (others / "cgroup.procs").write_text(str(pid))
        undo.callback((parent / "cgroup.procs").write_text, str(pid))
    control.write_text("+memory")
    undo.callback(control.write_text, "-memory")


@contextmanager
def memory_limit(mib: int, servers: list[int]) -> Iterator[list[str]]:
    """Gives the words that run a command within `mib`, without swap; 0 is no limit.

    `servers` are the processes that this one has started so far. Later ones must end inside the block.
    """
    if mib == 0:
        yield []
        return
    with ExitStack() as undo:
        try:
            parent, version = own_cgroup()
            if version == 2:
                enable_controller(parent, [os.getpid(), *servers], undo)
            child = make_child(parent, "job", undo)
            (child / ("memory.max" if version == 2 else "memory.limit_in_bytes")).write_text(str(mib << 20))
            swap = child / ("memory.swap.max" if version == 2 else "memory.swappiness")
            if swap.exists():
                swap.write_text("0")
        except OSError as error:
            raise Failure(f"no memory limit can be set: {error}. Start the benchmark with `systemd-run --user --scope "
                          "-p Delegate=yes`, as root with cgroups of version 1, or with --memory 0") from error
        yield ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(child / "cgroup.procs")]
