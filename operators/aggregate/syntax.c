/* SPDX-License-Identifier: Apache-2.0 */
#include "syntax.h"

#include "record/json/json.h"
#include "record/json/path.h"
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
    bool open = *at == '"' || token.unclosed || leat_sql_opens_nested(token) ||
                (token.kind == SQL_SPACE && at[token.size] == 0);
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

const char *syntax_skip_blanks(const char *at)
{
    return at + strspn(at, BLANKS);
}

leat_bytes syntax_trimmed(leat_bytes text)
{
    const char *at = text.data, *end = at + text.size;
    while (end > at && isspace((unsigned char)end[-1])) {
        end--;
    }
    at = at == end ? at : syntax_skip_blanks(at);
    return (leat_bytes){at, (size_t)(end - at)};
}

const char *syntax_matching_bracket(const char *at)
{
    for (int depth = 1; *at != 0; at += syntax_token(at).size) {
        depth += (*at == '(') - (*at == ')');
        if (depth == 0) {
            return at;
        }
    }
    return NULL;
}

static char *matching_bracket(char *at)
{
    const char *found = syntax_matching_bracket(at);
    return found == NULL ? NULL : at + (found - at);
}

const char *syntax_find_outside_brackets(const char *at, const char *word)
{
    while (at != NULL && *at != 0 && *at != ')') {
        struct sql_token token = syntax_token(at);
        if (leat_sql_is_one_of(token.text, token.size, word)) {
            return at;
        }
        at = *at == '(' ? syntax_matching_bracket(at + 1) : at + token.size - 1;
        at = at == NULL ? NULL : at + 1;
    }
    return NULL;
}

/* The size of WITHIN GROUP and the blanks around it, or 0. */
static size_t within_group_size(const char *at)
{
    size_t within = syntax_keyword(at, "within", "");
    size_t group = within == 0 ? 0 : syntax_keyword(at + within, "group", "(");
    return group == 0 ? 0 : within + group;
}

/* The size of ORDER BY and the blanks around it, or 0. */
static size_t order_by_size(const char *at)
{
    size_t order = syntax_keyword(at, "order", "");
    size_t by = order == 0 ? 0 : syntax_keyword(at + order, "by", "(\"");
    return by == 0 ? 0 : order + by;
}

const char *syntax_end_of_call(const char *open)
{
    const char *close = syntax_matching_bracket(open + 1);
    if (close == NULL) {
        return NULL;
    }
    size_t size = within_group_size(close + 1) + syntax_keyword(close + 1, "filter", "(");
    return size > 0 && close[1 + size] == '(' ? syntax_end_of_call(close + 1 + size) : close + 1;
}

static bool ends_arguments(const char *at)
{
    return syntax_keyword(at + 1, "as", "") > 0 || syntax_keyword(at + 1, "filter", "(") > 0 ||
           within_group_size(at + 1) > 0;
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

/* Returns the end of WITHIN GROUP (ORDER BY ...), `at` if it is not there, or NULL at a mistake. */
static char *read_within_group(char *at, struct syntax *syntax)
{
    size_t size = within_group_size(at);
    if (size == 0) {
        return at;
    }
    size_t order_by = at[size] == '(' ? order_by_size(at + size + 1) : 0;
    char *close = order_by == 0 ? NULL : matching_bracket(at + size + 1);
    if (close == NULL) {
        return NULL;
    }
    *close = 0;
    syntax->order = trim(at + size + 1 + order_by);
    return close + 1;
}

/* Reads what follows the call or the field. */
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
    char *tail = read_within_group(close + 1, syntax);
    return tail != NULL && read_tail(tail, syntax);
}

char *syntax_take_order(char *arguments)
{
    for (const char *at = arguments; (at = syntax_find_outside_brackets(at, "order")) != NULL;
         at += strlen("order")) {
        size_t size = order_by_size(at);
        if (size > 0 && at > arguments) {
            char *order = arguments + (at - arguments);
            *order = 0;
            (void)trim(arguments);
            return trim(order + size);
        }
    }
    return NULL;
}

/* The beginning of the word with which the text ends, if a blank stands before it, or else NULL. */
static char *last_word(char *text, char *end, const char *word)
{
    while (end > text && isspace((unsigned char)end[-1])) {
        end--;
    }
    size_t size = strlen(word);
    bool found = (size_t)(end - text) > size && isspace((unsigned char)*(end - size - 1)) &&
                 leat_sql_is_one_of(end - size, size, word);
    return found ? end - size : NULL;
}

bool syntax_take_last_words(char *text, const char *before, const char *last)
{
    char *first = last_word(text, strchr(text, 0), last);
    first = first == NULL || before == NULL ? first : last_word(text, first, before);
    if (first != NULL) {
        *first = 0;
        (void)trim(text);
    }
    return first != NULL;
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
