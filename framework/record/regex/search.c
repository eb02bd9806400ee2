/* SPDX-License-Identifier: Apache-2.0 */
/*
 * PCRE2's own limit begins anew at each position of the text, and does not count the characters
 * that a repeat takes. So a search is made in up to three ways:
 *  1. A short text is searched with a low limit of PCRE2, and counts for an estimate. That search
 *     runs as machine code, where PCRE2 can make any.
 *  2. Otherwise PCRE2 calls back before each item of the pattern, which counts the real work.
 *  3. If that work grows faster than the text, the pattern's outline (outline.h) finds the
 *     positions at which a match may begin, and PCRE2 tries only those. The outline also tells
 *     where each exact lookahead holds, so a callback answers in its place.
 */
#include "record/regex/search.h"

#include "record/regex/automaton.h"
#include "record/regex/outline.h"
#include "record/utf8.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    MEMORY_MIB = 64, /* One match may use so much. */
    SUBSTITUTE = 0x1a,
    SHORT_TEXT = 1024,
    SHORT_MATCH_LIMIT = 3000,
    SHORT_SHARE = 50, /* Estimates may use up one part in so many of the limit. */
    UNCOUNTED_MATCH_LIMIT = 10 * 1000 * 1000,
    STEPS_PER_SEARCH = 12,
    STEPS_PER_ITEM = 3,
    BYTES_PER_STEP = 4,
    CHECKED_BYTES_PER_STEP = 16,
    PATIENCE = 100000, /* The outline is used after so many steps, and these for each byte. */
    PATIENCE_PER_BYTE = 16
};

struct regex {
    leat_bytes pattern;
    uint32_t options;
    pcre2_code *plain;
    pcre2_code *counting; /* the pattern with callbacks, compiled when first needed */
    int64_t steps_per_call;
    pcre2_match_context *context;
    pcre2_match_data *found;

    struct regex_outline outline;
    bool has_outline;
    bool is_for_ascii;      /* The outline, or the lack of one, holds for each text in ASCII. */
    pcre2_code *answered;   /* This is `counting` with callbacks for lookaheads, or NULL. */
    size_t answered_groups; /* It sets so many groups, with group 0. */
    struct regex_starts starts;

    /* The remaining members belong to the text that is searched. */
    char *repaired; /* This is a copy with SUBSTITUTE for each malformed byte, if it has any. */
    struct pattern_steps *steps;
    int64_t patience;
    bool has_starts;
    size_t position; /* This is where the last callback came. */
};

static int count_item(pcre2_callout_block *block, void *self)
{
    struct regex *regex = self;
    size_t at = block->current_position;
    /* A step back costs nothing, and the way forward again is counted. */
    int64_t count = regex->steps_per_call +
                    (at > regex->position ? (int64_t)(at - regex->position) / BYTES_PER_STEP : 0);
    regex->position = at;
    regex->patience -= count;
    if (!pattern_steps_take(regex->steps, count)) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    size_t index = (size_t)block->callout_number - 1;
    if (regex->has_starts && index < regex->outline.exact_count) {
        /* The result 1 makes PCRE2 backtrack. */
        const struct regex_lookahead *asked = &regex->outline.exact[index];
        return leat_regex_starts_lookahead(&regex->starts, asked->number, at) == asked->is_negative;
    }
    return regex->patience < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

struct regex *leat_regex_create(leat_bytes pattern, unsigned options, struct regex_error *error)
{
    struct regex *regex = calloc(1, sizeof *regex);
    int code = PCRE2_ERROR_HEAP_FAILED;
    size_t at = 0;
    if (regex != NULL && (regex->context = pcre2_match_context_create(NULL)) != NULL) {
        regex->pattern = pattern;
        regex->options = PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_DOLLAR_ENDONLY |
                         (options & REGEX_IGNORE_CASE ? PCRE2_CASELESS : 0) |
                         (options & REGEX_BY_LINES ? PCRE2_MULTILINE : PCRE2_DOTALL) |
                         (options & REGEX_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
        regex->plain = pcre2_compile(pattern.data, pattern.size, regex->options, &code, &at, NULL);
    }
    if (regex != NULL && regex->plain != NULL) {
        (void)pcre2_set_heap_limit(regex->context, MEMORY_MIB * 1024);
        (void)pcre2_jit_compile(regex->plain, PCRE2_JIT_COMPLETE);
        (void)pcre2_set_callout(regex->context, count_item, regex);
        regex->found = pcre2_match_data_create_from_pattern(regex->plain, NULL);
        if (regex->found != NULL) {
            return regex;
        }
        code = PCRE2_ERROR_HEAP_FAILED;
    }
    char why[128];
    (void)pcre2_get_error_message(code, (PCRE2_UCHAR *)why, sizeof why);
    error->out_of_memory = code == PCRE2_ERROR_HEAP_FAILED;
    (void)snprintf(error->text, sizeof error->text,
                   "pattern \"%.200s\" is not a regular expression: %s, at byte %zu",
                   (const char *)pattern.data, why, at);
    leat_regex_destroy(regex);
    return NULL;
}

void leat_regex_destroy(struct regex *regex)
{
    if (regex == NULL) {
        return;
    }
    leat_regex_starts_finish(&regex->starts);
    leat_regex_tree_finish(&regex->outline.tree);
    pcre2_code_free(regex->answered);
    pcre2_match_data_free(regex->found);
    pcre2_match_context_free(regex->context);
    pcre2_code_free(regex->counting);
    pcre2_code_free(regex->plain);
    free(regex->repaired);
    free(regex);
}

size_t leat_regex_group_count(const struct regex *regex)
{
    return pcre2_get_ovector_count(regex->found);
}

/* ---- Counting ---- */

/* A pattern of thousands of items is too large with a callback before each. It then gets only one,
   at its beginning, which counts for all of them, and PCRE2 limits the work at each position. */
static bool compile_counting(struct regex *regex)
{
    static const char callback[] = "(?C)";
    leat_bytes pattern = regex->pattern;
    int error = 0;
    size_t error_at = 0;
    regex->steps_per_call = STEPS_PER_ITEM;
    regex->counting = pcre2_compile(pattern.data, pattern.size, regex->options | PCRE2_AUTO_CALLOUT,
                                    &error, &error_at, NULL);
    char *longer = regex->counting == NULL ? malloc(sizeof callback + pattern.size) : NULL;
    if (longer != NULL) {
        memcpy(longer, callback, sizeof callback);
        memcpy(longer + strlen(callback), pattern.data, pattern.size);
        regex->steps_per_call += (int64_t)pattern.size / BYTES_PER_STEP;
        regex->counting = pcre2_compile((PCRE2_SPTR)longer, strlen(callback) + pattern.size,
                                        regex->options, &error, &error_at, NULL);
        regex->counting = regex->counting != NULL ? regex->counting : pcre2_code_copy(regex->plain);
        free(longer);
    }
    return regex->counting != NULL;
}

static int match_counting(struct regex *regex, leat_bytes text, size_t at, uint32_t options)
{
    if (regex->counting == NULL && !compile_counting(regex)) {
        return PCRE2_ERROR_NOMEMORY;
    }
    (void)pcre2_set_match_limit(regex->context, regex->steps_per_call == STEPS_PER_ITEM
                                                    ? UINT32_MAX
                                                    : UNCOUNTED_MATCH_LIMIT);
    regex->position = at;
    pcre2_code *code =
        regex->has_starts && regex->answered != NULL ? regex->answered : regex->counting;
    return pattern_steps_take(regex->steps, STEPS_PER_SEARCH)
               ? pcre2_match(code, text.data, text.size, at, options | PCRE2_NO_UTF_CHECK,
                             regex->found, regex->context)
               : PCRE2_ERROR_MATCHLIMIT;
}

/* ---- With the outline ---- */

/* Replaces exact lookaheads by callbacks, and their groups by groups that are never set. One
   stays if it sets one of the first `group_count` groups. Returns false if memory is short. */
static bool compile_answered(struct regex *regex, size_t group_count)
{
    if (regex->answered_groups == group_count) {
        return true;
    }
    const char *pattern = regex->pattern.data;
    char *made = NULL;
    size_t size = 0, copied = 0;
    FILE *stream = open_memstream(&made, &size);
    if (stream == NULL) {
        return false;
    }
    for (size_t i = 0; i < regex->outline.exact_count; i++) {
        const struct regex_lookahead *one = &regex->outline.exact[i];
        if (one->is_negative || one->group_count == 0 || one->first_group >= group_count) {
            (void)fprintf(stream, "%.*s(?:(?C%zu)", (int)(one->begin - copied), pattern + copied,
                          i + 1);
            for (size_t group = 0; group < one->group_count; group++) {
                (void)fputs("(){0}", stream);
            }
            (void)fputc(')', stream);
            copied = one->end;
        }
    }
    (void)fputs(pattern + copied, stream);
    bool is_written = fclose(stream) == 0;
    if (is_written) {
        /* PCRE2 would make a repeat possessive as if no callback could fail after it. */
        uint32_t options = regex->options | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS;
        pcre2_code_free(regex->answered);
        regex->answered =
            pcre2_compile((PCRE2_SPTR)made, size, options, &(int){0}, &(size_t){0}, NULL);
        regex->answered_groups = group_count;
    }
    free(made);
    return is_written;
}

static bool make_outline(struct regex *regex, leat_bytes text, struct pattern_steps *steps)
{
    bool is_ascii = true;
    for (size_t i = 0; is_ascii && i < text.size; i++) {
        is_ascii = ((const unsigned char *)text.data)[i] < 0x80;
    }
    if (!is_ascii || !regex->is_for_ascii) {
        leat_regex_starts_finish(&regex->starts);
        leat_regex_tree_finish(&regex->outline.tree);
        regex->has_outline =
            leat_regex_outline(&regex->outline, regex->pattern.data, regex->options, text, steps);
        regex->is_for_ascii = is_ascii;
    }
    return regex->has_outline;
}

/* Sets `has_starts` if the outline applies. Returns 0, or an error of PCRE2. */
static int find_starts(struct regex *regex, leat_bytes text)
{
    regex->patience = INT64_MAX;
    if (strlen(regex->pattern.data) != regex->pattern.size) {
        return 0;
    }
    /* An outline that is costly itself leaves the rest of the steps to PCRE2. */
    struct pattern_steps share = {0, (regex->steps->limit - regex->steps->used) / 2};
    enum regex_outcome outcome =
        make_outline(regex, text, &share)
            ? leat_regex_starts_find(&regex->starts, &regex->outline.tree, text, &share)
            : REGEX_NOT_FOUND;
    regex->steps->used += share.used;
    regex->has_starts = outcome == REGEX_FOUND;
    return outcome == REGEX_NO_MEMORY ? PCRE2_ERROR_NOMEMORY : 0;
}

static int try_starts(struct regex *regex, leat_bytes text, size_t at, size_t group_count)
{
    if (regex->outline.exact_count > 0 &&
        !compile_answered(regex, group_count > 0 ? group_count : 1)) {
        return PCRE2_ERROR_NOMEMORY;
    }
    const unsigned char *bytes = text.data;
    size_t last = (regex->options & PCRE2_ANCHORED) != 0 ? at : text.size;
    int code = PCRE2_ERROR_NOMATCH;
    for (; code == PCRE2_ERROR_NOMATCH && (at = leat_regex_starts_next(&regex->starts, at)) <= last;
         at++) {
        if (at == text.size || (bytes[at] & 0xc0) != 0x80) {
            code = match_counting(regex, text, at, PCRE2_ANCHORED);
        }
    }
    return code;
}

/* ---- Searching ---- */

/* Returns PCRE2_ERROR_MATCHLIMIT if the search must be counted. */
static int match_short(struct regex *regex, leat_bytes text, size_t at)
{
    int64_t size = (int64_t)(text.size - at);
    int64_t estimate = STEPS_PER_SEARCH + size + size * size / 16;
    if (text.size > SHORT_TEXT ||
        regex->steps->used + estimate > regex->steps->limit / SHORT_SHARE) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    regex->steps->used += estimate;
    (void)pcre2_set_match_limit(regex->context, SHORT_MATCH_LIMIT);
    int64_t patience = regex->patience; /* The pattern may have callbacks of its own. */
    regex->patience = INT64_MAX;
    int code = pcre2_match(regex->plain, text.data, text.size, at, PCRE2_NO_UTF_CHECK, regex->found,
                           regex->context);
    regex->patience = patience;
    return code == PCRE2_ERROR_JIT_STACKLIMIT ? PCRE2_ERROR_MATCHLIMIT : code;
}

/* Returns what pcre2_match does, with PCRE2_ERROR_MATCHLIMIT past the limit of steps. */
static int match(struct regex *regex, leat_bytes text, size_t at, size_t group_count)
{
    int code =
        regex->has_starts ? try_starts(regex, text, at, group_count) : match_short(regex, text, at);
    if (code != PCRE2_ERROR_MATCHLIMIT || regex->has_starts) {
        return code;
    }
    code = match_counting(regex, text, at, 0);
    if ((code != PCRE2_ERROR_CALLOUT && code != PCRE2_ERROR_HEAPLIMIT) ||
        (code = find_starts(regex, text)) != 0) {
        return code;
    }
    return regex->has_starts ? try_starts(regex, text, at, group_count)
                             : match_counting(regex, text, at, 0);
}

/* PCRE2 could take malformed bytes itself, but then nothing would match them, and `a.*b` would miss
   a line in Latin-1. Returns false if memory is short. */
static bool begin_text(struct regex *regex, leat_bytes text, struct pattern_steps *steps)
{
    regex->steps = steps;
    regex->patience = PATIENCE + PATIENCE_PER_BYTE * (int64_t)text.size;
    regex->has_starts = false;
    steps->used += (int64_t)text.size / CHECKED_BYTES_PER_STEP;
    free(regex->repaired);
    size_t at = leat_utf8_prefix(text.data, text.size);
    char *copy = regex->repaired = at < text.size ? malloc(text.size) : NULL;
    if (copy != NULL) {
        memcpy(copy, text.data, text.size);
        for (; at < text.size; at += leat_utf8_prefix(copy + at, text.size - at)) {
            copy[at++] = SUBSTITUTE;
        }
    }
    return at == text.size;
}

static bool fail(const struct pattern_steps *steps, int code, struct regex_error *error)
{
    char why[128];
    (void)pcre2_get_error_message(code, (PCRE2_UCHAR *)why, sizeof why);
    error->out_of_memory = code == PCRE2_ERROR_NOMEMORY;
    if (steps->used > steps->limit) {
        (void)snprintf(error->text, sizeof error->text, PATTERN_STEPS_FAILURE,
                       (long long)steps->limit);
    } else if (code == PCRE2_ERROR_HEAPLIMIT) {
        (void)snprintf(error->text, sizeof error->text,
                       "the pattern needs more than %d MiB for this text, and no setting raises "
                       "that; repeat a class instead of a group, as [ab]* for (a|b)*",
                       MEMORY_MIB);
    } else {
        (void)snprintf(error->text, sizeof error->text, "the pattern cannot be matched: %s", why);
    }
    return false;
}

bool leat_regex_search(struct regex *regex, const struct regex_search *search, bool *found,
                       struct regex_error *error)
{
    leat_bytes text = search->text;
    size_t at = search->at;
    if (at == 0 && !begin_text(regex, text, search->steps)) {
        return fail(search->steps, PCRE2_ERROR_NOMEMORY, error);
    }
    const char *bytes = regex->repaired != NULL ? regex->repaired : text.data;
    while (at < text.size && (bytes[at] & 0xc0) == 0x80) {
        at++;
    }
    int code = match(regex, (leat_bytes){bytes, text.size}, at, search->group_count);
    *found = code > 0;
    const size_t *bounds = search->group_count > 0 ? pcre2_get_ovector_pointer(regex->found) : NULL;
    for (size_t i = 0; i < search->group_count; i++) {
        bool is_set = (int)i < code && bounds[2 * i] != PCRE2_UNSET;
        search->groups[i] = is_set ? (leat_bytes){(const char *)text.data + bounds[2 * i],
                                                  bounds[2 * i + 1] - bounds[2 * i]}
                                   : (leat_bytes){0};
    }
    return *found || code == PCRE2_ERROR_NOMATCH || fail(search->steps, code, error);
}
