/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells which operations depend on a time zone. The first functions need only the parsed tree, so
 * the compiler of jobs in SQL uses them too.
 */
#ifndef LEAT_SQL_TIME_USES_H
#define LEAT_SQL_TIME_USES_H

#include "sql_base/database.h"
#include "sql_base/syntax/tree.h"

#define THIRD_ZONE_PROBLEM "with time_zone, a time is not a local time of a third zone"
#define THIRD_ZONE_FIX "write x AT TIME ZONE zone for the local time"

enum time_use {
    USES_NO_TIME,
    USES_INSTANT, /* It takes a time, and needs no calendar or has its own zone. */
    USES_CALENDAR,
    USES_LOCAL_TEXT, /* It makes a time of a text or of parts, which may lack an offset. */
    USES_CONVERSION
};

enum day_use { DAYS_NEVER, DAYS_POSSIBLY, DAYS_ALWAYS };

/** Returns the text of a string or a keyword, and else an empty one. */
const char *time_uses_constant(struct tree *tree, const struct node *node);
/** The call is of a shipped function. */
enum time_use time_uses_call(struct tree *tree, const struct node *call);
/** Returns whether that argument of a function on times may be a time. */
bool time_uses_argument(const struct node *call, const struct sql_function *function, int index);
/** Returns whether the call is of one of SQLite's date functions, and reads the present time. */
bool time_uses_now(struct tree *tree, const struct node *call);
/** Tells whether an interval has days or months. */
enum day_use time_uses_days(struct tree *tree, const struct node *interval);

/** Gives the site of a node its zone, once the node has its kinds. Refuses a use of the calendar in
 *  a file that mentions a zone and has no `time_zone`. */
void time_uses_apply(struct tree *tree, const struct database *database, struct node *node);

#endif
