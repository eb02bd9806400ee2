/* SPDX-License-Identifier: Apache-2.0 */
#include "regexp.h"

#include "cache.h"

struct sql_regexp {
    struct regex *regex;
};

static bool fail(struct sql_call *call, const struct regex_error *error)
{
    return error->out_of_memory ? sql_fail_for_memory(call->context)
                                : sql_call_fail(call, "%s", error->text);
}

static bool init_regexp(struct sql_call *call, leat_bytes pattern, unsigned options, void *object)
{
    struct sql_regexp *regexp = object;
    struct regex_error error;
    regexp->regex = leat_regex_create(pattern, options, &error);
    return regexp->regex != NULL || fail(call, &error);
}

static void finish_regexp(void *object)
{
    leat_regex_destroy(((struct sql_regexp *)object)->regex);
}

struct sql_regexp *sql_regexp_get(struct sql_call *call, leat_bytes pattern, unsigned options)
{
    static const struct sql_cache_type type = {sizeof(struct sql_regexp), init_regexp,
                                               finish_regexp};
    return sql_cache_get(call, &type, pattern, options);
}

size_t sql_regexp_group_count(const struct sql_regexp *regexp)
{
    size_t count = leat_regex_group_count(regexp->regex);
    return count < REGEXP_GROUP_LIMIT ? count : REGEXP_GROUP_LIMIT;
}

bool sql_regexp_fail_for_steps(struct sql_call *call)
{
    return sql_call_fail(call, PATTERN_STEPS_FAILURE,
                         (long long)call->context->pattern_steps->limit);
}

bool sql_regexp_search(struct sql_call *call, struct sql_regexp *regexp, leat_bytes text, size_t at,
                       size_t count, struct sql_match *match)
{
    const struct regex_search search = {text, at, call->context->pattern_steps, match->groups,
                                        count};
    struct regex_error error;
    return leat_regex_search(regexp->regex, &search, &match->found, &error) || fail(call, &error);
}
