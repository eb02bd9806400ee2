/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The dates that need no format. Forms such as 01/05/2024 are not among them, because only the user
 * knows which number is the month.
 */
#include "record/time/time_date.h"

#include <string.h>

bool leat_date_take_zone(struct time_text *text, struct date *date)
{
    struct time_text rest = *text;
    if (leat_text_take_offset(&rest, &date->offset_s) && !ascii_is_letter(text_peek(&rest, 0))) {
        date->has_offset = true;
        *text = rest;
        return true;
    }
    date->abbreviation = leat_text_take_letters(text);
    return date->abbreviation.size > 0;
}

static bool take_fraction(struct time_text *text, struct date *date)
{
    enum { US_DIGITS = 6 };
    const char *first = text->at;
    bool found = leat_text_take_fraction(text, &date->us);
    for (ptrdiff_t i = US_DIGITS; i < text->at - first; i++) {
        date->finer_than_us = date->finer_than_us || first[i] != '0';
    }
    return found;
}

/* 12:00, 12:00:00 or 12:00:00.250. The basic format has no colons, and may end after the hour. */
static bool take_clock(struct time_text *text, struct date *date)
{
    if (!text_take_digits(text, 2, 2, &date->hour)) {
        return false;
    }
    bool colons = text_take(text, ':');
    if (!text_take_digits(text, 2, 2, &date->minute)) {
        return !colons;
    }
    if (colons && !text_take(text, ':')) {
        return true;
    }
    if (!text_take_digits(text, 2, 2, &date->second)) {
        return !colons;
    }
    bool point = text_take(text, '.') || text_take(text, ',');
    return !point || take_fraction(text, date);
}

/* Skips a name of the zone that only repeats the offset: Java's [Europe/Berlin], mail's (CEST), or
   Go's CEST or +03. */
static void skip_zone_name(struct time_text *text)
{
    bool blank = leat_text_take_blanks(text);
    char open = text_peek(text, 0);
    if (open == '[' || open == '(') {
        const char *close =
            memchr(text->at, open == '[' ? ']' : ')', (size_t)(text->end - text->at));
        text->at = close == NULL ? text->at : close + 1;
    } else if (blank && leat_text_take_letters(text).size == 0) {
        int repeated = 0;
        (void)leat_text_take_offset(text, &repeated);
    }
}

/* AM and PM would pass for abbreviations of zones, but such a clock needs a format. */
static bool is_half_of_day(leat_bytes word)
{
    if (word.size != 2) {
        return false;
    }
    struct time_text text = {word.data, (const char *)word.data + word.size};
    return leat_text_take_word(&text, "am") || leat_text_take_word(&text, "pm");
}

/* Reads all that follows the clock. */
static bool read_zone(struct time_text text, struct date *date)
{
    if (text.at == text.end) {
        return true;
    }
    bool blank = leat_text_take_blanks(&text);
    if (!leat_date_take_zone(&text, date)) {
        return false;
    }
    if (!date->has_offset) {
        return blank && text.at == text.end && !is_half_of_day(date->abbreviation);
    }
    if (text.at < text.end) {
        skip_zone_name(&text);
    }
    return text.at == text.end;
}

/* 2024-05-01, 2024-122 or 2024-W18-3, or one of them without hyphens. */
static bool take_iso_day(struct time_text *text, struct date *date)
{
    if (!text_take_digits(text, 4, 4, &date->year)) {
        return false;
    }
    bool hyphens = text_take(text, '-');
    if (text_take(text, 'W')) {
        date->kind = DATE_ISO_WEEK;
        int day = 0;
        bool good = text_take_digits(text, 2, 2, &date->week) && text_take(text, '-') == hyphens &&
                    text_take_digits(text, 1, 1, &day);
        date->weekday = day % 7;
        return good && day >= 1 && day <= 7;
    }
    if (ascii_is_digit(text_peek(text, 2)) && !ascii_is_digit(text_peek(text, 3))) {
        date->kind = DATE_ORDINAL;
        return text_take_digits(text, 3, 3, &date->day);
    }
    return text_take_digits(text, 2, 2, &date->month) && text_take(text, '-') == hyphens &&
           text_take_digits(text, 2, 2, &date->day);
}

static bool read_iso(struct time_text text, struct date *date)
{
    if (!take_iso_day(&text, date)) {
        return false;
    }
    if (text.at == text.end) {
        return true;
    }
    bool separated = text_take(&text, 'T') || text_take(&text, 't') || text_take(&text, ' ');
    return separated && take_clock(&text, date) && read_zone(text, date);
}

/* "1 12:00:00 2024" behind the month, as asctime writes it. date(1) and Java's Date put a zone in
   front of the year. */
static bool read_asctime(struct time_text text, struct date *date)
{
    if (!leat_text_take_blanks(&text) || !text_take_digits(&text, 1, 2, &date->day) ||
        !leat_text_take_blanks(&text) || text_peek(&text, 2) != ':' || !take_clock(&text, date) ||
        !leat_text_take_blanks(&text)) {
        return false;
    }
    if (leat_date_take_zone(&text, date) &&
        (is_half_of_day(date->abbreviation) || !leat_text_take_blanks(&text))) {
        return false;
    }
    return text_take_digits(&text, 4, 4, &date->year) && text.at == text.end;
}

/* "1 May 2024 12:00:00 +0200" of mail and HTTP, "01-May-24 12:00:00 GMT" of RFC 850, or
   "01/May/2024:12:00:00 +0200" of access logs. */
static bool read_day_first(struct time_text text, bool has_weekday, struct date *date)
{
    if (!text_take_digits(&text, 1, 2, &date->day)) {
        return false;
    }
    char separator = text_peek(&text, 0);
    if ((separator != ' ' && separator != '-' && separator != '/') ||
        !text_take(&text, separator) || !leat_text_take_month(&text, &date->month) ||
        !text_take(&text, separator)) {
        return false;
    }
    if (!text_take_digits(&text, 4, 4, &date->year)) {
        /* Without a weekday, 24-May-01 could as well begin with the year. */
        if (!has_weekday || !text_take_digits(&text, 2, 2, &date->year)) {
            return false;
        }
        date->year = date_full_year(date->year);
    }
    date->mail = separator == ' ';
    bool separated = text_take(&text, ':') || leat_text_take_blanks(&text);
    return separated && text_peek(&text, 2) == ':' && take_clock(&text, date) &&
           read_zone(text, date);
}

static bool read_with_month_name(struct time_text text, struct date *date)
{
    if (text_take(&text, '[')) {
        if (text.at == text.end || text.end[-1] != ']') {
            return false;
        }
        text.end--;
    }
    bool has_weekday = leat_text_take_weekday(&text, &date->weekday);
    if (has_weekday) {
        (void)text_take(&text, ',');
        (void)leat_text_take_blanks(&text);
    }
    if (leat_text_take_month(&text, &date->month)) {
        return read_asctime(text, date);
    }
    return read_day_first(text, has_weekday, date);
}

bool leat_date_read_standard(struct time_text text, struct date *date)
{
    *date = (struct date){0};
    bool year_first = ascii_is_digit(text_peek(&text, 0)) && ascii_is_digit(text_peek(&text, 1)) &&
                      ascii_is_digit(text_peek(&text, 2));
    return year_first ? read_iso(text, date) : read_with_month_name(text, date);
}
