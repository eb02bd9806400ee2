/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a piece of the SQL that the compiler has generated for a node, for a message. */
#ifndef LEAT_TOPOLOGY_SQL_QUOTATION_H
#define LEAT_TOPOLOGY_SQL_QUOTATION_H

#include "base/wording.h"
#include "topology/config.h"

/** A column as generated SQL reads it, such as value.left.price::decimal(9,2). */
struct sql_column {
    struct leat_words name, type; /* The type is "" without a cast. */
    bool is_key;                  /* It is read from the record's key. */
};

/** Gives what the user has written for the piece. Its string constants stay as they are. */
struct leat_words sql_quotation_print(const struct config *config, const char *node,
                                      const char *sql);
/** Returns whether the piece is only the cast of a column that the user has declared. */
bool sql_quotation_is_declared(const struct config *config, const char *node, const char *sql,
                               struct sql_column *column);

#endif
