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
#include "base/scratch.h"
#include "leat/outlet.h"
#include "record/json/picks.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"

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
    char *name;       /* as the user wrote it, with its colon */
    const char *path; /* of a field "a.b", or the name of a header; NULL: the whole */
    size_t offset;    /* of its mark in the query's text */
    const struct leat_json_pick *pick; /* NULL unless it is a field. */
    struct field_watch watch;
    bool keeps_stored; /* The statement takes the stored column where this is NULL. */
};

struct query {
    char *text; /* as the database takes it; NULL: the user gave none */
    struct query_parameter *parameters;
    size_t count;
    struct leat_picks *picks[QUERY_VALUE + 1]; /* The fields of key and value; NULL: none. */
};

/** Reads the statement in the outlet's parameter `name`. LEAT_ERR_FATAL says what is wrong: an
 * unknown :name, a second statement. */
leat_status query_read(struct query *query, enum sql_dialect dialect, leat_context *ctx,
                       const char *name);
void query_finish(struct query *query);
/** Whether the colon at `at` is followed by the name of a part of a record. */
bool query_is_parameter(const char *at);
/** Appends the parameter whose colon is at `at`, and sets the size of its spelling. The query may
 * be all zero. LEAT_ERR_FATAL: it is unknown; the message names the sink's parameter `name`. */
leat_status query_add(struct query *query, leat_context *ctx, const char *name, const char *at,
                      size_t *size);
/** Whether the parameter is a field of the key or of the value. */
bool query_is_field(const struct query_parameter *parameter);
/** Whether query_bind makes sure that a value is exactly one JSON object. */
bool query_reads_object(const struct query *query);
/** The parameter whose mark is at this offset of the text, or else the next one. NULL: none. */
const struct query_parameter *query_parameter_at(const struct query *query, size_t offset);

enum query_kind {
    QUERY_NULL,
    QUERY_BYTES,  /* a whole key, value or header: text, or what it is */
    QUERY_TEXT,   /* UTF-8, which may hold NULs; also the JSON text of an object or a list */
    QUERY_NUMBER, /* its digits, as JSON writes them */
    QUERY_BOOLEAN /* "true" or "false" */
};

struct query_value {
    enum query_kind kind;
    leat_bytes bytes; /* followed by a NUL, but for QUERY_BYTES */
    leat_bytes json;  /* A field as the record spells it, with the quotes of a string; else null. */
};

/** Fills query->count values. LEAT_ERR_RECORD: a field is asked of what is no JSON object, or it is
 * unavailable (base/unchanged.h). Valid until the callback of the outlet returns. */
leat_status query_bind(const struct query *query, leat_context *ctx, const leat_record *record,
                       struct query_value *values);
/** The value of a scanned field. */
struct query_value query_field_value(leat_context *ctx, const leat_json_field *field);
/** Whether the value is a field whose JSON text begins with `first`: '"', '[' or '{'. */
bool query_is_json(const struct query_value *value, char first);
/** What goes into a column for JSON. A string stays a string, unless it holds the text of an
 * object or a list. */
leat_bytes query_as_json(const struct query_value *value);

/** Whether the bytes are UTF-8 without NUL. */
static inline bool query_is_text(leat_bytes bytes)
{
    return leat_utf8_is_text(bytes.data, bytes.size);
}

#endif
