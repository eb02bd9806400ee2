/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hold (docs/internals/protocol.md, "Event time"). The source is idle, so only the clocks of
 * `idle_advance` move time, and each task has its own. Tasks 0 and 1 have one open window each, and
 * write a repartition. Task 2 puts their results into windows, and writes a repartition for task 3.
 * A crash sets the clock of a task back to its last commit.
 *
 * What must hold: no result is late, and task 3 gets all of them in the end. Wrong ways:
 *
 *   HEADSTART    a reader ignores holds, and only starts its clock later than its writers
 *   ONETASK      it takes the hold of one task only
 *   ONEHOP       a task publishes its hold only for the repartition that it writes
 *   NOWAIT       a reader takes a hold before it has read up to the end of the log
 *   ENDFIRST     it asks for the ends of the logs before the offsets
 *   BUSY         its clock runs although a writer has unread records
 *   ATHOLD       its clock reaches the hold itself
 *
 * With OLD, task 1 publishes no hold and does not crash, and the readers add the head start.
 *
 *   NOHEADSTART  they do not
 *
 * A head start assumes that all clocks have one speed, and that work is faster than they are. So
 * with OLD and HEADSTART, they move together and only when nothing else can happen. Otherwise each
 * moves at any time.
 *
 * With RECORDS there is no clock, and records move time (H8 and H9). Task 0 is ahead of all windows.
 * Task 1 opens one, and is idle for any time. It then gets records that close that window, and only
 * after that open another. Task 3 also reads a source that is ahead. ONEHOP, NOWAIT and ATHOLD apply, and
 *
 *   NOSTOP       time from records ignores holds
 *   IDLEONLY     a hold counts only while all writers are idle
 *   KEEPTIME     a reader keeps the time that it fetched beyond a hold, when that hold is gone
 */
#ifndef CRASHES
#define CRASHES 2
#endif
#define LAST 3 /* No timer is later. */
#define NONE 9
#define MIN(a, b) ((a) < (b) -> (a) : (b))

/* Bit n of `timers` is a timer at time n, whose result is late at a watermark of n or more. */
#define FIRST(timers) ((timers) & 4 -> 2 : ((timers) & 8 -> 3 : NONE))

byte watermark[4], timers[4], next[4], unsent[4];           /* A crash loses these. */
byte saved_watermark[4], saved_timers[4], offset[4];        /* These are their committed values. */
byte hold[4], age[4];                                       /* `age` counts wall time since the start. */
bool idle[4];                                               /* The writers of its input are idle. */
byte phase[4], asked_hold[4], asked_offset[4], asked_end[4]; /* These are a fetch under way. */
bool asked_idle[4];
byte end[4], records[8]; /* The input of task t has the timers of its results from records[2 * t] on. */
byte crashes;

#ifdef RECORDS
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define TIME_OF(t, offset) (t == 0 || offset == 3 -> LAST : (offset == 0 -> 1 : 2))
#define OPENS(t, offset) (t == 0 -> 0 : (offset == 0 -> 4 : (offset == 2 -> 8 : 0)))
#define FIRED(t) MIN(saved_watermark[t], FIRST(saved_timers[t]) - 1)
byte time[4], asked_time[4]; /* This is the time of a repartition, as a reader has it. */
byte seen_offset[12], seen_fired[12]; /* A fetch of task t has those of task u at 3 * t + u. */
byte u = 3;
#endif

#ifdef OLD
#define PUBLISHED(t) (t == 1 -> NONE : FIRST(saved_timers[t]))
#else
#define PUBLISHED(t) FIRST(saved_timers[t])
#endif

#ifdef ONETASK
#define FIRST_STAGE PUBLISHED(0)
#else
#define FIRST_STAGE MIN(PUBLISHED(0), PUBLISHED(1))
#endif

#if defined(HEADSTART)
#define UPSTREAM(t) NONE
#elif defined(ONEHOP)
#define UPSTREAM(t) (t == 2 -> FIRST_STAGE : PUBLISHED(2))
#else
#define UPSTREAM(t) (t == 2 -> FIRST_STAGE : MIN(FIRST_STAGE, PUBLISHED(2)))
#endif

#ifdef BUSY
#define IDLE(t, committed, log_end) true
#else
#define IDLE(t, committed, log_end) (t == 2 || committed == log_end)
#endif

#ifdef NOWAIT
#define HAS_READ(t) true
#else
#define HAS_READ(t) (next[t] >= asked_end[t])
#endif

#ifdef ATHOLD
#define LIMIT(t) hold[t]
#else
#define LIMIT(t) (hold[t] - 1)
#endif

#if (defined(OLD) || defined(HEADSTART)) && !defined(NOHEADSTART)
#define WAIT(t) (t < 2 -> 0 : t - 1)
#else
#define WAIT(t) 0
#endif

#define MAY_ADVANCE(t) (watermark[t] < LAST && (t < 2 || idle[t] && watermark[t] < LIMIT(t)))
#define MAY_TICK(t) (age[t] < WAIT(t) || MAY_ADVANCE(t))

inline tick(t)
{
    if
    :: age[t] < WAIT(t) -> age[t]++
    :: age[t] >= WAIT(t) && MAY_ADVANCE(t) -> watermark[t]++
    :: else -> skip
    fi
}

inline forget_fetch(t)
{
    phase[t] = 0; asked_hold[t] = 0; asked_offset[t] = 0; asked_end[t] = 0; asked_idle[t] = false
#ifdef RECORDS
    ; for (u : 0 .. 2) { seen_offset[3 * t + u] = 0; seen_fired[3 * t + u] = 0 };
    asked_time[t] = 0
#endif
}

inline crash(t)
{
    watermark[t] = saved_watermark[t]; timers[t] = saved_timers[t]; next[t] = offset[t];
    unsent[t] = 0; age[t] = 0; hold[t] = 0; idle[t] = false; crashes++;
    forget_fetch(t)
}

/* A fetch that would bring nothing new is left out, so that a run can end. */
#define HAS_NEWS(t) (hold[t] != UPSTREAM(t) || idle[t] != IDLE(t, offset[2], end[2]))
#define READER (t < 2 -> 2 : 3)

inline fire(t)
{
    unsent[t] = unsent[t] | 1 << FIRST(timers[t]);
    timers[t] = timers[t] & ~(1 << FIRST(timers[t]))
}

inline commit(t)
{
    do
    :: unsent[t] != 0 ->
       records[2 * READER + end[READER]] = FIRST(unsent[t]); end[READER]++;
       unsent[t] = unsent[t] & ~(1 << FIRST(unsent[t]))
    :: else -> break
    od;
    saved_watermark[t] = watermark[t]; saved_timers[t] = timers[t]; offset[t] = next[t]
}

inline take_result(t)
{
    assert(watermark[t] < records[2 * t + next[t]]);
    timers[t] = timers[t] | (t == 2 -> 1 << records[2 * t + next[t]] : 0);
    next[t]++; idle[t] = false
}

#ifdef RECORDS
/* These say what a fetch shows, if O and F give the offset and the published time of a task. */
#define IS_IDLE(O, u) (O(u) == end[u])
#define FIRST_IDLE(O) (IS_IDLE(O, 0) && IS_IDLE(O, 1))
#define FIRST_TIME(O, F) (IS_IDLE(O, 0) == IS_IDLE(O, 1) -> (IS_IDLE(O, 0) -> MAX(F(0), F(1)) : MIN(F(0), F(1))) \
                                                          : (IS_IDLE(O, 0) -> F(1) : F(0)))
#define WRITERS_IDLE(O, F, stop) (FIRST_IDLE(O) && (t == 2 || IS_IDLE(O, 2) && F(2) >= MIN(FIRST_TIME(O, F), stop - 1)))
#define WRITERS_TIME(O, F) (t == 2 -> FIRST_TIME(O, F) : F(2))
#define SEEN_OFFSET(u) seen_offset[3 * t + u]
#define SEEN_FIRED(u) seen_fired[3 * t + u]
#define OFFSET(u) offset[u]

#if defined(NOSTOP)
#define STOP(t) NONE
#elif defined(IDLEONLY)
#define STOP(t) (idle[t] -> LIMIT(t) : NONE)
#else
#define STOP(t) LIMIT(t)
#endif
#define REACHABLE(t) MIN((t == 3 && idle[t] -> LAST : time[t]), STOP(t))
#define RECORDS_NEWS(t) (hold[t] != UPSTREAM(t) || time[t] < WRITERS_TIME(OFFSET, FIRED) || \
                         idle[t] != WRITERS_IDLE(OFFSET, FIRED, FIRST_STAGE))

proctype task(byte t)
{
end_task:
    do
    :: d_step {
           t < 2 && next[t] < end[t] && FIRST(timers[t]) > watermark[t] ->
           watermark[t] = TIME_OF(t, next[t]); timers[t] = timers[t] | OPENS(t, next[t]); next[t]++
       }
    :: d_step { t >= 2 && next[t] < end[t] -> take_result(t) }
    :: d_step { FIRST(timers[t]) <= watermark[t] -> fire(t) }
    :: d_step { /* A source with a due timer is not idle, so its commit waits here. */
           (t >= 2 || FIRST(timers[t]) > watermark[t]) &&
           (unsent[t] != 0 || next[t] != offset[t] || watermark[t] != saved_watermark[t]) -> commit(t)
       }
    :: d_step {
           t >= 2 && phase[t] == 0 && RECORDS_NEWS(t) ->
           for (u : 0 .. 2) { SEEN_OFFSET(u) = offset[u]; SEEN_FIRED(u) = FIRED(u) };
           asked_hold[t] = UPSTREAM(t); asked_offset[t] = FIRST_STAGE; phase[t] = 1
       }
    :: d_step {
           phase[t] == 1 ->
           asked_end[t] = end[t]; asked_time[t] = WRITERS_TIME(SEEN_OFFSET, SEEN_FIRED);
           asked_idle[t] = WRITERS_IDLE(SEEN_OFFSET, SEEN_FIRED, asked_offset[t]);
           idle[t] = idle[t] && asked_idle[t]; phase[t] = 2
       }
    :: d_step {
           phase[t] == 2 && HAS_READ(t) ->
#ifndef KEEPTIME
           time[t] = (hold[t] > 0 -> MIN(time[t], hold[t] - 1) : time[t]);
#endif
           time[t] = MAX(time[t], asked_time[t]); hold[t] = asked_hold[t]; idle[t] = asked_idle[t]; forget_fetch(t)
       }
    :: d_step { t >= 2 && watermark[t] < REACHABLE(t) -> watermark[t] = REACHABLE(t) }
    :: d_step { crashes < CRASHES -> crash(t); time[t] = 0 }
    od
}

init
{
    atomic { end[0] = 1; end[1] = 1; run task(0); run task(1); run task(2); run task(3) };
    end[1] = 4;
    timeout && offset[3] == 2
}
#else
proctype task(byte t)
{
end_task:
    do
    :: d_step { next[t] < end[t] -> take_result(t) }
    :: d_step { FIRST(timers[t]) <= watermark[t] -> fire(t) }
    :: d_step { unsent[t] != 0 || next[t] != offset[t] -> commit(t) } /* The clock alone is no reason. */
#ifdef ENDFIRST
    :: d_step { t >= 2 && phase[t] == 0 && HAS_NEWS(t) -> asked_end[t] = end[t]; asked_offset[t] = end[2]; phase[t] = 1 }
    :: d_step { phase[t] == 1 -> asked_hold[t] = UPSTREAM(t); asked_idle[t] = IDLE(t, offset[2], asked_offset[t]); phase[t] = 2 }
#else
    :: d_step { t >= 2 && phase[t] == 0 && HAS_NEWS(t) -> asked_hold[t] = UPSTREAM(t); asked_offset[t] = offset[2]; phase[t] = 1 }
    :: d_step { phase[t] == 1 -> asked_end[t] = end[t]; asked_idle[t] = IDLE(t, asked_offset[t], end[2]); phase[t] = 2 }
#endif
    :: d_step { phase[t] == 2 && HAS_READ(t) -> hold[t] = asked_hold[t]; idle[t] = asked_idle[t]; forget_fetch(t) }
#if !defined(OLD) && !defined(HEADSTART)
    :: d_step { MAY_TICK(t) -> tick(t) }
    :: d_step { crashes < CRASHES -> crash(t) }
#endif
    od
}

init
{
    atomic {
        if
        :: timers[0] = 4; timers[1] = 8
        :: timers[0] = 8; timers[1] = 4
        fi;
        saved_timers[0] = timers[0]; saved_timers[1] = timers[1];
        run task(0); run task(1); run task(2); run task(3)
    };
    do
#if defined(OLD) || defined(HEADSTART)
    :: d_step { timeout && (MAY_TICK(0) || MAY_TICK(1) || MAY_TICK(2) || MAY_TICK(3)) -> tick(0); tick(1); tick(2); tick(3) }
    :: d_step { timeout && crashes < CRASHES -> crash(0) }
    :: d_step { timeout && crashes < CRASHES -> crash(2) }
    :: d_step { timeout && crashes < CRASHES -> crash(3) }
#endif
    :: timeout && offset[3] == 2 -> break
    od
}
#endif
