/* SPDX-License-Identifier: Apache-2.0 */
#include "record/regex/perl_syntax.h"

#include "record/time/time_text.h"

#include <string.h>

static bool is_among(char c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

static const char *explain_escape(char sign)
{
    static const char *const explanations[][2] = {
        {"dD", "\\d is the letter d; write [0-9] for a digit, and [^0-9] for \\D"},
        {"wWsS", "\\w and \\s are letters within brackets; write [[:alnum:]_] and [[:space:]]"},
        {"tnrf", "\\t, \\n, \\r and \\f are letters; write the character itself, which has a "
                 "single backslash in JSON"},
        {"AzZ", "\\A, \\z and \\Z are letters; write ^ and $"},
        {"-]", "a backslash escapes nothing within brackets; write ] first and - last in them"},
    };
    for (size_t i = 0; i < sizeof explanations / sizeof *explanations; i++) {
        if (is_among(sign, explanations[i][0])) {
            return explanations[i][1];
        }
    }
    return "an escape such as \\p or \\x is a plain letter; write the characters themselves, or a "
           "class such as [[:alpha:]]";
}

/* Whether a ] follows that no [ has opened. So `[^\]]` has an escape, and `[/\]` has none. */
static bool closes_later(const char *at)
{
    while (*at != 0 && *at != '[' && *at != ']') {
        at += at[0] == '\\' && at[1] != 0 ? 2 : 1;
    }
    return *at == ']';
}

/* Returns the end of a class whose [ has been read, or its first escape of Perl. */
static const char *skip_class(const char *at)
{
    at += *at == '^';
    for (at += *at == ']'; *at != 0 && *at != ']'; at++) {
        const char *name_end = at[0] == '[' && at[1] == ':' ? strstr(at, ":]") : NULL;
        if (name_end != NULL) {
            at = name_end + 1;
        } else if (at[0] == '\\') {
            /* POSIX reads \- as a range, except at the end of the class. */
            if (is_among(at[1], "dDwWsSpPhtnrfx") || (at[1] == '-' && at[2] != ']') ||
                (at[1] == ']' && closes_later(at + 2))) {
                break;
            }
            at += at[1] == '\\';
        }
    }
    return at;
}

/* The C library knows \w, \s and \b outside a class, so those do not count. */
const char *leat_regex_find_perl_syntax(const char *pattern)
{
    for (const char *at = pattern; *at != 0;) {
        char c = *at++;
        if (c == '\\' && ascii_is_letter(*at) && !is_among(*at, "wWsSbB")) {
            return explain_escape(*at);
        }
        if (is_among(c, "(*+?}") && *at == '?') {
            return c == '('
                       ? "a group cannot begin with (?; write a plain group, and [Aa] for (?i)a"
                       : "*? and +? take as much as they can; to stop at a character, "
                         "exclude it, as in [^ ]*";
        }
        at = c == '[' ? skip_class(at) : at + (c == '\\' && *at != 0);
        if (c == '[' && *at == '\\') {
            return explain_escape(at[1]);
        }
    }
    return NULL;
}
