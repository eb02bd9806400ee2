/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Query: a statement of the user with parameters like :key and :value.amount, for outlets that
 * write into an SQL database. It knows which part of a record each parameter is, and how each
 * database marks a place.
 *
 * Strings, quoted names, comments and what else a dialect has are left alone. The text is read
 * once, at the start; values are views into the record or scratch memory.
 */
#ifndef LEAT_OUTLETS_QUERY_H
#define LEAT_OUTLETS_QUERY_H

#include "base/fields.h"
#include "leat/outlet.h"

enum query_dialect {
    QUERY_POSTGRESQL, /* $1, $2 */
    QUERY_MYSQL,      /* ? */
    QUERY_SQLITE      /* ? */
};

/** Which part of a record. Where a part is named twice there are two parameters, because the places
 * may want different types. */
enum query_part {
    QUERY_KEY,
    QUERY_VALUE,
    QUERY_HEADER,
    QUERY_TIMESTAMP,
    QUERY_TOPIC,
    QUERY_PARTITION,
    QUERY_OFFSET
};

struct query_parameter {
    enum query_part part;
    char *path; /* of a field "a.b", or the name of a header; NULL: the whole */
    struct field_watch watch;
};

struct query {
    char *text; /* as the database takes it; NULL: the user gave none */
    struct query_parameter *parameters;
    size_t count;
    leat_json_field *fields; /* room for query_bind, the same for each record */
};

/** Reads the statement in the outlet's parameter `name`. LEAT_ERR_FATAL says what is wrong: an
 * unknown :name, a second statement. */
leat_status query_read(struct query *query, enum query_dialect dialect, leat_context *ctx,
                       const char *name);
void query_finish(struct query *query);

enum query_kind {
    QUERY_NULL,
    QUERY_BYTES,  /* a whole key, value or header: text, or what it is */
    QUERY_TEXT,   /* UTF-8 without NUL */
    QUERY_NUMBER, /* its digits, as JSON writes them */
    QUERY_BOOLEAN /* "true" or "false" */
};

struct query_value {
    enum query_kind kind;
    leat_bytes bytes; /* followed by a NUL, but for QUERY_BYTES */
};

/** Fills query->count values. LEAT_ERR_RECORD: a field is asked of what is no JSON object. Valid
 * until the callback of the outlet returns. */
leat_status query_bind(const struct query *query, leat_context *ctx, const leat_record *record,
                       struct query_value *values);
/** Whether the bytes are UTF-8 without NUL. */
bool query_is_text(leat_bytes bytes);

#endif
