/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Print: a record of any bytes as one JSON object, and the parts of that object. It is the format
 * `json` of consume and produce, and the lines `record` of the sink files.
 *
 * Each function writes at most as many bytes as its `_room` says, and returns their end.
 */
#ifndef LEAT_RECORD_PRINT_H
#define LEAT_RECORD_PRINT_H

#include "leat/operator.h"

char *leat_print_number(char *to, uint64_t number);
enum { LEAT_PRINT_NUMBER_ROOM = 20 };

/** A string with its quotes. What is not UTF-8 becomes U+FFFD. */
char *leat_print_string(char *to, leat_bytes bytes);
size_t leat_print_string_room(leat_bytes bytes);

/** `"NAME":"..."`; `"NAME_base64":"..."` for bytes that are not UTF-8; `"NAME":null`. */
char *leat_print_field(char *to, const char *name, leat_bytes bytes);
size_t leat_print_field_room(const char *name, leat_bytes bytes);

/** The field `timestamp_ms`, which is null for a negative time. */
char *leat_print_time(char *to, int64_t timestamp_ms);
enum { LEAT_PRINT_TIME_ROOM = 40 };

/** The field `headers`. */
char *leat_print_headers(char *to, const leat_header *headers, uint32_t count);
size_t leat_print_headers_room(const leat_header *headers, uint32_t count);

/** The whole object, without a line break. The record has a topic, a partition and an offset. */
char *leat_print_record(char *to, const leat_record *record);
size_t leat_print_record_room(const leat_record *record);

#endif
