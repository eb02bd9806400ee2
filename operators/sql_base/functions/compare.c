/* SPDX-License-Identifier: Apache-2.0 */
#include "compare.h"

#include "arguments.h"
#include "sql_base/values/times.h"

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

/* Compares two texts if both are times. One without an offset takes that of the other. */
static bool order_as_times(leat_bytes a, leat_bytes b, int *order)
{
    struct sql_value x, y;
    int x_offset_s, y_offset_s;
    if (!(sql_may_be_time(a) || first_byte(a) == ' ') ||
        !(sql_may_be_time(b) || first_byte(b) == ' ') || !sql_time_read(a, &x, &x_offset_s) ||
        !sql_time_read(b, &y, &y_offset_s)) {
        return false;
    }
    x.time_us -= x.kind == KIND_INSTANT ? 0 : y_offset_s * SQL_SECOND_US;
    y.time_us -= y.kind == KIND_INSTANT ? 0 : x_offset_s * SQL_SECOND_US;
    *order = ORDER_OF(x.time_us, y.time_us);
    if (*order == 0) {
        int64_t x_ns = fraction_ns(a), y_ns = fraction_ns(b);
        *order = ORDER_OF(x_ns, y_ns);
    }
    return true;
}

/* Warns if a constant is a time, and the text that it is ordered against is not. */
static void check_time_constant(struct sql_call *call, const struct sql_value *a,
                                const struct sql_value *b, unsigned options)
{
    bool first = (options & COMPARE_FIRST_CONSTANT) != 0;
    const struct sql_value *constant = first ? a : b;
    struct sql_value time;
    int offset_s;
    if ((first || (options & COMPARE_SECOND_CONSTANT) != 0) && sql_may_be_time(constant->text) &&
        sql_time_read(constant->text, &time, &offset_s)) {
        sql_call_warn(call, first ? b : a,
                      "is not an ISO 8601 time, and is ordered against one by its bytes; read it "
                      "with strptime or epoch_ms, or write CAST(x AS TEXT) if that is meant");
    }
}

static int order_of_texts(struct sql_call *call, const struct sql_value *a,
                          const struct sql_value *b, unsigned options)
{
    int order = order_of_bytes(a->text, b->text);
    if (order == 0 || order_as_times(a->text, b->text, &order)) {
        return order;
    }
    if ((options & COMPARE_ORDER) != 0) {
        check_time_constant(call, a, b, options);
    }
    const struct sql_value *json = a->kind == KIND_JSON ? a : b, *other = json == a ? b : a;
    if (a->kind != b->kind && first_byte(json->text) == '"' &&
        json->text.size == other->text.size + 2 &&
        memcmp((const char *)json->text.data + 1, other->text.data, other->text.size) == 0) {
        sql_call_warn(call, json, "is compared with its quotes; write ->> in place of ->");
    }
    struct sql_value x = *a, y = *b;
    if ((options & (COMPARE_ORDER | COMPARE_AS_NUMBER)) == 0 ||
        !sql_parse_text(call->context, &x, KINDS_NUMBER) ||
        !sql_parse_text(call->context, &y, KINDS_NUMBER)) {
        return order;
    }
    if ((options & COMPARE_AS_NUMBER) != 0) {
        return order_of_numbers(&x, &y);
    }
    if (ORDER_OF(order, 0) != order_of_numbers(&x, &y)) {
        sql_call_warn(call, (options & COMPARE_FIRST_CONSTANT) != 0 ? b : a,
                      "is ordered as a text and not as a number; write CAST(x AS REAL), or "
                      "CAST(x AS TEXT) if that is meant");
    }
    return order;
}

/* Converts a text, and then a number beside a time. */
static void convert_for(struct sql_call *call, struct sql_value *value,
                        const struct sql_value *other)
{
    if (sql_is(other, KINDS_TIME)) {
        (void)sql_argument_convert(call, 'd', value);
    } else if (sql_is(value, KINDS_TEXTUAL)) {
        unsigned kinds = other->kind == KIND_INTERVAL ? KINDS_INTERVAL : KINDS_NUMERIC | KINDS_TIME;
        (void)sql_parse_text(call->context, value, kinds);
    }
}

/* Returns false if the kinds do not meet. */
static bool order_of_converted(const struct sql_value *a, const struct sql_value *b, int *order)
{
    if (sql_is(a, KINDS_NUMERIC) && sql_is(b, KINDS_NUMERIC)) {
        *order = order_of_numbers(a, b);
    } else if (sql_is(a, KINDS_TIME) && sql_is(b, KINDS_TIME)) {
        *order = ORDER_OF(a->time_us, b->time_us);
    } else if (a->kind == KIND_INTERVAL && b->kind == KIND_INTERVAL) {
        *order = ORDER_OF(sql_interval_length_us(a->interval), sql_interval_length_us(b->interval));
    } else if (a->kind == KIND_BYTES && b->kind == KIND_BYTES) {
        *order = order_of_bytes(a->text, b->text);
    } else {
        return false;
    }
    return true;
}

static bool order_as_texts(struct sql_call *call, struct sql_value a, struct sql_value b,
                           int *order)
{
    if (!sql_make_text(call->context, &a) || !sql_make_text(call->context, &b)) {
        return false;
    }
    *order = order_of_bytes(a.text, b.text);
    return true;
}

/* SQLite sorts numbers before texts, and those before bytes. */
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
    return sql_call_mismatch(call, wrong, sql_argument_problem(demand_of(other), wrong));
}

/* A constant in the first days of 1970 is more likely a year, or a date without its quotes. */
static void check_small_constant(struct sql_call *call, const struct sql_value *constant,
                                 const struct sql_value *converted)
{
    if (constant->kind == KIND_INTEGER && constant->integer > 0 && constant->integer < 1000000000 &&
        sql_is(converted, KINDS_TIME)) {
        sql_call_warn(call, constant,
                      "is compared with a time, as milliseconds since 1970; write a date in "
                      "quotes, as in '2024-05-01', or year(x)");
    }
}

static bool is_marker(const struct sql_value *value, const struct sql_value *other)
{
    return value->kind == KIND_TEXT && !sql_is(other, KINDS_TEMPORAL);
}

bool sql_compare(struct sql_call *call, const struct sql_value *a, const struct sql_value *b,
                 unsigned options, int *order)
{
    if ((options & COMPARE_AS_TEXT) != 0 && a->kind != KIND_BYTES && b->kind != KIND_BYTES) {
        return order_as_texts(call, *a, *b, order);
    }
    if (sql_is(a, KINDS_TEXTUAL) && sql_is(b, KINDS_TEXTUAL)) {
        *order = order_of_texts(call, a, b, options);
        return true;
    }
    if (order_of_converted(a, b, order)) {
        return true;
    }
    struct sql_value x = *a, y = *b;
    if (a->kind != KIND_BYTES && b->kind != KIND_BYTES) {
        struct sql_value *text = sql_is(a, KINDS_TEXTUAL) ? &x : &y, *other = text == &x ? &y : &x;
        convert_for(call, text, other);
        convert_for(call, other, text);
        if (order_of_converted(&x, &y, order)) {
            if (*order == 0) {
                sql_argument_check_digits(call, &x);
            }
            if ((options & (COMPARE_FIRST_CONSTANT | COMPARE_SECOND_CONSTANT)) != 0) {
                bool first = (options & COMPARE_SECOND_CONSTANT) == 0;
                check_small_constant(call, first ? a : b, first ? &x : &y);
            }
            return true;
        }
    }
    bool tests_marker = (options & COMPARE_ORDER) == 0 &&
                        (((options & COMPARE_FIRST_CONSTANT) != 0 && is_marker(&x, &y)) ||
                         ((options & COMPARE_SECOND_CONSTANT) != 0 && is_marker(&y, &x)));
    if (!tests_marker && !report_mismatch(call, &x, &y)) {
        return false;
    }
    *order = storage_class(a) - storage_class(b);
    return *order != 0 || order_as_texts(call, *a, *b, order);
}
