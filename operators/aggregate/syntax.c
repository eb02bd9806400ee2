/* SPDX-License-Identifier: Apache-2.0 */
#include "syntax.h"

#include "record/json.h"
#include "sql_base/expressions.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static char *skip_blanks(char *at)
{
    while (isspace((unsigned char)*at)) {
        at++;
    }
    return at;
}

/* The text without blanks around it, in place. */
static char *trim(char *text)
{
    char *end = text + strlen(text);
    while (end > text && isspace((unsigned char)end[-1])) {
        *--end = 0;
    }
    return skip_blanks(text);
}

/* What follows the keyword at `at`, or NULL. It ends at a blank or at one of `ends`. */
static char *behind_keyword(char *at, const char *keyword, const char *ends)
{
    at = skip_blanks(at);
    size_t size = strlen(keyword);
    if (strncasecmp(at, keyword, size) != 0 || at[size] == 0) {
        return NULL;
    }
    bool ended = isspace((unsigned char)at[size]) || strchr(ends, at[size]) != NULL;
    return ended ? skip_blanks(at + size) : NULL;
}

/* The size of the name in double quotes that begins at `at`, or 1 for any other character. */
static size_t unit_size(const char *at)
{
    bool escaped = false;
    size_t size = *at == '"' ? leat_json_string_size((leat_bytes){at, strlen(at)}, &escaped) : 0;
    return size == 0 ? 1 : size;
}

static size_t name_size(const char *text)
{
    const char *at = text;
    if (*at == '-') {
        return 0;
    }
    while (isalnum((unsigned char)*at) || (*at & 0x80) != 0 || unit_size(at) > 1 ||
           (*at != 0 && strchr("_$-.[]", *at) != NULL)) {
        at += unit_size(at);
    }
    return (size_t)(at - text);
}

/* The bracket that closes the one before `at`, or NULL. */
static char *matching_bracket(char *at)
{
    for (int depth = 1; *at != 0; at += unit_size(at)) {
        char *quote = *at == '\'' ? strchr(at + 1, '\'') : NULL;
        at = quote == NULL ? at : quote;
        depth += (*at == '(') - (*at == ')');
        if (depth == 0) {
            return at;
        }
    }
    return NULL;
}

static bool ends_arguments(char *at)
{
    return *at == ')' && (behind_keyword(at + 1, "as", "") != NULL ||
                          behind_keyword(at + 1, "filter", "(") != NULL);
}

/* The name of a field may have a "(" or a quote without a partner, as in `sum(size 5")`. */
static char *end_of_arguments(char *at)
{
    char *matching = matching_bracket(at), *first = strchr(at, ')');
    if (matching != NULL && ends_arguments(matching)) {
        return matching;
    }
    return first != NULL && ends_arguments(first) ? first : NULL;
}

/* Reads what stands behind the call or the field. */
static bool read_tail(char *at, struct syntax *syntax)
{
    char *bracket = behind_keyword(at, "filter", "(");
    if (bracket != NULL) {
        char *condition = *bracket == '(' ? behind_keyword(bracket + 1, "where", "('") : NULL;
        char *close = condition == NULL ? NULL : matching_bracket(condition);
        if (close == NULL) {
            return false;
        }
        *close = 0;
        syntax->filter = trim(condition);
        at = close + 1;
    }
    char *name = behind_keyword(at, "as", "");
    if (name == NULL) {
        return *skip_blanks(at) == 0 && syntax->function == NULL && syntax->filter == NULL;
    }
    syntax->name = trim(name);
    /* A second column in the same text would become a part of the name. */
    char *comma = strchr(name, ','), *close = comma == NULL ? NULL : strchr(comma, ')');
    return syntax->name[0] != 0 && (close == NULL || !ends_arguments(close));
}

bool syntax_read(char *text, struct syntax *syntax)
{
    char *first = skip_blanks(text), *end = first + name_size(first);
    char *open = skip_blanks(end);
    *syntax = (struct syntax){0};
    if (end == first) {
        return false;
    }
    if (*open != '(') {
        syntax->arguments = first;
        bool valid = read_tail(end, syntax);
        *end = 0;
        return valid;
    }
    char *close = end_of_arguments(open + 1);
    if (close == NULL) {
        return false;
    }
    *end = *close = 0;
    syntax->function = first;
    syntax->arguments = trim(open + 1);
    return read_tail(close + 1, syntax);
}

char *syntax_take_argument(char **arguments)
{
    char *first = *arguments, *end = first + expressions_item_size(first);
    *arguments = *end == 0 ? NULL : end + 1;
    *end = 0;
    return trim(first);
}

bool syntax_take_distinct(char **arguments)
{
    char *rest = behind_keyword(*arguments, "distinct", "(\"");
    *arguments = rest == NULL ? *arguments : rest;
    return rest != NULL;
}

bool syntax_is_name(const char *text)
{
    return text[0] != 0 && text[name_size(text)] == 0;
}
