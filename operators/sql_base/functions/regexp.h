/* SPDX-License-Identifier: Apache-2.0 */
/* The regular expressions of a call. All patterns of a record share one limit of steps. */
#ifndef LEAT_SQL_REGEXP_H
#define LEAT_SQL_REGEXP_H

#include "call.h"
#include "record/regex/search.h"

enum { REGEXP_GROUP_LIMIT = 100 };

struct sql_regexp;

struct sql_match {
    bool found;
    leat_bytes groups[REGEXP_GROUP_LIMIT]; /* A group that took no part in the match is null. */
};

/** Returns the compiled pattern from the site's cache, or NULL after an error. The options are
 *  those of `enum regex_option`. */
struct sql_regexp *sql_regexp_get(struct sql_call *call, leat_bytes pattern, unsigned options);
/** Counts the groups, with group 0, which is the whole match. */
size_t sql_regexp_group_count(const struct sql_regexp *regexp);
/** Searches from byte `at` on, and sets the first `count` groups of a match. The first search of a
 *  text begins at 0. Returns false after an error. */
bool sql_regexp_search(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text, size_t at,
                       size_t count, struct sql_match *match);
/** Fails the record because its patterns have taken too many steps. Returns false. */
bool sql_regexp_fail_for_steps(struct sql_call *call);

#endif
