/* SPDX-License-Identifier: Apache-2.0 */
/* Table: the first records of a node as aligned columns, for people. */
#ifndef LEAT_CLI_TRY_TABLE_H
#define LEAT_CLI_TRY_TABLE_H

#include "cli/topics/record_format.h"

struct table;

struct table *table_create(void);
void table_destroy(struct table *table);
/** `topic` may be NULL. */
void table_add(struct table *table, const struct record_input *record, const char *topic);
/** Appends a title with the count, the rows, and how many more there are. */
void table_print(const struct table *table, const char *node, struct buffer *out);

#endif
