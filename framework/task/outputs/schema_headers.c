/* SPDX-License-Identifier: Apache-2.0 */
#include "task/outputs/schema_headers.h"

#include "record/schema_header.h"

#include <string.h>

static bool is_same(leat_bytes a, leat_bytes b)
{
    return a.size == b.size && (a.data == b.data || (a.data != NULL && b.data != NULL &&
                                                     memcmp(a.data, b.data, a.size) == 0));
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

static bool is_stale(const leat_header *header, const leat_record *input, const leat_record *result)
{
    if (strcmp(header->name, schema_id_header(true)) == 0) {
        return !is_same(input->key, result->key) && is_inherited(header, input);
    }
    return strcmp(header->name, schema_id_header(false)) == 0 &&
           !is_same(input->value, result->value) && is_inherited(header, input);
}

void schema_headers_update(struct task *task, const leat_record *input, leat_record *result)
{
    leat_header *kept = NULL; /* The headers are copied at the first stale one. */
    uint32_t count = 0;
    for (uint32_t i = 0; i < result->header_count; i++) {
        const leat_header *header = &result->headers[i];
        if (*header->name != '_' || !is_stale(header, input, result)) {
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
