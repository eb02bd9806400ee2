/* SPDX-License-Identifier: Apache-2.0 */
#include "narrow.h"

#include <string.h>

static void add_result(struct job *job, struct text *results, const char *sql, const char *name)
{
    text_format(job->tree, results, "%s%s", results->size == 0 ? "" : ", ",
                result_sql(job, sql, name));
}

static void add_node(struct selection *selection, struct relation *relation,
                     const struct text *results)
{
    (void)relation_select(selection->job, relation, selection_name_helper(selection, "columns"),
                          results->size == 0 ? "'{}' AS value" : text_string(results), "",
                          selection->select->at);
    relation->has_other_fields = false;
}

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
        add_node(selection, relation, &results);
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
    relation->has_other_fields = false;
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

/* Adds the results for what the SQL reads of a column. A path of plain names becomes a field with
 * the whole path as its name, which that path finds too. */
static void add_used(struct job *job, struct text *results, const struct column *column,
                     struct names paths)
{
    size_t size = strlen(column->path);
    struct names used = {0};
    for (int i = 0; i < paths.count; i++) {
        const char *path = paths.items[i];
        if (strncmp(path, column->path, size) != 0 || strchr(".[", path[size]) == NULL) {
            continue;
        }
        if (path[size] == 0 || strpbrk(path, "\"[") != NULL) {
            add_result(job, results, column->path, column->name);
            return;
        }
        *list_add(job->tree, used) = path;
    }
    for (int i = 0; i < used.count; i++) {
        add_result(job, results, used.items[i], used.items[i] + strlen("value."));
    }
}

/* Returns the different paths in the SQL. */
static struct names list_paths(struct tree *tree, const char *sql)
{
    struct names paths = {0};
    for (struct token token = token_read(sql, true); token.kind != TOKEN_END;
         token = token_read(token.at + (*token.at == '[' ? 1 : token.size), true)) {
        bool is_new = token.kind == TOKEN_PATH;
        for (int i = 0; is_new && i < paths.count; i++) {
            is_new = strncmp(paths.items[i], token.at, (size_t)token.size) != 0 ||
                     paths.items[i][token.size] != 0;
        }
        if (is_new) {
            *list_add(tree, paths) = tree_format(tree, "%.*s", token.size, token.at);
        }
    }
    return paths;
}

void narrow_to_used(struct selection *selection, struct relation *relation, const char *sql)
{
    struct job *job = selection->job;
    if (!relation->has_other_fields || job->has_dead_letters) {
        narrow_to_declared(selection, relation);
        return;
    }
    const struct names paths = list_paths(job->tree, sql);
    struct text results = {0};
    for (int i = 0; i < relation->declared.count; i++) {
        if (!column_is_timestamp(&relation->declared.items[i])) {
            add_used(job, &results, &relation->declared.items[i], paths);
        }
    }
    add_node(selection, relation, &results);
}
