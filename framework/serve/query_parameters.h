/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Query parameters: what follows the "?" of a request for state (docs/operate/reading-state.md).
 * Names and values are percent-encoded bytes, and "+" is a blank, as in HTML forms.
 */
#ifndef LEAT_SERVE_QUERY_PARAMETERS_H
#define LEAT_SERVE_QUERY_PARAMETERS_H

#include "base/bytes.h"
#include "base/status.h"

enum { QUERY_LIMIT_DEFAULT = 100, QUERY_LIMIT_MOST = 1000 };

struct query_parameters {
    bool one_key;          /* `from` is that key, and `to` the next possible one. */
    struct bytes from, to; /* What key, prefix, from and to leave. Null is an open end. */
    int64_t limit;
    int64_t partition;  /* -1: all */
    int64_t max_age_ms; /* -1: any */
    struct buffer from_memory, to_memory;
};

/** STATUS_BAD_CONFIG says what is wrong, and may quote the request. Finish `parameters` in either
 * case. */
enum status query_parameters_parse(struct bytes text, struct query_parameters *parameters,
                                   struct error *error);
void query_parameters_finish(struct query_parameters *parameters);

/** Appends bytes as the value of a parameter. Only the unreserved characters of RFC 3986 stay. */
void query_parameters_encode(struct buffer *out, struct bytes bytes);

#endif
