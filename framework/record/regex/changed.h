/* SPDX-License-Identifier: Apache-2.0 */
/* The patterns that 0.6.0 may have matched in another way, if it read them by POSIX. */
#ifndef LEAT_RECORD_REGEX_CHANGED_H
#define LEAT_RECORD_REGEX_CHANGED_H

#include <stdbool.h>
#include <string.h>

#define REGEX_CHANGED_MEANING                                                                      \
    "the pattern is now one of PCRE2: the first alternative that fits wins, a dot or a class "     \
    "takes a whole character, and \\d, \\t and the like are no letters"
#define REGEX_FORMER_MEANING                                                                       \
    "the longer alternative first, d for \\d, \\b for \\< and \\>, and {0,n} for {,n}"

static inline bool leat_regex_has_changed(const char *pattern)
{
    bool in_class = false, found = strstr(pattern, "[^") != NULL || strstr(pattern, "{,") != NULL;
    for (const char *at = pattern; *at != 0; at++) {
        in_class = *at == '[' || (in_class && *at != ']');
        bool repeats = at[1] != 0 && strchr("*+?{", at[1]) != NULL;
        found |= strchr("|\\.", *at) != NULL || ((*at & 0x80) != 0 && (in_class || repeats)) ||
                 (!in_class && strchr("*+?}", *at) != NULL && (at[1] == '?' || at[1] == '+'));
    }
    return found;
}

#endif
