/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leat/json.h against jansson: both take the same objects and
 * refuse the same, and a field that was found has the kind and the text that jansson gives it. Left
 * out is what jansson limits (the size of numbers, NUL in names) and what the scanner limits
 * (depth). The first line of an input is the name of a field. The vector loops must equal the
 * scalar ones, a tree of picks a list of fields, and a scan by shape the plain one.
 */
#include "record/json/json.h"
#include "record/json/json_runs.h"

#include "fuzz_input.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

static char failure[1024];
static void *scratch_memory;

static leat_status host_fail(leat_context *ctx, leat_status status, const char *text)
{
    (void)ctx;
    (void)snprintf(failure, sizeof failure, "%s", text);
    return status;
}

/* One byte less would be seen by the sanitizer. */
static void *host_scratch(leat_context *ctx, size_t size)
{
    (void)ctx;
    free(scratch_memory);
    scratch_memory = memory_resize(NULL, size == 0 ? 1 : size);
    return scratch_memory;
}

static const leat_host host = {.fail = host_fail, .scratch = host_scratch};
static leat_host_object object = {&host};
static leat_context *const context = (leat_context *)(void *)&object;

static leat_json_kind kind_of(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_STRING:
        return LEAT_JSON_STRING;
    case JSON_INTEGER:
    case JSON_REAL:
        return LEAT_JSON_NUMBER;
    case JSON_TRUE:
        return LEAT_JSON_TRUE;
    case JSON_FALSE:
        return LEAT_JSON_FALSE;
    case JSON_NULL:
        return LEAT_JSON_NULL;
    case JSON_OBJECT:
        return LEAT_JSON_OBJECT;
    default:
        return LEAT_JSON_ARRAY;
    }
}

static void compare_field(const json_t *wanted, const leat_json_field *field)
{
    ensure((wanted == NULL) == (field->kind == LEAT_JSON_ABSENT));
    if (wanted == NULL) {
        return;
    }
    ensure(field->kind == kind_of(wanted));
    leat_bytes bytes = leat_json_bytes(context, field);
    if (field->kind == LEAT_JSON_STRING) {
        ensure(bytes.size == json_string_length(wanted));
        ensure(memcmp(bytes.data, json_string_value(wanted), bytes.size) == 0);
        return;
    }
    ensure((bytes.data == NULL) == (field->kind == LEAT_JSON_NULL));
    if (bytes.data != NULL) {
        json_t *again = json_loadb((const char *)bytes.data, bytes.size,
                                   JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
        ensure(json_equal(again, wanted) == 1);
        json_decref(again);
    }
}

static bool only_limits(const json_error_t *reason)
{
    enum json_error_code code = json_error_code(reason);
    return code == json_error_numeric_overflow || code == json_error_stack_overflow ||
           code == json_error_null_byte_in_key;
}

static void check(const char *name, const char *text, size_t size)
{
    leat_json_field fields[2] = {{.name = name}, {.name = "n"}};
    json_error_t reason;
    json_t *wanted = json_loadb(text, size, JSON_ALLOW_NUL, &reason);
    failure[0] = 0;
    leat_status status = leat_json_require(context, (leat_bytes){text, size}, NULL, 0);
    ensure(status == LEAT_OK || status == LEAT_ERR_RECORD);
    ensure((status == LEAT_OK) == (failure[0] == 0));
    ensure(status != LEAT_OK || memchr(text, 0, size) == NULL); /* jansson may overlook one */
    if (memchr(text, 0, size) == NULL && strstr(failure, "nested too deeply") == NULL &&
        (wanted != NULL || !only_limits(&reason))) {
        ensure((status == LEAT_OK) == json_is_object(wanted));
        status = leat_json_require(context, (leat_bytes){text, size}, fields, 2);
        ensure(status == LEAT_OK || status == LEAT_ERR_RECORD);
        json_t *single = json_loadb(text, size, JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, NULL);
        if (single != NULL) { /* of two fields of one name jansson takes the last */
            compare_field(json_object_get(wanted, name), &fields[0]);
            compare_field(json_object_get(wanted, "n"), &fields[1]);
            ensure((status == LEAT_OK) ==
                   (fields[0].kind != LEAT_JSON_ABSENT && fields[1].kind != LEAT_JSON_ABSENT));
        }
        json_decref(single);
    }
    json_decref(wanted);
}

static void check_other_ways(const char *name, const char *text, size_t size)
{
    const char *end = text + size;
    for (const char *at = text; at < end && at < text + 256; at++) {
        ensure(json_plain_end(at, end) == json_plain_end_scalar(at, end));
        ensure(json_digits_end(at, end) == ascii_skip_digits(at, end));
    }
    leat_json_field field = {.name = name};
    struct leat_json_pick root = {0}, pick = {.name = {name, strlen(name)}}, item = {.index = 1};
    size_t scanned = 0, picked = 0;
    leat_json_pick_add(&root, &pick);
    leat_json_pick_add(&pick, &item);
    const char *wrong = leat_json_scan((leat_bytes){text, size}, &field, 1, &scanned);
    const char *also = leat_json_pick((leat_bytes){text, size}, &root, NULL, &picked);
    ensure((wrong == NULL) == (also == NULL) && scanned == picked);
    ensure(wrong != NULL ||
           (field.kind == pick.value.kind && field.escaped == pick.value.escaped &&
            field.text.data == pick.value.text.data && field.text.size == pick.value.text.size));
}

enum { PICKS = 4 };

static void compare_scans(struct leat_json_pick picks[PICKS], struct json_layouts *shapes,
                          struct bytes part)
{
    char *text = fuzz_exact(part);
    size_t plain_at = 0, at = 0;
    struct leat_json_pick plain[PICKS];
    const char *plain_wrong = leat_json_pick((leat_bytes){text, part.size}, picks, NULL, &plain_at);
    memcpy(plain, picks, sizeof plain);
    const char *wrong = leat_json_pick((leat_bytes){text, part.size}, picks, shapes, &at);
    ensure(at == plain_at && (wrong == NULL) == (plain_wrong == NULL));
    ensure(wrong == NULL || strcmp(wrong, plain_wrong) == 0);
    for (size_t i = 1; i < PICKS; i++) {
        const leat_json_field *is = &picks[i].value, *was = &plain[i].value;
        ensure((picks[i].scan == picks->scan) == (plain[i].scan == plain->scan));
        ensure(picks[i].spaced == plain[i].spaced && is->kind == was->kind &&
               is->escaped == was->escaped && is->text.data == was->text.data &&
               is->text.size == was->text.size);
    }
    free(text);
}

/* The shapes come from the text itself, its beginnings and its lines. */
static void check_shapes(const char *name, const char *text, size_t size)
{
    const leat_bytes named = {name, strlen(name)};
    struct leat_json_pick picks[PICKS] = {
        {.index = 0}, {.name = named}, {.name = named}, {.index = 1}};
    struct json_layouts shapes = {0};
    leat_json_pick_add(&picks[0], &picks[1]);
    leat_json_pick_add(&picks[1], &picks[2]);
    leat_json_pick_add(&picks[1], &picks[3]);
    for (size_t cut = 0; cut <= size; cut += 1 + size / 16) {
        compare_scans(picks, &shapes, (struct bytes){text, size});
        compare_scans(picks, &shapes, (struct bytes){text, size - cut});
    }
    for (size_t start = 0, at = 0; at <= size; at++) {
        if (at == size || text[at] == '\n') {
            compare_scans(picks, &shapes, (struct bytes){text + start, at - start});
            start = at + 1;
        }
    }
    leat_json_layouts_clear(&shapes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size > FUZZ_INPUT_MOST ? FUZZ_INPUT_MOST : size};
    char *name = fuzz_line(&input);
    struct bytes rest = {input.at, input.left};
    char *text = fuzz_exact(rest);
    check(name, text, rest.size);
    check_other_ways(name, text, rest.size);
    check_shapes(name, text, rest.size);
    free(text);
    free(name);
    free(scratch_memory);
    scratch_memory = NULL;
    return 0;
}
