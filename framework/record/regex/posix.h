/* SPDX-License-Identifier: Apache-2.0 */
/*
 * POSIX extended expressions over bytes, with the results of the GNU C library, but with a limit on
 * the work. Without back references, a search takes linear time. One thread uses a pattern at a
 * time.
 */
#ifndef LEAT_RECORD_REGEX_POSIX_H
#define LEAT_RECORD_REGEX_POSIX_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"
#include "record/regex/program.h"

struct regex_posix;

struct regex_error {
    bool out_of_memory;
    bool too_large; /* Otherwise the pattern is not valid. */
    char text[160];
};

/** Compiles a pattern, unless that would take more than `step_limit` steps. Returns NULL after
 *  filling in the error. */
struct regex_posix *leat_regex_posix_create(const char *pattern, int64_t step_limit,
                                            struct regex_error *error);
/** It takes NULL. */
void leat_regex_posix_destroy(struct regex_posix *regex);
/** Counts the groups, with group 0, which is the whole match. */
size_t leat_regex_posix_group_count(const struct regex_posix *regex);
/** Looks for the longest of the leftmost matches, and sets its first `count` groups. A group that
 *  took no part in the match is null. The text is not null, and may hold NULs. */
enum regex_outcome leat_regex_posix_search(struct regex_posix *regex, leat_bytes text,
                                           struct pattern_steps *steps, leat_bytes *groups,
                                           size_t count);

#endif
