/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_times.h"

#include "record/time/time_calendar.h"
#include "record/time/time_date.h"

#include <stdlib.h>

#define DAY_US (INT64_C(86400) * 1000000)

enum { TEXT_LIMIT = 512 };    /* Any date fits, even if all of it is escaped. */
enum { DAY_LIMIT = 3000000 }; /* So many days after 1970 are past the year 9999. */

/* As milliseconds, these are the years 1978 and 2286. A number between them is past the year 9999
   as seconds, and in early 1970 in the finer units. */
static const int64_t milliseconds_from = INT64_C(253402300800);
static const int64_t milliseconds_to = INT64_C(10000000000000);

struct time_path {
    struct row_field column;
    const char *steps; /* These lead from the column to the time, each after a dot. */
    enum column_kind kind;
    bool is_time_column;
};

struct row_times {
    const struct config_source *source;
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
        times->paths[i] =
            (struct time_path){{{path, size}},
                               path + size,
                               given->items[i].kind,
                               source->timestamp != NULL && strcmp(source->timestamp, path) == 0};
    }
    return times;
}

void row_times_destroy(struct row_times *times)
{
    free(times);
}

/* ---- Reading ---- */

static bool instant_of(const struct config_source *source, const struct time_path *path,
                       struct date *date, int64_t *us)
{
    int64_t ms = 0;
    if (path->kind == COLUMN_DATE || ((source->zone == NULL || path->kind == COLUMN_LOCAL) &&
                                      !date->has_offset && date->abbreviation.size == 0)) {
        date->has_offset = true;
        date->offset_s = 0;
    }
    return leat_date_instant(date, source->zone, &ms) > 0 &&
           !__builtin_mul_overflow(ms, 1000, us) &&
           !__builtin_add_overflow(*us, date->us % 1000, us);
}

/* A column beside the time column may count milliseconds, whatever the source's unit is. */
static bool read_number(const struct config_source *source, const struct time_path *path,
                        leat_bytes text, int64_t *us)
{
    static const int places[] = {[LEAT_TIME_NO_UNIT] = 3,
                                 [LEAT_TIME_S] = 6,
                                 [LEAT_TIME_MS] = 3,
                                 [LEAT_TIME_US] = 0,
                                 [LEAT_TIME_NS] = -3};
    int64_t number = 0;
    text.size -= ((const char *)text.data)[text.size - 1] == '.';
    if (!leat_json_integer(text, 0, &number, NULL)) {
        return false;
    }
    /* Debezium counts the days of a DATE, whatever the unit of its other times is. */
    if (path->kind == COLUMN_DATE && source->formats.value.options.unwrap &&
        !path->is_time_column && number > -DAY_LIMIT && number < DAY_LIMIT) {
        *us = number * DAY_US;
        return true;
    }
    bool is_ms = !path->is_time_column && number >= milliseconds_from && number < milliseconds_to;
    return leat_json_integer(text, places[is_ms ? LEAT_TIME_MS : source->timestamp_unit], us, NULL);
}

static bool read_time(const struct config_source *source, const struct time_path *path,
                      leat_bytes text, int64_t *us)
{
    /* A cast takes these too, and would read them in UTC. */
    static const char *const loose_formats[] = {
        " %Y-%m-%d %H:%M:%S.%f ", " %Y-%m-%d %H:%M:%S ", " %Y-%m-%d %H:%M ", " %Y-%m-%d ",
        " %Y/%m/%d %H:%M:%S.%f ", " %Y/%m/%d %H:%M:%S ", " %Y/%m/%d %H:%M ", " %Y/%m/%d "};
    const struct time_text all = {text.data, (const char *)text.data + text.size};
    struct date date;
    if (source->timestamp_format != NULL &&
        leat_date_read_format(all, source->timestamp_format, &date) &&
        instant_of(source, path, &date, us)) {
        return true;
    }
    if (text_peek(&all, 4) != '-' && read_number(source, path, text, us)) {
        return true;
    }
    if (path->kind == COLUMN_LOCAL) { /* A cast reads it, and a ROW in a key keeps its bytes. */
        return false;
    }
    bool is_read = leat_date_read_standard(all, &date);
    for (size_t i = 0; !is_read && i < sizeof loose_formats / sizeof *loose_formats; i++) {
        is_read = leat_date_read_format(all, loose_formats[i], &date);
    }
    return is_read && instant_of(source, path, &date, us);
}

bool row_times_has_microseconds(const struct config_source *source, const leat_json_field *time)
{
    const struct time_path path = {.kind = COLUMN_TIMESTAMP, .is_time_column = true};
    int64_t us = 0;
    return (time->kind == LEAT_JSON_STRING || time->kind == LEAT_JSON_NUMBER) &&
           time->text.size > 0 &&
           (source->row.times.count > 0 || memchr(time->text.data, '.', time->text.size) != NULL) &&
           read_time(source, &path, time->text, &us) && us % 1000 != 0;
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
        to = put_digits(put_digits(to, 'T', seconds / 3600, 2), ':', seconds / 60 % 60, 2);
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

static void convert_time(const struct config_source *source, const struct time_path *path,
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
    if (read_time(source, path, text, &us) && us >= calendar_day(0, 1, 1) * DAY_US &&
        us < calendar_day(10000, 1, 1) * DAY_US) {
        write_time(row_edits_replace(edits, field), us, path->kind);
    }
}

static void convert_below(const struct config_source *source, const struct time_path *path,
                          const char *steps, const leat_json_field *field, struct row_edits *edits)
{
    if (*steps == 0) {
        convert_time(source, path, field, edits);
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
                convert_below(source, path, end, &item, edits);
            }
        }
    }
}

void row_times_convert(struct row_times *times, struct leat_picks *picks, leat_bytes value,
                       struct row_edits *edits)
{
    for (size_t i = 0; i < times->source->row.times.count; i++) {
        struct time_path *path = &times->paths[i];
        convert_below(times->source, path, path->steps, row_field_find(&path->column, picks, value),
                      edits);
    }
}
