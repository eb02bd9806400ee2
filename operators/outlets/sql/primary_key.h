/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether the primary key of an `upsert` fits the key of the table that the sink gets.
 *
 * The changes of different keys come in any order. So if a primary key could pass from one key to
 * another, the tombstone of the first could delete the row of the second.
 *
 * A primary key with further columns cannot pass. But unless they are constants, a stored row that
 * differs only in them may be a former row of this sink, or belong to another writer. The sink
 * never guesses which: the record fails.
 */
#ifndef LEAT_OUTLETS_PRIMARY_KEY_H
#define LEAT_OUTLETS_PRIMARY_KEY_H

#include "outlets/sql/upsert.h"

/** Call it whenever the columns were read. It refuses a table whose primary key is missing or does
 *  not fit. */
leat_status primary_key_check(struct upsert_table *table, leat_context *ctx);

#endif
