/* SPDX-License-Identifier: Apache-2.0 */
#include "similar_to.h"

#include "regexp.h"
#include "results.h"

#include <ctype.h>
#include <string.h>

enum { NO_ESCAPE = -1, MOST_GROWTH = 2 };

/* Where a character of the pattern stands. */
enum place {
    PLACE_OUTSIDE,
    PLACE_IN_BRACKETS,
    PLACE_IN_CLASS_NAME /* In [[:ALPHA:]], the inner brackets hold such a name. */
};

static char *put_literal(char *to, char character)
{
    if (ispunct((unsigned char)character)) {
        *to++ = '\\';
    }
    *to++ = character;
    return to;
}

static enum place place_after(enum place place, const char *at, const char *end)
{
    if (*at == ']') {
        return place == PLACE_IN_CLASS_NAME ? PLACE_IN_BRACKETS : PLACE_OUTSIDE;
    }
    if (*at == '[' && place == PLACE_OUTSIDE) {
        return PLACE_IN_BRACKETS;
    }
    if (*at == '[' && at + 1 < end && at[1] == ':') {
        return PLACE_IN_CLASS_NAME;
    }
    return place;
}

static char *put_translation(char *to, const char *at, const char *end, enum place *place)
{
    if (*at == '\\' || (*place == PLACE_OUTSIDE && (*at == '^' || *at == '$'))) {
        return put_literal(to, *at);
    }
    if (*place == PLACE_OUTSIDE && (*at == '%' || *at == '_')) {
        return stpcpy(to, *at == '%' ? ".*" : ".");
    }
    *place = place_after(*place, at, end);
    *to++ = (char)(*place == PLACE_IN_CLASS_NAME ? tolower((unsigned char)*at) : *at);
    return to;
}

static struct sql_regexp *compile(struct sql_call *call, leat_bytes pattern, int escape)
{
    char *translation = sql_allocate(call->context, MOST_GROWTH * pattern.size), *to = translation;
    if (translation == NULL) {
        return NULL;
    }
    enum place place = PLACE_OUTSIDE;
    for (const char *at = pattern.data, *end = at + pattern.size; at < end; at++) {
        if ((unsigned char)*at != escape) {
            to = put_translation(to, at, end, &place);
        } else if (++at < end) {
            to = put_literal(to, *at);
        } else {
            (void)sql_call_fail(call, "the pattern ends with its escape character; double that");
            return NULL;
        }
    }
    return sql_regexp_get(call, (leat_bytes){translation, (size_t)(to - translation)}, REGEX_WHOLE);
}

bool sql_call_similar_to(struct sql_call *call)
{
    const struct sql_value *x = call->arguments;
    if (x[1].kind != KIND_TEXT || x[call->count - 1].kind != KIND_TEXT) {
        return true;
    }
    if (call->count > 2 && x[2].text.size != 1) {
        return sql_call_mismatch(call, &x[2], "is not an escape; write one character of ASCII");
    }
    struct sql_regexp *regexp = compile(
        call, x[1].text, call->count > 2 ? *(const unsigned char *)x[2].text.data : NO_ESCAPE);
    if (regexp == NULL || x[0].kind != KIND_TEXT) {
        return regexp != NULL;
    }
    struct sql_match match;
    return sql_regexp_search(call, regexp, x[0].text, 0, 0, &match) &&
           sql_return(call, sql_boolean(match.found));
}
