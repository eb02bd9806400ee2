/* SPDX-License-Identifier: Apache-2.0 */
/* A scan by layout must give what the plain scan gives, whatever texts came before it. */
#include "base/random.h"
#include "record/json/picks.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ONE_OF(random, list) (list)[random_below(random, sizeof(list) / sizeof *(list))]

/* Two equal trees. The layouts of the plain one stay empty. */
static struct leat_picks shaped, plain;

static void clear(void)
{
    leat_picks_clear(&shaped);
    leat_picks_clear(&plain);
}

TestSuite(json_layouts, .fini = clear);

static void add_path(const char *path)
{
    struct leat_json_pick *one = &shaped.root, *other = &plain.root;
    for (const char *at = path; *at != 0;) {
        struct leat_path_step step;
        at = leat_path_step(path, at, &step);
        one = leat_picks_step(&shaped, one, &step);
        other = leat_picks_step(&plain, other, &step);
    }
}

static bool have_same_children(const struct leat_json_pick *one, const struct leat_json_pick *other)
{
    bool same = true;
    for (one = one->children, other = other->children; same && one != NULL;
         one = one->next, other = other->next) {
        same = one->scan == other->scan && one->spaced == other->spaced &&
               one->value.kind == other->value.kind && one->value.escaped == other->value.escaped &&
               one->value.text.data == other->value.text.data &&
               one->value.text.size == other->value.text.size && have_same_children(one, other);
    }
    return same;
}

/* Scans an exact copy, so that a sanitizer sees a read beyond the end. True if the text is JSON. */
static bool compare(const char *text, size_t size)
{
    char *copy = memcpy(malloc(size == 0 ? 1 : size), text, size);
    const leat_bytes bytes = {copy, size};
    size_t at = 0, plain_at = 0;
    const char *wrong = leat_json_pick(bytes, &shaped.root, &shaped.layouts, &at);
    const char *plain_wrong = leat_json_pick(bytes, &plain.root, NULL, &plain_at);
    if (strcmp(wrong == NULL ? "" : wrong, plain_wrong == NULL ? "" : plain_wrong) != 0 ||
        at != plain_at || !have_same_children(&shaped.root, &plain.root)) {
        cr_assert_fail("scan %llu differs: %.*s", (unsigned long long)plain.root.scan, (int)size,
                       text);
    }
    free(copy);
    return wrong == NULL;
}

static bool compare_text(const char *text)
{
    return compare(text, strlen(text));
}

/* Names and white space are drawn from `layout`, and values from `values`. */
struct writer {
    struct random layout, values;
    char text[1 << 16];
    size_t size;
};

static void put(struct writer *writer, const char *text)
{
    memcpy(writer->text + writer->size, text, strlen(text));
    writer->size += strlen(text);
}

static void put_mark(struct writer *writer, const char *mark)
{
    static const char *const spaces[] = {"", "", "", "", "", "", "", "", "", " ", "\n\t"};
    put(writer, ONE_OF(&writer->layout, spaces));
    put(writer, mark);
    put(writer, ONE_OF(&writer->layout, spaces));
    put(writer, random_below(&writer->values, 200) == 0 ? " " : "");
}

static void put_object(struct writer *writer, int depth)
{
    static const char *const names[] = {"\"a\"",
                                        "\"b\"",
                                        "\"\\u0061\"",
                                        "\"\"",
                                        "\"a b\"",
                                        "\"größe\"",
                                        "\"twelve_bytes\"",
                                        "\"twelve_bytes_\"",
                                        "\"a_name_of_more_than_16_bytes\"",
                                        "\"a_name_of_more_than_16_bytez\""};
    static const char *const values[] = {"0",
                                         "-12",
                                         "12345678901234567890",
                                         "1.5e+3",
                                         "true",
                                         "false",
                                         "null",
                                         "\"\"",
                                         "\"x\\ny\"",
                                         "\"a text that is longer than two steps\"",
                                         "\"é\"",
                                         "[]",
                                         "[1, {\"a\":2}]",
                                         "{}",
                                         "{ }",
                                         "{\"b\":1}"};
    put_mark(writer, "{");
    for (uint64_t left = 1 + random_below(&writer->layout, 4); left > 0; left--) {
        put(writer, ONE_OF(&writer->layout, names));
        put_mark(writer, ":");
        if (depth < 3 && random_below(&writer->layout, 3) == 0) {
            put_object(writer, depth + 1);
        } else {
            put(writer, ONE_OF(&writer->values, values));
        }
        put_mark(writer, left > 1 ? "," : "}");
    }
}

static void damage(struct writer *writer)
{
    static const char bytes[] = "{}[]\",:\\ 0a\x01\xc3\xff";
    size_t at = random_below(&writer->values, writer->size);
    switch (random_below(&writer->values, 3)) {
    case 0:
        writer->size = at;
        break;
    case 1:
        memmove(writer->text + at, writer->text + at + 1, --writer->size - at);
        break;
    default:
        writer->text[at] = ONE_OF(&writer->values, bytes);
    }
}

Test(json_layouts, random_streams_give_the_answers_of_the_plain_scan)
{
    enum { STREAMS = 200, TEXTS = 150 };
    static const char *const paths[] = {"a",
                                        "b",
                                        "a.a",
                                        "a.b",
                                        "b.a.b",
                                        "größe.a",
                                        "a[1].a",
                                        "twelve_bytes",
                                        "a_name_of_more_than_16_bytes.b"};
    static struct writer writer;
    int valid = 0;
    for (uint64_t seed = 0; seed < STREAMS; seed++) {
        random_init(&writer.values, seed);
        for (int i = 0; i < TEXTS; i++) {
            if (i % 50 == 0) { /* Paths also join a tree that has layouts already. */
                add_path(ONE_OF(&writer.values, paths));
                add_path(ONE_OF(&writer.values, paths));
            }
            random_init(&writer.layout, seed * 1000 + random_below(&writer.values, 1 + seed % 12));
            writer.size = 0;
            put_object(&writer, 1);
            if (random_below(&writer.values, 3) == 0) {
                damage(&writer);
            }
            valid += compare(writer.text, writer.size);
        }
        cr_assert_gt(shaped.layouts.count, 0);
        clear();
    }
    cr_assert(valid > STREAMS * TEXTS * 2 / 3 && valid < STREAMS * TEXTS * 9 / 10, "%d", valid);
}

Test(json_layouts, a_known_layout_is_not_learnt_again)
{
    add_path("b.c");
    cr_assert(compare_text("{\"a\": 1, \"b\": {\"c\": \"x\", \"c\": 2}}"));
    cr_assert_eq(shaped.layouts.count, 4);
    cr_assert(compare_text("{\"a\": null, \"b\": {\"c\": 10.5, \"c\": []}}"));
    cr_assert(shaped.layouts.count == 4 && shaped.layouts.refusals == 0);
    cr_assert_eq(shaped.root.children->children->value.text.size, strlen("10.5"));
}

Test(json_layouts, wide_long_and_deep_texts_pass_the_limits)
{
    static char text[8192];
    add_path("n299");
    for (int round = 0; round < 2; round++) {
        int size = 0;
        for (int i = 0; i < 300; i++) {
            size += snprintf(text + size, sizeof text - (size_t)size, "%c\"n%d\":%d",
                             i == 0 ? '{' : ',', i, round);
        }
        (void)snprintf(text + size, sizeof text - (size_t)size, "}");
        cr_assert(compare_text(text) && shaped.layouts.count == 256 + shaped.root.child_count);
    }
    leat_json_layouts_clear(&shaped.layouts);
    (void)snprintf(text, sizeof text, "{\"%0200d\":1,\"n299\":2}", 0);
    cr_assert(compare_text(text) && shaped.layouts.count == 0);
    for (int depth = 127; depth <= 130; depth++) {
        int size = 0;
        for (int i = 0; i < depth; i++) {
            size += snprintf(text + size, sizeof text - (size_t)size, "{\"a\":");
        }
        text[size++] = '1';
        memset(text + size, '}', (size_t)depth);
        cr_assert_eq(compare(text, (size_t)size + (size_t)depth), depth <= 128);
    }
}

Test(json_layouts, names_that_do_not_repeat_pause_the_layouts_until_they_are_learnt_anew)
{
    char text[32];
    for (int i = 0; i < 300; i++) {
        (void)snprintf(text, sizeof text, "{\"old%d\":1}", i);
        (void)compare_text(text);
    }
    cr_assert(shaped.layouts.paused && shaped.layouts.count == 0);
    for (int i = 0; i < 17000; i++) {
        (void)compare_text("{\"new\":1}");
    }
    cr_assert(!shaped.layouts.paused && shaped.layouts.count == 1);
}

Test(json_layouts, each_field_of_a_wide_row_finds_its_pick)
{
    enum { COUNT = 1500 };
    static char text[COUNT * 32];
    char name[32];
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(name, sizeof name, "%c%d", "aA"[i % 2], i / 2);
        add_path(name);
    }
    for (int step = 1; step < 14; step += 6) { /* Each of these orders has all fields. */
        size_t size = 0;
        for (int n = 0; n < COUNT; n++) {
            int i = n * step % COUNT;
            const char *const letters[] = {"a", "A", "\\u0061", "\\u0041"};
            size += (size_t)snprintf(text + size, sizeof text - size, "%c\"%s%d\":%d",
                                     n == 0 ? '{' : ',', letters[i % 4], i / 2, i);
        }
        text[size++] = '}';
        cr_assert(compare(text, size));
        cr_assert_null(leat_json_pick((leat_bytes){text, size}, &plain.root, NULL, &(size_t){0}));
        cr_assert_null(
            leat_json_pick((leat_bytes){text, size}, &shaped.root, &shaped.layouts, &(size_t){0}));
        int wanted = COUNT;
        for (struct leat_json_pick *pick = plain.root.children; pick != NULL; pick = pick->next) {
            cr_assert_eq(pick->scan, plain.root.scan);
            cr_assert_eq(strtol(pick->value.text.data, NULL, 10), --wanted);
        }
    }
}

Test(json_layouts, a_long_list_of_fields_finds_what_each_finds_alone)
{
    enum { COUNT = 60, LONG_NAME = 600 };
    static char names[COUNT][LONG_NAME + 1], text[16384];
    leat_json_field fields[COUNT];
    int size = snprintf(text, sizeof text, "{\"\\u0030%0*d\":1,\"N5\":2", LONG_NAME - 1, 0);
    for (int i = 0; i < COUNT; i++) { /* Names are repeated, absent, escaped, and paths. */
        (void)snprintf(names[i], sizeof *names, i % 3 == 0 ? "n%d.x" : "n%d", i / 2);
        fields[i] = (leat_json_field){.name = names[i], .path = true};
        size += snprintf(text + size, sizeof text - (size_t)size, ",\"%s%d\":{\"x\":%d}",
                         i % 2 == 0 ? "n" : "\\u006e", i % 25, i);
    }
    (void)snprintf(names[0], sizeof *names, "%0*d", LONG_NAME, 0);
    text[size++] = '}';
    const leat_bytes json = {text, (size_t)size};
    cr_assert_null(leat_json_scan(json, fields, COUNT, &(size_t){0}));
    for (int i = 0; i < COUNT; i++) {
        leat_json_field alone = {.name = names[i], .path = true};
        cr_assert_null(leat_json_scan(json, &alone, 1, &(size_t){0}));
        cr_assert_eq(alone.kind == LEAT_JSON_ABSENT, i >= 50);
        cr_assert(fields[i].kind == alone.kind && fields[i].text.data == alone.text.data, "%d", i);
    }
}
