/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Dates by a pattern of strptime. The C library's function does not serve: it has no %f, and cannot
 * be resumed behind one without forgetting %I. It also follows the locale, reads %s by TZ, and
 * skips %Z without a word.
 */
#include "leat/json.h"
#include "record/time/time_date.h"

#include <string.h>

/* The conversions that stand for several others, in the C locale. */
static const char *expansion_of(char conversion)
{
    switch (conversion) {
    case 'c':
        return "%a %b %e %H:%M:%S %Y";
    case 'D':
    case 'x':
        return "%m/%d/%y";
    case 'F':
        return "%Y-%m-%d";
    case 'r':
        return "%I:%M:%S %p";
    case 'R':
        return "%H:%M";
    case 'T':
    case 'X':
        return "%H:%M:%S";
    default:
        return NULL;
    }
}

/* Takes the conversion behind a %, or 0 at the end. Flags, widths and modifiers only say how
   strftime writes a value, and every such form is read. */
static char take_conversion(const char **format)
{
    *format += strspn(*format, "-_^#:.0123456789EO");
    char conversion = **format;
    *format += conversion != 0;
    return conversion;
}

/* ---- Checking a pattern ---- */

/* Whether the pattern has one of the conversions, also within another. */
static bool has(const char *format, const char *conversions)
{
    while ((format = strchr(format, '%')) != NULL) {
        format++;
        char conversion = take_conversion(&format);
        const char *expansion = expansion_of(conversion);
        if (expansion != NULL ? has(expansion, conversions)
                              : conversion != 0 && strchr(conversions, conversion) != NULL) {
            return true;
        }
    }
    return false;
}

/* A pattern that leaves a part of the date open would put records on a wrong day in silence. */
static const char *check_complete(const char *format)
{
    if (has(format, "s")) {
        return NULL;
    }
    if (!has(format, "YyGg")) {
        return "it has no year, such as %Y in \"%Y-%m-%d %H:%M:%S\"";
    }
    if (has(format, "Il") && !has(format, "pP")) {
        return "%I needs %p; the hour from 0 to 23 is %H";
    }
    if (has(format, "Hk") && has(format, "pP")) {
        return "%p needs %I, the hour from 1 to 12, in place of %H";
    }
    if (has(format, "M") && !has(format, "HkIl")) {
        return "it has minutes (%M) but no hour; the month is %m";
    }
    if (has(format, "S") && !has(format, "M")) {
        return "it has seconds (%S) but no minutes (%M)";
    }
    if (has(format, "de") != has(format, "mbBh") && has(format, "deHkIl")) {
        return "it needs both the month (%m or %b) and the day (%d)";
    }
    if (has(format, "HkIl") && !has(format, "dejUWV")) {
        return "it has an hour but no day";
    }
    if (has(format, "Gg") != has(format, "V") && !(has(format, "de") && has(format, "Yy"))) {
        return "%G and %V, the year and the week of ISO 8601, need each other; the year of a month "
               "is %Y";
    }
    if (has(format, "Gg") && !has(format, "Yy") && has(format, "dej")) {
        return "%G is the year of a week; the year of a day is %Y";
    }
    return NULL;
}

const char *leat_time_check_format(const char *format)
{
    for (const char *at = format; (at = strchr(at, '%')) != NULL;) {
        at++;
        char conversion = take_conversion(&at);
        if (conversion == 0 ||
            strchr("%aAbBcCdDefFgGhHIjklmMnpPrRsStTuUVwWxXyYzZ", conversion) == NULL) {
            return "it has a conversion that strptime does not know; a percent sign is %%";
        }
    }
    return check_complete(format);
}

/* ---- Reading by a pattern ---- */

/* Parts that only make sense together, and may come in any order, are joined at the end. */
struct reading {
    struct time_text text;
    struct date *date;
    int century, short_year, iso_year, ordinal, half_day_hour; /* -1 = not read */
    bool afternoon, has_month, has_weekday;
};

static bool take_number(struct time_text *text, size_t digits, int minimum, int maximum,
                        int *number)
{
    (void)leat_text_take_blanks(text);
    return text_take_digits(text, 1, digits, number) && *number >= minimum && *number <= maximum;
}

static bool take_epoch(struct time_text *text, struct date *date)
{
    const char *first = text->at;
    date->epoch_s = 0;
    for (; ascii_is_digit(text_peek(text, 0)) && text->at - first < 15; text->at++) {
        date->epoch_s = date->epoch_s * 10 + (*text->at - '0');
    }
    date->kind = DATE_EPOCH;
    return text->at != first;
}

static bool take_week(struct reading *reading, enum date_kind kind)
{
    if (reading->date->kind != DATE_EPOCH) {
        reading->date->kind = kind;
    }
    return take_number(&reading->text, 2, 0, 53, &reading->date->week);
}

static bool take_day_part(struct reading *reading, char conversion)
{
    struct time_text *text = &reading->text;
    struct date *date = reading->date;
    switch (conversion) {
    case 'Y':
        return take_number(text, 4, 0, 9999, &date->year);
    case 'C':
        return take_number(text, 2, 0, 99, &reading->century);
    case 'y':
        return take_number(text, 2, 0, 99, &reading->short_year);
    case 'G':
        return take_number(text, 4, 0, 9999, &reading->iso_year);
    case 'g': {
        bool found = take_number(text, 2, 0, 99, &reading->iso_year);
        reading->iso_year = date_full_year(reading->iso_year);
        return found;
    }
    case 'm':
        reading->has_month = true;
        return take_number(text, 2, 1, 12, &date->month);
    case 'b':
    case 'B':
    case 'h':
        reading->has_month = true;
        return leat_text_take_month(text, &date->month);
    case 'd':
    case 'e':
        return take_number(text, 2, 1, 31, &date->day);
    case 'j':
        return take_number(text, 3, 1, 366, &reading->ordinal);
    case 'U':
        return take_week(reading, DATE_SUNDAY_WEEK);
    case 'W':
        return take_week(reading, DATE_MONDAY_WEEK);
    case 'V':
        return take_week(reading, DATE_ISO_WEEK);
    case 'a':
    case 'A':
        reading->has_weekday = true;
        return leat_text_take_weekday(text, &date->weekday);
    case 'u':
    case 'w':
        reading->has_weekday = true;
        return take_number(text, 1, conversion == 'u', conversion == 'u' ? 7 : 6, &date->weekday);
    default:
        return false;
    }
}

static bool take_part(struct reading *reading, char conversion)
{
    struct time_text *text = &reading->text;
    struct date *date = reading->date;
    switch (conversion) {
    case 'H':
    case 'k':
        return take_number(text, 2, 0, 23, &date->hour);
    case 'I':
    case 'l':
        return take_number(text, 2, 1, 12, &reading->half_day_hour);
    case 'p':
    case 'P':
        reading->afternoon = leat_text_take_word(text, "pm");
        return reading->afternoon || leat_text_take_word(text, "am");
    case 'M':
        return take_number(text, 2, 0, 59, &date->minute);
    case 'S':
        return take_number(text, 2, 0, 60, &date->second);
    case 'f':
        return leat_text_take_fraction(text, &date->us);
    case 's':
        return take_epoch(text, date);
    case 'z':
        (void)leat_text_take_blanks(text);
        date->has_offset = true;
        return leat_text_take_offset(text, &date->offset_s);
    case 'Z':
        /* Beside an offset the name says nothing more. */
        return leat_date_take_zone(text, date->has_offset ? &(struct date){0} : date);
    case 'n':
    case 't':
        (void)leat_text_take_blanks(text);
        return true;
    case '%':
        return text_take(text, '%');
    default:
        return take_day_part(reading, conversion);
    }
}

static bool take_pattern(struct reading *reading, const char *format)
{
    bool good = true;
    while (good && *format != 0) {
        char c = *format++;
        if (c == '%') {
            char conversion = take_conversion(&format);
            const char *expansion = expansion_of(conversion);
            good = expansion != NULL ? take_pattern(reading, expansion)
                                     : take_part(reading, conversion);
        } else if (c == ' ' || c == '\t' || c == '\n') {
            (void)leat_text_take_blanks(&reading->text);
        } else {
            good = text_take(&reading->text, c);
        }
    }
    return good;
}

static void join_parts(const struct reading *reading, struct date *date)
{
    if (reading->short_year >= 0) {
        date->year = reading->century >= 0 ? reading->century * 100 + reading->short_year
                                           : date_full_year(reading->short_year);
    }
    if (reading->half_day_hour >= 0) {
        date->hour = reading->half_day_hour % 12 + (reading->afternoon ? 12 : 0);
    }
    date->weekday = reading->has_weekday ? date->weekday % 7 : date->kind != DATE_SUNDAY_WEEK;
    if (date->kind == DATE_EPOCH) {
        return;
    }
    if (reading->has_month && date->day > 0) {
        date->kind = DATE_MONTH;
    } else if (reading->ordinal >= 0) {
        date->kind = DATE_ORDINAL;
        date->day = reading->ordinal;
    } else if (date->kind == DATE_ISO_WEEK) {
        date->year = reading->iso_year;
    } else {
        date->day = 1;
    }
}

bool leat_date_read_format(struct time_text text, const char *format, struct date *date)
{
    *date = (struct date){.month = 1};
    struct reading reading = {.text = text,
                              .date = date,
                              .century = -1,
                              .short_year = -1,
                              .iso_year = -1,
                              .ordinal = -1,
                              .half_day_hour = -1};
    if (!take_pattern(&reading, format) || reading.text.at != text.end) {
        return false;
    }
    join_parts(&reading, date);
    return true;
}
