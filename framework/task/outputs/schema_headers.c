/* SPDX-License-Identifier: Apache-2.0 */
#include "task/outputs/schema_headers.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/json/json.h"
#include "record/schema_header.h"

#include <stdlib.h>
#include <string.h>

static bool is_same(leat_bytes a, leat_bytes b)
{
    return a.size == b.size && (a.data == b.data || (a.data != NULL && b.data != NULL &&
                                                     memcmp(a.data, b.data, a.size) == 0));
}

static int compare_names(const void *first, const void *second)
{
    const leat_bytes *a = first, *b = second;
    return a->size != b->size ? (a->size < b->size ? -1 : 1) : memcmp(a->data, b->data, a->size);
}

/* Returns whether one of two objects has all the fields of the other. */
static bool are_fields_nested(leat_bytes before, leat_bytes after)
{
    AUTO(buffer_finish) struct buffer names = {0};
    leat_json_field name, value;
    size_t old_count = 0, new_count = 0, kept_count = 0;
    for (size_t at = 0; leat_json_next(before, &at, &name, &value); old_count++) {
        buffer_append(&names, &name.text, sizeof name.text);
    }
    if (old_count == 0) {
        return true;
    }
    qsort(names.data, old_count, sizeof name.text, compare_names);
    for (size_t at = 0; leat_json_next(after, &at, &name, &value); new_count++) {
        kept_count +=
            bsearch(&name.text, names.data, old_count, sizeof name.text, compare_names) != NULL;
    }
    return kept_count == old_count || kept_count == new_count;
}

/* The kind is LEAT_JSON_ABSENT if the value is not JSON. */
static leat_json_field scan(leat_bytes value)
{
    leat_json_field root;
    size_t at = 0;
    return leat_json_check(value, &root, &at) == NULL ? root
                                                      : (leat_json_field){.kind = LEAT_JSON_ABSENT};
}

static bool is_edited(leat_bytes before, leat_bytes after)
{
    if (before.data == NULL || after.data == NULL) {
        return false;
    }
    const leat_json_field from = scan(before), to = scan(after);
    return from.kind == to.kind &&
           (to.kind != LEAT_JSON_OBJECT || are_fields_nested(from.text, to.text));
}

/* A header that the node has set itself has its name at another address. */
static bool is_inherited(const leat_header *header, const leat_record *input)
{
    for (uint32_t i = 0; i < input->header_count; i++) {
        if (input->headers[i].name == header->name) {
            return is_same(input->headers[i].value, header->value);
        }
    }
    return false;
}

static bool is_stale(const struct task *task, uint32_t node, const leat_header *header,
                     const leat_record *input, const leat_record *result)
{
    if (strcmp(header->name, schema_id_header(true)) == 0) {
        return !is_same(input->key, result->key) && is_inherited(header, input);
    }
    if (strcmp(header->name, schema_id_header(false)) != 0 ||
        is_same(input->value, result->value) || !is_inherited(header, input)) {
        return false;
    }
    if (!is_edited(input->value, result->value)) {
        return true;
    }
    const struct graph_node *nodes = task->program->graph->nodes;
    warnings_once(task->program->warnings, nodes[nodes[node].owner].name, "schema_header",
                  "it edits values that keep their header %s, so readers apply the old schema; if "
                  "that no longer fits, give the source a %s, which removes the header",
                  header->name, wording_key("format"));
    return false;
}

void schema_headers_update(struct task *task, uint32_t node, const leat_record *input,
                           leat_record *result)
{
    leat_header *kept = NULL; /* The headers are copied at the first stale one. */
    uint32_t count = 0;
    for (uint32_t i = 0; i < result->header_count; i++) {
        const leat_header *header = &result->headers[i];
        if (*header->name != '_' || !is_stale(task, node, header, input, result)) {
            if (kept != NULL) {
                kept[count] = *header;
            }
            count++;
        } else if (kept == NULL) {
            kept = arena_take(&task->arena, result->header_count * sizeof *kept);
            memcpy(kept, result->headers, count * sizeof *kept);
        }
    }
    result->headers = kept == NULL ? result->headers : kept;
    result->header_count = count;
}
