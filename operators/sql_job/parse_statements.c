/* SPDX-License-Identifier: Apache-2.0 */
/* The grammar of SET and CREATE. */
#include "create_table.h"
#include "final_select.h"
#include "sql_base/values/times.h"
#include "syntax.h"

#include <string.h>
#include <strings.h>

enum { COLUMN_LIMIT = 400, PATH_LIMIT = 16 };

const char *job_parse_name(struct parser *parser)
{
    if (parser->token.kind == TOKEN_STRING) {
        parser_refuse(parser, "a name has double quotes or none");
    }
    struct token token = parser_name(parser);
    if (token_first_step(token).size == 0) {
        refuse(parser->tree, token.at, "this name is empty; write one");
    }
    return tree_name(parser->tree, token_first_step(token));
}

bool job_is_named(struct tree *tree, const struct node *node, const char *name)
{
    return node != NULL && node->type == NODE_NAME && node->token.kind == TOKEN_NAME &&
           strcasecmp(tree_name(tree, token_first_step(node->token)), name) == 0;
}

struct names job_parse_names(struct parser *parser)
{
    struct names names = {0};
    parser_expect(parser, "(");
    do {
        const char *name = job_parse_name(parser);
        *list_add(parser->tree, names) = name;
    } while (parser_take(parser, ","));
    parser_expect(parser, ")");
    return names;
}

void job_parse_expressions(struct parser *parser, struct nodes *list)
{
    do {
        struct node *node = parse_expression(parser, LEVEL_OR);
        if (list->count == COLUMN_LIMIT) {
            refuse(parser->tree, node->text.data, "this list is too long; it takes %d items",
                   COLUMN_LIMIT);
        }
        *list_add(parser->tree, *list) = node;
    } while (parser_take(parser, ","));
}

bool job_read_period(struct tree *tree, const struct node *node, int *months, int64_t *ms)
{
    if (!node_calls(node, "#interval") || node->children[0]->type != NODE_LITERAL) {
        return false;
    }
    const struct node *count = node->children[0];
    const leat_bytes unit = node->count > 1 ? node->children[1]->value.text : (leat_bytes){"", 0};
    const char *text = tree_format(tree, "%s %.*s",
                                   count->token.kind == TOKEN_STRING
                                       ? tree_name(tree, token_first_step(count->token))
                                       : tree_format(tree, "%s%.*s", count->negated ? "-" : "",
                                                     count->token.size, count->token.at),
                                   (int)unit.size, (const char *)unit.data);
    struct sql_interval interval;
    if (!sql_interval_read((leat_bytes){text, strlen(text) - (unit.size == 0)}, &interval)) {
        refuse(tree, node->text.data, "this is not an interval; write it as INTERVAL '5' MINUTE");
    }
    if (interval.us % 1000 != 0) {
        refuse(tree, node->text.data,
               "this interval needs a fixed length of whole milliseconds; round it");
    }
    *months = interval.months;
    *ms = (int64_t)interval.days * (SQL_DAY_US / 1000) + interval.us / 1000;
    return true;
}

bool job_read_interval(struct tree *tree, const struct node *node, int64_t *ms)
{
    int months = 0;
    bool is_interval = job_read_period(tree, node, &months, ms);
    if (months != 0) {
        refuse(tree, node->text.data,
               "this interval needs a fixed length, since only the size of TUMBLE may be months or "
               "years; write it in days");
    }
    return is_interval;
}

/* ---- Options ---- */

static void read_value(struct tree *tree, const struct node *node, struct entry *value)
{
    *value = (struct entry){ENTRY_LITERAL, .at = node->text.data};
    if (node->type == NODE_LITERAL && node->token.kind == TOKEN_STRING) {
        value->kind = ENTRY_TEXT;
        value->text = tree_name(tree, token_first_step(node->token));
    } else if (node->type == NODE_NAME && token_is(node->token, "true false")) {
        value->text = token_is(node->token, "true") ? "true" : "false";
    } else if (node->type == NODE_LITERAL && leat_json_is_number(node->text)) {
        value->text = tree_format(tree, "%.*s", (int)node->text.size, value->at);
    } else if (node_calls(node, "json_build_array")) {
        value->kind = ENTRY_LIST;
        for (int i = 0; i < node->count; i++) {
            read_value(tree, node->children[i], entry_member(tree, value, NULL));
        }
    } else {
        refuse(tree, value->at,
               "this is not a value of an option; write a text in single quotes, a number, true, "
               "false or ARRAY[...]");
    }
}

static void parse_option(struct parser *parser, struct job_statement *statement)
{
    struct tree *tree = parser->tree;
    struct option option = {parser->token.at};
    if (parser->token.kind != TOKEN_NAME && parser->token.kind != TOKEN_PATH) {
        parser_refuse(parser, "expected the name of an option, without single quotes");
    }
    struct token path = parser_advance(parser);
    struct step step;
    for (const char *at = NULL; token_step(path, &at, &step);) {
        if (step.is_index || option.path.count == PATH_LIMIT) {
            refuse(tree, step.at, "no option has such a path; set a whole list");
        }
        *list_add(tree, option.path) = tree_name(tree, step);
    }
    parser_expect(parser, "=");
    read_value(tree, parse_expression(parser, LEVEL_OR), &option.value);
    *list_add(tree, statement->options) = option;
}

static void parse_options(struct parser *parser, struct job_statement *statement)
{
    if (!parser_take(parser, "with")) {
        return;
    }
    parser_expect(parser, "(");
    do {
        parse_option(parser, statement);
    } while (parser_take(parser, ","));
    parser_expect(parser, ")");
}

/* ---- Columns ---- */

static bool is_same_name(struct tree *tree, const struct node *one, const struct node *other)
{
    const char *rests[2] = {0};
    struct step steps[2];
    bool is_same = one->type == NODE_NAME && other->type == NODE_NAME;
    while (is_same && token_step(one->token, &rests[0], &steps[0])) {
        is_same = token_step(other->token, &rests[1], &steps[1]) &&
                  strcasecmp(tree_name(tree, steps[0]), tree_name(tree, steps[1])) == 0;
    }
    return is_same && !token_step(other->token, &rests[1], &steps[1]);
}

static void parse_watermark(struct parser *parser, struct job_statement *statement)
{
    if (statement->time != NULL) {
        refuse(parser->tree, parser->previous.at, "this is a second WATERMARK; keep one");
    }
    parser_expect(parser, "FOR");
    statement->time = parse_expression(parser, LEVEL_POSTFIX);
    parser_expect(parser, "AS");
    const struct node *watermark = parse_expression(parser, LEVEL_OR), *column = watermark;
    if (watermark->type == NODE_ARITHMETIC && watermark->operation == '-' &&
        job_read_interval(parser->tree, watermark->children[1], &statement->disorder_ms)) {
        column = watermark->children[0];
        statement->states_limit = true;
    }
    if (statement->disorder_ms < 0 || !is_same_name(parser->tree, statement->time, column)) {
        refuse(
            parser->tree, watermark->text.data,
            "this is not a watermark; write WATERMARK FOR c AS c - INTERVAL '5' SECOND, with one "
            "column c");
    }
}

/* `column` is the one after which the words stand, or NULL. */
static void parse_primary_key(struct parser *parser, struct job_statement *statement,
                              struct node *column)
{
    if (statement->key.count > 0) {
        refuse(parser->tree, parser->previous.at,
               "this is a second PRIMARY KEY; write one, as PRIMARY KEY (a, b)");
    }
    parser_expect(parser, "KEY");
    if (column != NULL) {
        *list_add(parser->tree, statement->key) = column;
    } else {
        parser_expect(parser, "(");
        job_parse_expressions(parser, &statement->key);
        parser_expect(parser, ")");
    }
    if (!token_is(parser_peek(parser, 1), "null") && parser_take(parser, "not")) {
        parser_expect(parser, "ENFORCED");
    }
}

static const char *parse_text(struct parser *parser)
{
    if (parser->token.kind != TOKEN_STRING) {
        parser_refuse(parser, "expected a text in single quotes");
    }
    return tree_name(parser->tree, token_first_step(parser_advance(parser)));
}

/* Reads how the times of a column are written. */
static void parse_time_form(struct parser *parser, struct declared_column *column)
{
    if (column->type == NULL || !type_has_time(column->type)) {
        refuse(parser->tree, parser->previous.at,
               "only a column with a TIMESTAMP, DATE or TIME takes WITH; declare it as one, or "
               "leave WITH out");
    }
    parser_expect(parser, "(");
    do {
        const char **value = token_is(parser->token, "zone")     ? &column->zone
                             : token_is(parser->token, "unit")   ? &column->unit
                             : token_is(parser->token, "format") ? &column->format
                                                                 : NULL;
        if (value == NULL || *value != NULL) {
            parser_refuse(parser, "a column takes zone, unit and format, each at most once");
        }
        (void)parser_advance(parser);
        parser_expect(parser, "=");
        *value = parse_text(parser);
    } while (parser_take(parser, ","));
    parser_expect(parser, ")");
}

/* Reads one clause after the type of a column. Returns false if there is none. */
static bool parse_attribute(struct parser *parser, struct declared_column *column)
{
    if (column->type != NULL && column->metadata == NULL && parser_take(parser, "metadata")) {
        column->metadata_at = parser->previous.at;
        column->metadata = parser_take(parser, "from") ? parse_text(parser) : column->name;
        (void)parser_take(parser, "virtual");
    } else if (parser_take(parser, "not")) {
        parser_expect(parser, "NULL");
        column->is_not_null = true;
    } else if (parser_take(parser, "with")) {
        parse_time_form(parser, column);
    } else if (parser_take(parser, "comment")) {
        (void)parse_text(parser);
    } else {
        return parser_take(parser, "null");
    }
    return true;
}

/* The name of a constraint has no meaning here. */
static bool take_primary(struct parser *parser)
{
    if (token_is(parser_peek(parser, 2), "primary") && parser_take(parser, "constraint")) {
        (void)job_parse_name(parser);
    }
    return parser_take(parser, "primary");
}

static void parse_column(struct parser *parser, struct job_statement *statement)
{
    struct node *name = parser_begin(parser, NODE_NAME);
    struct declared_column column = {job_parse_name(parser), name->token.at};
    (void)parser_end(parser, name);
    if (statement->columns.count == COLUMN_LIMIT) {
        refuse(parser->tree, column.at,
               "this is one column too many; declare at most %d, and leave out those that no "
               "query reads",
               COLUMN_LIMIT);
    }
    struct type_remarks remarks = {0};
    if (parser_take(parser, "as")) {
        column.expression = parse_expression(parser, LEVEL_OR);
    } else {
        column.type = type_parse(parser, &remarks);
    }
    do {
        if (take_primary(parser)) {
            parse_primary_key(parser, statement, name);
        }
    } while (parse_attribute(parser, &column));
    if (remarks.bytes_at != NULL && column.metadata == NULL) {
        refuse(parser->tree, remarks.bytes_at,
               "a column of JSON cannot be a BLOB; declare it as TEXT, and decode it in a query");
    }
    *list_add(parser->tree, statement->columns) = column;
}

static void parse_columns(struct parser *parser, struct job_statement *statement)
{
    if (!parser_take(parser, "(")) {
        parser_refuse(parser, "expected the columns in brackets, as (id BIGINT, name TEXT)");
    }
    do {
        if (token_is(parser_peek(parser, 1), "for") && parser_take(parser, "watermark")) {
            parse_watermark(parser, statement);
        } else if (take_primary(parser)) {
            parse_primary_key(parser, statement, NULL);
        } else {
            parse_column(parser, statement);
        }
    } while (parser_take(parser, ","));
    parser_expect(parser, ")");
}

/* ---- Statements ---- */

static void parse_sink(struct parser *parser, struct job_statement *statement)
{
    parser_expect(parser, "FROM");
    if (parser->token.kind != TOKEN_NAME && parser->token.kind != TOKEN_PATH) {
        parser_refuse(parser, "expected the name of a view; a query needs CREATE VIEW");
    }
    statement->from = parser_advance(parser);
    if (parser_take(parser, "partition")) {
        parser_expect(parser, "BY");
        statement->partition = parse_expression(parser, LEVEL_OR);
    } else if (token_is(parser->token, "primary")) {
        statement->primary_key_at = parser_advance(parser).at;
        parser_expect(parser, "KEY");
        statement->primary_key = job_parse_names(parser);
    }
}

static void parse_create(struct parser *parser, struct job_statement *statement)
{
    static const char *const words[] = {"", "source", "view", "operator", "sink"};
    bool creates = parser_take(parser, "create");
    (void)parser_take(parser, "temporary");
    if (creates && token_is(parser->token, "table stream")) {
        create_table_refuse(parser, statement);
    }
    for (enum statement_kind kind = STATEMENT_SOURCE; creates && kind <= STATEMENT_SINK; kind++) {
        statement->kind = token_is(parser->token, words[kind]) ? kind : statement->kind;
    }
    if (statement->kind == STATEMENT_SET) {
        refuse(parser->tree, statement->at,
               "expected SET, or CREATE with SOURCE, VIEW, OPERATOR or SINK; a source reads a "
               "topic, a view has a query, and a sink writes a view");
    }
    (void)parser_advance(parser);
    if (token_is(parser_peek(parser, 1), "not") && parser_take(parser, "if")) {
        parser_expect(parser, "NOT");
        parser_expect(parser, "EXISTS");
    }
    statement->name_at = parser->token.at;
    statement->name = job_parse_name(parser);
    if (statement->kind == STATEMENT_VIEW) {
        if (token_is(parser->token, "(")) {
            statement->column_names = job_parse_names(parser);
        }
        parser_expect(parser, "AS");
        statement->query = job_parse_query(parser);
        return;
    }
    struct parser at_columns = *parser;
    if (statement->kind == STATEMENT_SINK) {
        parse_sink(parser, statement);
    } else {
        parse_columns(parser, statement);
    }
    if (statement->kind == STATEMENT_SOURCE && token_is(parser->token, "with") &&
        parser_peek(parser, 2).kind == TOKEN_STRING) {
        create_table_refuse_options(&at_columns, statement, parser_peek(parser, 2).at);
    }
    parse_options(parser, statement);
}

static void refuse_quoted_setting(struct parser *parser)
{
    if (parser->token.kind != TOKEN_STRING) {
        return;
    }
    const char *at = parser->token.at;
    if (strcmp(parse_text(parser), "table.local-time-zone") == 0) {
        refuse(parser->tree, at, "Leat has another name for this; write SET time_zone = 'ZONE'");
    }
    refuse(parser->tree, at,
           "SET takes a key of Leat without single quotes, as in SET workers = 2; leave out a "
           "setting of Flink or ksqlDB");
}

void job_parse_statement(struct parser *parser, struct job_statement *statement)
{
    statement->at = parser->token.at;
    if (parser_take(parser, "set")) {
        refuse_quoted_setting(parser);
        parse_option(parser, statement);
    } else if (token_is(parser->token, "insert")) {
        refuse(parser->tree, statement->at,
               "INSERT INTO is not supported; write CREATE VIEW v AS its query, and CREATE SINK "
               "name FROM v");
    } else if (token_is(parser->token, "select with (")) {
        final_select_parse(parser, statement);
    } else {
        parse_create(parser, statement);
    }
    if (parser->token.kind != TOKEN_END && !token_is(parser->token, ";")) {
        parser_refuse(parser, token_is(parser->token, "create set select")
                                  ? "end the statement before it with a semicolon"
                                  : NULL);
    }
}
