/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the key of a table, and gives it another spelling or other names. */
#ifndef LEAT_SQL_JOB_TABLE_KEYS_H
#define LEAT_SQL_JOB_TABLE_KEYS_H

#include "relation.h"

/** Returns how a record's key gives a part of the table's key, which is all that a tombstone has.
 *  The field gets this name. */
struct key_field table_key_part(struct job *job, const struct relation *table, int index,
                                const char *name);
/** Returns the `by` that makes a key of these parts of a table's key. */
const char *table_key_of_parts(struct job *job, struct key_fields fields);
/** Returns the `by` that spells the table's key as key_sql does. */
const char *table_key_sql(struct job *job, const struct relation *table);
/** Gives the rows of a declared table the key that key_sql makes, so that each row has one spelling
 *  of it. The name of the node begins with `name`. Any other relation stays as it is. */
void table_key_respell(struct job *job, struct relation *table, const char *name, const char *at);
/** Returns a node with the rows of a view, in whose key each part has the name of its column. */
const char *table_key_rename(struct job *job, struct relation view, const char *at);

#endif
