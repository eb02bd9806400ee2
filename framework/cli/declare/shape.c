/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/shape.h"

#include "base/try.h"

enum { DEPTH_MOST = 16, SHAPES_MOST = 5000 };

struct shape *shape_create(void)
{
    struct shape *shape = memory_allocate(sizeof *shape);
    shape->root = shape;
    return shape;
}

void shape_destroy(struct shape *shape)
{
    if (shape == NULL) {
        return;
    }
    for (size_t i = 0; i < shape->field_count; i++) {
        shape_destroy(shape->fields[i]);
    }
    shape_destroy(shape->item);
    free((void *)shape->fields);
    json_decref(shape->field_indexes);
    buffer_finish(&shape->name);
    buffer_finish(&shape->remark);
    buffer_finish(&shape->latest_ms);
    free(shape);
}

leat_bytes plain_text(const leat_json_field *string, struct buffer *scratch)
{
    if (!string->escaped) {
        return string->text;
    }
    scratch->size = 0;
    char *text = (char *)buffer_extend(scratch, string->text.size);
    return (leat_bytes){text, leat_json_unescape(string->text, text)};
}

/* Large nested values cannot take the room of later columns. */
static struct shape *create_child(struct shape *parent)
{
    if (parent->depth == DEPTH_MOST || parent->field_count == SHAPE_FIELDS_MOST ||
        (parent->depth > 0 && parent->root->size >= SHAPES_MOST)) {
        parent->is_incomplete = true;
        return NULL;
    }
    struct shape *child = shape_create();
    child->root = parent->root;
    child->depth = parent->depth + 1;
    parent->root->size += 1;
    return child;
}

struct shape *shape_find(const struct shape *shape, const leat_json_field *name)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    const leat_bytes text = plain_text(name, &scratch);
    const json_t *index = json_object_getn(shape->field_indexes, text.data, text.size);
    return index == NULL ? NULL : shape->fields[json_integer_value(index)];
}

struct shape *shape_field(struct shape *shape, const leat_json_field *name)
{
    struct shape *field = shape_find(shape, name);
    if (field != NULL) {
        return field;
    }
    field = create_child(shape);
    if (field == NULL) {
        return NULL;
    }
    AUTO(buffer_finish) struct buffer scratch = {0};
    const leat_bytes text = plain_text(name, &scratch);
    buffer_append(&field->name, text.data, text.size);
    shape->field_indexes = shape->field_indexes == NULL ? json_object() : shape->field_indexes;
    ensure(json_object_setn_new_nocheck(shape->field_indexes, buffer_text(&field->name), text.size,
                                        json_integer((json_int_t)shape->field_count)) == 0);
    shape->fields = (struct shape **)memory_resize(
        (void *)shape->fields, (shape->field_count + 1) * sizeof(struct shape *));
    shape->fields[shape->field_count++] = field;
    return field;
}

struct shape *shape_item(struct shape *shape)
{
    if (shape->item == NULL) {
        shape->item = create_child(shape);
    }
    return shape->item;
}

static void add_parts(struct shape *shape, const leat_json_field *container, bool are_cells)
{
    bool has_fields = container->kind == LEAT_JSON_OBJECT && shape->stated.kind != KIND_MAP;
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(container->text, &at, &name, &value);) {
        struct shape *part = has_fields ? shape_field(shape, &name) : shape_item(shape);
        if (part != NULL) {
            shape_add(part, &value, are_cells);
        }
    }
}

void shape_add(struct shape *shape, const leat_json_field *value, bool are_cells)
{
    shape->present += 1;
    shape->booleans += value->kind == LEAT_JSON_TRUE || value->kind == LEAT_JSON_FALSE;
    shape->objects += value->kind == LEAT_JSON_OBJECT;
    shape->arrays += value->kind == LEAT_JSON_ARRAY;
    if (value->kind == LEAT_JSON_OBJECT || value->kind == LEAT_JSON_ARRAY) {
        add_parts(shape, value, are_cells);
    } else if (value->kind == LEAT_JSON_NUMBER ||
               (value->kind == LEAT_JSON_STRING && are_cells && is_loose_number(value->text))) {
        numbers_add(&shape->numbers, value->text);
    } else if (value->kind == LEAT_JSON_STRING) {
        AUTO(buffer_finish) struct buffer scratch = {0};
        texts_add(&shape->texts, plain_text(value, &scratch));
    }
}
