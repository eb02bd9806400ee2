/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/test/case_steps.h"

#include "base/try.h"
#include "base/value.h"
#include "cli/text.h"
#include "leat/json.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What a line may say, by enum case_kind. */
static const char *const words[] = {"note", "from", "to", "wait", "restart", "close"};
enum { WORD_COUNT = sizeof words / sizeof *words };

static enum status refuse(struct error *error, const char *name, const char *expected)
{
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "\"%s\": expected %s", name, expected);
}

/* The line as a tree. A value that is no string becomes one that holds its text. */
static enum status line_load(struct case_line *line, json_t **object, struct error *error)
{
    struct bytes text = line->text;
    leat_json_field value = {.name = "value"};
    size_t at = 0;
    const char *wrong = leat_json_scan((leat_bytes){text.data, text.size}, &value, 1, &at);
    if (wrong != NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "not JSON: %s at column %zu",
                         wrong, at + 1);
    }
    struct buffer spliced = {0};
    line->json = value.kind != LEAT_JSON_ABSENT && value.kind != LEAT_JSON_STRING &&
                 value.kind != LEAT_JSON_NULL;
    if (line->json) {
        struct buffer compact = {0};
        const char *begin = text.data;
        const char *behind = (const char *)value.text.data + value.text.size;
        text_compact_json(&compact, (struct bytes){value.text.data, value.text.size});
        buffer_append(&spliced, begin, (size_t)((const char *)value.text.data - begin));
        text_print_json(&spliced, (struct bytes){compact.data, compact.size});
        buffer_append(&spliced, behind, (size_t)(begin + text.size - behind));
        text = (struct bytes){spliced.data, spliced.size};
        buffer_finish(&compact);
    }
    json_error_t reason;
    *object = json_loadb(text.data, text.size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &reason);
    buffer_finish(&spliced);
    return *object != NULL && json_is_object(*object)
               ? STATUS_OK
               : error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "expected a JSON object: %s",
                           *object == NULL ? reason.text : "this is a list");
}

static enum status kind_read(struct case_line *line, json_t *object, struct error *error)
{
    const char *name = NULL;
    json_t *value = NULL;
    const char *hint = "";
    struct value_hint near = {0};
    json_object_foreach(object, name, value)
    {
        for (size_t i = 0; i < WORD_COUNT; i++) {
            if (strcmp(name, words[i]) == 0) {
                line->kind = (enum case_kind)i;
                return STATUS_OK;
            }
        }
        if (*hint == 0) {
            near = value_hint(name, words, WORD_COUNT);
            hint = near.text;
        }
    }
    return error_set(
        error, STATUS_BAD_CONFIG, ERROR_CONFIG,
        "expected one of \"to\", \"from\", \"wait\", \"restart\", \"close\", \"note\"%s", hint);
}

static enum status wait_read(struct case_steps *steps, struct case_line *line, const json_t *value,
                             struct error *error)
{
    bool good =
        json_is_string(value) && value_parse_duration(json_string_value(value), &line->wait_ms);
    if (json_is_integer(value)) {
        line->wait_ms = json_integer_value(value);
        good = line->wait_ms >= 0;
    }
    good = good && !__builtin_add_overflow(steps->waited_ms, line->wait_ms, &steps->waited_ms);
    return good ? STATUS_OK : refuse(error, "wait", "a duration like \"5m\"");
}

/* Notes which headers are given with a value, be it null. */
static void mark_headers(struct case_steps *steps, struct case_line *line, const json_t *headers)
{
    bool *given = arena_take(&steps->arena, line->record.header_count * sizeof *given);
    for (uint32_t i = 0; i < line->record.header_count; i++) {
        given[i] = json_object_size(json_array_get(headers, i)) > 1;
    }
    line->header_has_value = given;
}

static enum status record_line_read(struct case_steps *steps, struct case_line *line,
                                    json_t *object, struct error *error)
{
    const char *word = words[line->kind];
    const json_t *topic = json_object_get(object, word);
    if (!json_is_string(topic)) {
        return refuse(error, word, "the name of a topic");
    }
    line->topic =
        arena_copy(&steps->arena, json_string_value(topic), json_string_length(topic) + 1);
    (void)json_object_del(object, word);
    line->has_key =
        json_object_get(object, "key") != NULL || json_object_get(object, "key_base64") != NULL;
    line->has_value =
        json_object_get(object, "value") != NULL || json_object_get(object, "value_base64") != NULL;
    line->has_time = json_object_get(object, "timestamp_ms") != NULL;
    enum status status = record_read(object, &steps->arena, &line->record, error);
    if (status == STATUS_OK) {
        mark_headers(steps, line, json_object_get(object, "headers"));
    }
    steps->timed = steps->timed || (line->kind == CASE_FROM && line->has_time);
    return status;
}

static enum status line_read(struct case_steps *steps, struct case_line *line, json_t *object,
                             struct error *error)
{
    TRY(kind_read(line, object, error));
    if (line->kind == CASE_TO || line->kind == CASE_FROM) {
        return record_line_read(steps, line, object, error);
    }
    const char *word = words[line->kind];
    const json_t *value = json_object_get(object, word);
    if (json_object_size(object) > 1) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "expected nothing beside \"%s\" in its line", word);
    }
    if (line->kind == CASE_WAIT) {
        return wait_read(steps, line, value, error);
    }
    return line->kind == CASE_NOTE || json_is_true(value) ? STATUS_OK : refuse(error, word, "true");
}

/* Takes the next line of the file over. */
static enum status line_take(struct case_steps *steps, struct bytes text, struct error *error)
{
    steps->lines = memory_resize(steps->lines, (steps->count + 1) * sizeof *steps->lines);
    struct case_line *line = &steps->lines[steps->count++];
    *line = (struct case_line){
        .number = (int)steps->count,
        .text = {arena_copy(&steps->arena, text.data, text.size), text.size},
    };
    const char *at = line->text.data;
    if (text.size >= 2 && (memcmp(at, "\xff\xfe", 2) == 0 || memcmp(at, "\xfe\xff", 2) == 0)) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "found the byte order mark of UTF-16; save the file as UTF-8");
    }
    size_t blanks = 0;
    while (blanks < text.size && (at[blanks] == ' ' || at[blanks] == '\t' || at[blanks] == '\r')) {
        blanks++;
    }
    if (blanks == text.size) {
        return STATUS_OK;
    }
    json_t *object = NULL;
    enum status status = line_load(line, &object, error);
    if (status == STATUS_OK) {
        status = line_read(steps, line, object, error);
    }
    json_decref(object);
    steps->begun = steps->begun || line->kind > CASE_FROM;
    if (status == STATUS_OK && line->kind == CASE_FROM && !steps->begun) {
        status = error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                           "expected a step before the first \"from\"");
    }
    return status;
}

enum status case_steps_read(const char *file, struct case_steps *steps, struct error *error)
{
    *steps = (struct case_steps){.file = file};
    arena_init(&steps->arena, 0);
    FILE *stream = fopen(file, "re");
    char *text = NULL;
    size_t capacity = 0;
    ssize_t size = 0;
    enum status status = STATUS_OK;
    while (stream != NULL && status == STATUS_OK &&
           (size = getline(&text, &capacity, stream)) >= 0) {
        size -= size > 0 && text[size - 1] == '\n' ? 1 : 0;
        size -= size > 0 && text[size - 1] == '\r' ? 1 : 0;
        size_t mark = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
        status = line_take(steps, (struct bytes){text + mark, (size_t)size - mark}, error);
        if (status != STATUS_OK) {
            (void)error_prefix(error, "%s:%zu", file, steps->count);
            error->status = status = STATUS_BAD_CONFIG;
        }
    }
    if (stream == NULL || ferror(stream) != 0) {
        status = error_set(error, STATUS_BAD_CONFIG, ERROR_IO, "%s: %s", file, strerror(errno));
    } else if (status == STATUS_OK && !steps->begun) {
        status = error_set(
            error, STATUS_BAD_CONFIG, ERROR_CONFIG,
            "%s: expected a step like {\"to\": \"TOPIC\", \"value\": \"...\"}, found none", file);
    }
    if (stream != NULL) {
        (void)fclose(stream);
    }
    free(text);
    return status;
}

void case_steps_finish(struct case_steps *steps)
{
    free(steps->lines);
    arena_finish(&steps->arena);
}

enum status case_write(const char *name, const struct buffer *text, struct error *error)
{
    FILE *file = fopen(name, "we");
    bool written = file != NULL && fwrite(text->data, 1, text->size, file) == text->size;
    written = (file == NULL || fclose(file) == 0) && written;
    return written ? STATUS_OK
                   : error_set(error, STATUS_FATAL, ERROR_IO, "%s: %s", name, strerror(errno));
}
