/* SPDX-License-Identifier: Apache-2.0 */
/* The context in which SQL is evaluated: the record, memory for values, and the last error. */
#ifndef LEAT_SQL_CONTEXT_H
#define LEAT_SQL_CONTEXT_H

#include "arena.h"
#include "record/extensions/time_zone.h"
#include "record/regex/pattern_steps.h"
#include "sql_base/json_text.h"
#include "value.h"

enum { SQL_SIZE_LIMIT = 32 * 1024 * 1024 }; /* No computed text has more bytes. */

/** The columns of the table `record`. Only `sql_keyed` has the last two. */
enum record_part {
    PART_KEY,
    PART_VALUE,
    PART_TIMESTAMP,
    PART_TOPIC,
    PART_PARTITION,
    PART_OFFSET,
    PART_STATE,
    PART_BEFORE
};

/** The kind of a state whose text alone would be read as another one. These bytes are stored. */
enum state_mark {
    STATE_UNMARKED, /* It is a number if its text is one, and else a document. */
    STATE_TEXT = 't',
    STATE_SCALAR = 's', /* It is a boolean or a numeral. */
    STATE_JSON = 'j'    /* It is a JSON string or null, as `->` gives them. */
};

/** What the table `record` shows. */
struct database_row {
    leat_context *ctx;
    const leat_record *record; /* It is NULL in init. */
    leat_bytes state, before;  /* They are made by scratch_copy, or are null. */
    uint8_t state_mark, before_mark;
    leat_bytes value; /* This is the value with a NUL, once SQLite has read it as text. */
    leat_bytes group; /* This is the items of `by` as a JSON array, once one was read. */
};

struct sql_context {
    const struct database_row *row;
    sqlite3 *connection;
    sqlite3_stmt *echo; /* This is `SELECT ?`, by which SQLite reads a REAL. */
    struct sql_arena arena;
    struct leat_time_zone zone;
    struct pattern_steps *pattern_steps; /* The host owns them, and resets them for each record. */
    struct json_text builder; /* A function may build its result here, after setting size to 0. */
    bool clock_read;          /* SQL has asked for the present time. Whoever tests it resets it. */
    bool wants_digits;        /* An expression is computed again, and keeps its numerals. */
    struct sql_passed_digits *passed_digits; /* sqlite_values.c allocates them if needed. */
    bool out_of_memory;
    char error[768];
};

/** Sets the error, which fails the record. Returns false. */
LEAT_FORMAT(2, 3) bool sql_fail(struct sql_context *context, const char *format, ...);
/** Sets the error that stops the run because memory is short. Returns false. */
bool sql_fail_for_memory(struct sql_context *context);
/** Returns memory that lives until the next expression is evaluated. Returns NULL and sets the
 *  error if memory is short or the size is above SQL_SIZE_LIMIT. */
char *sql_allocate(struct sql_context *context, size_t size);
/** Copies bytes into such memory, with a NUL after them, and makes a value of that kind. */
bool sql_copy(struct sql_context *context, enum value_kind kind, leat_bytes bytes,
              struct sql_value *value);
/** Does the same with the text of the builder, and fails if the builder has failed. */
bool sql_take_built(struct sql_context *context, enum value_kind kind, struct sql_value *value);

#endif
