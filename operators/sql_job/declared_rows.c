/* SPDX-License-Identifier: Apache-2.0 */
#include "declared_rows.h"

#include "messages.h"
#include "record/sql_lexer.h"
#include "row_fields.h"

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

bool declared_rows_have_time_form(const struct job_statement *source)
{
    bool found = false;
    for (int i = 0; i < source->options.count; i++) {
        found |= leat_sql_is_among(source->options.items[i].path.items[0],
                                   "timestamp_zone timestamp_unit timestamp_format");
    }
    return found;
}

static bool has_own_form(const struct declared_column *declared)
{
    return declared->zone != NULL || declared->unit != NULL || declared->format != NULL;
}

bool declared_rows_convert(const struct job *job, const struct job_statement *source,
                           const struct column *column)
{
    return source->kind == STATEMENT_SOURCE &&
           (job->is_local || has_own_form(column->declaration) ||
            declared_rows_have_time_form(source));
}

struct listed_column {
    struct job *job;
    struct entry *node;
    const struct column *column;
    bool is_converted;
};

static void add_setting(const struct listed_column *listed, const char *list, const char *path,
                        const char *value)
{
    struct job *job = listed->job;
    const char *wrong = value == NULL ? NULL : job->host->expand(job->host, &value);
    if (wrong != NULL) {
        refuse(job->tree, listed->column->declaration->at, "%s", wrong);
    }
    if (value != NULL) {
        struct entry *row = entry_member(job->tree, listed->node, "row");
        bool is_first = entry_find(row, list) == NULL;
        add_item(job, listed->node, list, tree_format(job->tree, "%s=%s", path, value));
        entry_find(row, list)->at =
            is_first ? listed->column->declaration->at : entry_find(row, list)->at;
    }
}

/* Debezium's numbers go by the type in the database. A format with a schema has made texts. */
static const char *unit_of_debezium(const struct listed_column *listed, const struct type *type)
{
    if (entry_find(entry_find(listed->node, "format"), "unwrap") == NULL) {
        return NULL;
    }
    if (type->kind != TYPE_CLOCK) {
        return type->kind == TYPE_DATE ? "days" : NULL;
    }
    return type == type_of_kind(TYPE_CLOCK) ? "us"
           : type->places <= 3              ? "ms"
           : type->places <= 6              ? "us"
                                            : "ns";
}

/* A number in a DATE or a TIME may fail its record, so such a column is listed only if needed. */
static void add_time(const struct listed_column *listed, const char *path, const struct type *type)
{
    struct job *job = listed->job;
    const struct column *column = listed->column;
    const struct declared_column *declared = column->declaration;
    const char *unit = declared->unit != NULL ? declared->unit : unit_of_debezium(listed, type);
    bool is_needed = column->lineage->is_read || column->meaning.is_time || has_own_form(declared);
    if (type_is_instant(type) ? !listed->is_converted
                              : !is_needed && (!listed->is_converted ||
                                               entry_find(listed->node, "timestamp") != NULL)) {
        return;
    }
    /* With its offset, a converted time is not read in the zone again. */
    const char *kind = type->kind == TYPE_CLOCK                              ? "time"
                       : column->may_be_unconverted && type_is_instant(type) ? "instant"
                                                                             : kind_of(type);
    add_item(job, listed->node, "times", tree_format(job->tree, "%s %s", path, kind));
    bool begins_local_day = type->kind == TYPE_DATE && column->meaning.is_time && job->zone != NULL;
    add_setting(listed, "zones", path,
                declared->zone == NULL && begins_local_day ? job->zone : declared->zone);
    add_setting(listed, "units", path, unit);
    add_setting(listed, "formats", path, declared->format);
}

/* Lists the times in a value of this type. */
static void add_times(const struct listed_column *listed, const char *path, const struct type *type)
{
    struct tree *tree = listed->job->tree;
    if (type_is_time(type) || type->kind == TYPE_CLOCK) {
        add_time(listed, path, type);
    }
    if (type->element != NULL) {
        add_times(listed, tree_format(tree, "%s.*", path), type->element);
    }
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        add_times(listed, tree_format(tree, "%s.%s", path, field->name), field->type);
    }
}

void declared_rows_write_times(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *source = &job->definitions.items[i];
        const struct job_statement *statement = source->statement;
        for (int j = 0; statement->kind == STATEMENT_SOURCE && j < source->relation.columns.count;
             j++) {
            const struct column *column = &source->relation.columns.items[j];
            const struct listed_column listed = {job, declared_rows_node(job, source), column,
                                                 declared_rows_convert(job, statement, column)};
            if (is_field(column)) {
                add_times(&listed, column->name, column->type);
            }
        }
    }
}

/* ---- Numbers ---- */

/* Lists the numbers in a value of this type that a cast would round. */
static void add_places(struct job *job, struct entry *node, const char *path,
                       const struct type *type)
{
    struct tree *tree = job->tree;
    if (type->kind == TYPE_INTEGER ||
        (type->kind == TYPE_DECIMAL && type->places < TYPE_ANY_PLACES)) {
        add_item(job, node, "places", tree_format(tree, "%s=%d", path, type->places));
    }
    if (type->element != NULL) {
        add_places(job, node, tree_format(tree, "%s.*", path), type->element);
    }
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        add_places(job, node, tree_format(tree, "%s.%s", path, field->name), field->type);
    }
}

static bool take_exact(struct job *job, struct entry *source)
{
    const struct entry *option = entry_find(source, "exact");
    if (option == NULL) {
        return false;
    }
    if (option->kind != ENTRY_LITERAL || !leat_sql_is_among(option->text, "true false")) {
        refuse(job->tree, option->at, "exact is true or false, without quotes");
    }
    entry_remove(source, "exact");
    return leat_sql_is_among(option->text, "true");
}

void declared_rows_write_places(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *source = &job->definitions.items[i];
        struct entry *node =
            source->statement->kind == STATEMENT_SOURCE ? declared_rows_node(job, source) : NULL;
        bool is_exact = take_exact(job, node);
        for (int j = 0; is_exact && j < source->relation.columns.count; j++) {
            const struct column *column = &source->relation.columns.items[j];
            if (is_field(column) && column->lineage->is_read) {
                add_places(job, node, column->name, column->type);
            }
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
}

/* Whether a query reads the part of a column that the steps name, or something in it. */
static bool is_read(const struct lineage *lineage, const char *steps)
{
    bool found = false;
    for (int i = 0; i < lineage->row.used.count; i++) {
        const char *used = lineage->row.used.items[i];
        found |= strncmp(used, steps, strlen(used)) == 0;
    }
    return found || row_fields_are_used(lineage, steps, true);
}

/* `steps` stop at an ARRAY or a MAP, and are NULL within one. */
static void add_objects(struct job *job, struct entry *node, const struct lineage *lineage,
                        const char *path, const char *steps, const struct type *type)
{
    struct tree *tree = job->tree;
    if (!type_is_container(type) || (steps != NULL && !is_read(lineage, steps))) {
        return;
    }
    if (type->fields.count > 0 || type->is_map) {
        add_item(job, node, "objects", path);
    }
    if (type->element != NULL) {
        add_objects(job, node, lineage, tree_format(tree, "%s.*", path), NULL, type->element);
    }
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        add_objects(job, node, lineage, tree_format(tree, "%s.%s", path, field->name),
                    steps == NULL ? NULL
                                  : tree_format(tree, "%s%s", steps, path_step(job, field->name)),
                    field->type);
    }
}

void declared_rows_write_objects(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *definition = &job->definitions.items[i];
        enum statement_kind kind = definition->statement->kind;
        struct entry *node = kind == STATEMENT_SOURCE || kind == STATEMENT_OPERATOR
                                 ? declared_rows_node(job, definition)
                                 : NULL;
        const struct columns columns = definition->relation.declared;
        for (int c = 0; entry_find(node, "row") != NULL && c < columns.count; c++) {
            const struct column *column = &columns.items[c];
            if (is_field(column) && column->lineage != NULL) {
                add_objects(job, node, column->lineage, column->name, "", column->type);
            }
        }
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

void declared_rows_except(struct job *job, const struct definition *input, const char *reader)
{
    struct entry *node = declared_rows_node(job, input);
    if (entry_find(node, "row") != NULL) {
        add_item(job, node, "except", reader);
    }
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
