/* SPDX-License-Identifier: Apache-2.0 */
/* A star beside other fields: it spreads the fields of an object into the new value. */
#ifndef LEAT_SQL_SPREAD_H
#define LEAT_SQL_SPREAD_H

#include "values/context.h"

/** Adds a comma and the fields of a compact object, if it has any. */
void spread_add(struct json_text *json, leat_bytes object);
/** Gives each name of a compact object once: in its first place, with its last value. Returns false
 *  after an error. */
bool spread_merge(struct sql_context *context, leat_bytes *object);

#endif
