/* SPDX-License-Identifier: Apache-2.0 */
/* The types of PostgreSQL that matter to the sink, and the text that each takes for a value. */
#ifndef LEAT_OUTLETS_POSTGRESQL_TYPES_H
#define LEAT_OUTLETS_POSTGRESQL_TYPES_H

#include "outlets/sql/upsert.h"
#include "session.h"

/* The numbers of built-in types never change. */
enum {
    TYPE_BYTEA = 17,
    TYPE_BIGINT = 20,
    TYPE_SMALLINT = 21,
    TYPE_INTEGER = 23,
    TYPE_TEXT = 25,
    TYPE_JSON = 114,
    TYPE_POINT = 600,
    TYPE_LINE = 628,
    TYPE_REAL = 700,
    TYPE_DOUBLE = 701,
    TYPE_CIRCLE = 718,
    TYPE_CHARACTER = 1042,
    TYPE_VARCHAR = 1043,
    TYPE_DATE = 1082,
    TYPE_TIME = 1083,
    TYPE_TIMESTAMP = 1114,
    TYPE_TIMESTAMPTZ = 1184,
    TYPE_INTERVAL = 1186,
    TYPE_BIT = 1560,
    TYPE_VARBIT = 1562,
    TYPE_NUMERIC = 1700,
    TYPE_JSONB = 3802
};

struct type {
    Oid oid;
    Oid base; /* behind all domains; of an array, that of its items */
    bool array;
    bool hstore;    /* An extension's type has no fixed number. */
    char delimiter; /* between the items of an array */
};

struct encoding {
    bool strips_nul;
    bool base64; /* The items of a list for bytea[] are base64. */
};

/** A parameter as libpq takes it. */
struct encoded {
    const char *text;
    int size, format;
};

/** Asks the catalogue for the other members of types whose `oid` is set. */
leat_status types_resolve(struct session *session, leat_context *ctx, struct type *types,
                          size_t count);
/** Reads the columns of the table that has its name, and their types, into scratch memory. */
leat_status types_read_table(struct session *session, leat_context *ctx, struct upsert_table *table,
                             struct type **types);
bool type_is_integer(Oid oid);
/** Whether a JSON number has neither fraction nor exponent. */
bool type_is_digits(leat_bytes number);
/** The value for a place of this type, in scratch memory. LEAT_ERR_RECORD begins with `name`. */
leat_status type_encode(const struct type *type, struct encoding encoding, leat_context *ctx,
                        const char *name, const struct query_value *value, struct encoded *encoded);
/** The text of a JSON object for this type, in scratch memory, or `text` if it has none. */
leat_bytes objects_encode(const struct type *type, leat_context *ctx, leat_bytes text);

#endif
