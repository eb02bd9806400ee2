/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The compiler of a job in SQL, which is the plugin `sql_job`. It takes the text of the file, and
 * gives a topology file. This is an extension, and no part of the ABI.
 */
#ifndef LEAT_RECORD_SQL_JOB_H
#define LEAT_RECORD_SQL_JOB_H

#include "record/extensions/functions.h"

#define LEAT_SQL_JOB_PLUGIN "sql_job"
#define LEAT_SQL_JOB_ENTRY "leat_sql_job_compile_1"

/** These stand around a column of the key, if the key may also be its bare value. */
#define LEAT_SQL_BARE_KEY_BEFORE                                                                   \
    "(CASE WHEN substr(record.key, 1, 1) = '{' AND json_valid(record.key) THEN "
#define LEAT_SQL_BARE_KEY_AFTER " ELSE record.key END)"

enum { LEAT_SQL_JOB_SIZE_LIMIT = 256 * 1024 };

/** Says which values of a dependency are still answered by state that was made with another one. */
enum leat_sql_comparison { LEAT_SQL_EQUAL, LEAT_SQL_AT_MOST, LEAT_SQL_MORE_BITS };

/** One thing that the state of a node depends on, such as the expression that feeds a column. */
struct leat_sql_dependency {
    uint32_t id;
    int64_t value;       /* It is not negative. */
    const char *subject; /* It begins a sentence for the user. */
    enum leat_sql_comparison comparison;
    bool is_read;         /* A stored column that no query reads makes nothing stale. */
    bool lasts;           /* The state that depends on it never expires. */
    bool chooses_rows;    /* With another value, an empty node might have had state. */
    bool may_be_appended; /* State from before it was there is not stale. */
    /* It says whether a part of a column is stored whole, and lies within an earlier dependency.
     * State without it is not stale if it has an outer part whole. */
    bool is_part;
    uint32_t outer_id;
};

/** A term of the ORDER BY of a final SELECT. */
struct leat_sql_order_term {
    int column; /* This is the index of a field in the result. */
    bool descending, nulls_first, is_time;
};

enum { LEAT_SQL_ORDER_LIMIT = 32 };

/** How `topology try` prints the rows of the SELECT that ends the file. */
struct leat_sql_final_select {
    const char *node;
    int shown_count; /* The later fields of a result only serve its order. */
    int term_count;
    struct leat_sql_order_term terms[LEAT_SQL_ORDER_LIMIT];
    int64_t offset, limit;
};

/** The host implements these calls. All texts last only for the call. An `offset` counts the bytes
 *  of the user's text before a place. */
struct leat_sql_job {
    const char *text; /* It ends with its only NUL. */
    const char *stem; /* This is the name of the file without its folder and ".sql". */
    /** Adds a folder of plugins. */
    void (*add_directory)(struct leat_sql_job *job, const char *directory);
    /** Adds the functions of a plugin to `functions`. Returns NULL, or why it could not. */
    const char *(*load_functions)(struct leat_sql_job *job, const char *use);
    struct leat_user_functions functions;
    /** Takes the first error of a statement. After an error no line follows. */
    void (*refuse)(struct leat_sql_job *job, size_t offset, const char *text);
    /** Takes the next line of the JSON, which has at most one key, and the place that it is from.
     *  `view` is NULL unless the line begins a node of that view. */
    void (*add_line)(struct leat_sql_job *job, size_t offset, const char *view, const char *line);
    /** Replaces a text by one with the values of its variables, which lasts until the compiler
     *  returns. Returns NULL, or why it could not. */
    const char *(*expand)(struct leat_sql_job *job, const char **text);
    /** Takes what the state of a node depends on. For the last node of a view, that state is the
     *  table that it has written. There is at least one item, and edits keep the id of the
     *  first. */
    void (*add_dependencies)(struct leat_sql_job *job, const char *node,
                             const struct leat_sql_dependency *items, size_t count);
    /** Takes what the user has written for a piece of a view's generated SQL, for messages. */
    void (*spell)(struct leat_sql_job *job, const char *view, const char *generated,
                  const char *written);
    /** Takes a note or a warning on the statement of that name. The host drops repeated ones. */
    void (*tell)(struct leat_sql_job *job, size_t offset, bool is_warning, const char *statement,
                 const char *text);
    /** Takes the SELECT that ends the file. If this is NULL, the compiler refuses one. */
    void (*show)(struct leat_sql_job *job, const struct leat_sql_final_select *select);
    /** Takes a construct that meant something else in 0.6.0, as leat_declare_changed_meaning
     *  does. */
    void (*tell_changed_meaning)(struct leat_sql_job *job, size_t offset, const char *text);
    /** Takes what 0.6.0 has generated in place of a piece of SQL. */
    void (*spell_former)(struct leat_sql_job *job, const char *generated, const char *former);
    /** Takes a TEXT column of a source that is cast to a number. */
    void (*tell_cast_text)(struct leat_sql_job *job, const char *source, const char *column);
};

typedef void leat_sql_job_compile(struct leat_sql_job *job);

/** This is the plugin's entry. */
__attribute__((visibility("default"))) leat_sql_job_compile leat_sql_job_compile_1;

#endif
