/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/type.h"

#include "base/hash.h"
#include "base/text.h"
#include "record/json/json.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

/* ---- JSON ---- */

bool json_is(const leat_json_field *value, const char *word)
{
    return value->kind == LEAT_JSON_STRING &&
           leat_json_same(value->text, value->escaped, text_of(word), false);
}

void json_members(const leat_json_field *object, leat_json_field *members, size_t count)
{
    size_t at = 0;
    (void)leat_json_scan(object->kind == LEAT_JSON_OBJECT ? object->text : text_of("{}"), members,
                         count, &at);
}

void json_compact(struct buffer *out, const leat_json_field *value)
{
    size_t quote = value->kind == LEAT_JSON_STRING ? 1 : 0;
    const char *at = (const char *)value->text.data - quote;
    text_compact_json(out, (struct bytes){at, value->text.size + 2 * quote});
}

/* ---- Schemas ---- */

struct schema *schema_create(enum schema_language language)
{
    struct schema *schema = memory_allocate(sizeof *schema);
    schema->language = language;
    arena_init(&schema->arena, 0);
    return schema;
}

enum status schema_compile(const struct schema_source *source, struct schema **compiled,
                           struct error *error)
{
    if (source->text.size > SCHEMA_SIZE_LIMIT) {
        return schema_error(error, "the schema is larger than the limit of 4 MiB");
    }
    struct schema *schema = schema_create(source->language);
    enum status status = STATUS_OK;
    leat_json_field value = {0};
    if (source->language == SCHEMA_AVRO) {
        status = avro_compile(schema, source, error);
    } else if (source->language == SCHEMA_PROTOBUF) {
        status = protobuf_compile(schema, source, error);
    } else if (source->language == SCHEMA_CONNECT) {
        status = connect_compile(schema, source->text, error);
    } else {
        status = schema_open_json(schema, source->text, &value, error);
        schema->text = value.kind == LEAT_JSON_OBJECT ? value.text : (leat_bytes){0};
    }
    if (status != STATUS_OK) {
        schema_destroy(schema);
        return status;
    }
    *compiled = schema;
    return STATUS_OK;
}

void schema_destroy(struct schema *schema)
{
    if (schema != NULL) {
        arena_finish(&schema->arena);
        free(schema->names);
        free(schema);
    }
}

const char *schema_language_name(enum schema_language language)
{
    static const char *const names[] = {"Avro", "Protobuf", "Connect", "JSON Schema"};
    return names[language];
}

const char *schema_copy(struct schema *schema, leat_bytes text)
{
    return schema_join(schema, (leat_bytes){0}, text);
}

const char *schema_join(struct schema *schema, leat_bytes scope, leat_bytes name)
{
    char *joined = arena_take(&schema->arena, scope.size + name.size + 2);
    char *at = joined;
    if (scope.size > 0) {
        at = mempcpy(at, scope.data, scope.size);
        *at++ = '.';
    }
    if (name.size > 0) {
        at = mempcpy(at, name.data, name.size);
    }
    *at = 0;
    return joined;
}

const char *schema_string(struct schema *schema, const leat_json_field *value)
{
    if (value->kind != LEAT_JSON_STRING) {
        return NULL;
    }
    char *text = arena_take(&schema->arena, value->text.size + 1);
    size_t size = leat_json_unescape(value->text, text);
    text[size] = 0;
    return strlen(text) == size ? text : NULL;
}

/* Java's Avro takes comments, and many files begin with one. Their line ends stay. */
static void blank_comments(char *at)
{
    for (bool quoted = false; *at != 0; at++) {
        if (quoted || *at != '/') {
            quoted = quoted != (*at == '"');
            at += *at == '\\' && at[1] != 0;
            continue;
        }
        const char *end = at[1] == '/'   ? at + strcspn(at, "\r\n") - 1
                          : at[1] == '*' ? strstr(at + 2, "*/")
                                         : NULL;
        if (end == NULL) {
            return;
        }
        for (end += at[1] == '*'; at < end; at++) {
            *at = *at == '\n' ? '\n' : ' ';
        }
        *at = ' ';
    }
}

enum status schema_open_json(struct schema *schema, leat_bytes text, leat_json_field *value,
                             struct error *error)
{
    char *copy = (char *)(uintptr_t)schema_copy(schema, text);
    if (schema->language == SCHEMA_AVRO) {
        blank_comments(copy);
    }
    size_t at = 0;
    const char *wrong = leat_json_check((leat_bytes){copy, text.size}, value, &at);
    if (wrong == NULL) {
        return STATUS_OK;
    }
    int line = 1;
    for (size_t i = 0; i < at; i++) {
        line += copy[i] == '\n';
    }
    return schema_error(error, "line %d: the schema is not JSON: %s at \"%s\"", line, wrong,
                        leat_utf8_excerpt(copy + at, text.size - at).text);
}

static struct type **name_slot(const struct schema *schema, leat_bytes name)
{
    size_t mask = schema->name_capacity - 1;
    size_t at = hash_table(name.data, name.size) & mask;
    while (schema->names[at] != NULL && !leat_bytes_are(name, schema->names[at]->name)) {
        at = (at + 1) & mask;
    }
    return &schema->names[at];
}

void schema_define(struct schema *schema, struct type *type)
{
    if (2 * schema->name_count >= schema->name_capacity) {
        struct type **old = schema->names;
        size_t old_capacity = schema->name_capacity;
        schema->name_capacity = old_capacity == 0 ? 16 : 2 * old_capacity;
        schema->names = memory_allocate(schema->name_capacity * sizeof *old);
        for (size_t i = 0; i < old_capacity; i++) {
            if (old[i] != NULL) {
                *name_slot(schema, text_of(old[i]->name)) = old[i];
            }
        }
        free(old);
    }
    schema->name_count++;
    *name_slot(schema, text_of(type->name)) = type;
}

struct type *schema_find(const struct schema *schema, leat_bytes name)
{
    return schema->names == NULL ? NULL : *name_slot(schema, name);
}

/* ---- Types ---- */

struct type *type_create(struct schema *schema, enum type_kind kind)
{
    struct type *type = arena_take(&schema->arena, sizeof *type);
    *type = (struct type){.kind = kind};
    return type;
}

static int compare_texts(leat_bytes left, leat_bytes right)
{
    if (left.size != right.size) {
        return left.size < right.size ? -1 : 1;
    }
    return memcmp(left.data, right.data, left.size);
}

static int compare_names(const void *a, const void *b)
{
    return compare_texts((*(const struct type_field *const *)a)->name,
                         (*(const struct type_field *const *)b)->name);
}

static int compare_json_names(const void *a, const void *b)
{
    return compare_texts((*(const struct type_field *const *)a)->json_name,
                         (*(const struct type_field *const *)b)->json_name);
}

static int compare_numbers(const void *a, const void *b)
{
    const struct type_field *left = *(const struct type_field *const *)a;
    const struct type_field *right = *(const struct type_field *const *)b;
    if (left->number != right->number) {
        return left->number < right->number ? -1 : 1;
    }
    return (left > right) - (left < right);
}

static void make_labels(struct schema *schema, struct type *type)
{
    struct buffer label = {0};
    for (size_t i = 0; i < type->count; i++) {
        struct type_field *field = &type->fields[i];
        label.size = 0;
        buffer_append_text(&label, ",");
        text_print_json(&label, (struct bytes){field->name.data, field->name.size});
        buffer_append_text(&label, ":");
        size_t size = label.size;
        memset(buffer_extend(&label, LABEL_PADDING), 0, LABEL_PADDING);
        field->label = (leat_bytes){arena_copy(&schema->arena, label.data, label.size), size};
    }
    buffer_finish(&label);
}

enum status type_set_fields(struct schema *schema, struct type *type, const struct buffer *fields,
                            struct error *error)
{
    type->count = fields->size / sizeof *type->fields;
    if (type->count == 0) {
        return STATUS_OK;
    }
    type->fields = arena_copy(&schema->arena, fields->data, fields->size);
    if (type->kind == TYPE_UNION) {
        return STATUS_OK;
    }
    make_labels(schema, type);
    type->by_name = arena_take(&schema->arena, 2 * type->count * sizeof *type->by_name);
    type->by_number = type->by_name + type->count;
    for (size_t i = 0; i < type->count; i++) {
        type->by_name[i] = type->by_number[i] = &type->fields[i];
    }
    qsort(type->by_name, type->count, sizeof *type->by_name, compare_names);
    qsort(type->by_number, type->count, sizeof *type->by_number, compare_numbers);
    const char *owner = type->name == NULL ? "a struct" : type->name;
    for (size_t i = 1; i < type->count; i++) {
        leat_bytes name = type->by_name[i]->name;
        if (compare_names(&type->by_name[i - 1], &type->by_name[i]) == 0) {
            return schema_error(error, "%.100s has the name \"%s\" twice", owner,
                                leat_utf8_excerpt(name.data, name.size).text);
        }
        int32_t number = type->by_number[i]->number;
        if (type->kind == TYPE_RECORD && type->by_number[i - 1]->number == number) {
            return schema_error(error, "%.100s has the field number %d twice", owner, (int)number);
        }
    }
    return STATUS_OK;
}

const struct type_field *type_find_name(const struct type *type, leat_bytes name)
{
    if (type->count == 0) {
        return NULL;
    }
    const struct type_field wanted = {.name = name};
    const struct type_field *key = &wanted;
    const struct type_field *const *found =
        bsearch(&key, type->by_name, type->count, sizeof key, compare_names);
    return found == NULL ? NULL : *found;
}

void type_index_json_names(struct schema *schema, struct type *type)
{
    const struct type_field **index = arena_take(&schema->arena, (type->count + 1) * sizeof *index);
    size_t count = 0;
    for (size_t i = 0; i < type->count; i++) {
        if (compare_texts(type->fields[i].json_name, type->fields[i].name) != 0) {
            index[count++] = &type->fields[i];
        }
    }
    qsort(index, count, sizeof *index, compare_json_names);
    type->by_json_name = index;
    type->json_name_count = count;
}

const struct type_field *type_find_json_name(const struct type *type, leat_bytes name)
{
    size_t low = 0;
    for (size_t high = type->json_name_count; low < high;) {
        size_t middle = (low + high) / 2;
        if (compare_texts(type->by_json_name[middle]->json_name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const struct type_field *const *found = type->by_json_name;
    size_t left = type->json_name_count - low;
    /* In proto2 two fields may have one such name, which then means neither. */
    bool unique = left > 0 && compare_texts(found[low]->json_name, name) == 0 &&
                  (left == 1 || compare_texts(found[low + 1]->json_name, name) != 0);
    return unique ? found[low] : NULL;
}

const struct type_field *type_find_number(const struct type *type, int32_t number)
{
    size_t low = 0;
    for (size_t high = type->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (type->by_number[middle]->number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < type->count && type->by_number[low]->number == number ? type->by_number[low]
                                                                       : NULL;
}

bool type_reads_as_string(const struct type *type)
{
    if (type->kind == TYPE_UNION) {
        for (size_t i = 0; i < type->count; i++) {
            const struct type *branch = type->fields[i].type;
            if (branch->kind != TYPE_NULL && !type_reads_as_string(branch)) {
                return false;
            }
        }
        return true;
    }
    switch (type->logical) {
    case LOGICAL_NONE:
        return type->kind >= TYPE_STRING && type->kind <= TYPE_ENUM;
    case LOGICAL_WRAPPER:
        return type_reads_as_string(type->fields[0].type);
    case LOGICAL_DECIMAL:
    case LOGICAL_VALUE:
        return false;
    default:
        return true;
    }
}
