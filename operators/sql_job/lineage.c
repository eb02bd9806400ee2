/* SPDX-License-Identifier: Apache-2.0 */
#include "lineage.h"

#include "base/stored.h"
#include "calendar.h"
#include "declared_rows.h"
#include "dialect.h"
#include "record/sql_lexer.h"
#include "row_fields.h"
#include "zones.h"

#include <string.h>

enum { ROW_CONDITIONS_SIZE = 80 };

uint32_t lineage_mix(uint32_t hash, uint64_t number)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t mixed = (((uint64_t)hash + 1) * odd + number) * odd;
    return (uint32_t)((mixed ^ mixed >> 32) * odd >> 32);
}

/* The precision of a DECIMAL only limits its values, while its scale rounds them. */
static uint32_t add_type(uint32_t hash, const struct type *type)
{
    return lineage_mix(stored_hash(hash, type_of_kind(type->kind)->name),
                       type->kind == TYPE_DECIMAL ? (uint64_t)type->places : 0);
}

/* ---- Expressions ---- */

/* A column has no lineage until its step is complete. */
static uint32_t add_column(struct job *job, struct lineage *result, const struct column *column)
{
    if (column->lineage == NULL) {
        return stored_hash(STORED_HASH_START, column->name);
    }
    *list_add(job->tree, result->inputs) = column->lineage;
    return column->lineage->hash;
}

static uint32_t add_token(struct tree *tree, uint32_t hash, struct token token)
{
    const char *text =
        token_is(token, "!=") ? "<>" : tree_format(tree, "%.*s", token.size, token.at);
    return token_is(token, "( )")
               ? hash
               : stored_hash(hash,
                             token.kind == TOKEN_NAME ? text_in_lower_case(tree, text) : text);
}

static uint32_t add_node(const struct scope *scope, struct lineage *result,
                         const struct node *node);

/* Hashes the node's own tokens, with its operands in their places. */
static uint32_t add_spelling(const struct scope *scope, struct lineage *result,
                             const struct node *node)
{
    const struct nodes operands = print_operands(scope->job->tree, node);
    const char *at = node->text.data, *end = at + node->text.size;
    uint32_t hash = STORED_HASH_START;
    for (int next = 0; at < end;) {
        struct token token = token_read(at, true);
        if (next < operands.count && (const char *)operands.items[next]->text.data <= token.at) {
            const struct node *operand = operands.items[next++];
            hash = lineage_mix(hash, add_node(scope, result, operand));
            at = (const char *)operand->text.data + operand->text.size;
        } else {
            token.size = *token.at == '[' || token.kind == TOKEN_PARAMETER ? 1 : token.size;
            hash = add_token(scope->job->tree, hash, token);
            at = token.at + token.size;
        }
    }
    return hash;
}

static void tell_cast(struct job *job, struct lineage *lineage)
{
    if (lineage == NULL || lineage->is_cast) {
        return;
    }
    lineage->is_cast = true;
    if (lineage->table != NULL) {
        job->host->tell_cast_text(job->host, lineage->table, lineage->column);
    }
    for (int i = 0; lineage->is_copy && i < lineage->inputs.count; i++) {
        tell_cast(job, lineage->inputs.items[i]);
    }
}

/* Tells the host which declared columns reach a cast with their commas and points, so that it can
   refuse a file with decimal commas. */
static void find_cast_columns(const struct scope *scope, const struct node *node)
{
    const struct column *column = scope_column(scope, node);
    if (column == NULL && node->type == NODE_NAME && !names_is_boolean(node)) {
        column = names_require(scope->job, scope->columns, node).column;
    }
    if (column != NULL) {
        tell_cast(scope->job, column->lineage);
    } else if (node->type == NODE_CASE || node->type == NODE_CASE_OF || node->type == NODE_CAST ||
               node_calls(node, "trim ltrim rtrim btrim nullif coalesce ifnull lower upper")) {
        for (int i = 0; i < node->count; i++) {
            find_cast_columns(scope, node->children[i]);
        }
    }
}

static uint32_t add_node(const struct scope *scope, struct lineage *result, const struct node *node)
{
    const struct column *column = scope_column(scope, node);
    if (column != NULL) {
        row_fields_note_use(scope->job, column->lineage, "");
        return add_column(scope->job, result, column);
    }
    if (node->type == NODE_CAST && type_is_number(type_of_cast(node->cast))) {
        find_cast_columns(scope, node->children[0]);
    }
    uint32_t hash = 0;
    if (node->type == NODE_NAME && !names_is_boolean(node)) {
        const struct reference field = names_require(scope->job, scope->columns, node);
        row_fields_note_use(scope->job, field.column->lineage, field.steps);
        hash = add_type(stored_hash(add_column(scope->job, result, field.column), field.steps),
                        field.type);
    } else if (node->type == NODE_COMPARE && node->operation == OUTCOME_EQUAL) {
        hash = lineage_mix(add_node(scope, result, node->children[0]) +
                               add_node(scope, result, node->children[1]),
                           '=');
    } else if (node->type == NODE_CAST && node->cast->target == CAST_DECIMAL &&
               node->cast->precision >= 0 && !node->cast->tries) {
        hash = lineage_mix(add_node(scope, result, node->children[0]), (uint64_t)node->cast->scale);
    } else {
        hash = add_spelling(scope, result, node);
    }
    hash = calendar_rewrites(scope, node) ? stored_hash(hash, scope->job->zone) : hash;
    return dialect_rewrites(scope, node) ? stored_hash(hash, "standard") : hash;
}

struct lineage *lineage_of_expression(const struct scope *scope, const struct node *node)
{
    struct lineage *lineage = tree_allocate(scope->job->tree, sizeof *lineage);
    lineage->hash = add_node(scope, lineage, node);
    return lineage;
}

struct lineage *lineage_of_column(struct job *job, const struct column *column)
{
    struct lineage *lineage = tree_allocate(job->tree, sizeof *lineage);
    lineage->hash = add_column(job, lineage, column);
    lineage->is_copy = true;
    lineage->is_carried = column->lineage != NULL && column->lineage->is_carried;
    return lineage;
}

struct lineage *lineage_of_either(struct job *job, const struct column *one,
                                  const struct column *other)
{
    struct lineage *lineage = lineage_of_column(job, one);
    lineage->hash = lineage_mix(lineage->hash, add_column(job, lineage, other));
    return lineage;
}

uint32_t lineage_read(struct lineage *lineage)
{
    for (int i = 0; !lineage->is_read && i < lineage->inputs.count; i++) {
        (void)lineage_read(lineage->inputs.items[i]);
    }
    lineage->is_read = true;
    return lineage->hash;
}

/* ---- Sources and operators ---- */

static uint32_t add_value(uint32_t hash, const struct entry *value)
{
    for (int i = 0; i < value->children.count; i++) {
        hash = add_value(hash, value->children.items[i]);
    }
    return value->text == NULL ? hash : stored_hash(hash, value->text);
}

static uint32_t hash_option(const struct option *option, int first_step, const char *names)
{
    for (int i = first_step; i < option->path.count; i++) {
        if (leat_sql_is_among(option->path.items[i], names)) {
            return add_value(STORED_HASH_START, &option->value);
        }
    }
    return 0;
}

/* Hashes the values of the options that have one of these names in their path, also those of
 * SET. */
static uint32_t hash_options(const struct job *job, const struct job_statement *statement,
                             const char *names)
{
    uint32_t sum = 0;
    for (int i = 0; i < statement->options.count; i++) {
        sum += hash_option(&statement->options.items[i], 0, names);
    }
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *other = &job->definitions.items[i];
        const struct option *option = other->statement->options.items;
        if (other->statement->kind == STATEMENT_SET && !other->has_failed &&
            option->path.count > 2 && strcmp(option->path.items[1], statement->name) == 0) {
            sum += hash_option(option, 2, names);
        }
    }
    return sum;
}

static bool names_node(const struct entry *from, const char *node)
{
    bool found = from->kind == ENTRY_TEXT && strcmp(from->text, node) == 0;
    for (int i = 0; i < from->children.count; i++) {
        found |= names_node(from->children.items[i], node);
    }
    return found;
}

struct definition *lineage_find_input(struct job *job, const struct definition *reader, int index)
{
    const struct entry *from = entry_find(
        entry_find(entry_find(&job->root, "operators"), reader->statement->name), "from");
    for (struct definition *other = job->definitions.items; from != NULL && other < reader;
         other++) {
        if (other->output != NULL && names_node(from, other->output) && index-- == 0) {
            return other;
        }
    }
    return NULL;
}

/* Nothing tells which columns an operator reads, so all of them count. */
static uint32_t hash_operator(struct job *job, const struct definition *definition)
{
    uint32_t sum = hash_options(job, definition->statement, "use where by having select");
    const struct definition *input = NULL;
    for (int i = 0; (input = lineage_find_input(job, definition, i)) != NULL; i++) {
        sum += input->relation.rows.hash;
        for (int j = 0;
             input->statement->kind == STATEMENT_VIEW && j < input->relation.columns.count; j++) {
            sum += input->relation.columns.items[j].lineage->hash;
        }
    }
    return sum;
}

/* A source is known by its topic, so it may get another name. */
static uint32_t hash_source(const struct job *job, const struct job_statement *statement)
{
    uint32_t topics = hash_options(job, statement, "topic topics pattern");
    return (topics != 0 ? topics : stored_hash(STORED_HASH_START, statement->name)) +
           hash_options(job, statement, "unwrap");
}

/* dependencies.c notes the zone UTC, by which a column keeps what an earlier release has stored. */
static uint32_t hash_own_form(const struct declared_column *declared)
{
    const char *const texts[] = {zones_is_local(declared->zone) ? declared->zone : NULL,
                                 declared->unit, declared->format};
    uint32_t sum = 0;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        sum += texts[i] == NULL ? 0 : stored_hash(STORED_HASH_START, texts[i]);
    }
    return sum;
}

void lineage_declare(struct job *job, struct definition *definition)
{
    const struct job_statement *statement = definition->statement;
    struct relation *relation = &definition->relation;
    relation->rows.hash = statement->kind == STATEMENT_SOURCE ? hash_source(job, statement)
                                                              : hash_operator(job, definition);
    for (int i = 0; i < relation->key.count; i++) {
        relation->rows.hash = stored_hash(relation->rows.hash, relation->key.items[i].name);
    }
    uint32_t time_form =
        hash_options(job, statement, "timestamp_zone timestamp_unit timestamp_format");
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        uint32_t name =
            stored_hash(STORED_HASH_START, column_is_timestamp(column)  ? ""
                                           : column->derivation != NULL ? column->derivation
                                                                        : column->name);
        column->lineage = tree_allocate(job->tree, sizeof *column->lineage);
        column->lineage->hash =
            add_type(name, column->type) +
            (type_is_time(column->type) || column->meaning.is_time ? time_form : 0) +
            hash_own_form(column->declaration);
        column->lineage->table = statement->name;
        column->lineage->column = column->name;
        column->lineage->has_no_zone = column->zone == NULL;
        if (column->meaning.is_time && statement->kind == STATEMENT_SOURCE) {
            column->lineage->source = declared_rows_node(job, definition);
        }
    }
    const struct scope scope = {job, relation->columns, .is_declaration = true};
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        if (column->derivation != NULL && column->declaration->expression != NULL) {
            struct entry *source = column->lineage->source;
            column->lineage = lineage_of_expression(&scope, column->declaration->expression);
            column->lineage->source = source;
        }
    }
}

/* ---- Steps without state ---- */

void lineage_filter(const struct scope *scope, struct relation *relation,
                    const struct node *condition)
{
    const char *earlier = relation->rows.conditions;
    if (condition->type == NODE_AND && scope_column(scope, condition) == NULL) {
        for (int i = 0; i < condition->count; i++) {
            lineage_filter(scope, relation, condition->children[i]);
        }
        return;
    }
    relation->rows.hash += lineage_mix(lineage_read(lineage_of_expression(scope, condition)), 0);
    if (earlier == NULL || strlen(earlier) < ROW_CONDITIONS_SIZE) {
        relation->rows.conditions =
            tree_format(scope->job->tree, "%s%s%s", earlier == NULL ? "" : earlier,
                        earlier == NULL ? "" : " AND ", sql_quote(condition->text).text);
    }
}

void lineage_unnest(const struct scope *scope, struct relation *relation, const struct node *array)
{
    uint32_t hash = lineage_read(lineage_of_expression(scope, array));
    relation->rows.hash = lineage_mix(relation->rows.hash, hash);
    for (int i = scope->columns.count; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        column->lineage = tree_allocate(scope->job->tree, sizeof *column->lineage);
        column->lineage->hash =
            add_type(lineage_mix(hash, (uint64_t)(i - scope->columns.count)), column->type);
    }
}

void lineage_unite(struct job *job, struct relation *all, const struct relation *branch)
{
    for (int i = 0; i < all->columns.count; i++) {
        struct lineage *both = lineage_of_column(job, &all->columns.items[i]);
        both->hash =
            lineage_mix(both->hash, all->rows.hash) +
            lineage_mix(add_column(job, both, &branch->columns.items[i]), branch->rows.hash);
        const struct type *type = all->columns.items[i].type;
        /* Different ROWs have become JSON. */
        if (type->kind == TYPE_JSON && type->fields.count == 0 && type->element == NULL) {
            row_fields_note_use(job, both, "");
        }
        all->columns.items[i].lineage = both;
    }
    all->rows.hash = lineage_mix(all->rows.hash, 0) + lineage_mix(branch->rows.hash, 0);
}
