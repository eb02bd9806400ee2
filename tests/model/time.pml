/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Event time behind a repartition (docs/internals/protocol.md, "Event time"): one writer with a timer, one
 * reader that looks how far the writer is. Both may abort or die.
 *
 * What must hold: the time that a reader has taken is never later than a committed record that it
 * has still to read. check-model runs this, and each shortcut that must break it:
 *
 *   OPENTIME   the look sees times that are not committed yet
 *   ENDFIRST   it asks for the end of the log before it asks for the times
 *   NOWAIT     the reader takes the time before it has read up to that end
 *   AHEAD      the writer publishes a time although a timer is due that has not run
 *   KEPT       a reader that begins again keeps the time that it had taken
 */
#ifdef OPENTIME
#define PUBLISHED time
#else
#define PUBLISHED ctime
#endif

#ifdef AHEAD
#define PROMISE time
#else
#define PROMISE (due > 0 -> due - 1 : time)
#endif

/* The repartition: own[i] is the time of record i, state[i] is 0 open, 1 committed, 2 aborted. */
byte own[11], state[11], end, first;
bool open;
/* The writer: how far it is, and how far its last commit was. */
byte pos, time, due, cpos, ctime, aborts;
/* The reader: its position, its time, and a look that is under way. */
byte rpos, now, ask, bar, phase, crpos, cnow, crashes;

inline finish(how)
{
    do
    :: first < end -> state[first] = how; first++
    :: else -> break
    od;
    open = false
}

/* Record i of the source has time i. It sets a timer due at i, whose result has time i - 1. */
active proctype writer()
{
endw:
    do
    :: d_step { pos < 3 && due == 0 && end < 10 ->
                pos++; time = pos; own[end] = time; end++; open = true; due = pos }
    :: d_step { due > 0 && end < 10 -> own[end] = due - 1; end++; open = true; due = 0 }
    :: d_step { open -> finish(1); cpos = pos; ctime = PROMISE }
    :: d_step { open && aborts < 2 -> finish(2); pos = cpos; time = ctime; due = 0; aborts++ }
    :: pos == 3 && !open && due == 0 -> break
    od
}

active proctype reader()
{
endr:
    do
#ifdef ENDFIRST
    :: atomic { phase == 0 -> bar = end; phase = 1 }
    :: atomic { phase == 1 -> ask = PUBLISHED; phase = 2 }
#else
    :: atomic { phase == 0 -> ask = PUBLISHED; phase = 1 }
    :: atomic { phase == 1 -> bar = end; phase = 2 }
#endif
#ifdef NOWAIT
    :: atomic { phase == 2 -> now = (ask > now -> ask : now); phase = 0 }
#else
    :: atomic { phase == 2 && rpos >= bar -> now = (ask > now -> ask : now); phase = 0 }
#endif
    :: atomic { rpos < end && state[rpos] != 0 ->
                assert(state[rpos] == 2 || own[rpos] >= now); rpos++ }
    :: atomic { crpos = rpos; cnow = now }
    :: atomic { crashes < 1 ->
                rpos = crpos; phase = 0; crashes++;
#ifndef KEPT
                now = cnow
#endif
              }
    :: pos == 3 && !open && rpos == end -> break
    od
}
