/* SPDX-License-Identifier: Apache-2.0 */
/*
 * percentile(x, fraction) and median(x): exact, and interpolated as SQL's percentile_cont. The
 * numbers are counted values, and the total has how many there are.
 */
#ifndef LEAT_AGGREGATE_PERCENTILE_H
#define LEAT_AGGREGATE_PERCENTILE_H

#include "aggregate/column.h"

const char *percentile_parse(struct column *column, char *rest);
const char *percentile_parse_median(struct column *column, char *rest);
leat_status percentile_add(const struct call *call, const struct total *later);
leat_status percentile_finish(const struct call *call, struct values *values);

#endif
