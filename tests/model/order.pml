/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Order and delay (docs/internals/protocol.md, "Order" and "Delay"). time.pml shows that a published time
 * reaches its reader safely, so a fetch is one step here.
 *
 * SORTER: two writers send two records each through a repartition to a sorter, which may die. The
 * node must get every record once, in order of record time, partition and offset, and all of them
 * before the run ends.
 *   ARRIVAL   of equal times, the record that came first goes first
 *   AT        a record is released at the watermark, and not after it
 *   NOFLUSH   idle inputs release nothing
 *   MEMORY    what waits is not stored
 *   NOLAST    a restart forgets which record of a block was released last
 *   NOENTRY   the offsets do not say that records wait
 *
 * DELAY: a node holds each record for DELAY ticks, and a window follows. No result may be late, and
 * no window may close twice. The window begins without extra grace, as an older release ran it.
 *   NOGRACE   the window gets no extra grace
 *   NOBOUND   its stream time falls when it gets it
 *
 * LOOKUP: a join reads a table whose rows come LOOKUP ticks after their time. The table's source may
 * pause, and resume up to that delay behind the records, or end. No row may come after a record of
 * its time, and no record may wait beyond the delay for a table that owes no row.
 *   NOLAG     the watermark of the join does not stay behind the table by that delay
 *   NOLIMIT   an idle table holds nothing back
 *   NOSHIFT   the join's records do not run later by that delay
 *   NOPASS    an idle table holds records back although it owes no row
 *   ATTABLE   the last record is joined when a busy table is at its time, and not past it
 *   NOBEHIND  an idle table that owes no row is not awaited for its delay
 *
 * CHAIN: node A feeds node B in one task, which may die. Both have timers for two keys, and A also
 * gets late records. The sort keys of B's results may never fall. A timer's result must have the
 * timer's own key, or its place would depend on which keys share the task.
 *   NORANK    a timer's sort key does not name its node
 *   GOBACK    a node has no last key
 *   FORGET    a restart forgets the last key
 *
 * GROWN: records come GROWN ticks after their place, and some are late. The node's duration grows from
 * 0 to that delay, so for a while they miss their turn. The sort keys of its results may never fall, and
 * those of a record that is not late must be the ones that it came with. A timer before the node's lower
 * bound fires at once, and its result must not be dated later than its place.
 *   STORED    a record that has missed its turn always takes the node's last key
 *   OWNKEY    it always keeps its own key
 *   EARLYKEY  the key of a timer that fires at once has no extra grace
 *
 * DURATIONS: a node sends rows and tombstones of one key, whose sort times its duration has raised
 * by DURATIONS. Its timers may send rows too, it may date a row later, and the partition may have a
 * record that is 1 behind. The next sorter has the same duration. Tombstones and rows must keep
 * their order, except that an older row may pass a tombstone. Without later dates, a tombstone must
 * be at its place. Rows that a shorter duration has sorted may still wait.
 *   UNMOVED   a record does not carry its place
 *   NOTIE     the row of a timer goes to its timestamp, and not to its place
 *   NOLEAD    a tombstone is not as late as the rows that are dated later
 *   NOHOLD    a row moves back past the tombstone that it follows
 *   NOSTART   a tombstone moves back among the rows of a shorter duration
 *
 * MARKERS: a node makes a row of a deletion, and dates all rows later by the same time. A sorter with
 * a duration follows, which also gets rows with other dates. The deletion's timestamp is its place, or
 * far ahead. The marker must precede the next row. Unless it is ahead, it must follow the row before it,
 * which may come from another task.
 *   NOTIMELY  every marker stays at its place
 *   FORWARD   a marker that is ahead moves forward by the lead
 *
 * PLACES: a partition has a row, two deletions of its key with any times, and a row that may go to
 * another task. The reader of the source may die. Each deletion must be released at its own time, but
 * between its neighbours, whichever task gets the last row.
 *   ATSORTER  only the sorter looks for the next row
 *   NOWAIT    the reader does not wait for the next row
 *   NOLATEST  a restart forgets the time of the deletions before the offset
 */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define NEVER 99

#ifdef SORTER
/* Record r is offset r % 2 of partition r / 2. */
#define KEY(r) (time[r] * 4 + (r))
#define PUBLISHED(p) (sent[p] == 0 -> 0 : time[2 * (p) + sent[p] - 1])
#define BUSY(p) (sent[p] == 2 -> NEVER : PUBLISHED(p))

byte time[4], sent[2];
byte log[4], end;                    /* the repartition */
byte fetched, bar;                   /* a watermark that holds from offset `bar` on */
bool fetched_idle, pending;
byte position, watermark, waiting, done, last; /* `waiting` and `done` have a bit for each record */
bool idle;
byte c_position, c_watermark, c_waiting, c_done, c_last; /* as committed */
byte block;                          /* the stored records, of which some may be released */
byte crashes;
bool ended;

/* The waiting record that comes first. */
inline find_first()
{
    first = NEVER;
    for (i : 0 .. 3) {
        if
#ifdef ARRIVAL
        :: i < position && (waiting >> log[i] & 1) && (first == NEVER || time[log[i]] < time[first]) ->
#else
        :: i < position && (waiting >> log[i] & 1) && (first == NEVER || KEY(log[i]) < KEY(first)) ->
#endif
           first = log[i]
        :: else
        fi
    }
    i = 0
}

#ifdef AT
#define PASSED (time[first] <= watermark)
#else
#define PASSED (time[first] < watermark)
#endif
#ifdef NOFLUSH
#define DUE PASSED
#else
#define DUE (PASSED || idle)
#endif
#ifdef NOENTRY
#define ENTRY false
#else
#define ENTRY (c_waiting != 0)
#endif

active [2] proctype writer()
{
    byte r;
    do
    :: atomic { sent[_pid] < 2 ->
                r = 2 * _pid + sent[_pid];
                if
                :: time[r] = MAX(PUBLISHED(_pid), 1)
                :: time[r] = MAX(PUBLISHED(_pid), 1) + 1
                fi;
                log[end] = r; end++; sent[_pid]++; r = 0 }
    :: sent[_pid] == 2 -> break
    od
}

active proctype sorter()
{
    byte i, first = NEVER;
    do
    :: d_step { !pending && !idle -> pending = true; bar = end;
                fetched = MIN(BUSY(0), BUSY(1)); fetched_idle = fetched == NEVER;
                fetched = (fetched_idle -> MAX(PUBLISHED(0), PUBLISHED(1)) : fetched) }
    :: d_step { pending && position >= bar -> pending = false;
                watermark = MAX(watermark, fetched); idle = fetched_idle; fetched = 0; bar = 0 }
    :: d_step { position < end -> waiting = waiting | 1 << log[position]; position++; idle = false;
                find_first() }
    :: d_step { first != NEVER && DUE ->
                assert(KEY(first) > last && !(done >> first & 1));
                last = KEY(first); done = done | 1 << first; waiting = waiting & ~(1 << first);
                find_first() }
    :: d_step { c_position != position || c_watermark != watermark || c_done != done ->
                c_position = position; c_watermark = watermark; c_done = done; c_last = last;
                c_waiting = waiting; block = (waiting == 0 -> 0 : block | waiting) }
    :: d_step { crashes == 0 -> crashes++; pending = false; idle = false;
                position = c_position; watermark = c_watermark; done = c_done; last = c_last;
                waiting = 0;
#ifndef MEMORY
                for (i : 0 .. 3) {
                    if
#ifdef NOLAST
                    :: block >> i & 1 ->
#else
                    :: (block >> i & 1) && KEY(i) > last ->
#endif
                       waiting = waiting | 1 << i
                    :: else
                    fi
                }
#endif
                find_first() }
    /* --until-end sees the committed offsets and their metadata. */
    :: d_step { c_position == 4 && c_watermark >= MAX(PUBLISHED(0), PUBLISHED(1)) && !ENTRY ->
                assert(c_done == 15); ended = true }
       break
    od
}
#endif

#ifdef DELAY
byte watermark;     /* Record t has the timestamp t, and comes when the watermark is t. */
byte reported;      /* The first node has forwarded the records before this one. */
byte closed;        /* Window w holds the timestamp w. Those before this one are closed. */
byte extra, bound;
byte exact_from = NEVER; /* From this timestamp on nothing may be late. */

#define STREAM_TIME(time) MAX(((time) > extra -> (time) - extra : 0), bound)
#define RESULT_DUE (reported + DELAY + 1 <= watermark)

active proctype task()
{
end:
    do
    :: d_step { watermark < 8 && !RESULT_DUE && closed >= STREAM_TIME(watermark) -> watermark++ }
    /* Timers run in order of their due times, and of equal ones the upstream node's first. */
    :: d_step { RESULT_DUE && (closed >= bound || reported + DELAY <= closed) && reported + DELAY <= closed + extra ->
                if
                :: reported + 1 <= STREAM_TIME(reported + DELAY) -> assert(reported < exact_from)
                :: else -> assert(reported >= closed)
                fi;
                reported++ }
    :: d_step { closed < STREAM_TIME(watermark) && (!RESULT_DUE || closed < bound || closed + extra < reported + DELAY) ->
                closed++ }
    :: d_step { exact_from == NEVER ->
#ifndef NOBOUND
                bound = watermark;
#endif
#ifndef NOGRACE
                extra = DELAY;
#endif
                exact_from = watermark }
    od
}
#endif

#ifdef LOOKUP
#define LAST 5
byte left, table;  /* the clocks of both inputs; there is a record for each time from 1 */
byte owed;         /* a bit for the time of each row that has not come yet */
byte floor;        /* After a pause, the table's source has no row before this time. */
bool table_idle, table_ended, closed;
byte watermark;    /* of the join */
byte joined;       /* The records up to this time are done. */

#define FIRST (owed & 2 -> 1 : (owed & 4 -> 2 : (owed & 8 -> 3 : (owed & 16 -> 4 : (owed & 32 -> 5 : NEVER)))))
#ifdef NOLAG
#define BEHIND(time) (time)
#else
#define BEHIND(time) ((time) > LOOKUP -> (time) - LOOKUP : 0)
#endif
/* The time that an idle table counts as having reached. */
#if defined(NOLIMIT)
#define IDLE_TIME left
#elif defined(NOPASS)
#define IDLE_TIME table
#elif defined(NOBEHIND)
#define IDLE_TIME (FIRST + LOOKUP)
#else
#define IDLE_TIME MIN(FIRST + LOOKUP, left)
#endif
#ifdef NOSHIFT
#define SHIFT 0
#else
#define SHIFT LOOKUP
#endif
#ifdef ATTABLE
#define PASSED(time) ((time) <= BEHIND(table))
#else
#define PASSED(time) ((time) < BEHIND(table))
#endif
#define ROW_DUE (owed != 0 && (FIRST + LOOKUP < table || closed))
#define HOLD BEHIND((table_idle -> MAX(table, IDLE_TIME) : table))
#define TARGET (closed && owed == 0 -> left : MIN(left, HOLD))

active proctype join()
{
    do
    :: d_step { left <= LAST -> left++ }
    :: atomic { !table_ended && table < LAST -> table++; table_idle = false;
                if
                :: table >= floor -> owed = owed | 1 << table
                :: skip
                fi }
    :: d_step { !table_idle -> table_idle = true }
    :: d_step { table_idle && !table_ended -> table_ended = true }
    :: d_step { table_ended && left > LAST && owed != 0 && !closed -> closed = true }
    :: d_step { TARGET > watermark -> watermark = TARGET;
                floor = (table_idle && left > LOOKUP -> left - LOOKUP : floor) }
    :: d_step { ROW_DUE -> assert(FIRST > joined); owed = owed & ~(1 << FIRST) }
    /* The task runs what is due in order of time plus lag, and of equal times the table first. */
    :: d_step { joined + 1 < watermark && !(ROW_DUE && FIRST + LOOKUP <= joined + 1 + SHIFT) ->
                joined++ }
    /* With the left input idle, its last record waits only until the table has passed it. */
    :: d_step { joined + 1 == left && PASSED(left) && !(ROW_DUE && FIRST + LOOKUP <= left + SHIFT) ->
                joined++ }
    :: table_ended && owed == 0 && joined + LOOKUP >= LAST -> break
    od
}
#endif

#ifdef CHAIN
/* A sort key is a time, then 0 for a record or 1 + the rank of a timer's node, then a key. */
#define RECORD_KEY(time) ((time) * 8)
#ifdef NORANK
#define TIMER_KEY(timer) (now * 8 + 2 + (timer) % 2)
#else
#define TIMER_KEY(timer) (now * 8 + 2 + (timer))
#endif
#define NEXT_TIMER (timers & 1 -> 0 : (timers & 2 -> 1 : (timers & 4 -> 2 : 3)))

byte now = 1, timers; /* Timer t is that of node t / 2 and key t % 2. They fire in this order. */
byte last, sent;      /* the last key of B, and the key of its latest result */
byte c_now = 1, c_timers, c_last, c_sent; /* as committed */
bool crashed;

inline result_of_b(own)
{
#ifdef GOBACK
    last = own;
#else
    last = MAX(last, own);
#endif
    assert(last >= sent);
    sent = last
}

active proctype chain()
{
end:
    do
    /* A record moves the time on, and sets any timers for just after it. */
    :: atomic { timers == 0 && now < 3 -> now++; result_of_b(RECORD_KEY(now)); select (timers : 0 .. 15) }
    :: d_step { timers == 0 -> result_of_b(RECORD_KEY(now - 1)) } /* a late record */
    :: d_step { timers != 0 -> result_of_b(TIMER_KEY(NEXT_TIMER));
                assert(sent == TIMER_KEY(NEXT_TIMER)); timers = timers & ~(1 << NEXT_TIMER) }
    :: d_step { c_now = now; c_timers = timers; c_last = last; c_sent = sent }
    :: d_step { !crashed -> crashed = true; now = c_now; timers = c_timers; sent = c_sent;
#ifdef FORGET
                last = 0
#else
                last = c_last
#endif
              }
    od
}
#endif

#ifdef GROWN
byte place = 1, duration;
byte released; /* the sort time of the last record that the sorter has released */
byte last;     /* the node's last key, which its results take */
byte bound;    /* the time that the node had reached when its duration grew */

inline take(arrival)
{
    if
    :: arrival - duration >= released -> released = arrival - duration; key = MAX(last, arrival)
#if defined(STORED)
    :: else -> key = last
#elif defined(OWNKEY)
    :: else -> key = arrival
#else
    :: else -> key = MAX(last, arrival)
#endif
    fi;
    assert(key >= last);
    last = key;
    key = 0
}

active proctype node()
{
    byte key;
end:
    do
    :: d_step { place < 8 -> place++; take(place + GROWN); assert(last == place + GROWN) }
    :: d_step { take(place - 1 + GROWN) } /* a late record */
    /* The last record has set a timer for the time after its place. */
    :: d_step { place + 1 <= bound ->
#ifdef EARLYKEY
                last = MAX(last, place + 1);
#else
                last = MAX(last, place + 1 + GROWN);
#endif
                assert(place + 1 <= last - GROWN) }
    :: d_step { duration == 0 -> duration = GROWN; bound = released }
    od
}
#endif

#ifdef DURATIONS
/* A sort key is twice the time, plus 1 for a timer. Equal keys go by arrival. */
byte now = 2;        /* the time of the partition, which is the place of its records */
byte lead, start;    /* what the sorter stores */
byte last_row;       /* the largest sort key of a row */
byte timer_row;      /* the sort key of the last row of a timer */
byte deleted, stamp; /* the sort time and the timestamp of the last tombstone */

inline admit_row(timestamp, of_timer)
{
    time = timestamp;
    lead = MAX(lead, MAX(time, now) - now);
#ifndef NOHOLD
    time = (deleted > time && time >= stamp -> MIN(deleted, now + DURATIONS) : time);
#endif
    assert(time >= deleted || (timestamp) < stamp);
    last_row = MAX(last_row, time * 2 + of_timer)
}

active proctype node()
{
    byte time, behind;
    /* A shorter duration has left these rows 2 later than their place. */
    do
    :: d_step { now < 4 -> now++ }
    :: d_step { last_row = (now + 2) * 2 }
    :: break
    od;
#ifndef NOSTART
    start = (last_row > 0 -> last_row / 2 + 1 : 0);
#endif
end:
    do
    :: d_step { now < 8 -> now++ }
    /* A timer for the next time fires. Its row has that timestamp, and the place before it. */
    :: d_step { now < 8 && now >= start ->
#ifdef NOTIE
                now++; admit_row(now, 1); timer_row = time * 2 + 1;
#else
                admit_row(now, 1); timer_row = time * 2 + 1; now++;
#endif
                time = 0 }
    :: d_step { admit_row(now, 0); assert(time * 2 >= timer_row || lead > 0); time = 0 }
    :: d_step { admit_row(now - 1, 0); time = 0 }
    :: d_step { admit_row(now + 2, 0); time = 0 }
    :: atomic { select (behind : 0 .. 1);
#if defined(UNMOVED)
                time = now + DURATIONS;
#elif defined(NOLEAD)
                time = MAX(now, start);
#else
                time = MAX(now + lead, start);
#endif
                time = MIN(time, now + DURATIONS);
                assert(time * 2 >= last_row);
                assert(lead > 0 || time == MAX(now, start));
                deleted = time; stamp = now - behind; time = 0; behind = 0 }
    od
}
#endif

#ifdef MARKERS
/* The places are 1 for the row before, 2 for the marker and 3 for the row after. */
#define DURATION 4
#define SORTED(place, timestamp) MIN(timestamp, (place) + DURATION)

byte later, lead, before, marker, after;
bool is_ahead;

inline admit_row(time, place)
{
    time = SORTED(place, place + later);
    lead = MAX(lead, time - place)
}

active proctype sorter()
{
    atomic { select (later : 0 .. 3); select (lead : 0 .. 3);
             if
             :: is_ahead = true
             :: skip
             fi }
    do
    :: d_step { before == 0 -> admit_row(before, 1) }
    :: d_step { marker == 0 ->
#if defined(NOTIMELY)
                marker = 2
#elif defined(FORWARD)
                marker = SORTED(2, 2 + (is_ahead -> lead : later))
#else
                marker = SORTED(2, 2 + (is_ahead -> 0 : later))
#endif
              }
    :: d_step { after == 0 && marker > 0 -> admit_row(after, 3) }
    :: before > 0 && after > 0 -> break
    od;
    assert(marker < after && (before < marker || is_ahead))
}
#endif

#ifdef PLACES
/* The first row has the time 2. A place of 0 leaves the deletion to the sorter. */
#define LATEST(i) ((i) == 0 -> own[0] : MAX(own[0], own[1]))
#define RIGHT(i) MAX(2, MIN(LATEST(i), row))

byte own[2], row, place[2];
bool shares_task, crashed;
byte fetched, next, latest; /* The deletions have the offsets 0 and 1, and the row has 2. */
byte c_next, c_latest;      /* as committed */

active proctype reader()
{
    atomic { select (row : 1 .. 4); own[0] = row; select (row : 1 .. 4); own[1] = row; select (row : 1 .. 4);
             if
             :: shares_task = true
             :: skip
             fi }
    do
    :: d_step { fetched < 3 -> fetched++ }
#ifdef NOWAIT
    :: d_step { next < 2 && fetched > next ->
#else
    :: d_step { next < 2 && fetched == 3 ->
#endif
                latest = MAX(latest, own[next]);
#ifndef ATSORTER
                place[next] = (fetched == 3 -> MAX(2, MIN(latest, row)) : 0);
#endif
                next++ }
    :: d_step { c_next != next -> c_next = next; c_latest = latest }
    :: d_step { !crashed -> crashed = true; next = c_next; fetched = c_next;
#ifdef NOLATEST
                latest = 0
#else
                latest = c_latest
#endif
              }
    :: c_next == 2 -> break
    od;
    /* Without a place, the sorter takes the deletion's time, or that of the next row that it sees. */
    for (next : 0 .. 1) {
        assert(RIGHT(next) == (place[next] > 0 -> place[next] : (shares_task -> RIGHT(next) : MAX(2, LATEST(next)))))
    }
}
#endif
