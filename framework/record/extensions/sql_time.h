/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the timestamps of a source by an expression, which is its key `row.time`. The plugin
 * `sql_job` implements it. This is an extension, and no part of the ABI.
 */
#ifndef LEAT_RECORD_SQL_TIME_H
#define LEAT_RECORD_SQL_TIME_H

#include "leat/operator.h"

#define LEAT_SQL_TIME_ENTRY "leat_sql_time_open_1"

struct leat_sql_time_error {
    bool is_fatal; /* Memory is short, so the record is not at fault. */
    char text[300];
};

struct leat_sql_time {
    /** Returns false if the record gives no time. Several threads may call it at once. */
    bool (*compute)(struct leat_sql_time *time, const leat_record *record, int64_t *us,
                    struct leat_sql_time_error *error);
    void (*close)(struct leat_sql_time *time);
};

/** Returns NULL if the expression is refused. Its text must outlive the result. */
typedef struct leat_sql_time *leat_sql_time_open(const char *sql, int64_t pattern_steps,
                                                 struct leat_sql_time_error *error);

__attribute__((visibility("default"))) leat_sql_time_open leat_sql_time_open_1;

#endif
