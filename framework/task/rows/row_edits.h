/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the fields of a row's JSON object, collects changes of them, and makes the changed text. */
#ifndef LEAT_TASK_ROW_EDITS_H
#define LEAT_TASK_ROW_EDITS_H

#include "base/bytes.h"
#include "base/status.h"
#include "record/json/picks.h"

#include <string.h>

/** A column in a tree of picks. It begins with its name alone. */
struct row_field {
    leat_bytes name;
    const struct leat_json_pick *pick;
    uint64_t clear_count; /* That of the tree when `pick` was added, plus 1. */
};

/** Returns the column's field in an object, which is absent if the text is not JSON. Each call
 *  with one `field` has the same `picks`. */
static inline const leat_json_field *row_field_find(struct row_field *field,
                                                    struct leat_picks *picks, leat_bytes object)
{
    static const leat_json_field absent;
    if (field->clear_count != picks->clear_count + 1) {
        field->clear_count = picks->clear_count + 1;
        field->pick =
            leat_picks_step(picks, &picks->root, &(struct leat_path_step){.name = field->name});
        ensure(field->pick != NULL);
    }
    return leat_picks_scan(picks, object) && field->pick->scan == picks->root.scan
               ? &field->pick->value
               : &absent;
}

static inline bool row_is_name(const leat_json_field *name, const char *wanted)
{
    return leat_json_same(name->text, name->escaped, (leat_bytes){wanted, strlen(wanted)}, false);
}

/** It is empty if all zero. */
struct row_edits {
    struct buffer spans, texts; /* These are the replaced fields, and their new values. */
    struct buffer added;        /* Each new field has a comma before it. */
    struct buffer result;
};

/* The caller of these two appends the JSON of the value to the returned buffer. */
struct buffer *row_edits_replace(struct row_edits *edits, const leat_json_field *field);
struct buffer *row_edits_add(struct row_edits *edits, const char *name);

static inline bool row_edits_are_empty(const struct row_edits *edits)
{
    return edits->spans.size + edits->added.size == 0;
}

/** Returns the changed object, which lasts until the next call, and empties the edits. */
leat_bytes row_edits_apply(struct row_edits *edits, leat_bytes object);
void row_edits_finish(struct row_edits *edits);

#endif
