/* SPDX-License-Identifier: Apache-2.0 */
/*
 * PCRE2's own limit begins anew at each position of the text, and does not count the characters
 * that a repeat takes. So a search is made in up to three ways:
 *  1. A short text is searched with a low limit of PCRE2, and counts for an estimate.
 *  2. Otherwise PCRE2 calls back before each item of the pattern, which counts the real work.
 *  3. If that work grows faster than the text, the pattern's outline (regexp_outline.h) finds the
 *     positions at which a match may begin, and PCRE2 tries only those. The outline also tells
 *     where each exact lookahead holds, so a callback answers in its place.
 */
#include "regexp_perl.h"

#include "record/regex/automaton.h"
#include "record/utf8.h"
#include "regexp_outline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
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

struct regexp_perl {
    leat_bytes pattern;
    uint32_t options;
    pcre2_code *plain;
    pcre2_code *counting; /* the pattern with callbacks, compiled when first needed */
    int64_t steps_per_call;
    pcre2_match_context *context;

    struct regexp_outline outline;
    bool has_outline;
    bool is_for_ascii;      /* The outline, or the lack of one, holds for each text in ASCII. */
    pcre2_code *answered;   /* This is `counting` with callbacks for lookaheads, or NULL. */
    size_t answered_groups; /* It sets so many groups, with group 0. */
    struct regex_starts starts;

    /* The remaining members belong to the text that is searched. */
    struct pattern_steps *steps;
    int64_t patience;
    bool has_starts;
    size_t position; /* This is where the last callback came. */
};

static int count_item(pcre2_callout_block *block, void *self)
{
    struct regexp_perl *perl = self;
    size_t at = block->current_position;
    /* A step back costs nothing, and the way forward again is counted. */
    int64_t count = perl->steps_per_call +
                    (at > perl->position ? (int64_t)(at - perl->position) / BYTES_PER_STEP : 0);
    perl->position = at;
    perl->patience -= count;
    if (!pattern_steps_take(perl->steps, count)) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    size_t index = (size_t)block->callout_number - 1;
    if (perl->has_starts && index < perl->outline.exact_count) {
        /* The result 1 makes PCRE2 backtrack. */
        const struct regexp_lookahead *asked = &perl->outline.exact[index];
        return leat_regex_starts_lookahead(&perl->starts, asked->number, at) == asked->is_negative;
    }
    return perl->patience < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

struct regexp_perl *regexp_perl_create(leat_bytes pattern, uint32_t options, int *error,
                                       size_t *error_at)
{
    struct regexp_perl *perl = calloc(1, sizeof *perl);
    *error = PCRE2_ERROR_HEAP_FAILED;
    if (perl != NULL && (perl->context = pcre2_match_context_create(NULL)) != NULL) {
        perl->plain = pcre2_compile(pattern.data, pattern.size, options, error, error_at, NULL);
    }
    if (perl == NULL || perl->plain == NULL) {
        regexp_perl_destroy(perl);
        return NULL;
    }
    perl->pattern = pattern;
    perl->options = options;
    (void)pcre2_set_heap_limit(perl->context, REGEXP_PERL_MEMORY_MIB * 1024);
    (void)pcre2_set_callout(perl->context, count_item, perl);
    return perl;
}

void regexp_perl_destroy(struct regexp_perl *perl)
{
    if (perl == NULL) {
        return;
    }
    leat_regex_starts_finish(&perl->starts);
    leat_regex_tree_finish(&perl->outline.tree);
    pcre2_code_free(perl->answered);
    pcre2_match_context_free(perl->context);
    pcre2_code_free(perl->counting);
    pcre2_code_free(perl->plain);
    free(perl);
}

size_t regexp_perl_group_count(const struct regexp_perl *perl)
{
    uint32_t count = 0;
    (void)pcre2_pattern_info(perl->plain, PCRE2_INFO_CAPTURECOUNT, &count);
    return (size_t)count + 1;
}

/* ---- Counting ---- */

/* A pattern of thousands of items is too large with a callback before each. It then gets only one,
   at its beginning, which counts for all of them, and PCRE2 limits the work at each position. */
static bool compile_counting(struct regexp_perl *perl)
{
    static const char callback[] = "(?C)";
    leat_bytes pattern = perl->pattern;
    int error = 0;
    size_t error_at = 0;
    perl->steps_per_call = STEPS_PER_ITEM;
    perl->counting = pcre2_compile(pattern.data, pattern.size, perl->options | PCRE2_AUTO_CALLOUT,
                                   &error, &error_at, NULL);
    char *longer = perl->counting == NULL ? malloc(sizeof callback + pattern.size) : NULL;
    if (longer != NULL) {
        memcpy(longer, callback, sizeof callback);
        memcpy(longer + strlen(callback), pattern.data, pattern.size);
        perl->steps_per_call += (int64_t)pattern.size / BYTES_PER_STEP;
        perl->counting = pcre2_compile((PCRE2_SPTR)longer, strlen(callback) + pattern.size,
                                       perl->options, &error, &error_at, NULL);
        perl->counting = perl->counting != NULL ? perl->counting : pcre2_code_copy(perl->plain);
        free(longer);
    }
    return perl->counting != NULL;
}

static int match_counting(struct regexp_perl *perl, leat_bytes text, size_t at, uint32_t options,
                          pcre2_match_data *found)
{
    if (perl->counting == NULL && !compile_counting(perl)) {
        return PCRE2_ERROR_NOMEMORY;
    }
    (void)pcre2_set_match_limit(
        perl->context, perl->steps_per_call == STEPS_PER_ITEM ? UINT32_MAX : UNCOUNTED_MATCH_LIMIT);
    perl->position = at;
    pcre2_code *code = perl->has_starts && perl->answered != NULL ? perl->answered : perl->counting;
    return pattern_steps_take(perl->steps, STEPS_PER_SEARCH)
               ? pcre2_match(code, text.data, text.size, at, options, found, perl->context)
               : PCRE2_ERROR_MATCHLIMIT;
}

/* ---- With the outline ---- */

/* Replaces exact lookaheads by callbacks, and their groups by groups that are never set. One
   stays if it sets one of the first `group_count` groups. Returns false if memory is short. */
static bool compile_answered(struct regexp_perl *perl, size_t group_count)
{
    if (perl->answered_groups == group_count) {
        return true;
    }
    const char *pattern = perl->pattern.data;
    char *made = NULL;
    size_t size = 0, copied = 0;
    FILE *stream = open_memstream(&made, &size);
    if (stream == NULL) {
        return false;
    }
    for (size_t i = 0; i < perl->outline.exact_count; i++) {
        const struct regexp_lookahead *one = &perl->outline.exact[i];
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
        uint32_t options = perl->options | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS;
        pcre2_code_free(perl->answered);
        perl->answered =
            pcre2_compile((PCRE2_SPTR)made, size, options, &(int){0}, &(size_t){0}, NULL);
        perl->answered_groups = group_count;
    }
    free(made);
    return is_written;
}

static bool make_outline(struct regexp_perl *perl, leat_bytes text, struct pattern_steps *steps)
{
    bool is_ascii = true;
    for (size_t i = 0; is_ascii && i < text.size; i++) {
        is_ascii = ((const unsigned char *)text.data)[i] < 0x80;
    }
    if (!is_ascii || !perl->is_for_ascii) {
        leat_regex_starts_finish(&perl->starts);
        leat_regex_tree_finish(&perl->outline.tree);
        perl->has_outline =
            regexp_outline(&perl->outline, perl->pattern.data, perl->options, text, steps);
        perl->is_for_ascii = is_ascii;
    }
    return perl->has_outline;
}

/* Sets `has_starts` if the outline applies. Returns 0, or an error of PCRE2. */
static int find_starts(struct regexp_perl *perl, leat_bytes text)
{
    perl->patience = INT64_MAX;
    if (strlen(perl->pattern.data) != perl->pattern.size ||
        !leat_utf8_is_text(text.data, text.size)) {
        return 0;
    }
    /* An outline that is costly itself leaves the rest of the steps to PCRE2. */
    struct pattern_steps share = {0, (perl->steps->limit - perl->steps->used) / 2};
    enum regex_outcome outcome =
        make_outline(perl, text, &share)
            ? leat_regex_starts_find(&perl->starts, &perl->outline.tree, text, &share)
            : REGEX_NOT_FOUND;
    perl->steps->used += share.used;
    perl->has_starts = outcome == REGEX_FOUND;
    return outcome == REGEX_NO_MEMORY ? PCRE2_ERROR_NOMEMORY : 0;
}

static int try_starts(struct regexp_perl *perl, leat_bytes text, size_t at, size_t group_count,
                      pcre2_match_data *found)
{
    if (perl->outline.exact_count > 0 &&
        !compile_answered(perl, group_count > 0 ? group_count : 1)) {
        return PCRE2_ERROR_NOMEMORY;
    }
    const unsigned char *bytes = text.data;
    size_t last = (perl->options & PCRE2_ANCHORED) != 0 ? at : text.size;
    int code = PCRE2_ERROR_NOMATCH;
    for (; code == PCRE2_ERROR_NOMATCH && (at = leat_regex_starts_next(&perl->starts, at)) <= last;
         at++) {
        if (at == text.size || (bytes[at] & 0xc0) != 0x80) {
            code = match_counting(perl, text, at, PCRE2_NO_UTF_CHECK | PCRE2_ANCHORED, found);
        }
    }
    return code;
}

/* ---- Searching ---- */

/* Returns PCRE2_ERROR_MATCHLIMIT if the search must be counted. */
static int match_short(struct regexp_perl *perl, leat_bytes text, size_t at, uint32_t options,
                       pcre2_match_data *found)
{
    int64_t size = (int64_t)(text.size - at);
    int64_t estimate = STEPS_PER_SEARCH + size + size * size / 16;
    if (text.size > SHORT_TEXT || perl->steps->used + estimate > perl->steps->limit / SHORT_SHARE) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    perl->steps->used += estimate;
    (void)pcre2_set_match_limit(perl->context, SHORT_MATCH_LIMIT);
    int64_t patience = perl->patience; /* The pattern may have callbacks of its own. */
    perl->patience = INT64_MAX;
    int code = pcre2_match(perl->plain, text.data, text.size, at, options, found, perl->context);
    perl->patience = patience;
    return code;
}

int regexp_perl_search(struct regexp_perl *perl, leat_bytes text, size_t at, size_t group_count,
                       struct pattern_steps *steps, pcre2_match_data *found)
{
    uint32_t options = at > 0 ? PCRE2_NO_UTF_CHECK : 0;
    if (at == 0) {
        perl->steps = steps;
        perl->patience = PATIENCE + PATIENCE_PER_BYTE * (int64_t)text.size;
        perl->has_starts = false;
        steps->used += (int64_t)text.size / CHECKED_BYTES_PER_STEP;
    }
    int code = perl->has_starts ? try_starts(perl, text, at, group_count, found)
                                : match_short(perl, text, at, options, found);
    if (code != PCRE2_ERROR_MATCHLIMIT || perl->has_starts) {
        return code;
    }
    code = match_counting(perl, text, at, options, found);
    if ((code != PCRE2_ERROR_CALLOUT && code != PCRE2_ERROR_HEAPLIMIT) ||
        (code = find_starts(perl, text)) != 0) {
        return code;
    }
    return perl->has_starts ? try_starts(perl, text, at, group_count, found)
                            : match_counting(perl, text, at, options, found);
}
