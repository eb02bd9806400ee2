/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watermarks by node (docs/internals/protocol.md, "Event time"). time.pml shows that one published time
 * reaches its reader safely. The models here show which time a node takes and publishes.
 *
 * NODES: one task. Stream a goes through a node that assigns time, then to the timed node N, which
 * also waits for a table. The timed node M takes the results of N and stream b.
 *   NOPULL     M moves past the idle stream a, and N does not go along
 *   TABLE      the table moves the nodes behind N
 *   NOHOLD     the table does not hold them back
 *   TOMBSTONE  the timestamp of a tombstone counts
 *   ARRIVAL    the time of the source counts behind the node that assigns time
 *   UNCLEAN    a record that fails moves the assigned time
 *
 * DIAMOND: a task writes its source to the repartition R, reads R, and writes both to a second
 * repartition. Another task also writes to R.
 *   RECORDS    R has the time of its records
 *   ASLEEP     R stays idle although the source above it has a new record
 *   OLDIDLE    a watermark that was fetched before that record still makes R idle
 *   ONETIME    the task publishes one time for both repartitions, and waits for itself
 *
 * CLOSE: two tasks close their windows into a repartition, whose reader closes its own.
 *   NOMARK     a writer is idle although it has not marked itself closed
 *   EARLYMARK  the mark is committed while a window is open
 *   OLDMARK    the mark of an earlier run counts although the source has new records
 *
 * REGROUP: two tasks regroup a table into the repartition R. A join reads R and a stream. A record
 * of the stream must find every row up to its time that was in the table's topic when it arrived.
 *   NOWAIT     the record waits only for what is in R already
 *   OLDFETCH   a fetch counts that began before the record arrived
 *   EQUAL      a watermark that equals the record's time is enough
 *   UNREAD     the watermark counts before R has been fetched up to its end
 *   HEAD       only the first buffered row is compared with the record
 *   FULL       a full buffer of rows is left alone while the record waits
 *
 * SUMMARY: a task's times do not fit into its offset metadata. Node x follows the clock a, z follows
 * b, and y follows both. The task publishes one time for each clock.
 *   ONESUMMARY it publishes one time for all nodes, and is never seen idle
 *   AHEAD      a summary is the largest time of its nodes
 *
 * STEPS: the last record of a task gives three results, each in a transaction of its own. Another
 * writer of the repartition is far ahead, and so is the task's own watermark once its input is idle.
 *   NOENTRY    the offsets do not say that the record is unfinished
 *   FIRED      the task publishes its watermark between two steps
 *   VOLATILE   a claim publishes before it has loaded the continuation
 */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define NEVER 99

#ifdef NODES
byte source, assigned, b, table; /* the times of the partitions */
byte events;                     /* the largest event time of a clean record */
bool a_idle, b_idle, table_idle;
byte n, m, due, closed;          /* watermarks, the timer of N, how far M has closed */

#ifdef ARRIVAL
#define A source
#else
#define A MIN(assigned, source)
#endif
#define ACTIVE(idle, time) (idle -> NEVER : time)

inline update()
{
    byte least = MIN(ACTIVE(a_idle, A), ACTIVE(b_idle, b));
    least = (least == NEVER -> MAX(A, b) : least);
#ifdef TABLE
    least = (a_idle && b_idle -> MAX(least, table) : least);
#endif
#ifndef NOHOLD
    least = MIN(least, ACTIVE(table_idle, table));
#endif
    m = MAX(m, least);
#ifndef NOPULL
    n = MAX(n, least);
#endif
    least = MIN(ACTIVE(a_idle, A), ACTIVE(table_idle, table));
    n = MAX(n, (least == NEVER -> MAX(A, table) : least));
    least = 0;
    assert(m <= events)
}

active proctype task()
{
    byte before;
end:
    do
    /* A record of a arrives one tick after its event, and N holds it for one tick. */
    :: d_step { assigned < 3 && !(due > 0 && due <= n) ->
                a_idle = false; source = MAX(source, assigned + 2); assigned++;
                events = MAX(events, assigned);
                due = (due == 0 && assigned + 1 > n -> assigned + 1 : due); update() }
    :: d_step { source < 4 -> a_idle = false; source++;
#ifdef UNCLEAN
                assigned = source;
#endif
                update() }
#ifdef TOMBSTONE
    :: d_step { source = 9; assigned = 9; update() }
#endif
    :: d_step { b < 4 -> b_idle = false; b++; events = MAX(events, b); update() }
    /* A row that the task has waited for finds its record still held. */
    :: d_step { table < 6 -> assert(table_idle || before > table || n <= table);
                before = (table_idle -> n : before);
                table_idle = false; table = table + 2; update() }
    :: d_step { a_idle = true; update() }
    :: d_step { b_idle = true; update() }
    :: d_step { table_idle = true; update() }
    /* Timers fire in order of time. The result of N must find its window in M open. */
    :: d_step { due > 0 && due <= n -> assert(due > closed); due = 0 }
    :: d_step { closed < m && !(due > 0 && due <= n && due <= closed + 1) -> closed++ }
    od
}
#endif

#ifdef DIAMOND
byte there = 1, taken, committed; /* records of the source; record i has time i + 1 */
byte other;                       /* records of the other task; record i has time i */
byte own[6], end, position;       /* R */
byte r, second;                   /* the watermarks of R, as read, and of the second repartition */
bool source_idle, r_idle;
byte published;
byte fetched, bar;                /* a watermark of R that holds from offset `bar` on */
bool fetched_idle, pending;

#define TIME(count) (count == 0 -> 0 : count + 1)

inline update()
{
    second = MAX(second, (source_idle && r_idle -> MAX(TIME(taken), r) :
                          (source_idle -> r : (r_idle -> TIME(taken) : MIN(TIME(taken), r)))))
}

#ifdef ONETIME
#define PUBLISH second
#else
#define PUBLISH TIME(taken)
#endif
#define FIRST_IDLE (committed == there && published >= TIME(committed))

active proctype task()
{
    do
    :: d_step { there < 3 -> there++ }
    :: d_step { taken < there -> taken++; source_idle = false;
#ifndef ASLEEP
                r_idle = false;
#ifndef OLDIDLE
                fetched_idle = false;
#endif
#endif
                update() }
    :: d_step { taken == there && !source_idle -> source_idle = true; update() }
    :: d_step { committed < taken || published < PUBLISH ->
                do
                :: committed < taken -> committed++; own[end] = TIME(committed); end++
                :: else -> break
                od;
                published = PUBLISH }
    :: d_step { other < 2 -> other++; own[end] = other; end++ }
    :: d_step { !pending && (FIRST_IDLE && other == 2 -> !r_idle || r < MAX(published, other)
                                                      : r_idle || r < MIN(published, other)) ->
                fetched_idle = FIRST_IDLE && other == 2;
                fetched = (fetched_idle -> MAX(published, other) : MIN(published, other));
                r_idle = r_idle && fetched_idle; bar = end; pending = true }
    :: d_step { pending && position >= bar ->
                r = MAX(r, fetched); r_idle = fetched_idle; pending = false; update() }
    :: d_step { position < end -> assert(own[position] >= second); r_idle = false;
#ifdef RECORDS
                r = MAX(r, own[position]);
#endif
                position++; update() }
    :: second == 4 && position == 5 -> break
    od
}
#endif

#ifdef CLOSE
/* Writer w has one record, of time 2w + 1. Its window is due at 2w + 2. */
bool taken[2], mark[2] = true; /* committed; the marks are those of an earlier run */
byte own[2], end;
byte position, watermark, sum, emitted, fetched, bar;
bool idle, fetched_idle, pending;
byte cposition, cwatermark, csum, crashes;

#define PUBLISHED(w) (taken[w] -> 2 * w + 1 : 0)
#if defined(NOMARK)
#define IDLE(w) taken[w]
#elif defined(OLDMARK)
#define IDLE(w) mark[w]
#else
#define IDLE(w) (taken[w] && mark[w])
#endif

/* Each step is a transaction. One that is aborted leaves nothing, so it needs no step. */
active [2] proctype writer()
{
    d_step { taken[_pid] = true;
#ifndef EARLYMARK
             mark[_pid] = false
#endif
           };
    d_step { own[end] = 2 * _pid + 1; end++; mark[_pid] = true }
}

/* The reader has one window, due at 9. */
active proctype reader()
{
    do
    :: d_step { !pending && !idle ->
                fetched_idle = IDLE(0) && IDLE(1);
                fetched = (fetched_idle -> MAX(PUBLISHED(0), PUBLISHED(1))
                           : MIN((IDLE(0) -> NEVER : PUBLISHED(0)),
                                 (IDLE(1) -> NEVER : PUBLISHED(1))));
                bar = end; pending = true }
    :: d_step { pending && position >= bar ->
                watermark = MAX(watermark, fetched); idle = fetched_idle; pending = false }
    :: d_step { position < end -> assert(own[position] >= watermark); position++; sum++ }
    :: d_step { cposition = position; cwatermark = watermark; csum = sum }
    :: d_step { crashes < 2 -> crashes++; position = cposition; watermark = cwatermark; sum = csum;
                idle = false; pending = false }
    :: d_step { idle && sum > 0 -> assert(sum == 2 && emitted == 0); emitted++; watermark = 9;
                sum = 0; cposition = position; cwatermark = watermark; csum = 0 }
    :: idle && sum == 0 -> assert(emitted == 1); break
    od
}
#endif

#ifdef REGROUP
#define TIME(row) (row == 0 -> 1 : 2) /* of each writer's three rows */
#define BUFFER 2
byte there[2], committed[2];      /* rows of each writer */
byte writer[6], row[6], end;      /* R */
byte fetched, position, joined[2];
byte arrived, taken;              /* two records of the stream; record i has time i + 1 */
byte before[4];                   /* the rows of each writer that were there when each arrived */
byte step, asked, seen[2];        /* a fetch under way */
byte watermark, bar, cleared;     /* its answer: it counts for the records below `cleared` */

#define PUBLISHED(w) (seen[w] == there[w] -> NEVER : (seen[w] == 0 -> 0 : TIME(seen[w] - 1)))
#define DUE(at) (at < fetched && TIME(row[at]) <= taken + 1)
#define FOUND(w) (joined[w] >= before[2 * taken + w] || TIME(joined[w]) > taken + 1)

#ifdef HEAD
#define ROW_FIRST DUE(position)
#else
#define ROW_FIRST (DUE(position) || DUE(position + 1))
#endif
#if defined(NOWAIT)
#define PASSED true
#elif defined(EQUAL)
#define PASSED (watermark >= taken + 1 && taken < cleared)
#else
#define PASSED (watermark > taken + 1 && taken < cleared)
#endif
#if defined(NOWAIT)
#define READ (fetched == end)
#elif defined(UNREAD)
#define READ true
#else
#define READ (fetched >= bar)
#endif
#ifdef FULL
#define OVERFLOWS false
#else
#define OVERFLOWS (fetched - position == BUFFER)
#endif

inline append(w)
{
    writer[end] = w; row[end] = committed[w]; end++; committed[w]++
}

active proctype join()
{
    do
    :: d_step { there[0] < 3 -> there[0]++ }
    :: d_step { there[1] < 2 -> there[1]++ }
    :: d_step { committed[0] < there[0] -> append(0) }
    :: d_step { committed[1] < there[1] -> append(1) }
    :: d_step { arrived < 2 -> before[2 * arrived] = there[0]; before[2 * arrived + 1] = there[1];
                arrived++ }
    :: d_step { fetched < end && fetched - position < BUFFER -> fetched++ }
    /* The committed offsets first, the ends of the logs after that. */
    :: d_step { step == 0 && taken < arrived && !PASSED ->
                asked = arrived; seen[0] = committed[0]; seen[1] = committed[1]; step = 1 }
    :: d_step { step == 1 -> watermark = MIN(PUBLISHED(0), PUBLISHED(1)); bar = end;
#ifdef OLDFETCH
                asked = 2;
#endif
                cleared = asked; step = 0; asked = 0; seen[0] = 0; seen[1] = 0 }
    :: d_step { position < fetched &&
                (taken == arrived || ROW_FIRST || (OVERFLOWS && !(PASSED && READ))) ->
                joined[writer[position]]++; position++ }
    :: d_step { taken < arrived && !ROW_FIRST && PASSED && READ ->
                assert(FOUND(0) && FOUND(1)); taken++ }
    :: taken == 2 -> break
    od
}
#endif

#ifdef SUMMARY
byte a, b, x, y, z; /* the clocks, and the fired times */
byte of_a, of_b;    /* the committed summaries */

#if defined(ONESUMMARY)
#define SUM(one, other) MIN(x, MIN(y, z))
#elif defined(AHEAD)
#define SUM(one, other) MAX(one, other)
#else
#define SUM(one, other) MIN(one, other)
#endif

active proctype task()
{
    do
    :: d_step { a < 3 -> a++ }
    :: d_step { b < 2 -> b++ }
    :: d_step { x < a -> x++ }
    :: d_step { y < (a == 3 && b == 2 -> MAX(a, b) : MIN(a, b)) -> y++ }
    :: d_step { z < b -> z++ }
    :: d_step { of_a != SUM(x, y) || of_b != SUM(y, z) -> of_a = SUM(x, y); of_b = SUM(y, z);
                assert(of_a <= x && MAX(of_a, of_b) <= y && of_b <= z) }
    :: of_a >= 3 && of_b >= 2 -> break
    od
}
#endif

#ifdef STEPS
#define OTHER 9 /* the time of the other writer */
byte left = 3, published, reachable; /* committed; the record has the time 1 */
bool taken, entry;
byte end, position, watermark, fetched, bar, claims;

inline publish(unfinished)
{
#ifndef NOENTRY
    entry = unfinished;
#endif
#ifdef FIRED
    published = reachable
#else
    published = (unfinished -> 1 : reachable)
#endif
}

active proctype tasks()
{
    if
    :: reachable = 1
    :: reachable = 5 /* The task has another input, which is further. */
    fi;
    do
    :: d_step { left > 0 -> taken = true; left--; end++; publish(left > 0) }
    :: d_step { taken && claims < 2 -> claims++;
#ifdef VOLATILE
                publish(false)
#else
                publish(left > 0)
#endif
              }
    :: d_step { fetched = (taken && !entry && published >= reachable -> OTHER : published);
                bar = end }
    :: d_step { position >= bar && watermark < fetched -> watermark = fetched }
    :: d_step { position < end -> assert(watermark <= 1); position++ }
    :: watermark == OTHER -> assert(position == 3); break
    od
}
#endif
