/* SPDX-License-Identifier: Apache-2.0 */
/**
 * @file json.h
 * JSON for operators: checks a text (RFC 8259, UTF-8) from end to end and picks fields of it. It
 * builds no tree, allocates nothing, and keeps only views into the text. A writer makes JSON in
 * scratch memory. Numbers are read and written whatever the locale.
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
 *  Valid until the callback returns. The node warns of a field that is absent in every call, as a
 *  misspelt one is. */
leat_bytes leat_json_bytes(leat_context *ctx, const leat_json_field *field);

/* ---- Calls without a status (see leat/operator.h): for operators, not for sink plugins ---- */

/** A scanned number times 10^places. A field that is absent, no number or out of range rejects the
 *  record with its name, and gives 0. So does one with more places; leat_json_integer rounds it. */
int64_t leat_field_integer(leat_context *ctx, const leat_json_field *field, int places);
/** The same, as the nearest double, with any count of places. */
double leat_field_double(leat_context *ctx, const leat_json_field *field);

/** Writes valid JSON, or rejects the record: names and texts are escaped, and invalid UTF-8 is
 *  rejected. In an object each value has a `name`, and in an array `name` is NULL. A mistake in
 *  that stops the run. The writer and its text live until the callback returns. */
typedef struct leat_json_writer leat_json_writer;

/** Begins an object. Never NULL. */
leat_json_writer *leat_json_begin(leat_context *ctx);
/** Null bytes give null. */
void leat_json_put_text(leat_json_writer *writer, const char *name, leat_bytes text);
/** Writes value / 10^places, with 0 to 18 places: -5 with 2 is -0.05. */
void leat_json_put_integer(leat_json_writer *writer, const char *name, int64_t value, int places);
/** The text reads back as the same double. NaN and infinity give null. */
void leat_json_put_double(leat_json_writer *writer, const char *name, double value);
void leat_json_put_bool(leat_json_writer *writer, const char *name, bool value);
/** Writes a field as it was scanned. An absent one gives null, and may warn as above. */
void leat_json_put_field(leat_json_writer *writer, const char *name, const leat_json_field *field);
/** `kind` is LEAT_JSON_OBJECT or LEAT_JSON_ARRAY. */
void leat_json_open(leat_json_writer *writer, const char *name, leat_json_kind kind);
/** Closes what leat_json_open has opened last. */
void leat_json_close(leat_json_writer *writer);
/** Closes all that is open, and gives the text. The writer takes nothing after that. */
leat_bytes leat_json_end(leat_json_writer *writer);

/* ---- Fields as a topology file names them ---- */

/** As leat_json_scan, but each name is read as the shipped operators read it. It names the member
 *  of exactly that name, and it may be a path: `a.b`, `items[0].sku`, `"first name"` or
 *  `a."user-id"`, with or without `$.` in front. If a text has both, the member wins, and with
 *  `path` set the path wins. */
const char *leat_json_find(leat_bytes text, leat_json_field *fields, size_t count, size_t *at);
/** As leat_json_object, with the names of leat_json_find. */
leat_status leat_json_read(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                           size_t count);
/** Takes the next member or item of an object or array that has been scanned. `*at` is 0 at first.
 *  `name` gets a string, or LEAT_JSON_ABSENT in an array. Returns false at the end. */
bool leat_json_next(leat_bytes container, size_t *at, leat_json_field *name,
                    leat_json_field *value);

/** An operator's calls of leat_json_read and leat_json_object go to these two. The node then warns
 *  of a field that no record has. The record fails if a callback returns LEAT_OK after a value was
 *  neither null nor an object. Code that expects such values calls leat_json_find, or defines
 *  LEAT_HANDLES_FAILURES before it includes Leat's headers. */
leat_status leat_json_read_checked(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                   size_t count);
leat_status leat_json_object_checked(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                     size_t count);
#ifndef LEAT_HANDLES_FAILURES
#define leat_json_read leat_json_read_checked
#define leat_json_object leat_json_object_checked
#endif

/* ---- Numbers, with any exponent and any count of digits ---- */

/** Whether all of the text is one JSON number. The two functions below also take "007". */
bool leat_json_is_number(leat_bytes text);
/** Sets `*order` to -1, 0 or 1 as `a` is less than, equal to or greater than `b` by value. Returns
 *  false if either is no number. */
bool leat_json_compare(leat_bytes a, leat_bytes b, int *order);
/** The number times 10^places, rounded down: "12.345" with 2 places is 1234. `places` may be
 *  negative. `*exact`, unless NULL, says that nothing was cut off. Returns false if the text is no
 *  number or the result does not fit. */
bool leat_json_integer(leat_bytes text, int places, int64_t *integer, bool *exact);

/* ---- Times, as milliseconds since 1970 ---- */

/** The rules of a time zone. It never changes, so any thread may use it. */
typedef struct leat_zone leat_zone;

/** Opens "UTC", an offset such as "+01:00", or a name of tzdata such as "Europe/Berlin", which is
 *  read from $TZDIR or /usr/share/zoneinfo. Returns NULL, or what is wrong and its cure. */
const char *leat_zone_open(const char *name, leat_zone **zone);
/** Takes NULL. */
void leat_zone_close(leat_zone *zone);
/** What the zone's clocks show at the instant `ms`, counted from 1970-01-01T00:00 on those clocks.
 *  Times are within 2^62 ms of 1970, here and below. */
int64_t leat_zone_to_local(const leat_zone *zone, int64_t ms);
/** The instant at which the zone's clocks show `local_ms`. Of a time that occurs twice it is the
 *  earlier one. A time that is skipped is moved forward by the gap. */
int64_t leat_zone_to_utc(const leat_zone *zone, int64_t local_ms);

typedef int32_t leat_time_unit;
enum {
    LEAT_TIME_NO_UNIT = 0,
    LEAT_TIME_S = 1,
    LEAT_TIME_MS = 2,
    LEAT_TIME_US = 3,
    LEAT_TIME_NS = 4
};

/** How times are written: `timestamp_unit`, `timestamp_zone` and `timestamp_format` of a source.
 *  Each may be zero. */
typedef struct leat_time_options {
    leat_time_unit unit;   /**< of numbers; milliseconds without one */
    const leat_zone *zone; /**< of dates that carry none */
    /** A pattern of strptime in the C locale, with %f for a fraction of a second. It applies to
     *  numbers too; one that does not match is read as a number only if there is a `unit`. */
    const char *format;
} leat_time_options;

typedef int32_t leat_time_result;
enum {
    LEAT_TIME_OUT_OF_RANGE = -3, /**< a number whose milliseconds do not fit 64 bits */
    LEAT_TIME_NEEDS_ZONE = -2,   /**< a date without a zone, or with an unknown abbreviation */
    LEAT_TIME_INVALID = -1,
    LEAT_TIME_NUMBER = 1,
    LEAT_TIME_DATE = 2
};

/** Reads a number or a date. Without a format, dates are those of ISO 8601, HTTP, mail and access
 *  logs. `*ms` is set if the result is above 0. It is rounded down, and negative before 1970. */
leat_time_result leat_time_parse(leat_bytes text, const leat_time_options *options, int64_t *ms);
/** The same for a scanned field. All but numbers and strings are invalid. */
leat_time_result leat_json_time(const leat_json_field *field, const leat_time_options *options,
                                int64_t *ms);
/** Returns NULL if dates can be read by the pattern, or else what is wrong with it. */
const char *leat_time_check_format(const char *format);

#ifdef __cplusplus
} /* extern "C" */
#endif
#endif
