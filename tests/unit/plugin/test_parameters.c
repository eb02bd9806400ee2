/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/plugin.h"

#include "base/bytes.h"
#include "base/log.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return leat_forward(ctx, 0, record);
}

static leat_status open_nothing(leat_context *ctx, void **self)
{
    (void)ctx;
    (void)self;
    return LEAT_OK;
}
static leat_status write_nothing(void *self, leat_context *ctx, leat_batch *batch)
{
    (void)self;
    (void)ctx;
    (void)batch;
    return LEAT_OK;
}

static const leat_param all[] = {
    {"string", LEAT_PARAM_STRING, "text", ""},
    {"int", LEAT_PARAM_INT, "-7", ""},
    {"double", LEAT_PARAM_DOUBLE, "0.5", ""},
    {"bool", LEAT_PARAM_BOOL, "true", ""},
    {"duration", LEAT_PARAM_DURATION, "10s", ""},
    {"size", LEAT_PARAM_SIZE, "64MiB", ""},
    {"list", LEAT_PARAM_LIST, "a,b", ""},
    {"choice", LEAT_PARAM_ENUM, "value", "value|key: what"},
    {0},
};
static const leat_param required[] = {
    {"pattern", LEAT_PARAM_STRING, NULL, "what to look for"},
    {0},
};

static struct plugin *plugin;
static struct parameters *parameters;
static struct error error;

static void adopt(const leat_param *params)
{
    const leat_operator descriptor = {LEAT_OPERATOR_SIZES, .name = "probe", .params = params,
                                      .process = process};
    cr_assert_eq(plugin_adopt(&descriptor, "probe.so", &plugin, &error), STATUS_OK);
}

static void set_up(void)
{
    adopt(all);
}
static void clean_up(void)
{
    parameters_destroy(parameters);
    plugin_unload(plugin);
}
TestSuite(parameters, .init = set_up, .fini = clean_up);

static const struct place node = {"t.json", 12, "$.operators.x"};

static enum status check(const struct named_value *values, size_t count)
{
    const struct parameters_given given = {values, count, &node, NULL};
    return parameters_check(plugin, &given, &parameters, &error);
}

#define TEXT(given) ((struct value){.kind = VALUE_STRING, .text = (given)})
#define INTEGER(given) ((struct value){.kind = VALUE_INTEGER, .integer = (given)})
#define REAL(given) ((struct value){.kind = VALUE_REAL, .real = (given)})
#define BOOLEAN(given) ((struct value){.kind = VALUE_BOOLEAN, .boolean = (given)})

static void take(const char *name, struct value value)
{
    char path[64];
    (void)snprintf(path, sizeof path, "$.operators.x.params.%s", name);
    struct named_value given = {name, value, &(struct place){"t.json", 14, path}, false};
    parameters_destroy(parameters);
    cr_assert_eq(check(&given, 1), STATUS_OK, "%s", error.text);
}

static void refuse(const char *name, struct value value, const char *text)
{
    char path[64];
    (void)snprintf(path, sizeof path, "$.operators.x.params.%s", name);
    struct named_value given = {name, value, &(struct place){"t.json", 14, path}, false};
    cr_assert_eq(check(&given, 1), STATUS_BAD_CONFIG);
    cr_assert_null(parameters);
    cr_assert_str_eq(error.text, text);
}

Test(parameters, come_from_the_defaults)
{
    cr_assert_eq(check(NULL, 0), STATUS_OK);
    cr_assert_str_eq(parameters_string(parameters, "string"), "text");
    cr_assert_eq(parameters_int(parameters, "int"), -7);
    cr_assert_eq(parameters_double(parameters, "double"), 0.5);
    cr_assert(parameters_bool(parameters, "bool"));
    cr_assert_eq(parameters_int(parameters, "duration"), 10000);
    cr_assert_eq(parameters_int(parameters, "size"), 64 << 20);
    cr_assert_eq(parameters_count(parameters, "list"), 2);
    cr_assert_str_eq(parameters_item(parameters, "list", 1), "b");
    cr_assert_str_eq(parameters_string(parameters, "choice"), "value");
}

Test(parameters, take_values_of_their_own_kind)
{
    const char *items[] = {"x,y", "", "z"};
    take("int", INTEGER(INT64_MIN));
    cr_assert_eq(parameters_int(parameters, "int"), INT64_MIN);
    take("double", REAL(-2.25));
    cr_assert_eq(parameters_double(parameters, "double"), -2.25);
    take("double", INTEGER(3));
    cr_assert_eq(parameters_double(parameters, "double"), 3.0);
    take("bool", BOOLEAN(false));
    cr_assert_not(parameters_bool(parameters, "bool"));
    take("duration", INTEGER(250));
    cr_assert_eq(parameters_int(parameters, "duration"), 250);
    take("list", (struct value){.kind = VALUE_LIST, .items = items, .item_count = 3});
    cr_assert_eq(parameters_count(parameters, "list"), 3);
    cr_assert_str_eq(parameters_item(parameters, "list", 0), "x,y");
}

Test(parameters, take_strings_that_parse_as_the_type)
{
    take("int", TEXT("42"));
    cr_assert_eq(parameters_int(parameters, "int"), 42);
    take("double", TEXT("1e3"));
    cr_assert_eq(parameters_double(parameters, "double"), 1000.0);
    take("bool", TEXT("false"));
    cr_assert_not(parameters_bool(parameters, "bool"));
    take("duration", TEXT("5m"));
    cr_assert_eq(parameters_int(parameters, "duration"), 300000);
    take("size", TEXT("1KiB"));
    cr_assert_eq(parameters_int(parameters, "size"), 1024);
    take("choice", TEXT("key"));
    cr_assert_str_eq(parameters_string(parameters, "choice"), "key");
    take("list", TEXT("a,,c"));
    cr_assert_eq(parameters_count(parameters, "list"), 3);
    cr_assert_str_eq(parameters_item(parameters, "list", 1), "");
    take("list", TEXT(""));
    cr_assert_eq(parameters_count(parameters, "list"), 0);
}

Test(parameters, join_the_lines_of_a_list_for_a_string)
{
    const char *lines[] = {"SELECT a", "", "FROM b"};
    take("string", (struct value){.kind = VALUE_LIST, .items = lines, .item_count = 3});
    cr_assert_str_eq(parameters_string(parameters, "string"), "SELECT a\n\nFROM b");
    take("string", (struct value){.kind = VALUE_LIST});
    cr_assert_str_eq(parameters_string(parameters, "string"), "");
}

Test(parameters, take_the_text_of_numbers_and_booleans_for_a_string)
{
    take("string", INTEGER(-5));
    cr_assert_str_eq(parameters_string(parameters, "string"), "-5");
    take("string", REAL(12.5));
    cr_assert_str_eq(parameters_string(parameters, "string"), "12.5");
    take("string", REAL(0.30000000000000004));
    cr_assert_str_eq(parameters_string(parameters, "string"), "0.30000000000000004");
    take("string", BOOLEAN(true));
    cr_assert_str_eq(parameters_string(parameters, "string"), "true");
}

Test(parameters, refuse_other_kinds_with_place_and_expectation)
{
#define PLACE(name) "t.json:14: $.operators.x.params." name ": expected "
    refuse("int", REAL(1.5), PLACE("int") "a whole number of 64 bits like 10, found 1.5");
    refuse("int", TEXT("99999999999999999999"),
           PLACE("int") "a whole number of 64 bits like 10, found \"99999999999999999999\"");
    refuse("double", BOOLEAN(true), PLACE("double") "a number like 0.5, found true");
    refuse("bool", INTEGER(1), PLACE("bool") "true or false, found 1");
    refuse("duration", TEXT("10sec"), PLACE("duration") "a duration like \"10s\", found \"10sec\"");
    refuse("duration", INTEGER(-1), PLACE("duration") "a duration like \"10s\", found -1");
    refuse("size", TEXT("10MB"), PLACE("size") "a size like \"64MiB\", found \"10MB\"");
    refuse("list", INTEGER(1), PLACE("list") "a list of strings like [\"a\", \"b\"], found 1");
    refuse("choice", TEXT("valeu"),
           PLACE("choice") "one of \"value\", \"key\", found \"valeu\"; "
                           "did you mean \"value\"?");
    refuse("choice", TEXT("zzz"), PLACE("choice") "one of \"value\", \"key\", found \"zzz\"");
}

Test(parameters, refuse_an_unknown_name_with_the_nearest)
{
    refuse("strin", TEXT("x"),
           "t.json:14: $.operators.x.params.strin: operator \"probe\" has no "
           "parameter \"strin\"; did you mean \"string\"?");
    refuse("zzzzzz", TEXT("x"),
           "t.json:14: $.operators.x.params.zzzzzz: operator \"probe\" has no parameter "
           "\"zzzzzz\"; it has string, int, double, bool, duration, size, list, choice");
}

Test(parameters, name_the_word_of_the_command_line)
{
    struct place place = {"--set operators.x.params.int", 0, "$.operators.x.params.int"};
    struct named_value given = {"int", TEXT("x"), &place, false};
    cr_assert_eq(check(&given, 1), STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text,
                     "--set operators.x.params.int: $.operators.x.params.int: expected a whole "
                     "number of 64 bits like 10, found \"x\"");
}

Test(parameters, never_show_a_secret)
{
    struct named_value given = {"int", TEXT("hunter2"), &node, true};
    cr_assert_eq(check(&given, 1), STATUS_BAD_CONFIG);
    cr_assert_null(strstr(error.text, "hunter2"), "%s", error.text);
}

static char *logged;

static void keep_line(void *opaque, const char *line)
{
    (void)opaque;
    free(logged);
    logged = memory_text(line);
}

Test(parameters, keep_a_secret_out_of_the_log_however_it_was_written)
{
    static const leat_param params[] = {{"password", LEAT_PARAM_SECRET, "", ""}, {0}};
    static const struct value values[] = {
        {.kind = VALUE_STRING, .text = "hunter2"},
        {.kind = VALUE_INTEGER, .integer = 73514226},
        {.kind = VALUE_BOOLEAN, .boolean = true},
    };
    static const char *const texts[] = {"hunter2", "73514226", "true"};
    static const leat_outlet descriptor = {LEAT_OUTLET_SIZES, .name = "probe", .params = params,
                                           .open = open_nothing, .write = write_nothing};
    plugin_unload(plugin);
    cr_assert_eq(plugin_adopt_outlet(&descriptor, "probe.so", &plugin, &error), STATUS_OK);
    log_set_sink(keep_line, NULL);
    for (size_t i = 0; i < 3; i++) {
        const struct named_value given = {"password", values[i], &node, i == 0};
        cr_assert_eq(check(&given, 1), STATUS_OK, "%s", error.text);
        cr_assert_str_eq(parameters_string(parameters, "password"), texts[i]);
        log_info("test", "the password is %s", texts[i]);
        cr_assert_null(strstr(logged, texts[i]), "%s", logged);
        parameters_destroy(parameters);
        parameters = NULL;
    }
    log_set_sink(NULL, NULL);
    free(logged);
}

Test(parameters, must_be_given_when_they_have_no_default)
{
    plugin_unload(plugin);
    adopt(required);
    cr_assert_eq(check(NULL, 0), STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text, "t.json:12: $.operators.x.params.pattern: missing; operator "
                                 "\"probe\" needs a string (what to look for)");
}

Test(parameters, tell_all_mistakes_when_asked)
{
    static const leat_param two[] = {
        {"size", LEAT_PARAM_SIZE, "1B", ""}, {"pattern", LEAT_PARAM_STRING, NULL, ""}, {0}};
    plugin_unload(plugin);
    adopt(two);
    const struct place places[] = {{"t.json", 3, "$.size"}, {"t.json", 4, "$.patern"}};
    const struct named_value values[] = {{"size", TEXT("x"), &places[0], false},
                                         {"patern", TEXT("y"), &places[1], false}};
    struct error_list mistakes = {0};
    struct parameters_given given = {values, 1, &node, &mistakes};
    cr_assert_eq(parameters_check(plugin, &given, &parameters, &error), STATUS_OK);
    cr_assert_null(parameters);
    cr_assert_eq(mistakes.count, 2);
    cr_expect(strncmp(mistakes.items[0].text, "t.json:3: $.size: ", 18) == 0);
    cr_expect_not_null(strstr(mistakes.items[1].text, "$.operators.x.params.pattern: missing"));
    given.count = 2; /* now the missing one is there, misspelt */
    cr_assert_eq(parameters_check(plugin, &given, &parameters, &error), STATUS_OK);
    cr_assert_eq(mistakes.count, 4);
    cr_expect(strncmp(mistakes.items[3].text, "t.json:4: $.patern: ", 20) == 0);
    free(mistakes.items);
}

Test(parameters, abort_a_getter_of_an_unknown_name, .signal = SIGABRT)
{
    cr_assert_eq(check(NULL, 0), STATUS_OK);
    (void)parameters_string(parameters, "absent");
}

Test(parameters, abort_a_getter_of_another_type, .signal = SIGABRT)
{
    cr_assert_eq(check(NULL, 0), STATUS_OK);
    (void)parameters_int(parameters, "string");
}

Test(parameters, abort_an_item_beyond_the_list, .signal = SIGABRT)
{
    cr_assert_eq(check(NULL, 0), STATUS_OK);
    (void)parameters_item(parameters, "list", 2);
}
