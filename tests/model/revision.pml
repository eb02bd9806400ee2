/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A rolling upgrade of a sink with batch intents (W14 of the protocol). Two instances begin as
 * release 0.3.0, and one partition moves between them at any time. A batch must never be written by
 * two revisions. Wrong ways:
 *
 *   UNASKED   a new instance takes the new revision although the other one may be old
 *   OWNRULES  a new instance repeats an open batch by the revision that it would choose
 */
bool is_new[2], has_told[2]; /* A new instance tells its release by a commit to any partition. */
bit chosen[2], owner;
bool is_open;
bit revision;    /* This is the revision that the group has for the partition. */
bool written[2]; /* These are the revisions by which the open batch has been written. */

#ifdef OWNRULES
#define RULES chosen[_pid]
#else
#define RULES (is_new[_pid] && revision)
#endif

active [2] proctype instance()
{
    do
    :: d_step { is_new[_pid] = true; chosen[_pid] = 0 } /* It restarts as the new release. */
    :: owner = _pid
    :: d_step { is_new[_pid] -> has_told[_pid] = true }
#ifdef UNASKED
    :: d_step { is_new[_pid] -> chosen[_pid] = 1 }
#else
    :: d_step { is_new[_pid] && (revision || has_told[1 - _pid]) -> chosen[_pid] = 1 }
#endif
    :: d_step { owner == _pid && !is_open -> is_open = true; revision = chosen[_pid] }
    :: d_step { owner == _pid && is_open -> written[RULES] = true; assert(!(written[0] && written[1])) }
    :: d_step { owner == _pid && (written[0] || written[1]) -> is_open = false; written[0] = false; written[1] = false }
    od
}
