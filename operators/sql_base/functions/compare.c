/* SPDX-License-Identifier: Apache-2.0 */
#include "compare.h"

#include "arguments.h"
#include "casts.h"
#include "record/sql_lexer.h"
#include "sql_base/values/long_decimals.h"
#include "sql_base/values/times.h"
#include "zones.h"

#include <string.h>

#define ORDER_OF(a, b) (((a) > (b)) - ((a) < (b)))

enum {
    KINDS_NUMERIC = KINDS_NUMBER | KINDS_BOOLEAN,
    KINDS_TEXTUAL = KINDS_TEXT | KINDS_JSON,
    KINDS_TEMPORAL = KINDS_TIME | KINDS_INTERVAL
};

static int order_of_bytes(leat_bytes a, leat_bytes b)
{
    int order = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);
    return order != 0 ? order : ORDER_OF(a.size, b.size);
}

/* A long double holds each INTEGER and each REAL exactly. */
static int order_of_numbers(const struct sql_value *a, const struct sql_value *b)
{
    int order = 0;
    if (long_decimal_compare(a, b, &order)) {
        return order;
    }
    long double x = a->kind == KIND_REAL ? a->real : (long double)a->integer;
    long double y = b->kind == KIND_REAL ? b->real : (long double)b->integer;
    return ORDER_OF(x, y);
}

static char first_byte(leat_bytes text)
{
    return text.size == 0 ? 0 : *(const char *)text.data;
}

/* Times have microseconds, but two texts that differ in their nanoseconds are not equal. */
static int64_t fraction_ns(leat_bytes time)
{
    const char *end = (const char *)time.data + time.size, *at = memchr(time.data, '.', time.size);
    int64_t ns = 0;
    for (int64_t unit = 100000000; at != NULL && ++at < end && *at >= '0' && *at <= '9';
         unit /= 10) {
        ns += (*at - '0') * unit;
    }
    return ns;
}

/* Compares two texts if both are times. */
static bool order_as_times(const struct sql_call *call, leat_bytes a, leat_bytes b, int *order)
{
    struct sql_value x, y;
    if (!(sql_may_be_time(a) || first_byte(a) == ' ') ||
        !(sql_may_be_time(b) || first_byte(b) == ' ') || !sql_time_read(a, &x) ||
        !sql_time_read(b, &y)) {
        return false;
    }
    if (call->site->zone != NULL) {
        sql_zone_place(call, &x);
        sql_zone_place(call, &y);
    }
    *order = ORDER_OF(x.time_us, y.time_us);
    if (*order == 0) {
        int64_t x_ns = fraction_ns(a), y_ns = fraction_ns(b);
        *order = ORDER_OF(x_ns, y_ns);
    }
    return true;
}

static bool is_time(leat_bytes text)
{
    struct sql_value time;
    return sql_may_be_time(text) && sql_time_read(text, &time);
}

/* A constant such as '2024-05' sorts before all times of that month, as it is meant to. */
static bool begins_a_time(leat_bytes text)
{
    static const char form[] = "0000-00-00T00:";
    const char *at = text.data;
    bool fits = text.size < sizeof form && text.size != strlen("0000-0") &&
                text.size != strlen("0000-00-0") && text.size != strlen("0000-00-00") &&
                text.size != strlen("0000-00-00T0");
    for (size_t i = 0; fits && i < text.size; i++) {
        fits = form[i] == '0' ? at[i] >= '0' && at[i] <= '9'
                              : at[i] == form[i] || (at[i] == ' ' && form[i] == 'T');
    }
    return fits;
}

/* A constant without digits, such as 'b', is meant as a text, unless PostgreSQL reads it. */
static bool may_mean_a_time(leat_bytes constant)
{
    const char *at = constant.data, *end = at + constant.size;
    while (at < end && (*at < '0' || *at > '9')) {
        at++;
    }
    return at < end
               ? !begins_a_time(constant)
               : leat_sql_is_one_of(constant.data, constant.size, "now today yesterday tomorrow");
}

/* Markers such as 'NA' and '0000-00-00' are meant to equal no time. */
static bool looks_like_a_date(leat_bytes text)
{
    return text.size >= strlen("1.4.2024") && first_byte(text) >= '0' && first_byte(text) <= '9' &&
           memcmp(text.data, "0000", strlen("0000")) != 0;
}

/* Fails the record if one text is a time, and the other should be one but is not. */
static bool check_text_beside_time(struct sql_call *call, const struct sql_value *a,
                                   const struct sql_value *b, unsigned options)
{
    bool first_is_time = is_time(a->text);
    if (!first_is_time && !is_time(b->text)) {
        return true;
    }
    const struct sql_value *text = first_is_time ? b : a;
    bool is_constant =
        (options & (first_is_time ? COMPARE_SECOND_CONSTANT : COMPARE_FIRST_CONSTANT)) != 0;
    if ((options & COMPARE_ORDER) != 0 ? !is_constant || may_mean_a_time(text->text)
                                       : looks_like_a_date(text->text)) {
        return sql_call_mismatch(
            call, text,
            "is not an ISO 8601 time, but is compared with one; write it like "
            "2024-05-01, read it with strptime, or write x::text to compare texts");
    }
    return true;
}

/* Compares two texts if both are times of day. */
static bool order_as_clocks(leat_bytes a, leat_bytes b, int *order)
{
    int64_t x_us, y_us;
    if (!sql_clock_read(a, &x_us) || !sql_clock_read(b, &y_us)) {
        return false;
    }
    *order = ORDER_OF(x_us, y_us);
    return true;
}

/* Compares two texts if both are intervals as a result is written, such as PT45M. */
static bool order_as_intervals(leat_bytes a, leat_bytes b, int *order)
{
    struct sql_interval x, y;
    if (!sql_interval_read_iso(a, &x) || !sql_interval_read_iso(b, &y)) {
        return false;
    }
    *order = ORDER_OF(sql_interval_length_us(x), sql_interval_length_us(y));
    return true;
}

static bool order_of_texts(struct sql_call *call, const struct sql_value *a,
                           const struct sql_value *b, unsigned options, int *order)
{
    *order = order_of_bytes(a->text, b->text);
    if (*order == 0 || (options & COMPARE_AS_TEXT) != 0 ||
        order_as_times(call, a->text, b->text, order) ||
        ((options & COMPARE_ORDER) != 0 && order_as_intervals(a->text, b->text, order))) {
        return true;
    }
    if ((options & COMPARE_AS_CLOCK) != 0) {
        return order_as_clocks(a->text, b->text, order) ||
               sql_call_mismatch(call, sql_clock_read(a->text, &(int64_t){0}) ? b : a,
                                 CLOCK_PROBLEM);
    }
    const struct sql_value *json = a->kind == KIND_JSON ? a : b, *other = json == a ? b : a;
    if (a->kind != b->kind && first_byte(json->text) == '"' &&
        json->text.size == other->text.size + 2 &&
        memcmp((const char *)json->text.data + 1, other->text.data, other->text.size) == 0) {
        return sql_call_mismatch(call, json,
                                 "would be compared with its quotes; write ->> in place of ->");
    }
    struct sql_value x = *a, y = *b;
    if ((options & COMPARE_AS_NUMBER) != 0 && sql_parse_text(call->context, &x, KINDS_NUMBER) &&
        sql_parse_text(call->context, &y, KINDS_NUMBER)) {
        *order = order_of_numbers(&x, &y);
    }
    return (options & COMPARE_ANY_TEXTS) != 0 || check_text_beside_time(call, a, b, options);
}

/* Converts a text, and then a number beside a time. */
static void convert_for(struct sql_call *call, struct sql_value *value,
                        const struct sql_value *other)
{
    if (sql_is(other, KINDS_TIME)) {
        (void)sql_argument_convert(call, 'd', value);
    } else if (other->kind == KIND_INTERVAL && value->kind == KIND_INTEGER) {
        (void)sql_argument_make_length(call, value);
    } else if (sql_is(value, KINDS_TEXTUAL)) {
        unsigned kinds = other->kind == KIND_INTERVAL ? KINDS_INTERVAL : KINDS_NUMERIC | KINDS_TIME;
        (void)sql_parse_text(call->context, value, kinds);
    }
}

/* Returns false if the kinds do not meet. */
static bool order_of_converted(const struct sql_call *call, const struct sql_value *a,
                               const struct sql_value *b, int *order)
{
    if (sql_is(a, KINDS_NUMERIC) && sql_is(b, KINDS_NUMERIC)) {
        *order = order_of_numbers(a, b);
    } else if (sql_is(a, KINDS_TIME) && sql_is(b, KINDS_TIME)) {
        struct sql_value x = *a, y = *b;
        sql_zone_meet(call, &x, &y);
        *order = ORDER_OF(x.time_us, y.time_us);
    } else if (a->kind == KIND_INTERVAL && b->kind == KIND_INTERVAL) {
        *order = ORDER_OF(sql_interval_length_us(a->interval), sql_interval_length_us(b->interval));
    } else if (a->kind == KIND_BYTES && b->kind == KIND_BYTES) {
        *order = order_of_bytes(a->text, b->text);
    } else {
        return false;
    }
    return true;
}

/* Of two kinds that do not meet, the one of the higher class is the wrong one. */
static int storage_class(const struct sql_value *value)
{
    return sql_is(value, KINDS_NUMERIC) ? 0 : value->kind == KIND_BYTES ? 2 : 1;
}

/* Returns the kind that the value demands of the other operand, as a letter of call.h. */
static char demand_of(const struct sql_value *value)
{
    static const char letters[] = {
        [KIND_INTEGER] = 'n', [KIND_REAL] = 'n',    [KIND_BOOLEAN] = 'b', [KIND_TEXT] = 't',
        [KIND_JSON] = 't',    [KIND_BYTES] = 't',   [KIND_DATE] = 'd',    [KIND_TIMESTAMP] = 'd',
        [KIND_INSTANT] = 'd', [KIND_INTERVAL] = 'v'};
    return letters[value->kind];
}

static bool report_mismatch(struct sql_call *call, const struct sql_value *a,
                            const struct sql_value *b)
{
    bool first_is_wrong = sql_is(b, KINDS_TEMPORAL) ||
                          (!sql_is(a, KINDS_TEMPORAL) && storage_class(a) > storage_class(b));
    const struct sql_value *wrong = first_is_wrong ? a : b, *other = first_is_wrong ? b : a;
    if (wrong->kind == KIND_TEXT && sql_is(other, KINDS_NUMBER)) {
        return sql_call_mismatch(
            call, wrong,
            "is not a number; to compare texts write ::text after the other operand, or to get "
            "NULL for this one write TRY_CAST(x AS DOUBLE)");
    }
    return sql_call_mismatch(call, wrong, sql_argument_problem(demand_of(other), wrong));
}

static bool is_marker(const struct sql_value *value, const struct sql_value *other)
{
    return value->kind == KIND_TEXT && !sql_is(other, KINDS_TEMPORAL);
}

/* Without time_zone, two texts of the same clocks are compared as they are. */
static bool lacks_offset(const struct sql_call *call, const struct sql_value *text,
                         const struct sql_value *other)
{
    struct sql_value time = *other;
    if (!sql_zone_is_foreign(call, text) ||
        (other->kind == KIND_TEXT && !sql_time_read(other->text, &time))) {
        return false;
    }
    return call->site->zone != NULL || sql_is(&time, KINDS_INSTANT | KINDS_NUMBER);
}

bool sql_compare(struct sql_call *call, const struct sql_value *a, const struct sql_value *b,
                 unsigned options, int *order)
{
    if (call->site->constants != NULL && (options & COMPARE_AS_TEXT) == 0 &&
        (lacks_offset(call, a, b) || lacks_offset(call, b, a))) {
        return sql_call_mismatch(call, lacks_offset(call, a, b) ? a : b, FOREIGN_TIME_PROBLEM);
    }
    if (sql_is(a, KINDS_TEXTUAL) && sql_is(b, KINDS_TEXTUAL)) {
        return order_of_texts(call, a, b, options, order);
    }
    if (order_of_converted(call, a, b, order)) {
        return true;
    }
    if ((options & COMPARE_AS_TEXT) != 0 && (sql_is(a, KINDS_NUMBER) || sql_is(b, KINDS_NUMBER))) {
        return sql_call_mismatch(call, sql_is(a, KINDS_NUMBER) ? a : b,
                                 "is compared with a text; cast both to one type");
    }
    struct sql_value x = *a, y = *b;
    if (a->kind != KIND_BYTES && b->kind != KIND_BYTES) {
        struct sql_value *text = sql_is(a, KINDS_TEXTUAL) ? &x : &y, *other = text == &x ? &y : &x;
        convert_for(call, text, other);
        convert_for(call, other, text);
        if (order_of_converted(call, &x, &y, order)) {
            return *order != 0 || sql_argument_require_digits(call, &x);
        }
    }
    bool tests_marker = (options & COMPARE_ORDER) == 0 &&
                        (((options & COMPARE_FIRST_CONSTANT) != 0 && is_marker(&x, &y)) ||
                         ((options & COMPARE_SECOND_CONSTANT) != 0 && is_marker(&y, &x)));
    *order = 1;
    return tests_marker || report_mismatch(call, &x, &y);
}
