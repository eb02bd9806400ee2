/* SPDX-License-Identifier: Apache-2.0 */
/* Each conversion changes `call->result` in place. It returns NULL, or the words of a mismatch. */
#include "casts.h"

#include "arguments.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "sql_base/values/calendar.h"
#include "sql_base/values/decimals.h"
#include "sql_base/values/long_decimals.h"
#include "sql_base/values/times.h"
#include "zones.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

static const char *convert(struct sql_call *call, char letter)
{
    return sql_argument_convert(call, letter, call->result)
               ? NULL
               : sql_argument_problem(letter, call->result);
}

/* ---- Numbers ---- */

/* The advice for an argument names DOUBLE, but a cast has its type. */
static const char *to_number(struct sql_call *call)
{
    bool is_parsed = sql_is(call->result, KINDS_TEXT | KINDS_JSON);
    const char *problem = convert(call, 'n');
    return problem != NULL && is_parsed ? "is not a number; write TRY_CAST to get NULL for it"
                                        : problem;
}

/* Finds the digits of a number that a REAL does not hold. A computed double has none. */
static bool find_long_decimal(const struct sql_call *call, leat_bytes written,
                              struct long_decimal *number)
{
    if (sql_is_long_decimal(call->result)) {
        return long_decimal_of(call->result, number);
    }
    written = sql_is(call->given, KINDS_TEXT | KINDS_JSON) ? call->given->text : written;
    return call->result->kind == KIND_REAL && written.data != NULL &&
           !sql_decimal_read(written, &(double){0}) && long_decimal_read(written, number);
}

/* CAST drops a fraction, as in SQLite and Flink. TRY_CAST and `::` round, as in PostgreSQL. */
static const char *to_integer(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    const char *problem = to_number(call);
    if (problem != NULL || value->kind == KIND_INTEGER) {
        return problem;
    }
    struct long_decimal number;
    /* A double would round the digits of a long text. */
    if (find_long_decimal(call, (leat_bytes){0}, &number) &&
        long_decimal_round(&number, 0, cast->is_plain ? ROUND_TO_ZERO : ROUND_HALF_AWAY) &&
        number.digits == (int64_t)number.digits) {
        *value = sql_integer((int64_t)number.digits);
        return NULL;
    }
    if (fabs(value->real) >= 0x1p63) {
        return "does not fit 64 bits; write TRY_CAST to get NULL for it, or keep it as a text";
    }
    *value = sql_integer((int64_t)(cast->is_plain ? value->real : round(value->real)));
    return NULL;
}

static const char *to_real(struct sql_call *call, const struct sql_cast *cast)
{
    const char *problem = to_number(call);
    (void)cast;
    if (problem == NULL) {
        *call->result = sql_real(sql_double(call->result));
    }
    return problem;
}

#define PRECISION_PROBLEM                                                                          \
    "has too many digits before the point; choose a larger precision, or write TRY_CAST"

static const char *to_long_decimal(struct sql_call *call, const struct sql_cast *cast,
                                   struct long_decimal number)
{
    if (cast->precision >= 0 && !(long_decimal_round(&number, cast->scale, ROUND_HALF_AWAY) &&
                                  long_decimal_fits(number, cast->precision - cast->scale))) {
        return PRECISION_PROBLEM;
    }
    return long_decimal_give(call->context, number, call->result) ? NULL : "cannot be read";
}

/* SQLite makes an INTEGER of the text 250.00, and stored keys have that form. */
static struct sql_value short_decimal(double real, bool from_text)
{
    return from_text && real == trunc(real) && fabs(real) < 1e15 ? sql_integer((int64_t)real)
                                                                 : sql_real(real);
}

static const char inexact[] =
    "needs more than the 15 digits that are exact; choose a smaller scale, or DOUBLE";

static const char *to_decimal(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    bool from_text = sql_is(value, KINDS_TEXT | KINDS_JSON), has_scale = cast->precision >= 0;
    const char *problem = to_number(call);
    if (problem != NULL) {
        return problem;
    }
    struct long_decimal digits;
    if (find_long_decimal(call, call->written, &digits)) {
        problem = to_long_decimal(call, cast, digits);
        if (problem != NULL || value->kind == KIND_INTEGER || sql_is_long_decimal(value)) {
            return problem;
        }
    }
    if (value->kind == KIND_REAL) {
        struct sql_decimal exact;
        value->real = has_scale ? sql_decimal_round(value->real, cast->scale, false) : value->real;
        if ((has_scale || from_text) && !sql_decimal_of(value->real, &exact)) {
            return inexact;
        }
        *value = short_decimal(value->real, from_text);
    }
    long double number = value->kind == KIND_REAL ? value->real : (long double)value->integer;
    if (has_scale && fabsl(number) >= pow(10, cast->precision - cast->scale)) {
        return PRECISION_PROBLEM;
    }
    return NULL;
}

static const char *to_boolean(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    (void)cast;
    if (value->kind == KIND_TEXT &&
        leat_sql_is_one_of(value->text.data, value->text.size, "t y yes f n no")) {
        *value = sql_boolean(leat_sql_is_one_of(value->text.data, 1, "t y"));
    }
    return convert(call, 'b');
}

/* ---- Texts ---- */

static const char *to_text(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    (void)cast;
    if (value->kind == KIND_BYTES) {
        value->kind = KIND_TEXT;
        if (leat_utf8_prefix(value->text.data, value->text.size) < value->text.size) {
            return "is not UTF-8; write hex(x)";
        }
    }
    const char *problem = convert(call, 't');
    if (problem == NULL) {
        sql_argument_write_space(call->given, value);
    }
    return problem;
}

static const char *to_blob(struct sql_call *call, const struct sql_cast *cast)
{
    const char *problem = convert(call, 's');
    (void)cast;
    if (problem == NULL) {
        call->result->kind = KIND_BYTES;
    }
    return problem;
}

static const char *to_uuid(struct sql_call *call, const struct sql_cast *cast)
{
    static const char problem[] = "is not a UUID; write TRY_CAST to get NULL for it";
    char uuid[] = "00000000-0000-0000-0000-000000000000";
    struct sql_value *value = call->result;
    (void)cast;
    if (value->kind != KIND_TEXT) {
        return problem;
    }
    const char *at = value->text.data, *end = at + value->text.size;
    for (char *to = uuid; *to != 0; to++) {
        if (*to == '-') {
            at += at < end && *at == '-';
        } else if (at < end && isxdigit((unsigned char)*at)) {
            *to = (char)tolower((unsigned char)*at++);
        } else {
            return problem;
        }
    }
    return at == end &&
                   sql_copy(call->context, KIND_TEXT, (leat_bytes){uuid, sizeof uuid - 1}, value)
               ? NULL
               : problem;
}

static const char *to_json(struct sql_call *call, const struct sql_cast *cast)
{
    (void)cast;
    return sql_is(call->result, KINDS_NUMBER) ? NULL : convert(call, 'j');
}

/* ---- Times ---- */

static int64_t rounded(int64_t time_us, const struct sql_cast *cast)
{
    if (cast->precision < 0 || cast->precision >= 6) {
        return time_us;
    }
    int64_t unit_us = (int64_t)pow(10, 6 - cast->precision);
    return calendar_divide(time_us + unit_us / 2, unit_us) * unit_us;
}

static const char *to_time(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    if (cast->target != CAST_DATE && sql_is(value, KINDS_NUMBER) && fabs(sql_double(value)) < 1e9) {
        (void)sql_time_of_ms(value, value);
    } else if (value->kind != KIND_TEXT || call->site->zone != NULL ||
               !sql_time_read(value->text, value)) {
        const char *problem = convert(call, 'd');
        if (problem != NULL) {
            return problem;
        }
    }
    if (cast->target == CAST_DATE) {
        value->time_us = calendar_divide(sql_local_us(call, value), SQL_DAY_US) * SQL_DAY_US;
        value->kind = KIND_DATE;
        return sql_time_in_range(value->time_us) ? NULL : "lies outside the years 0 to 9999";
    }
    if (call->site->zone == NULL) {
        value->kind = cast->target == CAST_INSTANT ? KIND_INSTANT : KIND_TIMESTAMP;
    } else if (cast->target == CAST_INSTANT || value->kind == KIND_DATE) {
        sql_zone_place(call, value);
    }
    (void)sql_time_add(value,
                       (struct sql_interval){.us = rounded(value->time_us, cast) - value->time_us});
    return NULL;
}

static const char *to_clock(struct sql_call *call, const struct sql_cast *cast)
{
    struct sql_value *value = call->result;
    int64_t us = 0;
    if (value->kind == KIND_INTERVAL) {
        us = value->interval.us % SQL_DAY_US;
    } else if (value->kind != KIND_TEXT || !sql_clock_read(value->text, &us)) {
        /* 34200000000 is more likely 09:30 in microseconds than a time of 1971. */
        bool is_count = sql_is(value, KINDS_NUMBER) && call->site->unit != UNIT_EPOCH_MS &&
                        sql_double(value) > 0 && sql_double(value) < SQL_DAY_US;
        if (is_count) {
            return "needs a unit; write (x * INTERVAL '1' MILLISECOND)::time for milliseconds "
                   "since midnight";
        }
        if (convert(call, 'd') != NULL) {
            return CLOCK_PROBLEM;
        }
        us = sql_local_us(call, value) % SQL_DAY_US;
    }
    char text[SQL_TIME_SIZE];
    const size_t date_size = strlen("1970-01-01T");
    const struct sql_value time = {KIND_TIMESTAMP, .time_us = rounded(us, cast)};
    size_t size = sql_time_write(&time, text) - date_size;
    return sql_copy(call->context, KIND_TEXT, (leat_bytes){text + date_size, size}, value)
               ? NULL
               : CLOCK_PROBLEM;
}

static const char *to_interval(struct sql_call *call, const struct sql_cast *cast)
{
    (void)cast;
    return convert(call, 'v');
}

/* ---- All types ---- */

static const struct {
    const char *names; /* Each name is the first word of a type. */
    unsigned kinds;
    const char *(*convert)(struct sql_call *, const struct sql_cast *);
} targets[] = {
    [CAST_UNKNOWN] = {"", KINDS_ANY}, /* The parser refuses it. */
    [CAST_INTEGER] = {"int integer bigint smallint tinyint mediumint hugeint ubigint uinteger int2 "
                      "int4 int8 int32 int64",
                      KINDS_INTEGER, to_integer},
    [CAST_REAL] = {"real double float float4 float8 float64", KINDS_REAL, to_real},
    [CAST_DECIMAL] = {"decimal numeric dec", KINDS_NUMBER, to_decimal},
    [CAST_TEXT] = {"text varchar char character nchar nvarchar clob", KINDS_TEXT, to_text},
    [CAST_STRING] = {"string", KINDS_TEXT, to_text},
    [CAST_BLOB] = {"blob bytea bytes", KINDS_BYTES, to_blob},
    [CAST_UUID] = {"uuid", KINDS_TEXT, to_uuid},
    [CAST_BOOLEAN] = {"boolean bool", KINDS_BOOLEAN, to_boolean},
    [CAST_DATE] = {"date", KINDS_DATE, to_time},
    [CAST_TIMESTAMP] = {"timestamp datetime", KINDS_TIMESTAMP, to_time},
    [CAST_INSTANT] = {"timestamptz timestamp_ltz", KINDS_INSTANT, to_time},
    [CAST_CLOCK] = {"time", KINDS_TEXT, to_clock},
    [CAST_INTERVAL] = {"interval", KINDS_INTERVAL, to_interval},
    [CAST_JSON] = {"json jsonb", KINDS_JSON | KINDS_NUMBER, to_json},
};

enum cast_target sql_cast_target(const char *type)
{
    size_t size = strcspn(type, " ");
    if (strcmp(type, "timestamp with time zone") == 0 ||
        strcmp(type, "timestamp with local time zone") == 0) {
        return CAST_INSTANT;
    }
    bool has_known_end = type[size] == 0 || strcmp(type, "double precision") == 0 ||
                         strcmp(type, "character varying") == 0 ||
                         strcmp(type, "time without time zone") == 0 ||
                         strcmp(type, "timestamp without time zone") == 0;
    for (size_t i = 0; has_known_end && i < sizeof targets / sizeof *targets; i++) {
        if (leat_sql_is_one_of(type, size, targets[i].names)) {
            return (enum cast_target)i;
        }
    }
    return CAST_UNKNOWN;
}

unsigned sql_cast_kinds(const struct sql_cast *cast)
{
    return targets[cast->target].kinds;
}

bool sql_cast(struct sql_call *call, const struct sql_cast *cast)
{
    if (call->site->constants != NULL && cast->target >= CAST_DATE && cast->target <= CAST_CLOCK &&
        sql_zone_is_foreign(call, call->given)) {
        return sql_call_mismatch(call, call->given, FOREIGN_TIME_PROBLEM);
    }
    *call->result = call->given[0];
    const char *problem = targets[cast->target].convert(call, cast);
    if (problem == NULL || call->context->out_of_memory) {
        return problem == NULL;
    }
    /* For an inexact DECIMAL, NULL would say that it is no such number. */
    if (cast->tries && problem != inexact) {
        call->result->kind = KIND_NULL;
        return true;
    }
    return sql_call_mismatch(call, call->given, problem);
}
