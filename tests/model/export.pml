/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A live export (docs/internals/protocol.md, "A live export") of two tasks. The writer sends each
 * record of a source to a repartition. The reader counts these in its state, and deletes what it
 * has committed. A commit reaches the log and the group in either order, as Kafka's markers do.
 * Nobody pauses, since a cut must be right whatever the workers do.
 *
 * What must hold: the exported state and unread records have each record below the exported offset
 * of the source once. check-model runs this, and each shortcut that must break it:
 *
 *   UNSTABLE   the offsets are fetched while a commit has not reached the group
 *   NOENDS     the ends of the logs are not compared with the copies
 *   ENDSFIRST  they are compared before the offsets are fetched
 *   LSO        they are the last stable offsets
 */
#define RECORDS 3
#define WRITER 0
#define READER 1

/* Each task has an input offset in the group, and one log: the repartition or the changelog. Record n
   of the changelog sets the state to n. Those from `stable` to `end` cannot be read yet. */
byte offset[2], stable[2], end_of[2];
bool pending[2];
byte start; /* The records of the repartition below this one are deleted. */

active [2] proctype task()
{
end:
    do
    :: d_step { offset[_pid] < (_pid == WRITER -> RECORDS : stable[WRITER]) -> end_of[_pid]++ };
       pending[_pid] = true;
       if
       :: d_step { end_of[_pid]--; pending[_pid] = false }
       :: stable[_pid]++; d_step { offset[_pid]++; pending[_pid] = false }
       :: d_step { offset[_pid]++; pending[_pid] = false }; stable[_pid]++
       fi
    :: d_step { _pid == READER && start < offset[READER] -> start = offset[READER] }
    od
}

#ifdef UNSTABLE
#define IS_STABLE(i) true
#else
#define IS_STABLE(i) !pending[i]
#endif
#ifdef LSO
#define END(i) stable[i]
#else
#define END(i) end_of[i]
#endif

inline compare_ends()
{
    is_cut = copied[WRITER] == END(WRITER);
    is_cut = is_cut && copied[READER] == END(READER)
}

active proctype exporter()
{
    byte copied[2], fetched[2], first;
    bool is_cut;
    do
    :: !is_cut ->
       d_step { first = (start > copied[WRITER] -> start : first); copied[WRITER] = stable[WRITER] };
       copied[READER] = stable[READER];
#ifdef ENDSFIRST
       compare_ends();
#endif
       d_step { IS_STABLE(WRITER) -> fetched[WRITER] = offset[WRITER] };
       d_step { IS_STABLE(READER) -> fetched[READER] = offset[READER] };
#if defined(NOENDS)
       is_cut = true
#elif !defined(ENDSFIRST)
       compare_ends()
#endif
    :: else -> break
    od;
    assert(copied[READER] == fetched[READER] && first <= fetched[READER]);
    assert(copied[WRITER] == fetched[WRITER] && fetched[READER] <= copied[WRITER])
}
