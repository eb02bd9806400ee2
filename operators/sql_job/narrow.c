/* SPDX-License-Identifier: Apache-2.0 */
#include "narrow.h"

#include "lineage.h"
#include "record/sql_lexer.h"
#include "row_fields.h"

#include <string.h>

static void add_result(struct job *job, struct text *results, const char *sql, const char *name)
{
    text_format(job->tree, results, "%s%s", results->size == 0 ? "" : ", ",
                result_sql(job, sql, name));
}

static const char *text_of_results(const struct text *results)
{
    return results->size == 0 ? "'{}' AS value" : text_string(results);
}

static struct entry *add_node(struct selection *selection, struct relation *relation,
                              const struct text *results)
{
    relation->has_other_fields = false;
    return relation_select(selection->job, relation, selection_name_helper(selection, "columns"),
                           text_of_results(results), "", selection->select->at);
}

/* A declared column that this query does not have under one name counts with all its readers. */
static void note_writer(struct job *job, struct entry *node, struct columns declared,
                        struct columns own)
{
    for (int i = 0; i < declared.count; i++) {
        struct column column = declared.items[i];
        for (int j = 0, found = 0; j < own.count; j++) {
            if (own.items[j].path != NULL && strcmp(own.items[j].path, column.path) == 0) {
                column.lineage = found++ == 0 ? own.items[j].lineage : declared.items[i].lineage;
            }
        }
        row_fields_note_writer(job, node, &column);
    }
}

/* A node that gives each record of a stream its declared columns. */
struct mergeable {
    struct entry *node;
    const char *results;
    struct columns declared;
};

void narrow_to_declared(struct selection *selection, struct relation *relation)
{
    struct job *job = selection->job;
    const struct columns declared = relation->declared;
    if (!relation->has_other_fields) {
        return;
    }
    struct text results = {0};
    for (int i = 0; i < declared.count; i++) {
        const struct column *column = &declared.items[i];
        add_result(job, &results,
                   column_is_timestamp(column) ? column_sql(job, column) : column->path,
                   column->name);
    }
    if (relation->time_node == NULL) {
        bool may_merge = !relation->is_table && relation->filter == NULL;
        struct entry *node = add_node(selection, relation, &results);
        note_writer(job, node, declared, relation->columns);
        if (may_merge) {
            *list_add(job->tree, job->mergeables) =
                (struct mergeable){node, text_of_results(&results), columns_copy(job, declared)};
        }
        return;
    }
    /* Only queries read this node, so it may drop the fields for all of them. */
    for (int i = 0; i < declared.count; i++) {
        if (declared.items[i].meaning.is_time) {
            text_format(job->tree, &results, ", %s AS timestamp",
                        column_sql(job, &declared.items[i]));
        }
    }
    (void)entry_set_text(job->tree, entry_find(relation->time_node, "params"), "select",
                         tree_format(job->tree, "SELECT %s FROM record", text_string(&results)));
    note_writer(job, relation->time_node, declared, (struct columns){0});
    relation->has_other_fields = false;
}

/* Counts the texts in and below `entry` that are the name, and keeps the last node with one. */
static int count_mentions(struct entry *entry, const char *name, struct entry **reader)
{
    int count = entry->kind == ENTRY_TEXT && strcmp(entry->text, name) == 0;
    for (int i = 0; i < entry->children.count; i++) {
        const struct entry *child = entry->children.items[i];
        if (child->kind == ENTRY_TEXT && child->key != NULL && strcmp(child->key, "from") == 0 &&
            strcmp(child->text, name) == 0) {
            *reader = entry;
        }
        count += count_mentions(entry->children.items[i], name, reader);
    }
    return count;
}

/* `where` and `by` come before `carry`, so they would miss the field that it makes of the time. */
static bool reads_added_field(struct job *job, const struct entry *clause, struct columns declared)
{
    bool reads = false;
    for (int i = 0; clause != NULL && i < declared.count; i++) {
        const struct column *column = &declared.items[i];
        const char *field = column_of_field(job, "value", column->name, column->type).path;
        reads |= strcmp(column->path, field) != 0 &&
                 (clause->kind != ENTRY_TEXT || strstr(clause->text, field) != NULL);
    }
    return reads;
}

/* `keep`, or a key that the user has set on the node, would be lost with it. */
static bool has_settings(const struct entry *node)
{
    bool has = entry_find(node, "params")->children.count > 1;
    for (int i = 0; i < node->children.count; i++) {
        has |= !leat_sql_is_among(node->children.items[i]->key, "use from params table");
    }
    return has;
}

void narrow_merge(struct job *job)
{
    for (int i = 0; i < job->mergeables.count; i++) {
        const struct mergeable *mergeable = &job->mergeables.items[i];
        struct entry *node = mergeable->node, *reader = NULL;
        if (has_settings(node) || count_mentions(&job->root, node->key, &reader) != 1 ||
            reader == NULL || entry_find(reader, "by") == NULL ||
            entry_find(reader, "carry") != NULL ||
            reads_added_field(job, entry_find(reader, "by"), mergeable->declared) ||
            reads_added_field(job, entry_find(reader, "where"), mergeable->declared)) {
            continue;
        }
        entry_find(reader, "from")->text = entry_find(node, "from")->text;
        (void)entry_set_text(job->tree, reader, "carry", mergeable->results);
        entry_remove(entry_find(&job->root, "operators"), node->key);
    }
}

struct narrower {
    struct entry *node;
    struct columns columns;
    const char *more, *filter;
};

static bool has_own_fields(struct job *job, struct columns columns)
{
    bool has_all = true;
    for (const struct column *column = columns.items; column < columns.items + columns.count;
         column++) {
        has_all &= column->node == NULL &&
                   strcmp(column->path,
                          column_of_field(job, "value", column->name, column->type).path) == 0;
    }
    return has_all;
}

void narrow_to_read(struct selection *selection, struct relation *relation, const char *more)
{
    struct job *job = selection->job;
    if (!has_own_fields(job, relation->columns)) {
        narrow_to_declared(selection, relation);
        if (more != NULL) {
            selection_add_fields(selection, relation, more);
        }
        return;
    }
    const char *filter = relation->filter;
    struct entry *node = add_node(selection, relation, &(struct text){0});
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        column->lineage = lineage_of_column(job, column);
        column->lineage->is_optional = true;
        row_fields_note_writer(job, node, column);
    }
    *list_add(job->tree, job->narrowers) =
        (struct narrower){node, columns_copy(job, relation->columns), more, filter};
}

void narrow_finish(struct job *job)
{
    for (int i = 0; i < job->narrowers.count; i++) {
        const struct narrower *narrower = &job->narrowers.items[i];
        struct text results = {0};
        for (int j = 0; j < narrower->columns.count; j++) {
            const struct column *column = &narrower->columns.items[j];
            if (!row_fields_are_dropped(job, column->lineage)) {
                add_result(job, &results, column->path, column->name);
            }
        }
        if (narrower->more != NULL) {
            text_format(job->tree, &results, "%s%s", results.size == 0 ? "" : ", ", narrower->more);
        }
        if (results.size > 0) {
            node_set_select(job, narrower->node, text_string(&results), "", narrower->filter);
        }
    }
}

void narrow_keep_timestamp(struct selection *selection, struct relation *relation)
{
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        if (column_is_timestamp(column)) {
            narrow_to_declared(selection, relation);
            column->path =
                column_of_field(selection->job, "value", column->name, column->type).path;
            column->before = "";
            column->after = column->type->cast;
        }
    }
}

struct references {
    struct reference *items;
    int count;
};

/* Adds the different columns, and fields of columns, that the expression reads. */
static void list_references(struct job *job, struct columns columns, const struct node *node,
                            struct references *references)
{
    for (int i = 0; i < node->count; i++) {
        list_references(job, columns, node->children[i], references);
    }
    if (node->type != NODE_NAME || names_is_boolean(node)) {
        return;
    }
    const struct reference read = names_require(job, columns, node);
    for (int i = 0; i < references->count; i++) {
        if (references->items[i].column == read.column &&
            strcmp(references->items[i].steps, read.steps) == 0) {
            return;
        }
    }
    *list_add(job->tree, *references) = read;
}

/* Adds the results for what is read of a column. A path of plain names becomes a field with the
 * whole path as its name, which that path finds too. */
static void add_used(struct job *job, struct text *results, const struct column *column,
                     struct references references)
{
    struct names used = {0};
    for (int i = 0; i < references.count; i++) {
        const struct reference *read = &references.items[i];
        if (strcmp(read->column->path, column->path) != 0) {
            continue;
        }
        const char *field = tree_format(job->tree, "%s%s", column_field(column), read->steps);
        if (read->steps[0] == 0 || strpbrk(field, "\"[") != NULL) {
            add_result(job, results, column->path, column->name);
            return;
        }
        *list_add(job->tree, used) = field;
    }
    for (int i = 0; i < used.count; i++) {
        add_result(job, results, tree_format(job->tree, "value.%s", used.items[i]), used.items[i]);
    }
}

const char *narrow_to_used(struct selection *selection, struct relation *relation,
                           struct columns computed, const struct column *time)
{
    struct job *job = selection->job;
    if (!relation->has_other_fields || job->has_dead_letters) {
        narrow_to_declared(selection, relation);
        return NULL;
    }
    struct references references = {0};
    if (time != NULL) {
        *list_add(job->tree, references) = (struct reference){time, ""};
    }
    for (int i = 0; i < computed.count; i++) {
        list_references(job, relation->columns, computed.items[i].node, &references);
    }
    struct text results = {0};
    for (int i = 0; i < relation->declared.count; i++) {
        if (!column_is_timestamp(&relation->declared.items[i])) {
            add_used(job, &results, &relation->declared.items[i], references);
        }
    }
    if (relation->is_table) {
        (void)add_node(selection, relation, &results);
        return NULL;
    }
    return text_of_results(&results);
}
