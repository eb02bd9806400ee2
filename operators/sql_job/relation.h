/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Relation: the rows that one output of a node gives, and how SQL in the next node reads them.
 *
 * A column is not copied from node to node. A join or a rank nests its input row in its result, so
 * only the column's path grows.
 */
#ifndef LEAT_SQL_JOB_RELATION_H
#define LEAT_SQL_JOB_RELATION_H

#include "syntax.h"

#define TIMESTAMP_PATH "record.timestamp"

/** How a record relates to the window whose bounds it has. */
enum window_stage {
    STAGE_CLOSED,   /* It is a result, and the window ends 1 ms after its timestamp. */
    STAGE_ASSIGNED, /* Its timestamp lies within the window. It comes once for each such window. */
    STAGE_PENDING   /* It comes once, and the next node computes its windows. */
};

enum side { SIDE_LEFT = 1, SIDE_RIGHT = 2 };

/** What a column says about its record. A column that is selected unchanged keeps it. */
struct meaning {
    bool is_time;     /* It equals the record's timestamp. */
    enum bound bound; /* It is this bound of a window, and the next two are set. */
    const struct window_call *window;
    enum window_stage stage;
    bool is_session_time; /* It is `window_time` of a session, one gap after the timestamp. */
    int key_part;         /* It is this part of the table's key, from 1 on; or 0. */
    bool is_rank;         /* It is the rank that ends the table's key. */
    int partition_part;   /* It is this part of the partition of a ranking, or 0. */
    /* It was a time column before a join, and lies up to `lag_ms` before the record's timestamp. */
    bool lags;
    int64_t lag_ms;
    bool is_proctime; /* It is declared AS PROCTIME(), so AS OF it finds the current row. */
    /* It is this part of the key of the table that was ranked, which has so many parts. */
    int ranked_key_part, ranked_key_size;
};

/** What becomes of the fields of a value. It belongs to row_fields.c. */
struct row_use {
    struct names used, trimmed;
    bool is_joined;
    bool is_dropped, knows_if_dropped;
    bool has_upstream; /* `trimmed` includes what is trimmed upstream. */
};

/** What a value is computed from (lineage.h). */
struct lineage {
    uint32_t hash;
    bool is_read; /* A condition, a node with state or an output needs the value. */
    LIST(struct lineage *) inputs;
    bool is_copy;     /* The value is that of an input, unchanged. */
    bool is_optional; /* A node drops the value unless something uses it (narrow.h). */
    bool is_carried;  /* UNNEST repeats the value, or its original, for each item. */
    struct row_use row;
    bool has_no_zone;           /* The value is a declared column that no zone has moved. */
    struct entry *source;       /* The value is the time column of this source, or this is NULL. */
    bool is_truncated;          /* precision.c has found a node that ignores its microseconds. */
    const char *table, *column; /* The value is this declared column, or they are NULL. */
    bool is_cast;               /* The job casts the value to a number. */
};

struct column {
    const char *name, *table;
    const struct type *type;
    /* Its SQL is these three texts. A bound of a window that is not computed yet has no path. */
    const char *before, *path, *after;
    struct meaning meaning;
    bool is_hidden;       /* A star leaves it out, and only `table.name` finds it. */
    enum side side;       /* This is the input of the last join that it is from. */
    bool is_time_of_side; /* It was the time column of that input. */
    int position;         /* It is from the item of FROM with this index. */
    /* It is the result of this group, call, subquery, or part of ORDER BY or QUALIFY. */
    const struct node *node;
    const char *if_empty;    /* In a total, this SQL is its value over no rows. */
    const char *grouped_sql; /* It is the result of the group or bound with this SQL. */
    struct lineage *lineage; /* See lineage.h. */
    const struct declared_column *declaration; /* The columns of a source or operator have it. */
    const char *derivation;  /* This SQL gives one of them that is not a field of the records. */
    const char *zone;        /* Its texts are in this zone. It is NULL for UTC. */
    bool may_be_unconverted; /* Its SQL may get such a text as the producer wrote it (zones.h). */
};

/** A part of the key of a table. */
struct key_part {
    const char *name;
    const struct type *type;
    /* If `top_n` keeps one row, this field with the rank 1 follows until the key is normalised. */
    const char *rank_name;
    const char *zone; /* The producer writes this time in the zone. It is NULL for UTC. */
};

struct columns {
    struct column *items;
    int count;
};

/** A node that updates a row for each record, and the disorder of those records. */
struct updating_node {
    struct entry *node; /* It is NULL for a union. */
    int64_t disorder_ms;
    const struct updating_node *inputs[2]; /* The nodes that update its input tables, or NULL. */
};

/** Which rows a relation has (lineage.h). */
struct row_lineage {
    uint32_t hash;
    const char *conditions; /* The conditions that the rows have passed, for messages, or NULL. */
};

struct relation {
    const char *from;   /* The name of the node that gives the rows. */
    const char *filter; /* The next node must apply this condition. It may be NULL. */
    struct columns columns;
    struct row_lineage rows;
    bool is_table;
    bool has_one_row; /* The table has no other key than `all`. */
    bool is_total;    /* A missing row stands for one of no rows, so each column has `if_empty`. */
    int64_t disorder_ms;
    bool states_limit;         /* A WATERMARK upstream has an interval, which may be 0. */
    int64_t delay_ms;          /* Nodes upstream give a record up to so long after its timestamp. */
    bool is_held;              /* Nodes upstream hold records back until later input comes. */
    LIST(struct key_part) key; /* It is empty if no columns name the rows of a table. */
    bool has_normalised_key;   /* The compiler made the key, so it is in the form of key_sql. */
    /* The table is a ranking up to this rank, or it is 0. An empty `key` is PARTITION#RANK. */
    int64_t rank_limit;
    struct names partition;              /* These are the parts of that PARTITION. */
    LIST(uint32_t) partition_hashes;     /* Each part of a ranking's partition has this lineage. */
    const struct updating_node *updater; /* The nearest such node upstream of a table, or NULL. */
    /* The records come from a source or an operator, so they may have more than these columns. */
    bool has_other_fields;
    struct columns declared;
    struct entry *time_node; /* This is the node, if all it does is to set their timestamps. */
    const char *late_node;   /* This is the last node of the view that has the output `late`. */
};

/** A source, view or operator. */
struct definition {
    const struct job_statement *statement;
    bool is_compiled, has_failed;
    bool is_queried; /* A FROM reads it. */
    bool is_derived; /* Its relation has passed the node of declared_columns_derive. */
    struct relation relation;
    const char *output;   /* Sinks and operators read this node. It is NULL until one does. */
    bool has_renamed_key; /* A node before that output has normalised the key. */
};

/** A window of GROUP BY, or a join of equal times. */
struct timed_node {
    struct entry *node;
    int64_t disorder_ms; /* For a window, the disorder of its input. */
    bool states_limit;   /* This is that of its input too. */
    bool is_join;
    bool is_visited; /* window_joins.c has come to it from a join downstream. */
};

/** The columns of a query, while a subquery in one of its expressions is compiled. */
struct enclosing {
    struct columns columns;
    const struct enclosing *outer;
};

struct job {
    struct tree *tree;
    struct entry root;
    LIST(struct definition) definitions;
    const char *view;       /* This is the view that is being compiled, or NULL. */
    struct names generated; /* These are the operators that the compiler has made. */
    LIST(struct timed_node) timed_nodes;
    LIST(struct dependent) dependents;   /* These belong to dependencies.c. */
    LIST(struct row_writer) row_writers; /* These belong to row_fields.c. */
    LIST(struct narrower) narrowers;     /* These belong to narrow.c, */
    LIST(struct mergeable) mergeables;   /* and so do these. */
    LIST(struct carrier) carriers;       /* These belong to unnest.c. */
    const struct enclosing *enclosing;   /* It is NULL outside a subquery. */
    const struct leat_user_functions *functions;
    struct dry_run *dry_run;    /* It is NULL until an expression needs it. */
    const char *zone;           /* This is the job's `time_zone`, or NULL. */
    const char *mentioned_zone; /* A job without one names this zone elsewhere. It may be NULL. */
    bool is_local, changes_clocks; /* Its zone is not UTC, and has daylight saving time. */
    uint8_t *spelled_sizes;        /* Private to spellings.c. */
    struct leat_sql_job *host;
    const char *emit;      /* This is the value of SET emit, or NULL. */
    bool partitions_joins; /* The job has SET joins = 'partitioned'. */
    bool has_dead_letters;
    bool reads_port_of_view; /* A sink or an operator reads an output such as VIEW.late. */
    bool prints_former;      /* Expressions are printed without the rewrites of dialect.c. */
    bool is_standard;        /* The file states SET dialect = 'standard'. */
    bool follows_error;      /* The refusal comes from an earlier one, so it is not reported. */
};

static inline bool job_has_zones(const struct job *job)
{
    return job->zone != NULL || job->mentioned_zone != NULL;
}

static inline int64_t larger(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

/** Finds a compiled source, view or operator, or refuses the name. */
struct definition *job_find(struct job *job, const char *name, const char *at);
/** Adds a node to a section of the file, such as "sinks". */
struct entry *job_add_entry(struct job *job, const char *section, const char *name, const char *at);
/** Refuses a name that no node can have. */
void job_check_name(struct job *job, const char *name, const char *at);
/** Returns the name, or one like it, that no node or statement has. */
const char *job_free_name(struct job *job, const char *name);
/** Adds an operator with state. Its name is refused if it is taken, since state is found by it. */
struct entry *job_add_stateful(struct job *job, const char *name, const char *use, const char *at);

/** Makes the relation an input of the node, and gives the node its filter. `port` is NULL for the
 *  only input. */
void relation_feed(struct job *job, const struct relation *relation, struct entry *node,
                   const char *port);
/** Adds an `sql` node of that name, and makes it the relation's node. `more_tables` follows
 *  `record` in FROM. The columns are left to the caller. */
struct entry *relation_select(struct job *job, struct relation *relation, const char *name,
                              const char *columns, const char *more_tables, const char *at);
/** Sets the statement of such a node again. `filter` may be NULL. */
void node_set_select(struct job *job, struct entry *node, const char *columns,
                     const char *more_tables, const char *filter);
/** Lets the node that reads the relation wait until it has the records in order of time. */
void relation_sort(struct job *job, struct relation *relation, struct entry *node);
/** Sets `order`, or the parameter `grace` or `history`. Unless a WATERMARK states a limit, a record
 *  that is later than this duration fails. */
void relation_set_limit(struct job *job, struct entry *node, const char *key, int64_t ms,
                        bool is_stated);
void relation_add_filter(struct job *job, struct relation *relation, const char *condition);
/** Returns a copy of the columns, for a value in which the row is the field of that name. */
struct columns columns_nested(struct job *job, struct columns columns, const char *field);
struct columns columns_copy(struct job *job, struct columns columns);

/** Returns a column that is the field of that name in `root`, which is "value" or "key". */
struct column column_of_field(struct job *job, const char *root, const char *name,
                              const struct type *type);
/** Whether it reads the record's timestamp, which a join or a rank does not store. */
bool column_is_timestamp(const struct column *column);
/** Returns the path of a column that is a field of the value, within that value. */
const char *column_field(const struct column *column);
const char *column_sql(struct job *job, const struct column *column);
/** Returns one step of a path, with its dot. */
const char *path_step(struct job *job, const char *name);
/** Returns SQL for writing a value. A DOUBLE keeps its last digits, which tell keys apart. */
const char *exact_sql(struct job *job, const char *sql, const struct type *type);
/** Returns `sql AS name` for a result of an `sql` node. */
const char *result_sql(struct job *job, const char *sql, const char *name);

/** Adds a result to the list for an `sql` node, and lets the column read that field. */
void column_compute(struct job *job, struct column *column, struct text *results, const char *sql,
                    const char *field);

/** Notes that a node updates the rows of the relation. */
void relation_set_updater(struct job *job, struct relation *relation, struct updating_node updater);

#endif
