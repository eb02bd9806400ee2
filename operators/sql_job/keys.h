/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that the compiler gives to groups, partitions and joins. */
#ifndef LEAT_SQL_JOB_KEYS_H
#define LEAT_SQL_JOB_KEYS_H

#include "relation.h"

/** A field of a key. */
struct key_field {
    const char *name, *sql;
    const struct type *type;
    const char *at; /* This is its place for a warning, or NULL. */
};

struct key_fields {
    struct key_field *items;
    int count;
};

bool key_has_field(struct key_fields fields, const char *name);
/** Returns the SQL of a key: a JSON object whose bytes are equal for equal values, or `all`. */
const char *key_sql(struct job *job, struct key_fields fields);

#endif
