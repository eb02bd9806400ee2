/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that write and read times. Their arguments are a value, a pattern and a zone. */
#include "arguments.h"
#include "number_pattern.h"
#include "record/time/time_date.h"
#include "results.h"
#include "time_pattern.h"
#include "zones.h"

#include <string.h>

/* Each function here is its own `check`, in which the arguments that are not constant are NULL. */
struct format {
    const char *translation;
    const leat_zone *zone; /* It is NULL without that argument. */
    bool has_arguments;    /* No argument is NULL. */
};

static bool prepare(struct sql_call *call, enum time_notation notation, bool reads,
                    struct format *format)
{
    const struct sql_value *arguments = call->arguments;
    *format = (struct format){0};
    if (call->count > 2 && arguments[2].kind == KIND_TEXT &&
        (format->zone = sql_zone_get(call, arguments[2].text)) == NULL) {
        return false;
    }
    if (arguments[1].kind != KIND_TEXT) {
        return true;
    }
    const struct sql_time_pattern *pattern =
        sql_time_pattern_get(call, arguments[1].text, notation);
    if (pattern == NULL || pattern->problem[0] != 0) {
        return pattern != NULL && sql_call_mismatch(call, &arguments[1], pattern->problem);
    }
    format->translation = pattern->translation.data;
    format->has_arguments = sql_is(arguments, reads ? KINDS_TEXT : KINDS_TIME | KINDS_INTERVAL) &&
                            (call->count < 3 || format->zone != NULL);
    return !reads || pattern->unreadable == NULL ||
           sql_call_fail(call,
                         "no time can be read by the pattern, which is \"%.100s\" for strptime: %s",
                         format->translation, pattern->unreadable);
}

static bool write_time(struct sql_call *call, enum time_notation notation)
{
    struct format format;
    bool prepared = prepare(call, notation, false, &format);
    if (!prepared || !format.has_arguments) {
        return prepared;
    }
    if (call->arguments[0].kind == KIND_INTERVAL) {
        return sql_time_pattern_write_interval(call, format.translation,
                                               call->arguments[0].interval);
    }
    struct sql_value time = call->arguments[0];
    if (format.zone != NULL) {
        sql_zone_place(call, &time);
    }
    return sql_time_pattern_write(call, format.translation, time.time_us,
                                  format.zone == NULL
                                      ? sql_local_us(call, &time) - time.time_us
                                      : sql_zone_offset_us(format.zone, time.time_us));
}

static bool call_date_format(struct sql_call *call)
{
    return write_time(call, NOTATION_JAVA);
}

static bool call_to_char(struct sql_call *call)
{
    struct sql_value *x = call->arguments;
    if (sql_is_number_pattern(x[1].text)) {
        return sql_argument_convert(call, 'n', x)
                   ? sql_number_pattern_write(call, x[1].text, x)
                   : sql_call_mismatch(call, x, sql_argument_problem('n', x));
    }
    return sql_argument_require_time_or_interval(call, call->arguments) &&
           write_time(call, NOTATION_POSTGRESQL);
}

static bool check_to_char(struct sql_call *call)
{
    const struct sql_value *pattern = &call->arguments[1];
    return (pattern->kind == KIND_TEXT && sql_is_number_pattern(pattern->text)) ||
           prepare(call, NOTATION_POSTGRESQL, false, &(struct format){0});
}

static bool call_dayname(struct sql_call *call)
{
    return sql_time_pattern_write(call, "%A", sql_local_us(call, call->arguments), 0);
}

static bool call_monthname(struct sql_call *call)
{
    return sql_time_pattern_write(call, "%B", sql_local_us(call, call->arguments), 0);
}

enum reading { READ_TIME, READ_TIME_OR_NULL, READ_DATE };

/* A time is an instant if the text or the call has a zone, and else a local timestamp. A date is
 * the one that the text shows, whatever its zone. */
static bool make_time(struct date date, const leat_zone *zone, enum reading reading,
                      struct sql_value *time)
{
    bool has_zone =
        zone != NULL || date.has_offset || date.abbreviation.size > 0 || date.kind == DATE_EPOCH;
    int64_t ms = 0;
    if (!has_zone || reading == READ_DATE) {
        date.has_offset = true;
        date.offset_s = 0;
    }
    if (leat_date_instant(&date, zone, &ms) != LEAT_TIME_DATE ||
        !sql_time_in_range((__int128)ms * 1000)) {
        return false;
    }
    *time = (struct sql_value){has_zone ? KIND_INSTANT : KIND_TIMESTAMP,
                               .time_us = ms * 1000 + date.us % 1000};
    if (reading == READ_DATE) {
        time->kind = KIND_DATE;
        time->time_us = calendar_divide(time->time_us, SQL_DAY_US) * SQL_DAY_US;
    }
    return true;
}

static bool read_time(struct sql_call *call, enum time_notation notation, enum reading reading)
{
    struct format format;
    bool prepared = prepare(call, notation, true, &format);
    if (!prepared || !format.has_arguments) {
        return prepared;
    }
    const char *start = call->arguments[0].text.data;
    struct time_text text = {start, start + call->arguments[0].text.size};
    (void)leat_text_take_blanks(&text);
    while (text.end > text.at && text.end[-1] == ' ') {
        text.end--;
    }
    struct date date;
    bool is_time = leat_date_read_format(text, format.translation, &date) &&
                   make_time(date, format.zone != NULL ? format.zone : call->site->zone, reading,
                             call->result);
    if (is_time && reading != READ_DATE && call->site->constants != NULL &&
        !call->site->takes_local && format.zone == NULL && !date.has_offset &&
        date.kind != DATE_EPOCH && call->context->row->record != NULL) {
        return sql_call_mismatch(call, call->arguments, FOREIGN_TIME_PROBLEM);
    }
    return is_time || reading == READ_TIME_OR_NULL ||
           sql_call_mismatch(
               call, call->arguments,
               "is not a time of that pattern; try_strptime gives NULL for such a text");
}

static bool call_strptime(struct sql_call *call)
{
    return read_time(call, NOTATION_DUCKDB, READ_TIME);
}

static bool call_try_strptime(struct sql_call *call)
{
    return read_time(call, NOTATION_DUCKDB, READ_TIME_OR_NULL);
}

static bool call_parse_timestamp(struct sql_call *call)
{
    return read_time(call, NOTATION_JAVA, READ_TIME);
}

static bool call_stringtotimestamp(struct sql_call *call)
{
    return call_parse_timestamp(call) &&
           (call->result->kind == KIND_NULL ||
            sql_return(call, sql_integer(calendar_divide(call->result->time_us, 1000))));
}

/* PostgreSQL and Flink both have to_timestamp and to_date. A pattern that Java can read a time by
 * is Flink's, and in PostgreSQL it would be an error or name the same parts. */
static bool read_by_either(struct sql_call *call, enum reading reading)
{
    if (call->arguments[1].kind != KIND_TEXT) {
        return true;
    }
    leat_bytes text = call->arguments[1].text;
    const struct sql_time_pattern *java = sql_time_pattern_get(call, text, NOTATION_JAVA);
    if (java == NULL) {
        return false;
    }
    if (java->problem[0] == 0 && java->unreadable == NULL &&
        memmem(text.data, text.size, "H24", 3) == NULL) {
        return read_time(call, NOTATION_JAVA, reading);
    }
    return read_time(call, NOTATION_POSTGRESQL, reading) &&
           (call->result->kind != KIND_TIMESTAMP ||
            sql_return_time(call, KIND_INSTANT, call->result->time_us));
}

static bool call_to_timestamp(struct sql_call *call)
{
    return read_by_either(call, READ_TIME);
}

static bool call_to_date(struct sql_call *call)
{
    return read_by_either(call, READ_DATE);
}

/* Calls `compute` with this first argument, and with Flink's pattern unless the call has one. */
static bool with_usual_pattern(struct sql_call *call, struct sql_value first,
                               bool (*compute)(struct sql_call *))
{
    static const char usual[] = "yyyy-MM-dd HH:mm:ss";
    struct sql_value arguments[] = {first, call->count > 1 ? call->arguments[1]
                                                           : sql_text(usual, strlen(usual))};
    struct sql_call inner = *call;
    inner.given = inner.arguments = arguments;
    inner.count = 2;
    return compute(&inner);
}

/* The function of ksqlDB takes milliseconds. From 1978 on, those are too large as seconds. */
static bool call_from_unixtime(struct sql_call *call)
{
    struct sql_value time = {KIND_NULL};
    if (sql_is(call->arguments, KINDS_NUMBER | KINDS_BOOLEAN)) {
        const double limit = 1e12, seconds = sql_double(call->arguments);
        if (!(seconds > -limit && seconds < limit) ||
            !sql_time_in_range((__int128)seconds * SQL_SECOND_US)) {
            return sql_call_mismatch(
                call, call->arguments,
                "is too large for seconds; write to_timestamp_ltz(x, 3) for milliseconds");
        }
        time = (struct sql_value){KIND_INSTANT, .time_us = (int64_t)seconds * SQL_SECOND_US};
    }
    return with_usual_pattern(call, time, call_date_format);
}

/* The function of Flink takes a text. That of ksqlDB takes a time, and gives milliseconds. */
static bool call_unix_timestamp(struct sql_call *call)
{
    if (call->arguments[0].kind != KIND_TEXT && call->arguments[0].kind != KIND_NULL) {
        return sql_call_mismatch(call, call->arguments,
                                 "is not a text; write epoch(time) for seconds, or epoch_ms(time)");
    }
    bool is_iso = call->count == 1 && call->arguments[0].kind == KIND_TEXT &&
                  sql_time_read(call->arguments[0].text, call->result);
    if (is_iso && sql_zone_is_foreign(call, call->arguments)) {
        return sql_call_mismatch(call, call->arguments, FOREIGN_TIME_PROBLEM);
    }
    sql_zone_place(call, call->result);
    return (is_iso || with_usual_pattern(call, call->arguments[0], call_parse_timestamp)) &&
           (call->result->kind == KIND_NULL ||
            sql_return(call, sql_integer(calendar_divide(call->result->time_us, SQL_SECOND_US))));
}

const struct sql_function sql_time_format_functions[] = {
    {"date_format format_timestamp format_date timestamptostring", "dt?t", KINDS_TEXT, 0,
     call_date_format, "date_format(time, pattern[, zone])", "Writes a time by a pattern of Java.",
     "date_format(1714550400000, 'dd.MM.yyyy HH:mm', 'Europe/Berlin')", "\"01.05.2024 10:00\"",
     call_date_format},
    {"to_char", "xt", KINDS_TEXT, FUNCTION_TAKES_INTERVAL, call_to_char, "to_char(time, pattern)",
     "Writes a time or an interval by a pattern of PostgreSQL, or a number by one such as "
     "`FM9,990.00`.",
     "to_char('2024-05-01 15:30', 'Dy HH24:MI')", "\"Wed 15:30\"", check_to_char},
    {"dayname", "d", KINDS_TEXT, 0, call_dayname, "dayname(time)",
     "Gives the English name of the weekday.", "dayname('2024-05-01')", "\"Wednesday\""},
    {"monthname", "d", KINDS_TEXT, 0, call_monthname, "monthname(time)",
     "Gives the English name of the month.", "monthname('2024-05-01')", "\"May\""},
    {"strptime", "tt", KINDS_TIMESTAMP | KINDS_INSTANT, 0, call_strptime, "strptime(text, pattern)",
     "Reads a time by a pattern of DuckDB. With an offset it is an instant.",
     "strptime('01/May/2024:10:00 +0200', '%d/%b/%Y:%H:%M %z')", "\"2024-05-01T08:00:00Z\"",
     call_strptime},
    {"try_strptime", "tt", KINDS_TIMESTAMP | KINDS_INSTANT, 0, call_try_strptime,
     "try_strptime(text, pattern)", "Does the same, but gives NULL for a text that does not fit.",
     "try_strptime('soon', '%Y-%m-%d')", "null", call_try_strptime},
    {"parse_timestamp", "tt?t", KINDS_TIMESTAMP | KINDS_INSTANT, 0, call_parse_timestamp,
     "parse_timestamp(text, pattern[, zone])",
     "Reads a time by a pattern of Java. With an offset or a zone it is an instant.",
     "parse_timestamp('01.05.2024', 'dd.MM.yyyy')", "\"2024-05-01T00:00:00\"",
     call_parse_timestamp},
    {"stringtotimestamp", "tt?t", KINDS_INTEGER, 0, call_stringtotimestamp,
     "stringtotimestamp(text, pattern[, zone])", "Does the same, but gives epoch ms.",
     "stringtotimestamp('01.05.2024', 'dd.MM.yyyy')", "1714521600000", call_stringtotimestamp},
    {"to_timestamp", "tt", KINDS_TIMESTAMP | KINDS_INSTANT, 0, call_to_timestamp,
     "to_timestamp(text, pattern)",
     "Reads an instant by a pattern of PostgreSQL. With one of Java it is `parse_timestamp`.",
     "to_timestamp('01.05.2024 15', 'DD.MM.YYYY HH24')", "\"2024-05-01T15:00:00Z\"",
     call_to_timestamp},
    {"to_date parse_date", "tt", KINDS_DATE, 0, call_to_date, "to_date(text, pattern)",
     "Reads a date by a pattern of PostgreSQL or Java.", "to_date('05/01/2024', 'MM/DD/YYYY')",
     "\"2024-05-01\"", call_to_date},
    {"from_unixtime", "n?t", KINDS_TEXT, 0, call_from_unixtime, "from_unixtime(seconds[, pattern])",
     "Writes whole epoch seconds by a pattern of Java.", "from_unixtime(1714550400)",
     "\"2024-05-01 08:00:00\"", call_from_unixtime},
    {"unix_timestamp", "x?t", KINDS_INTEGER, 0, call_unix_timestamp,
     "unix_timestamp(text[, pattern])", "Reads such a text, and gives epoch seconds.",
     "unix_timestamp('2024-05-01 08:00:00')", "1714550400", call_unix_timestamp},
    {0},
};
