/* SPDX-License-Identifier: Apache-2.0 */
/* Searches with PCRE2, and counts its work in the steps of the record. */
#ifndef LEAT_SQL_REGEXP_PERL_H
#define LEAT_SQL_REGEXP_PERL_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { REGEXP_PERL_MEMORY_MIB = 64 }; /* One match may use so much. */

struct regexp_perl;

/** The pattern ends with a NUL, and outlives the result. Returns NULL after setting an error of
 *  PCRE2 and its place in the pattern. */
struct regexp_perl *regexp_perl_create(leat_bytes pattern, uint32_t options, int *error,
                                       size_t *error_at);
/** It takes NULL. */
void regexp_perl_destroy(struct regexp_perl *perl);
/** Counts the groups, with group 0, which is the whole match. */
size_t regexp_perl_group_count(const struct regexp_perl *perl);
/** Searches from byte `at` on. The first search of a text begins at 0. Returns what pcre2_match
 *  does, with PCRE2_ERROR_MATCHLIMIT past the limit of steps. Groups after the first `group_count`
 *  may stay unset. */
int regexp_perl_search(struct regexp_perl *perl, leat_bytes text, size_t at, size_t group_count,
                       struct pattern_steps *steps, pcre2_match_data *found);

#endif
