/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SQLite's date functions, which give texts and numbers. Leat computes their usual forms, and
 * leaves Julian days and the rarer modifiers to SQLite. They also take times that SQLite cannot
 * read: epoch ms, and offsets such as +0200. In each function, `first` is the index of the time,
 * and the modifiers follow it.
 */
#include "arguments.h"
#include "record/sql_lexer.h"
#include "record/time/time_text.h"
#include "results.h"
#include "time_pattern.h"
#include "zones.h"

#include <string.h>

#define JULIAN_DAY_OF_YEAR_0 1721059.5
#define JULIAN_DAY_OF_YEAR_10000 5373484.5
#define JULIAN_MS_OF_1970 INT64_C(210866760000000)
#define FIRST_USUAL_US (calendar_day(1000, 1, 1) * SQL_DAY_US)

static bool read_number(struct sql_call *call, struct sql_value *value)
{
    value->kind = value->kind == KIND_JSON ? KIND_TEXT : value->kind;
    return sql_is(value, KINDS_NUMBER | KINDS_BOOLEAN) ||
           (value->kind == KIND_TEXT && sql_parse_text(call->context, value, KINDS_NUMBER));
}

/* Converts a value to a time by Leat's rules, or leaves it alone. */
static bool read_time(struct sql_call *call, struct sql_value *value, bool has_julian_days)
{
    if (sql_is(value, KINDS_TIME) || (value->kind == KIND_TEXT && call->site->zone == NULL &&
                                      sql_time_read(value->text, value))) {
        return true;
    }
    bool is_julian_day = has_julian_days && sql_is(value, KINDS_NUMBER) && sql_double(value) >= 0 &&
                         sql_double(value) < JULIAN_DAY_OF_YEAR_10000;
    return !is_julian_day && sql_argument_convert(call, 'd', value);
}

/* SQLite before 3.46 rounds 23:59:59.9999 up, even to the next day. Later ones stop at 59.999. */
static void keep_second(struct sql_call *call, int first)
{
    if (first >= call->count) {
        return;
    }
    struct sql_value time = call->arguments[first];
    if (!sql_is(&time, KINDS_NUMBER) && read_time(call, &time, true)) {
        int64_t last_us = calendar_divide(time.time_us, SQL_SECOND_US) * SQL_SECOND_US + 999000;
        if (time.time_us > last_us) {
            call->arguments[first] = (struct sql_value){time.kind, .time_us = last_us};
        }
    }
}

/* SQLite rounds microseconds in ways of its own, and its early centuries differ by version. */
static bool read_unmodified_time(struct sql_call *call, int first, int64_t *time_us)
{
    if (call->count == first) {
        __int128 now_us = sql_now_us(call->context);
        *time_us = (int64_t)now_us;
        return sql_time_in_range(now_us);
    }
    struct sql_value time = call->arguments[first];
    if (!read_time(call, &time, true)) {
        return false;
    }
    *time_us = time.time_us;
    return time.time_us % 1000 == 0 && time.time_us >= FIRST_USUAL_US;
}

static bool has_unit_modifier(const struct sql_call *call, int first)
{
    const struct sql_value *modifier = &call->arguments[first + 1];
    return first + 1 < call->count && modifier->kind == KIND_TEXT &&
           leat_sql_is_one_of(modifier->text.data, modifier->text.size, "unixepoch auto julianday");
}

static inline bool is_modifier(const struct sql_value *value, const char *modifier)
{
    return value->kind == KIND_TEXT && value->text.size == strlen(modifier) &&
           memcmp(value->text.data, modifier, value->text.size) == 0;
}

/* Applies a modifier such as '+90 minutes'. Returns false if it has another form. */
static bool apply_shift(leat_bytes modifier, int64_t *time_us)
{
    static const struct {
        const char *names;
        int64_t us;
    } units[] = {{"day days", SQL_DAY_US},
                 {"hour hours", SQL_HOUR_US},
                 {"minute minutes", SQL_MINUTE_US},
                 {"second seconds", SQL_SECOND_US}};
    struct time_text rest = {modifier.data, (const char *)modifier.data + modifier.size};
    bool negative = !text_take(&rest, '+') && text_take(&rest, '-');
    int count = 0;
    if (!text_take_digits(&rest, 1, 6, &count) || !text_take(&rest, ' ')) {
        return false;
    }
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (leat_sql_is_one_of(rest.at, (size_t)(rest.end - rest.at), units[i].names)) {
            *time_us += (negative ? -count : count) * units[i].us;
            return *time_us >= FIRST_USUAL_US && sql_time_in_range(*time_us);
        }
    }
    return false;
}

static bool apply_modifier(const struct sql_value *modifier, int64_t *time_us)
{
    bool to_month = is_modifier(modifier, "start of month");
    if (!to_month && !is_modifier(modifier, "start of day")) {
        return modifier->kind == KIND_TEXT && apply_shift(modifier->text, time_us);
    }
    struct sql_date date = sql_date_of(*time_us);
    *time_us = (date.epoch_day - (to_month ? date.day - 1 : 0)) * SQL_DAY_US;
    return true;
}

static inline bool read_usual_time(struct sql_call *call, int first, int64_t *time_us)
{
    const struct sql_value *time = &call->arguments[first];
    int next = first + 1;
    if (next < call->count && is_modifier(&call->arguments[next], "unixepoch")) {
        if (time->kind != KIND_INTEGER || time->integer < 0 ||
            time->integer >= calendar_day(10000, 1, 1) * CALENDAR_DAY_S) {
            return false;
        }
        *time_us = time->integer * SQL_SECOND_US;
        next++;
    } else if (has_unit_modifier(call, first) || !read_unmodified_time(call, first, time_us)) {
        return false;
    }
    while (next < call->count && apply_modifier(&call->arguments[next], time_us)) {
        next++;
    }
    return next >= call->count;
}

/* Hours, minutes and seconds pass as they do. Any other modifier moves the zone's clocks. */
static bool modify_in_zone(struct sql_call *call, struct sql_value modifier, struct sql_value *time)
{
    if (modifier.kind == KIND_TEXT &&
        memmem(modifier.text.data, modifier.text.size, "day", 3) == NULL &&
        apply_shift(modifier.text, &time->time_us)) {
        return true;
    }
    struct sql_value local = {KIND_TIMESTAMP, .time_us = sql_local_us(call, time)};
    if (!apply_modifier(&modifier, &local.time_us)) {
        struct sql_call pair = *call;
        pair.count = 2;
        if (!sql_call_sqlite(&pair, "strftime('%Y-%m-%dT%H:%M:%f', ?1, ?2)",
                             (struct sql_value[]){local, modifier})) {
            return false;
        }
        if (call->result->kind != KIND_TEXT || !sql_time_read(call->result->text, &local) ||
            is_modifier(&modifier, "subsec") || is_modifier(&modifier, "subsecond")) {
            return sql_call_mismatch(call, &modifier,
                                     "is not a modifier that works with time_zone; write one like "
                                     "'+1 day' or 'start of month'");
        }
    }
    if (time->kind == KIND_INSTANT) {
        sql_zone_place(call, &local);
    }
    *time = local;
    return true;
}

/* Reads the time of a site with a zone, and applies its modifiers. */
static bool read_in_zone(struct sql_call *call, int first, struct sql_value *time)
{
    int next = first + 1;
    *time = first < call->count ? call->arguments[first] : sql_text("now", strlen("now"));
    if (time->kind == KIND_TEXT && leat_sql_is_one_of(time->text.data, time->text.size, "now")) {
        *time = sql_integer((int64_t)(sql_now_us(call->context) / 1000));
    } else if (next < call->count && is_modifier(&call->arguments[next], "unixepoch") &&
               read_number(call, time)) {
        *time = sql_real(sql_double(time) * 1000);
        next++;
    }
    bool is_read =
        next > first + 1 || first >= call->count || call->arguments[first].kind != time->kind
            ? sql_time_of_ms(time, time)
            : sql_argument_convert(call, 'd', time);
    if (!is_read) {
        return sql_call_mismatch(call, time, sql_argument_problem('d', time));
    }
    while (is_read && next < call->count) {
        is_read = modify_in_zone(call, call->arguments[next++], time);
    }
    return is_read;
}

/* Returns NULL, or what is doubtful in a time that SQLite has computed the result of. */
static const char *find_problem(struct sql_call *call, int first)
{
    struct sql_value time = call->arguments[first];
    bool is_null = call->result->kind == KIND_NULL;
    if (time.kind == KIND_TEXT && sql_may_be_time(time.text) && !is_null) {
        return sql_time_read((leat_bytes){time.text.data, strlen("YYYY-MM-DD")}, &time)
                   ? NULL
                   : "is a day that does not exist; test it with TRY_CAST";
    }
    if (sql_is(&time, KINDS_TIME)) {
        return is_null
                   ? "has no result with these modifiers; write them like '+1 day' or 'start of "
                     "month', and use AT TIME ZONE for a zone"
                   : NULL;
    }
    if (!read_number(call, &time)) {
        return is_null ? "is not a time, or a modifier is unknown; read it "
                         "with strptime, or test it with TRY_CAST"
                       : NULL;
    }
    if (has_unit_modifier(call, first)) {
        return is_null ? "has no result with these modifiers; epoch ms need no 'unixepoch'" : NULL;
    }
    if (is_null) {
        return "does not look like epoch ms; write to_timestamp(x) for "
               "seconds, or read it with strptime";
    }
    return sql_double(&time) < JULIAN_DAY_OF_YEAR_0
               ? "would be read as a Julian day; write epoch_ms(x) for milliseconds"
               : NULL;
}

static bool compute_in_sqlite(struct sql_call *call, int first)
{
    if (call->count == first) {
        return true; /* The record's timestamp is out of range. */
    }
    struct sql_value *time = &call->arguments[first];
    bool may_convert = !has_unit_modifier(call, first);
    if (may_convert && sql_is(time, KINDS_NUMBER)) {
        (void)read_time(call, time, true);
    }
    if (!sql_call_sqlite(call, NULL, call->arguments) ||
        (call->result->kind == KIND_NULL && may_convert && read_time(call, time, true) &&
         !sql_call_sqlite(call, NULL, call->arguments))) {
        return false;
    }
    const char *problem = find_problem(call, first);
    return problem == NULL || sql_call_mismatch(call, &call->given[first], problem);
}

/* Gives a part of the text YYYY-MM-DD HH:MM:SS. */
static inline bool write_part(struct sql_call *call, enum value_kind kind, size_t start,
                              size_t size)
{
    struct sql_value time = {kind};
    if (call->site->zone != NULL) {
        struct sql_value read;
        if (!read_in_zone(call, 0, &read) ||
            !sql_return_time(call, kind, sql_local_us(call, &read))) {
            return false;
        }
        time = *call->result;
    } else if (!read_usual_time(call, 0, &time.time_us)) {
        keep_second(call, 0);
        return compute_in_sqlite(call, 0);
    }
    char *text = sql_allocate(call->context, SQL_TIME_SIZE);
    if (text == NULL) {
        return false;
    }
    (void)sql_time_write(&time, text);
    text[strlen("YYYY-MM-DD")] = ' ';
    return sql_return(call, sql_text(text + start, size));
}

static bool call_date(struct sql_call *call)
{
    return write_part(call, KIND_DATE, 0, strlen("YYYY-MM-DD"));
}

static bool call_time(struct sql_call *call)
{
    return write_part(call, KIND_TIMESTAMP, strlen("YYYY-MM-DD "), strlen("HH:MM:SS"));
}

static bool call_datetime(struct sql_call *call)
{
    return write_part(call, KIND_TIMESTAMP, 0, strlen("YYYY-MM-DD HH:MM:SS"));
}

/* Replaces the arguments by the instant that they give in the site's zone, if it has one. */
static bool resolve_instant(struct sql_call *call)
{
    struct sql_value time;
    if (call->count > 0 && sql_zone_is_foreign(call, call->arguments)) {
        return sql_call_mismatch(call, call->arguments, FOREIGN_TIME_PROBLEM);
    }
    if (call->site->zone == NULL || call->count == 0) {
        return true;
    }
    if (!read_in_zone(call, 0, &time)) {
        return false;
    }
    sql_zone_place(call, &time);
    call->arguments[0] = time;
    call->count = 1;
    return true;
}

static bool call_unixepoch(struct sql_call *call)
{
    if (!resolve_instant(call)) {
        return false;
    }
    if (call->site->zone != NULL && call->count == 1) {
        return sql_return(call,
                          sql_integer(calendar_divide(call->arguments->time_us, SQL_SECOND_US)));
    }
    int64_t time_us = 0;
    if (read_usual_time(call, 0, &time_us)) {
        return sql_return(call, sql_integer(calendar_divide(time_us, SQL_SECOND_US)));
    }
    keep_second(call, 0);
    return compute_in_sqlite(call, 0);
}

static bool call_julianday(struct sql_call *call)
{
    int64_t time_us = 0;
    if (!resolve_instant(call)) {
        return false;
    }
    if (call->site->zone != NULL && call->count == 1) {
        time_us = call->arguments->time_us;
    } else if (!read_usual_time(call, 0, &time_us) ||
               (call->count > 0 && time_us % SQL_SECOND_US != 0)) {
        return compute_in_sqlite(call, 0);
    }
    int64_t julian_ms = JULIAN_MS_OF_1970 + time_us / 1000;
    return sql_return(call, sql_real((double)julian_ms / 86400000.0));
}

static bool has_percent(const struct sql_value *value)
{
    return value->kind == KIND_TEXT && memchr(value->text.data, '%', value->text.size) != NULL;
}

static bool strftime_of_duckdb(struct sql_call *call)
{
    struct sql_value time = call->arguments[0];
    const struct sql_time_pattern *pattern =
        sql_time_pattern_get(call, call->arguments[1].text, NOTATION_DUCKDB);
    if (pattern == NULL || pattern->problem[0] != 0) {
        return pattern != NULL && sql_call_mismatch(call, &call->given[1], pattern->problem);
    }
    if (sql_zone_is_foreign(call, &time)) {
        return sql_call_mismatch(call, &time, FOREIGN_TIME_PROBLEM);
    }
    return read_time(call, &time, false)
               ? sql_time_pattern_write(call, pattern->translation.data, time.time_us,
                                        sql_local_us(call, &time) - time.time_us)
               : sql_call_mismatch(call, &time,
                                   "is not a time; read a text with "
                                   "strptime, and seconds with to_timestamp");
}

/* SQLite has given NULL. It may lack a letter of the pattern, so it is only asked for the time. */
static bool retry_strftime(struct sql_call *call, const struct sql_time_pattern *pattern)
{
    static const char iso[] = "%Y-%m-%dT%H:%M:%f";
    call->arguments[0] = sql_text(iso, sizeof iso - 1);
    if (!compute_in_sqlite(call, 1)) {
        return false;
    }
    struct sql_value time = *call->result;
    *call->result = (struct sql_value){KIND_NULL};
    return !read_time(call, &time, false) ||
           sql_time_pattern_write(call, pattern->translation.data, time.time_us, 0);
}

static bool call_strftime(struct sql_call *call)
{
    struct sql_value *arguments = call->arguments;
    if (call->count == 2 && has_percent(&arguments[1]) && !has_percent(&arguments[0])) {
        return strftime_of_duckdb(call);
    }
    if (arguments[0].kind != KIND_TEXT && !sql_make_text(call->context, &arguments[0])) {
        return false;
    }
    const struct sql_time_pattern *pattern =
        sql_time_pattern_get(call, arguments[0].text, NOTATION_SQLITE);
    if (pattern != NULL && call->site->zone != NULL) {
        struct sql_value time;
        return (pattern->problem[0] == 0 ||
                sql_call_mismatch(call, call->given, pattern->problem)) &&
               read_in_zone(call, 1, &time) &&
               sql_time_pattern_write(call, pattern->translation.data, time.time_us,
                                      sql_local_us(call, &time) - time.time_us);
    }
    int64_t time_us = 0;
    if (pattern != NULL && pattern->problem[0] == 0 && read_usual_time(call, 1, &time_us)) {
        return sql_time_pattern_write(call, pattern->translation.data, time_us, 0);
    }
    keep_second(call, 1);
    if (pattern == NULL || !sql_call_sqlite(call, NULL, arguments)) {
        return false;
    }
    if (call->result->kind != KIND_NULL && has_percent(&arguments[0])) {
        const char *problem = call->count > 1 ? find_problem(call, 1) : NULL;
        return problem == NULL || sql_call_mismatch(call, &call->given[1], problem);
    }
    if (call->result->kind == KIND_NULL && call->count == 2 && arguments[1].kind == KIND_TEXT &&
        read_time(call, &arguments[0], false)) {
        return strftime_of_duckdb(call); /* That function's error names the right argument. */
    }
    return pattern->problem[0] == 0 ? retry_strftime(call, pattern)
                                    : sql_call_mismatch(call, call->given, pattern->problem);
}

enum { OF_TIME = FUNCTION_SQLITE_DATE, OF_NOW = FUNCTION_READS_RECORD };

const struct sql_function sql_sqlite_date_functions[] = {
    {"date", "*x", KINDS_TEXT, OF_TIME, call_date, "date(time, modifier, ...)",
     "Gives the date as a text.", "date('2024-05-17', 'start of month')", "\"2024-05-01\""},
    {"time", "*x", KINDS_TEXT, OF_TIME, call_time, "time(time, modifier, ...)",
     "Gives the time of day as a text.", "time(1714550400000)", "\"08:00:00\""},
    {"datetime", "*x", KINDS_TEXT, OF_TIME, call_datetime, "datetime(time, modifier, ...)",
     "Gives both.", "datetime(1714550400, 'unixepoch')", "\"2024-05-01 08:00:00\""},
    {"unixepoch", "*x", KINDS_NUMBER, OF_TIME, call_unixepoch, "unixepoch(time, modifier, ...)",
     "Gives whole epoch seconds.", "unixepoch('2024-05-01T10:00:00+0200')", "1714550400"},
    {"julianday", "*x", KINDS_REAL, OF_TIME, call_julianday, "julianday(time, modifier, ...)",
     "Gives the Julian day.", "julianday('2024-05-01')", "2460431.5"},
    {"strftime", "x*x", KINDS_TEXT, OF_TIME, call_strftime,
     "strftime(pattern, time, modifier, ...)",
     "Writes a time; `%f` is the seconds with three places. As `strftime(time, pattern)` it is "
     "DuckDB's, where `%f` is the microseconds.",
     "strftime('%H:%M', '2024-05-01T08:15:30Z')", "\"08:15\""},
    {"current_date", "", KINDS_TEXT, OF_NOW, call_date, "current_date",
     "Gives `date` of the record's timestamp.", "current_date = date(now())", "true"},
    {"current_time", "", KINDS_TEXT, OF_NOW, call_time, "current_time",
     "Gives `time` of the record's timestamp.", "current_time = time(now())", "true"},
    {"current_timestamp", "", KINDS_TEXT, OF_NOW, call_datetime, "current_timestamp",
     "Gives `datetime` of the record's timestamp.", "current_timestamp = datetime(now())", "true"},
    {"timediff", "xx", KINDS_TEXT, OF_TIME},
    {0},
};
