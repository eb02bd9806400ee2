/* SPDX-License-Identifier: Apache-2.0 */
/*
 * top(x, n, y), row_number(x, n, y) and rank(x, n, y). The total's text has the items, the largest
 * x first. The count of a rank's total has the ties of its last item that `list_limit` left out.
 */
#ifndef LEAT_AGGREGATE_TOP_H
#define LEAT_AGGREGATE_TOP_H

#include "aggregate/column.h"

const char *top_parse(struct column *column, char *rest);
leat_status top_read(const struct call *call, const leat_json_field *field);
leat_status top_add(const struct call *call, const struct total *later);
char *top_write(const struct call *call, char *at);

struct top_item {
    leat_bytes stored; /* Null after the last item. */
    leat_bytes json;   /* The text of y. */
    leat_bytes digits; /* Those of x (aggregate/exact.h). */
};

/** Cuts the first item off. */
struct top_item top_take(leat_bytes *items);
/** Whether the two items share a rank in this column. `before` may be null. */
bool top_is_tie(const struct column *column, struct top_item before, struct top_item item);

#endif
