/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Field filter: reduces JSON values to the `fields` of their source, and warns of a listed name
 * that no record has. A task uses it, and so does a database sink that reads the source directly.
 */
#ifndef LEAT_TOPOLOGY_FIELD_FILTER_H
#define LEAT_TOPOLOGY_FIELD_FILTER_H

#include "record/json/picks.h"
#include "topology/config.h"

struct field_filter;

/** The filter adds its paths to `shared`, and uses the scan that is there. With NULL it scans by
 *  itself. The source must have `fields`, and all arguments must outlive the filter. */
struct field_filter *field_filter_create(const struct config_source *source,
                                         struct warnings *warnings, struct leat_picks *shared);
/** Takes NULL. */
void field_filter_destroy(struct field_filter *filter);
/** Replaces `*value` by the reduced one, which lasts until the next call. A null value stays.
 *  STATUS_BAD_RECORD: the value is not a JSON object. */
enum status field_filter_apply(struct field_filter *filter, leat_bytes *value, struct error *error);

#endif
