/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hand-over: one writing task, and one reading task with a state. The reader stays on its
 * worker, while the writer moves away and back. protocol.pml shows that a commit is atomic and that
 * a former owner cannot commit, so each is one step here. A record's number is its time.
 *
 * What must hold: the reader takes each record once, in order, and none behind its watermark.
 * Each of these shortcuts must break that:
 *
 *   UNREAD    it opens although the topic has unread records
 *   STABLE    it compares with the last stable offset, which may lag behind a commit
 *   LEFT      a record that is still queued at the commit waits for the next transaction
 *   STAYOPEN  it stays open after a spill
 *   KEPT      the queue of an aborted transaction is kept
 *   MOVED     it stays open when the writer has moved and come back
 *   EARLY     the reader takes the writer's time while records are queued
 *   PARTIAL   the reader takes the writer's time while the writer keeps partials
 *
 * With INPUTS, the reader has two inputs, and a fetch tells it which of them is idle. It leaves an
 * idle one out of its watermark, so no time in memory may be newer than that answer.
 *
 *   OWNTIME   each input takes the time of its own writer
 *
 * With COPIES, the changelog is lost, and the user continues from a copy of the state or from the
 * offsets. The entry H must refuse each copy that lacks a handed record, and never the newest state.
 *
 *   NOENTRY    the offsets alone tell how far a state has come
 *   DROPPED    only a transaction with handed records has the entry
 *   ANYLOG     the sequences of different changelogs are compared
 *   NOTRENEWED the entry still names the old changelog after the user has accepted a loss
 */
#define RECORDS 4

#if defined(COPIES)

/* Each record is a bit of `records`. */
typedef state { byte incarnation, sequence, offset, records }
state newest, copy;
byte topic[RECORDS], end;
byte made, accepted; /* The user has accepted the loss of these records. */
byte incarnations = 1, entry_incarnation, entry_sequence;

#if defined(NOENTRY)
#define LACKS(s) false
#elif defined(ANYLOG)
#define LACKS(s) (s.sequence < entry_sequence)
#else
#define LACKS(s) (entry_sequence > 0 && (s.incarnation != entry_incarnation || s.sequence < entry_sequence))
#endif

inline assign(to, from)
{
    to.incarnation = from.incarnation; to.sequence = from.sequence;
    to.offset = from.offset; to.records = from.records
}

inline name_newest()
{
    entry_incarnation = newest.incarnation; entry_sequence = newest.sequence
}

/* The copy fills a new changelog. */
inline refill()
{
    newest.records = copy.records; newest.sequence = 1;
    newest.incarnation = incarnations; incarnations++;
#ifndef NOTRENEWED
    if
    :: entry_sequence > 0 -> name_newest()
    :: else
    fi;
#endif
    assert(!LACKS(newest))
}

active proctype job()
{
end_job:
    do
    :: d_step { made < RECORDS -> topic[end] = 1 << made; end++; made++ }
    :: d_step { newest.offset < end && newest.sequence < 2 * RECORDS ->
#ifdef DROPPED
                entry_sequence = 0;
#endif
                newest.records = newest.records | topic[newest.offset];
                newest.offset++; newest.sequence++ }
    :: d_step { made < RECORDS && newest.offset == end -> /* The record is handed over. */
                newest.records = newest.records | 1 << made; made++;
                newest.sequence++; name_newest() }
    :: d_step { assign(copy, newest) }
    :: d_step { incarnations < 3 && !LACKS(copy) -> /* --continue-from state */
                newest.offset = copy.offset; refill() }
    :: d_step { incarnations < 3 -> /* --continue-from offsets */
                accepted = accepted | (1 << made) - 1 & ~copy.records; refill() }
    :: d_step { newest.offset == end -> assert((newest.records | accepted) == (1 << made) - 1) }
    od
}

#elif !defined(INPUTS)

byte log[2 * RECORDS];
byte stable, end, sent;   /* The records from `end` to `sent` are not committed. */
byte read, kept, queued;  /* The writer has read so many. The last are partials, after the queue. */
byte head;                /* the first queued record */
byte offset, taken, mark; /* of the reader */
byte c_read, c_offset, c_taken, c_mark;
bool open, sole = true;
byte aborts, moves;

#define BETWEEN (read == c_read && offset == c_offset && taken == c_taken && mark == c_mark)

inline take(number)
{
    assert(number == taken && number >= mark);
    taken++
}

/* The partials leave their task. */
inline drain()
{
    do
    :: kept > 0 && open -> head = (queued == 0 -> read - kept : head); queued++; kept--
    :: kept > 0 && !open -> log[sent] = read - kept; sent++; kept--
    :: else -> break
    od
}

inline spill()
{
#ifndef STAYOPEN
    open = open && queued == 0;
#endif
    do
    :: queued > 0 -> log[sent] = head; sent++; head++; queued--
    :: else -> break
    od;
    head = 0
}

#if defined(UNREAD)
#define IS_READ true
#elif defined(STABLE)
#define IS_READ (offset == stable)
#else
#define IS_READ (offset == sent)
#endif

#if defined(EARLY)
#define HAS_ALL (kept == 0)
#elif defined(PARTIAL)
#define HAS_ALL (queued == 0)
#else
#define HAS_ALL (queued == 0 && kept == 0)
#endif

active proctype job()
{
end_job:
    do
    :: d_step { sole && read < RECORDS -> read++; kept++ }
    :: d_step { kept > 0 -> drain(); skip }
    :: d_step { !sole && read < RECORDS -> log[sent] = read; sent++; end++; read++; c_read++ }
    :: d_step { stable < end -> stable = end } /* The control record has come. */
    :: d_step { offset < stable -> take(log[offset]); offset++ }
    :: d_step { queued > 0 -> take(head); head++; queued-- }
    :: d_step { queued > 0 -> spill() } /* The first queued record has failed. */
    :: d_step { open && sole && HAS_ALL && mark < read -> mark = read }
    :: d_step { !open && sole && BETWEEN && IS_READ -> open = true }
    :: d_step { !BETWEEN -> /* A commit. */
                drain();
#ifndef LEFT
                spill();
#endif
                end = sent; c_read = read; c_offset = offset; c_taken = taken; c_mark = mark }
    :: d_step { aborts < 2 -> /* An abort, or a kill. */
#ifndef KEPT
                queued = 0;
#endif
                open = false; aborts++; kept = 0;
                sent = end; read = c_read; offset = c_offset; taken = c_taken; mark = c_mark }
    :: d_step { BETWEEN && queued == 0 && moves < 2 ->
#ifndef MOVED
                open = false;
#endif
                sole = !sole; moves++ }
    :: d_step { BETWEEN && read == RECORDS && queued == 0 && offset == end ->
                assert(taken == RECORDS) }
    od
}

#else

byte now;                 /* Producers write to either source, in order of time. */
byte source[2 * RECORDS]; /* The second source begins at RECORDS. */
byte size[2], next[2];
byte fired[2];            /* of each writer */
byte clock[2];            /* of each input of the reader */
bool idle[2];
byte mark, least;

#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

inline produce(s)
{
    now++;
    source[s * RECORDS + size[s]] = now;
    size[s]++
}

inline hand(s)
{
    fired[s] = source[s * RECORDS + next[s]];
    next[s]++;
    assert(fired[s] >= mark);
    idle[s] = false
}

inline raise(first, second)
{
    clock[0] = MAX(clock[0], first);
    clock[1] = MAX(clock[1], second);
    mark = MAX(mark, (idle[0] && idle[1] -> MAX(clock[0], clock[1]) :
                      (idle[0] -> clock[1] : (idle[1] -> clock[0] : MIN(clock[0], clock[1])))))
}

active proctype job()
{
end_job:
    do
    :: d_step { now < RECORDS -> produce(0) }
    :: d_step { now < RECORDS -> produce(1) }
    :: d_step { next[0] < size[0] -> hand(0) }
    :: d_step { next[1] < size[1] -> hand(1) }
    :: d_step { idle[0] = next[0] == size[0]; idle[1] = next[1] == size[1]; /* A fetch. */
                raise(fired[0], fired[1]) }
#ifdef OWNTIME
    :: d_step { raise(fired[0], fired[1]) }
#else
    :: d_step { least = MIN(fired[0], fired[1]); raise(least, least); least = 0 }
#endif
    od
}

#endif
