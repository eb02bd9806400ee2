/* SPDX-License-Identifier: Apache-2.0 */
/* The columns whose result is a JSON list: list, set and top. Their items are the total's text. */
#ifndef LEAT_AGGREGATE_LISTS_H
#define LEAT_AGGREGATE_LISTS_H

#include "columns.h"
#include "total.h"

/** Each adds the items of later records, and keeps no view of them. */
void list_add(leat_context *ctx, struct column *column, struct total *total, leat_bytes later);
void set_add(leat_context *ctx, struct column *column, struct total *total, leat_bytes later);
void top_add(leat_context *ctx, const struct column *column, struct total *total, leat_bytes later);

/** The item of top for one record, in scratch memory. `json` is what the result shows of it. */
leat_bytes top_item(leat_context *ctx, decimal number, int64_t time, leat_bytes json);
/** Writes the JSON texts of the items with commas between, which is less than `items.size`. */
char *top_write(char *at, leat_bytes items);

#endif
