/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/csv_numerals.h"

#include "record/ascii.h"

#include <string.h>

/* Returns the size of the sign at `at` if it can group thousands, and else 0. */
static size_t group_sign_size(const char *at, const char *end)
{
    /* The last three are a no-break space, a narrow one, and a typographic apostrophe. */
    static const char *const signs[] = {".",           ",", " ", "'", "\xc2\xa0", "\xe2\x80\xaf",
                                        "\xe2\x80\x99"};
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        size_t size = strlen(signs[i]);
        if ((size_t)(end - at) >= size && memcmp(at, signs[i], size) == 0) {
            return size;
        }
    }
    return 0;
}

/* `first` is the sign after the first one to three digits. */
static enum numeral read_groups(const char *first, const char *end)
{
    size_t size = group_sign_size(first, end);
    size_t groups = 0;
    const char *at = first;
    while (size > 0 && (size_t)(end - at) >= size + 3 && memcmp(at, first, size) == 0 &&
           ascii_count_digits(at + size, end) == 3) {
        at += size + 3;
        groups++;
    }
    if (groups == 0) {
        return NUMERAL_NONE;
    }
    if (at == end && *first == '.') {
        return groups == 1 ? NUMERAL_POINT_OR_GROUP : NUMERAL_POINT_GROUPS;
    }
    if (at == end && *first == ',') {
        return groups == 1 ? NUMERAL_COMMA_OR_GROUP : NUMERAL_COMMA_GROUPS;
    }
    if (at == end) {
        return NUMERAL_OTHER_GROUPS;
    }
    if (*at == *first || at + 1 == end || ascii_skip_digits(at + 1, end) != end) {
        return NUMERAL_NONE;
    }
    return *at == '.' ? NUMERAL_GROUPED_POINT : *at == ',' ? NUMERAL_COMMA : NUMERAL_NONE;
}

static bool is_exponent(const char *at, const char *end)
{
    if (end - at < 2 || (*at != 'e' && *at != 'E')) {
        return false;
    }
    at += at[1] == '-' || at[1] == '+' ? 2 : 1;
    return at < end && ascii_skip_digits(at, end) == end;
}

enum numeral numeral_of(struct bytes text)
{
    const char *first = text.data;
    const char *end = first + text.size;
    first += *first == '-';
    const char *at = ascii_skip_digits(first, end);
    if (at == first || (*first == '0' && at - first > 1)) {
        return NUMERAL_NONE;
    }
    if (at == end) {
        return NUMERAL_WHOLE;
    }
    enum numeral kind =
        at - first <= 3 && *first != '0' && end - at >= 4 ? read_groups(at, end) : NUMERAL_NONE;
    if (kind != NUMERAL_NONE) {
        return kind;
    }
    kind = *at == '.' ? NUMERAL_POINT : *at == ',' ? NUMERAL_COMMA : NUMERAL_WHOLE;
    const char *rest = kind == NUMERAL_WHOLE ? at : ascii_skip_digits(at + 1, end);
    return rest != at + 1 && (rest == end || is_exponent(rest, end)) ? kind : NUMERAL_NONE;
}

unsigned notation_numerals(enum notation notation)
{
    const unsigned common = NUMERAL_WHOLE | NUMERALS_AMBIGUOUS | NUMERAL_OTHER_GROUPS;
    switch (notation) {
    case NOTATION_POINT:
        return common | NUMERALS_WITH_POINT | NUMERAL_COMMA_GROUPS;
    case NOTATION_COMMA:
        return common | NUMERAL_COMMA | NUMERAL_POINT_GROUPS;
    case NOTATION_PLAIN:
        return NUMERALS_OF_JSON;
    case NOTATION_EITHER:
        return NUMERAL_WHOLE | NUMERALS_WITH_POINT | NUMERAL_COMMA | NUMERALS_OF_GROUPS;
    default:
        return 0;
    }
}

static char decimal_sign(enum numeral kind, enum notation notation)
{
    if ((kind & NUMERALS_AMBIGUOUS) != 0) {
        return notation == NOTATION_COMMA ? ',' : '.';
    }
    return kind == NUMERAL_COMMA ? ',' : (kind & NUMERALS_WITH_POINT) != 0 ? '.' : '\0';
}

void numeral_append(struct bytes text, enum numeral kind, enum notation notation,
                    struct buffer *out)
{
    if (kind == NUMERAL_WHOLE || kind == NUMERAL_POINT) {
        buffer_append(out, text.data, text.size);
        return;
    }
    const char sign = decimal_sign(kind, notation);
    const char *from = text.data;
    uint8_t *to = buffer_extend(out, text.size);
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (from[i] == sign) {
            to[size++] = '.';
        } else if ((from[i] >= '0' && from[i] <= '9') || strchr("-+eE", from[i]) != NULL) {
            to[size++] = (uint8_t)from[i];
        }
    }
    out->size -= text.size - size;
}
