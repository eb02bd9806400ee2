/* SPDX-License-Identifier: Apache-2.0 */
#include "create_table.h"

#include "foreign_syntax.h"
#include "record/sql_lexer.h"

#include <string.h>

/* An error is one short line, so a longer statement shows dots for its columns. */
enum { SHOWN_SIZE = 300 };

struct translation {
    struct tree *tree;
    struct text columns, fields; /* The second has the names of the value's columns, in quotes. */
    struct text options, remarks;
    bool is_database, skips_errors;
};

static bool is_end(struct token token)
{
    return token.kind == TOKEN_END || token_is(token, ";");
}

static const char *text_of(struct tree *tree, struct token token)
{
    return token.kind == TOKEN_STRING || token.kind == TOKEN_NAME
               ? tree_name(tree, token_first_step(token))
               : "";
}

/* Copies the list without its comments and line breaks. Returns the token after it. */
static struct token read_columns(struct translation *to, struct token token)
{
    const char *field = NULL;
    bool begins_column = false, is_computed = false;
    for (int depth = 0; !is_end(token) && (depth > 0 || token_is(token, "("));) {
        const struct token next = job_next_token(token);
        int size = *token.at == '[' ? 1 : token.size;
        if (begins_column) {
            is_computed = token_is(next, "as for");
            field = is_computed || token_is(token, "primary constraint") ? NULL
                                                                         : text_of(to->tree, token);
        } else if (depth == 1 && token_is(token, "metadata")) {
            field = NULL;
        } else if (depth == 1 && field != NULL && token_is(token, ", )")) {
            text_format(to->tree, &to->fields, "%s%s", to->fields.size > 0 ? ", " : "",
                        text_quoted(to->tree, field, '\''));
        }
        begins_column = token_is(token, depth == 0 ? "(" : ",") && depth <= 1;
        depth += token_is(token, is_computed ? "(" : "( <") || *token.at == '[';
        depth -= token_is(token, is_computed ? ") ]" : ") ] > >>") ? size : 0;
        bool has_blank =
            depth > 0 && next.at > token.at + size && !token_is(token, "(") && !token_is(next, ")");
        text_format(to->tree, &to->columns, "%.*s%s", size, token.at, has_blank ? " " : "");
        token = next;
    }
    return token;
}

static void add_option(struct translation *to, const char *name, const char *value)
{
    text_format(to->tree, &to->options, "%s%s = %s", to->options.size > 0 ? ", " : "", name, value);
}

static void add_topics(struct translation *to, const char *list)
{
    struct text topics = {0};
    for (const char *at = text_quoted(to->tree, list, '\''); *at != 0; at++) {
        text_add(to->tree, &topics, *at == ';' ? "', '" : at, *at == ';' ? strlen("', '") : 1);
    }
    bool has_many = strchr(list, ';') != NULL;
    add_option(to, has_many ? "topics" : "topic",
               tree_format(to->tree, has_many ? "ARRAY[%s]" : "%s", text_string(&topics)));
}

/* Flink writes Avro and Protobuf without the frame of a registry, unless the name says so. */
static void add_format(struct translation *to, const char *option, const char *name, bool of_flink)
{
    static const char *const types[][2] = {
        {"avro avro-confluent avro-registry debezium-avro-confluent avro-debezium-registry",
         "'avro'"},
        {"protobuf proto-registry", "'protobuf'"},
        {"json_sr json-registry", "'json_schema'"},
        {"csv delimited", "'csv'"}};
    bool of_key = strcmp(option, "key_format") == 0;
    bool is_known = leat_sql_is_among(name, of_key ? "json raw kafka none" : "json debezium-json");
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (leat_sql_is_among(name, types[i][0])) {
            add_option(to, option, types[i][1]);
            is_known = true;
        }
    }
    if (!is_known) {
        text_format(to->tree, &to->remarks,
                    "; there is no format '%.40s', so convert the records with CREATE OPERATOR",
                    name);
    } else if (of_flink && leat_sql_is_among(name, "avro protobuf")) {
        add_option(to, tree_format(to->tree, "%s.framing", option), "'none'");
        add_option(to, tree_format(to->tree, "%s.schema", option), "'FILE'");
    } else if (leat_sql_is_among(name, "csv delimited")) {
        add_option(to, tree_format(to->tree, "%s.columns", option),
                   tree_format(to->tree, "ARRAY[%s]", of_key ? "..." : text_string(&to->fields)));
    } else if (strstr(name, "debezium") != NULL) {
        add_option(to, "format.unwrap", "'debezium'");
    }
}

static void read_option(struct translation *to, struct token key, const char *value)
{
    const char *name = text_of(to->tree, key);
    if (leat_sql_is_among(name, "topic kafka_topic")) {
        add_topics(to, value);
    } else if (leat_sql_is_among(name, "topic-pattern")) {
        add_option(to, "pattern", text_quoted(to->tree, value, '\''));
    } else if (leat_sql_is_among(name, "format value.format value_format key.format key_format")) {
        add_format(to, leat_sql_is_among(name, "key.format key_format") ? "key_format" : "format",
                   value, key.kind == TOKEN_STRING);
    } else if (leat_sql_is_among(
                   name, "debezium-json.schema-include value.debezium-json.schema-include") &&
               leat_sql_is_among(value, "true")) {
        add_option(to, "format.type", "'connect_json'");
        add_option(to, "key_format", "'connect_json'");
    } else if (strstr(name, ".ignore-parse-errors") != NULL && leat_sql_is_among(value, "true")) {
        to->skips_errors = true;
    } else if (leat_sql_is_among(name, "connector")) {
        to->is_database = leat_sql_is_among(value, "jdbc");
    } else if (leat_sql_is_among(name, "scan.startup.mode") &&
               leat_sql_is_among(value, "latest-offset")) {
        add_option(to, "start", "'latest'");
    } else if (leat_sql_is_among(name, "value.fields-include") &&
               leat_sql_is_among(value, "except_key")) {
        text_format(to->tree, &to->remarks,
                    "; a stream reads its key with METADATA FROM 'key' or 'key.FIELD'");
    }
}

static bool is_inserted_into(struct tree *tree, const char *name)
{
    name = text_in_lower_case(tree, name);
    for (struct token token = token_read(tree->begin, true); token.kind != TOKEN_END;
         token = job_next_token(token)) {
        struct token next = job_next_token(token);
        if (token_is(token, "into") && leat_sql_is_among(text_of(tree, next), name) &&
            token_is(job_next_token(next), "select with")) {
            return true;
        }
    }
    return false;
}

static const char *translate(const struct parser *parser, const char *name)
{
    struct tree *tree = parser->tree;
    struct translation to = {tree};
    for (struct token token = read_columns(&to, parser->token); !is_end(token);
         token = job_next_token(token)) {
        const struct token next = job_next_token(token);
        if (token_is(token, "as")) {
            return tree_format(tree, "CREATE VIEW %s AS its query, and a CREATE SINK for that view",
                               name);
        }
        if (token_is(next, "=")) {
            read_option(&to, token, text_of(tree, job_next_token(next)));
        }
    }
    const char *with = to.options.size == 0 ? "" : tree_format(tree, " WITH (%s)", to.options.data);
    if (is_inserted_into(tree, name)) {
        if (to.is_database) {
            with = " WITH (use = 'postgresql', params.upsert = 'TABLE', params.connection = ...), "
                   "or with 'mysql', or with 'sqlite' and params.file";
        }
        return tree_format(tree,
                           "CREATE VIEW v AS the query of its INSERT, and CREATE SINK %s FROM v%s",
                           name, with);
    }
    if (to.skips_errors) {
        text_format(
            tree, &to.remarks,
            "; for ignore-parse-errors, SET on_error = 'skip' skips each failed record of the job");
    }
    bool fits =
        to.columns.size > 0 && to.columns.size + to.options.size + to.remarks.size < SHOWN_SIZE;
    return tree_format(tree, "CREATE SOURCE %s %s%s%s", name, fits ? to.columns.data : "(...)",
                       with, text_string(&to.remarks));
}

void create_table_refuse(struct parser *parser, struct job_statement *statement)
{
    const char *kind = token_is(parser_advance(parser), "table") ? "TABLE" : "STREAM";
    if (parser_take(parser, "if")) {
        parser_expect(parser, "NOT");
        parser_expect(parser, "EXISTS");
    }
    statement->kind = STATEMENT_SOURCE;
    statement->name = parser->token.kind == TOKEN_PATH
                          ? tree_name(parser->tree, token_last_step(parser_advance(parser)))
                          : job_parse_name(parser);
    refuse(parser->tree, statement->at, "CREATE %s is not supported; write %s", kind,
           translate(parser, statement->name));
}

void create_table_refuse_options(struct parser *parser, const struct job_statement *statement,
                                 const char *at)
{
    refuse(parser->tree, at, "the name of an option has no single quotes; write %s",
           translate(parser, statement->name));
}
