/* SPDX-License-Identifier: Apache-2.0 */
/* Strings, symbols, bytes and UUIDs as JSON. See walk.h. */
#include "codec/walk.h"

#include "record/base64.h"
#include "record/json/json_escape.h"
#include "record/utf8.h"

#include <stdio.h>

static const char hex_digits[] = "0123456789abcdef";

/* Whether any of eight bytes needs an escape or is no ASCII. */
static inline bool has_special(uint64_t word)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t found = (word - ones * 0x20) | ((word ^ (ones * '"')) - ones) |
                     ((word ^ (ones * '\\')) - ones) | word;
    return (found & (ones * 0x80)) != 0;
}

/* Writes a text that is plain ASCII, as most are, and else nothing. */
static inline bool put_plain(struct walk *walk, leat_bytes text)
{
    const uint8_t *bytes = text.data;
    uint8_t *to = extend(&walk->out, text.size + 2);
    uint64_t word = UINT64_C(0x2020202020202020);
    bool special = false;
    for (size_t at = 0; text.size < 8 && at < text.size; at++) {
        word = word << 8 | (to[1 + at] = bytes[at]);
    }
    for (size_t at = 0; text.size >= 8 && at < text.size && !special; at += 8) {
        at = at + 8 > text.size ? text.size - 8 : at; /* The last word overlaps. */
        memcpy(&word, bytes + at, 8);
        memcpy(to + 1 + at, &word, 8);
        special = has_special(word);
    }
    if (has_special(word)) {
        walk->out.size -= text.size + 2;
        return false;
    }
    to[0] = to[text.size + 1] = '"';
    return true;
}

bool print_string(struct walk *walk, leat_bytes text)
{
    if (put_plain(walk, text)) {
        return true;
    }
    size_t good = leat_utf8_prefix(text.data, text.size);
    if (good < text.size) {
        return walk_fail(walk, "the text is not UTF-8 at \"%s\"",
                         leat_utf8_excerpt((const char *)text.data + good, text.size - good).text);
    }
    size_t room = leat_json_escape_room(text);
    if (room > VALUE_SIZE_LIMIT) {
        return walk_too_large(walk);
    }
    char *to = (char *)extend(&walk->out, room + 2);
    size_t size = leat_json_escape(text, to + 1);
    to[0] = to[size + 1] = '"';
    walk->out.size -= room - size;
    return walk_fits(walk);
}

/* Takes a number that was a cell as the text of that cell. */
static __attribute__((noinline)) bool take_as_text(struct walk *walk, const leat_json_field *value)
{
    if (value->kind != LEAT_JSON_NUMBER || walk->cells == CELLS_NONE) {
        return walk_expected(walk, "a string", value);
    }
    const char *text = value->text.data;
    for (size_t i = 1; walk->cells == CELLS_REWRITTEN && i < value->text.size; i++) {
        if (text[i] < '0' || text[i] > '9') {
            return walk_fail(walk,
                             "expected a string, found %s, which its cell may have spelled "
                             "otherwise; name the column in \"text\" of the source's format, or "
                             "use CAST(... AS TEXT)",
                             leat_utf8_excerpt(text, value->text.size).text);
        }
    }
    return true;
}

bool parse_string(struct walk *walk, const leat_json_field *value, leat_bytes *text)
{
    *text = value->text;
    if (value->kind != LEAT_JSON_STRING) {
        return take_as_text(walk, value);
    }
    if (value->escaped) {
        walk->text.size = 0;
        char *to = (char *)extend(&walk->text, value->text.size);
        *text = (leat_bytes){to, leat_json_unescape(value->text, to)};
    }
    return true;
}

bool parse_string_field(struct walk *walk, const leat_json_field *value, leat_bytes *text)
{
    *text = value->text;
    return (is_object_or_list(value) && walk->depth > 0 && !walk->keeps_kinds) ||
           parse_string(walk, value, text);
}

bool parse_symbol(struct walk *walk, const struct type *type, const leat_json_field *value,
                  int32_t *number)
{
    leat_bytes text;
    const struct type_field *symbol =
        parse_string(walk, value, &text) ? type_find_name(type, text) : NULL;
    if (symbol != NULL) {
        *number = symbol->number;
        return true;
    }
    char expected[128];
    (void)snprintf(expected, sizeof expected, "a symbol of %.100s", type->name);
    return walk_expected(walk, expected, value);
}

/* ---- Bytes ---- */

bool print_base64(struct walk *walk, leat_bytes data)
{
    size_t size = leat_base64_size(data.size) + 2;
    if (size > VALUE_SIZE_LIMIT) {
        return walk_too_large(walk);
    }
    char *to = (char *)extend(&walk->out, size);
    to[0] = to[size - 1] = '"';
    leat_base64_encode(data, to + 1);
    return true;
}

bool parse_base64(struct walk *walk, const leat_json_field *value, leat_bytes *data)
{
    leat_bytes text;
    *data = (leat_bytes){0};
    if (parse_string(walk, value, &text)) {
        walk->binary.size = 0;
        *data = leat_base64_decode(text, walk->strict ? LEAT_BASE64_EXACT : LEAT_BASE64_PADDED,
                                   extend(&walk->binary, text.size + 1));
    }
    return data->data != NULL || walk_expected(walk, "bytes in base64", value);
}

static bool uuid_has_dash_before(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

bool print_binary(struct walk *walk, const struct type *type, leat_bytes data)
{
    if (type->logical == LOGICAL_DECIMAL) {
        return print_decimal(walk, data, type->scale);
    }
    if (type->logical != LOGICAL_UUID) {
        return type->logical == LOGICAL_BITS ? print_bits(walk, type, data)
                                             : print_base64(walk, data);
    }
    const uint8_t *bytes = data.data;
    put_byte(walk, '"');
    for (size_t i = 0; i < data.size; i++) {
        put_text(walk, uuid_has_dash_before(i) ? "-" : "");
        put_byte(walk, hex_digits[bytes[i] >> 4]);
        put_byte(walk, hex_digits[bytes[i] & 15]);
    }
    put_byte(walk, '"');
    return true;
}

static bool parse_uuid(struct walk *walk, const leat_json_field *value, leat_bytes *data)
{
    leat_bytes text;
    if (!parse_string(walk, value, &text) || text.size != 36) {
        return walk_expected(walk, "a UUID", value);
    }
    walk->binary.size = 0;
    uint8_t *to = extend(&walk->binary, 16);
    const char *at = text.data;
    for (size_t i = 0; i < 16; i++, at += 2) {
        if ((uuid_has_dash_before(i) && *at++ != '-') || leat_hex_digit(at[0]) < 0 ||
            leat_hex_digit(at[1]) < 0) {
            return walk_expected(walk, "a UUID", value);
        }
        to[i] = (uint8_t)(leat_hex_digit(at[0]) * 16 + leat_hex_digit(at[1]));
    }
    *data = (leat_bytes){to, 16};
    return true;
}

static bool parse_unscaled(struct walk *walk, const struct type *type, const leat_json_field *value,
                           leat_bytes *data)
{
    struct decimal decimal;
    if (!parse_decimal(walk, type, value, &decimal)) {
        return false;
    }
    *data = decimal.unscaled;
    if (type->kind == TYPE_FIXED && data->size < type->size) {
        walk->text.size = 0;
        uint8_t *to = extend(&walk->text, type->size);
        memset(to, *(const uint8_t *)data->data >= 0x80 ? 0xff : 0, type->size);
        memcpy(to + type->size - data->size, data->data, data->size);
        *data = (leat_bytes){to, type->size};
    }
    return true;
}

bool parse_binary(struct walk *walk, const struct type *type, const leat_json_field *value,
                  leat_bytes *data)
{
    bool parsed = type->logical == LOGICAL_DECIMAL ? parse_unscaled(walk, type, value, data)
                  : type->logical == LOGICAL_UUID  ? parse_uuid(walk, value, data)
                  : type->logical == LOGICAL_BITS  ? parse_bits(walk, type, value, data)
                                                   : parse_base64(walk, value, data);
    if (parsed && type->kind == TYPE_FIXED && data->size != type->size) {
        return walk_fail(walk, "expected %zu bytes, found %zu", type->size, data->size);
    }
    return parsed;
}
