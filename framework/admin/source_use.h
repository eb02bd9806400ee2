/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Source use: what a job makes of a source's records, which decides what a reset does to them.
 *
 *   table   A node stores the records as rows. That is a lookup input, which may also get rows that
 *           the job computes from the source. Or it is another table input, such as one of
 *           join_tables, that the records reach through nodes without state.
 *   stream  The records also give results on a way that passes no table.
 */
#ifndef LEAT_ADMIN_SOURCE_USE_H
#define LEAT_ADMIN_SOURCE_USE_H

#include "task/program.h"

struct source_use {
    bool only_tables;   /* It feeds a table, and is not a stream. */
    bool only_lookups;  /* Its records are only rows of lookup tables, so they may be read again. */
    bool needs_history; /* A table keeps its earlier rows too. */
    bool changes_key;   /* A node that they pass may give the records another key. */
    const char *table_node; /* The first node that has the records themselves as rows, or NULL. */
    const char *state_node; /* The first node that keeps other state of them, or NULL. */
    bool passes_rows;       /* A node takes the records as rows of a table, and stores none. */
};

/** `source` is a node of the graph. The names live as long as the program. */
struct source_use source_use_find(const struct program *program, uint32_t source);

#endif
