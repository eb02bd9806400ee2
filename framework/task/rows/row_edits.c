/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_edits.h"

#include "base/text.h"

#include <stdlib.h>

struct span {
    const char *begin, *end;     /* The old value lies here in the object, */
    size_t text_begin, text_end; /* and the new one here in `texts`. */
};

struct buffer *row_edits_replace(struct row_edits *edits, const leat_json_field *field)
{
    const char *text = field->text.data;
    size_t quote = field->kind == LEAT_JSON_STRING;
    const struct span span = {text - quote, text + field->text.size + quote, edits->texts.size};
    buffer_append(&edits->spans, &span, sizeof span);
    return &edits->texts;
}

struct buffer *row_edits_add(struct row_edits *edits, const char *name)
{
    buffer_append(&edits->added, ",", 1);
    text_print_json(&edits->added, bytes_of(name));
    buffer_append(&edits->added, ":", 1);
    return &edits->added;
}

static int compare_spans(const void *one, const void *other)
{
    const char *a = ((const struct span *)one)->begin, *b = ((const struct span *)other)->begin;
    return (a > b) - (a < b);
}

leat_bytes row_edits_apply(struct row_edits *edits, leat_bytes object)
{
    struct span *spans = (struct span *)(void *)edits->spans.data;
    size_t count = edits->spans.size / sizeof *spans;
    for (size_t i = 0; i < count; i++) {
        spans[i].text_end = i + 1 < count ? spans[i + 1].text_begin : edits->texts.size;
    }
    if (count > 1) {
        qsort(spans, count, sizeof *spans, compare_spans);
    }
    struct buffer *result = &edits->result;
    const char *at = object.data, *end = memrchr(object.data, '}', object.size);
    result->size = 0;
    for (size_t i = 0; i < count; i++) {
        if (spans[i].begin >= at) { /* Two paths may name one field. */
            buffer_append(result, at, (size_t)(spans[i].begin - at));
            buffer_append(result, edits->texts.data + spans[i].text_begin,
                          spans[i].text_end - spans[i].text_begin);
            at = spans[i].end;
        }
    }
    buffer_append(result, at, (size_t)(end - at));
    if (edits->added.size > 0) {
        size_t comma = memchr(object.data, '"', object.size) == NULL; /* An empty one needs none. */
        buffer_append(result, edits->added.data + comma, edits->added.size - comma);
    }
    buffer_append(result, "}", 1);
    edits->spans.size = edits->texts.size = edits->added.size = 0;
    return (leat_bytes){result->data, result->size};
}

void row_edits_finish(struct row_edits *edits)
{
    buffer_finish(&edits->spans);
    buffer_finish(&edits->texts);
    buffer_finish(&edits->added);
    buffer_finish(&edits->result);
}
