/* SPDX-License-Identifier: Apache-2.0 */
/* The functions on texts. */
#include "texts.h"

#include "arguments.h"
#include "arrays.h"
#include "record/utf8.h"
#include "results.h"

#include <string.h>
#include <utf8proc.h>

/* ---- Arguments ---- */

bool sql_has_plain_texts(const struct sql_call *call)
{
    for (int i = 0; i < call->count; i++) {
        const struct sql_value *value = &call->arguments[i];
        if (value->kind == KIND_NULL || value->kind == KIND_BYTES ||
            (value->kind == KIND_TEXT && !leat_utf8_is_text(value->text.data, value->text.size))) {
            return false;
        }
    }
    return true;
}

/* ---- Lengths and parts ---- */

static int64_t count_characters(leat_bytes text)
{
    int64_t count = 0;
    for (size_t at = 0; at < text.size; at += sql_character_size(text, at)) {
        count++;
    }
    return count;
}

static size_t skip_characters(leat_bytes text, size_t at, __int128 count)
{
    if (count >= (int64_t)(text.size - at)) {
        return text.size;
    }
    for (int64_t left = count < 0 ? 0 : (int64_t)count; left > 0 && at < text.size; left--) {
        at += sql_character_size(text, at);
    }
    return at;
}

struct sql_value sql_text_slice(leat_bytes text, __int128 first, __int128 end)
{
    first = first < 0 ? 0 : first;
    size_t start = skip_characters(text, 0, first);
    return sql_text_between(text, start, skip_characters(text, start, end - first));
}

int64_t sql_text_index(leat_bytes text, int64_t position)
{
    return position < 0 ? count_characters(text) + position : position - 1;
}

static bool call_length(struct sql_call *call)
{
    if (sql_json_begins_with(call->given, '[')) {
        return sql_call_mismatch(call, call->given,
                                 "is not a text; write cardinality(x) to count its items");
    }
    return sql_has_plain_texts(call)
               ? sql_return(call, sql_integer(count_characters(call->arguments[0].text)))
               : sql_return_from_sqlite(call);
}

static bool call_len(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    if (sql_json_begins_with(call->given, '{')) {
        return sql_call_mismatch(call, call->given,
                                 "is neither a text nor an array; write len(json_keys(x))");
    }
    bool is_array = sql_json_begins_with(call->given, '[');
    return sql_return(call, sql_integer(is_array ? sql_array_count(text) : count_characters(text)));
}

static bool call_octet_length(struct sql_call *call)
{
    return sql_return(call, sql_integer((int64_t)call->arguments[0].text.size));
}

static bool call_substr(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    int64_t start = call->arguments[1].integer;
    int64_t count = call->count > 2 ? call->arguments[2].integer : SQL_SIZE_LIMIT;
    /* SQLite reads both numbers with 32 bits. */
    if (start != (int32_t)start || count < 0 || count > INT32_MAX || !sql_has_plain_texts(call)) {
        return sql_return_from_sqlite(call);
    }
    int64_t first = sql_text_index(text, start);
    return sql_return(call, sql_text_slice(text, first, first + count));
}

static bool call_standard_substring(struct sql_call *call)
{
    __int128 first = sql_text_index(call->arguments[0].text, call->arguments[1].integer);
    int64_t count = call->arguments[2].integer;
    return count < 0
               ? sql_call_mismatch(call, &call->given[2], "is negative; write greatest(n, 0)")
               : sql_return(call, sql_text_slice(call->arguments[0].text, first, first + count));
}

static bool call_left(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    int64_t count = call->arguments[1].integer;
    return sql_return(call,
                      sql_text_slice(text, 0, count < 0 ? count_characters(text) + count : count));
}

static bool call_right(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    __int128 count = call->arguments[1].integer;
    __int128 first = count < 0 ? -count : count_characters(text) - count;
    return sql_return(call, sql_text_slice(text, first, INT64_MAX));
}

static bool trim(struct sql_call *call, bool leading, bool trailing)
{
    leat_bytes text = call->arguments[0].text;
    leat_bytes set = call->count > 1 ? call->arguments[1].text : (leat_bytes){" ", 1};
    const char *bytes = text.data;
    size_t start = 0, end = text.size;
    while (leading && start < end) {
        size_t size = sql_character_size(text, start);
        leading = memmem(set.data, set.size, bytes + start, size) != NULL;
        start += leading ? size : 0;
    }
    while (trailing && start < end) {
        size_t last = end - 1;
        while (last > start && (bytes[last] & 0xc0) == 0x80) {
            last--;
        }
        trailing = memmem(set.data, set.size, bytes + last, end - last) != NULL;
        end = trailing ? last : end;
    }
    return sql_return(call, sql_text_between(text, start, end));
}

static bool call_trim(struct sql_call *call)
{
    return trim(call, true, true);
}

static bool call_ltrim(struct sql_call *call)
{
    return trim(call, true, false);
}

static bool call_rtrim(struct sql_call *call)
{
    return trim(call, false, true);
}

/* ---- Searching ---- */

size_t sql_text_find(leat_bytes text, size_t at, leat_bytes separator)
{
    const char *bytes = text.data;
    const char *found = memmem(bytes + at, text.size - at, separator.data, separator.size);
    return found == NULL || separator.size == 0 ? text.size : (size_t)(found - bytes);
}

/* Returns the position from 1 on, or 0 if the part is absent. */
static int64_t position_of(leat_bytes text, leat_bytes part)
{
    size_t at = sql_text_find(text, 0, part);
    return at == text.size ? part.size == 0 : count_characters((leat_bytes){text.data, at}) + 1;
}

static bool call_strpos(struct sql_call *call)
{
    if (call->arguments[0].kind == KIND_BYTES || call->arguments[1].kind == KIND_BYTES) {
        return sql_return_from_sqlite(call);
    }
    return sql_return(call,
                      sql_integer(position_of(call->arguments[0].text, call->arguments[1].text)));
}

static bool call_contains(struct sql_call *call)
{
    if (sql_json_begins_with(call->given, '[')) {
        return sql_array_contains(call);
    }
    return sql_return(
        call, sql_boolean(position_of(call->arguments[0].text, call->arguments[1].text) > 0));
}

static bool call_starts_with(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text, part = call->arguments[1].text;
    return sql_return(
        call, sql_boolean(part.size <= text.size && memcmp(text.data, part.data, part.size) == 0));
}

static bool call_ends_with(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text, part = call->arguments[1].text;
    const char *end = (const char *)text.data + text.size;
    return sql_return(call, sql_boolean(part.size <= text.size &&
                                        memcmp(end - part.size, part.data, part.size) == 0));
}

static bool call_split_part(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text, separator = call->arguments[1].text;
    int64_t number = call->arguments[2].integer;
    if (number == 0) {
        return sql_call_fail(call, "split_part counts the parts from 1 on, or from -1 backwards");
    }
    if (number < 0) {
        number += 2;
        for (size_t at = 0; (at = sql_text_find(text, at, separator)) < text.size; number++) {
            at += separator.size;
        }
    }
    for (size_t at = 0;; number--) {
        size_t end = sql_text_find(text, at, separator);
        if (number <= 1 || end == text.size) {
            return sql_return(call, sql_text_between(text, at, number == 1 ? end : at));
        }
        at = end + separator.size;
    }
}

/* ---- Case ---- */

static bool is_letter_or_digit(int32_t point)
{
    char category = utf8proc_category_string(point)[0];
    return category == 'L' || category == 'M' || category == 'N';
}

bool sql_change_case(struct sql_call *call, enum letter_case wanted, struct sql_value *text)
{
    const char *at = text->text.data, *end = at + text->text.size;
    bool upper = wanted != CASE_LOWER;
    sql_build_begin(call);
    while (at < end) {
        uint32_t point = 0;
        size_t size = leat_utf8_decode(at, (size_t)(end - at), &point);
        if (size == 0) {
            sql_build(call, at++, 1);
            continue;
        }
        char bytes[4];
        int32_t changed = (upper ? utf8proc_toupper : utf8proc_tolower)((int32_t)point);
        sql_build(call, bytes, leat_utf8_encode((uint32_t)changed, bytes));
        upper = wanted == CASE_TITLE ? !is_letter_or_digit(changed) : upper;
        at += size;
    }
    return text->text.size == 0 || sql_take_built(call->context, KIND_TEXT, text);
}

static bool call_initcap(struct sql_call *call)
{
    return sql_return(call, call->arguments[0]) && sql_change_case(call, CASE_TITLE, call->result);
}

static bool change_case(struct sql_call *call, enum letter_case wanted)
{
    const unsigned char *from = call->arguments[0].text.data;
    size_t size = call->arguments[0].text.size;
    unsigned first = wanted == CASE_UPPER ? 'a' : 'A', all = 0;
    char *to = sql_allocate(call->context, size + 1);
    if (to == NULL) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        to[i] = (char)(from[i] - first < 26 ? from[i] ^ 0x20 : from[i]);
        all |= from[i];
    }
    return sql_return(call, sql_text(to, size)) &&
           (all < 0x80 || sql_change_case(call, wanted, call->result));
}

static bool call_lower(struct sql_call *call)
{
    return change_case(call, CASE_LOWER);
}

static bool call_upper(struct sql_call *call)
{
    return change_case(call, CASE_UPPER);
}

/* ---- Building texts ---- */

static bool join_arguments(struct sql_call *call, int first, leat_bytes separator)
{
    size_t separator_size = 0;
    sql_build_begin(call);
    for (int i = first; i < call->count; i++) {
        if (call->arguments[i].kind != KIND_NULL) {
            sql_argument_write_space(&call->given[i], &call->arguments[i]);
            sql_build(call, separator.data, separator_size);
            sql_build_text(call, call->arguments[i].text);
            separator_size = separator.size;
        }
    }
    return sql_return_built(call, KIND_TEXT);
}

static bool call_concat(struct sql_call *call)
{
    return join_arguments(call, 0, (leat_bytes){"", 0});
}

static bool call_concat_ws(struct sql_call *call)
{
    return call->arguments[0].kind == KIND_NULL || join_arguments(call, 1, call->arguments[0].text);
}

static bool call_replace(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text, old = call->arguments[1].text;
    sql_build_begin(call);
    for (size_t at = 0, end = 0; end < text.size; at = end + old.size) {
        end = sql_text_find(text, at, old);
        sql_build_text(call, sql_text_between(text, at, end).text);
        if (end < text.size) {
            sql_build_text(call, call->arguments[2].text);
        }
    }
    return sql_return_built(call, KIND_TEXT);
}

static bool call_translate(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    sql_build_begin(call);
    for (size_t at = 0; at < text.size;) {
        leat_bytes character = {(const char *)text.data + at, sql_character_size(text, at)};
        int64_t position = position_of(call->arguments[1].text, character);
        at += character.size;
        if (position > 0) {
            character = sql_text_slice(call->arguments[2].text, position - 1, position).text;
        }
        sql_build_text(call, character);
    }
    return sql_return_built(call, KIND_TEXT);
}

static bool build_copies(struct sql_call *call, leat_bytes text, int64_t count)
{
    if ((__int128)text.size * count > SQL_SIZE_LIMIT) {
        return sql_call_fail(call, "the text would be longer than %d bytes", SQL_SIZE_LIMIT);
    }
    for (; text.size > 0 && count > 0; count--) {
        sql_build_text(call, text);
    }
    return true;
}

static bool call_repeat(struct sql_call *call)
{
    sql_build_begin(call);
    return build_copies(call, call->arguments[0].text, call->arguments[1].integer) &&
           sql_return_built(call, KIND_TEXT);
}

static bool pad(struct sql_call *call, bool in_front)
{
    leat_bytes text = call->arguments[0].text;
    leat_bytes fill = call->count > 2 ? call->arguments[2].text : (leat_bytes){" ", 1};
    int64_t wanted = call->arguments[1].integer;
    int64_t present = count_characters(text), step = count_characters(fill);
    if (wanted <= present || step == 0) {
        return sql_return(call, sql_text_slice(text, 0, wanted));
    }
    sql_build_begin(call);
    sql_build(call, text.data, in_front ? 0 : text.size);
    if (!build_copies(call, fill, (wanted - present) / step)) {
        return false;
    }
    sql_build_text(call, sql_text_slice(fill, 0, (wanted - present) % step).text);
    sql_build(call, text.data, in_front ? text.size : 0);
    return sql_return_built(call, KIND_TEXT);
}

static bool call_lpad(struct sql_call *call)
{
    return pad(call, true);
}

static bool call_rpad(struct sql_call *call)
{
    return pad(call, false);
}

static bool call_reverse(struct sql_call *call)
{
    if (sql_json_begins_with(call->given, '[')) {
        return sql_call_mismatch(call, call->given,
                                 "is not a text; write x::text to reverse its characters");
    }
    leat_bytes text = call->arguments[0].text;
    char *to = sql_allocate(call->context, text.size + 1);
    for (size_t at = 0, size = 0; to != NULL && at < text.size; at += size) {
        size = sql_character_size(text, at);
        memcpy(to + text.size - at - size, (const char *)text.data + at, size);
    }
    return to != NULL && sql_return(call, sql_text(to, text.size));
}

static bool call_ascii(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    uint32_t point = 0;
    if (text.size > 0 && leat_utf8_decode(text.data, text.size, &point) == 0) {
        return sql_call_mismatch(call, call->given, "is not UTF-8; hex(x) shows its bytes");
    }
    return sql_return(call, sql_integer(point));
}

static bool call_chr(struct sql_call *call)
{
    int64_t point = call->arguments[0].integer;
    char bytes[4];
    if (point < 1 || point > INT32_MAX || !utf8proc_codepoint_valid((int32_t)point)) {
        return sql_call_mismatch(call, call->given, "is not the number of a Unicode character");
    }
    leat_bytes character = {bytes, leat_utf8_encode((uint32_t)point, bytes)};
    return sql_copy(call->context, KIND_TEXT, character, call->result);
}

const struct sql_function sql_text_functions[] = {
    {"concat", "s*s", KINDS_TEXT, FUNCTION_TAKES_NULL, call_concat, "concat(text, ...)",
     "Joins texts, and skips NULL.", "concat('a', NULL, 1)", "\"a1\""},
    {"concat_ws", "ss*s", KINDS_TEXT, FUNCTION_TAKES_NULL, call_concat_ws,
     "concat_ws(separator, text, ...)", "Joins texts with a separator, and skips NULL.",
     "concat_ws('-', 'a', NULL, 'b')", "\"a-b\""},
    {"length", "s", KINDS_INTEGER, FUNCTION_NO_BOOLEAN, call_length, "length(text)",
     "Counts characters.", "length('Köln')", "4"},
    {"len char_length character_length", "t", KINDS_INTEGER, 0, call_len, "len(x)",
     "Counts the characters of a text, or the items of an array.", "len(ARRAY[7, 8])", "2"},
    {"octet_length strlen", "s", KINDS_INTEGER, 0, call_octet_length, "octet_length(text)",
     "Counts bytes.", "octet_length('Köln')", "5"},
    {"lower lcase", "t", KINDS_TEXT, 0, call_lower, "lower(text)",
     "Converts all letters to lower case.", "lower('KÖLN')", "\"köln\""},
    {"upper ucase", "t", KINDS_TEXT, 0, call_upper, "upper(text)",
     "Converts all letters to upper case.", "upper('Köln')", "\"KÖLN\""},
    {"initcap", "t", KINDS_TEXT, 0, call_initcap, "initcap(text)", "Capitalizes each word.",
     "initcap('émile ZOLA')", "\"Émile Zola\""},
    {"substr substring", "si?i", KINDS_TEXT | KINDS_BYTES, FUNCTION_NO_BOOLEAN, call_substr,
     "substr(text, start[, count])",
     "Takes a part. The start counts from 1, or from the end if it is negative.",
     "substr('stream', -4, 2)", "\"re\""},
    {"#substring", "tii", KINDS_TEXT, 0, call_standard_substring,
     "substring(text FROM start [FOR count])", "Does the same.", "substring('stream' FROM 2 FOR 3)",
     "\"tre\""},
    {"left", "ti", KINDS_TEXT, 0, call_left, "left(text, n)",
     "Takes the first n characters, or all but the last -n.", "left('stream', 3)", "\"str\""},
    {"right", "ti", KINDS_TEXT, 0, call_right, "right(text, n)",
     "Takes the last n characters, or all but the first -n.", "right('stream', 2)", "\"am\""},
    {"split_part", "ssi", KINDS_TEXT, FUNCTION_NO_BOOLEAN, call_split_part,
     "split_part(text, separator, n)",
     "Takes part n, counted from 1 or from -1 backwards. An absent part is empty.",
     "split_part('a/b/c', '/', -1)", "\"c\""},
    {"trim", "t?t", KINDS_TEXT, FUNCTION_NO_BOOLEAN, call_trim, "trim(text[, characters])",
     "Removes blanks, or these characters, from both ends.", "trim(BOTH '-' FROM '-a-')", "\"a\""},
    {"btrim", "t?t", KINDS_TEXT, 0, call_trim, "btrim(text[, characters])",
     "Does the same as `trim`.", "btrim(' a ')", "\"a\""},
    {"ltrim", "t?t", KINDS_TEXT, FUNCTION_NO_BOOLEAN, call_ltrim, "ltrim(text[, characters])",
     "Trims the start.", "ltrim('0070', '0')", "\"70\""},
    {"rtrim", "t?t", KINDS_TEXT, FUNCTION_NO_BOOLEAN, call_rtrim, "rtrim(text[, characters])",
     "Trims the end.", "rtrim('/a/', '/')", "\"/a\""},
    {"lpad", "ti?t", KINDS_TEXT, 0, call_lpad, "lpad(text, length[, fill])",
     "Pads the start to that length, or cuts the end.", "lpad('7', 3, '0')", "\"007\""},
    {"rpad", "ti?t", KINDS_TEXT, 0, call_rpad, "rpad(text, length[, fill])",
     "Pads or cuts the end to that length.", "rpad('a', 3, '.')", "\"a..\""},
    {"strpos", "tt", KINDS_INTEGER, 0, call_strpos, "strpos(text, part)",
     "Finds the position from 1 on, or gives 0. It is also written `position(part IN text)`.",
     "strpos('a@b', '@')", "2"},
    {"instr", "ss", KINDS_INTEGER, FUNCTION_NO_BOOLEAN, call_strpos, "instr(text, part)",
     "Does the same as `strpos`, also for bytes.", "instr('a@b', '.')", "0"},
    {"contains", "tt", KINDS_BOOLEAN, 0, call_contains, "contains(x, part)",
     "Tests whether a text has that part, or an array that item.", "contains('stream', 're')",
     "true"},
    {"starts_with startswith prefix", "tt", KINDS_BOOLEAN, 0, call_starts_with,
     "starts_with(text, part)", "Tests the start of a text.", "starts_with('/api/a', '/api')",
     "true"},
    {"ends_with endswith suffix", "tt", KINDS_BOOLEAN, 0, call_ends_with, "ends_with(text, part)",
     "Tests the end of a text.", "ends_with('a.png', '.gif')", "false"},
    {"replace", "ttt", KINDS_TEXT | KINDS_NUMBER, FUNCTION_NO_BOOLEAN, call_replace,
     "replace(text, old, new)", "Replaces each occurrence.", "replace('1,234', ',', '')",
     "\"1234\""},
    {"translate", "ttt", KINDS_TEXT, 0, call_translate, "translate(text, from, to)",
     "Replaces each character of `from` by its counterpart in `to`, or removes it.",
     "translate('1.234,5', ',.', '.')", "\"1234.5\""},
    {"repeat", "ti", KINDS_TEXT, 0, call_repeat, "repeat(text, n)", "Repeats a text.",
     "repeat('ab', 2)", "\"abab\""},
    {"reverse", "t", KINDS_TEXT, 0, call_reverse, "reverse(text)", "Reverses the characters.",
     "reverse('Köln')", "\"nlöK\""},
    {"ascii", "t", KINDS_INTEGER, 0, call_ascii, "ascii(text)",
     "Gives the first code point, or 0 for an empty text.", "ascii('A')", "65"},
    {"unicode", "t", KINDS_INTEGER, FUNCTION_NO_BOOLEAN, NULL, "unicode(text)",
     "Gives the first code point, or NULL for an empty text.", "unicode('ö')", "246"},
    {"chr", "i", KINDS_TEXT, 0, call_chr, "chr(n)", "Gives the character of a code point.",
     "chr(246)", "\"ö\""},
    {"char", "*i", KINDS_TEXT, 0, NULL, "char(n, ...)", "Gives the characters of code points.",
     "char(72, 105)", "\"Hi\""},
    {0},
};
