#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Searches the protocol of sinks that write into databases (docs/protocol.md, Sink plugins) exhaustively.

    outlets.py [RECORDS [TROUBLES]]        default: 3 records, 2 troubles

One partition, one database, and two writers that may both believe that the partition is theirs: every order of every
step is tried. A trouble is a death, an endless pause, a lost connection or a lost answer; it may strike at any point. What a
client had sent before takes effect at any later time, or never; a transaction that was sent as a whole may even begin
later. With `restore` the database once becomes what it was at an earlier moment, which only those notice that are in a
transaction.

In every state the rows must be the records below the position, each once; at the end, all of them. "ends": no run goes on
for ever. "livelock": two living writers can hinder each other for ever. Exit 0: each variant does as expected.
"""
import sys
from typing import NamedTuple

VARIANTS = [  # name, options, expected
    ("protocol: position compared and set, first in the transaction", "", "holds, ends"),
    ("  the same, last in the transaction", "last", "holds, ends"),
    ("position and generation compared", "generation", "holds, livelock"),
    ("only the generation compared", "generation anyposition", "holds, livelock"),
    ("protocol, database restored from a backup", "restore", "holds, ends"),
    ("  the same, who has nothing to write does not ask", "restore idle", "breaks"),
    ("  the same with the generation only", "generation anyposition restore", "breaks"),
    ("no comparison", "nothing", "breaks"),
    ("position in a second transaction, after the rows", "two", "breaks"),
    ("position in a second transaction, before the rows", "two positionfirst", "breaks"),
    ("comparison in a statement of its own, without a lock", "alone", "breaks"),
    ("a commit without answer taken as done", "assume", "holds, ends"),
    ("  the same, who has nothing to write does not ask", "assume idle", "breaks"),
    ("  the same with the generation only", "generation anyposition assume", "breaks"),
    ("a commit without answer sent again", "resend", "holds, ends"),
    ("  the same with the generation only", "generation anyposition resend", "breaks"),
    ("position read before the generation is taken", "generation anyposition readfirst", "breaks"),
]

# Where a writer is. A transaction that its client has left is BEGUN (sent as a whole) or LOCKED.
ASK = 0  # it asks for the position
CLAIM = 1  # readfirst: it knows the position and takes the generation next
READ = 2  # it knows the position, and takes records from there
BEGUN = 3  # the transaction is sent
STAGED = 4  # last: the rows are sent, the position follows
LOCKED = 5  # the position was compared; its row is locked
WRITTEN = 6  # all is there but the commit
HALF = 7  # two: the first transaction is committed
ANSWER = 8  # committed; the answer is on its way
IDLE = 9  # everything was written

IN_TRANSACTION = (BEGUN, STAGED, LOCKED, WRITTEN, ANSWER)
GENERATIONS = 5  # more are not searched: only `restore` makes them many


class Writer(NamedTuple):
    """A writer, or what a client that is gone left in the database: it moves the position from `start` to `end`."""

    step: int
    start: int = 0
    end: int = 0
    generation: int = 0


class State(NamedTuple):
    position: int
    generation: int
    rows: tuple  # how often each record was written
    writers: tuple
    orphans: tuple  # transactions whose clients are gone
    troubles: int
    backup: tuple | None  # (position, generation); () before it is taken; None: it was used, or there is none


class Model:
    def __init__(self, records, troubles, options):
        self.records = records
        self.troubles = troubles
        self.options = set(options.split())

    def has(self, option):
        return option in self.options

    def first(self):
        backup = () if self.has("restore") else None
        return State(0, 0, (0,) * self.records, (Writer(ASK),) * 2, (), self.troubles, backup)

    # ---- The database ----

    def admits(self, state, transaction):
        """Whether the comparison lets the transaction go on."""
        if self.options & {"nothing", "two", "alone"}:
            return True
        return (not self.has("generation") or state.generation == transaction.generation) and (
            self.has("anyposition") or state.position == transaction.start
        )

    @staticmethod
    def is_locked(state):
        return any(w.step in (LOCKED, WRITTEN) for w in state.writers) or any(o.step == LOCKED for o in state.orphans)

    @staticmethod
    def write(state, transaction):
        return tuple(n + (transaction.start <= i < transaction.end) for i, n in enumerate(state.rows))

    def commit(self, state, transaction):
        return state._replace(position=transaction.end, rows=self.write(state, transaction))

    def restored(self, state):
        """The backup is taken, or comes back. Who is in a transaction then loses the connection."""
        if state.backup == ():
            return state._replace(backup=(state.position, state.generation))
        position, generation = state.backup
        rows = tuple(int(i < position) for i in range(self.records))
        writers = tuple(sorted(Writer(ASK) if w.step in IN_TRANSACTION else w for w in state.writers))
        return State(position, generation, rows, writers, (), state.troubles, None)

    def orphan_steps(self, state):
        for i, orphan in enumerate(state.orphans):
            rest = state._replace(orphans=state.orphans[:i] + state.orphans[i + 1 :])
            yield rest  # the database drops it
            if orphan.step == LOCKED or (not self.is_locked(state) and self.admits(state, orphan)):
                yield self.commit(rest, orphan)

    # ---- A writer ----

    def ask(self, state, writer):
        """Yields pairs: the state, and the writer in it."""
        if not self.has("generation"):
            yield state, Writer(READ, state.position)
        elif self.has("readfirst"):
            yield state, Writer(CLAIM, state.position)
        elif not self.is_locked(state):
            yield from self.claim(state, writer._replace(start=state.position))

    @staticmethod
    def claim(state, writer):
        generation = state.generation + 1
        yield state._replace(generation=generation), Writer(READ, writer.start, 0, generation)

    def read(self, state, writer):
        if writer.start >= self.records:
            yield state, Writer(IDLE)
            return
        for end in range(writer.start + 1, min(writer.start + 2, self.records) + 1):
            moved = self.has("alone") and state.position != writer.start
            yield state, Writer(ASK) if moved else writer._replace(step=BEGUN, end=end)

    def begin(self, state, writer):
        if self.has("two"):
            half = writer._replace(step=HALF)
            if self.has("positionfirst"):
                yield state._replace(position=writer.end), half
            else:
                yield state._replace(rows=self.write(state, writer)), half
        elif self.has("last"):
            yield state, writer._replace(step=STAGED)
        elif not self.is_locked(state):
            yield state, writer._replace(step=LOCKED) if self.admits(state, writer) else Writer(ASK)

    def go_on(self, state, writer):
        """What a writer may do next."""
        step = writer.step
        if step == ASK:
            yield from self.ask(state, writer)
        elif step == CLAIM and not self.is_locked(state):
            yield from self.claim(state, writer)
        elif step == READ:
            yield from self.read(state, writer)
        elif step == BEGUN:
            yield from self.begin(state, writer)
        elif step == STAGED and not self.is_locked(state):
            yield state, writer._replace(step=WRITTEN) if self.admits(state, writer) else Writer(ASK)
        elif step == LOCKED:
            yield state, writer._replace(step=WRITTEN)
        elif step == WRITTEN:
            yield self.commit(state, writer), writer._replace(step=ANSWER)
        elif step == HALF and self.has("positionfirst"):
            yield state._replace(rows=self.write(state, writer)), writer._replace(step=ANSWER)
        elif step == HALF:
            yield state._replace(position=writer.end), writer._replace(step=ANSWER)
        elif step == ANSWER:
            yield state, Writer(READ, writer.end, 0, writer.generation)
        elif step == IDLE and state.position != self.records and not self.has("idle"):
            yield state, Writer(ASK)  # it asks now and then

    def suffer(self, state, writer):
        """A trouble. The next life of a dead writer and the next try of a living one are the same here."""
        left = ()
        if writer.step in (BEGUN, STAGED) and not self.has("two"):
            left = (writer._replace(step=BEGUN),)
        elif writer.step in (LOCKED, WRITTEN):
            left = (writer._replace(step=LOCKED),)
        after = Writer(ASK)
        if writer.step in IN_TRANSACTION and self.has("assume"):
            after = Writer(READ, writer.end, 0, writer.generation)
        elif writer.step in IN_TRANSACTION and self.has("resend"):
            after = writer._replace(step=BEGUN)
        orphans = tuple(sorted(state.orphans + left))
        return state._replace(orphans=orphans, troubles=state.troubles - 1), after

    # ---- The search ----

    def forget(self, state):
        """Only whether a generation is the newest matters, not how high it is."""
        if not self.has("generation") or self.has("restore"):
            return state

        def newest(writer):
            return writer._replace(generation=int(writer.generation == state.generation > 0))

        return state._replace(
            generation=int(state.generation > 0),
            writers=tuple(sorted(map(newest, state.writers))),
            orphans=tuple(sorted(map(newest, state.orphans))),
        )

    def steps(self, state):
        if state.backup is not None:
            yield self.restored(state)
        for i, writer in enumerate(state.writers):
            pairs = list(self.go_on(state, writer))
            if state.troubles > 0 and writer.step not in (ASK, IDLE):
                pairs.append(self.suffer(state, writer))
            for after, changed in pairs:
                others = state.writers[:i] + state.writers[i + 1 :]
                yield after._replace(writers=tuple(sorted((*others, changed))))
        yield from self.orphan_steps(state)

    def is_wrong(self, state, stuck):
        half = any(w.step == HALF for w in state.writers)
        exact = all(n == (i < state.position) for i, n in enumerate(state.rows))
        return (not exact and not half) or (stuck and state.position != self.records)

    def search(self):
        """Returns the verdict and how many states were seen."""
        edges, todo = {self.first(): None}, [self.first()]
        while todo:
            state = todo.pop()
            edges[state] = {self.forget(after) for after in self.steps(state)}
            if self.is_wrong(state, not edges[state]):
                return "breaks", len(edges)
            edges[state] = {after for after in edges[state] if after.generation <= GENERATIONS}
            for after in edges[state]:
                if after not in edges:
                    edges[after] = None
                    todo.append(after)
        return "holds, livelock" if has_cycle(edges) else "holds, ends", len(edges)


def has_cycle(edges):
    """Whether a run can go on for ever."""
    done, path = set(), set()
    for root in edges:
        stack = [(root, iter(edges[root]))] if root not in done else []
        path.update(state for state, _ in stack)
        while stack:
            state, rest = stack[-1]
            after = next(rest, None)
            if after is None:
                stack.pop()
                path.remove(state)
                done.add(state)
            elif after in path:
                return True
            elif after not in done:
                path.add(after)
                stack.append((after, iter(edges[after])))
    return False


def main():
    records = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    troubles = int(sys.argv[2]) if len(sys.argv) > 2 else 2
    different = 0
    for name, options, expected in VARIANTS:
        result, states = Model(records, troubles, options).search()
        different += result != expected
        mark = "" if result == expected else f"  <-- expected: {expected}"
        print(f"{name:62} {result:16} {states:8} states{mark}", flush=True)
    print(f"{len(VARIANTS)} variants, {different} differ")
    return different != 0


if __name__ == "__main__":
    sys.exit(main())
