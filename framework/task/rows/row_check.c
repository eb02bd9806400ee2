/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_check.h"

#include "base/try.h"
#include "record/utf8.h"
#include "task/rows/row_key.h"
#include "task/rows/row_objects.h"
#include "task/rows/row_times.h"
#include "task/work.h"
#include "topology/wire_forms.h"

#include <stdlib.h>

/* A task has one for each node with `row` that has given a record. */
struct row_check {
    bool reads_fields; /* More than the shape is checked. */
    bool warned_of_tombstone;
    const struct graph_node *node;
    const struct config_row *row;
    const struct config_source *source; /* It is NULL for an operator. */
    struct row_key *key;                /* It is NULL for a stream. */
    struct row_times *times;            /* It is NULL if no time is converted. */
    struct row_field watched; /* It has a name if the time column is checked for microseconds. */
    struct row_edits edits;
    struct leat_picks own_picks; /* They scan a value that the task's nodes do not share. */
    leat_record changed;
    struct row_object *objects, *numbers;
    struct row_field
        *texts; /* These are the TEXT columns, if they are made of the cells of a line. */
    size_t text_count;
    struct row_field required[]; /* There is one for each column of `not_null`. */
};

static void list_texts(struct row_check *check)
{
    const struct config_columns *columns = &check->row->columns;
    check->texts = memory_allocate((columns->count + 1) * sizeof *check->texts);
    for (size_t i = 0; i < columns->count; i++) {
        if (columns->items[i].kind == COLUMN_TEXT) {
            check->texts[check->text_count++].name = leat_text(columns->items[i].name);
        }
    }
}

__attribute__((cold)) static struct row_check *create(const struct program *program,
                                                      const struct graph_output *output)
{
    const struct config *config = program->config;
    const struct graph_node *node = output->rows_of;
    const struct config_row *row = node->kind == GRAPH_SOURCE
                                       ? &config->sources[node->config_index].row
                                       : &config->operators[node->config_index].row;
    struct row_check *check =
        memory_allocate(sizeof *check + row->not_null.count * sizeof *check->required);
    check->row = row;
    check->node = node;
    for (size_t i = 0; i < row->not_null.count; i++) {
        const char *name = row->not_null.items[i].name;
        check->required[i].name = (leat_bytes){name, strlen(name)};
    }
    check->objects = memory_allocate((row->object_count + 1) * sizeof *check->objects);
    for (size_t i = 0; i < row->object_count; i++) {
        check->objects[i] = row_object_of(row, row->objects[i] == NULL ? "" : row->objects[i]);
    }
    check->numbers = memory_allocate((row->places.count + 1) * sizeof *check->numbers);
    for (size_t i = 0; i < row->places.count; i++) {
        check->numbers[i] = row_object_of(row, row->places.items[i].name);
        check->numbers[i].number = &row->places.items[i];
    }
    if (node->kind == GRAPH_SOURCE) {
        check->source = &config->sources[node->config_index];
        check->times = check->row->times.count > 0 ? row_times_create(check->source) : NULL;
        if (format_has(check->source->formats.value.options.type, TAKES_COLUMNS)) {
            list_texts(check);
        }
        const char *time = check->source->timestamp;
        if (check->row->whole_ms && time != NULL && row->time == NULL) {
            size_t quote = time[0] == '"' && time[1] != 0;
            check->watched.name = (leat_bytes){time + quote, strlen(time) - 2 * quote};
        }
    }
    if (check->row->key.count > 0) {
        check->key = row_key_create(&check->row->key, program->warnings, node->name, check->source,
                                    output->rows_use);
    }
    check->reads_fields = check->key != NULL || check->times != NULL || check->texts != NULL ||
                          check->row->whole_ms || row->not_null.count > 0 ||
                          row->places.count > 0 || (check->source == NULL && row->object_count > 0);
    return check;
}

void row_checks_destroy(struct task *task)
{
    for (uint32_t i = 0; task->row_checks != NULL && i < task->program->graph->node_count; i++) {
        struct row_check *check = task->row_checks[i];
        if (check != NULL) {
            row_key_destroy(check->key);
            row_times_destroy(check->times);
            row_edits_finish(&check->edits);
            leat_picks_clear(&check->own_picks);
            free(check->objects);
            free(check->numbers);
            free(check->texts);
            free(check);
        }
    }
    free((void *)task->row_checks);
}

/* ---- Shapes ---- */

static void skip_tombstone(const struct task *task, struct row_check *check,
                           const struct graph_node *node, leat_bytes key)
{
    if (!check->warned_of_tombstone) {
        check->warned_of_tombstone = true;
        warnings_once(task->program->warnings, node->name, "tombstone_in_stream",
                      "the tombstone of key \"%s\" is skipped, as are all others, since a stream "
                      "has no deletions; if it should delete a row, declare a PRIMARY KEY",
                      key.data == NULL ? "" : leat_utf8_excerpt(key.data, key.size).text);
    }
}

static const char *name_of_kind(leat_json_kind kind)
{
    return kind == LEAT_JSON_ARRAY    ? "an array"
           : kind == LEAT_JSON_STRING ? "a string"
                                      : "a single value";
}

static void refuse_shape(struct task *task, const struct graph_node *node, leat_bytes value)
{
    leat_json_field root;
    (void)leat_json_check(value, &root, &(size_t){0});
    (void)task_fail(
        task, node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
        "a row is a JSON object, but %s is %s; to make rows of such records, let the views read "
        "CREATE OPERATOR ... WITH (use = 'sql', from = '%s', params.select = 'SELECT %s')",
        leat_utf8_excerpt(value.data, value.size).text, name_of_kind(root.kind), node->name,
        root.kind == LEAT_JSON_ARRAY
            ? "item.value AS value FROM record, json_each(record.value) item"
        : root.kind == LEAT_JSON_STRING ? "record.value ->> ''$'' AS value FROM record"
                                        : "record.value AS x FROM record");
}

/* Returns false if the record has failed. */
static bool check_objects(struct task *task, struct row_check *check, struct leat_picks *picks,
                          leat_bytes value)
{
    for (size_t i = 0; i < check->row->object_count; i++) {
        const leat_json_field other = row_object_find_other(&check->objects[i], picks, value);
        if (other.kind != LEAT_JSON_ABSENT) {
            (void)task_fail(
                task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                "the column %.100s is a ROW or MAP, and so a JSON object, but %s is %s; to read "
                "JSON in a string, declare it as TEXT, and write x::json->>'field'%s",
                check->row->objects[i], leat_utf8_excerpt(other.text.data, other.text.size).text,
                name_of_kind(other.kind), check->source == NULL ? "" : WIRE_FORMS_SEE_DECLARE);
            return false;
        }
    }
    return true;
}

/* ---- Fields ---- */

static void keep_texts(struct row_check *check, struct leat_picks *picks, leat_bytes value)
{
    for (size_t i = 0; i < check->text_count; i++) {
        const leat_json_field *field = row_field_find(&check->texts[i], picks, value);
        if (field->kind == LEAT_JSON_NUMBER) {
            struct buffer *text = row_edits_replace(&check->edits, field);
            buffer_append(text, "\"", 1);
            buffer_append(text, field->text.data, field->text.size);
            buffer_append(text, "\"", 1);
        }
    }
}

/* Returns false if the record has failed. */
static bool check_whole_ms(struct task *task, struct row_check *check, struct leat_picks *picks,
                           leat_bytes value)
{
    leat_json_field time = *row_field_find(&check->watched, picks, value);
    if (time.kind == LEAT_JSON_ABSENT) { /* The time lies within a ROW. */
        time = (leat_json_field){.name = check->source->timestamp, .path = true};
        (void)leat_json_find(value, &time, 1, &(size_t){0});
    }
    if (row_times_has_microseconds(check->source, &time)) {
        (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                        "the time %s has microseconds, but SESSION and AS OF go by whole "
                        "milliseconds; declare %s with the precision 3 if that is enough",
                        leat_utf8_excerpt(time.text.data, time.text.size).text,
                        check->source->timestamp);
        return false;
    }
    return true;
}

/* Returns false if the record has failed. A change event may lack a large, unchanged column. */
static bool check_not_null(struct task *task, struct row_check *check, struct leat_picks *picks,
                           leat_bytes value)
{
    bool may_lack = check->source != NULL && check->source->formats.value.options.unwrap;
    for (size_t i = 0; i < check->row->not_null.count; i++) {
        const char *name = check->row->not_null.items[i].name;
        leat_json_kind kind = row_field_find(&check->required[i], picks, value)->kind;
        if (kind == LEAT_JSON_NULL || (kind == LEAT_JSON_ABSENT && !may_lack)) {
            (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                            "the column %s is declared NOT NULL, but has no value in %s; remove "
                            "NOT NULL to let queries get NULL",
                            name, leat_utf8_excerpt(value.data, value.size).text);
            return false;
        }
    }
    return true;
}

/* Returns false if the record has failed. */
static bool check_places(struct task *task, struct row_check *check, struct leat_picks *picks,
                         leat_bytes value)
{
    for (size_t i = 0; i < check->row->places.count; i++) {
        const leat_json_field other = row_object_find_other(&check->numbers[i], picks, value);
        if (other.kind != LEAT_JSON_ABSENT) {
            (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                            "the column %.100s would round %s; declare it as a DECIMAL with more "
                            "places and run once with --keep-state, or give the source exact = "
                            "false to round it",
                            check->numbers[i].number->name,
                            leat_utf8_excerpt(other.text.data, other.text.size).text);
            return false;
        }
    }
    return true;
}

/* A value that is not JSON fails in the first node that reads a column, or here for NOT NULL. */
static const leat_record *check_other_than_json(struct task *task, const struct row_check *check,
                                                const leat_record *record)
{
    if (check->row->not_null.count == 0) {
        return record;
    }
    (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                    "the column %s is declared NOT NULL, but the value is not JSON: %s",
                    check->row->not_null.items[0].name,
                    leat_utf8_excerpt(record->value.data, record->value.size).text);
    return NULL;
}

static const leat_record *check_fields(struct task *task, struct row_check *check,
                                       const leat_record *record, leat_bytes value)
{
    struct leat_picks *picks = check->source != NULL ? &task->shared.picks : &check->own_picks;
    check->own_picks.scanned = NULL;
    if (!leat_picks_scan(picks, value)) {
        return check_other_than_json(task, check, record);
    }
    if (!check_not_null(task, check, picks, value) || !check_objects(task, check, picks, value) ||
        !check_places(task, check, picks, value) ||
        (check->watched.name.data != NULL && !check_whole_ms(task, check, picks, value))) {
        return NULL;
    }
    const char *wrong = check->key == NULL
                            ? NULL
                            : row_key_check(check->key, record->key, picks, value, &check->edits);
    if (wrong != NULL) {
        (void)row_edits_apply(&check->edits, value);
        (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER, "%s", wrong);
        return NULL;
    }
    wrong =
        check->times == NULL ? NULL : row_times_convert(check->times, picks, value, &check->edits);
    if (wrong != NULL) {
        (void)row_edits_apply(&check->edits, value); /* The next record begins without edits. */
        (void)task_fail(task, check->node->owner, STATUS_BAD_RECORD, ERROR_OTHER,
                        "%s" WIRE_FORMS_SEE_DECLARE, wrong);
        return NULL;
    }
    keep_texts(check, picks, value);
    if (row_edits_are_empty(&check->edits)) {
        return record;
    }
    check->changed = *record;
    check->changed.value = row_edits_apply(&check->edits, value);
    if (check->source != NULL) {
        task->shared.value = check->changed.value;
        task->shared.picks.scanned = NULL;
    }
    return &check->changed;
}

__attribute__((noinline)) static const leat_record *
check_fully(struct task *task, const struct graph_output *output, const leat_record *record)
{
    const struct graph_node *node = output->rows_of;
    if (task->row_checks == NULL) {
        task->row_checks = (struct row_check **)memory_allocate(task->program->graph->node_count *
                                                                sizeof(struct row_check *));
    }
    if (task->row_checks[node->owner] == NULL) {
        task->row_checks[node->owner] = create(task->program, output);
    }
    struct row_check *check = task->row_checks[node->owner];
    const leat_bytes value = record->value;
    if (value.data == NULL) {
        if (check->key == NULL) {
            skip_tombstone(task, check, node, record->key);
        }
        return check->key == NULL ? NULL : record;
    }
    if (value.size > 0 && *(const char *)value.data == '{') {
        return check_fields(task, check, record, value);
    }
    bool is_json = leat_json_scan(value, NULL, 0, &(size_t){0}) == NULL;
    if (is_json && leat_json_root(value).kind == LEAT_JSON_OBJECT) {
        return check_fields(task, check, record, value);
    }
    if (check->row->key.count == check->row->columns.count) { /* The key alone gives the row. */
        return check_fields(task, check, record, (leat_bytes){"{}", 2});
    }
    if (is_json) {
        refuse_shape(task, node, value);
    }
    return is_json ? NULL : check_other_than_json(task, check, record);
}

/* Most rows have no ROW within a ROW, and need no other check. */
static inline bool has_plain_objects(struct task *task, struct row_check *check, leat_bytes value)
{
    for (size_t i = 0; i < check->row->object_count; i++) {
        leat_json_kind kind =
            row_field_find(&check->objects[i].column, &task->shared.picks, value)->kind;
        if (kind != LEAT_JSON_ABSENT && kind != LEAT_JSON_NULL &&
            (kind != LEAT_JSON_OBJECT || *check->objects[i].steps != 0)) {
            return false;
        }
    }
    return true;
}

const leat_record *row_check_declared(struct task *task, const struct graph_output *output,
                                      const leat_record *record)
{
    struct row_check *check =
        task->row_checks == NULL ? NULL : task->row_checks[output->rows_of->owner];
    bool is_plain = check != NULL && !check->reads_fields && record->value.data != NULL &&
                    record->value.size > 0 && *(const char *)record->value.data == '{' &&
                    has_plain_objects(task, check, record->value);
    return is_plain ? record : check_fully(task, output, record);
}
