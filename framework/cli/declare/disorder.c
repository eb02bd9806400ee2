/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/disorder.h"

#include "base/bounds.h"
#include "base/try.h"

bool disorder_begin(struct shape *row)
{
    bool has_any = false;
    for (size_t i = 0; i < row->field_count; i++) {
        struct shape *field = row->fields[i];
        if (field->type.kind >= KIND_DATE && field->type.kind <= KIND_INSTANT) {
            field->is_time_candidate = has_any = true;
            field->has_unfit_times = field->texts.count < row->root->objects;
        } else if (field->type.kind == KIND_ROW) {
            has_any |= disorder_begin(field);
        }
    }
    return has_any;
}

static void add_time(struct shape *shape, const leat_json_field *value, uint32_t partition)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    int64_t ms = 0;
    if (!spelling_read(&shape->texts.spellings.items[0], plain_text(value, &scratch), &ms)) {
        return;
    }
    while (shape->latest_ms.size <= partition * sizeof ms) {
        buffer_append(&shape->latest_ms, &(int64_t){INT64_MIN}, sizeof ms);
    }
    int64_t *latest_ms = (int64_t *)(void *)shape->latest_ms.data + partition;
    *latest_ms = larger(*latest_ms, ms);
    shape->disorder_ms = larger(shape->disorder_ms, *latest_ms - ms);
    shape->has_unfit_times |= ms < 0;
}

void disorder_add(struct shape *row, const leat_json_field *value, uint32_t partition)
{
    leat_json_field name;
    leat_json_field part;
    for (size_t at = 0; leat_json_next(value->text, &at, &name, &part);) {
        bool may_count = part.kind == LEAT_JSON_STRING || part.kind == LEAT_JSON_OBJECT;
        struct shape *field = may_count ? shape_find(row, &name) : NULL;
        if (field != NULL && field->is_time_candidate && part.kind == LEAT_JSON_STRING) {
            add_time(field, &part, partition);
        } else if (field != NULL && field->type.kind == KIND_ROW) {
            disorder_add(field, &part, partition);
        }
    }
}
