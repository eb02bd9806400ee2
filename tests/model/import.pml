/*
 * An import (docs/internals/protocol.md, "Export and import") of one task's state. The importer may
 * be killed at each step and start again. A zombie of the old job has sent its offsets and may still
 * commit, and a worker may start at any time. With TWO, a second import of another export runs at
 * the same time. protocol.pml shows that a commit is atomic, so here it is one step.
 * With KEEP, the changelog cannot be deleted, and is overwritten.
 *
 * What must hold: a worker processes only with the whole state that belongs to its offsets, and a
 * single import that ends leaves a job that runs, but not in a process from before it. check-model
 * runs this, and each shortcut that must break it:
 *
 *   NOMARK   the offsets get no mark before the topics are deleted
 *   NOFENCE  the old transactional ids are not fenced
 *   NOCLAIM  a zombie in its claim, which only the changelog names, is not fenced
 *   LOSEID   the mark does not keep the old id, so a second try cannot fence it
 *   NOCHECK  the import does not notice that its changelog was created anew
 *   SAMESEQ  each import numbers its commit markers from 1
 *   OLDKEYS  a kept changelog keeps the keys that the export lacks
 *   NEWSEQ   the commit markers of a kept changelog do not continue its sequence
 *   REJOIN   a process from before the import goes on
 */
#define OLD 1 /* A version of the state. The exports are the versions 2 and 3. */

/* The group: the version that the offsets belong to, and the sequence and the id that they name. */
byte version = OLD, sequence = 2;
bool marked, names_zombie, member;
/* The changelog: the version of each half of the state, and its last commit marker. */
byte half[2] = OLD;
byte marker = 2;
bool partial, torn, has_old_key = true;
/* The zombie's transaction is open. If that is its claim, no offset names it yet, but its record in
   the changelog does. `epoch` is that of the id APPLICATION/import. */
bool open, claims;
byte epoch, kills, ended;

#if defined(KEEP) && !defined(NEWSEQ)
#define FIRST (marker + 1)
#elif defined(SAMESEQ)
#define FIRST 1
#else
#define FIRST (10 * mine)
#endif

inline append(number, is_partial)
{
    torn = torn || (marker > 0 && number != marker + 1); marker = number; partial = is_partial
}

proctype importer(byte export)
{
    byte mine, first, step = 2;
    do
    :: d_step { step == 2 && !member -> step++;
#ifndef NOMARK
                marked = true;
#endif
#ifdef LOSEID
                mine = names_zombie; names_zombie = false
#else
                mine = names_zombie
#endif
              }
    :: d_step { step == 3 -> step++;
#ifndef NOFENCE
                open = open && !mine;
#ifndef NOCLAIM
                open = open && !claims;
#endif
#endif
                epoch++; mine = epoch }
#ifdef KEEP
    :: d_step { step == 4 && mine == epoch -> step++;
#ifndef OLDKEYS
                has_old_key = false;
#endif
                half[0] = 0; half[1] = 0; append(marker + 1, true) }
#else
    :: d_step { step == 4 -> step++; claims = false; has_old_key = false;
                half[0] = 0; half[1] = 0; marker = 0; partial = false; torn = false }
#endif
    :: d_step { step == 5 && mine == epoch -> step++; half[0] = export;
                first = FIRST; append(first, true) }
    /* The offsets of the new records show whether the earlier ones are still there. */
    :: d_step { step == 6 && mine == epoch -> half[1] = export;
#ifdef NOCHECK
                step++;
#else
                step = (marker == 0 -> 8 : 7);
#endif
                append(first + 1, false) }
    :: d_step { step == 7 && !member -> step++;
                version = export; sequence = first + 1; marked = false; names_zombie = false;
                ended++ }
    :: d_step { step > 2 && step < 8 && kills < 2 -> kills++; step = 2 }
    :: step == 8 || (step > 3 && step < 7 && mine != epoch) -> break
    od
}

/* Its offsets are older than those of any request without a transaction, so only its records count
   once the offsets were set. */
active proctype zombie()
{
end:
    d_step { open -> open = false; half[0] = OLD; append(3, false);
             sequence = (marked || version != OLD -> sequence : 3) }
}

proctype worker()
{
    bool runs;
    byte known; /* So many imports had ended when the process started. */
end:
    do
    :: d_step { !member -> member = true }
    :: d_step { !member && !marked -> known = ended }
    /* R4 and R8. The worker fences the zombie, since the offsets or the changelog name it. */
    :: d_step { member && !runs -> open = open && !((names_zombie || claims) && !marked);
                runs = !marked && !partial && !torn && marker == sequence;
#ifndef REJOIN
                runs = runs && known == ended;
#endif
                assert(!runs || (known == ended && has_old_key == (version == OLD)));
                assert(!runs || (half[0] == version && half[1] == version));
#ifndef TWO
                assert(runs || marked || known != ended);
#endif
                member = runs }
    :: d_step { runs -> runs = false; member = false }
    od
}

init
{
    if
    :: names_zombie = true
    :: claims = true
    fi;
    open = true;
    run worker();
    run importer(2);
#ifdef TWO
    run importer(3)
#endif
}
