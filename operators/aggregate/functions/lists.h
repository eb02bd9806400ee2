/* SPDX-License-Identifier: Apache-2.0 */
/* list, set and string_agg. The total's text has the items, with commas between. */
#ifndef LEAT_AGGREGATE_LISTS_H
#define LEAT_AGGREGATE_LISTS_H

#include "aggregate/column.h"

/** In a long list (windows/long_lists.h), one item stands for those of a chain of chunks. */
struct list_chain {
    uint64_t time, size, count; /* The chunks have so many bytes and items. */
    uint64_t kept;              /* So many of them belong to the list. */
};

/** Such an item begins with this byte, which JSON cannot have. */
enum { LIST_CHAIN_MARK = 1 };

/** Returns whether the item stands for a chain. */
bool list_read_chain(leat_bytes item, struct list_chain *chain);
void list_append_chain(leat_context *ctx, struct total *total, struct list_chain chain);
/** Appends items, with a comma before them unless they are the first. */
void list_append_items(leat_context *ctx, struct total *total, leat_bytes more);

leat_status list_add(const struct call *call, const struct total *later);
leat_status set_add(const struct call *call, const struct total *later);
char *list_write(const struct call *call, char *at);
/** Reads the second argument of string_agg, which may be NULL. Returns NULL or what is wrong. */
const char *list_parse_separator(struct column *column, char *rest);
/** The most bytes of the text that a column with a separator makes of a list. */
size_t list_joined_size(const struct column *column, leat_bytes list);
/** Where rows are taken out again, the list is made of the counted values. */
leat_status list_finish(const struct call *call, struct values *values);

/** Counts the items that `list_limit` leaves out, and warns once. LEAT_ERR_RECORD unless the file
 *  states that limit. */
leat_status list_cut(leat_context *ctx, struct column *column, size_t left_out);

#endif
