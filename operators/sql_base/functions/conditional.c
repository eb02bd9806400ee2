/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that choose one of their arguments. */
#include "compare.h"
#include "sql_base/values/carried.h"

/* Compares two arguments. A numeral counts as its number, and two long ids by all their digits. */
static bool compare(struct sql_call *call, const struct sql_value *a, const struct sql_value *b,
                    unsigned options, int *order)
{
    options |= call->site->compare_options;
    if ((a->kind != KIND_JSON && b->kind != KIND_JSON) || !sql_call_keeps_digits(call)) {
        return sql_compare(call, a, b, options, order);
    }
    if (sql_is_long_integer(a) && sql_is_long_integer(b) &&
        leat_json_compare(a->text, b->text, order)) {
        return true;
    }
    struct sql_value x = *a, y = *b;
    sql_drop_digits(call->context, &x);
    sql_drop_digits(call->context, &y);
    return sql_compare(call, &x, &y, options, order);
}

static bool null_if_equal(struct sql_call *call)
{
    const struct sql_value *a = &call->arguments[0], *b = &call->arguments[1];
    int order = 1;
    if (a->kind != KIND_NULL && b->kind != KIND_NULL && !compare(call, a, b, 0, &order)) {
        return false;
    }
    if (order != 0) {
        *call->result = *a;
    }
    return true;
}

/* Of equal values, such as 1 and 1.0, SQLite's max takes the first and its min the last. */
static bool choose_extreme(struct sql_call *call, bool largest)
{
    for (int i = 0; i < call->count; i++) {
        const struct sql_value *next = &call->arguments[i];
        int order = largest ? -1 : 1;
        if (next->kind == KIND_NULL) {
            continue;
        }
        if (call->result->kind != KIND_NULL &&
            !compare(call, call->result, next, COMPARE_ORDER, &order)) {
            return false;
        }
        if ((order < 0) == largest) {
            *call->result = *next;
        }
    }
    return true;
}

static bool choose_largest(struct sql_call *call)
{
    return choose_extreme(call, true);
}

static bool choose_smallest(struct sql_call *call)
{
    return choose_extreme(call, false);
}

/* The first two rows compute an argument only if it is needed, so kinds.c makes other nodes of
   their calls. */
const struct sql_function sql_conditional_functions[] = {
    {"coalesce ifnull nvl", "xx*x", 0, FUNCTION_TAKES_NULL, NULL, "coalesce(a, b, ...)",
     "The first argument that is not NULL.", "coalesce(NULL, 'none')", "\"none\""},
    {"if iif", "bx?x", 0, FUNCTION_TAKES_NULL, NULL, "if(condition, a, b)",
     "`a` if the condition is true, and else `b`.", "if(2 > 1, 'yes', 'no')", "\"yes\""},
    {"nullif", "xx", 0, FUNCTION_TAKES_NULL | FUNCTION_COMPARES, null_if_equal, "nullif(a, b)",
     "NULL if the two are equal, and else `a`.", "nullif('NA', 'NA')", "null"},
    {"greatest", "x*x", 0, FUNCTION_TAKES_NULL, choose_largest, "greatest(a, b, ...)",
     "The largest argument that is not NULL.", "greatest(1, NULL, 3)", "3"},
    {"least", "x*x", 0, FUNCTION_TAKES_NULL, choose_smallest, "least(a, b, ...)",
     "The smallest argument that is not NULL.", "least(1, NULL, 3)", "1"},
    {"max", "xx*x", 0, FUNCTION_COMPARES, choose_largest, "max(a, b, ...)",
     "The largest argument, or NULL if one is NULL.", "max(1, 3)", "3"},
    {"min", "xx*x", 0, FUNCTION_COMPARES, choose_smallest, "min(a, b, ...)",
     "The smallest argument, or NULL if one is NULL.", "min(1, 3)", "1"},
    {0},
};
