/* SPDX-License-Identifier: Apache-2.0 */
/* Writes fields and SQLite's results as compact JSON. */
#ifndef LEAT_OPERATORS_JSON_TEXT_H
#define LEAT_OPERATORS_JSON_TEXT_H

#include "record/json.h"

#include <sqlite3.h>

/** A text that grows. It is all zero at first, and its owner frees `data`. */
struct json_text {
    char *data;
    size_t size, room;
    bool failed; /* Memory was short, so the text is incomplete. */
};

void json_text_add(struct json_text *text, const void *data, size_t size);
/** Adds UTF-8 in quotes, with the escapes that SQLite writes. */
void json_text_add_string(struct json_text *text, leat_bytes string);
void json_text_add_integer(struct json_text *text, int64_t integer);
/** Adds a finite number as SQLite writes it, if that takes few digits. Else it returns false. */
bool json_text_add_short_real(struct json_text *text, double real);
/** Adds the field with the digits and escapes that it has in the record. */
void json_text_add_field(struct json_text *text, const struct leat_json_pick *field);
/** A text or blob as it is, and a number as SQLite writes it. */
leat_bytes json_text_bytes(sqlite3_value *result);
/** Adds a result. Returns NULL, or what it is if JSON cannot hold it, such as "a BLOB". */
const char *json_text_add_result(struct json_text *text, sqlite3_value *result);

#endif
