/* SPDX-License-Identifier: Apache-2.0 */
/* Texts that are no topology: cut, changed, too large, too deep. The reader answers or refuses; it
 * never trusts, and never looks for a line beyond the text. */
#include "base/bytes.h"
#include "base/random.h"
#include "tests/unit/support/config_case.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const good =
    "{\n  \"application\": \"app\", \"x-\\u00e9\\ud83d\\ude00\": [1, -2.5e3, true, null, {}],\n"
    "  \"broker\": { \"properties\": { \"a\\\\b\\\"\\/\\t\": \"\\u0041\" } },\n"
    "  \"sources\": { \"in\": { \"topics\": [\"a\", \"b\"] } },\n"
    "  \"operators\": { \"o\": { \"use\": \"u\", \"from\": { \"l\": [\"in\"] },\n"
    "    \"params\": { \"s\": \"${HOME:-x}\", \"n\": 1.5, \"l\": [\"p\"] } } },\n"
    "  \"sinks\": { \"out\": { \"topic\": \"b\", \"from\": \"o\" } }\n}";

static enum status parse(const char *text, size_t size, struct error *error)
{
    struct config *config = NULL;
    enum status status = config_parse(text, size, "t.json", NULL, &config, error);
    cr_assert_eq(config != NULL, status == STATUS_OK);
    config_destroy(config);
    return status;
}

Test(config_text, the_text_that_is_cut_is_good_when_whole)
{
    struct error error = {0};
    cr_assert_eq(parse(good, strlen(good), &error), STATUS_OK, "%s", error.text);
}

Test(config_text, every_cut_is_refused_with_a_line)
{
    size_t size = strlen(good);
    for (size_t cut = 0; cut < size; cut++) {
        struct error error = {0};
        /* An exact copy, so that a read beyond its end is seen by the sanitizer. */
        char *text = memory_copy(good, cut);
        cr_assert_eq(parse(text, cut, &error), STATUS_BAD_CONFIG, "cut at %zu", cut);
        cr_assert(strncmp(error.text, "t.json:", 7) == 0 && error.text[7] >= '1' &&
                      error.text[7] <= '9',
                  "%s", error.text);
        free(text);
    }
}

Test(config_text, every_byte_may_be_any_other)
{
    static const char bytes[] = "\0\n\"\\{}[]:,$0-9eux\x80\xff";
    size_t size = strlen(good);
    size_t accepted = 0;
    for (size_t at = 0; at < size; at++) {
        for (size_t i = 0; i < sizeof bytes - 1; i++) {
            char *text = memory_copy(good, size);
            text[at] = bytes[i];
            struct error error = {0};
            enum status status = parse(text, size, &error);
            cr_assert(status == STATUS_OK || status == STATUS_BAD_CONFIG);
            accepted += status == STATUS_OK ? 1 : 0;
            free(text);
        }
    }
    cr_assert_gt(accepted, 0, "some changes are harmless");
}

Test(config_text, a_nul_byte_anywhere_is_refused_with_its_line)
{
    /* The parser alone takes the second for {"workers": 1}. */
    static const struct {
        const char *text;
        size_t size;
        const char *line;
    } bad[] = {{"\0", 1, "1"}, {"{\n\"workers\":1\0}", 14, "2"}, {"{}\n\n\0", 5, "3"}};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct error error = {0};
        cr_assert_eq(parse(bad[i].text, bad[i].size, &error), STATUS_BAD_CONFIG);
        char *place = memory_format("t.json:%s: $: expected JSON", bad[i].line);
        cr_assert_eq(strncmp(error.text, place, strlen(place)), 0, "%s", error.text);
        free(place);
    }
}

Test(config_text, random_changes_never_break_the_reader)
{
    struct random random;
    random_init(&random, 20240229);
    size_t size = strlen(good);
    for (int round = 0; round < 4000; round++) {
        char *text = memory_copy(good, size);
        size_t changes = 1 + random_below(&random, 6);
        for (size_t i = 0; i < changes; i++) {
            size_t at = random_below(&random, size);
            size_t from = random_below(&random, size);
            size_t longest = size - (at > from ? at : from);
            memmove(text + at, text + from, random_below(&random, longest < 20 ? longest : 20));
        }
        struct error error = {0};
        enum status status = parse(text, size, &error);
        cr_assert(status == STATUS_OK || status == STATUS_BAD_CONFIG);
        cr_assert(status == STATUS_OK || *error.text != 0);
        free(text);
    }
}

/* The whole file is exactly `size` bytes long. */
static char *padded(size_t size)
{
    char *text = memory_allocate(size + 1);
    size_t used = (size_t)snprintf(text, size, "{ \"x-pad\": \"");
    size_t rest = (size_t)snprintf(NULL, 0, "\", %s", good + 1);
    memset(text + used, 'p', size - used - rest);
    (void)snprintf(text + size - rest, rest + 1, "\", %s", good + 1);
    return text;
}

Test(config_text, one_mebibyte_is_allowed_and_a_byte_more_is_not)
{
    struct error error = {0};
    char *text = padded(1 << 20);
    cr_expect_eq(parse(text, 1 << 20, &error), STATUS_OK, "%s", error.text);
    free(text);
    text = padded((1 << 20) + 1);
    cr_expect_eq(parse(text, (1 << 20) + 1, &error), STATUS_BAD_CONFIG);
    cr_expect_str_eq(error.text, "t.json:1: $: expected at most 1 MiB, found more");
    free(text);
}

static char *nested(int levels)
{
    struct buffer text = {0};
    buffer_append_text(&text, "{ \"x-deep\": ");
    for (int i = 1; i < levels; i++) {
        buffer_append_text(&text, "[");
    }
    for (int i = 1; i < levels; i++) {
        buffer_append_text(&text, "]");
    }
    buffer_format(&text, ", %s", good + 1);
    (void)buffer_text(&text);
    return (char *)text.data;
}

Test(config_text, thirty_two_levels_are_allowed_and_one_more_is_not)
{
    struct error error = {0};
    char *text = nested(32);
    cr_expect_eq(parse(text, strlen(text), &error), STATUS_OK, "%s", error.text);
    free(text);
    text = nested(33);
    cr_expect_eq(parse(text, strlen(text), &error), STATUS_BAD_CONFIG);
    cr_expect_not_null(strstr(error.text, "expected at most 32 levels of nesting, found more"));
    free(text);
}

Test(config_text, a_million_brackets_do_not_exhaust_the_stack)
{
    size_t size = 1 << 20;
    char *text = memory_allocate(size);
    struct error error = {0};
    memset(text, '[', size);
    cr_expect_eq(parse(text, size, &error), STATUS_BAD_CONFIG);
    free(text);
}

Test(config_text, many_keys_are_read_in_a_moment)
{
    struct buffer text = {0};
    buffer_append_text(&text, "{ \"x-many\": {");
    for (int i = 0; i < 60000; i++) {
        buffer_format(&text, "%s\"k%d\":%d", i == 0 ? "" : ",", i, i);
    }
    buffer_format(&text, "}, %s", good + 1);
    struct error error = {0};
    cr_expect_eq(parse((const char *)text.data, text.size, &error), STATUS_OK, "%s", error.text);
    buffer_finish(&text);
}

Test(config_text, lines_are_counted_over_all_kinds_of_space)
{
    cr_expect_str_eq(
        config_bad("\n\r\n\t{\r\n\"a\"\n:\n1}", NULL),
        "topology.json:4: $.a: expected application, instance, broker, clusters, registry, state, "
        "operator_directories, time_zone, functions, workers, commit, callback_timeout, limits, "
        "idle_advance, "
        "on_error, dead_letter, internal_topics, http, http_tls, queries, sources, operators, "
        "repartitions "
        "or sinks, "
        "found an unknown key");
}

Test(config_text, a_mark_comments_and_last_commas_are_read_and_keep_the_lines)
{
    struct config *config =
        config_good("\xef\xbb\xbf// A \"quote, and /* no block\r\n"
                    "{ /* two\n lines, ] */ \"application\": \"app\", /**/\n"
                    "  \"sources\": { \"in\": { \"topics\": [\"a\", \"b\", /* \"c\" */ ], }, },\n"
                    "  \"operators\": { \"o\": { \"use\": \"u\", \"from\": \"in\",\n"
                    "    \"params\": { \"s\": \"http://x/*\\\",]*/\" } } }, // ${UNSET}\n"
                    "  \"sinks\": { \"out\": { \"topic\": \"b\", \"from\": \"o\" } },\n"
                    "} // no newline",
                    NULL);
    cr_expect_eq(config->sources[0].topic_count, 2);
    cr_expect_eq(config->sources[0].place->line, 4);
    cr_expect_eq(config->sinks[0].place->line, 7);
    cr_expect_str_eq(config->operators[0].params[0].value.text, "http://x/*\",]*/");
    config_destroy(config);
}

Test(config_text, mistakes_among_comments_have_their_line_and_column)
{
    static const char *const bad[][2] = {
        {"{\n/* open\n}", "topology.json:2: $: expected JSON, found a comment that no */ closes"},
        {"{\n/*/ }", "topology.json:2: $: expected JSON, found a comment that no */ closes"},
        {"{ /*\n\xc3\xa9*/ ? }", "topology.json:2: $: expected JSON, found an error at column 5:"},
        {"{\n,}", "topology.json:2: $: expected JSON"},
        {"{\"x-a\": [1,\n,]}", "topology.json:2: $: expected JSON"},
        {"{\"x-a\": 1/**/2}", "topology.json:1: $: expected JSON"},
        {"{\"workers\": 1, // a\n/* b\n*/ \"workers\": 2,}",
         "topology.json:3: $.workers: expected every key once, found it again (first on line 1)"},
    };
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        const char *text = config_bad(bad[i][0], NULL);
        cr_expect_eq(strncmp(text, bad[i][1], strlen(bad[i][1])), 0, "%zu: %s", i, text);
    }
    struct error error = {0};
    cr_assert_eq(parse("\xff\xfe{\0}\0", 6, &error), STATUS_BAD_CONFIG);
    cr_expect_not_null(strstr(error.text, "UTF-16; save the file as UTF-8"), "%s", error.text);
}
