/* SPDX-License-Identifier: Apache-2.0 */
#include "similar_to.h"

#include "regexp.h"
#include "results.h"

#include <ctype.h>
#include <string.h>

enum { NO_ESCAPE = -1, MOST_GROWTH = 2 };

static char *put_literal(char *to, char character)
{
    *to = '\\';
    to += ispunct((unsigned char)character) != 0;
    *to = character;
    return to + 1;
}

/* `*depth` is 1 within square brackets, and 2 within a name such as [:ALPHA:]. */
static char *put_translation(char *to, const char *at, const char *end, int *depth)
{
    if (*at == '\\' || (*depth == 0 && (*at == '^' || *at == '$'))) {
        return put_literal(to, *at);
    }
    if (*depth == 0 && (*at == '%' || *at == '_')) {
        return stpcpy(to, *at == '%' ? ".*" : ".");
    }
    *depth += *at == '[' && (*depth == 0 || (at + 1 < end && at[1] == ':'));
    *depth -= *at == ']' && *depth > 0;
    *to = (char)(*depth > 1 ? tolower((unsigned char)*at) : *at);
    return to + 1;
}

static struct sql_regexp *compile(struct sql_call *call, leat_bytes pattern, int escape)
{
    char *translation = sql_allocate(call->context, MOST_GROWTH * pattern.size), *to = translation;
    if (translation == NULL) {
        return NULL;
    }
    int depth = 0;
    for (const char *at = pattern.data, *end = at + pattern.size; at < end; at++) {
        if ((unsigned char)*at != escape) {
            to = put_translation(to, at, end, &depth);
        } else if (++at < end) {
            to = put_literal(to, *at);
        } else {
            (void)sql_call_fail(call, "the pattern ends with its escape character; double that");
            return NULL;
        }
    }
    return sql_regexp_get(call, (leat_bytes){translation, (size_t)(to - translation)},
                          REGEXP_WHOLE);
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
