/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A row of the table of functions, and what its implementation works with. Operators and casts are
 * rows too.
 *
 * A *mismatch* is a value that an operation does not take, and that does not convert. It fails the
 * record.
 */
#ifndef LEAT_SQL_CALL_H
#define LEAT_SQL_CALL_H

#include "record/extensions/wording.h"
#include "sql_base/values/convert.h"

struct sql_call;

enum function_trait {
    FUNCTION_TAKES_NULL = 1,       /* Without this trait, a NULL argument gives NULL at once. */
    FUNCTION_READS_RECORD = 2,     /* It reads a header or the present time. */
    FUNCTION_SQLITE_DATE = 4,      /* It is one of SQLite's date functions, which may read 'now'. */
    FUNCTION_AGGREGATE = 8,        /* It is an aggregate or window function of SQLite. */
    FUNCTION_APPLIES_PATH = 16,    /* SQLite looks for names in the JSON of its first argument. */
    FUNCTION_KEEPS_FRACTION = 32,  /* A division of its result keeps the fraction. */
    FUNCTION_UNIT_FIRST = 64,      /* Its first argument may be a unit without quotes. */
    FUNCTION_COMPARES = 128,       /* A collation of an argument applies. */
    FUNCTION_TAKES_INTERVAL = 256, /* A difference of two dates is an interval as its argument. */
    FUNCTION_NO_BOOLEAN = 512      /* A boolean is a mismatch where it takes a text. */
};

/**
 * `arguments` has a letter for each argument. Those after "?" are optional, and those after "*"
 * repeat any number of times, in their order.
 *
 *   n  a number. A boolean and a numeric text convert.
 *   i  an INTEGER. Any other whole number, a boolean and the text of a whole number convert.
 *   b  a boolean. A number and a text that is a number, true or false convert.
 *   t  a text. A number, a boolean, a time, an interval and JSON convert.
 *   s  the same, or bytes.
 *   d  a time. An ISO 8601 text and a number of epoch ms convert.
 *   v  an interval. Its text converts.
 *   j  JSON. A text that is JSON converts, and so do a number and a boolean.
 *   a  a JSON array. Its text converts.
 *   e  any value, which SQLite writes into JSON.
 *   x  any value.
 */
struct sql_function {
    const char *names; /* They are separated by blanks. Rows of one name differ in their counts. */
    const char *arguments;
    unsigned result; /* This is a set of kinds. 0 stands for the kinds of the arguments. */
    unsigned traits;
    /* Sets the result, which is NULL before. Returns false after an error. Without this function,
       SQLite computes the result within the statement, and Leat only checks the arguments. */
    bool (*compute)(struct sql_call *call);
    /* These make the reference page, which leaves out a row without `usage`. `gives` is the result
       of the example as JSON. */
    const char *usage, *summary, *example, *gives;
    /* In init, finds errors in the constant arguments; all others are NULL. It is optional. */
    bool (*check)(struct sql_call *call);
};

#define LONG_DECIMAL_PROBLEM "would keep only 15 digits here; round it, or write x::text"
#define BOOLEAN_PROBLEM "is not a text; write x::text for true and false, or x::int for 1 and 0"
#define LONG_ID_PROBLEM                                                                            \
    "does not fit 64 bits, and would lose digits here; write x::text for an id, x::decimal for "   \
    "all digits, or x::double for the first 15"

enum { SQL_PLACES_LIMIT = 30 };

/** How many digits a number has after the point once it becomes a text. */
struct sql_places {
    bool is_fixed; /* It gets at least `count`, as a DECIMAL does. */
    int count;
};

/** What is known of the numbers that an operation takes as times. */
enum sql_unit {
    UNIT_UNKNOWN,
    UNIT_EPOCH_MS, /* They come from `timestamp` or the like, so even a small one is a time. */
    UNIT_LENGTH    /* They are the difference of two such numbers. */
};

/** One place in a statement at which an operation stands. */
struct sql_site {
    const char *label;
    leat_bytes text; /* This is the SQL as the user wrote it. */
    const struct sql_function *function;
    const char *name;    /* The function was called by this name, in lower case. */
    bool gives_interval; /* It subtracts, and an interval is expected of it even for two dates. */
    enum sql_unit unit;
    const leat_zone *zone; /* It is computed in this zone, or NULL (zones.h). */
    /* Unless this is NULL, a source has another zone than the job, and only the texts in this arena
       may lack an offset. */
    const struct sql_arena *constants;
    bool takes_local; /* The SQL names the zone of its time, so any text may. */
    bool writes_utc;  /* Its result is a part of a key. */
    bool carries;     /* Its result, and the arguments that it chooses from, may be numerals. */
    unsigned compare_options; /* These are for sql_compare on the first two arguments. */
    sqlite3_stmt *in_sqlite;
    void *cache; /* A function may keep a compiled pattern or a time zone here. */
    void (*free_cache)(void *cache);
};

struct sql_call {
    struct sql_context *context;
    struct sql_site *site;
    int count;
    struct sql_value *arguments;   /* They have been converted, and the function may change them. */
    const struct sql_value *given; /* These are the same before their conversion. */
    struct sql_value *result;
    leat_bytes written; /* A cast to DECIMAL gets the text of its REAL, if that is known. */
};

/** Returns whether the call gives a numeral as it is written (values/carried.h). */
static inline bool sql_call_keeps_digits(const struct sql_call *call)
{
    return call->site->carries || call->context->wants_digits;
}

struct sql_quotation {
    char text[132];
};

/** Returns the beginning of some SQL on one line, for a message. */
struct sql_quotation sql_quote(leat_bytes sql);
/** Does the same with SQL of a node that is running. A view shows what the user has written. */
struct sql_quotation sql_quote_written(leat_context *ctx, leat_bytes sql);
/** Gives "LABEL: ", or nothing in a view, where the user has not written that key. */
struct leat_words sql_label(leat_context *ctx, const char *label);
/** Fails the record with the site's SQL and this message. Returns false. */
LEAT_FORMAT(2, 3) bool sql_call_fail(struct sql_call *call, const char *format, ...);
/** Fails the record with "in SQL, VALUE PROBLEM", and returns false. `problem` names the fix too,
 *  as in "is an array; write cardinality(x)". */
bool sql_call_mismatch(struct sql_call *call, const struct sql_value *value, const char *problem);
/** Has SQLite compute the result of these `call->count` values, in about 1,200 instructions. `form`
 *  is an expression such as "?1 LIKE ?2", or NULL for the function of the site's name. A site
 *  passes the same form each time. */
bool sql_call_sqlite(struct sql_call *call, const char *form, const struct sql_value *values);
void sql_site_finish(struct sql_site *site);

#endif
