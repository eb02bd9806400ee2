/* SPDX-License-Identifier: Apache-2.0 */
#include "regexp.h"

#include "cache.h"
#include "record/regex/perl_syntax.h"
#include "record/regex/posix.h"
#include "record/utf8.h"
#include "regexp_perl.h"

#include <string.h>

enum { WARNING_SHARE = 16 };

struct sql_regexp {
    bool ignores_perl_syntax;  /* The pattern has Perl's syntax, but is valid only by POSIX. */
    struct regex_posix *posix; /* This is NULL unless the pattern is read by POSIX. */
    struct regexp_perl *perl;  /* This may be NULL if `posix` is set. */
    pcre2_match_data *found;
    size_t group_count;
};

static uint32_t perl_options(unsigned options)
{
    return PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_DOLLAR_ENDONLY |
           (options & REGEXP_PREFER_POSIX ? PCRE2_MATCH_INVALID_UTF : 0) |
           (options & REGEXP_IGNORE_CASE ? PCRE2_CASELESS : 0) |
           (options & REGEXP_BY_LINES ? PCRE2_MULTILINE : PCRE2_DOTALL) |
           (options & REGEXP_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
}

static bool init_regexp(struct sql_call *call, leat_bytes pattern, unsigned options, void *object)
{
    struct sql_regexp *regexp = object;
    const char *text = pattern.data;
    char why[256];
    int error = 0;
    size_t error_at = 0;
    regexp->perl = regexp_perl_create(pattern, perl_options(options), &error, &error_at);
    regexp->found = pcre2_match_data_create(REGEXP_GROUP_LIMIT, NULL);
    if (regexp->found == NULL || (regexp->perl == NULL && error == PCRE2_ERROR_HEAP_FAILED)) {
        return sql_fail_for_memory(call->context);
    }
    regexp->group_count = regexp->perl == NULL ? 0 : regexp_perl_group_count(regexp->perl);
    bool is_perl = !(options & REGEXP_PREFER_POSIX) || leat_regex_find_perl_syntax(text) != NULL;
    if (!is_perl || (regexp->perl == NULL && call->site->lenient)) {
        struct regex_error wrong;
        regexp->posix = leat_regex_posix_create(text, call->context->pattern_steps->limit, &wrong);
        if (regexp->posix != NULL) {
            regexp->ignores_perl_syntax = is_perl;
            regexp->group_count = leat_regex_posix_group_count(regexp->posix);
            return true;
        }
        if (wrong.too_large && !is_perl) {
            return sql_call_fail(call, "pattern \"%.200s\" cannot be used: %s", text, wrong.text);
        }
        if (!is_perl && regexp->perl == NULL) {
            return sql_call_fail(
                call, "pattern \"%.200s\" is not a POSIX extended regular expression: %s", text,
                wrong.text);
        }
    }
    (void)pcre2_get_error_message(error, (PCRE2_UCHAR *)why, sizeof why);
    return regexp->perl != NULL ||
           sql_call_fail(call, "pattern \"%.200s\" is not a regular expression: %s, at byte %zu",
                         text, why, error_at);
}

static void finish_regexp(void *object)
{
    struct sql_regexp *regexp = object;
    leat_regex_posix_destroy(regexp->posix);
    regexp_perl_destroy(regexp->perl);
    pcre2_match_data_free(regexp->found);
}

struct sql_regexp *sql_regexp_get(struct sql_call *call, leat_bytes pattern, unsigned options)
{
    static const struct sql_cache_type type = {sizeof(struct sql_regexp), init_regexp,
                                               finish_regexp};
    struct sql_regexp *regexp = sql_cache_get(call, &type, pattern, options);
    if (regexp != NULL && regexp->ignores_perl_syntax) {
        sql_call_warn(call, &(struct sql_value){KIND_TEXT, .text = pattern},
                      "is not valid in Perl's syntax, and POSIX reads its escapes as plain "
                      "letters; regexp_like names the error");
    }
    return regexp;
}

size_t sql_regexp_group_count(const struct sql_regexp *regexp)
{
    return regexp->group_count < REGEXP_GROUP_LIMIT ? regexp->group_count : REGEXP_GROUP_LIMIT;
}

bool sql_regexp_fail_for_steps(struct sql_call *call)
{
    return sql_call_fail(call, PATTERN_STEPS_FAILURE,
                         (long long)call->context->pattern_steps->limit);
}

/* Returns 0, or an error of PCRE2. */
static int search_perl(struct sql_regexp *regexp, leat_bytes text, size_t at,
                       struct pattern_steps *steps, size_t count, struct sql_match *match)
{
    int code = regexp_perl_search(regexp->perl, text, at, count, steps, regexp->found);
    const size_t *bounds = pcre2_get_ovector_pointer(regexp->found);
    match->found = code >= 0;
    for (size_t i = 0; i < count; i++, bounds += 2) {
        bool is_set = (code == 0 || (int)i < code) && bounds[0] != PCRE2_UNSET;
        match->groups[i] =
            is_set ? (leat_bytes){(const char *)text.data + bounds[0], bounds[1] - bounds[0]}
                   : (leat_bytes){0};
    }
    return match->found || code == PCRE2_ERROR_NOMATCH ? 0 : code;
}

static bool search_posix(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text,
                         size_t count, struct sql_match *match)
{
    enum regex_outcome outcome = leat_regex_posix_search(
        regexp->posix, text, call->context->pattern_steps, match->groups, count);
    match->found = outcome == REGEX_FOUND;
    if (!match->found) {
        memset(match->groups, 0, count * sizeof *match->groups);
    }
    return outcome == REGEX_PAST_LIMIT
               ? sql_regexp_fail_for_steps(call)
               : outcome != REGEX_NO_MEMORY || sql_fail_for_memory(call->context);
}

static bool has_wide_character(leat_bytes text)
{
    const char *bytes = text.data;
    uint64_t all = 0, word = 0;
    size_t at = 0;
    for (; at + sizeof word <= text.size; at += sizeof word) {
        memcpy(&word, bytes + at, sizeof word);
        all |= word;
    }
    memcpy(&word, bytes + at, text.size - at);
    return ((all | word) & UINT64_C(0x8080808080808080)) != 0 &&
           leat_utf8_is_text(text.data, text.size);
}

/* POSIX matches bytes, so a dot or a class may take a part of a character. PCRE2 shows whether that
 * has changed the last group, which is the one that the caller wants. */
static bool compare_by_characters(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text,
                                  size_t count, struct sql_match *match)
{
    /* Where the outcome is only a warning, the search gets few steps and may fail. */
    struct pattern_steps *steps = call->context->pattern_steps;
    int64_t left = steps->limit - steps->used;
    struct pattern_steps own = {0, call->site->lenient ? left / WARNING_SHARE : left};
    struct sql_match other;
    int error = search_perl(regexp, text, 0, &own, count, &other);
    steps->used += own.used < own.limit ? own.used : own.limit;
    if (error != 0) {
        return call->site->lenient || own.used <= own.limit || sql_regexp_fail_for_steps(call);
    }
    if (!call->site->lenient) {
        *match = other;
    } else if (other.found != match->found ||
               (count > 0 && other.groups[count - 1].size != match->groups[count - 1].size)) {
        sql_call_warn(call, &(struct sql_value){KIND_TEXT, .text = text},
                      "is matched by bytes; begin the pattern with (?s) to match by characters");
    }
    return true;
}

bool sql_regexp_search(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text, size_t at,
                       size_t count, struct sql_match *match)
{
    if (regexp->posix != NULL) {
        return search_posix(call, regexp, text, count, match) &&
               (regexp->perl == NULL || !has_wide_character(text) ||
                compare_by_characters(call, regexp, text, count, match));
    }
    struct pattern_steps *steps = call->context->pattern_steps;
    int error = search_perl(regexp, text, at, steps, count, match);
    if (error == 0 || error == PCRE2_ERROR_NOMEMORY) {
        return error == 0 || sql_fail_for_memory(call->context);
    }
    if (steps->used > steps->limit) {
        return sql_regexp_fail_for_steps(call);
    }
    if (error == PCRE2_ERROR_HEAPLIMIT) {
        return sql_call_fail(call,
                             "the pattern needs more than %d MiB for this text, and no setting "
                             "raises that; repeat a class instead of a group, as [ab]* for (a|b)*",
                             REGEXP_PERL_MEMORY_MIB);
    }
    char why[256];
    (void)pcre2_get_error_message(error, (PCRE2_UCHAR *)why, sizeof why);
    return sql_call_fail(call, "the pattern cannot be matched: %s", why);
}
