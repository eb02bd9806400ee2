/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The advice for a value that does not fit the declared type of its column, in a job in SQL. Such a
 * value is often right, and only in a *wire form* of its writer: Debezium sends a DECIMAL in base64
 * and a time as a count, and Java sends a key as bytes. A cast would make NULL of all such values.
 */
#ifndef LEAT_TOPOLOGY_WIRE_FORMS_H
#define LEAT_TOPOLOGY_WIRE_FORMS_H

#include "base/wording.h"
#include "topology/graph.h"

/** It ends the advice on a value that does not fit the declaration of its source. */
#define WIRE_FORMS_SEE_DECLARE "; topology declare proposes the types"

/** Implements `advise_on_column` of record/extensions/wording.h. */
struct leat_words wire_forms_advise(const struct graph *graph, uint32_t node,
                                    const struct leat_misfit *misfit);
/** Gives "" unless the key looks like bytes that the source lacks the key_format for. */
struct leat_words wire_forms_advise_on_key(const struct config_source *source, leat_bytes key);
/** Gives the value of timestamp_unit by which the number is a time of our days. */
const char *wire_forms_time_unit(double number);

#endif
