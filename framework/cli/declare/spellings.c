/* SPDX-License-Identifier: Apache-2.0 */
/* The first text of a column is tried in all known spellings, and each later one in those left. */
#include "cli/declare/spellings.h"

#include "record/ascii.h"
#include "record/bytes.h"
#include "record/time/time_calendar.h"
#include "record/time/time_date.h"

#include <stdio.h>

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))

enum { TEXT_MOST = 64, DAY_MS = 86400000 };

static const char *const days[] = {
    "%Y-%m-%d",     "%Y/%m/%d",      "%Y.%m.%d",    "%d.%m.%Y", "%m.%d.%Y",  "%d/%m/%Y",
    "%m/%d/%Y",     "%d-%m-%Y",      "%m-%d-%Y",    "%d.%m.%y", "%m.%d.%y",  "%d/%m/%y",
    "%m/%d/%y",     "%y/%m/%d",      "%d-%m-%y",    "%m-%d-%y", "%y-%m-%d",  "%d %b %Y",
    "%d. %b %Y",    "%d-%b-%Y",      "%d/%b/%Y",    "%d-%b-%y", "%b %d %Y",  "%b %d, %Y",
    "%a, %d %b %Y", "%a, %b %d, %Y", "%a %b %d %Y", "%Y-%b-%d", "%b. %d, %Y"};
static const char *const separators[] = {" ", ", ", "T", ":"};
static const char *const clocks[] = {"%H:%M", "%H:%M:%S", "%H:%M:%S.%f", "%I:%M %p", "%I:%M:%S %p"};
static const char *const zones[] = {"", " %z"};
/* C and Java write the year last. */
static const struct spelling others[] = {{KIND_TIMESTAMP, "%a %b %d %H:%M:%S %Y"},
                                         {KIND_INSTANT, "%a %b %d %H:%M:%S %z %Y"}};

/* ---- Reading ---- */

/* A shorter text, such as 12:30, may as well be a duration or a score. */
static bool read_clock(struct time_text text, struct date *date)
{
    bool is_read = text_peek(&text, 2) == ':' && text_peek(&text, 5) == ':' &&
                   ascii_is_digit(text_peek(&text, 7)) &&
                   (leat_date_read_format(text, "%H:%M:%S", date) ||
                    leat_date_read_format(text, "%H:%M:%S.%f", date));
    for (size_t i = strlen("12:00:00.123456"); is_read && text_peek(&text, i) != 0; i++) {
        date->finer_than_us |= text_peek(&text, i) != '0';
    }
    return is_read;
}

/* A column without a format is read by a cast, which takes only the usual forms of ISO 8601. */
static bool read_iso(enum kind kind, struct time_text text, struct date *date)
{
    if (kind == KIND_CLOCK) {
        return read_clock(text, date);
    }
    bool is_usual = text_peek(&text, 4) == '-' && text_peek(&text, 7) == '-' &&
                    (text_peek(&text, strlen("2024-05-01")) == 0 ||
                     (kind != KIND_DATE && text_peek(&text, strlen("2024-05-01T10")) == ':'));
    for (const char *at = text.at; is_usual && at < text.end; at++) {
        is_usual = ascii_is_digit(*at) || ascii_is_among(*at, "-+:. TZUC");
    }
    return is_usual && leat_date_read_standard(text, date);
}

/* A pattern also takes fewer digits, and would make a date of the version 1.2.3. */
static bool has_all_digits(const char *format, leat_bytes text, const struct date *date)
{
    char digits[40];
    if (strstr(format, "%Y") != NULL) {
        (void)snprintf(digits, sizeof digits, "%04d", date->year);
    } else if (strstr(format, ".%y") != NULL) {
        bool day_first = format[1] == 'd';
        (void)snprintf(digits, sizeof digits, "%02d.%02d.%02d", day_first ? date->day : date->month,
                       day_first ? date->month : date->day, date->year % 100);
    } else {
        (void)snprintf(digits, sizeof digits, "%02d", date->year % 100);
    }
    return leat_bytes_contain(text, digits);
}

static bool read_date(const struct spelling *spelling, leat_bytes text, struct date *date,
                      int64_t *ms)
{
    const struct time_text all = {text.data, (const char *)text.data + text.size};
    bool is_read = *spelling->format == 0 ? read_iso(spelling->kind, all, date)
                                          : leat_date_read_format(all, spelling->format, date) &&
                                                has_all_digits(spelling->format, text, date);
    if (!is_read || date->second == 60 || date->has_offset != (spelling->kind == KIND_INSTANT) ||
        (!date->has_offset && date->abbreviation.size > 0)) {
        return false;
    }
    date->has_offset = true;
    return spelling->kind == KIND_CLOCK ||
           (leat_date_instant(date, NULL, ms) > 0 && *ms >= calendar_day(1, 1, 1) * DAY_MS &&
            *ms < calendar_day(10000, 1, 1) * DAY_MS);
}

bool spelling_read(const struct spelling *spelling, leat_bytes text, int64_t *ms)
{
    return read_date(spelling, text, &(struct date){0}, ms);
}

/* ---- Finding ---- */

static bool add_if_fits(struct spellings *spellings, const struct spelling *spelling,
                        leat_bytes text)
{
    bool fits = spellings->count < COUNT_OF(spellings->items) &&
                spelling_read(spelling, text, &(int64_t){0});
    if (fits) {
        spellings->items[spellings->count++] = *spelling;
    }
    return fits;
}

/* Adds the first spelling that begins with this form of a day, and fits. */
static void add_with_day(struct spellings *spellings, const char *day, leat_bytes text)
{
    struct spelling spelling = {KIND_DATE};
    (void)snprintf(spelling.format, sizeof spelling.format, "%s", day);
    bool is_found = add_if_fits(spellings, &spelling, text) || !leat_bytes_contain(text, ":");
    for (size_t s = 0; !is_found && s < COUNT_OF(separators); s++) {
        for (size_t c = 0; !is_found && c < COUNT_OF(clocks); c++) {
            for (size_t z = 0; !is_found && z < COUNT_OF(zones); z++) {
                spelling.kind = z == 0 ? KIND_TIMESTAMP : KIND_INSTANT;
                (void)snprintf(spelling.format, sizeof spelling.format, "%s%s%s%s", day,
                               separators[s], clocks[c], zones[z]);
                is_found = add_if_fits(spellings, &spelling, text);
            }
        }
    }
}

/* A day alone is a DATE and a TIMESTAMP, so that a later text may still add a time of day. */
static void begin(struct spellings *spellings, leat_bytes text)
{
    for (enum kind kind = KIND_DATE; kind <= KIND_CLOCK; kind++) {
        (void)add_if_fits(spellings, &(struct spelling){kind}, text);
    }
    bool is_iso = spellings->count > 0;
    for (size_t i = 0; !is_iso && i < COUNT_OF(days); i++) {
        add_with_day(spellings, days[i], text);
    }
    for (size_t i = 0; spellings->count == 0 && i < COUNT_OF(others); i++) {
        (void)add_if_fits(spellings, &others[i], text);
    }
}

bool spellings_narrow(struct spellings *spellings, leat_bytes text)
{
    if (!spellings->has_begun && text.size <= TEXT_MOST) {
        begin(spellings, text);
    }
    spellings->has_begun = true;
    size_t kept = 0;
    for (size_t i = 0; i < spellings->count; i++) {
        struct date date = {0};
        if (read_date(&spellings->items[i], text, &date, &(int64_t){0})) {
            spellings->items[kept++] = spellings->items[i];
            spellings->has_nanoseconds |= date.finer_than_us;
        }
    }
    spellings->count = kept;
    return kept > 0;
}
