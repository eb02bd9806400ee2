/* SPDX-License-Identifier: Apache-2.0 */
/* The strings that Protobuf's own JSON mapping has for bytes, Duration and FieldMask. */
#include "codec/protobuf.h"

#include "record/base64.h"
#include "record/time/time_text.h"

bool protobuf_parse_bytes(struct walk *walk, const leat_json_field *value, leat_bytes *data)
{
    leat_bytes text;
    if (parse_base64(walk, value, data)) {
        return true;
    }
    if (!parse_string(walk, value, &text)) {
        return walk_expected(walk, "bytes in base64", value);
    }
    walk->binary.size = 0;
    uint8_t *to = extend(&walk->binary, 2 * text.size + 1);
    char *digits = (char *)to + text.size;
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) {
        char digit = ((const char *)text.data)[i];
        digits[i] = (char)(digit == '+' ? '-' : digit == '/' ? '_' : digit);
        count += digit != '=';
    }
    *data = leat_base64_decode((leat_bytes){digits, text.size}, LEAT_BASE64_URL, to);
    return (data->data != NULL && count % 4 != 1 && (count == text.size || text.size % 4 == 0)) ||
           walk_expected(walk, "bytes in base64", value);
}

/* Returns how many digits it has taken. */
static int take_number(struct time_text *text, int most, int64_t *number)
{
    int count = 0;
    for (*number = 0; count < most && ascii_is_digit(text_peek(text, 0)); count++) {
        *number = *number * 10 + (*text->at++ - '0');
    }
    return count;
}

static bool take_duration(struct time_text *text, int64_t *seconds, int64_t *nanos)
{
    const int64_t most_seconds = 315576000000; /* duration.proto allows 10,000 years. */
    int sign = text_take(text, '-') ? -1 : 1;
    if (take_number(text, 18, seconds) == 0 || *seconds > most_seconds) {
        return false;
    }
    *nanos = 0;
    for (int places = text_take(text, '.') ? take_number(text, 9, nanos) : 9; places < 9;
         places++) {
        *nanos *= 10;
    }
    *seconds *= sign;
    *nanos *= sign;
    return text_take(text, 's') && text->at == text->end;
}

bool protobuf_parse_duration(struct walk *walk, const leat_json_field *value, int64_t *seconds,
                             int64_t *nanos)
{
    leat_bytes text;
    return (parse_string(walk, value, &text) &&
            take_duration(&(struct time_text){text.data, (const char *)text.data + text.size},
                          seconds, nanos)) ||
           walk_expected(walk, "a duration such as \"1.5s\", of at most 10,000 years and 9 places",
                         value);
}

bool protobuf_parse_paths(struct walk *walk, const leat_json_field *value, leat_bytes *paths)
{
    leat_bytes text;
    if (!parse_string(walk, value, &text)) {
        return false;
    }
    walk->binary.size = 0;
    uint8_t *to = extend(&walk->binary, 2 * text.size + 1);
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t letter = ((const uint8_t *)text.data)[i];
        if (letter >= 'A' && letter <= 'Z') {
            to[size++] = '_';
            letter |= 0x20;
        }
        to[size++] = letter;
    }
    *paths = (leat_bytes){to, size};
    return true;
}
