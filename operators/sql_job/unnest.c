/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CROSS JOIN UNNEST takes two nodes. The *carrier* runs once for a record, and gives its array and
 * its `row`. The second node writes that row beside each item. So the row has only the columns, and
 * the parts of columns, that later nodes read. Those are known when the whole job is compiled.
 */
#include "lineage.h"
#include "row_fields.h"
#include "select.h"

#include <string.h>

struct carrier {
    struct entry *node;
    struct columns columns; /* Their paths lie within `row`. */
    const char *array, *filter;
};

/* ---- The carrier ---- */

static const char *carrier_results(struct job *job, const char *row, const char *array)
{
    return tree_format(job->tree, "%s, %s", result_sql(job, row, "row"),
                       result_sql(job, array, "items"));
}

/* Nodes read times and the bounds of windows without a note on their lineage. */
static bool is_always_carried(const struct column *column)
{
    return column->meaning.is_time || column->meaning.lags || column->meaning.is_session_time ||
           column->meaning.bound != BOUND_NONE;
}

/* Returns the SQL by which the next node reads the array. */
static const char *add_carrier(struct selection *selection, const struct table *table)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    const struct scope scope = selection_scope(selection);
    struct carrier carrier = {.array = print_expression(&scope, table->array),
                              .filter = relation->filter};
    const struct column items =
        column_of_field(job, "value", "items", infer_type(&scope, table->array));
    carrier.node =
        relation_select(job, relation, selection_name_helper(selection, "carrier"),
                        carrier_results(job, "record.value", carrier.array), "", table->at);
    relation->columns = columns_nested(job, relation->columns, "row");
    relation->has_other_fields = false;
    for (int i = 0; i < relation->columns.count; i++) {
        struct column *column = &relation->columns.items[i];
        if (strncmp(column->path, "value.", strlen("value.")) != 0) {
            continue;
        }
        column->lineage = lineage_of_column(job, column);
        column->lineage->is_optional = column->lineage->is_carried = true;
        if (is_always_carried(column)) {
            row_fields_note_use(job, column->lineage, "");
        }
        *list_add(job->tree, carrier.columns) = *column;
    }
    *list_add(job->tree, job->carriers) = carrier;
    return column_sql(job, &items);
}

void unnest_finish(struct job *job)
{
    for (int i = 0; i < job->carriers.count; i++) {
        const struct carrier *carrier = &job->carriers.items[i];
        struct names kept = {0};
        for (int j = 0; j < carrier->columns.count; j++) {
            row_fields_keep_used(job, &carrier->columns.items[j], &kept);
        }
        if (kept.count == 0) {
            node_set_select(job, carrier->node, carrier_results(job, "json('{}')", carrier->array),
                            "", carrier->filter);
        } else if (!names_have(kept, "row")) {
            struct entry *keep = entry_list(job->tree, entry_find(carrier->node, "params"), "keep");
            for (int j = 0; j < kept.count; j++) {
                (void)entry_set_text(job->tree, keep, NULL, kept.items[j]);
            }
        }
    }
}

/* ---- The items ---- */

/* Returns the ROW whose fields the names of UNNEST stand for, or NULL. One name is the ROW. */
static const struct type *find_spread_row(struct selection *selection, const struct table *table)
{
    const struct scope scope = selection_scope(selection);
    const struct type *array = infer_type(&scope, table->array);
    int count = table->column_names.count - table->has_ordinality;
    if (array->element == NULL || array->is_map || count < 2) {
        return NULL;
    }
    if (array->element->fields.count == 0) {
        refuse(selection->job->tree, table->at,
               "this ARRAY gives one column; write one name, or declare its items as ROW, or "
               "itself as MAP");
    }
    if (array->element->fields.count != count) {
        refuse(selection->job->tree, table->at,
               "the ROW has %d fields, but UNNEST has %d names for them; write one for each field, "
               "or one for the whole ROW",
               array->element->fields.count, count);
    }
    return array->element;
}

/* Replaces the last column, which is a ROW, by its fields. */
static void spread_row(struct job *job, const struct table *table, struct columns *columns)
{
    const struct column row = columns->items[--columns->count];
    for (int i = 0; i < row.type->fields.count; i++) {
        const struct row_field *field = &row.type->fields.items[i];
        struct column *column = list_add(job->tree, *columns);
        *column = row;
        column->name = table->column_names.items[i];
        column->type = field->type;
        column->path = tree_format(job->tree, "%s%s", row.path, path_step(job, field->name));
        column->after = field->type->cast;
    }
}

/* Returns the types of the columns that UNNEST gives. Two names without ORDINALITY read a MAP. */
static int list_item_types(struct selection *selection, const struct table *table,
                           const struct type *types[3])
{
    const struct scope scope = selection_scope(selection);
    const struct type *array = infer_type(&scope, table->array);
    if (array->kind != TYPE_JSON && array->kind != TYPE_UNKNOWN) {
        refuse(selection->job->tree, table->array->text.data,
               "UNNEST does not take %s; declare the column as ARRAY<...>", array->name);
    }
    int count = 0;
    if (table->column_names.count == 2 + table->has_ordinality &&
        find_spread_row(selection, table) == NULL) {
        types[count++] = type_of_kind(TYPE_TEXT);
    }
    types[count++] = array->element != NULL ? array->element : type_of_kind(TYPE_UNKNOWN);
    if (table->has_ordinality) {
        types[count++] = type_of_kind(TYPE_INTEGER);
    }
    return count;
}

void unnest_compile(struct selection *selection, const struct table *table)
{
    static const char *const items[] = {"item_1", "item_2", "item_3"};
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    if (relation->is_table || table->on != NULL || table->using.count > 0) {
        refuse(job->tree, table->at,
               "this UNNEST is not supported; write CROSS JOIN UNNEST(...) after a stream");
    }
    const struct type *types[3];
    int count = list_item_types(selection, table, types);
    const struct names names = table->column_names;
    bool spreads = find_spread_row(selection, table) != NULL;
    if (table->alias == NULL || (names.count == 0 ? count > 1 : names.count != count && !spreads)) {
        refuse(job->tree, table->at,
               "each column of UNNEST needs a name; write AS t (item), or with ORDINALITY AS t "
               "(item, n)");
    }
    const struct scope scope = selection_scope(selection);
    const char *array = add_carrier(selection, table);
    struct text results = {0}, from = {0};
    text_format(job->tree, &results, "%s", result_sql(job, "value.row", "row"));
    text_format(job->tree, &from, ", UNNEST(%s)%s AS t", array,
                table->has_ordinality ? " WITH ORDINALITY" : "");
    struct columns columns = columns_copy(job, relation->columns);
    for (int i = 0; i < count; i++) {
        const char *name =
            names.count == 0 ? table->alias : names.items[spreads && i > 0 ? names.count - 1 : i];
        const char *field = strcmp(name, "row") == 0 ? "row_item" : name;
        text_format(job->tree, &results, ", %s", result_sql(job, items[i], field));
        text_format(job->tree, &from, "%s%s%s", i == 0 ? "(" : ", ", items[i],
                    i + 1 == count ? ")" : "");
        struct column *column = list_add(job->tree, columns);
        *column = column_of_field(job, "value", field, types[i]);
        column->name = name;
        column->table = table->alias;
        column->position = table->position;
        if (spreads && i == 0) {
            spread_row(job, table, &columns);
        }
    }
    (void)relation_select(job, relation, selection_name_helper(selection, "unnest"),
                          text_string(&results), text_string(&from), table->at);
    relation->columns = columns;
    lineage_unnest(&scope, relation, table->array);
}
