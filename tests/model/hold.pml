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

proctype task(byte t)
{
end_task:
    do
    :: d_step {
           next[t] < end[t] ->
           assert(watermark[t] < records[2 * t + next[t]]);
           timers[t] = timers[t] | (t == 2 -> 1 << records[2 * t + next[t]] : 0);
           next[t]++; idle[t] = false
       }
    :: d_step {
           FIRST(timers[t]) <= watermark[t] ->
           unsent[t] = unsent[t] | 1 << FIRST(timers[t]);
           timers[t] = timers[t] & ~(1 << FIRST(timers[t]))
       }
    :: d_step { /* It commits. The clock alone is no reason for that. */
           unsent[t] != 0 || next[t] != offset[t] ->
           do
           :: unsent[t] != 0 ->
              records[2 * READER + end[READER]] = FIRST(unsent[t]); end[READER]++;
              unsent[t] = unsent[t] & ~(1 << FIRST(unsent[t]))
           :: else -> break
           od;
           saved_watermark[t] = watermark[t]; saved_timers[t] = timers[t]; offset[t] = next[t]
       }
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
