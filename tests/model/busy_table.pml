/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A join with `wait` writes a repartition, and its table never becomes idle (T11 in
 * framework/engine/time/watermark.h). With `idle_advance`, the reader's clock must start when the
 * stream has paused, but only after the reader has the results of all records before the pause.
 * Wrong ways:
 *
 *   TABLEBUSY  the table always keeps the writer from being idle
 *   NOENTRY    the table never does, even while records wait for it
 *   UNREAD     the entry counts although the stream has records after the offset
 *   ENDFIRST   the end of the repartition is asked for before the offsets
 */
#define RECORDS 3

byte stream_end;
byte taken, released; /* These count the writer's records, with its open transaction. */
byte offset, results; /* These are the committed values of the two. */
bool entry_q;
bool advanced; /* The clock has started after the last record. */

active proctype producer()
{
    do
    :: d_step { stream_end < RECORDS -> stream_end++ }
    :: else -> break
    od
}

active proctype writer()
{
end:
    do
    :: d_step { taken < stream_end -> taken++ }
    :: d_step { released < taken -> released++ } /* A row ends the wait of a record. */
    :: d_step {
           taken != offset || released != results ->
           offset = taken; results = released; entry_q = (released == taken)
       }
    :: d_step { taken != offset || released != results -> taken = offset; released = results } /* It crashes. */
    od
}

#if defined(TABLEBUSY)
#define IDLE false
#elif defined(NOENTRY)
#define IDLE (offset == stream_end)
#elif defined(UNREAD)
#define IDLE entry_q
#else
#define IDLE (entry_q && offset == stream_end)
#endif

active proctype reader()
{
    byte before_pause, read_end;
    do
    :: !advanced ->
#ifdef ENDFIRST
       read_end = results;
#endif
       d_step { IDLE -> before_pause = stream_end };
#ifndef ENDFIRST
       read_end = results;
#endif
       assert(read_end >= before_pause);
       advanced = (before_pause == RECORDS)
    :: else -> break
    od
}
