/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Placement (docs/internals/protocol.md, "Placement") of one task on two static members. Process 2
 * is a restart of process 0, which goes on as a zombie. The policy chooses any member. The table has
 * two parts, which are fetched one after the other, and only both together name the owner.
 * protocol.pml covers the task's own transaction, so that is one step here.
 *
 * What must hold: a generation has one table; only its owner commits the task, and from the
 * committed offset; nobody runs a roundrobin assignment; in a calm group the task runs.
 * With OLD, member 1 offers only `range` and knows no table. check-model runs this, and each
 * shortcut that must break it:
 *
 *   ANYTABLE   the table of any generation is used
 *   REWRITE    a restarted writer writes again
 *   UNSTABLE   the table is fetched while a commit has not reached the group
 *   TORN       the generations of its parts are not compared
 *   FRESHMETA  it is committed with the group's present generation
 *   NOVOTE     the writer places the task whatever the vote is
 *   ASSIGNED   the writer says to run Kafka's assignment whatever the vote is
 *   NOFENCE    a writer does not end the open transaction of the last one
 *   NOREJOIN   a member that the table lacks stays in the group
 *   NEWGEN     work that was resumed in a rebalance goes on under the next generation
 */
#ifndef TROUBLES
#define TROUBLES 2
#endif
#define NOBODY 3
#define NAME (_pid % 2)
#define IS_MEMBER (member[NAME] == _pid)
#define IS_CURRENT (IS_MEMBER && mine == generation)
#ifdef OLD
#define KNOWS_TABLES (_pid != 1)
#define VOTE (member[1] == NOBODY)
#else
#define KNOWS_TABLES true
#define VOTE true
#endif

/* The group. `member` has the process that holds each name. */
byte generation, member[2] = NOBODY, troubles, writer, assignee;
bool preparing, joined[2], roundrobin;

/* The committed table, and the one in the writers' transaction. One that is `stale` comes from an
   old description, and names only members that are gone. */
typedef table { byte number[2]; bit part[2]; bool placed, stale };
table committed, pending;
byte producer = NOBODY; /* This process holds the writers' transactional id. */
bool is_open, is_decided;

/* These only serve the assertions. A process `knows` the committed offset of the task. */
byte last_table, committer = NOBODY;
bool knows[3], runs[3];

inline clear(t) { t.number[0] = 0; t.number[1] = 0; t.part[0] = 0; t.part[1] = 0; t.placed = 0; t.stale = 0 }
inline copy_first(to, from) { to.number[0] = from.number[0]; to.part[0] = from.part[0]; to.placed = from.placed; to.stale = from.stale }
inline copy_second(to, from) { to.number[1] = from.number[1]; to.part[1] = from.part[1] }
inline join() { member[NAME] = _pid; preparing = true; joined[NAME] = true; joining = true }
inline suspend() { runs[_pid] = false; knows[_pid] = false }

#ifdef UNSTABLE
#define IS_STABLE true
#else
#define IS_STABLE !is_open
#endif
#if defined(ANYTABLE)
#define IS_MINE(t) (t.number[0] == t.number[1] && (t.number[0] == mine || (t.number[0] > 0 && !writes)))
#elif defined(TORN)
#define IS_MINE(t) (t.number[1] == mine)
#elif defined(REWRITE)
#define IS_MINE(t) (t.number[0] == mine && t.number[1] == mine && !writes)
#else
#define IS_MINE(t) (t.number[0] == mine && t.number[1] == mine)
#endif
#ifdef FRESHMETA
#define IS_ADMITTED IS_MEMBER
#else
#define IS_ADMITTED IS_CURRENT
#endif
#ifdef NOFENCE
#define MAY_FENCE !is_open
#else
#define MAY_FENCE !is_decided
#endif
#if defined(NOVOTE)
#define PLACES true
#elif defined(ASSIGNED)
#define PLACES false
#else
#define PLACES roundrobin
#endif

inline fence() { producer = _pid; is_open = false; clear(pending) }

/* A2 and A4. The description may be that of a later generation. */
inline write_table()
{
    d_step { MAY_FENCE -> fence() };
#ifdef FRESHMETA
    do /* The client library joins again meanwhile. */
    :: d_step { IS_MEMBER && preparing && !joined[NAME] -> joined[NAME] = true; joining = true }
    :: break
    od;
#endif
    atomic {
        seen.number[0] = mine; seen.number[1] = mine; seen.placed = PLACES; seen.part[0] = mine % 2;
        if
        :: member[0] != NOBODY -> seen.part[1] = seen.part[0]
        :: member[1] != NOBODY -> seen.part[1] = !seen.part[0]
        :: troubles < TROUBLES && seen.placed -> troubles++; seen.stale = true
        :: member[0] == NOBODY && member[1] == NOBODY
        fi
    };
    d_step {
        if
        :: producer == _pid && IS_ADMITTED -> is_open = true; copy_first(pending, seen); copy_second(pending, seen)
        :: else -> writes = IS_ADMITTED; producer = (producer == _pid -> NOBODY : producer)
        fi;
        clear(seen)
    };
    if
    :: d_step { producer == _pid && is_open -> is_decided = true; writes = false; producer = NOBODY }
    :: d_step { producer != _pid || !is_open -> skip }
    :: atomic { _pid == 0 && troubles < TROUBLES && IS_MEMBER -> /* It is frozen until it expires. */
           troubles++; member[0] = NOBODY; preparing = true; goto end_frozen }
    fi
}

active [3] proctype worker()
{
    byte mine;
    bool joining, waiting, writes, is_assigned, is_split, owns;
    table seen;
end_start:
    atomic {
        if
        :: _pid < 2 -> join()
        :: _pid == 2 && member[0] == 0 && troubles < TROUBLES ->
           troubles++; member[0] = 2; joining = true; joined[0] = preparing
        fi
    };
end:
    do
    :: d_step { joining && IS_MEMBER && !preparing -> /* A1 */
           joining = false; mine = generation; writes = writer == NAME;
           is_assigned = assignee == NAME; is_split = roundrobin;
           waiting = KNOWS_TABLES; owns = !KNOWS_TABLES && is_assigned;
#ifndef NEWGEN
           suspend()
#endif
       }
    :: d_step { (IS_MEMBER && preparing && !joined[NAME]) || (member[NAME] == NOBODY && _pid > 0) ->
           suspend(); waiting = false; join() }
    :: d_step { waiting && writes && is_open && MAY_FENCE -> fence() }
    :: d_step { waiting && IS_STABLE && (writes || IS_MINE(committed) || producer != NOBODY) ->
           copy_first(seen, committed) };
       atomic {
           if
           :: IS_STABLE -> copy_second(seen, committed)
           :: else -> clear(seen); goto end
           fi;
           if
           :: IS_MINE(seen) -> /* A3 */
              assert(seen.placed || !is_split);
              owns = !seen.stale && (seen.placed -> (seen.part[0] ^ seen.part[1]) == NAME : is_assigned);
              waiting = false;
#ifndef NOREJOIN
              if
              :: seen.stale && IS_CURRENT -> join() /* A5 */
              :: else
              fi
#endif
           :: else
           fi;
           clear(seen);
           if
           :: !waiting || !writes -> goto end
           :: else
           fi
       };
       write_table()
    :: d_step { owns && !runs[_pid] -> runs[_pid] = true; knows[_pid] = true } /* R4; while joining, A7 */
    :: d_step { runs[_pid] && IS_CURRENT && (committer != NAME || !knows[_pid] || knows[0] + knows[1] + knows[2] > 1) ->
           assert(knows[_pid] && (committer == NOBODY || committer == NAME));
           committer = NAME; knows[0] = false; knows[1] = false; knows[2] = false; knows[_pid] = true }
    od;
end_frozen:
    false
}

#define HAS_JOINED(name) (member[name] == NOBODY || joined[name])
#define RUNS(name) (member[name] != NOBODY && runs[member[name]])

active proctype coordinator()
{
    do
    :: atomic { preparing && HAS_JOINED(0) && HAS_JOINED(1) && member[0] + member[1] < 2 * NOBODY ->
           generation++; preparing = false; joined[0] = false; joined[1] = false;
           committer = NOBODY; roundrobin = VOTE;
           if
           :: member[0] != NOBODY -> assignee = 0
           :: member[1] != NOBODY -> assignee = 1
           fi;
           writer = (roundrobin -> assignee : 0) }
    :: d_step { is_decided ->
           assert(pending.number[0] > last_table);
           last_table = pending.number[0]; copy_first(committed, pending); copy_second(committed, pending);
           clear(pending); is_open = false; is_decided = false }
    :: d_step { troubles < TROUBLES && !preparing && generation > 0 -> troubles++; preparing = true }
    :: d_step { troubles < TROUBLES && member[1] != NOBODY -> troubles++; member[1] = NOBODY; joined[1] = false; preparing = true }
    :: timeout -> assert(RUNS(0) || RUNS(1)); break
    od
}
