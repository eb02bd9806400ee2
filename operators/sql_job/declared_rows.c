/* SPDX-License-Identifier: Apache-2.0 */
#include "declared_rows.h"

#include "messages.h"

#include <string.h>

static const char *kind_of(const struct type *type)
{
    if (type_is_time(type)) {
        return type->kind == TYPE_DATE      ? "date"
               : type->kind == TYPE_INSTANT ? "instant"
                                            : "timestamp";
    }
    return type_is_number(type)              ? "number"
           : type->kind == TYPE_BOOLEAN      ? "boolean"
           : type == type_of_kind(TYPE_TEXT) ? "text"
                                             : "other";
}

static void add_item(struct job *job, struct entry *node, const char *list, const char *text)
{
    struct tree *tree = job->tree;
    (void)entry_set_text(tree, entry_list(tree, entry_member(tree, node, "row"), list), NULL, text);
}

static bool is_field(const struct column *column)
{
    return !column_is_timestamp(column) && column->derivation == NULL;
}

/* ---- Times ---- */

const struct entry *declared_rows_zone(const struct entry *node)
{
    const struct entry *zone = entry_find(node, "timestamp_zone");
    return zone != NULL && zone->kind == ENTRY_TEXT && strcmp(zone->text, "UTC") != 0 ? zone : NULL;
}

/* Lists the times in a value of this type. */
static void add_times(struct job *job, struct entry *node, const char *path,
                      const struct type *type, bool stays_local)
{
    struct tree *tree = job->tree;
    if (type_is_time(type)) {
        add_item(
            job, node, "times",
            tree_format(tree, "%s %s", path,
                        stays_local && type->kind == TYPE_TIMESTAMP ? "local" : kind_of(type)));
    }
    if (type->element != NULL) {
        add_times(job, node, tree_format(tree, "%s.*", path), type->element, stays_local);
    }
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];

        add_times(job, node, tree_format(tree, "%s.%s", path, field->name), field->type,
                  stays_local);
    }
}

/* A column of the key keeps its value, since joins and sinks read it from the record's key. */
static void write_times(struct job *job, struct entry *node, struct columns columns,
                        bool keeps_local)
{
    const struct entry *zone = declared_rows_zone(node);
    bool is_local = zone != NULL;
    for (int i = 0; i < columns.count; i++) {
        const struct column *column = &columns.items[i];
        bool is_date = column->type->kind == TYPE_DATE;
        bool is_key = column->meaning.key_part != 0 && type_is_time(column->type) && !is_date;
        if (is_local && is_date && column->meaning.is_time) {
            job_note(job, zone->at,
                     "%s keeps its day, but windows and joins go by the time in UTC at which that "
                     "day begins in %s; to let them go by the day, leave timestamp_zone out",
                     column->name, zone->text);
        }
        if (is_field(column) && (!is_local || !is_key || column->meaning.is_time)) {
            add_times(job, node, column->name, column->type,
                      keeps_local && !column->meaning.is_time);
        }
    }
}

/* ---- Nodes ---- */

/* A column of the key may come from the record's key, and has a check of its own. */
static void write_not_null(struct job *job, struct entry *node, const struct column *column)
{
    const struct declared_column *declared = column->declaration;
    if (declared->is_not_null && is_field(column) && column->meaning.key_part == 0) {
        add_item(job, node, "not_null", column->name);
    }
    if (declared->is_not_null && column->derivation != NULL) {
        job_note(job, declared->at,
                 "NOT NULL is checked only for whole columns of the value, so queries may get NULL "
                 "here; drop such rows with WHERE");
    }
}

void declared_rows_write(struct job *job, struct entry *node, const struct relation *relation)
{
    const struct columns columns = relation->columns;
    for (int i = 0; i < columns.count; i++) {
        if (is_field(&columns.items[i])) {
            add_item(job, node, "columns",
                     tree_format(job->tree, "%s %s", columns.items[i].name,
                                 kind_of(columns.items[i].type)));
        }
        write_not_null(job, node, &columns.items[i]);
    }
    for (int part = 1; part <= relation->key.count; part++) {
        for (int i = 0; i < columns.count; i++) {
            if (columns.items[i].meaning.key_part == part && is_field(&columns.items[i])) {
                add_item(job, node, "primary_key", columns.items[i].name);
            }
        }
    }
    if (entry_find(node, "timestamp_unit") != NULL ||
        entry_find(node, "timestamp_format") != NULL ||
        entry_find(node, "timestamp_zone") != NULL) {
        write_times(job, node, columns, false);
    }
}

struct entry *declared_rows_node(const struct job *job, const struct definition *definition)
{
    enum statement_kind kind = definition->statement->kind;
    return kind == STATEMENT_VIEW
               ? NULL
               : entry_find(
                     entry_find(&job->root, kind == STATEMENT_SOURCE ? "sources" : "operators"),
                     definition->statement->name);
}

void declared_rows_keep_local(struct job *job, const struct definition *source)
{
    struct entry *node = declared_rows_node(job, source), *row = entry_find(node, "row");
    if (row != NULL && entry_find(node, "timestamp") != NULL) {
        entry_remove(row, "times");
        write_times(job, node, source->relation.columns, true);
    }
}

void declared_rows_except(struct job *job, const struct definition *input, const char *reader)
{
    struct entry *node = declared_rows_node(job, input);
    if (entry_find(node, "row") != NULL) {
        add_item(job, node, "except", reader);
    }
}

bool declared_rows_convert_times(const struct job *job, const struct definition *input)
{
    return entry_find(entry_find(declared_rows_node(job, input), "row"), "times") != NULL;
}

void declared_rows_note_sink(struct job *job, const struct definition *input, const char *at)
{
    enum { SHOWN_COLUMNS = 12 };
    if (input->statement->kind == STATEMENT_VIEW) {
        return;
    }
    const struct columns columns = input->relation.declared;
    struct text names = {0};
    for (int i = 0; i < columns.count && i <= SHOWN_COLUMNS; i++) {
        text_format(job->tree, &names, "%s%s", i == 0 ? "" : ", ",
                    i == SHOWN_COLUMNS ? "..." : columns.items[i].name);
    }
    job_note(job, at,
             "the sink writes the records of %s as they are; for the declared columns (%s) with "
             "their types, let it read a view with SELECT * FROM %s",
             input->statement->name, text_string(&names), input->statement->name);
}
