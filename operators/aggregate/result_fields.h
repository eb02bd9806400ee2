/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of the node's results, for the plan and for `having` and `select`. */
#ifndef LEAT_AGGREGATE_RESULT_FIELDS_H
#define LEAT_AGGREGATE_RESULT_FIELDS_H

#include "sql_base/group.h"

/** Reads them from the parameters, and leaves out a column that has an error. Returns NULL if
 *  memory is short. Free the group. */
struct group *result_fields_read(leat_context *ctx);
/** Declares them to the plan (record/extensions/fields.h). */
void result_fields_declare(leat_context *ctx);

#endif
