/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Columns that a row lacks, because Debezium leaves out a large value that an update has not
 * changed. Such a column must never be read as NULL.
 *
 * The *note* of a record is its header leat.unchanged: an object in the shape of the value, such as
 * {"notes":true} or {"right":{"notes":false}}. With true, the last row of the record's key has the
 * value. With false it may not, as after a join.
 *
 * A *marked row* is a value that carries its note as its first member. Joins store these.
 */
#ifndef LEAT_OPERATORS_UNCHANGED_H
#define LEAT_OPERATORS_UNCHANGED_H

#include "leat/json.h"

#include <string.h>

#define UNCHANGED_HEADER "leat.unchanged"
#define UNCHANGED_MARK "{\"" UNCHANGED_HEADER "\":"

/** Null if the record has none. */
static inline leat_bytes unchanged_note(const leat_record *record)
{
    return leat_header_find(record, UNCHANGED_HEADER);
}

/** What the note says of a field, named as for leat_json_find. It is true or false if the value
 *  lacks the field for this reason, an object if it lacks parts of it, and else absent. */
leat_json_field unchanged_find(const leat_record *record, const char *field);
/** A change of the primary key comes as an insert, so no row of its key has what it lacks. */
bool unchanged_is_insert(const leat_record *record);
/** Whether the value lacks the field, and an earlier record of its key had it. */
bool unchanged_was_sent(const leat_record *record, const char *field);
/** NULL, or if the value lacks the field for this reason, a message in scratch memory. */
const char *unchanged_explain(leat_context *ctx, const leat_record *record, const char *field);
/** The same as LEAT_ERR_RECORD. */
leat_status unchanged_check(leat_context *ctx, const leat_record *record, const char *field);
/** Fails a record with a note. `what` is the place that would lack the columns, as "the file". */
leat_status unchanged_fail(leat_context *ctx, const leat_record *record, const char *what);
/** Does so if the value lacks any column of its note. */
leat_status unchanged_check_whole(leat_context *ctx, const leat_record *record, const char *what);

/** The record's value with what it lacks from `old`, a marked row or null. It is marked if it still
 *  lacks a column. It lives in scratch memory, unless it is the value itself. */
leat_bytes unchanged_complete(leat_context *ctx, const leat_record *record, leat_bytes old);

static inline bool unchanged_is_marked(leat_bytes row)
{
    return row.size > strlen(UNCHANGED_MARK) &&
           memcmp(row.data, UNCHANGED_MARK "{", strlen(UNCHANGED_MARK) + 1) == 0;
}

/** Takes the note out of a row and returns it, or null if the row is not marked. */
leat_bytes unchanged_unmark(leat_context *ctx, leat_bytes *row);

#endif
