/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory outlet: an outlet of the tests whose destination is this process's memory. It keeps its
 * promises, unless a test makes it wrong on purpose or answers in its place.
 *
 * A record is bad when its value is "bad". One destination a process, as a test is one; several
 * threads may write.
 */
#ifndef LEAT_TESTS_MEMORY_OUTLET_H
#define LEAT_TESTS_MEMORY_OUTLET_H

#include "leat/outlet.h"

#include <pthread.h>
#include <stdatomic.h>

/** What an author of an outlet could do wrong. */
enum memory_flaw {
    MEMORY_RIGHT,
    MEMORY_COMPARES_NOTHING,
    MEMORY_COMPARES_NO_HASH,
    MEMORY_COMPARES_BEFORE,   /* and lets go of the lock before it writes */
    MEMORY_MOVES_AFTER_BAD,   /* the rows are undone, the position is not */
    MEMORY_KEEPS_AFTER_BAD,   /* the other way round */
    MEMORY_PASSES_BAD,        /* writes what is behind it too */
    MEMORY_NAMES_ANOTHER_BAD, /* its number is one too high */
    MEMORY_SHARES_POSITIONS,  /* among partitions */
    MEMORY_IGNORES_CASE,      /* of topics */
    MEMORY_FORGETS_POSITIONS, /* when it is closed */
    MEMORY_CUTS_OFFSETS,      /* to 32 bits */
    MEMORY_SKIPS_EMPTY,       /* a batch without records does nothing */
    MEMORY_MERGES_KEYS,       /* in a batch; the last one is written */
    MEMORY_SENDS_AGAIN,       /* by itself, after a cut */
    MEMORY_KEEPS_NOT_KEPT,
    MEMORY_WRITES_NOTHING
};

struct memory_row {
    int32_t partition;
    int64_t offset;
    char key[8], value[16]; /* value "": null */
};

struct memory_place {
    char application[104], sink[104], topic[256];
    leat_position position; /* without its topic */
};

struct memory {
    pthread_mutex_t lock; /* of all that follows */
    struct memory_row rows[20000];
    size_t row_count;
    struct memory_place places[32];
    size_t place_count;
    enum memory_flaw flaw;
    bool no_number;  /* the number of a bad record is not told */
    atomic_bool cut; /* the next write is done or not done, and not answered */
    int calls;       /* of write */
    /** NULL, or called by each write: what is not LEAT_OK is its answer, and nothing is written. */
    leat_status (*before)(leat_context *, const leat_batch *);
    /** The same, when all is written: LEAT_ERR_RETRY is a lost answer. */
    leat_status (*after)(leat_context *, const leat_batch *);
};

extern struct memory memory;
extern const leat_outlet memory_outlet;       /* keeps positions */
extern const leat_outlet memory_plain_outlet; /* keeps none, and cannot undo */

/** Forgets all. */
void memory_clear(void);
/** Keeps a copy of rows and positions, and puts it back: a backup. */
void memory_save(void);
void memory_restore(void);
/** Forgets the position of a partition; -1: all positions. */
void memory_forget(int32_t partition);
/** The position of a partition of the topic, whichever sink has it. Its offset is -1 if there is
 * none. */
leat_position memory_position(const char *topic, int32_t partition);

#endif
