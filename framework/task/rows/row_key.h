/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the key of a record with the primary key of its row. The key is a JSON object with the
 * columns, or the bare value of a single column. A column that the value lacks is taken from it.
 *
 * Another key is only warned of. It may name the row as well, as order-7 does for the id 7, and a
 * tombstone has nothing else.
 */
#ifndef LEAT_TASK_ROW_KEY_H
#define LEAT_TASK_ROW_KEY_H

#include "task/rows/row_edits.h"
#include "topology/config.h"

struct row_key;

/** The arguments must outlive the result. */
struct row_key *row_key_create(const struct config_columns *columns, struct warnings *warnings,
                               const char *node, const struct config_source *source);
/** Takes NULL. */
void row_key_destroy(struct row_key *check);
/** `value` is a JSON object, and `picks` are the same in each call. */
void row_key_check(struct row_key *check, leat_bytes key, struct leat_picks *picks,
                   leat_bytes value, struct row_edits *edits);

#endif
