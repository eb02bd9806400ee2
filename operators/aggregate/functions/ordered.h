/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists with ORDER BY, and max_by and min_by, which keep only the first item of such a list.
 *
 * An item is its order and then its JSON text, each after its size in 4 bytes. The total's text has
 * the items sorted by their order and then by their JSON text, so it does not depend on the order
 * of the records.
 *
 * A long list has further items in the store (windows/long_lists.h). Its text then begins with a
 * *head*, which is laid out as an item with an empty order.
 */
#ifndef LEAT_AGGREGATE_ORDERED_H
#define LEAT_AGGREGATE_ORDERED_H

#include "aggregate/column.h"

/** The parts of a total's text. */
struct ordered_list {
    leat_bytes items;
    leat_bytes chains; /* This says where the stored items are. It is empty without a head. */
    /* With a head, this is the number of items in the result. For a set it is a lower bound. */
    uint64_t kept;
};

struct ordered_list ordered_split(leat_bytes text);
/** Gives the total a text in new memory. */
void ordered_join(const struct call *call, struct ordered_list list);
/** Takes items from the front until they have `size` bytes, and returns their number. */
size_t ordered_skip(leat_bytes *items, size_t size);
/** Sets the total to the list of these items, which are in any order. */
leat_status ordered_sort(const struct call *call, leat_bytes items, uint64_t kept);

/** Reads the terms after ORDER BY, and returns NULL or what is wrong. */
const char *ordered_parse_terms(struct column *column, char *terms);
/** The `parse` of max_by and min_by. */
const char *ordered_parse_extreme(struct column *column, char *rest);

leat_status ordered_read(const struct call *call, const leat_json_field *field);
leat_status ordered_add(const struct call *call, const struct total *later);
char *ordered_write(const struct call *call, char *at);
leat_bytes ordered_entry(const struct call *call);
leat_status ordered_finish(const struct call *call, struct values *values);

#endif
