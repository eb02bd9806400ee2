/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions between the kinds of values, and from and to JSON. */
#ifndef LEAT_SQL_CONVERT_H
#define LEAT_SQL_CONVERT_H

#include "context.h"

/** Reads a valid number that has neither fraction nor exponent, and fits 64 bits. */
static inline bool sql_read_integer(leat_bytes text, int64_t *integer)
{
    enum { DIGITS_LIMIT = 19 };
    const char *at = text.data, *end = at + text.size;
    bool negative = *at == '-';
    uint64_t magnitude = 0;
    for (at += negative; end - at > DIGITS_LIMIT; at++) {
        if (*at != '0') {
            return false;
        }
    }
    for (; at < end; at++) {
        unsigned digit = (unsigned)(*at - '0');
        if (digit > 9) {
            return false;
        }
        magnitude = magnitude * 10 + digit;
    }
    *integer = (int64_t)(negative ? -magnitude : magnitude);
    return magnitude <= (uint64_t)INT64_MAX + negative;
}

/** Reads any valid number as a REAL, to the same bits as SQLite. */
double sql_read_real_as_sqlite(struct sql_context *context, leat_bytes text);
/** Converts a text if all of it, blanks aside, is a value of one of these kinds: a number, a
 *  boolean, a time or an interval. Returns false and leaves the value alone otherwise. */
bool sql_parse_text(struct sql_context *context, struct sql_value *value, unsigned kinds);
/** Writes a number without an exponent, and with at least so many places, of which there are at
 *  most 30. Returns the size, which is 0 if the number is no exact decimal. */
size_t sql_write_decimal(const struct sql_value *number, int places, char text[SQL_TIME_SIZE]);
/** Makes a text of any value but NULL, as it is written in a key. So a boolean is 1 or 0. Returns
 *  false after an error, as do the next ones. */
bool sql_make_text(struct sql_context *context, struct sql_value *value);
/** Makes a value of scanned JSON. An absent field and null are NULL. `spaced` says that an array or
 *  object may have white space, which is then removed. */
bool sql_value_of_json(struct sql_context *context, const leat_json_field *field, bool spaced,
                       struct sql_value *value);
/** Adds a value as JSON, with a boolean as true or false. Returns NULL, or what the value is if
 *  JSON cannot hold it, such as "a BLOB". */
const char *sql_add_json(struct json_text *json, const struct sql_value *value);

struct sql_description {
    char text[224];
};

/** Describes a value for a message, as in: the text "NA". */
struct sql_description sql_describe(const struct sql_value *value);

/** Makes JSON of a REAL that needs 16 or 17 digits. Returns false if memory is short. */
bool sql_keep_all_digits(struct sql_context *context, struct sql_value *value);

#endif
