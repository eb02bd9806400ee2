/* SPDX-License-Identifier: Apache-2.0 */
/* The grammar of casts and calls. A call with keywords among its arguments becomes a plain one. */
#include "parser.h"
#include "sql_base/functions/table.h"
#include "sql_base/functions/user.h"
#include "sql_base/values/times.h"

#include <ctype.h>
#include <stdlib.h>

static char *in_lower_case(char *text)
{
    for (char *at = text; *at != 0; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return text;
}

/* ---- Casts ---- */

static int parse_type_number(struct parser *parser)
{
    enum { NUMBER_LIMIT = 1000 }; /* Any larger precision has the same effect. */
    int sign = token_is(parser->token, "-") ? -1 : 1;
    (void)parser_take(parser, "+ -");
    if (parser->token.kind != TOKEN_NUMBER) {
        parser_refuse(parser, "expected a number");
    }
    long number = strtol(parser_advance(parser).at, NULL, 10);
    return sign * (number > NUMBER_LIMIT ? NUMBER_LIMIT : (int)number);
}

static bool continues_type(const struct parser *parser, bool any_word)
{
    struct token token = parser->token;
    if (any_word) {
        return (token.kind == TOKEN_NAME || token.kind == TOKEN_STRING) &&
               !token_is_reserved(token);
    }
    return token_is(token, "precision varying without") ||
           (token_is(token, "with") && !token_is(parser_peek(parser, 1), "(")) ||
           (token_is(parser->previous, "with without local time") &&
            token_is(token, "local time zone"));
}

void parse_type(struct parser *parser, struct node *node, bool any_words)
{
    enum { WORD_LIMIT = 16 };
    struct tree *tree = parser->tree;
    struct sql_cast *cast = node->cast = tree_allocate(tree, sizeof *cast);
    const char *type = "", *start = parser->token.at;
    cast->precision = -1;
    for (int count = 0; count < WORD_LIMIT && continues_type(parser, any_words || count == 0);
         count++) {
        char *word = tree_name(tree, token_first_step(parser_advance(parser)));
        type = tree_format(tree, "%s%s%s", type, count == 0 ? "" : " ", in_lower_case(word));
        if (parser_take(parser, "(")) {
            cast->precision = parse_type_number(parser);
            cast->scale = parser_take(parser, ",") ? parse_type_number(parser) : 0;
            parser_expect(parser, ")");
        }
    }
    if (strncmp(parser->token.at, "[]", 2) == 0) {
        tree_refuse(
            tree, start, "a type with [] is not supported",
            tree_format(tree,
                        "declare a column as ARRAY<%s>; in an expression leave out the cast, and "
                        "read an item with item_at(x, n), which counts from 1",
                        sql_quote((leat_bytes){start, (size_t)(parser->token.at - start)}).text));
    }
    cast->target = sql_cast_target(type);
    if (cast->target == CAST_UNKNOWN) {
        tree_refuse(tree, start, tree_format(tree, "unknown type \"%s\"", type),
                    "the types are " CAST_TYPES);
    }
}

/* ---- Arguments. These functions read what stands between the brackets. ---- */

static void add_argument(struct parser *parser, struct node *call)
{
    tree_add(parser->tree, call, parse_expression(parser, LEVEL_OR));
}

static void add_word(struct parser *parser, struct node *call)
{
    const char *word = tree_name(parser->tree, token_first_step(parser_name(parser)));
    tree_add(parser->tree, call, parser_text(parser, word));
}

static void parse_cast(struct parser *parser, struct node *node)
{
    node->type = NODE_CAST;
    add_argument(parser, node);
    parser_expect(parser, "AS");
    parse_type(parser, node, true);
    node->cast->is_plain = token_is(node->token, "cast");
    node->cast->tries = !node->cast->is_plain;
}

static void parse_struct(struct parser *parser, struct node *call)
{
    call->name = "json_build_object";
    do {
        add_word(parser, call);
        if (!parser_take(parser, ":=")) {
            parser_refuse(parser, "write STRUCT(name := x, ...)");
        }
        add_argument(parser, call);
    } while (parser_take(parser, ","));
}

/* In ksqlDB's MAP, each name is an expression. */
static void parse_map(struct parser *parser, struct node *call)
{
    call->name = "json_build_object";
    while (!token_is(parser->token, ")") && (call->count == 0 || parser_take(parser, ","))) {
        add_argument(parser, call);
        if (!parser_take(parser, ":=")) {
            parser_refuse(parser, "write MAP('name' := x, ...)");
        }
        add_argument(parser, call);
    }
}

static bool is_at_trim_side(const struct parser *parser)
{
    struct token next = parser_peek(parser, 1);
    return token_is(parser->token, "from") ||
           (token_is(parser->token, "both leading trailing") && next.kind != TOKEN_SYMBOL);
}

static void parse_trim(struct parser *parser, struct node *call)
{
    if (parser_take(parser, "leading trailing")) {
        call->name = token_is(parser->previous, "leading") ? "ltrim" : "rtrim";
    } else {
        (void)parser_take(parser, "both");
    }
    struct node *characters =
        token_is(parser->token, "from") ? NULL : parse_expression(parser, LEVEL_OR);
    parser_expect(parser, "FROM");
    add_argument(parser, call);
    if (characters != NULL) {
        tree_add(parser->tree, call, characters);
    }
}

static void parse_substring(struct parser *parser, struct node *call)
{
    call->name = "#substring";
    if (parser_take(parser, "from")) {
        add_argument(parser, call);
    } else {
        tree_add(parser->tree, call, parser_text(parser, ""));
        call->children[1]->value = sql_integer(1);
    }
    if (parser_take(parser, "for")) {
        add_argument(parser, call);
    }
}

/* Reads what comes before the first argument in the plain call, if a keyword announces it. */
static void parse_leading_argument(struct parser *parser, struct node *call)
{
    if (node_calls(call, "position") && parser_take(parser, "in ,")) {
        call->name = "strpos";
        add_argument(parser, call);
    } else if (node_calls(call, "floor ceil ceiling") && parser_take(parser, "to")) {
        call->name = node_calls(call, "floor") ? "date_trunc" : "#ceil_time";
        add_word(parser, call);
    } else if (node_calls(call, "trim") && parser_take(parser, "from")) {
        add_argument(parser, call);
    }
}

static bool is_at_unit(const struct parser *parser, const struct node *call)
{
    const struct sql_function *function = sql_function_find(call->name, -1);
    const leat_bytes word = {parser->token.at, (size_t)parser->token.size};
    struct sql_interval interval;
    return function != NULL && (function->traits & FUNCTION_UNIT_FIRST) != 0 &&
           token_is(parser_peek(parser, 1), ",") && sql_interval_of_unit(word, &interval);
}

static void parse_arguments(struct parser *parser, struct node *call)
{
    call->distinct = token_is(parser->token, "distinct");
    (void)parser_take(parser, "distinct all");
    call->is_star = parser_take(parser, "*");
    if (call->is_star || token_is(parser->token, ")")) {
        return;
    }
    if (is_at_unit(parser, call)) {
        add_word(parser, call);
    } else {
        struct node *first =
            parse_expression(parser, node_calls(call, "position") ? LEVEL_ORDER : LEVEL_OR);
        parse_leading_argument(parser, call);
        tree_add(parser->tree, call, first);
    }
    if (node_calls(call, "substring substr") && token_is(parser->token, "from for")) {
        parse_substring(parser, call);
    } else if (parser_take(parser, ",")) {
        parse_list(parser, call);
    }
    parse_order(parser, call);
}

/* In a job, WITHIN GROUP is another place for the ORDER BY of an aggregate. */
static void parse_within_group(struct parser *parser, struct node *call)
{
    if (parser->tree->form == TREE_JOB && node_clause(call, CLAUSE_ORDER) == NULL &&
        token_is(parser_peek(parser, 1), "group") && token_is(parser_peek(parser, 2), "(") &&
        parser_take(parser, "within")) {
        parser_expect(parser, "GROUP");
        parser_expect(parser, "(");
        parse_order(parser, call);
        parser_expect(parser, ")");
    }
}

/* FILTER and OVER are also names. */
static void parse_filter_and_window(struct parser *parser, struct node *call)
{
    if (token_is(parser_peek(parser, 1), "(") && parser_take(parser, "filter")) {
        parser_expect(parser, "(");
        parser_expect(parser, "WHERE");
        parse_condition(parser, call, CLAUSE_WHERE);
        parser_expect(parser, ")");
    }
    struct token next = parser_peek(parser, 1);
    bool is_name =
        (next.kind == TOKEN_NAME || next.kind == TOKEN_STRING) && !token_is_reserved(next);
    call->is_window = (is_name || token_is(next, "(")) && parser_take(parser, "over");
    if (call->is_window && is_name) {
        (void)parser_advance(parser);
    } else if (call->is_window) {
        tree_add(parser->tree, call, parse_window(parser));
    }
}

/* Reads a call of a user's function in C. The call gets a name that no shipped function has, so
   that no later pass takes it for the one that it hides. */
static void parse_user_call(struct parser *parser, struct node *call)
{
    struct tree *tree = parser->tree;
    if (!token_is(parser->token, ")")) {
        parse_list(parser, call);
    }
    const leat_function *user = sql_user_find(tree->functions, call->name, call->count);
    if (user == NULL) {
        char usage[LEAT_USAGE_SIZE];
        leat_function_usage(sql_user_find(tree->functions, call->name, -1), usage);
        tree_refuse(tree, call->token.at,
                    tree_format(tree, "wrong number of arguments to function %s()", call->name),
                    tree_format(tree, "its plugin declares %s", usage));
    }
    struct sql_user_function *made = tree_allocate(tree, sizeof *made);
    sql_user_make_row(user, made);
    call->site.function = &made->row;
    call->name = tree_format(tree, "#user:%s", call->name);
    parser_expect(parser, ")");
}

struct node *parse_call(struct parser *parser)
{
    struct tree *tree = parser->tree;
    struct node *call = parser_begin(parser, NODE_CALL);
    struct token name = parser_advance(parser);
    if (name.kind == TOKEN_PATH) {
        tree_refuse(tree, name.at, tree_format(tree, "no such function: %.*s", name.size, name.at),
                    NULL);
    }
    call->name = in_lower_case(tree_name(tree, token_first_step(name)));
    parser_expect(parser, "(");
    if (sql_user_find(tree->functions, call->name, -1) != NULL) {
        parse_user_call(parser, call);
        return parser_end(parser, call);
    }
    if (token_is(name, "cast try_cast")) {
        parse_cast(parser, call);
    } else if (token_is(name, "extract")) {
        call->name = "date_part";
        add_word(parser, call);
        parser_expect(parser, "FROM");
        add_argument(parser, call);
    } else if (token_is(name, "struct struct_pack")) {
        parse_struct(parser, call);
    } else if (token_is(name, "map")) {
        parse_map(parser, call);
    } else if (token_is(name, "trim") && is_at_trim_side(parser)) {
        parse_trim(parser, call);
    } else {
        parse_arguments(parser, call);
    }
    parser_expect(parser, ")");
    if (call->type == NODE_CALL) {
        parse_within_group(parser, call);
        parse_filter_and_window(parser, call);
    }
    return parser_end(parser, call);
}
