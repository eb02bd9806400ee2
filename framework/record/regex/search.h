/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Regular expressions, as PCRE2 reads them, with their work counted in the steps of the record. In
 * a text that is not UTF-8, each malformed byte is one character. One thread uses a pattern at a
 * time.
 */
#ifndef LEAT_RECORD_REGEX_SEARCH_H
#define LEAT_RECORD_REGEX_SEARCH_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"

enum regex_option {
    REGEX_IGNORE_CASE = 1,
    REGEX_BY_LINES = 2, /* A dot matches no line break, and ^ and $ match at each one. */
    REGEX_WHOLE = 4     /* The match is all of the text. */
};

struct regex;

struct regex_error {
    bool out_of_memory;
    char text[400];
};

/** The pattern ends with a NUL, and outlives the result. Returns NULL after filling in the
 *  error. */
struct regex *leat_regex_create(leat_bytes pattern, unsigned options, struct regex_error *error);
/** It takes NULL. */
void leat_regex_destroy(struct regex *regex);
/** Counts the groups, with group 0, which is the whole match. */
size_t leat_regex_group_count(const struct regex *regex);

struct regex_search {
    leat_bytes text; /* It is not null, and may hold NULs. */
    size_t at;       /* The first search of a text begins at 0. */
    struct pattern_steps *steps;
    leat_bytes *groups; /* A group that takes no part in a match is set to null. */
    size_t group_count;
};

/** Looks for the first match from `at` on. Returns false after filling in the error. */
bool leat_regex_search(struct regex *regex, const struct regex_search *search, bool *found,
                       struct regex_error *error);

#endif
