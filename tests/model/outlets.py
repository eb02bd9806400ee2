#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Searches the protocol of sinks that write into databases (docs/internals/protocol.md, Sink plugins) exhaustively.

    outlets.py [RECORDS [TROUBLES]]        default: 3 records, 2 troubles

One partition, one database, and two writers that may both believe that the partition is theirs: every order of every
step is tried. A trouble is a death, an endless pause, a lost connection or a lost answer; it may strike at any point. What a
client had sent before takes effect at any later time, or never; a transaction that was sent as a whole may even begin
later. With `restore` the database once becomes what it was at an earlier moment, which only those notice that are in a
transaction.

In every state the rows must be the records below the position, each once; at the end, all of them. "ends": no run goes on
for ever. "livelock": two living writers can hinder each other for ever. Exit 0: each variant does as expected.

IntentModel does the same for batch intents, where the group holds the position.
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


# ---- Batch intents ----

INTENT_VARIANTS = [
    ("intents: the protocol", "", "holds"),
    ("  the group takes the commits of a replaced writer", "unfenced", "breaks"),
    ("  a batch is written before its intent is acknowledged", "early", "breaks"),
    ("  a successor chooses a new end", "newend", "breaks"),
    ("  the version does not rise", "flat", "breaks"),
    ("  no new join after a commit without an answer", "stay", "breaks"),
    ("intents, with a rewind", "rewind", "holds"),
    ("  the rewind leaves the intent open", "rewind reopen", "breaks"),
]

JOIN, FETCH, FIX, SEND = range(4)  # Where a writer with intents is.


class Offset(NamedTuple):
    """What the group holds, or what a writer knows of it. `end` is 0 while no intent is open."""

    position: int = 0
    version: int = 0
    end: int = 0


class Member(NamedTuple):
    step: int = JOIN
    generation: int = 0
    known: Offset = Offset()


class IntentState(NamedTuple):
    group: Offset
    generation: int
    members: tuple
    late: frozenset  # commits without an answer, as (generation, Offset)
    sent: frozenset  # batches, as Offset, of which any part may take effect at any time
    done: frozenset  # records that a writer knows to be written
    rewound: int  # the highest version that was sent before the rewind; -1 before it
    troubles: int


class IntentModel:
    """The clock stands still, which is the worst case for versions. Any writer may join at any time, which replaces the other.

    A plugin's writes depend only on the records, the end and the version. So the destination is right if any two batches that
    were ever sent are the same, or lie one before the other in offsets and in versions, and the position passes only what is
    written. A record that the log loses between two tries changes none of that.
    """

    def __init__(self, records, troubles, options):
        self.records = records
        self.options = set(options.split())
        troubles -= "rewind" in self.options  # The rewind is one of them.
        self.first = IntentState(Offset(), 0, (Member(),) * 2, frozenset(), frozenset(), frozenset(), -1, troubles)

    def admits(self, state, generation):
        return generation == state.generation or "unfenced" in self.options

    def commit(self, state, member, offset):
        """Yields pairs: the state, and the member in it."""
        after = Member(SEND if offset.end else FIX, member.generation, offset)
        yield (state._replace(group=offset), after) if self.admits(state, member.generation) else (state, Member())
        if state.troubles > 0:
            state = state._replace(late=state.late | {(member.generation, offset)}, troubles=state.troubles - 1)
            if "early" in self.options:
                yield state, after
            yield state, Member(FETCH, member.generation) if "stay" in self.options else Member()

    def go_on(self, state, member):
        known = member.known
        if member.step == JOIN and state.generation < GENERATIONS - 1:
            yield state._replace(generation=state.generation + 1), Member(FETCH, state.generation + 1)
        elif member.step == FETCH:
            found = state.group._replace(end=0) if "newend" in self.options else state.group
            yield state, Member(SEND if found.end else FIX, member.generation, found)
        elif member.step == FIX:
            version = 1 if "flat" in self.options else known.version + 1
            for end in range(known.position + 1, min(known.position + 2, self.records) + 1):
                yield from self.commit(state, member, Offset(known.position, version, end))
            if known != state.group:  # The periodic commit closes the intent.
                yield from self.commit(state, member, known)
        elif member.step == SEND:
            state = state._replace(sent=state.sent | {known})
            done = state.done | set(range(known.position, known.end))
            yield state._replace(done=done), Member(FIX, member.generation, Offset(known.end, known.version))
            if state.troubles > 0:  # No answer comes.
                yield state._replace(troubles=state.troubles - 1), Member(FETCH, member.generation)
        if member.step in (FIX, SEND) and state.troubles > 0:  # It dies.
            yield state._replace(troubles=state.troubles - 1), Member()

    def steps(self, state):
        for i, member in enumerate(state.members):
            for after, changed in self.go_on(state, member):
                yield after._replace(members=tuple(sorted((state.members[1 - i], changed))))
        for generation, offset in state.late:
            if self.admits(state, generation):
                yield state._replace(group=offset, late=state.late - {(generation, offset)})
        if "rewind" in self.options and state.rewound < 0:  # It waits until the group is empty.
            group = Offset(0, state.group.version, state.group.end if "reopen" in self.options else 0)
            rewound = max((batch.version for batch in state.sent), default=0)
            yield self.first._replace(group=group, generation=state.generation, rewound=rewound, troubles=state.troubles)

    @staticmethod
    def is_wrong(state):
        def is_before(a, b):
            return a.end <= b.position and a.version < b.version

        return (
            any(a != b and not is_before(a, b) and not is_before(b, a) for a in state.sent for b in state.sent)
            or any(batch.version <= state.rewound for batch in state.sent)
            or not state.done >= set(range(state.group.position))
        )

    def search(self):
        seen, todo = {self.first}, [self.first]
        while todo:
            state = todo.pop()
            if self.is_wrong(state):
                return "breaks", len(seen)
            new = set(self.steps(state)) - seen
            seen |= new
            todo += new
        return "holds" if any(state.group.position == self.records for state in seen) else "never ends", len(seen)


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
    variants = [(Model, *variant) for variant in VARIANTS] + [(IntentModel, *variant) for variant in INTENT_VARIANTS]
    for model, name, options, expected in variants:
        result, states = model(records, troubles, options).search()
        different += result != expected
        mark = "" if result == expected else f"  <-- expected: {expected}"
        print(f"{name:62} {result:16} {states:8} states{mark}", flush=True)
    print(f"{len(variants)} variants, {different} differ")
    return different != 0


if __name__ == "__main__":
    sys.exit(main())
