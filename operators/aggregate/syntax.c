/* SPDX-License-Identifier: Apache-2.0 */
#include "syntax.h"

#include "record/json.h"
#include "record/path.h"
#include "sql_base/expressions.h"

#include <ctype.h>
#include <string.h>

#define BLANKS " \t\n\v\f\r"

/* The text without blanks around it, in place. */
static char *trim(char *text)
{
    char *end = text + strlen(text);
    while (end > text && isspace((unsigned char)end[-1])) {
        *--end = 0;
    }
    return text + strspn(text, BLANKS);
}

struct sql_token syntax_token(const char *at)
{
    struct sql_token token = leat_sql_token(at, SQL_SQLITE);
    bool escaped = false; /* The name of a field has the escapes of JSON. */
    size_t name = *at == '"' ? leat_json_string_size((leat_bytes){at, strlen(at)}, &escaped) : 0;
    if (name > 0) {
        return (struct sql_token){SQL_NAME, at, name};
    }
    bool open = *at == '"' || token.unclosed || (token.kind == SQL_SPACE && at[token.size] == 0);
    return open ? (struct sql_token){SQL_SYMBOL, at, 1} : token;
}

size_t syntax_keyword(const char *text, const char *keyword, const char *ends)
{
    struct sql_token word = syntax_token(text + strspn(text, BLANKS));
    const char *end = word.text + word.size;
    size_t blanks = strspn(end, BLANKS);
    bool found = leat_sql_is_one_of(word.text, word.size, keyword) && *end != 0 &&
                 (blanks > 0 || strchr(ends, *end) != NULL);
    return found ? (size_t)(end - text) + blanks : 0;
}

static size_t name_size(const char *text)
{
    const char *at = text;
    for (struct sql_token token; *text != '-' && *at != 0;) {
        token = syntax_token(at);
        bool whole = token.kind == SQL_WORD || (token.kind == SQL_NAME && *at == '"');
        if (!whole && strchr("-.[]", *at) == NULL) {
            break;
        }
        at += whole ? token.size : 1;
    }
    return (size_t)(at - text);
}

/* The bracket that closes the one before `at`, or NULL. */
static char *matching_bracket(char *at)
{
    for (int depth = 1; *at != 0; at += syntax_token(at).size) {
        depth += (*at == '(') - (*at == ')');
        if (depth == 0) {
            return at;
        }
    }
    return NULL;
}

static bool ends_arguments(const char *at)
{
    return syntax_keyword(at + 1, "as", "") > 0 || syntax_keyword(at + 1, "filter", "(") > 0;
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
    size_t size = syntax_keyword(at, "filter", "(");
    if (size > 0) {
        size_t where = at[size] == '(' ? syntax_keyword(at + size + 1, "where", "('") : 0;
        char *condition = where == 0 ? NULL : at + size + 1 + where;
        char *close = condition == NULL ? NULL : matching_bracket(condition);
        if (close == NULL) {
            return false;
        }
        *close = 0;
        syntax->filter = trim(condition);
        at = close + 1;
    }
    size = syntax_keyword(at, "as", "");
    if (size == 0) {
        return at[strspn(at, BLANKS)] == 0 && syntax->function == NULL && syntax->filter == NULL;
    }
    syntax->as = at;
    syntax->name = trim(at + size);
    /* A second column in the same text would become a part of the name. */
    char *comma = strchr(at, ','), *close = comma == NULL ? NULL : strchr(comma, ')');
    return syntax->name[0] != 0 && (close == NULL || !ends_arguments(close));
}

bool syntax_read(char *text, struct syntax *syntax)
{
    char *first = text + strspn(text, BLANKS), *end = first + name_size(first);
    char *open = end + strspn(end, BLANKS);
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
    size_t size = syntax_keyword(*arguments, "distinct", "(\"");
    *arguments += size;
    return size > 0;
}

bool syntax_last_name(const char *path, char *name)
{
    const char *at = path;
    struct leat_path_step step;
    do {
        at = leat_path_step(path, at, &step);
    } while (at != NULL && *at != 0);
    if (at == NULL || step.name.size == 0) {
        return false;
    }
    name[leat_json_unescape(step.name, name)] = 0;
    return true;
}

bool syntax_is_name(const char *text)
{
    return text[0] != 0 && text[name_size(text)] == 0;
}
