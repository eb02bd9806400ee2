# SPDX-License-Identifier: Apache-2.0
"""template: passes every nth record of a key."""
from typing import Any

every = 10


def init(args: dict[str, str]) -> None:
    """Reads the node's `args`, once in each process."""
    global every
    every = int(args.get("every", every))
    if every < 1:
        raise ValueError('"every" must be 1 or more')


def process(record: Any, ctx: Any) -> None:
    """Counts the record in the state of its key, which Leat saves together with the results."""
    count = (ctx.state or 0) + 1
    ctx.state = count
    if count % every == 0:
        ctx.emit(record.value)
