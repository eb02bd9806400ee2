/* SPDX-License-Identifier: Apache-2.0 */
#include "task/program.h"

#include "base/bytes.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

static struct config *config;
static struct program *program;
static struct error error;

static void set_up(void)
{
    setenv("LEAT_OPERATOR_PATH", LEAT_BINARY_DIR "/operators", 1);
}
static void clean_up(void)
{
    program_destroy(program);
    config_destroy(config);
}
TestSuite(program, .init = set_up, .fini = clean_up);

/* A topology whose operators are `operators`, one a line from line 3 on; the sink takes node
 * "last". */
static enum status load_with(const char *operators, const char *set)
{
    const struct config_overrides overrides = {.sets = &set, .set_count = set == NULL ? 0 : 1};
    char text[2048];
    int size = snprintf(text, sizeof text,
                        "{\"application\": \"t\", \"sources\": {\"s\": {\"topic\": \"in\"}},\n"
                        "\"operators\": {\n%s\n},\n"
                        "\"sinks\": {\"k\": {\"topic\": \"out\", \"from\": \"last\"}}}",
                        operators);
    cr_assert_eq(config_parse(text, (size_t)size, "t.json", &overrides, &config, &error), STATUS_OK,
                 "%s", error.text);
    return program_load(config, &program, &error);
}

static enum status load(const char *operators)
{
    return load_with(operators, NULL);
}

static void expect_refused(const char *operators, const char *beginning)
{
    cr_assert_eq(load(operators), STATUS_BAD_CONFIG);
    cr_assert_eq(error.status, STATUS_BAD_CONFIG);
    cr_assert_null(program);
    cr_assert_eq(strncmp(error.text, beginning, strlen(beginning)), 0,
                 "\"%s\" does not begin \"%s\"", error.text, beginning);
}

Test(program, loads_each_file_once_and_parameters_for_each_node)
{
    const char *other =
        "\"last\": {\"use\": \"" LEAT_BINARY_DIR "/operators/../operators/filter.so\", "
        "\"from\": \"two\", \"params\": {\"pattern\": \"c\"}}";
    char *operators = memory_format(
        "\"one\": {\"use\": \"filter\", \"from\": \"s\", \"params\": {\"pattern\": \"a\"}},\n"
        "\"two\": {\"use\": \"filter\", \"from\": \"one\", \"params\": {\"pattern\": \"b\"}},\n%s",
        other);
    cr_assert_eq(load(operators), STATUS_OK, "%s", error.text);
    free(operators);
    cr_assert_eq(program->plugins[0], program->plugins[1]);
    cr_assert_eq(program->plugins[0], program->plugins[2]); /* another way to the same file */
    cr_assert_str_eq(parameters_string(program->parameters[0], "pattern"), "a");
    cr_assert_str_eq(parameters_string(program->parameters[2], "pattern"), "c");
    cr_assert_eq(program->graph->node_count, 5);
    cr_assert_eq(program_check(program, &error), STATUS_OK, "%s", error.text);
}

Test(program, says_where_an_operator_is_unknown)
{
    expect_refused(
        "\"last\": {\"use\": \"fliter\", \"from\": \"s\"}",
        "t.json:3: $.operators.last.use: no operator \"fliter\", did you mean \"filter\"?");
}

Test(program, says_where_an_operator_and_an_outlet_stand_in_each_others_place)
{
    expect_refused("\"last\": {\"use\": \"sqlite\", \"from\": \"s\"}",
                   "t.json:3: $.operators.last.use: expected an operator, found the sink plugin "
                   "\"sqlite\"; name it in sinks");
    config_destroy(config);
    cr_assert_eq(load_with("\"last\": {\"use\": \"split\", \"from\": \"s\"}",
                           "sinks.k={\"use\": \"split\", \"from\": \"last\"}"),
                 STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text, "--set sinks.k: $.sinks.k.use: expected a sink plugin, found the "
                                 "operator \"split\"; name it in operators");
}

Test(program, says_where_a_parameter_is_wrong)
{
    expect_refused(
        "\"last\": {\"use\": \"filter\", \"from\": \"s\",\n\"params\": {\n\"patern\": \"a\"}}",
        "t.json:5: $.operators.last.params.patern: operator \"filter\" has no parameter "
        "\"patern\"; did you mean \"pattern\"?");
}

Test(program, names_the_word_of_the_command_line)
{
    static const char last[] = "\"last\": {\"use\": \"split\", \"from\": \"s\"}";
    static const char *const sets[][2] = {
        {"operators.last={\"use\": \"fliter\", \"from\": \"s\"}",
         "--set operators.last: $.operators.last.use: no operator \"fliter\""},
        {"operators.last={\"use\": \"filter\", \"from\": \"s\", \"params\": {\"match\": \"x\"}}",
         "--set operators.last: $.operators.last.params.match: expected one of"},
        {"operators.last.params.lowercase=no",
         "--set operators.last.params.lowercase: $.operators.last.params.lowercase: expected true"},
    };
    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++) {
        cr_assert_eq(load_with(last, sets[i][0]), STATUS_BAD_CONFIG);
        cr_expect_eq(strncmp(error.text, sets[i][1], strlen(sets[i][1])), 0, "%s", error.text);
        config_destroy(config);
        config = NULL;
    }
}

static leat_status pass(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return leat_forward(ctx, 0, record);
}

Test(program, says_where_a_required_parameter_is_missing)
{
    static const leat_param params[] = {{"pattern", LEAT_PARAM_STRING, NULL, "what to find"}, {0}};
    const leat_operator finder = {LEAT_OPERATOR_SIZES, .name = "finder", .params = params,
                                  .process = pass};
    cr_assert_eq(load("\"last\": {\"use\": \"split\", \"from\": \"s\"}"), STATUS_OK);
    program_destroy(program);
    cr_assert_eq(program_adopt(config, &finder, &program, &error), STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text, "t.json:3: $.operators.last.params.pattern: missing; operator "
                                 "\"finder\" needs a string (what to find)");
}

Test(program, loads_a_second_operator_no_further_than_the_first_error)
{
    expect_refused(
        "\"a\": {\"use\": \"split\", \"from\": \"s\"},\n"
        "\"last\": {\"use\": \"split\", \"from\": \"a\", \"params\": {\"lowercase\": \"no\"}}",
        "t.json:4: $.operators.last.params.lowercase: expected true or false, found \"no\"");
}

Test(program, finds_in_a_check_what_only_init_refuses)
{
    cr_assert_eq(load("\"last\": {\"use\": \"filter\", \"from\": \"s\", \"params\": {\"match\": "
                      "\"regex\", \"pattern\": \"a(b\"}}"),
                 STATUS_OK, "%s", error.text);
    cr_assert_eq(program_check(program, &error), STATUS_BAD_CONFIG);
    cr_assert_eq(error.status, STATUS_BAD_CONFIG);
    cr_assert_not_null(strstr(error.text,
                              "t.json:3: $.operators.last: init of node \"last\" "
                              "(operator filter) failed: pattern \"a(b\" is not a regular"),
                       "%s", error.text);
}
