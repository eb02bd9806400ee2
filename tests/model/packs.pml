/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Packs in a repartition (docs/internals/protocol.md, "Packs"): one writer and one reader with a state. Both
 * may commit after any record, and abort or die. protocol.pml shows that a commit is atomic, so
 * here it is one step. Records that are deleted once read are in the model too.
 *
 * What must hold: the reader's state counts each record once and in order.
 * check-model runs this, and each shortcut that must break it:
 *
 *   OPENPACK  an open pack waits for the next transaction
 *   KEPTPACK  the open pack of an aborted transaction is kept
 *   PASSED    the offset moves past a pack with its first record
 *   NODONE    the commit does not say how many records of the pack are done
 *   STALE     that number stays when the offset moves on
 */
#define RECORDS 5
#define FULL 3

/* The committed log. Entry i holds `size[i]` records, the numbers from `head[i]` on. The entries
   from `end` to `sent` belong to the open transaction. Those below `start` are deleted. */
byte head[2 * RECORDS], size[2 * RECORDS], start, end, sent;
/* The writer: its next record, that of its last commit, and its open pack. */
byte pos, cpos, first, held, aborts;
bool packs; /* The broker has told that the topic takes packs. */
/* The reader: its position and state, and those of its last commit. */
byte offset, done, state, coffset, cdone, cstate, crashes;

inline close_pack()
{
    if
    :: held > 0 -> head[sent] = first; size[sent] = held; sent++; held = 0
    :: else
    fi
}

active proctype writer()
{
    do
    :: d_step { pos < RECORDS ->
                first = (held == 0 -> pos : first); held++; pos++;
                if
                :: held == FULL || !packs -> close_pack()
                :: else
                fi }
    :: d_step { pos > cpos ->
#ifndef OPENPACK
                close_pack();
#endif
                end = sent; cpos = pos }
    :: d_step { aborts < 2 ->
#ifndef KEPTPACK
                held = 0;
#endif
                sent = end; pos = cpos; aborts++ }
    :: d_step { !packs && pos == cpos -> packs = true }
    :: cpos == RECORDS -> break
    od
}

active proctype reader()
{
    do
    :: d_step { offset < end ->
                assert(offset >= start);
                assert(done < size[offset] && head[offset] + done == state);
                state++; done++;
                if
#ifdef STALE
                :: done == size[offset] -> offset++
#else
                :: done == size[offset] -> offset++; done = 0
#endif
                :: else
                fi }
    :: d_step { state > cstate -> cstate = state;
#if defined(PASSED)
                coffset = offset + (done > 0 -> 1 : 0)
#elif defined(NODONE)
                coffset = offset
#else
                coffset = offset; cdone = done
#endif
              }
    :: d_step { start < coffset -> start = coffset }
    :: d_step { crashes < 2 -> offset = coffset; done = cdone; state = cstate; crashes++ }
    :: atomic { cpos == RECORDS && offset == end -> assert(state == RECORDS); break }
    od
}
