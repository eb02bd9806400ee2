/* SPDX-License-Identifier: Apache-2.0 */
/* Intervals: their units, their texts and their arithmetic, by the rules of PostgreSQL. */
#include "calendar.h"
#include "record/sql_lexer.h"
#include "record/time/time_text.h"
#include "times.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

bool sql_interval_of_unit(leat_bytes unit, struct sql_interval *interval)
{
    static const struct {
        const char *names;
        struct sql_interval interval;
    } units[] = {
        {"day days d", {.days = 1}},
        {"hour hours h hr hrs", {.us = SQL_HOUR_US}},
        {"minute minutes m min mins", {.us = SQL_MINUTE_US}},
        {"second seconds s sec secs", {.us = SQL_SECOND_US}},
        {"month months mon mons", {.months = 1}},
        {"year years y yr yrs", {.months = 12}},
        {"week weeks w", {.days = 7}},
        {"quarter quarters", {.months = 3}},
        {"decade decades", {.months = 120}},
        {"millisecond milliseconds ms msec msecs", {.us = 1000}},
        {"microsecond microseconds us usec usecs", {.us = 1}},
    };
    for (size_t i = 0; unit.size > 0 && i < sizeof units / sizeof *units; i++) {
        if (leat_sql_is_one_of(unit.data, unit.size, units[i].names)) {
            *interval = units[i].interval;
            return true;
        }
    }
    return false;
}

bool sql_interval_add(struct sql_interval *sum, struct sql_interval more)
{
    struct sql_interval made;
    if (__builtin_add_overflow(sum->months, more.months, &made.months) ||
        __builtin_add_overflow(sum->days, more.days, &made.days) ||
        __builtin_add_overflow(sum->us, more.us, &made.us)) {
        return false;
    }
    *sum = made;
    return true;
}

/* Truncates, but takes 0.99999999999999 for the 1 that it stands for. */
static double whole_part(double number)
{
    return trunc(number + copysign(1e-12, number));
}

/* A fraction of a month becomes days, and a fraction of a day becomes microseconds. */
bool sql_interval_multiply(struct sql_interval *product, double factor)
{
    double months = product->months * factor, own_days = product->days * factor;
    double rest = (months - whole_part(months)) * 30 + (own_days - whole_part(own_days));
    double days = whole_part(own_days) + whole_part(rest);
    long double us = (long double)product->us * factor + (rest - whole_part(rest)) * SQL_DAY_US;
    if (!(fabs(months) < INT32_MAX && fabs(days) < INT32_MAX && fabsl(us) < 9.2e18)) {
        return false;
    }
    *product = (struct sql_interval){(int32_t)whole_part(months), (int32_t)days, llroundl(us)};
    return true;
}

__int128 sql_interval_length_us(struct sql_interval interval)
{
    return ((__int128)interval.months * 30 + interval.days) * SQL_DAY_US + interval.us;
}

static bool take_number(struct time_text *text, double *number)
{
    double digits = 0, divisor = 1;
    bool found = false, in_fraction = false;
    if (!text_take(text, '+') && text_take(text, '-')) {
        divisor = -1;
    }
    for (;; found = true) {
        in_fraction = in_fraction || text_take(text, '.');
        if (!ascii_is_digit(text_peek(text, 0))) {
            *number = digits / divisor;
            return found;
        }
        digits = digits * 10 + (*text->at++ - '0');
        divisor *= in_fraction ? 10 : 1;
    }
}

static bool add_units(struct sql_interval *sum, double count, struct sql_interval unit)
{
    return sql_interval_multiply(&unit, count) && sql_interval_add(sum, unit);
}

/* Takes what follows the hours and their colon. The sign of the hours applies to all of it. */
static bool take_clock(struct time_text *text, double hours, struct sql_interval *sum)
{
    int minutes = 0;
    double seconds = 0;
    if (!text_take_digits(text, 1, 2, &minutes) ||
        (text_take(text, ':') && !take_number(text, &seconds))) {
        return false;
    }
    return minutes < 60 && seconds >= 0 && seconds < 60 &&
           add_units(sum, hours * 3600 + copysign(minutes * 60 + seconds, hours),
                     (struct sql_interval){.us = SQL_SECOND_US});
}

static bool take_words(struct time_text *text, struct sql_interval *sum)
{
    do {
        double count = 0;
        struct sql_interval unit;
        if (!take_number(text, &count)) {
            return false;
        }
        (void)leat_text_take_blanks(text);
        bool taken = text_take(text, ':')
                         ? take_clock(text, count, sum)
                         : sql_interval_of_unit(leat_text_take_letters(text), &unit) &&
                               add_units(sum, count, unit);
        if (!taken) {
            return false;
        }
        (void)text_take(text, ',');
        (void)leat_text_take_blanks(text);
        if (leat_text_take_word(text, "ago")) {
            return sql_interval_multiply(sum, -1);
        }
    } while (text->at < text->end);
    return true;
}

/* Takes what follows the P. An M means months before the T, and minutes after it. */
static bool take_iso(struct time_text *text, struct sql_interval *sum)
{
    bool in_clock = false;
    do {
        double count = 0;
        struct sql_interval unit = {.months = 1};
        in_clock = in_clock || text_take(text, 'T');
        if (!take_number(text, &count) || text->at == text->end) {
            return false;
        }
        bool known = (!in_clock && text_take(text, 'M')) ||
                     sql_interval_of_unit((leat_bytes){text->at++, 1}, &unit);
        if (!known || in_clock != (unit.us != 0) || !add_units(sum, count, unit)) {
            return false;
        }
    } while (text_peek(text, 0) > ' ');
    return true;
}

bool sql_interval_read(leat_bytes text, struct sql_interval *interval)
{
    struct time_text rest = {text.data, (const char *)text.data + text.size};
    struct sql_interval sum = {0};
    (void)leat_text_take_blanks(&rest);
    bool negated = text_peek(&rest, 1) == 'P' && text_take(&rest, '-');
    bool taken = text_take(&rest, 'P') ? take_iso(&rest, &sum) : take_words(&rest, &sum);
    (void)leat_text_take_blanks(&rest);
    if (!taken || rest.at != rest.end || (negated && !sql_interval_multiply(&sum, -1))) {
        return false;
    }
    *interval = sum;
    return true;
}

bool sql_interval_read_iso(leat_bytes text, struct sql_interval *interval)
{
    const char *at = text.data;
    return text.size > 2 && at[*at == '-'] == 'P' && sql_interval_read(text, interval);
}

/* Each part has its own sign, as in PostgreSQL and Java: PT-1H-30M. */
size_t sql_interval_write(struct sql_interval interval, char text[SQL_TIME_SIZE])
{
    const int64_t parts[] = {interval.months / 12, interval.months % 12, interval.days,
                             interval.us / SQL_HOUR_US, interval.us / SQL_MINUTE_US % 60};
    static const char letters[] = "YMDHM";
    bool is_zero = interval.months == 0 && interval.days == 0 && interval.us == 0;
    size_t size = 0;
    text[size++] = 'P';
    for (size_t i = 0; letters[i] != 0; i++) {
        if (letters[i] == 'H' && (interval.us != 0 || is_zero)) {
            text[size++] = 'T';
        }
        if (parts[i] != 0) {
            size += (size_t)snprintf(text + size, SQL_TIME_SIZE - size, "%" PRId64 "%c", parts[i],
                                     letters[i]);
        }
    }
    int us = (int)imaxabs(interval.us % SQL_MINUTE_US);
    if (us != 0 || is_zero) {
        size += (size_t)snprintf(text + size, SQL_TIME_SIZE - size, "%s%d.%06d",
                                 interval.us < 0 ? "-" : "", us / 1000000, us % 1000000);
        while (text[size - 1] == '0') {
            size--;
        }
        size -= text[size - 1] == '.';
        text[size++] = 'S';
    }
    return size;
}
