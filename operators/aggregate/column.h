/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Column: one item of the parameter `columns`, such as "sum(amount) AS total", and its function. A
 * *bare field* is a column without a function, such as "city".
 */
#ifndef LEAT_AGGREGATE_COLUMN_H
#define LEAT_AGGREGATE_COLUMN_H

#include "arguments.h"
#include "exact.h"
#include "record/extensions/wording.h"
#include "time_order.h"
#include "values.h"

/** The members of a total that the store keeps, in this order. */
enum { PART_NUMBER = 1, PART_COUNT = 2, PART_TIME = 4, PART_TEXT = 8 };

/** The traits of a function. */
enum {
    TAKES_ANY_NAME = 1 << 0, /* As in 0.1.0, the whole text in the brackets may name one field. */
    TAKES_STAR = 1 << 1,     /* With `*` or no argument it counts records. */
    TAKES_ONE = 1 << 2,      /* With the argument 1 it counts records. */
    ADDS_UP = 1 << 3,        /* A record that comes twice counts twice. */
    NEEDS_ORDER = 1 << 4,    /* Its result depends on the order of the records. */
    BY_TIME = 1 << 5,        /* It needs the records' timestamps. */
    BY_ARRIVAL = 1 << 6,     /* It needs an order of arrival, which panes and sessions lose. */
    RETRACTS = 1 << 7,       /* A row can be taken out of its total again. */
    LISTS = 1 << 8,          /* Its total has up to `limit` items. */
    DISTINCT = 1 << 9,       /* Equal values count once. */
    UPPER = 1 << 10,         /* Of two values it keeps the larger or later one. */
    IN_ENTRIES = 1 << 11,    /* It always needs counted values (entries.h), not only to retract. */
    AT_CLOSE = 1 << 12,      /* It reads all values, which is too slow to do for each record. */
    RANKS = 1 << 13,         /* It gives one result for each item (ranks.h). */
    TIES = 1 << 14,          /* Equal numbers share a rank. */
    REMEMBERS = 1 << 15,     /* A value counts once, but still after an update of its row. */
    POPULATION = 1 << 16,    /* Its deviation is that of a population, and not of a sample. */
    LARGEST_BY = 1 << 17,    /* It keeps the record whose second argument is the largest. */
    MAY_BE_EXACT = 1 << 18,  /* It can keep the digits beyond `places` (exact.h). */
    MAY_OVERFLOW = 1 << 19,  /* It keeps a sum of the records' numbers. */
    OF_USER = 1 << 20        /* It is a plugin's (functions/user.h), so any step may fail. */
};

/** What a function works on. */
struct call {
    leat_context *ctx;
    struct column *column;
    struct total *total;
};

/** A row of the table in functions.c. */
struct function {
    const char *name; /* It is part of the hash of a stored value. */
    unsigned parts, traits;
    /** Completes the total of one record, which has the count 1 and the record's time. It may
     *  keep a view of the field. NULL: that total is complete. */
    leat_status (*read)(const struct call *call, const leat_json_field *field);
    /** Adds the total of later records, and keeps no view of it. */
    leat_status (*add)(const struct call *call, const struct total *later);
    /** Writes JSON of at most EXACT_SIZE bytes more than the total's text, or than what
     *  list_joined_size gives, and returns its end. A total without a value writes nothing, and is
     *  shown as null. */
    char *(*write)(const struct call *call, char *at);
    /** The counted value for the total of one record, which has a value. NULL if the function has
     *  no use for counted values. */
    leat_bytes (*entry)(const struct call *call);
    /** Completes the total from its counted values, of which there is at least one. */
    leat_status (*finish)(const struct call *call, struct values *values);
    /** Adds a row's text to its group, or takes it out. NULL: counts and sums are all it has. */
    leat_status (*change)(const struct call *call, leat_bytes text, bool adds);
    /** Reads the arguments after the first, and returns NULL or what is wrong. `rest` may be
     *  NULL. A function without `parse` takes one argument. */
    const char *(*parse)(struct column *column, char *rest);
};

enum column_source {
    COLUMN_OF_ARGUMENT,
    COLUMN_OF_RECORD, /* count(), count(*), count(1) and sum(1) */
    COLUMN_OF_VALUE,  /* the whole value, for `"function": "sum"` */
    COLUMN_OF_USER    /* the arguments of a plugin's function */
};

/** The text of an argument, or NULL, and its index in the arguments. */
struct column_argument {
    const char *text;
    size_t index;
    bool is_copied; /* The column gives it back as it is. */
};

enum { COLUMN_TERM_LIMIT = 4 };

/** A term of ORDER BY. */
struct column_term {
    struct column_argument argument;
    bool descending, nulls_first, is_field;
    struct time_order times;
    size_t last_shape; /* ordered.c notes here how the last number was written. */
};

/*
 * Releases have read `distinct x` in `sum(distinct x)` as the name of a field. So such a column has
 * a *fallback*: a hidden column just before it, which reads the keywords as SQL does. The fallback
 * takes the records that lack the field, and a result shows it if the column itself has no value.
 * It is no part of the hash, and is stored only with a value, so the state of those releases stays
 * valid.
 */
struct column {
    char *text; /* It owns the name and the texts of the arguments. */
    const struct function *function;
    unsigned parts;
    uint32_t number; /* Identifies the column in the keys of `entries`. */
    uint64_t bit;    /* Identifies the column in a mask (shared_entries.h), or is 0. */
    enum column_source source;
    char *call;         /* This is the text without AS, by which a formula finds the column. */
    const char *name;   /* A hidden column has the name of its formula. */
    const char *member; /* This is its name in the JSON of a result. */
    size_t member_size;
    struct arguments *arguments; /* All columns share them. */
    struct column_argument argument, filter;
    struct column_argument shown; /* y of top(x, n, y) */
    struct column_argument time;  /* This is the parameter `time`, if the column goes by time. */
    int64_t constant;             /* n of top(x, n), or the fraction of a percentile */
    size_t limit;                 /* the most items of its total */
    struct column_term terms[COLUMN_TERM_LIMIT];
    size_t term_count;
    char *separator; /* The separator of string_agg, with JSON's escapes, or NULL. */
    struct numbers numbers;
    struct time_order times;       /* This is for min and max. */
    struct list_cache *list_cache; /* It may be NULL. */
    struct user_column *user;      /* It is NULL unless the function is a plugin's. */
    /* A release accepted the column, and read its argument as the name of a field. */
    bool released;
    bool hidden;         /* It is a call in a formula (formulas.h), and results do not show it. */
    bool repeats_number; /* It reads the same number as the column before it. */
    bool is_fallback, has_fallback;
    bool of_row;         /* Its argument is a row, as in count(DISTINCT (a, b)). */
    bool keeps_null;     /* An argument that is absent or null counts, as null. */
    bool had_text;       /* min or max has had a text among its counted values in this task. */
    bool in_entries;     /* The column has counted values (entries.h). */
    bool is_field;       /* The column is a bare field. */
    bool names_group;    /* It is a bare field that is equal in all records of a group. */
    bool found_conflict; /* It has warned of a choice between two values. */
    bool may_cut;        /* The file states `list_limit`. */
    bool warned_of_cut;
    bool has_refused; /* It has failed a record for what its group holds, and has said why. */
};

/** Whether the row of a table can be taken out of the column again. */
static inline bool column_fits_table(const struct column *column)
{
    const struct function *function = column->function;
    return column->is_field ? column->names_group
                            : (function->traits & RETRACTS) != 0 ||
                                  (function->entry != NULL && (function->traits & AT_CLOSE) == 0);
}

static inline bool column_has_call(const struct column *column, leat_bytes call)
{
    return strlen(column->call) == call.size && memcmp(column->call, call.data, call.size) == 0;
}

static inline bool column_is_upper(const struct column *column)
{
    return (column->function->traits & UPPER) != 0;
}

/** The JSON text of a field, with the quotes of a string. */
static inline leat_bytes column_json(const leat_json_field *field)
{
    size_t quote = field->kind == LEAT_JSON_STRING;
    return (leat_bytes){(const char *)field->text.data - quote, field->text.size + 2 * quote};
}

/** The text of a field for a function of numbers, which takes a boolean as 1 or 0. */
static inline leat_bytes column_number_text(leat_context *ctx, const leat_json_field *field)
{
    return field->kind == LEAT_JSON_TRUE    ? (leat_bytes){"1", 1}
           : field->kind == LEAT_JSON_FALSE ? (leat_bytes){"0", 1}
                                            : leat_json_bytes(ctx, field);
}

/** The `read` of a function of numbers. */
static inline leat_status column_read_number(const struct call *call, const leat_json_field *field)
{
    call->total->set = true;
    return numbers_read(&call->column->numbers, call->ctx, column_number_text(call->ctx, field),
                        &call->total->number);
}

/** The `write` of a function of numbers. */
static inline char *column_write_number(const struct call *call, char *at)
{
    const struct total *total = call->total;
    return total->set ? at + decimal_write(total->number, call->column->numbers.places, at) : at;
}

/** The `add` of a sum. */
static inline leat_status column_add_sum(const struct call *call, const struct total *later)
{
    call->total->count += later->count;
    call->total->set = call->total->set || later->set;
    return numbers_add(&call->column->numbers, call->ctx, &call->total->number, later->number);
}

/** Gives the column's name in quotes, or the call that the user has written in a view. */
static inline struct leat_words column_words(leat_context *ctx, const struct column *column)
{
    char quoted[208];
    (void)snprintf(quoted, sizeof quoted, "\"%.200s\"", column->name);
    return leat_is_view(ctx) ? leat_spell(ctx, quoted, "") : leat_spell(ctx, column->name, "\"");
}

#endif
