/* SPDX-License-Identifier: Apache-2.0 */
/* Integers, floats and booleans as JSON. Nothing here depends on the locale. See walk.h. */
#include "codec/walk.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* Each of these is exact as a double. */
static const double powers[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

/* ---- Digits ---- */

static void drop_zeros(struct digits *digits)
{
    while (digits->count > 0 && digits->text[digits->count - 1] == '0') {
        digits->count--;
        digits->exponent++;
    }
    if (digits->count == 0) {
        digits->exponent = 0;
    }
}

static int64_t read_exponent(const char *at, const char *end)
{
    bool negative = *at == '-';
    int64_t exponent = 0;
    for (at += *at == '-' || *at == '+'; at < end && exponent < INT32_MAX; at++) {
        exponent = exponent * 10 + (*at - '0');
    }
    return negative ? -exponent : exponent;
}

/* Any sign between the digits counts as the decimal point, so this also reads what printf gives. */
static void read_digits(leat_bytes number, struct digits *digits)
{
    const char *at = number.data;
    const char *end = at + number.size;
    digits->negative = *at == '-';
    digits->cut = false;
    digits->count = 0;
    digits->exponent = 0;
    bool fraction = false;
    for (at += digits->negative; at < end && (*at | 0x20) != 'e'; at++) {
        if (*at < '0' || *at > '9') {
            fraction = true;
            continue;
        }
        digits->exponent -= fraction;
        if (digits->count == DECIMAL_DIGIT_LIMIT) {
            digits->cut = digits->cut || *at != '0';
            digits->exponent++;
        } else if (digits->count > 0 || *at != '0') {
            digits->text[digits->count++] = *at;
        }
    }
    if (at < end) {
        digits->exponent += read_exponent(at + 1, end);
    }
    if (!digits->cut) {
        drop_zeros(digits);
    }
}

/* A cell such as 007 is not a JSON number, so it has stayed text. */
static bool is_padded_number(leat_bytes cell)
{
    const char *text = cell.data;
    size_t at = cell.size > 0 && *text == '-';
    while (at + 1 < cell.size && text[at] == '0' && text[at + 1] >= '0' && text[at + 1] <= '9') {
        at++;
    }
    return at < cell.size && text[at] != '-' &&
           leat_json_is_number((leat_bytes){text + at, cell.size - at});
}

bool parse_digits(struct walk *walk, const leat_json_field *value, struct digits *digits)
{
    if (is_true_or_false(value) && !walk->keeps_kinds) {
        read_digits(text_of(value->kind == LEAT_JSON_TRUE ? "1" : "0"), digits);
        return true;
    }
    bool quoted = value->kind == LEAT_JSON_STRING && !walk->strict;
    if (value->kind != LEAT_JSON_NUMBER &&
        !(quoted &&
          (walk->cells == CELLS_NONE ? leat_json_is_number : is_padded_number)(value->text))) {
        (void)walk_expected(walk, "a number", value);
        return false;
    }
    read_digits(value->text, digits);
    return true;
}

static void put_zeros(struct walk *walk, int64_t count)
{
    if (count > 0) {
        memset(extend(&walk->out, (size_t)count), '0', (size_t)count);
    }
}

void print_digits(struct walk *walk, const struct digits *digits)
{
    int64_t before = (int64_t)digits->count + digits->exponent;
    if (digits->negative) {
        put_byte(walk, '-');
    }
    if (digits->count == 0) {
        put_byte(walk, '0');
    } else if (digits->exponent >= 0) {
        put_bytes(walk, digits->text, digits->count);
        put_zeros(walk, digits->exponent);
    } else if (before > 0) {
        put_bytes(walk, digits->text, (size_t)before);
        put_byte(walk, '.');
        put_bytes(walk, digits->text + before, (size_t)-digits->exponent);
    } else {
        put_text(walk, "0.");
        put_zeros(walk, -before);
        put_bytes(walk, digits->text, digits->count);
    }
}

/* ---- Integers ---- */

/* Writes backwards from `end`, and returns the first digit. */
static char *write_unsigned(char *end, uint64_t number)
{
    do {
        *--end = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return end;
}

void print_whole(struct walk *walk, __int128 number)
{
    char text[48];
    char *at = text + sizeof text;
    unsigned __int128 rest = number < 0 ? -(unsigned __int128)number : (unsigned __int128)number;
    for (; rest > UINT64_MAX; rest /= 10) {
        *--at = (char)('0' + (int)(rest % 10));
    }
    at = write_unsigned(at, (uint64_t)rest);
    if (number < 0) {
        *--at = '-';
    }
    put_bytes(walk, at, (size_t)(text + sizeof text - at));
}

void print_integer(struct walk *walk, const struct type *type, int64_t number)
{
    if (type->logical != LOGICAL_NONE) {
        print_time(walk, type, number);
    } else {
        print_whole(walk, type->is_unsigned ? (__int128)(uint64_t)number : (__int128)number);
    }
}

static bool parse_whole(struct walk *walk, const leat_json_field *value, __int128 *number)
{
    struct digits digits;
    if (!parse_digits(walk, value, &digits)) {
        return false;
    }
    const char *text = value->text.data;
    for (size_t i = 0; walk->strict && i < value->text.size; i++) {
        if (text[i] == '.' || text[i] > '9') {
            return false;
        }
    }
    if (digits.exponent < 0) {
        return walk_expected(walk, "an integer", value);
    }
    if ((int64_t)digits.count + digits.exponent > 20) {
        *number = (__int128)1 << 100; /* This is beyond every range. */
        return true;
    }
    __int128 whole = 0;
    for (size_t i = 0; i < digits.count; i++) {
        whole = whole * 10 + (digits.text[i] - '0');
    }
    for (int64_t i = 0; i < digits.exponent; i++) {
        whole *= 10;
    }
    *number = digits.negative ? -whole : whole;
    return true;
}

bool parse_integer(struct walk *walk, const struct type *type, const leat_json_field *value,
                   int64_t *number)
{
    __int128 whole = 0;
    bool time = type->logical != LOGICAL_NONE;
    if (!(time ? parse_time(walk, type, value, &whole) : parse_whole(walk, value, &whole))) {
        return false;
    }
    uint64_t most = UINT64_MAX >> (64 - type->bits + !type->is_unsigned);
    int64_t least = type->is_unsigned ? 0 : -(int64_t)most - 1;
    if (whole >= least && whole <= most) {
        *number = (int64_t)whole;
        return true;
    }
    char range[80];
    (void)snprintf(range, sizeof range, "an integer in the range from %" PRId64 " to %" PRIu64,
                   least, most);
    return walk_expected(walk, time ? "a time in the range of its type" : range, value);
}

/* Spreadsheets write TRUE, and Python True. */
static bool parse_boolean_cell(struct walk *walk, const leat_json_field *value, bool *truth)
{
    leat_bytes text = value->text;
    bool cell = walk->cells != CELLS_NONE && value->kind == LEAT_JSON_STRING;
    *truth = cell && text.size == 4 && strncasecmp(text.data, "true", 4) == 0;
    return *truth || (cell && text.size == 5 && strncasecmp(text.data, "false", 5) == 0) ||
           walk_expected(walk, "true or false", value);
}

bool parse_boolean(struct walk *walk, const leat_json_field *value, bool *truth)
{
    bool digit = value->kind == LEAT_JSON_NUMBER && !walk->strict;
    *truth = value->kind == LEAT_JSON_TRUE || (digit && leat_bytes_are(value->text, "1"));
    return *truth || value->kind == LEAT_JSON_FALSE ||
           (digit && leat_bytes_are(value->text, "0")) || parse_boolean_cell(walk, value, truth);
}

/* ---- Floats ---- */

static double real_of(enum type_kind kind, uint64_t bits)
{
    if (kind == TYPE_FLOAT) {
        uint32_t narrow = (uint32_t)bits;
        float single = 0;
        memcpy(&single, &narrow, sizeof single);
        return single;
    }
    double real = 0;
    memcpy(&real, &bits, sizeof real);
    return real;
}

static uint64_t bits_of(enum type_kind kind, double real)
{
    if (kind == TYPE_FLOAT) {
        float single = (float)real;
        uint32_t narrow = 0;
        memcpy(&narrow, &single, sizeof narrow);
        return narrow;
    }
    uint64_t bits = 0;
    memcpy(&bits, &real, sizeof bits);
    return bits;
}

/* Rounds the magnitude correctly. One operation on two exact numbers does that for most. */
static double round_digits(enum type_kind kind, struct digits *digits)
{
    bool single = kind == TYPE_FLOAT;
    if (digits->count <= (single ? 7 : 15) && llabs(digits->exponent) <= (single ? 10 : 22)) {
        int64_t whole = 0;
        for (size_t i = 0; i < digits->count; i++) {
            whole = whole * 10 + (digits->text[i] - '0');
        }
        double power = powers[llabs(digits->exponent)];
        if (single) {
            return digits->exponent < 0 ? (float)whole / (float)power : (float)whole * (float)power;
        }
        return digits->exponent < 0 ? (double)whole / power : (double)whole * power;
    }
    (void)snprintf(digits->text + digits->count, sizeof digits->text - digits->count, "%se%" PRId64,
                   digits->cut ? "1" : "", digits->exponent - digits->cut);
    return single ? strtof(digits->text, NULL) : strtod(digits->text, NULL);
}

/* Finds the digits of a number that was written with few of them, such as a price. */
static bool find_few_digits(enum type_kind kind, double real, struct digits *digits)
{
    bool single = kind == TYPE_FLOAT;
    for (int places = 0; places <= 10 && real * powers[places] < (single ? 1e7 : 1e15); places++) {
        int64_t whole = llrint(real * powers[places]);
        double back =
            single ? (float)whole / (float)powers[places] : (double)whole / powers[places];
        if (back == real) {
            char text[20];
            const char *first = write_unsigned(text + sizeof text, (uint64_t)whole);
            digits->count = (size_t)(text + sizeof text - first);
            digits->exponent = -places;
            memcpy(digits->text, first, digits->count);
            drop_zeros(digits);
            return true;
        }
    }
    return false;
}

static void find_digits(enum type_kind kind, double real, struct digits *digits)
{
    digits->cut = false;
    bool found = find_few_digits(kind, fabs(real), digits);
    for (int count = kind == TYPE_FLOAT ? 6 : 15; !found; count++) {
        char text[48];
        (void)snprintf(text, sizeof text, "%.*e", count - 1, real);
        read_digits(text_of(text), digits);
        found = count == 17 || round_digits(kind, digits) == fabs(real);
    }
    digits->negative = signbit(real) != 0;
}

/* A whole number keeps its ".0", so that SQL divides it as a float. */
void print_real(struct walk *walk, enum type_kind kind, uint64_t bits)
{
    double real = real_of(kind, bits);
    if (!isfinite(real)) {
        put_text(walk, isnan(real) ? "\"NaN\"" : real > 0 ? "\"Infinity\"" : "\"-Infinity\"");
        return;
    }
    struct digits digits;
    find_digits(kind, real, &digits);
    int64_t magnitude = (int64_t)digits.count + digits.exponent - 1;
    if (magnitude >= -6 && magnitude < 16) {
        print_digits(walk, &digits);
        put_text(walk, digits.exponent >= 0 ? ".0" : "");
        return;
    }
    digits.exponent -= magnitude;
    print_digits(walk, &digits);
    put_byte(walk, 'e');
    print_whole(walk, magnitude);
}

static bool reads_back(enum type_kind kind, double real, const struct digits *digits)
{
    struct digits back;
    find_digits(kind, real, &back);
    return back.count == digits->count && back.exponent == digits->exponent &&
           memcmp(back.text, digits->text, back.count) == 0;
}

bool parse_real(struct walk *walk, enum type_kind kind, const leat_json_field *value,
                uint64_t *bits)
{
    if (value->kind == LEAT_JSON_STRING) {
        bool nan = json_is(value, "NaN");
        bool negative = json_is(value, "-Infinity");
        if (nan || negative || json_is(value, "Infinity")) {
            *bits = bits_of(kind, nan ? NAN : negative ? -INFINITY : INFINITY);
            return true;
        }
    }
    struct digits digits;
    if (!parse_digits(walk, value, &digits)) {
        return false;
    }
    double real = round_digits(kind, &digits);
    if (isinf(real)) {
        return walk_expected(walk,
                             kind == TYPE_FLOAT ? "a number in the range of a float"
                                                : "a number in the range of a double",
                             value);
    }
    *bits = bits_of(kind, digits.negative ? -real : real);
    /* A union prefers a branch that loses no digit. */
    return !walk->strict || reads_back(kind, real, &digits);
}
