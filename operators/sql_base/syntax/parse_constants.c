/* SPDX-License-Identifier: Apache-2.0 */
/* The constants of PostgreSQL with a grammar of their own: E'a\tb' and the array '{a,b}'. */
#include "parser.h"
#include "record/json/json_escape.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

/* Reads up to `most` digits of a base. */
static uint32_t take_code(const char **at, int most, int base)
{
    char digits[sizeof "0010FFFF"] = "";
    size_t count = strspn(*at, base == 8 ? "01234567" : "0123456789abcdefABCDEF");
    count = count < (size_t)most ? count : (size_t)most;
    memcpy(digits, *at, count);
    *at += count;
    return (uint32_t)strtoul(digits, NULL, base);
}

/* Writes the character of an escape. Returns its size, or 0 if the escape is wrong. */
static size_t take_escape(const char **at, char *to)
{
    static const char letters[] = "bfnrt", controls[] = "\b\f\n\r\t";
    char sign = **at;
    if (sign >= '0' && sign <= '7') {
        *to = (char)take_code(at, 3, 8);
        return *to != 0;
    }
    ++*at;
    if (sign == 'u' || sign == 'U') {
        const char *end = *at + (sign == 'u' ? 4 : 8);
        uint32_t code = take_code(at, sign == 'u' ? 4 : 8, 16);
        bool is_character = code > 0 && code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
        return *at == end && is_character ? leat_utf8_encode(code, to) : 0;
    }
    const char *letter = strchr(letters, sign);
    *to = (char)(sign == 'x'      ? (char)take_code(at, 2, 16)
                 : letter != NULL ? controls[letter - letters]
                                  : sign);
    return *to != 0;
}

struct node *parse_escaped(struct parser *parser)
{
    struct token token = parser->token;
    char *text = tree_allocate(parser->tree, (size_t)token.size), *to = text;
    for (const char *at = token.at + strlen("E'"); at < token.at + token.size - 1;) {
        size_t size = 1;
        *to = *at++;
        at += *to == '\'';
        if (*to == '\\' && (size = take_escape(&at, to)) == 0) {
            parser_refuse(parser,
                          "an escape names no character; write them like \\t, \\x41 or \\u00e4");
        }
        to += size;
    }
    (void)parser_advance(parser);
    return parser_text(parser, text);
}

/* Writes the item at `*at` as JSON, and moves past it. Returns NULL if it is not a plain one. */
static char *take_item(const char **at, char *to)
{
    *at += strspn(*at, " ");
    bool is_quoted = **at == '"';
    leat_bytes item = {*at + is_quoted, strcspn(*at + is_quoted, is_quoted ? "\"\\" : ",{}\"\\")};
    const char *text = item.data;
    if (is_quoted ? text[item.size] != '"' : item.size == 0) {
        return NULL;
    }
    *at = text + item.size + is_quoted;
    while (!is_quoted && text[item.size - 1] == ' ') {
        item.size--;
    }
    if (!is_quoted && leat_sql_is_one_of(text, item.size, "null")) {
        return stpcpy(to, "null");
    }
    *to++ = '"';
    return stpcpy(to + leat_json_escape(item, to), "\"");
}

void parser_read_array_literal(struct parser *parser, struct node *node)
{
    enum { GROWTH = sizeof "\\u0000" };
    if (node->type != NODE_LITERAL || node->token.kind != TOKEN_STRING ||
        node->token.at[1] != '{') {
        return;
    }
    const char *at = tree_name(parser->tree, token_first_step(node->token));
    char *array = tree_allocate(parser->tree, GROWTH * (size_t)node->token.size), *to = array;
    bool is_empty = strcmp(at, "{}") == 0;
    do {
        *to++ = *at++ == '{' ? '[' : ',';
        to = is_empty ? to : take_item(&at, to);
    } while (to != NULL && *at == ',');
    if (to != NULL && strcmp(at, "}") == 0) {
        *to++ = ']';
        node->type = NODE_CONSTANT;
        node->value = sql_text(array, (size_t)(to - array));
    }
}
