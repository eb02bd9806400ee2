/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shape: all that is known of one place in the records of an input. The root stands for the whole
 * row, its fields for the columns, and so on. Schemas fill `stated` (stated.h), samples fill the
 * counts, and types.h then sets `type` and `remark`.
 */
#ifndef LEAT_CLI_DECLARE_SHAPE_H
#define LEAT_CLI_DECLARE_SHAPE_H

#include "base/bytes.h"
#include "cli/declare/scalars.h"

#include <jansson.h>

enum { SHAPE_FIELDS_MOST = 400 }; /* A source has no more columns. */

struct shape {
    struct buffer name;
    struct shape *root;
    int depth;
    size_t size; /* The root counts the shapes below it. */
    struct shape **fields;
    size_t field_count;
    json_t *field_indexes;
    struct shape *item; /* It stands for the items of an array, or the values of a map. */
    bool is_incomplete; /* A limit has left out some fields or the item. */

    struct column_type stated;
    const char *stated_remark;

    bool has_gaps;    /* Debezium has left it out of an update. */
    uint64_t present; /* This counts nulls too. */
    uint64_t booleans, objects, arrays;
    struct numbers numbers;
    struct texts texts;

    struct column_type type;
    struct buffer remark;

    /* disorder.h sets these for a time. */
    bool is_time_candidate, has_unfit_times;
    int64_t disorder_ms;
    struct buffer latest_ms; /* It has an int64_t for each partition. */
};

struct shape *shape_create(void);
/** Takes NULL. */
void shape_destroy(struct shape *shape);

/** `name` is a scanned string. Returns NULL if there is no such field. */
struct shape *shape_find(const struct shape *shape, const leat_json_field *name);
/** These two add what is missing, and return NULL past a limit. */
struct shape *shape_field(struct shape *shape, const leat_json_field *name);
struct shape *shape_item(struct shape *shape);

/** Counts a scanned value. `are_cells` says that its strings come from CSV, which has no types. */
void shape_add(struct shape *shape, const leat_json_field *value, bool are_cells);
/** The text of a scanned string without its escapes, which may lie in `scratch`. */
leat_bytes plain_text(const leat_json_field *string, struct buffer *scratch);

#endif
