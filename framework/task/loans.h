/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loans: the memory that the host lends to one callback: copies of what it reads from its stores
 * (*views*), and in a test also its scratch memory and the bytes of its record.
 *
 * In a task with `exact_loans`, each loan is a malloc of its exact size, which is overwritten and
 * freed when it expires. A sanitizer then sees every access beyond its end or its life.
 */
#ifndef LEAT_TASK_LOANS_H
#define LEAT_TASK_LOANS_H

#include "base/arena.h"
#include "leat/operator.h"

struct instance;
struct exact_loan;

/** What an instance has borrowed. All zero means nothing. */
struct loans {
    bool any;            /* The running callback has a loan or has opened a cursor. */
    bool copies_views;   /* False with LEAT_NODE_SHORT_VIEWS, outside tests. */
    size_t copied_size;  /* of the views of the running callback */
    struct arena copies; /* the views, outside tests */
    struct exact_loan *exact, *exact_short; /* The second list ends with a write to a store. */
};

/** The two views of a cursor. Each leat_next reuses or replaces them. */
struct cursor_views {
    void *memory;
    size_t capacity;
    struct exact_loan *key, *value;
    leat_bytes last_key; /* as it was given to the operator */
};

/** Before each init. */
void loans_open(struct instance *instance);
/** Ends the loans of the callback that has returned. */
void loans_end(struct instance *instance);
/** After close, or after an init that failed. */
void loans_close(struct instance *instance);

/** Gives the view of a value of `table`. Only if `copies_views` is set. */
leat_bytes loans_view(struct instance *instance, uint32_t table, leat_bytes value);
/** Replaces the views of a cursor by those of this entry. Only if `copies_views` is set. */
void loans_view_entry(leat_cursor *cursor, leat_bytes *key, leat_bytes *value);
/** Ends the views that a write to `table` ends. Only if there are any in `exact_short`. */
void loans_note_write(struct instance *instance, uint32_t table);
/** Gives uninitialised memory of exactly this size. */
void *loans_exact(struct instance *instance, size_t size);
/** Gives an exact copy. Null stays null. */
leat_bytes loans_exact_copy(struct instance *instance, leat_bytes bytes);

#endif
