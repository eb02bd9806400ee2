/* SPDX-License-Identifier: Apache-2.0 */
#include "regexp.h"

#include "cache.h"
#include "record/time_text.h"
#include "record/utf8.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <regex.h>
#include <string.h>

enum { MATCH_STEP_LIMIT = 10 * 1000 * 1000, MATCH_MEMORY_LIMIT_KIB = 64 * 1024 };

struct sql_regexp {
    bool is_posix;
    bool ignores_perl_syntax; /* It has Perl's syntax, but is valid only by POSIX. */
    regex_t posix;
    pcre2_code *perl; /* Beside a POSIX pattern it may be NULL. */
    pcre2_match_data *found;
    pcre2_match_context *limits;
    size_t group_count;
};

static bool is_among(char c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

/* Whether a ] follows that no [ has opened. So `[^\]]` has an escape, and `[/\]` has none. */
static bool closes_later(const char *at)
{
    while (*at != 0 && *at != '[' && *at != ']') {
        at += at[0] == '\\' && at[1] != 0 ? 2 : 1;
    }
    return *at == ']';
}

/* Returns the end of a class whose [ has been read, or NULL if the class has an escape of Perl. */
static const char *skip_class(const char *at)
{
    at += *at == '^';
    for (at += *at == ']'; *at != 0 && *at != ']'; at++) {
        const char *name_end = at[0] == '[' && at[1] == ':' ? strstr(at, ":]") : NULL;
        if (name_end != NULL) {
            at = name_end + 1;
        } else if (at[0] == '\\') {
            /* POSIX reads \- as a range, except at the end of the class. */
            if (is_among(at[1], "dDwWsSpPhtnrfx") || (at[1] == '-' && at[2] != ']') ||
                (at[1] == ']' && closes_later(at + 2))) {
                return NULL;
            }
            at += at[1] == '\\';
        }
    }
    return at;
}

/* The C library knows \w, \s and \b outside a class, so those do not count. */
static bool has_perl_syntax(const char *at)
{
    while (at != NULL && *at != 0) {
        char c = *at++;
        if ((c == '\\' && text_is_letter(*at) && !is_among(*at, "wWsSbB")) ||
            (is_among(c, "(*+?}") && *at == '?')) {
            return true;
        }
        at = c == '[' ? skip_class(at) : at + (c == '\\' && *at != 0);
    }
    return at == NULL;
}

static uint32_t perl_options(unsigned options)
{
    return PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_DOLLAR_ENDONLY |
           (options & REGEXP_PREFER_POSIX ? PCRE2_MATCH_INVALID_UTF : 0) |
           (options & REGEXP_IGNORE_CASE ? PCRE2_CASELESS : 0) |
           (options & REGEXP_BY_LINES ? PCRE2_MULTILINE : PCRE2_DOTALL) |
           (options & REGEXP_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
}

static bool prepare_perl(struct sql_regexp *regexp)
{
    uint32_t groups = 0;
    (void)pcre2_pattern_info(regexp->perl, PCRE2_INFO_CAPTURECOUNT, &groups);
    regexp->group_count = groups + 1;
    regexp->found = pcre2_match_data_create(REGEXP_GROUP_LIMIT, NULL);
    regexp->limits = pcre2_match_context_create(NULL);
    return regexp->found != NULL && regexp->limits != NULL &&
           pcre2_set_match_limit(regexp->limits, MATCH_STEP_LIMIT) == 0 &&
           pcre2_set_heap_limit(regexp->limits, MATCH_MEMORY_LIMIT_KIB) == 0;
}

static bool init_regexp(struct sql_call *call, leat_bytes pattern, unsigned options, void *object)
{
    struct sql_regexp *regexp = object;
    const char *text = pattern.data;
    char why[256];
    int error = 0;
    size_t error_at = 0;
    regexp->perl =
        pcre2_compile(pattern.data, pattern.size, perl_options(options), &error, &error_at, NULL);
    if (regexp->perl == NULL ? error == PCRE2_ERROR_HEAP_FAILED : !prepare_perl(regexp)) {
        return sql_fail_for_memory(call->context);
    }
    bool is_perl = !(options & REGEXP_PREFER_POSIX) || has_perl_syntax(text);
    if (!is_perl || (regexp->perl == NULL && call->site->lenient)) {
        int code = regcomp(&regexp->posix, text, REG_EXTENDED);
        if (code == 0) {
            regexp->is_posix = true;
            regexp->ignores_perl_syntax = is_perl;
            regexp->group_count = regexp->posix.re_nsub + 1;
            return true;
        }
        if (!is_perl && regexp->perl == NULL) {
            (void)regerror(code, &regexp->posix, why, sizeof why);
            return sql_call_fail(
                call, "pattern \"%.200s\" is not a POSIX extended regular expression: %s", text,
                why);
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
    if (regexp->is_posix) {
        regfree(&regexp->posix);
    }
    pcre2_match_context_free(regexp->limits);
    pcre2_match_data_free(regexp->found);
    pcre2_code_free(regexp->perl);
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

/* Returns 0, or an error of PCRE2. */
static int search_perl(struct sql_regexp *regexp, leat_bytes text, size_t at, size_t count,
                       struct sql_match *match)
{
    int code = pcre2_match(regexp->perl, text.data, text.size, at, at > 0 ? PCRE2_NO_UTF_CHECK : 0,
                           regexp->found, regexp->limits);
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
    /* Sanitizers look for a NUL, although REG_STARTEND gives the size. */
    struct sql_value copy;
    if (!sql_copy(call->context, KIND_TEXT, text, &copy)) {
        return false;
    }
    regmatch_t groups[REGEXP_GROUP_LIMIT];
    groups[0] = (regmatch_t){.rm_eo = (regoff_t)text.size};
    int code = regexec(&regexp->posix, copy.text.data, count, groups, REG_STARTEND);
    match->found = code == 0;
    for (size_t i = 0; i < count; i++) {
        match->groups[i] = (leat_bytes){0};
        if (match->found && groups[i].rm_so >= 0) {
            match->groups[i] = (leat_bytes){(const char *)text.data + groups[i].rm_so,
                                            (size_t)(groups[i].rm_eo - groups[i].rm_so)};
        }
    }
    return code == 0 || code == REG_NOMATCH || sql_fail_for_memory(call->context);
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
static void compare_by_characters(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text,
                                  size_t count, struct sql_match *match)
{
    struct sql_match other;
    if (search_perl(regexp, text, 0, count, &other) != 0) {
        return;
    }
    if (!call->site->lenient) {
        *match = other;
    } else if (other.found != match->found ||
               (count > 0 && other.groups[count - 1].size != match->groups[count - 1].size)) {
        sql_call_warn(call, &(struct sql_value){KIND_TEXT, .text = text},
                      "is matched by bytes; begin the pattern with (?s) to match by characters");
    }
}

bool sql_regexp_search(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text, size_t at,
                       size_t count, struct sql_match *match)
{
    if (regexp->is_posix) {
        bool searched = search_posix(call, regexp, text, count, match);
        if (searched && regexp->perl != NULL && has_wide_character(text)) {
            compare_by_characters(call, regexp, text, count, match);
        }
        return searched;
    }
    int error = search_perl(regexp, text, at, count, match);
    if (error == 0 || error == PCRE2_ERROR_NOMEMORY) {
        return error == 0 || sql_fail_for_memory(call->context);
    }
    char why[256];
    (void)pcre2_get_error_message(error, (PCRE2_UCHAR *)why, sizeof why);
    return sql_call_fail(call, "the pattern cannot be matched: %s%s", why,
                         error == PCRE2_ERROR_MATCHLIMIT ? "; avoid nested repeats such as (a+)+"
                                                         : "");
}
