/* SPDX-License-Identifier: Apache-2.0 */
/* The types of columns and expressions. */
#ifndef LEAT_SQL_JOB_TYPES_H
#define LEAT_SQL_JOB_TYPES_H

#include "memory.h"
#include "sql_base/syntax/parser.h"

enum type_kind {
    TYPE_UNKNOWN,
    TYPE_NULL,    /* This is the type of the literal NULL. */
    TYPE_INTEGER, /* Of two numbers, the later kind here is that of their sum. */
    TYPE_DECIMAL,
    TYPE_DOUBLE,
    TYPE_TEXT,
    TYPE_BOOLEAN,
    TYPE_DATE,
    TYPE_TIMESTAMP,
    TYPE_INSTANT,
    TYPE_CLOCK,
    TYPE_INTERVAL,
    TYPE_JSON,
    TYPE_BLOB
};

struct row_field {
    const char *name;
    const struct type *type;
};

/** A DECIMAL without a scale may have any places. A quotient has as many as a double gives. */
enum { TYPE_ANY_PLACES = 1000, TYPE_INEXACT_PLACES };

struct type {
    enum type_kind kind;
    const char *name;           /* Messages use it. */
    const char *cast;           /* This follows each use of a column, as "::text" does. */
    const struct type *element; /* An ARRAY or a MAP has one. */
    LIST(struct row_field) fields;
    bool is_map;
    bool is_local;        /* This TIMESTAMP is what the clocks of some zone show (calendar.h). */
    bool counts_from_one; /* It is or holds an array of SQL. The index of JSON counts from 0. */
    bool is_canonical;    /* Equal values of this ROW, MAP or ARRAY have equal texts. */
    int places; /* These are the most of a DECIMAL, or the declared ones of a time's seconds. */
};

const struct type *type_of_kind(enum type_kind kind);
const struct type *type_of_local_time(void);
/** The type of a computed DECIMAL. Its cast does not round. */
const struct type *type_of_decimal(struct tree *tree, int places);
/** The type that a cast gives. It has no precision, since the cast has applied that. */
const struct type *type_of_cast(const struct sql_cast *cast);
/** The type of a function whose result has this set of kinds (sql_base/values/value.h). */
const struct type *type_of_kinds(unsigned kinds);
/** The type of a computed array or ROW, or of an unknown part of one. `kind` is JSON or unknown. */
const struct type *type_from_one(enum type_kind kind);
/** The type of an item, or of a field that is not declared. */
const struct type *type_of_item(const struct type *outer);
/** The type that holds the values of both, or NULL. */
const struct type *type_common(const struct type *one, const struct type *other);

/** What a declaration says and its type does not keep. */
struct type_remarks {
    const char *bytes_at; /* The type has TEXT in place of these bytes. It may be NULL. */
};

/** Reads the type of a declared column. */
const struct type *type_parse(struct parser *parser, struct type_remarks *remarks);

static inline bool type_is_number(const struct type *type)
{
    return type->kind >= TYPE_INTEGER && type->kind <= TYPE_DOUBLE;
}

/** Whether it is a ROW, a MAP or an ARRAY. */
static inline bool type_is_container(const struct type *type)
{
    return type->element != NULL || type->fields.count > 0;
}

static inline bool type_is_time(const struct type *type)
{
    return type->kind >= TYPE_DATE && type->kind <= TYPE_INSTANT;
}

static inline bool type_is_instant(const struct type *type)
{
    return type->kind == TYPE_INSTANT || (type->kind == TYPE_TIMESTAMP && !type->is_local);
}

/** Whether a value of it may be the text of a time. */
static inline bool type_is_untyped(const struct type *type)
{
    return type->kind == TYPE_TEXT || type->kind == TYPE_UNKNOWN || type->kind == TYPE_JSON;
}

/** Whether it is a time or a TIME, or has one at any depth. */
bool type_has_time(const struct type *type);

#endif
