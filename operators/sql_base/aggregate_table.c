/* SPDX-License-Identifier: Apache-2.0 */
#include "aggregate_table.h"

#include "record/sql_lexer.h"

#include <string.h>

/* The further names are those of PostgreSQL, DuckDB, SQLite, Flink and ksqlDB. */
static const struct aggregate_function functions[] = {
    {"count", "count", "x", AGGREGATE_GIVES_INTEGER, .optional_count = 1},
    {"count_distinct approx_count_distinct", "count(DISTINCT)", "x", AGGREGATE_GIVES_INTEGER},
    {"count_if", "count_if", "b", AGGREGATE_GIVES_INTEGER},
    {"sum", "sum", "n", AGGREGATE_GIVES_SUM},
    {"avg mean", "avg", "n", AGGREGATE_GIVES_DECIMAL},
    {"stddev stddev_samp stddev_sample", "stddev", "n", AGGREGATE_GIVES_DECIMAL},
    {"stddev_pop", "stddev_pop", "n", AGGREGATE_GIVES_DECIMAL},
    {"variance var_samp", "variance", "n", AGGREGATE_GIVES_DECIMAL},
    {"var_pop", "var_pop", "n", AGGREGATE_GIVES_DECIMAL},
    {"median", "median", "n", AGGREGATE_GIVES_DECIMAL, AGGREGATE_NEEDS_WINDOW},
    {"percentile percentile_cont quantile_cont", "percentile", "nf", AGGREGATE_GIVES_DECIMAL,
     AGGREGATE_NEEDS_WINDOW},
    {"bool_and every", "bool_and", "b", AGGREGATE_GIVES_BOOLEAN},
    {"bool_or", "bool_or", "b", AGGREGATE_GIVES_BOOLEAN},
    {"min", "min", "o", AGGREGATE_GIVES_ARGUMENT},
    {"max", "max", "o", AGGREGATE_GIVES_ARGUMENT},
    {"min_text", "min_text", "t", AGGREGATE_GIVES_ARGUMENT},
    {"max_text", "max_text", "t", AGGREGATE_GIVES_ARGUMENT},
    {"min_by arg_min", "min_by", "xo", AGGREGATE_GIVES_ARGUMENT},
    {"max_by arg_max", "max_by", "xo", AGGREGATE_GIVES_ARGUMENT},
    {"first any_value", "first", "x", AGGREGATE_GIVES_ARGUMENT, AGGREGATE_NEEDS_STREAM},
    {"last", "last", "x", AGGREGATE_GIVES_ARGUMENT, AGGREGATE_NEEDS_STREAM},
    {"earliest earliest_by_offset first_value", "earliest", "x", AGGREGATE_GIVES_ARGUMENT,
     AGGREGATE_NEEDS_STREAM},
    {"latest latest_by_offset last_value", "latest", "x", AGGREGATE_GIVES_ARGUMENT,
     AGGREGATE_NEEDS_STREAM},
    {"list collect_list", "list", "x", AGGREGATE_GIVES_LIST},
    {"array_agg json_agg jsonb_agg json_group_array", "list", "x", AGGREGATE_GIVES_LIST,
     AGGREGATE_KEEPS_NULL},
    {"string_agg group_concat listagg", "list", "ps", AGGREGATE_GIVES_TEXT, .optional_count = 1},
    {"set collect_set", "set", "x", AGGREGATE_GIVES_LIST},
    {"top topk", "top", "ncx", AGGREGATE_GIVES_LIST, AGGREGATE_NEEDS_STREAM, 1},
    {"row_number", "row_number", "ncx", AGGREGATE_GIVES_ROWS, AGGREGATE_NEEDS_STREAM, 1},
    {"rank", "rank", "ncx", AGGREGATE_GIVES_ROWS, AGGREGATE_NEEDS_WINDOW, 1},
};

static const struct {
    const char *plain, *keyword, *variant;
} variants[] = {
    {"count", "DISTINCT", "count(DISTINCT)"},
    {"sum", "DISTINCT", "sum(DISTINCT)"},
    {"avg", "DISTINCT", "avg(DISTINCT)"},
    {"min", "DISTINCT", "min"},
    {"max", "DISTINCT", "max"},
    {"list", "DISTINCT", "set"},
    {"set", "DISTINCT", "set"},
    {"list", "ORDER BY", "list(ORDER BY)"},
    {"set", "ORDER BY", "set(ORDER BY)"},
};

const struct aggregate_function *aggregate_table_find(const char *name)
{
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        if (leat_sql_is_among(name, functions[i].names)) {
            return &functions[i];
        }
    }
    return NULL;
}

const char *aggregate_table_variant(const char *implementation, const char *keyword)
{
    for (size_t i = 0; i < sizeof variants / sizeof *variants; i++) {
        if (strcmp(variants[i].plain, implementation) == 0 &&
            strcmp(variants[i].keyword, keyword) == 0) {
            return variants[i].variant;
        }
    }
    return NULL;
}
