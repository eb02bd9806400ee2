/* SPDX-License-Identifier: Apache-2.0 */
/* list(x) and set(x). The total's text has the items, with commas between. */
#ifndef LEAT_AGGREGATE_LISTS_H
#define LEAT_AGGREGATE_LISTS_H

#include "column.h"

leat_status list_add(const struct call *call, const struct total *later);
leat_status set_add(const struct call *call, const struct total *later);
char *list_write(const struct call *call, char *at);

#endif
