/* SPDX-License-Identifier: Apache-2.0 */
/* Fields for which the target of a sink has no column. */
#ifndef LEAT_OUTLETS_IGNORED_H
#define LEAT_OUTLETS_IGNORED_H

#include "leat/json.h"

/** Fails the record, unless the field is null or the sink's `ignore` covers it. */
leat_status ignored_check(leat_context *ctx, const char *target, leat_bytes name,
                          const leat_json_field *value);

#endif
