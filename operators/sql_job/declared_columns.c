/* SPDX-License-Identifier: Apache-2.0 */
#include "declared_columns.h"

#include "dialect.h"
#include "foreign_syntax.h"
#include "messages.h"
#include "precision.h"
#include "record/sql_lexer.h"
#include "spellings.h"
#include "sql_base/functions/user.h"
#include "zones.h"

#include <string.h>
#include <strings.h>

/* A computed column has the SQL of those that it reads, so a chain of them may double each time. */
enum { DERIVATION_SIZE = 32 * 1024 };

static bool has_other_time(struct job *job, const struct job_statement *statement,
                           const struct column *column)
{
    return statement->time != NULL && !job_is_named(job->tree, statement->time, column->name);
}

static void read_timestamp(struct job *job, struct column *column)
{
    column->path = TIMESTAMP_PATH;
    if (type_is_time(column->type)) {
        column->before = "epoch_ms(";
        column->after = tree_format(job->tree, ")%s", column->type->cast);
    }
}

/* A key that is a JSON string stands for its text. Lineages keep the hash of the plain key. */
static const char *sql_of_derivation(const struct column *column)
{
    return column->derivation != NULL && strcmp(column->derivation, "record.key") == 0
               ? "CASE WHEN substr(record.key, 1, 1) = '\"' AND json_valid(record.key) THEN "
                 "record.key ->> '$' ELSE record.key END"
               : column->derivation;
}

/* Returns the scope of an expression over the records. It lacks columns that have no type yet. */
static struct scope scope_of_records(struct job *job, struct columns columns)
{
    struct scope scope = {job, .is_declaration = true};
    for (int i = 0; i < columns.count; i++) {
        struct column column = columns.items[i];
        if (column.derivation != NULL) {
            column.path = tree_format(job->tree, "(%s)", sql_of_derivation(&column));
        }
        if (column.type != NULL && !column.is_hidden) {
            *list_add(job->tree, scope.columns) = column;
        }
    }
    return scope;
}

/* ---- METADATA ---- */

static const char *sql_of_metadata(struct job *job, const struct declared_column *declared)
{
    const char *name = declared->metadata;
    const struct type *type = declared->type;
    if (leat_sql_is_among(name, "key") ||
        (leat_sql_is_among(name, "topic") && type->kind == TYPE_TEXT) ||
        (leat_sql_is_among(name, "partition offset") &&
         (type_is_number(type) || type->kind == TYPE_TEXT))) {
        return tree_format(job->tree, "record.%s", text_in_lower_case(job->tree, name));
    }
    if (leat_sql_is_among(name, "headers") && type->kind == TYPE_JSON &&
        (type->is_map || type->element == NULL)) {
        return "headers()";
    }
    if (strncmp(name, "key.", strlen("key.")) == 0) {
        return column_of_field(job, "key", name + strlen("key."), type).path;
    }
    if (strncmp(name, "header.", strlen("header.")) == 0) {
        return tree_format(job->tree, "header(%s)",
                           text_quoted(job->tree, name + strlen("header."), '\''));
    }
    refuse(job->tree, declared->metadata_at,
           "this METADATA is not supported; write FROM 'timestamp' for a TIMESTAMP, 'partition' or "
           "'offset' for a BIGINT, 'topic' for a TEXT, 'headers' for a MAP, or 'key', 'key.FIELD' "
           "or 'header.NAME'");
}

/* The check of a table's rows takes such a column from the record's key already. */
static bool reads_primary_key(struct job *job, const struct job_statement *statement,
                              const struct declared_column *declared)
{
    bool is_part = false;
    for (int i = 0; i < statement->key.count; i++) {
        is_part |= job_is_named(job->tree, statement->key.items[i], declared->name);
    }
    return is_part &&
           ((statement->key.count == 1 && leat_sql_is_among(declared->metadata, "key")) ||
            strcmp(declared->metadata, tree_format(job->tree, "key.%s", declared->name)) == 0);
}

static void read_metadata(struct job *job, const struct job_statement *statement,
                          struct column *column)
{
    const struct declared_column *declared = column->declaration;
    if (leat_sql_is_among(declared->metadata, "timestamp") &&
        (column->type->kind == TYPE_INTEGER || type_is_time(column->type))) {
        if (has_other_time(job, statement, column)) {
            refuse(job->tree, declared->at,
                   "the WATERMARK of another column replaces the record's timestamp; write "
                   "WATERMARK FOR this column, or leave one of the two out");
        }
        read_timestamp(job, column);
    } else if (!reads_primary_key(job, statement, declared)) {
        column->derivation = tree_format(job->tree, "%s%s", sql_of_metadata(job, declared),
                                         column->type->kind == TYPE_JSON ? "::json" : "");
    }
}

/* ---- Computed columns ---- */

static void set_type(struct job *job, struct column *column, const struct type *type)
{
    const struct declared_column *declared = column->declaration;
    *column = column_of_field(job, "value", declared->name, type);
    column->declaration = declared;
}

static bool is_clock(const struct job *job, const struct node *node)
{
    return (node_calls(node, "proctime now") && node->count == 0 &&
            sql_user_find(job->functions, node->name, -1) == NULL) ||
           token_is(node->token, "current_timestamp localtimestamp");
}

static bool declares_metadata(struct token name)
{
    const struct token type = job_next_token(name);
    return token_is(type, "int integer bigint") && token_is(job_next_token(type), "metadata not");
}

/* Returns whether the file selects a star, or has the column's name elsewhere than after AS OF. */
static bool may_be_read(struct tree *tree, const struct declared_column *declared)
{
    for (struct token token = token_read(tree->begin, true); token.kind != TOKEN_END;
         token = job_next_token(token)) {
        const struct token next = job_next_token(token);
        bool is_name = (next.kind == TOKEN_NAME || next.kind == TOKEN_PATH) &&
                       next.at != declared->at && !token_is(token, "of") &&
                       !token_is(job_next_token(next), "( by") && !declares_metadata(next);
        if ((is_name && !token_last_step(next).is_index &&
             strcasecmp(tree_name(tree, token_last_step(next)), declared->name) == 0) ||
            (token_is(next, "*") && token_is(token, "select distinct all , ."))) {
            return true;
        }
    }
    return false;
}

/* No column reads the clock, since a replay must give the same rows. */
static void declare_clock(struct job *job, const struct job_statement *statement,
                          struct column *column)
{
    const struct node *call = column->declaration->expression;
    set_type(job, column,
             type_of_kind(token_is(call->token, "localtimestamp") ? TYPE_TIMESTAMP : TYPE_INSTANT));
    read_timestamp(job, column);
    column->meaning.is_proctime = node_calls(call, "proctime");
    column->meaning.is_time =
        column->meaning.is_proctime && statement->time == NULL && statement->key.count == 0;
    if (has_other_time(job, statement, column)) {
        if (column->meaning.is_proctime && !may_be_read(job->tree, column->declaration)) {
            return;
        }
        (column->meaning.is_proctime ? job_note : job_warn)(
            job, call->text.data,
            "%s has the time of the WATERMARK's column, and not that of the clock; use it only in "
            "AS OF, or write that column",
            sql_quote(call->text).text);
    } else {
        job_note(job, call->text.data,
                 "%s is the record's timestamp, and not the time of the clock; if records may be "
                 "out of order, give the WATERMARK FOR %s an interval",
                 sql_quote(call->text).text, column->name);
    }
}

static void declare_computed(struct job *job, const struct job_statement *statement,
                             struct columns columns, struct column *column)
{
    const struct node *expression = column->declaration->expression;
    const struct scope scope = scope_of_records(job, columns);
    const char *sql = print_result(&scope, expression);
    const struct type *type = precision_type(&scope, expression);
    if (strlen(sql) > DERIVATION_SIZE) {
        refuse(job->tree, expression->text.data,
               "this computed column is too long; compute it in a view");
    }
    bool is_time = job_is_named(job->tree, statement->time, column->name);
    set_type(job, column,
             is_time && type->kind == TYPE_UNKNOWN ? type_of_kind(TYPE_TIMESTAMP) : type);
    column->derivation = sql;
}

/* ---- The key and the time ---- */

static struct reference find_declared(struct job *job, struct columns columns,
                                      const struct node *name, bool takes_field)
{
    const struct reference found =
        name->type == NODE_NAME ? names_require(job, columns, name) : (struct reference){0};
    if (found.column == NULL || found.from_one != NULL || (found.steps[0] != 0 && !takes_field)) {
        refuse(job->tree, name->text.data,
               "this is not a column; write the name of a declared one");
    }
    return found;
}

static void add_key_part(struct job *job, struct relation *relation, const struct node *name)
{
    const struct columns columns = relation->columns;
    struct column *column =
        &columns.items[find_declared(job, columns, name, false).column - columns.items];
    if (column->derivation != NULL || column->declaration->expression != NULL) {
        refuse(job->tree, name->text.data,
               "the record's key does not hold \"%s\"; leave PRIMARY KEY out, and keep the last "
               "row of each with ROW_NUMBER",
               column->name);
    }
    if (column->meaning.key_part == 0) {
        *list_add(job->tree, relation->key) =
            (struct key_part){column->name, column->type,
                              .zone = type_is_instant(column->type) ? column->zone : NULL};
        column->meaning.key_part = relation->key.count;
    }
}

/* A field of a ROW becomes a hidden column, which names.c finds by that field's path. */
static void declare_time(struct job *job, const struct job_statement *statement,
                         struct columns *columns)
{
    const struct reference found = find_declared(job, *columns, statement->time, true);
    const char *at = statement->time->text.data;
    struct column *column = &columns->items[found.column - columns->items];
    if (!type_is_time(found.type) && found.type->kind != TYPE_INTEGER) {
        refuse(job->tree, at, "\"%s\" is %s, so it is not a time column; %s", found.name,
               found.type->name,
               column->declaration->expression == NULL ? "declare it as TIMESTAMP"
                                                       : "put TO_TIMESTAMP around its expression");
    }
    if (found.steps[0] != 0) {
        struct declared_column *declared = tree_allocate(job->tree, sizeof *declared);
        *declared =
            (struct declared_column){tree_format(job->tree, "%s%s", column->name, found.steps), at,
                                     .expression = statement->time};
        column = list_add(job->tree, *columns);
        *column = (struct column){declared->name, .declaration = declared};
        declare_computed(job, statement, *columns, column);
        column->is_hidden = true;
    }
    column->meaning.is_time = true;
}

/* Such a column is left out, since a job that reads its position is not repeatable. The output
 * `late` of a view may show all columns. */
static bool is_unread_position(struct tree *tree, const struct declared_column *declared)
{
    return declared->metadata != NULL &&
           leat_sql_is_among(declared->metadata, "partition offset") &&
           !may_be_read(tree, declared) && !may_be_read(tree, &(struct declared_column){"late"});
}

/* The source applies a unit or a format to the fields of its values. */
static void check_time_form(struct job *job, const struct job_statement *statement,
                            const struct column *column)
{
    const struct declared_column *declared = column->declaration;
    if ((declared->unit != NULL || declared->format != NULL) &&
        (statement->kind != STATEMENT_SOURCE || declared->metadata != NULL)) {
        refuse(job->tree, declared->at,
               "only a field of a source takes a unit or a format; declare \"%s\" as BIGINT or "
               "TEXT, and convert it with to_timestamp_ltz or strptime",
               declared->name);
    }
}

struct relation declared_columns_compile(struct job *job, const struct job_statement *statement)
{
    struct relation relation = {statement->name, .is_table = statement->key.count > 0,
                                .disorder_ms = statement->disorder_ms,
                                .states_limit = statement->states_limit, .has_other_fields = true};
    for (int i = 0; i < statement->columns.count; i++) {
        const struct declared_column *declared = &statement->columns.items[i];
        for (int j = 0; j < i; j++) {
            if (strcasecmp(statement->columns.items[j].name, declared->name) == 0) {
                refuse(job->tree, declared->at, "two columns have the name \"%s\"; keep one",
                       declared->name);
            }
        }
        struct column *column = list_add(job->tree, relation.columns);
        *column = (struct column){declared->name, .declaration = declared};
        if (declared->expression == NULL) {
            set_type(job, column, declared->type);
            if (declared->metadata != NULL) {
                read_metadata(job, statement, column);
            }
            check_time_form(job, statement, column);
            zones_declare(job, statement, column);
        } else if (is_clock(job, declared->expression)) {
            declare_clock(job, statement, column);
        }
        bool has_others = relation.columns.count > 1 || i + 1 < statement->columns.count;
        if (statement->kind == STATEMENT_SOURCE && has_others &&
            is_unread_position(job->tree, declared)) {
            relation.columns.count--;
        }
    }
    for (int i = 0; i < relation.columns.count; i++) {
        if (relation.columns.items[i].type == NULL) {
            declare_computed(job, statement, relation.columns, &relation.columns.items[i]);
        }
    }
    for (int i = 0; i < statement->key.count; i++) {
        add_key_part(job, &relation, statement->key.items[i]);
    }
    if (statement->time != NULL) {
        declare_time(job, statement, &relation.columns);
    }
    relation.declared = relation.columns;
    return relation;
}

const struct column *declared_columns_find_time(const struct relation *relation)
{
    for (int i = 0; i < relation->columns.count; i++) {
        if (relation->columns.items[i].meaning.is_time) {
            return &relation->columns.items[i];
        }
    }
    return NULL;
}

/* ---- The timestamps of a source ---- */

/* Returns the path of the field that gives the time column unchanged, or NULL. */
static const char *field_of_time(const struct scope *records, const struct column *time)
{
    const struct node *expression = time->declaration->expression;
    if (expression == NULL || expression->type != NODE_NAME) {
        return time->derivation == NULL ? column_field(time) : NULL;
    }
    const struct reference field = names_require(records->job, records->columns, expression);
    return field.column->derivation != NULL || column_is_timestamp(field.column) ||
                   field.from_one != NULL
               ? NULL
               : tree_format(records->job->tree, "%s%s", column_field(field.column), field.steps);
}

/* The source computes the time before any node runs, and so replaces the record's timestamp. */
static void check_computed_time(const struct scope *records, const struct node *node)
{
    struct job *job = records->job;
    if (is_clock(job, node) || dialect_reads_now(records, node)) {
        refuse(job->tree, node->text.data,
               "a time column cannot be computed from the present time; write CURRENT_TIMESTAMP "
               "alone for the record's timestamp");
    }
    if (node->type == NODE_CALL && sql_user_find(job->functions, node->name, -1) != NULL) {
        refuse(job->tree, node->text.data,
               "the time column of a source cannot call a function in C; declare that column in a "
               "CREATE OPERATOR that reads the source");
    }
    const struct column *column =
        node->type == NODE_NAME ? names_find(job, records->columns, node).column : NULL;
    if (column != NULL &&
        (column->declaration->unit != NULL || column->declaration->format != NULL)) {
        refuse(job->tree, node->text.data,
               "a time column cannot be computed from a column with a unit or a format; declare "
               "\"%s\" as BIGINT or TEXT, and convert it with to_timestamp_ltz or strptime",
               column->name);
    }
    if (column != NULL && column->declaration->expression != NULL) {
        check_computed_time(records, column->declaration->expression);
    }
    for (int i = 0; i < node->count; i++) {
        check_computed_time(records, node->children[i]);
    }
}

static void compute_time(const struct scope *records, const struct column *time,
                         struct entry *source)
{
    struct tree *tree = records->job->tree;
    for (int i = 0; i < source->children.count; i++) {
        const struct entry *option = source->children.items[i];
        if (leat_sql_is_among(option->key, "timestamp_zone timestamp_unit timestamp_format")) {
            refuse(tree, option->at,
                   "%s does not apply to a computed time column; leave it out, and use SET "
                   "time_zone, to_timestamp_ltz or parse_timestamp",
                   option->key);
        }
    }
    if (time->declaration->expression != NULL) {
        check_computed_time(records, time->declaration->expression);
    }
    const char *sql = tree_format(tree, type_is_time(time->type) ? "(%s)%s" : "epoch_ms((%s)%s)",
                                  time->derivation, time->type->cast);
    const char *zone = time->type->kind == TYPE_DATE && records->job->is_local ? records->job->zone
                       : time->may_be_unconverted                              ? time->zone
                                                                               : NULL;
    if (zone != NULL) {
        sql = zones_apply(records->job, zone,
                          tree_format(tree, "(%s)::timestamptz", time->derivation));
    }
    entry_set_text(tree, entry_member(tree, source, "row"), "time", sql)->at =
        time->declaration->at;
}

void declared_columns_set_time(struct job *job, const struct job_statement *statement,
                               const struct relation *relation, struct entry *source)
{
    const struct column *time = declared_columns_find_time(relation);
    if (time == NULL || column_is_timestamp(time)) {
        return;
    }
    const struct scope records = scope_of_records(job, relation->columns);
    const char *field = field_of_time(&records, time);
    entry_set_text(job->tree, source, "timestamp", field != NULL ? field : column_field(time))->at =
        statement->time->text.data;
    if (field == NULL) {
        compute_time(&records, time, source);
    } else if (entry_find(source, "timestamp_zone") == NULL && job->zone == NULL) {
        (void)entry_set_text(job->tree, source, "timestamp_zone", "UTC");
    }
}

/* ---- Readers ---- */

struct relation declared_columns_derive(struct job *job, struct definition *definition)
{
    const struct job_statement *statement = definition->statement;
    struct relation *relation = &definition->relation;
    if (statement->kind == STATEMENT_VIEW || definition->is_derived) {
        return *relation;
    }
    const struct scope records = scope_of_records(job, relation->columns);
    struct text results = {0};
    bool has_fields = false;
    for (int i = 0; i < relation->columns.count; i++) {
        const struct column *column = &relation->columns.items[i];
        const char *sql = sql_of_derivation(column);
        has_fields |= sql == NULL && !column_is_timestamp(column);
        if (sql != NULL && column->declaration->expression != NULL) {
            spellings_tell(&records, column->declaration->expression);
            sql = exact_sql(job, sql, column->type);
        }
        if (sql != NULL) {
            text_format(job->tree, &results, "%s%s", results.size > 0 ? ", " : "",
                        result_sql(job, sql, column->name));
        }
    }
    definition->is_derived = results.size > 0;
    if (definition->is_derived) {
        (void)relation_select(
            job, relation,
            job_free_name(job, tree_format(job->tree, "%s__derived", statement->name)),
            tree_format(job->tree, "%s%s", has_fields ? "*, " : "", results.data), "",
            statement->at);
    }
    return *relation;
}

struct relation declared_columns_of_records(struct job *job, const struct definition *definition)
{
    struct relation records = definition->relation;
    if (definition->statement->kind != STATEMENT_VIEW) {
        records.from = definition->is_derived ? definition->statement->name : records.from;
        records.columns = scope_of_records(job, records.columns).columns;
        for (int i = 0; job->zone != NULL && i < records.columns.count; i++) {
            zones_take_unconverted(job, &records.columns.items[i]);
        }
    }
    return records;
}
