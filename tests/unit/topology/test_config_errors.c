/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tests/unit/topology/errors.txt holds every bad topology file with the error that must come of it.
 */
#include "tests/unit/support/case_file.h"
#include "tests/unit/support/config_case.h"

#include "base/bytes.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CASES_LEAST = 140 };

struct bad_file {
    struct config_overrides overrides;
    const char *sets[8], *errors[16];
    size_t error_count;
    struct bytes json;
};

static bool matches(const char *found, const char *expected)
{
    size_t size = strlen(expected);
    if (size > 3 && strcmp(expected + size - 3, "...") == 0 &&
        strstr(expected, "found an error") != NULL) {
        return strncmp(found, expected, size - 3) == 0;
    }
    return strcmp(found, expected) == 0;
}

/* Options, the file, errors. A case without a file has the good one. */
static void read_case(struct bad_file *bad, char *text, struct bytes good_json)
{
    *bad = (struct bad_file){.overrides.sets = bad->sets};
    while (strncmp(text, "--", 2) == 0) {
        char *value = strsep(&text, "\n");
        if (strcmp(strsep(&value, " "), "--broker") == 0) {
            bad->overrides.broker = value;
        } else {
            cr_assert(bad->overrides.set_count < 8);
            bad->sets[bad->overrides.set_count++] = value;
        }
    }
    char *errors = strstr(text, "=> ");
    cr_assert_not_null(errors, "no error: %s", text);
    bad->json = errors == text ? good_json : (struct bytes){text, (size_t)(errors - text)};
    for (const char *line; (line = strsep(&errors, "\n")) != NULL && *line != '\0';) {
        cr_assert(bad->error_count < 16);
        bad->errors[bad->error_count++] = line + strlen("=> ");
    }
}

static enum status parse(const struct bad_file *bad, const struct config_overrides *overrides,
                         struct config **config, struct error *error)
{
    return config_parse(bad->json.data, bad->json.size, "topology.json", overrides, config, error);
}

/* The mistakes, all of them, are those that are told: none of them brings another along. */
static bool finds_all(const struct bad_file *bad)
{
    struct config_overrides overrides = bad->overrides;
    struct error_list mistakes = {0};
    struct config *config = NULL;
    struct error error = {0};
    overrides.mistakes = &mistakes;
    enum status status = parse(bad, &overrides, &config, &error);
    if (status == STATUS_BAD_CONFIG) {
        cr_assert_eq(error_collect(&mistakes, status, &error), STATUS_OK);
    }
    cr_assert_eq(config != NULL, status == STATUS_OK);
    bool good = bad->error_count == mistakes.count;
    for (size_t i = 0; i < mistakes.count; i++) {
        good = good && matches(mistakes.items[i].text, bad->errors[i]);
    }
    for (size_t i = 0; i < mistakes.count && !good; i++) {
        cr_log_error("  mistake  %s", mistakes.items[i].text);
    }
    config_destroy(config);
    free(mistakes.items);
    return good;
}

static bool run_case(const char *name, char *text, struct bytes good_json)
{
    struct bad_file bad;
    read_case(&bad, text, good_json);
    struct config *config = NULL;
    struct error error = {0};
    enum status status = parse(&bad, &bad.overrides, &config, &error);
    bool good = status == STATUS_BAD_CONFIG && error.code == ERROR_CONFIG && config == NULL &&
                matches(error.text, bad.errors[0]);
    if (!good) {
        cr_log_error("%s:\n  expected %s\n  found    %s", name, bad.errors[0],
                     status == STATUS_OK ? "no error" : error.text);
    }
    if (!finds_all(&bad)) {
        cr_log_error("%s: these are not all its mistakes", name);
        good = false;
    }
    config_destroy(config);
    return good;
}

Test(config_errors, every_bad_file_gives_its_error)
{
    (void)setenv("LEAT_TEST_NAME", "a_name", 1);
    (void)unsetenv("LEAT_TEST_ABSENT");
    char *rest;
    char *file = case_file_read(LEAT_SOURCE_DIR "/tests/unit/topology/errors.txt", &rest);
    struct bytes good_json = bytes_of(strchr(file, '{'));
    int count = 0;
    int wrong = 0;
    const char *name;
    for (char *text; (text = case_next(&rest, &name)) != NULL; count++) {
        wrong += run_case(name, text, good_json) ? 0 : 1;
    }
    free(file);
    cr_assert_eq(wrong, 0, "%d of %d cases are wrong", wrong, count);
    cr_assert_geq(count, CASES_LEAST);
}

Test(config_errors, an_empty_file_and_a_byte_order_mark_alone_are_no_json)
{
    const char *expected = "topology.json:1: $: expected JSON, found an error at";
    cr_assert(strncmp(config_bad("", NULL), expected, strlen(expected)) == 0);
    cr_assert(strncmp(config_bad("\xef\xbb\xbf", NULL), expected, strlen(expected)) == 0);
}

Test(config_errors, a_missing_file_and_a_folder_are_named)
{
    struct config *config = NULL;
    struct error error = {0};
    cr_assert_eq(config_load("/nowhere/t.json", NULL, &config, &error), STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text,
                     "/nowhere/t.json: expected a topology file, found none that can be "
                     "opened: No such file or directory");
    cr_assert_eq(config_load("/tmp", NULL, &config, &error), STATUS_BAD_CONFIG);
    cr_assert_str_eq(error.text,
                     "/tmp: expected a topology file, found one that cannot be read: Is "
                     "a directory");
}

Test(config_errors, an_error_shows_at_most_forty_bytes_and_no_control_characters)
{
    cr_assert_str_eq(
        config_bad(CONFIG_WITH("\"instance\": \"a\\u0007\\u001b[31mb\",\n"), NULL),
        "topology.json:3: $.instance: expected 1 to 100 characters of a-z A-Z 0-9 . _ -, found "
        "\"a??[31mb\"");
    cr_assert_str_eq(
        config_bad(CONFIG_WITH("\"workers\": \"0123456789012345678901234567890123456789\",\n"),
                   NULL),
        "topology.json:3: $.workers: expected an integer from 1 to 64, found "
        "\"0123456789012345678901234567890123456789\"");
    /* The cut does not fall within a character of several bytes. */
    cr_assert_str_eq(
        config_bad(CONFIG_WITH("\"workers\": \"012345678901234567890123456789012345678\u00e9\",\n"),
                   NULL),
        "topology.json:3: $.workers: expected an integer from 1 to 64, found "
        "\"012345678901234567890123456789012345678...\"");
}

Test(config_errors, a_value_of_a_property_is_never_shown)
{
    const char *text = config_bad(
        CONFIG_WITH("\"broker\": { \"properties\": { \"sasl.password\": [\"hunter2\"] } },\n"),
        NULL);
    cr_assert_null(strstr(text, "hunter2"), "%s", text);
    text = config_bad(CONFIG_WITH(""), "broker.properties.sasl.password=hunter2", NULL);
    cr_assert_null(strstr(text, "hunter2"), "%s", text);
}
