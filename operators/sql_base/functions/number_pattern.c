/* SPDX-License-Identifier: Apache-2.0 */
#include "number_pattern.h"

#include "sql_base/values/decimals.h"
#include "sql_base/values/long_decimals.h"

#include <string.h>
#include <strings.h>

enum { SIZE_LIMIT = SQL_PLACES_LIMIT };

struct pattern {
    char signs[SIZE_LIMIT + 1]; /* G and D have become a comma and a point. */
    int size, whole_size;       /* The second one counts the signs before the point. */
    bool is_unpadded;
};

static bool read_pattern(leat_bytes text, struct pattern *pattern)
{
    const char *at = text.data, *end = at + text.size;
    *pattern = (struct pattern){.whole_size = -1};
    pattern->is_unpadded = text.size > 2 && strncasecmp(at, "FM", 2) == 0;
    for (at += pattern->is_unpadded ? 2 : 0; at < end; at++) {
        char sign = (char)(*at == 'G' ? ',' : *at == 'D' ? '.' : *at);
        bool in_fraction = pattern->whole_size >= 0;
        if (pattern->size == SIZE_LIMIT || sign == 0 ||
            strchr(in_fraction ? "90" : "90,.", sign) == NULL) {
            return false;
        }
        pattern->whole_size = sign == '.' ? pattern->size : pattern->whole_size;
        pattern->signs[pattern->size++] = sign;
    }
    pattern->whole_size = pattern->whole_size < 0 ? pattern->size : pattern->whole_size;
    return strpbrk(pattern->signs, "90") != NULL;
}

bool sql_is_number_pattern(leat_bytes text)
{
    struct pattern pattern;
    return read_pattern(text, &pattern);
}

/* Fills the signs before the point from the right, and returns the index of the first one that is
 * used. Returns -1 if the digits do not fit. */
static int fill_whole_part(const struct pattern *pattern, leat_bytes digits, char *text)
{
    int first = pattern->whole_size, first_zero = (int)strcspn(pattern->signs, "0");
    for (int i = first - 1; i >= 0 && (digits.size > 0 || i >= first_zero); i--) {
        bool takes_digit = pattern->signs[i] != ',' && digits.size > 0;
        text[i] = (char)(takes_digit                ? ((const char *)digits.data)[--digits.size]
                         : pattern->signs[i] == ',' ? ','
                                                    : '0');
        first = i;
    }
    return digits.size > 0 ? -1 : first;
}

/* The place before the pattern is for a minus. A number that does not fit becomes # signs. */
static bool write_digits(struct sql_call *call, const struct pattern *pattern, leat_bytes digits,
                         int places)
{
    char memory[SIZE_LIMIT + 1], *text = memory + 1;
    const char *at = digits.data, *fraction = at + digits.size - places;
    bool is_negative = *at == '-';
    leat_bytes whole = {at + is_negative, (size_t)(fraction - at) - is_negative - (places > 0)};
    memset(memory, ' ', sizeof memory);
    memcpy(text + pattern->size - places, fraction, (size_t)places);
    int size = pattern->size;
    while (pattern->is_unpadded && size > pattern->size - places &&
           pattern->signs[size - 1] == '9' && text[size - 1] == '0') {
        size--;
    }
    whole.size -= at[is_negative] == '0' && size > pattern->size - places;
    int first = fill_whole_part(pattern, whole, text);
    for (int i = 0; i < pattern->size; i++) {
        if (pattern->signs[i] == '.' || first < 0) {
            text[i] = (char)(strchr(",.", pattern->signs[i]) != NULL ? pattern->signs[i] : '#');
        }
    }
    size = first < 0 ? pattern->size : size;
    first = first < 0 ? 0 : first;
    text[first - 1] = is_negative ? '-' : ' ';
    int start = pattern->is_unpadded ? first - is_negative : -1;
    return sql_copy(call->context, KIND_TEXT, (leat_bytes){text + start, (size_t)(size - start)},
                    call->result);
}

bool sql_number_pattern_write(struct sql_call *call, leat_bytes pattern,
                              const struct sql_value *number)
{
    struct pattern read;
    struct sql_value rounded = *number;
    char digits[SQL_TIME_SIZE];
    (void)read_pattern(pattern, &read);
    int places = read.size - read.whole_size - (read.size > read.whole_size);
    struct long_decimal exact;
    if (sql_is_long_decimal(number) && long_decimal_of(number, &exact)) {
        (void)long_decimal_round(&exact, places, ROUND_HALF_AWAY);
        if (!long_decimal_give(call->context, exact, &rounded)) {
            return false;
        }
    } else if (rounded.kind == KIND_REAL) {
        rounded.real = sql_decimal_round(rounded.real, places, false);
    }
    size_t size = sql_write_decimal(&rounded, places, digits);
    return size > 0
               ? write_digits(call, &read, (leat_bytes){digits, size}, places)
               : sql_call_mismatch(
                     call, number,
                     "needs more than the 15 digits that are exact; write fewer places, or printf");
}
