/* SPDX-License-Identifier: Apache-2.0 */
/**
 * @file json.h
 * JSON for operators: checks a text (RFC 8259, UTF-8) from end to end and picks fields of it. It
 * builds no tree, allocates nothing, and keeps only views into the text.
 *
 * Link with leat::json, a small static library.
 */
#ifndef LEAT_JSON_H
#define LEAT_JSON_H

#include "leat/operator.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef int32_t leat_json_kind;
enum {
    LEAT_JSON_ABSENT = 0,
    LEAT_JSON_STRING = 1,
    LEAT_JSON_NUMBER = 2,
    LEAT_JSON_TRUE = 3,
    LEAT_JSON_FALSE = 4,
    LEAT_JSON_NULL = 5,
    LEAT_JSON_OBJECT = 6,
    LEAT_JSON_ARRAY = 7
};

/** A field to look for (the first two members) and, after the scan, what it holds. Of a field that
 *  occurs twice the first one counts. */
typedef struct leat_json_field {
    const char *name;
    bool path;    /**< `name` is a path: "a.b" is the field b of the object in a */
    bool escaped; /**< a string with escapes in it: see leat_json_unescape */
    leat_json_kind kind;
    leat_bytes text; /**< JSON text of the value; of a string without its quotes, still escaped */
    /* The scanner's own. */
    const char *part;
    size_t part_size;
    int32_t depth;
} leat_json_field;

/** Scans a JSON value of any kind. NULL, or what is wrong at byte `*at`; then the fields hold
 *  nothing. `text` is not null. */
const char *leat_json_scan(leat_bytes text, leat_json_field *fields, size_t count, size_t *at);
/** Writes the text of a scanned string, at most text.size bytes; returns how many. */
size_t leat_json_unescape(leat_bytes text, char *to);

/** Scans a record's value, which must be an object: else LEAT_ERR_RECORD with a text. */
leat_status leat_json_object(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                             size_t count);
/** The same; each of the fields must be there. */
leat_status leat_json_require(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                              size_t count);
/** A scanned field as bytes: a string's text, null for null and absent, the JSON text of all else.
 *  Valid until the callback returns. */
leat_bytes leat_json_bytes(leat_context *ctx, const leat_json_field *field);

#ifdef __cplusplus
} /* extern "C" */
#endif
#endif
