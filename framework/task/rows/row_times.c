/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_times.h"

#include "record/time/time_calendar.h"
#include "record/time/time_date.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>

#define DAY_US (INT64_C(86400) * 1000000)

enum { TEXT_LIMIT = 512 };              /* Any date fits, even if all of it is escaped. */
enum { DATE_DIGITS_LIMIT = 100000000 }; /* 20240501 and a count of days are less. */

/* As milliseconds, these are the years 1978 and 2286. A number between them is past the year 9999
   as seconds, and in early 1970 in the finer units. */
static const int64_t milliseconds_from = INT64_C(253402300800);
static const int64_t milliseconds_to = INT64_C(10000000000000);

struct time_path {
    struct row_field column;
    const char *steps; /* These lead from the column to the time, each after a dot. */
    const struct config_column *given;
    bool is_time_column;
};

struct row_times {
    const struct config_source *source;
    char error[400];
    struct time_path paths[];
};

/* A name may have dots, so a path begins with the longest column that fits. */
static size_t size_of_column(const struct config_columns *columns, const char *path)
{
    size_t longest = strcspn(path, ".");
    for (size_t i = 0; i < columns->count; i++) {
        size_t size = strlen(columns->items[i].name);
        if (size > longest && strncmp(path, columns->items[i].name, size) == 0 &&
            strchr(".", path[size]) != NULL) {
            longest = size;
        }
    }
    return longest;
}

struct row_times *row_times_create(const struct config_source *source)
{
    const struct config_columns *given = &source->row.times;
    struct row_times *times = memory_allocate(sizeof *times + given->count * sizeof *times->paths);
    times->source = source;
    for (size_t i = 0; i < given->count; i++) {
        const char *path = given->items[i].name;
        size_t size = size_of_column(&source->row.columns, path);
        times->paths[i] = (struct time_path){{{path, size}},
                                             path + size,
                                             &given->items[i],
                                             config_is_time_column(source, &given->items[i])};
    }
    return times;
}

void row_times_destroy(struct row_times *times)
{
    free(times);
}

/* ---- Reading ---- */

static bool is_in_range(enum column_kind kind, int64_t us)
{
    return kind == COLUMN_CLOCK
               ? us >= 0 && us < DAY_US
               : us >= calendar_day(0, 1, 1) * DAY_US && us < calendar_day(10000, 1, 1) * DAY_US;
}

static bool instant_of(const struct config_column *column, struct date *date, int64_t *us)
{
    int64_t ms = 0;
    if (column->kind == COLUMN_DATE ||
        (column->zone == NULL && !date->has_offset && date->abbreviation.size == 0)) {
        date->has_offset = true;
        date->offset_s = 0;
    }
    return leat_date_instant(date, column->zone, &ms) > 0 &&
           !__builtin_mul_overflow(ms, 1000, us) &&
           !__builtin_add_overflow(*us, date->us % 1000, us);
}

/* Returns NULL, or why the number is not a time of the column. */
static const char *read_number(const struct time_path *path, leat_bytes text, int64_t *us)
{
    static const int places[] = {
        [LEAT_TIME_NO_UNIT] = 3, [LEAT_TIME_S] = 6,   [LEAT_TIME_MS] = 3,
        [LEAT_TIME_US] = 0,      [LEAT_TIME_NS] = -3, [CONFIG_UNIT_DAYS] = 0};
    const struct config_column *column = path->given;
    int64_t number = 0;
    (void)leat_json_integer(text, 0, &number, NULL);
    bool has_no_unit = column->unit == LEAT_TIME_NO_UNIT;
    if (column->kind == COLUMN_DATE && !column->states_unit &&
        (has_no_unit || (number != 0 && llabs(number) < DATE_DIGITS_LIMIT))) {
        return "needs a unit; write DATE WITH (format = '%Y%m%d') for the digits of a date, (unit "
               "= 'days') for days since 1970, or (unit = 'ms')";
    }
    if (column->kind == COLUMN_CLOCK && has_no_unit) {
        return "needs a unit; write TIME WITH (unit = 'ms') for milliseconds since midnight, or "
               "'s', 'us' or 'ns'";
    }
    /* A column beside the time column may count milliseconds, unless it states its unit. */
    bool is_ms = !column->states_unit && !path->is_time_column && column->kind != COLUMN_CLOCK &&
                 number >= milliseconds_from && number < milliseconds_to;
    bool fits = leat_json_integer(text, places[is_ms ? LEAT_TIME_MS : column->unit], us, NULL) &&
                (column->unit != CONFIG_UNIT_DAYS || !__builtin_mul_overflow(*us, DAY_US, us)) &&
                is_in_range(column->kind, *us);
    return fits ? NULL
                : "is out of range in its unit; write WITH (unit = 'ms') after the type of the "
                  "column, or 's', 'us', 'ns' or 'days'";
}

/* Sets `*problem` if the text is a number that cannot be read. */
static bool read_time(const struct time_path *path, leat_bytes text, int64_t *us,
                      const char **problem)
{
    /* A cast takes these too, and would read them in UTC. */
    static const char *const loose_formats[] = {
        " %Y-%m-%d %H:%M:%S.%f ", " %Y-%m-%d %H:%M:%S ", " %Y-%m-%d %H:%M ", " %Y-%m-%d ",
        " %Y/%m/%d %H:%M:%S.%f ", " %Y/%m/%d %H:%M:%S ", " %Y/%m/%d %H:%M ", " %Y/%m/%d "};
    const struct config_column *column = path->given;
    const struct time_text all = {text.data, (const char *)text.data + text.size};
    struct date date;
    if (column->format != NULL && leat_date_read_format(all, column->format, &date) &&
        instant_of(column, &date, us)) {
        return true;
    }
    text.size -= all.end[-1] == '.';
    if (text_peek(&all, 4) != '-' && leat_json_is_number(text)) {
        *problem = read_number(path, text, us);
        return *problem == NULL;
    }
    if (column->kind == COLUMN_CLOCK) {
        return false;
    }
    bool is_read = leat_date_read_standard(all, &date);
    for (size_t i = 0; !is_read && i < sizeof loose_formats / sizeof *loose_formats; i++) {
        is_read = leat_date_read_format(all, loose_formats[i], &date);
    }
    return is_read && instant_of(column, &date, us);
}

bool row_times_has_microseconds(const struct config_source *source, const leat_json_field *time)
{
    const struct config_column column = {.kind = COLUMN_TIMESTAMP,
                                         .zone = source->zone,
                                         .format = source->timestamp_format,
                                         .unit = source->timestamp_unit};
    const struct time_path path = {.given = &column, .is_time_column = true};
    int64_t us = 0;
    return (time->kind == LEAT_JSON_STRING || time->kind == LEAT_JSON_NUMBER) &&
           time->text.size > 0 &&
           (source->row.times.count > 0 || memchr(time->text.data, '.', time->text.size) != NULL) &&
           read_time(&path, time->text, &us, &(const char *){NULL}) && us % 1000 != 0;
}

/* ---- Writing ---- */

static char *put_digits(char *to, char before, int64_t number, int count)
{
    *to = before;
    for (uint32_t i = (uint32_t)count, rest = (uint32_t)number; i > 0; i--, rest /= 10) {
        to[i] = (char)('0' + rest % 10);
    }
    return to + count + 1;
}

static void write_time(struct buffer *json, int64_t us, enum column_kind kind)
{
    char text[sizeof "\"2024-05-01T09:00:00.000000Z\""];
    int64_t day = calendar_divide(us, DAY_US), year = calendar_year(day);
    int64_t seconds = (us - day * DAY_US) / 1000000, fraction = (us - day * DAY_US) % 1000000;
    int month = calendar_month(day, year);
    char *to = put_digits(put_digits(text, '"', year, 4), '-', month, 2);
    to = put_digits(to, '-', day - calendar_day(year, month, 1) + 1, 2);
    if (kind != COLUMN_DATE) {
        to = kind == COLUMN_CLOCK ? put_digits(text, '"', seconds / 3600, 2)
                                  : put_digits(to, 'T', seconds / 3600, 2);
        to = put_digits(to, ':', seconds / 60 % 60, 2);
        to = put_digits(to, ':', seconds % 60, 2);
        to = fraction == 0          ? to
             : fraction % 1000 == 0 ? put_digits(to, '.', fraction / 1000, 3)
                                    : put_digits(to, '.', fraction, 6);
    }
    if (kind == COLUMN_INSTANT) {
        *to++ = 'Z';
    }
    *to++ = '"';
    buffer_append(json, text, (size_t)(to - text));
}

static void convert_time(struct row_times *times, const struct time_path *path,
                         const leat_json_field *field, struct row_edits *edits)
{
    char plain[TEXT_LIMIT];
    if ((field->kind != LEAT_JSON_STRING && field->kind != LEAT_JSON_NUMBER) ||
        field->text.size == 0 || field->text.size > sizeof plain) {
        return;
    }
    const leat_bytes text =
        field->escaped ? (leat_bytes){plain, leat_json_unescape(field->text, plain)} : field->text;
    int64_t us = 0;
    const char *problem = NULL;
    if (read_time(path, text, &us, &problem) && is_in_range(path->given->kind, us)) {
        write_time(row_edits_replace(edits, field), us, path->given->kind);
    } else if (problem != NULL) {
        (void)snprintf(times->error, sizeof times->error, "in the column %.100s, the number %s %s",
                       path->given->name, leat_utf8_excerpt(text.data, text.size).text, problem);
    }
}

static void convert_below(struct row_times *times, const struct time_path *path, const char *steps,
                          const leat_json_field *field, struct row_edits *edits)
{
    if (*steps == 0) {
        convert_time(times, path, field, edits);
        return;
    }
    leat_json_field name, item;
    for (size_t at = 0;
         field->kind >= LEAT_JSON_OBJECT && leat_json_next(field->text, &at, &name, &item);) {
        /* A name may have dots, so the step may end at each of them. */
        for (const char *end = steps; *end != 0;) {
            end += 1 + strcspn(end + 1, ".");
            const leat_bytes step = {steps + 1, (size_t)(end - steps - 1)};
            if ((step.size == 1 && steps[1] == '*') ||
                (name.kind == LEAT_JSON_STRING &&
                 leat_json_same(name.text, name.escaped, step, false))) {
                convert_below(times, path, end, &item, edits);
            }
        }
    }
}

const char *row_times_convert(struct row_times *times, struct leat_picks *picks, leat_bytes value,
                              struct row_edits *edits)
{
    times->error[0] = 0;
    for (size_t i = 0; i < times->source->row.times.count; i++) {
        struct time_path *path = &times->paths[i];
        convert_below(times, path, path->steps, row_field_find(&path->column, picks, value), edits);
    }
    return times->error[0] == 0 ? NULL : times->error;
}
