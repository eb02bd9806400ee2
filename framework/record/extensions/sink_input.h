/* SPDX-License-Identifier: Apache-2.0 */
/* What the file and the plan know of the records of a sink. This is an extension, and no part of
 * the ABI. */
#ifndef LEAT_RECORD_SINK_INPUT_H
#define LEAT_RECORD_SINK_INPUT_H

#include "leat/operator.h"

#include <string.h>

#define LEAT_SINK_INPUT "leat.sink_input/1"

struct leat_names {
    const char **items;
    size_t count;
};

/** A field that has this value in all records. */
struct leat_constant {
    const struct leat_constant *next;
    const char *name, *text;
    bool is_number;
};

struct leat_sink_input {
    struct leat_names ignored;
    const char *from;     /* The sink reads this node. */
    const char *bare_key; /* A key that is not an object is this field. It may be NULL. */
    /* If `key` has columns, the primary key of the sink's table must contain either list. */
    struct leat_names key, ranked_key;
    const struct leat_constant *constants;
    bool same_key;     /* The file says that its primary key need contain neither. */
    bool has_old_rows; /* Each record brings the row that it replaces (replaced_rows.h). */
    bool shares_table; /* Another sink of the job has the same `upsert`. */
    bool only_reads;   /* The command writes no record, so no primary key is refused. */

    struct leat_names fields; /* The plan knows of these in the records. */
    bool checks_fields;       /* The command refuses a table that lacks one of them. */
};

static inline struct leat_sink_input leat_sink_input(leat_context *ctx)
{
    const struct leat_sink_input *input = leat_extension(ctx, LEAT_SINK_INPUT);
    return input == NULL ? (struct leat_sink_input){0} : *input;
}

/** Whether the key `ignore` of a sink covers the field. */
static inline bool leat_is_ignored(struct leat_names ignored, leat_bytes field)
{
    for (size_t i = 0; i < ignored.count; i++) {
        const char *name = ignored.items[i];
        if (strcmp(name, "*") == 0 ||
            (strlen(name) == field.size && memcmp(name, field.data, field.size) == 0)) {
            return true;
        }
    }
    return false;
}

#endif
