/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The constructs that meant something else in 0.6.0. A job of that release does not start with one
 * until the user has seen it (engine/change/meanings.h). Nothing here changes a result.
 */
#ifndef LEAT_SQL_CHANGED_MEANINGS_H
#define LEAT_SQL_CHANGED_MEANINGS_H

#include "sql_base/statement.h"

enum changed_meaning {
    CHANGED_INDEX,
    CHANGED_JSON_BOOLEAN,
    CHANGED_LIKE,
    CHANGED_CASE,
    CHANGED_SUBSTRING,
    CHANGED_PATTERN,
    CHANGED_POSIX,
    CHANGED_TIME_AS_TEXT,
    CHANGED_BOOLEAN_AS_TEXT,
    CHANGED_DOUBLE_AS_TEXT,
    CHANGED_ARRAY_AS_TEXT,
    CHANGED_CAST_OF_TEXT,
    CHANGED_REMAINDER,
    CHANGED_HEX,
    CHANGED_SECOND,
    CHANGED_JSON_INDEX,
    CHANGED_JSON_AS_TEXT,
    CHANGED_NESTED_VALUE,
    CHANGED_QUOTIENT,
    CHANGED_PRECEDENCE,
    CHANGED_JOINED_ARRAYS,
    CHANGED_NUMBER_AS_TIME,
    CHANGED_TEXT_BESIDE_TIME,
    CHANGED_NUMBER_IN_KEY,
    CHANGED_OFFSET_OF_PARTNER,
    CHANGED_LOCAL_COLUMN,
    CHANGED_WEEK,
    CHANGED_COUNT
};

/** Returns the sentence for the user, on a construct with this SQL. */
const char *changed_meaning_describe(struct tree *tree, enum changed_meaning meaning,
                                     const char *sql);
/** Declares each such construct of a resolved statement. */
void changed_meanings_declare(struct statement *statement, leat_context *ctx);

#endif
