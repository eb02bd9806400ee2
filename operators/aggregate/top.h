/* SPDX-License-Identifier: Apache-2.0 */
/* top(x, n, y). The total's text has the items, the largest first. */
#ifndef LEAT_AGGREGATE_TOP_H
#define LEAT_AGGREGATE_TOP_H

#include "column.h"

const char *top_parse(struct column *column, char *rest);
leat_status top_read(const struct call *call, const leat_json_field *field);
leat_status top_add(const struct call *call, const struct total *later);
char *top_write(const struct call *call, char *at);

#endif
