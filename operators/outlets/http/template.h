/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An address or a header with parameters such as :key and :value.id in it. Their values are
 * percent-encoded, so that no record can change the structure of a request.
 */
#ifndef LEAT_HTTP_TEMPLATE_H
#define LEAT_HTTP_TEMPLATE_H

#include "outlets/sql/query.h"

enum template_kind { TEMPLATE_URL, TEMPLATE_HEADER };

struct template;

/** Reads `text`, which outlives the template, and adds its parameters to `query`. They may stand
 * behind the host of an address, and behind the name of a header. Free the template, also after a
 * failure. */
leat_status template_read(leat_context *ctx, enum template_kind kind, const char *text,
                          struct query *query, struct template **template);
/** Takes NULL. */
void template_free(struct template *template);

/** Puts in the values that query_bind gave. The text is scratch memory; it is NULL for a header
 * with a null value. LEAT_ERR_RECORD: a value cannot stand in an address. */
leat_status template_fill(const struct template *template, leat_context *ctx,
                          const struct query_value *values, char **text);

/** The size of "scheme://host:port" at the beginning of an address that has "://". */
size_t template_origin_size(const char *url);

#endif
