/* SPDX-License-Identifier: Apache-2.0 */
/* The ways in which a function sets its result. Those that return a bool return the function's. */
#ifndef LEAT_SQL_RESULTS_H
#define LEAT_SQL_RESULTS_H

#include "call.h"
#include "sql_base/values/calendar.h"
#include "sql_base/values/times.h"
#include "zones.h"

static inline bool sql_return(struct sql_call *call, struct sql_value value)
{
    *call->result = value;
    return true;
}

static inline bool sql_return_from_sqlite(struct sql_call *call)
{
    return sql_call_sqlite(call, NULL, call->arguments);
}

static inline bool sql_fail_for_overflow(struct sql_call *call, bool is_whole)
{
    return sql_call_fail(call, "the result %s",
                         is_whole ? "does not fit 64 bits; write x::decimal or x::double"
                                  : "is too large for a number; test for that with CASE");
}

/** Gives NULL for NaN, as of sqrt(-1). */
static inline bool sql_return_real(struct sql_call *call, double real)
{
    return __builtin_isinf(real) ? sql_fail_for_overflow(call, false)
                                 : sql_return(call, sql_real(real));
}

static inline bool sql_fail_for_time_range(struct sql_call *call)
{
    return sql_call_fail(call, "the time lies outside the years 0 to 9999");
}

static inline bool sql_return_time(struct sql_call *call, enum value_kind kind, __int128 time_us)
{
    return sql_time_in_range(time_us)
               ? sql_return(call, (struct sql_value){kind, .time_us = (int64_t)time_us})
               : sql_fail_for_time_range(call);
}

/** Gives a time of these clocks. It is an instant of the site's zone, unless it is computed from a
 *  local time, whose kind is `from`. */
static inline bool sql_return_local(struct sql_call *call, enum value_kind from, __int128 local_us)
{
    bool keeps_kind = from == KIND_INSTANT && call->site->zone == NULL;
    if (!sql_return_time(call, keeps_kind ? KIND_INSTANT : KIND_TIMESTAMP, local_us)) {
        return false;
    }
    if (from != KIND_TIMESTAMP) {
        sql_zone_place(call, call->result);
    }
    return true;
}

static inline void sql_build_begin(struct sql_call *call)
{
    call->context->builder.size = 0;
}

/** Adds to the result. A result that is too long grows no further, and sql_return_built fails. */
static inline void sql_build(struct sql_call *call, const void *data, size_t size)
{
    if (call->context->builder.size <= SQL_SIZE_LIMIT) {
        json_text_add(&call->context->builder, data, size);
    }
}

static inline void sql_build_text(struct sql_call *call, leat_bytes text)
{
    sql_build(call, text.data, text.size);
}

static inline bool sql_return_built(struct sql_call *call, enum value_kind kind)
{
    sql_build(call, "", 0); /* Even an empty text has data. */
    return sql_take_built(call->context, kind, call->result);
}

/** Adds a value as JSON, after `separator`. The first value follows `opening` instead. */
static inline bool sql_build_json(struct sql_call *call, char opening, char separator,
                                  struct sql_value value)
{
    struct json_text *builder = &call->context->builder;
    if (value.kind == KIND_INSTANT && !call->site->writes_utc &&
        !sql_zone_write(call->context, call->site->zone, true, &value)) {
        return false;
    }
    sql_build(call, builder->size == 0 ? &opening : &separator, 1);
    const char *wrong = builder->size > SQL_SIZE_LIMIT ? NULL : sql_add_json(builder, &value);
    return wrong == NULL || sql_call_fail(call, "JSON cannot hold %s", wrong);
}

static inline bool sql_build_item(struct sql_call *call, struct sql_value item)
{
    return sql_build_json(call, '[', ',', item);
}

/** Ends the array or object. `brackets` is "[]" or "{}". */
static inline bool sql_return_json(struct sql_call *call, const char *brackets)
{
    sql_build(call, brackets, call->context->builder.size == 0);
    sql_build(call, brackets + 1, 1);
    return sql_return_built(call, KIND_JSON);
}

#endif
