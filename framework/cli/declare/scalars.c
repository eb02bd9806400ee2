/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/scalars.h"

#include "base/bounds.h"
#include "record/ascii.h"
#include "record/sql_lexer.h"

#include <math.h>
#include <stdlib.h>

enum {
    DOUBLE_DIGITS = 17,
    DOUBLE_WHOLE_DIGITS = 15,
    NUMBER_SIZE_MOST = 400,
    BASE64_SIZE_MOST = 24,
    LATER_TIME_TRIES = 100 /* Trying all spellings is slow. */
};

/* The parts of a text that begins like a number. */
struct numeral {
    const char *whole, *rest;
    int digits, places;
    bool has_point, is_all;
};

static struct numeral numeral_of(leat_bytes text)
{
    const char *at = text.data;
    const char *end = at + text.size;
    struct numeral numeral = {.whole = at + (text.size > 0 && *at == '-')};
    numeral.digits = (int)ascii_count_digits(numeral.whole, end);
    at = numeral.whole + numeral.digits;
    numeral.has_point = at < end && *at == '.';
    numeral.places = numeral.has_point ? (int)ascii_count_digits(at + 1, end) : 0;
    numeral.rest = at + numeral.has_point + numeral.places;
    numeral.is_all = numeral.rest == end && numeral.digits + numeral.places > 0;
    return numeral;
}

static bool is_padded(struct numeral numeral)
{
    return numeral.is_all && numeral.digits > 1 && *numeral.whole == '0';
}

bool is_loose_number(leat_bytes text)
{
    const struct numeral numeral = numeral_of(text);
    return numeral.is_all && numeral.has_point && (numeral.digits == 0 || numeral.places == 0) &&
           !is_padded(numeral);
}

/* ---- Numbers ---- */

static int count_significant(struct numeral numeral)
{
    int count = 0;
    int zeros = 0;
    for (const char *at = numeral.whole; at < numeral.rest; at++) {
        if (*at == '0') {
            zeros += count > 0;
        } else if (*at != '.') {
            count += zeros + 1;
            zeros = 0;
        }
    }
    return count;
}

static double value_of(leat_bytes text)
{
    char copy[NUMBER_SIZE_MOST + 1];
    if (text.size > NUMBER_SIZE_MOST) {
        return INFINITY;
    }
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return strtod(copy, NULL);
}

static bool has_digits_of_date(int64_t number)
{
    int64_t month = number / 100 % 100;
    int64_t day = number % 100;
    return number > 19000000 && number < 21000000 && month >= 1 && month <= 12 && day >= 1 &&
           day <= 31;
}

static void count_time(struct numbers *numbers, double value)
{
    static const double seconds_1980 = 315532800, seconds_2100 = 4102444800;
    double seconds = fabs(value);
    for (size_t i = 0; i < TIME_UNIT_COUNT; i++) {
        numbers->times[i] += seconds >= seconds_1980 && seconds < seconds_2100;
        seconds /= 1000;
    }
}

void numbers_add(struct numbers *numbers, leat_bytes text)
{
    const struct numeral numeral = numeral_of(text);
    const double value = value_of(text);
    bool is_whole = numeral.is_all && !numeral.has_point;
    int64_t whole = 0;
    numbers->exceeds_bigint |= is_whole && !leat_json_integer(text, 0, &whole, NULL);
    numbers->days += has_digits_of_date(whole);
    count_time(numbers, value);
    numbers->digits = (int)larger(numbers->digits, numeral.digits);
    numbers->places = (int)larger(numbers->places, numeral.places);
    numbers->has_exponent |= !numeral.is_all;
    numbers->has_code |= !numeral.is_all && !numeral.has_point && *numeral.whole == '0' &&
                         ascii_is_digit(numeral.rest[1]);
    int significant = count_significant(numeral);
    numbers->exceeds_double |= (significant > 0 && !isnormal(value)) ||
                               significant > (is_whole ? DOUBLE_WHOLE_DIGITS : DOUBLE_DIGITS);
    numbers->least = numbers->count == 0 || value < numbers->least ? value : numbers->least;
    numbers->most = numbers->count == 0 || value > numbers->most ? value : numbers->most;
    numbers->count += 1;
}

/* ---- Texts ---- */

/* The bytes above ASCII are those of a no-break space, of a minus, and of the signs for money. */
static bool is_formatted_number(leat_bytes text)
{
    static const char signs[] = ".,' +-%$()\xc2\xa0\xa3\xa5\xe2\x80\xaf\x82\xac\x88\x92";
    const char *at = text.data;
    bool has_digit = false;
    for (size_t i = 0; i < text.size; i++) {
        has_digit |= ascii_is_digit(at[i]);
        if (!ascii_is_digit(at[i]) &&
            (!ascii_is_among(at[i], signs) || (at[i] == '-' && has_digit))) {
            return false;
        }
    }
    return has_digit;
}

static bool is_short_base64(leat_bytes text)
{
    const char *at = text.data;
    bool fits = text.size > 0 && text.size % 4 == 0 && text.size <= BASE64_SIZE_MOST;
    for (size_t i = 0; fits && i < text.size; i++) {
        fits = ascii_is_letter(at[i]) || ascii_is_digit(at[i]) || at[i] == '+' || at[i] == '/' ||
               (at[i] == '=' && i + 2 >= text.size);
    }
    return fits;
}

/* Three bytes need no padding, but seldom give a word with at most a first capital. */
static bool has_base64_mark(leat_bytes text)
{
    const char *at = text.data;
    bool has_small = false;
    bool has_later_capital = false;
    for (size_t i = 0; i < text.size; i++) {
        if (ascii_is_among(at[i], "+/=")) {
            return true;
        }
        has_small |= at[i] >= 'a' && at[i] <= 'z';
        has_later_capital |= i > 0 && at[i] >= 'A' && at[i] <= 'Z';
    }
    return has_small && has_later_capital;
}

void texts_add(struct texts *texts, leat_bytes text)
{
    bool was_time = texts->times == texts->count;
    bool is_time = was_time && spellings_narrow(&texts->spellings, text);
    bool is_plain = leat_json_is_number(text);
    if (texts->count == 0 || (was_time && !is_time) ||
        (texts->plain == texts->count && !is_plain)) {
        texts->example = leat_utf8_excerpt(text.data, text.size);
    }
    if (!was_time && texts->times == 0 && !texts->has_later_time &&
        texts->count < LATER_TIME_TRIES) {
        texts->has_later_time = spellings_narrow(&(struct spellings){0}, text);
    }
    texts->count += 1;
    texts->times += is_time;
    if (is_padded(numeral_of(text))) {
        texts->padded += 1;
    } else if (is_plain) {
        texts->plain += 1;
    } else {
        texts->formatted += is_formatted_number(text);
    }
    texts->truths += leat_sql_is_one_of(text.data, text.size, "true false t f yes no");
    if (is_short_base64(text)) {
        texts->base64 += 1;
        texts->has_base64_mark |= has_base64_mark(text);
    }
}
