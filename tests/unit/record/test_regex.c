/* SPDX-License-Identifier: Apache-2.0 */
/* The outline of a pattern misses none of its matches, so counted searches give PCRE2's results. */
#include "base/random.h"
#include "record/regex/automaton.h"
#include "record/regex/outline.h"
#include "record/regex/search.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <criterion/criterion.h>
#include <pcre2.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 512, LONG_TEXT = 20000 };
static const uint32_t usual = PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_DOTALL;

#define PICK(random, list) ((list)[random_below(random, sizeof(list) / sizeof *(list))])

static pcre2_code *compile(const char *pattern, uint32_t options)
{
    return pcre2_compile((PCRE2_SPTR)pattern, strlen(pattern), options, &(int){0}, &(size_t){0},
                         NULL);
}

/* Most of these sequences are not valid, and PCRE2 refuses those. */
static void draw_pattern(struct random *random, char *pattern)
{
    static const char *const pieces[] = {
        "a",     "a",       "b",     "K",        "s",           "ä",
        "Ä",     " ",       ".",     ".",        "\\d",         "\\w",
        "\\W",   "\\s",     "\\S",   "\\h",      "\\pL",        "\\p{Lu}",
        "\\x61", "\\x{e4}", "\\n",   "\\.",      "[ab]",        "[^a]",
        "[]a]",  "[a-z]",   "[ä-ü]", "[\\]\\w]", "[[:upper:]]", "[[:^alpha:]]",
        "[",     "]",       "^",     "$",        "\\b",         "\\B",
        "\\A",   "\\z",     "\\Z",   "(",        "(",           "(?:",
        "(?=",   "(?!",     "(?<=",  "(?<!",     "(?>",         "(?<n>",
        "(?i:",  "(?-i:",   ")",     ")",        ")",           ")",
        "(?i)",  "(?-i)",   "(?m)",  "(?s)",     "(?-s)",       "|",
        "|",     "*",       "*",     "+",        "+",           "?",
        "{2}",   "{1,2}",   "{2,}",  "{,2}",     "{",           "}",
        "\\1",   "\\Q",     "\\E",   "\\K",      "(?x)",        "(?#"};
    pattern[0] = 0;
    for (uint64_t count = 1 + random_below(random, 8); count > 0; count--) {
        size_t size = strlen(pattern);
        (void)snprintf(pattern + size, SIZE - size, "%s", PICK(random, pieces));
    }
}

/* Joins valid pieces, so that most patterns have lookaheads with something in them. */
static void draw_lookaheads(struct random *random, char *pattern)
{
    static const char *const forms[] = {"(?=", "(?!", "(?=.*", "(?!.*", "(", "(?:"};
    char *end = pattern;
    int depth = 0;
    for (int i = 0; i < 3; i++) {
        char piece[SIZE];
        pcre2_code *code = NULL;
        while (code == NULL) {
            draw_pattern(random, piece);
            code = strlen(piece) < 8 ? compile(piece, usual) : NULL;
        }
        pcre2_code_free(code);
        end = stpcpy(stpcpy(end, PICK(random, forms)), piece);
        for (depth++; depth > 0 && (i == 2 || random_below(random, 3) > 0); depth--) {
            end = stpcpy(end, ")");
        }
    }
}

static leat_bytes draw_text(struct random *random, char *text)
{
    static const char *const pieces[] = {"a",      "a",      "a", "b",  "A", "k", "S", "ä", "Ä",
                                         "\u212a", "\u017f", " ", "\n", "1", "]", "{", "."};
    char *end = text;
    for (uint64_t count = random_below(random, 12); count > 0; count--) {
        end = stpcpy(end, PICK(random, pieces));
    }
    return (leat_bytes){text, (size_t)(end - text)};
}

static void check_starts(struct random *random, const char *pattern, const pcre2_code *code,
                         const struct regex_tree *outline)
{
    struct regex_starts starts = {0};
    pcre2_match_data *found = pcre2_match_data_create(1, NULL);
    static const char *const inexact[] = {"<=", "<!", "?>", "*+", "++", "?+", "}+", " +", "E+"};
    bool is_exact = true;
    for (size_t i = 0; i < sizeof inexact / sizeof *inexact; i++) {
        is_exact &= strstr(pattern, inexact[i]) == NULL;
    }
    for (int i = 0; i < 20; i++) {
        char bytes[SIZE] = "";
        leat_bytes text = draw_text(random, bytes);
        struct pattern_steps steps = {0, PATTERN_STEPS_DEFAULT};
        bool right = leat_regex_starts_find(&starts, outline, text, &steps) == REGEX_FOUND;
        for (size_t at = 0; right && at <= text.size; at++) {
            int count = pcre2_match(code, text.data, text.size, at, PCRE2_ANCHORED, found, NULL);
            right = leat_regex_starts_next(&starts, at) == at
                        ? count != PCRE2_ERROR_NOMATCH || !is_exact
                        : count < 0;
        }
        if (!right) {
            cr_expect_fail("/%s/ in \"%s\"", pattern, bytes);
        }
    }
    pcre2_match_data_free(found);
    leat_regex_starts_finish(&starts);
}

Test(regex, the_outline_has_a_start_wherever_the_pattern_matches)
{
    const uint32_t options[] = {usual, usual, usual | PCRE2_CASELESS, usual | PCRE2_ENDANCHORED,
                                (usual & ~PCRE2_DOTALL) | PCRE2_MULTILINE};
    const char *given = getenv("LEAT_PATTERNS");
    long count = given == NULL ? 5000 : strtol(given, NULL, 10);
    long outlined = 0;
    struct random random;
    random_init(&random, 1);
    for (long i = 0; i < count; i++) {
        char pattern[SIZE];
        static const char wide[] = "äÄ\u212a\u017f";
        struct pattern_steps steps = {0, PATTERN_STEPS_DEFAULT};
        struct regex_outline outline = {0};
        (i % 4 == 0 ? draw_lookaheads : draw_pattern)(&random, pattern);
        uint32_t drawn = PICK(&random, options);
        pcre2_code *code = compile(pattern, drawn);
        if (code != NULL && leat_regex_outline(&outline, pattern, drawn,
                                               (leat_bytes){wide, strlen(wide)}, &steps)) {
            check_starts(&random, pattern, code, &outline.tree);
            outlined++;
        }
        leat_regex_tree_finish(&outline.tree);
        pcre2_code_free(code);
    }
    cr_expect_gt(outlined, count / 5);
}

static struct regex *create(const char *pattern)
{
    struct regex_error error;
    struct regex *regex = leat_regex_create((leat_bytes){pattern, strlen(pattern)}, 0, &error);
    cr_assert_not_null(regex, "%s", error.text);
    return regex;
}

/* Returns the steps that all matches have taken. */
static int64_t compare_matches(const char *pattern, leat_bytes text)
{
    struct pattern_steps steps = {0, PATTERN_STEPS_DEFAULT};
    struct regex *regex = create(pattern);
    pcre2_code *code = compile(pattern, usual);
    pcre2_match_data *plain = pcre2_match_data_create(4, NULL);
    const size_t *bounds = pcre2_get_ovector_pointer(plain);
    leat_bytes groups[4];
    bool found = true;
    for (size_t at = 0; found; at = bounds[1]) {
        int count = pcre2_match(code, text.data, text.size, at, 0, plain, NULL);
        const struct regex_search search = {text, at, &steps, groups, 4};
        cr_assert(leat_regex_search(regex, &search, &found, &(struct regex_error){0}), "%s",
                  pattern);
        cr_assert_eq(found, count > 0, "%s", pattern);
        for (size_t i = 0; i < 4; i++) {
            bool is_set = (int)i < count && bounds[2 * i] != PCRE2_UNSET;
            cr_assert_eq(groups[i].data, is_set ? (const char *)text.data + bounds[2 * i] : NULL,
                         "%s", pattern);
            cr_assert_eq(groups[i].size, is_set ? bounds[2 * i + 1] - bounds[2 * i] : 0, "%s",
                         pattern);
        }
    }
    pcre2_match_data_free(plain);
    pcre2_code_free(code);
    leat_regex_destroy(regex);
    return steps.used;
}

Test(regex, gives_all_matches_of_a_long_text_in_few_steps)
{
    static const char *const patterns[] = {"[^;]*[0-9]{4}", "([^;]*?) (\\d+)",
                                           "(?i)([a-zä ]+)(?<!x)\\d\\b"};
    static char text[LONG_TEXT];
    char *end = text;
    for (int i = 1; end < text + LONG_TEXT - SIZE; i++) {
        end = stpcpy(end, i % 300 == 0 ? ";Bär 2024;b 7;" : "ä b");
    }
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        cr_expect_lt(compare_matches(patterns[i], (leat_bytes){text, strlen(text)}), 30 * LONG_TEXT,
                     "%s", patterns[i]);
    }
}

Test(regex, answers_for_lookaheads_in_few_steps)
{
    static const char *const patterns[] = {"(?=.*2024)(?=.*timeout).",
                                           "(?i)(?!.*BÄR)(\\w)",
                                           "(.+?)(?=timeout)",
                                           "(?=.*(Bär|x))(?=.*(y|z)).",
                                           "(?!.*(7))(b)",
                                           "\\S+(?=.*ä.*7;)",
                                           " (?=(?:[^;]*;[^;]*;)*[^;]*$)",
                                           "(?<= )b(?=.*\\d(?!.*B))",
                                           "(?x) (?=.*\\Q2.\\E) # none\n (?=.*7) . \\K",
                                           "(?m)[^;]+(?=ä b;|^)"};
    static char text[LONG_TEXT];
    char *end = text;
    for (int i = 1; i < 800; i++) {
        end = stpcpy(end, i % 300 == 0 ? ";Bär 2024;b 7;" : "ä b");
    }
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        cr_expect_lt(compare_matches(patterns[i], (leat_bytes){text, strlen(text)}), 300000, "%s",
                     patterns[i]);
    }
}

Test(regex, a_pattern_that_is_too_large_for_callbacks_still_matches)
{
    static char pattern[LONG_TEXT], text[4 * SIZE];
    char *end = pattern;
    for (int i = 0; i < 2500; i++) {
        end += snprintf(end, 16, "%sw%dx", i == 0 ? "" : "|", i);
    }
    memset(text, 'w', sizeof text - 1);
    *stpcpy(text + SIZE, "2499x") = 'w';
    cr_expect_gt(compare_matches(pattern, (leat_bytes){text, strlen(text)}), 0);
}

struct outcome {
    bool ended, found;
    int64_t steps;
    size_t size; /* This is the size of the match. */
};

/* The text is `size` random bytes out of `bytes`, and then `end`. */
static struct outcome search_in(struct regex *regex, const char *bytes, size_t size,
                                const char *end)
{
    struct random random;
    random_init(&random, 3);
    char *text = malloc(size + strlen(end) + 1);
    for (size_t i = 0; i < size; i++) {
        text[i] = bytes[random_below(&random, strlen(bytes))];
    }
    memcpy(text + size, end, strlen(end) + 1);
    struct pattern_steps steps = {0, PATTERN_STEPS_DEFAULT / 20};
    leat_bytes match = {0};
    const struct regex_search search = {{text, strlen(text)}, 0, &steps, &match, 1};
    struct regex_error error;
    struct outcome outcome = {0};
    outcome.ended = leat_regex_search(regex, &search, &outcome.found, &error);
    cr_expect(outcome.ended || strstr(error.text, "limits.pattern_steps") != NULL, "%s",
              error.text);
    free(text);
    return (struct outcome){outcome.ended, outcome.found, steps.used, match.size};
}

Test(regex, a_text_without_a_match_takes_few_steps_for_each_byte)
{
    static const char *const patterns[] = {"(.*) timeout", "[^;]*[0-9]{4}", "(a|b| )+[cd]",
                                           "((a*)*b*)*[cd]"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        struct regex *regex = create(patterns[i]);
        for (size_t size = 100; size <= LONG_TEXT; size *= 10) {
            struct outcome outcome = search_in(regex, "ab \xff", size, "");
            cr_expect(outcome.ended && !outcome.found, "%s", patterns[i]);
            cr_expect_lt(outcome.steps, 200000 + 30 * (int64_t)size, "%s", patterns[i]);
        }
        leat_regex_destroy(regex);
    }
}

Test(regex, steps_do_not_depend_on_earlier_texts)
{
    struct regex *regex = create("[cd][ab]{12}a[ab]*|[ab]*[cd]");
    int64_t first = search_in(regex, "ab", LONG_TEXT, "").steps;
    (void)search_in(regex, "abb", LONG_TEXT / 5, "");
    cr_expect_eq(search_in(regex, "ab", LONG_TEXT, "").steps, first);
    leat_regex_destroy(regex);
}

Test(regex, a_costly_search_ends_at_the_limit)
{
    struct regex *regex = create("^(.*)(.*)(.*)\\3\\2\\1[^ab]");
    cr_expect_not(search_in(regex, "ab", LONG_TEXT, "c").ended);
    leat_regex_destroy(regex);
}

Test(regex, a_malformed_byte_is_one_character)
{
    struct regex *regex = create("K.ln ä[^ ]{2}$");
    for (size_t size = 0; size <= LONG_TEXT; size += LONG_TEXT) {
        cr_expect_eq(search_in(regex, "\x80K", size, "K\xf6ln ä\xe2\x82").size, 9);
        cr_expect_eq(search_in(regex, "\x80K", size, "Köln äöü").size, 12);
    }
    leat_regex_destroy(regex);
}

Test(regex, a_short_text_may_need_more_stack_than_machine_code_has)
{
    struct regex *regex = create("^(((((a)|(b)))))*$");
    cr_expect_eq(search_in(regex, "ab", 1000, "").size, 1000);
    leat_regex_destroy(regex);
}
