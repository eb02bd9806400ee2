/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Invariants
 *  - A scan that succeeds has seen every byte: malformed anywhere is malformed.
 *  - Nesting is bounded by SCAN_DEPTH, so the stack is too.
 *  - A field is looked for at one depth at a time. `depth` is 0 when that is over, and negative
 *    while the value that it gets is read.
 */
#include "record/json.h"

#include "record/utf8.h"

#include <string.h>

enum { SCAN_DEPTH = 128 };

struct scan {
    const char *at, *end;
    const char *error; /* what is wrong at `at`; static */
};

static bool scan_wrong(struct scan *scan, const char *error)
{
    scan->error = error;
    return false;
}

static bool scan_take(struct scan *scan, char wanted)
{
    if (scan->at < scan->end && *scan->at == wanted) {
        scan->at++;
        return true;
    }
    return false;
}

static void scan_space(struct scan *scan)
{
    while (scan->at < scan->end &&
           (*scan->at == ' ' || *scan->at == '\n' || *scan->at == '\t' || *scan->at == '\r')) {
        scan->at++;
    }
}

/* ---- Strings --------------------------------------------------------------------------------- */

static bool scan_plain(unsigned char byte)
{
    return byte >= 0x20 && byte < 0x80 && byte != '"' && byte != '\\';
}

/* Whether any of eight bytes is not plain. */
static bool scan_special(const char *at)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word = 0;
    memcpy(&word, at, sizeof word);
    uint64_t quote = word ^ (ones * '"');
    uint64_t backslash = word ^ (ones * '\\');
    uint64_t found = ((word - ones * 0x20) & ~word) | ((quote - ones) & ~quote) |
                     ((backslash - ones) & ~backslash) | word;
    return (found & (ones * 0x80)) != 0;
}

static int scan_hex(char digit)
{
    if (digit >= '0' && digit <= '9') {
        return digit - '0';
    }
    int lower = digit | 0x20;
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

/* Four hexadecimal digits; -1 if they are not. */
static int32_t scan_unit(const char *at, const char *end)
{
    int32_t unit = 0;
    if (end - at < 4) {
        return -1;
    }
    for (int i = 0; i < 4; i++) {
        int digit = scan_hex(at[i]);
        if (digit < 0) {
            return -1;
        }
        unit = unit * 16 + digit;
    }
    return unit;
}

/* The code point of `\u....` (a pair of them for surrogates) whose first digit is at *at; -1 if
 * malformed. */
static int32_t scan_code_point(const char **at, const char *end)
{
    int32_t high = scan_unit(*at, end);
    if (high < 0 || (high >= 0xdc00 && high <= 0xdfff)) {
        return -1;
    }
    *at += 4;
    if (high < 0xd800 || high > 0xdbff) {
        return high;
    }
    if (end - *at < 6 || (*at)[0] != '\\' || (*at)[1] != 'u') {
        return -1;
    }
    int32_t low = scan_unit(*at + 2, end);
    if (low < 0xdc00 || low > 0xdfff) {
        return -1;
    }
    *at += 6;
    return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

static bool scan_escape(struct scan *scan)
{
    scan->at++; /* the backslash */
    if (scan->at == scan->end) {
        return scan_wrong(scan, "a string without end");
    }
    char kind = *scan->at;
    if (kind == 'u') {
        const char *digits = scan->at + 1;
        if (scan_code_point(&digits, scan->end) < 0) {
            return scan_wrong(scan, "a wrong \\u escape");
        }
        scan->at = digits;
        return true;
    }
    if (kind == 0 || strchr("\"\\/bfnrt", kind) == NULL) {
        return scan_wrong(scan, "an unknown escape");
    }
    scan->at++;
    return true;
}

static bool scan_utf8(struct scan *scan)
{
    uint32_t point = 0;
    size_t size = leat_utf8_decode(scan->at, (size_t)(scan->end - scan->at), &point);
    scan->at += size;
    return size > 0 || scan_wrong(scan, "not UTF-8");
}

/* From behind the opening quote to behind the closing one. */
static bool scan_string(struct scan *scan, bool *escaped)
{
    *escaped = false;
    for (;;) {
        while (scan->end - scan->at >= 8 && !scan_special(scan->at)) {
            scan->at += 8;
        }
        while (scan->at < scan->end && scan_plain((unsigned char)*scan->at)) {
            scan->at++;
        }
        if (scan->at == scan->end) {
            return scan_wrong(scan, "a string without end");
        }
        unsigned char byte = (unsigned char)*scan->at;
        if (byte == '"') {
            scan->at++;
            return true;
        }
        if (byte < 0x20) {
            return scan_wrong(scan, "a control character in a string");
        }
        if (byte == '\\') {
            *escaped = true;
            if (!scan_escape(scan)) {
                return false;
            }
        } else if (!scan_utf8(scan)) {
            return false;
        }
    }
}

/* Writes what the byte or escape at `*at` of a scanned string stands for; returns its size. */
static size_t scan_piece(const char **at, const char *end, bool escaped, char *to)
{
    static const char codes[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";
    *to = *(*at)++;
    if (*to != '\\' || !escaped) {
        return 1;
    }
    char code = *(*at)++;
    if (code == 'u') {
        return leat_utf8_encode((uint32_t)scan_code_point(at, end), to);
    }
    *to = bytes[strchr(codes, code) - codes];
    return 1;
}

/* A scanned string that is unescaped as it is read. */
struct unescaping {
    const char *at, *end;
    bool escaped;
    char piece[4];
    size_t size, taken;
};

/* The next byte, or -1 at the end. */
static int unescaping_take(struct unescaping *text)
{
    if (text->taken == text->size) {
        if (text->at == text->end) {
            return -1;
        }
        text->size = scan_piece(&text->at, text->end, text->escaped, text->piece);
        text->taken = 0;
    }
    return (unsigned char)text->piece[text->taken++];
}

bool leat_json_same(leat_bytes a, bool a_escaped, leat_bytes b, bool b_escaped)
{
    if (!a_escaped && !b_escaped) {
        return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
    }
    struct unescaping left = {a.data, (const char *)a.data + a.size, a_escaped};
    struct unescaping right = {b.data, (const char *)b.data + b.size, b_escaped};
    for (int byte = 0; byte >= 0;) {
        byte = unescaping_take(&left);
        if (byte != unescaping_take(&right)) {
            return false;
        }
    }
    return true;
}

/* Whether a scanned string is `name`. The usual case is kept out of a call. */
static bool scan_equal(const char *text, size_t size, bool escaped, const char *name,
                       size_t name_size)
{
    if (!escaped) {
        return size == name_size && memcmp(text, name, size) == 0;
    }
    return leat_json_same((leat_bytes){text, size}, true, (leat_bytes){name, name_size}, false);
}

/* ---- Values ---------------------------------------------------------------------------------- */

static bool scan_digits(struct scan *scan)
{
    const char *start = scan->at;
    while (scan->at < scan->end && *scan->at >= '0' && *scan->at <= '9') {
        scan->at++;
    }
    return scan->at > start || scan_wrong(scan, "a malformed number");
}

static bool scan_number(struct scan *scan)
{
    (void)scan_take(scan, '-');
    if (!scan_take(scan, '0') && !scan_digits(scan)) {
        return false;
    }
    if (scan_take(scan, '.') && !scan_digits(scan)) {
        return false;
    }
    if (scan_take(scan, 'e') || scan_take(scan, 'E')) {
        if (!scan_take(scan, '+')) {
            (void)scan_take(scan, '-');
        }
        return scan_digits(scan);
    }
    return true;
}

static bool scan_literal(struct scan *scan, const char *literal, size_t size)
{
    if ((size_t)(scan->end - scan->at) < size || memcmp(scan->at, literal, size) != 0) {
        return scan_wrong(scan, "expected a value");
    }
    scan->at += size;
    return true;
}

static bool scan_object(struct scan *scan, int depth, leat_json_field *fields, size_t count);
static bool scan_array(struct scan *scan, int depth);

/* Fills kind and text of `field`. Below an object, `fields` are looked for. */
static bool scan_value(struct scan *scan, int depth, leat_json_field *field,
                       leat_json_field *fields, size_t count)
{
    const char *start = scan->at;
    field->escaped = false;
    bool valid = false;
    switch (scan->at == scan->end ? 0 : *scan->at) {
    case '"':
        field->kind = LEAT_JSON_STRING;
        scan->at++;
        valid = scan_string(scan, &field->escaped);
        field->text = (leat_bytes){start + 1, valid ? (size_t)(scan->at - start) - 2 : 0};
        return valid;
    case '{':
        field->kind = LEAT_JSON_OBJECT;
        valid = scan_object(scan, depth + 1, fields, count);
        break;
    case '[':
        field->kind = LEAT_JSON_ARRAY;
        valid = scan_array(scan, depth + 1);
        break;
    case 't':
        field->kind = LEAT_JSON_TRUE;
        valid = scan_literal(scan, "true", 4);
        break;
    case 'f':
        field->kind = LEAT_JSON_FALSE;
        valid = scan_literal(scan, "false", 5);
        break;
    case 'n':
        field->kind = LEAT_JSON_NULL;
        valid = scan_literal(scan, "null", 4);
        break;
    case '-':
    case '0':
    case '1':
    case '2':
    case '3':
    case '4':
    case '5':
    case '6':
    case '7':
    case '8':
    case '9':
        field->kind = LEAT_JSON_NUMBER;
        valid = scan_number(scan);
        break;
    default:
        return scan_wrong(scan, "expected a value");
    }
    field->text = (leat_bytes){start, (size_t)(scan->at - start)};
    return valid;
}

static bool scan_array(struct scan *scan, int depth)
{
    if (depth > SCAN_DEPTH) {
        return scan_wrong(scan, "nested too deeply");
    }
    scan->at++; /* the bracket */
    scan_space(scan);
    if (scan_take(scan, ']')) {
        return true;
    }
    for (;;) {
        leat_json_field element = {0};
        scan_space(scan);
        if (!scan_value(scan, depth, &element, NULL, 0)) {
            return false;
        }
        scan_space(scan);
        if (scan_take(scan, ']')) {
            return true;
        }
        if (!scan_take(scan, ',')) {
            return scan_wrong(scan, "expected \",\" or \"]\"");
        }
    }
}

/* The first part of a path that is still to be found, and how long it is. */
static void next_part(leat_json_field *field, const char *part)
{
    field->part = part;
    field->part_size = field->path ? strcspn(part, ".") : strlen(part);
}

/* Takes the value of a member. One that was found is never looked for again: the first counts. */
static void take_value(leat_json_field *field, const leat_json_field *value)
{
    field->kind = value->kind;
    field->text = value->text;
    field->escaped = value->escaped;
}

/* `"name": value`. The fields that are looked for at this depth and have that name take the value,
   or go on below it. */
static bool scan_member(struct scan *scan, int depth, leat_json_field *fields, size_t count)
{
    bool escaped = false;
    if (!scan_take(scan, '"')) {
        return scan_wrong(scan, "expected a field name in quotes");
    }
    const char *name = scan->at;
    if (!scan_string(scan, &escaped)) {
        return false;
    }
    size_t name_size = (size_t)(scan->at - name) - 1;
    scan_space(scan);
    if (!scan_take(scan, ':')) {
        return scan_wrong(scan, "expected \":\"");
    }
    scan_space(scan);
    bool found = false, deeper = false;
    for (size_t i = 0; i < count; i++) {
        leat_json_field *field = &fields[i];
        if (field->depth == depth &&
            scan_equal(name, name_size, escaped, field->part, field->part_size)) {
            bool last = field->part[field->part_size] == 0;
            field->depth = last ? -depth : depth + 1;
            found = found || last;
            deeper = deeper || !last;
            if (!last) {
                next_part(field, field->part + field->part_size + 1);
            }
        }
    }
    leat_json_field value = {0};
    if (!scan_value(scan, depth, &value, deeper ? fields : NULL, deeper ? count : 0)) {
        return false;
    }
    for (size_t i = 0; (found || deeper) && i < count; i++) {
        if (fields[i].depth == -depth) {
            take_value(&fields[i], &value);
        }
        if (fields[i].depth == -depth || fields[i].depth == depth + 1) {
            fields[i].depth = 0;
        }
    }
    return true;
}

static bool scan_object(struct scan *scan, int depth, leat_json_field *fields, size_t count)
{
    if (depth > SCAN_DEPTH) {
        return scan_wrong(scan, "nested too deeply");
    }
    scan->at++; /* the brace */
    scan_space(scan);
    if (scan_take(scan, '}')) {
        return true;
    }
    for (;;) {
        scan_space(scan);
        if (!scan_member(scan, depth, fields, count)) {
            return false;
        }
        scan_space(scan);
        if (scan_take(scan, '}')) {
            return true;
        }
        if (!scan_take(scan, ',')) {
            return scan_wrong(scan, "expected \",\" or \"}\"");
        }
    }
}

/* ---- What is exported ------------------------------------------------------------------------ */

const char *leat_json_scan(leat_bytes text, leat_json_field *fields, size_t count, size_t *at)
{
    const char *start = text.data;
    struct scan scan = {.at = start, .end = start + text.size};
    for (size_t i = 0; i < count; i++) {
        fields[i].kind = LEAT_JSON_ABSENT;
        fields[i].depth = 1;
        next_part(&fields[i], fields[i].name);
    }
    scan_space(&scan);
    leat_json_field whole;
    bool valid = scan_value(&scan, 0, &whole, fields, count);
    if (valid) {
        scan_space(&scan);
        valid = scan.at == scan.end || scan_wrong(&scan, "something behind the value");
    }
    *at = (size_t)(scan.at - start);
    return valid ? NULL : scan.error;
}

size_t leat_json_unescape(leat_bytes text, char *to)
{
    size_t size = 0;
    if (text.size > 0) {
        for (const char *at = text.data, *end = at + text.size; at < end;) {
            size += scan_piece(&at, end, true, to + size);
        }
    }
    return size;
}

size_t leat_json_string_size(leat_bytes text, bool *escaped)
{
    const char *start = text.data;
    struct scan scan = {.at = start, .end = start + text.size};
    return scan_take(&scan, '"') && scan_string(&scan, escaped) ? (size_t)(scan.at - start) : 0;
}

leat_json_field leat_json_root(leat_bytes text)
{
    struct scan scan = {.at = text.data, .end = (const char *)text.data + text.size};
    scan_space(&scan);
    leat_json_field root = {.text = {scan.at, (size_t)(scan.end - scan.at)}};
    root.kind = scan_take(&scan, '{')   ? LEAT_JSON_OBJECT
                : scan_take(&scan, '[') ? LEAT_JSON_ARRAY
                                        : LEAT_JSON_ABSENT;
    return root;
}

bool leat_json_next(leat_bytes container, size_t *at, leat_json_field *name, leat_json_field *value)
{
    leat_json_field root = leat_json_root(container);
    const char *start = root.text.data;
    struct scan scan = {.at = start + *at, .end = start + root.text.size};
    scan_space(&scan);
    if (root.kind == LEAT_JSON_ABSENT || !scan_take(&scan, *at == 0 ? *start : ',')) {
        return false;
    }
    *name = (leat_json_field){0};
    scan_space(&scan);
    if (root.kind == LEAT_JSON_OBJECT) {
        if (!scan_value(&scan, 0, name, NULL, 0)) {
            return false;
        }
        scan_space(&scan);
        (void)scan_take(&scan, ':');
        scan_space(&scan);
    }
    bool found = scan_value(&scan, 0, value, NULL, 0);
    *at = (size_t)(scan.at - start);
    return found;
}

leat_status leat_json_object(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                             size_t count)
{
    if (value.data == NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the value is null, not a JSON object");
    }
    const char *text = value.data;
    const char *wrong = "expected \"{\"";
    struct scan scan = {.at = text, .end = text + value.size};
    scan_space(&scan);
    size_t at = (size_t)(scan.at - text);
    if (at < value.size && text[at] == '{') {
        wrong = leat_json_scan(value, fields, count, &at);
    }
    if (wrong == NULL) {
        return LEAT_OK;
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD, "the value is not a JSON object: %s at byte %zu; it %s%s", wrong, at,
        value.size == 0 ? "is empty" : "begins with ", leat_utf8_excerpt(text, value.size).text);
}

leat_status leat_json_require(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                              size_t count)
{
    leat_status status = leat_json_object(ctx, value, fields, count);
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        if (fields[i].kind == LEAT_JSON_ABSENT) {
            return leat_fail(ctx, LEAT_ERR_RECORD, "the JSON object has no field \"%s\"",
                             fields[i].name);
        }
    }
    return status;
}

leat_bytes leat_json_bytes(leat_context *ctx, const leat_json_field *field)
{
    leat_bytes bytes = field->text;
    if (field->kind == LEAT_JSON_NULL || field->kind == LEAT_JSON_ABSENT) {
        bytes.data = NULL;
        bytes.size = 0;
    } else if (field->escaped) {
        char *text = leat_scratch(ctx, field->text.size);
        bytes.size = leat_json_unescape(field->text, text);
        bytes.data = text;
    }
    return bytes;
}
