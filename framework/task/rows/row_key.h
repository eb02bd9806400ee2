/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the key of a record with the primary key of its row. The key is a JSON object with the
 * columns, or the bare value of a single column. A column that the value lacks is taken from it.
 *
 * A bare key that is a JSON string stands for its text.
 *
 * Another key fails its record if a node stores the table, and is otherwise warned of. A key such
 * as order-7 names the row of the id 7 as well, so it fails only before a join.
 */
#ifndef LEAT_TASK_ROW_KEY_H
#define LEAT_TASK_ROW_KEY_H

#include "task/rows/row_edits.h"
#include "topology/graph.h"

struct row_key;

/** The arguments must outlive the result. */
struct row_key *row_key_create(const struct config_columns *columns, struct warnings *warnings,
                               const char *node, const struct config_source *source,
                               enum graph_rows_use use);
/** Takes NULL. */
void row_key_destroy(struct row_key *check);
/** `value` is a JSON object, and `picks` are the same in each call. Returns NULL, or why
 *  the record fails. */
const char *row_key_check(struct row_key *check, leat_bytes key, struct leat_picks *picks,
                          leat_bytes value, struct row_edits *edits);

#endif
