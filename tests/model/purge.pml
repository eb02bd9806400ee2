/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A record waits for a repartitioned table whose source keeps getting deletions (D3). The writer's
 * offset may then never be at the end. The record must go on all the same, but only with all rows
 * that were written before it. The reader follows has_only_deletions in engine/time/fetch.c and
 * cover in engine/merge.c. Its clock counts fetches, and the table never passes the record's time.
 * Wrong ways:
 *
 *   ATEND     only a partition that is committed up to its present end is idle
 *   NOPROOF   the offset is not compared with the earlier end
 *   NOCOVER   an idle table counts for all records that existed at the fetch
 *   OLDPROOF  what a fetch of a busy table has covered stays covered
 */
#define CHANGES 4
#define FETCHES 7
#define IDLE 2     /* A partition is idle after so many fetches. */
#define MAX_AGE 4  /* An earlier end proves nothing after so many fetches. */
#define PATIENCE 5 /* The record goes on after so many fetches at which the writer keeps up. */

byte table_end, row_end; /* The one new row is just before `row_end`, if that is not 0. */
byte offset;             /* The writer has committed this, together with the repartition. */
bit stream_end;
byte needed; /* This was `row_end` when the record was written. */

active proctype producer()
{
end:
    do
    :: d_step { table_end < CHANGES -> table_end++ }
    :: d_step { table_end < CHANGES && row_end == 0 -> table_end++; row_end = table_end }
    :: d_step { stream_end == 0 -> stream_end = 1; needed = row_end }
    od
}

active proctype writer()
{
end:
    do
    :: d_step { offset < table_end -> offset++ }
    od
}

byte now, committed;
byte rows_end, since, asked_end, asked, proven; /* These are struct row_pause. */
bit log_end, noted_end, proven_end, covered;    /* These and the next are struct coverage. */
byte noted, proven_at;
byte steady; /* So many fetches in a row have found the last end committed, and no new row. */

#ifdef NOPROOF
#define HAS_CAUGHT_UP true
#else
#define HAS_CAUGHT_UP (committed >= asked_end)
#endif

#define FROM (committed >= row_end -> row_end : 0) /* This is the entry i, if below the offset. */
#ifdef ATEND
#define ONLY_DELETIONS false
#else
#define ONLY_DELETIONS (FROM < committed && now - proven < MAX_AGE && proven - since >= IDLE)
#endif
#define IS_IDLE (ONLY_DELETIONS || (committed == table_end && now - since >= IDLE))
#define FETCH_PROVEN (ONLY_DELETIONS -> proven : now)

inline follow_pause()
{
    if
    :: since == 0 || rows_end != FROM ->
       rows_end = FROM; since = now; asked_end = 0; asked = 0; proven = 0; steady = 0
    :: else
    fi;
    if
    :: HAS_CAUGHT_UP ->
       proven = (committed >= table_end -> now : asked);
       asked_end = table_end; asked = now;
       steady = (log_end && FROM < committed -> steady + 1 : 0)
    :: else -> steady = 0
    fi
}

inline cover()
{
    if
    :: FETCH_PROVEN >= noted -> proven_end = noted_end; proven_at = noted; noted_end = log_end; noted = now
    :: else
    fi;
#if defined(NOCOVER)
    covered = log_end
#elif defined(OLDPROOF)
    covered = (FETCH_PROVEN >= now -> log_end : proven_end)
#else
    covered = (FETCH_PROVEN >= now -> log_end : (FETCH_PROVEN >= proven_at -> proven_end : 0))
#endif
}

active proctype reader()
{
end:
    do
    :: d_step { now < FETCHES -> now++; log_end = stream_end };
       committed = offset;
       d_step {
           follow_pause();
           cover();
           if
           :: IS_IDLE && covered -> assert(committed >= needed); now = FETCHES
           :: else -> assert(steady < PATIENCE)
           fi;
           committed = 0; covered = 0
       }
    od
}
