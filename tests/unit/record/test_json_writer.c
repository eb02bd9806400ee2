/* SPDX-License-Identifier: Apache-2.0 */
/* The calls without a status, of leat/json.h and leat/operator.h, in the engine's own task. */
#include "leat/json.h"
#include "leat/testing.h"

#include <criterion/criterion.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef void body_fn(leat_context *ctx, leat_json_writer *json, const leat_json_field *field);

static body_fn *body;
static leat_store *store;
static leat_driver *driver;

static leat_status init(leat_context *ctx, void **self)
{
    (void)self;
    if (leat_param_bool(ctx, "refuse")) {
        leat_reject(ctx, "the first reason");
        (void)leat_fail(ctx, LEAT_OK, "the second");
    }
    return leat_store_open(ctx, "kept", &store);
}

/* It returns LEAT_OK whatever has happened. */
static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    leat_json_field field = {.name = "n"};
    (void)leat_json_object(ctx, record->value, &field, 1);
    leat_json_writer *json = leat_json_begin(ctx);
    body(ctx, json, &field);
    (void)leat_forward(ctx, 0, &(leat_record){.value = leat_json_end(json)});
    return LEAT_OK;
}

static leat_status timer(void *self, leat_context *ctx, const leat_timer *due)
{
    (void)self, (void)ctx, (void)due;
    return LEAT_OK;
}

static const leat_param params[] = {{"refuse", LEAT_PARAM_BOOL, "false", "init fails"}, {0}};
static const leat_store_spec stores[] = {{"kept", "anything", 0}, {0}};
static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "probe",  .version = "1", .summary = "runs `body`",
    .params = params,   .stores = stores, .init = init,   .process = process,
    .timer = timer};

static void begin(void)
{
    driver = leat_driver_create(&description, NULL);
}

static void end(void)
{
    leat_driver_destroy(driver);
}

TestSuite(json_writer, .init = begin, .fini = end);

static void expect(body_fn *run, const char *value, const char *text)
{
    leat_record out;
    body = run;
    cr_assert_eq(leat_driver_send_text(driver, NULL, NULL, value, 1), LEAT_OK, "%s",
                 leat_driver_error(driver));
    cr_assert(leat_driver_read(driver, NULL, &out));
    cr_assert(out.value.size == strlen(text) && memcmp(out.value.data, text, out.value.size) == 0,
              "%.*s", (int)out.value.size, (const char *)out.value.data);
}

static void refuse(body_fn *run, const char *value, leat_status status, const char *text)
{
    leat_record out;
    body = run;
    cr_assert_eq(leat_driver_send_text(driver, NULL, NULL, value, 1), status, "%s", text);
    cr_assert(strstr(leat_driver_error(driver), text) != NULL, "%s", leat_driver_error(driver));
    cr_assert_not(leat_driver_read(driver, NULL, &out));
}

#define BODY(name)                                                                                 \
    static void name(leat_context *ctx __attribute__((unused)),                                    \
                     leat_json_writer *json __attribute__((unused)),                               \
                     const leat_json_field *field __attribute__((unused)))

BODY(all_kinds)
{
    leat_json_put_text(json, "a\"b", (leat_bytes){"O\"Ne\0\n\xc3\xa9", 8});
    leat_json_put_text(json, "null", (leat_bytes){0});
    leat_json_put_field(json, "n", field);
    leat_json_open(json, "list", LEAT_JSON_ARRAY);
    leat_json_put_bool(json, NULL, true);
    leat_json_open(json, NULL, LEAT_JSON_OBJECT);
    leat_json_close(json);
    leat_json_open(json, NULL, LEAT_JSON_ARRAY);
}

#define KINDS(n)                                                                                   \
    "{\"a\\\"b\":\"O\\\"Ne\\u0000\\n\xc3\xa9\",\"null\":null,\"n\":" n ",\"list\":[true,{},[]]}"

Test(json_writer, writes_every_kind_and_closes_what_is_open)
{
    expect(all_kinds, "{}", KINDS("null"));
    expect(all_kinds, "{\"n\": \"x\\\"[\"}", KINDS("\"x\\\"[\""));
    expect(all_kinds, "{\"n\": [1.50, false]}", KINDS("[1.50, false]"));
    expect(all_kinds, "{\"n\": null}", KINDS("null"));
}

BODY(numbers)
{
    static const double reals[] = {0.1, 0.1 + 0.2, 3, -0.0, 1e300, NAN, -INFINITY};
    leat_json_open(json, "n", LEAT_JSON_ARRAY);
    leat_json_put_integer(json, NULL, -5, 2);
    leat_json_put_integer(json, NULL, 0, 0);
    leat_json_put_integer(json, NULL, 1200, 2);
    leat_json_put_integer(json, NULL, INT64_MIN, 18);
    for (size_t i = 0; i < sizeof reals / sizeof *reals; i++) {
        leat_json_put_double(json, NULL, reals[i]);
    }
}

Test(json_writer, writes_numbers)
{
    expect(numbers, "{}",
           "{\"n\":[-0.05,0,12.00,-9.223372036854775808,0.1,0.30000000000000004,3,-0.0,1e+300,"
           "null,null]}");
}

enum { DEPTH = 200 };

BODY(deep)
{
    for (int i = 0; i < DEPTH; i++) {
        leat_json_open(json, i == 0 ? "n" : NULL, LEAT_JSON_ARRAY);
    }
}

Test(json_writer, grows)
{
    char text[2 * DEPTH + 7] = "{\"n\":";
    memset(text + 5, '[', DEPTH);
    memset(text + 5 + DEPTH, ']', DEPTH);
    text[5 + 2 * DEPTH] = '}';
    expect(deep, "{}", text);
}

BODY(not_utf8)
{
    leat_json_put_text(json, "who", (leat_bytes){"\xff", 1});
    leat_reject(ctx, "a later reason");
}

BODY(name_in_array)
{
    leat_json_open(json, "list", LEAT_JSON_ARRAY);
    leat_json_put_bool(json, "flag", true);
}

BODY(no_name)
{
    leat_json_put_bool(json, NULL, true);
}

BODY(after_end)
{
    (void)leat_json_end(json);
    leat_json_put_bool(json, "late", true);
}

Test(json_writer, bad_data_fail_the_record_and_wrong_calls_the_run)
{
    refuse(not_utf8, "{}", LEAT_ERR_RECORD, "\"\\xff\" for \"who\" is not UTF-8");
    refuse(name_in_array, "{}", LEAT_ERR_FATAL, "in an array, but got one: \"flag\"");
    refuse(no_name, "{}", LEAT_ERR_FATAL, "needs a name in an object");
    refuse(after_end, "{}", LEAT_ERR_FATAL, "after its end");
}

BODY(cents)
{
    leat_json_put_integer(json, "n", leat_field_integer(ctx, field, 2), 0);
}

BODY(real)
{
    leat_json_put_double(json, "n", leat_field_double(ctx, field));
}

Test(json_writer, reads_numbers)
{
    expect(cents, "{\"n\":12.3400}", "{\"n\":1234}");
    refuse(cents, "{\"n\":12.349}", LEAT_ERR_RECORD, "\"n\" is 12.349, which does not fit 2");
    expect(real, "{\"n\":0.25000000000000000000000000000000000000000e1}", "{\"n\":2.5}");
    refuse(cents, "{}", LEAT_ERR_RECORD, "\"n\" is missing");
    refuse(cents, "{\"n\":1e17}", LEAT_ERR_RECORD, "\"n\" is 1e17, which is out of range");
    refuse(real, "{\"n\":1e999}", LEAT_ERR_RECORD, "\"n\" is 1e999, which is out of range");
    refuse(real, "{\"n\":\"7\"}", LEAT_ERR_RECORD, "\"n\" is \"7\"; expected a number");
}

static const leat_bytes key = {"k", 1};

BODY(move)
{
    int64_t due_ms = -1;
    leat_json_put_bool(json, "found", leat_load(store, key, &due_ms, sizeof due_ms));
    leat_json_put_integer(json, "was", due_ms, 0);
    leat_timer_move(ctx, LEAT_WALL_TIME, 0, key, &due_ms, leat_field_integer(ctx, field, 0));
    leat_save(store, key, &due_ms, sizeof due_ms);
}

Test(json_writer, a_key_has_one_timer_that_moves)
{
    expect(move, "{\"n\":50}", "{\"found\":false,\"was\":0}");
    expect(move, "{\"n\":70}", "{\"found\":true,\"was\":50}");
    refuse(move, "{}", LEAT_ERR_RECORD, "is missing");
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    expect(move, "{\"n\":0}", "{\"found\":true,\"was\":70}");
    cr_assert_eq(leat_driver_timer_count(driver), 0);
    leat_driver_put(driver, "kept", key, (leat_bytes){"abc", 3});
    refuse(move, "{\"n\":1}", LEAT_ERR_FATAL, "expects 8 bytes, but the store \"kept\" holds 3");
}

BODY(null_key)
{
    leat_save(store, (leat_bytes){0}, "x", 1);
}

BODY(long_timer_key)
{
    enum { SIZE = 70000 };
    int64_t due_ms = 0;
    leat_timer_move(ctx, LEAT_WALL_TIME, 0,
                    (leat_bytes){memset(leat_scratch(ctx, SIZE), 'k', SIZE), SIZE}, &due_ms, 5);
}

Test(json_writer, a_bad_key_rejects_the_record)
{
    refuse(null_key, "{}", LEAT_ERR_RECORD, "the key is null");
    refuse(long_timer_key, "{}", LEAT_ERR_RECORD, "a timer's key of 70000 bytes");
}

Test(json_writer, reject_fails_init_with_the_first_text)
{
    const char *const refusing[] = {"refuse", "true", NULL};
    leat_driver *refused = leat_driver_create(&description, refusing);
    cr_assert(strstr(leat_driver_error(refused), "failed: the first reason") != NULL);
    leat_driver_destroy(refused);
}
