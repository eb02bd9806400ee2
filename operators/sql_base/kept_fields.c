/* SPDX-License-Identifier: Apache-2.0 */
#include "kept_fields.h"

#include "base/scratch.h"
#include "base/try.h"
#include "record/json/picks.h"

#include <stdlib.h>
#include <string.h>

enum { STEP_LIMIT = 64 };

/* The tree of picks that has found an object. */
enum scan { SCAN_OF_COLUMN, SCAN_OF_RECORD, SCAN_OF_TASK };

struct kept_field {
    struct leat_json_pick *in_column, *in_record; /* The second may be NULL. */
    struct json_text before;                      /* This is `,"name":`. */
    bool is_whole;                                /* A path ends here. */
    struct kept_field *children, *next;
};

struct kept_fields {
    int field; /* The column copies this field of the record if it is an object, or this is -1. */
    struct kept_field root;
    struct leat_picks picks;
};

/* ---- In init. The first two return NULL if memory is short. ---- */

static struct kept_fields *create(struct record_fields *fields, const struct result_column *column)
{
    const struct node *node = column->node;
    bool is_cast = node->type == NODE_CAST && node->cast->target == CAST_JSON &&
                   node->children[0]->type == NODE_FIELD;
    struct kept_fields *kept = calloc(1, sizeof *kept);
    if (kept != NULL) {
        kept->field = is_cast ? node->children[0]->field : column->field;
        kept->root.in_column = &kept->picks.root;
        kept->root.in_record = kept->field < 0 ? NULL : record_fields_pick(fields, kept->field);
    }
    return kept;
}

static struct kept_field *add_step(struct record_fields *fields, struct kept_fields *kept,
                                   struct kept_field *parent, const struct leat_path_step *step)
{
    struct leat_json_pick *pick = leat_picks_step(&kept->picks, parent->in_column, step);
    struct kept_field **link = &parent->children;
    while (*link != NULL && (*link)->in_column != pick) {
        link = &(*link)->next;
    }
    if (*link != NULL || pick == NULL) {
        return *link;
    }
    struct kept_field *field = *link = calloc(1, sizeof *field);
    if (field == NULL) {
        return NULL;
    }
    field->in_column = pick;
    if (kept->field >= 0) {
        field->in_record =
            leat_picks_step(record_fields_picks(fields, kept->field), parent->in_record, step);
    }
    json_text_add(&field->before, ",", 1);
    json_text_add_string(&field->before, pick->name);
    json_text_add(&field->before, ":", 1);
    return field->before.failed || (kept->field >= 0 && field->in_record == NULL) ? NULL : field;
}

static struct result_column *find_column(const struct statement *statement, leat_bytes name)
{
    for (int i = 0; i < statement->column_count; i++) {
        struct result_column *column = &statement->columns[i];
        if (column->role == COLUMN_MEMBER && strlen(column->name) == name.size &&
            memcmp(column->name, name.data, name.size) == 0) {
            return column;
        }
    }
    return NULL;
}

static leat_status add_path(struct statement *statement, leat_context *ctx, const char *path)
{
    struct leat_path_step steps[STEP_LIMIT];
    int count = 0;
    for (const char *at = path; *at != 0 || count < 2; count++) {
        at = *at == 0 || count == STEP_LIMIT ? NULL : leat_path_step(path, at, &steps[count]);
        if (at == NULL || steps[count].name.data == NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "keep: \"%.200s\" is not a path of 2 to %d names; write a column and "
                             "its field, as in customer.name",
                             path, STEP_LIMIT);
        }
    }
    const leat_json_field name = {
        .kind = LEAT_JSON_STRING, .text = steps->name, .escaped = steps->escaped};
    struct result_column *column = find_column(statement, leat_json_bytes(ctx, &name));
    if (column == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "keep: \"%.200s\" does not begin with a field that `select` names; add "
                         "that column, or remove the path",
                         path);
    }
    struct record_fields *fields = statement->database->fields;
    column->kept = column->kept != NULL ? column->kept : create(fields, column);
    struct kept_field *field = column->kept == NULL ? NULL : &column->kept->root;
    for (int i = 1; field != NULL && i < count; i++) {
        field = add_step(fields, column->kept, field, &steps[i]);
    }
    if (field == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    field->is_whole = true;
    return LEAT_OK;
}

leat_status kept_fields_read(struct statement *statement, leat_context *ctx)
{
    for (size_t i = 0; i < leat_param_count(ctx, "keep"); i++) {
        TRY(add_path(statement, ctx, leat_param_item(ctx, "keep", i)));
    }
    return LEAT_OK;
}

static void free_children(struct kept_field *parent)
{
    while (parent->children != NULL) {
        struct kept_field *field = parent->children;
        parent->children = field->next;
        free_children(field);
        free(field->before.data);
        free(field);
    }
}

void kept_fields_free(struct statement *statement)
{
    for (int i = 0; statement->columns != NULL && i < statement->column_count; i++) {
        struct kept_fields *kept = statement->columns[i].kept;
        if (kept != NULL) {
            free_children(&kept->root);
            leat_picks_clear(&kept->picks);
            free(kept);
        }
    }
}

/* ---- For each row ---- */

/* `number` is that of the scan. A field that it has not found stays absent. */
static void write_object(struct json_text *json, const struct kept_field *object, enum scan scan,
                         uint64_t number)
{
    size_t start = json->size;
    for (const struct kept_field *field = object->children; field != NULL; field = field->next) {
        const struct leat_json_pick *pick = scan == SCAN_OF_TASK     ? field->in_record->twin
                                            : scan == SCAN_OF_RECORD ? field->in_record
                                                                     : field->in_column;
        if (pick->scan != number) {
            continue;
        }
        json_text_add(json, field->before.data, field->before.size);
        if (field->is_whole || pick->value.kind != LEAT_JSON_OBJECT) {
            json_text_add_field(json, pick);
        } else {
            write_object(json, field, scan, number);
        }
    }
    json_text_add(json, json->size == start ? ",}" : "}", json->size == start ? 2 : 1);
    if (!json->failed) {
        json->data[start] = '{';
    }
}

/* A member whose name is the whole path has a pick of its own, without these children. */
bool kept_fields_copy(struct statement *statement, const struct kept_fields *kept)
{
    const struct leat_json_pick *own = kept->root.in_record, *found = NULL;
    if (own == NULL || statement->running != NULL ||
        record_table_field(statement->database, kept->field, &found) != NULL || found == NULL ||
        found->value.kind != LEAT_JSON_OBJECT || (found != own && found != own->twin)) {
        return false;
    }
    write_object(&statement->json, &kept->root, found == own ? SCAN_OF_RECORD : SCAN_OF_TASK,
                 found->scan);
    return true;
}

void kept_fields_trim(struct statement *statement, struct kept_fields *kept, size_t start)
{
    struct json_text *json = &statement->json;
    if (json->failed || json->data[start] != '{') {
        return;
    }
    kept->picks.scanned = NULL;
    if (leat_picks_scan(&kept->picks, scratch_copy(statement->database->row.ctx, json->data + start,
                                                   json->size - start))) {
        json->size = start;
        write_object(json, &kept->root, SCAN_OF_COLUMN, kept->picks.root.scan);
    }
}
