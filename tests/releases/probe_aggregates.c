/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An aggregate function that sums a number times the size of a text, or the number's negative for
 * NULL. The fixture of summed.py holds its state and its arguments, so both are frozen.
 */
#include "leat/function.h"

static int64_t weigh(const leat_value *arguments)
{
    bool has_text = arguments[1].kind != LEAT_VALUE_NULL;
    return arguments[0].integer * (has_text ? (int64_t)arguments[1].bytes.size : -1);
}

static void add(leat_call *call, void *state, const leat_value *arguments)
{
    (void)call;
    *(int64_t *)state += weigh(arguments);
}

static void take_out(leat_call *call, void *state, const leat_value *arguments)
{
    (void)call;
    *(int64_t *)state -= weigh(arguments);
}

static void merge(leat_call *call, void *state, const void *other)
{
    (void)call;
    *(int64_t *)state += *(const int64_t *)other;
}

static leat_value result(leat_call *call, const void *state)
{
    (void)call;
    return leat_value_integer(*(const int64_t *)state);
}

static const leat_aggregate aggregates[] = {{.name = "probe_weight",
                                             .arguments = {LEAT_VALUE_INTEGER, LEAT_VALUE_TEXT},
                                             .result_kind = LEAT_VALUE_INTEGER,
                                             .state_size = sizeof(int64_t),
                                             .add = add,
                                             .merge = merge,
                                             .result = result,
                                             .remove = take_out,
                                             .takes_null = true,
                                             .state_format = 1}};
LEAT_AGGREGATES(aggregates);
