/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The calls of leat/json.h that return no status: the writer, and numbers of scanned fields. They
 * report a failure through the host's `reject`, and then go on, so that callers need no checks.
 */
#include "leat/json.h"
#include "record/json/field_use.h"
#include "record/json/json_escape.h"
#include "record/utf8.h"

#include <locale.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_CAPACITY = 256, MOST_PLACES = 18, NUMBER_SIZE = 32 };

struct text {
    char *data; /* in scratch memory */
    size_t size, capacity;
};

struct leat_json_writer {
    leat_context *ctx;
    struct text text;
    struct text closers; /* the '}' or ']' of all that is open, innermost last */
};

/* A plugin or one of its libraries may have set a locale whose decimal point is a comma. */
static locale_t enter_c_locale(void)
{
    return uselocale(newlocale(LC_ALL_MASK, "C", (locale_t)0));
}

static void leave_c_locale(locale_t before)
{
    locale_t c = uselocale(before);
    if (c != before) {
        freelocale(c);
    }
}

/* ---- Fields ---- */

static bool is_number(leat_context *ctx, const leat_json_field *field)
{
    if (field->kind == LEAT_JSON_ABSENT) {
        leat_reject(ctx, "the field \"%s\" is missing", field->name == NULL ? "" : field->name);
    } else if (field->kind != LEAT_JSON_NUMBER) {
        const char *quote = field->kind == LEAT_JSON_STRING ? "\"" : "";
        leat_reject(ctx, "the field \"%s\" is %s%s%s; expected a number",
                    field->name == NULL ? "" : field->name, quote,
                    leat_utf8_excerpt(field->text.data, field->text.size).text, quote);
    }
    return field->kind == LEAT_JSON_NUMBER;
}

static void reject_range(leat_context *ctx, const leat_json_field *field)
{
    leat_reject(ctx, "the field \"%s\" is %s, which is out of range",
                field->name == NULL ? "" : field->name,
                leat_utf8_excerpt(field->text.data, field->text.size).text);
}

int64_t leat_field_integer(leat_context *ctx, const leat_json_field *field, int places)
{
    int64_t integer = 0;
    bool is_exact = true;
    if (is_number(ctx, field) && !leat_json_integer(field->text, places, &integer, &is_exact)) {
        reject_range(ctx, field);
        return 0;
    }
    if (!is_exact) {
        leat_reject(ctx,
                    "the field \"%s\" is %s, which does not fit %d decimal places; round it before "
                    "this node, or let the plugin read more places, or round down with "
                    "leat_json_integer",
                    field->name == NULL ? "" : field->name,
                    leat_utf8_excerpt(field->text.data, field->text.size).text, places);
        return 0;
    }
    return integer;
}

double leat_field_double(leat_context *ctx, const leat_json_field *field)
{
    if (!is_number(ctx, field)) {
        return 0;
    }
    char room[NUMBER_SIZE];
    char *text = field->text.size < sizeof room ? room : leat_scratch(ctx, field->text.size + 1);
    *(char *)mempcpy(text, field->text.data, field->text.size) = 0;
    locale_t before = enter_c_locale();
    double real = strtod(text, NULL);
    leave_c_locale(before);
    if (isinf(real)) {
        reject_range(ctx, field);
        return 0;
    }
    return real;
}

/* ---- The writer ---- */

/* Returns the end of the text, with room for `size` more bytes. */
static char *reserve(leat_context *ctx, struct text *text, size_t size)
{
    if (text->capacity - text->size < size) {
        text->capacity = 2 * text->capacity + size;
        text->data = memcpy(leat_scratch(ctx, text->capacity), text->data, text->size);
    }
    return text->data + text->size;
}

static void append(leat_json_writer *writer, const void *data, size_t size)
{
    memcpy(reserve(writer->ctx, &writer->text, size), data, size);
    writer->text.size += size;
}

static void append_text(leat_json_writer *writer, const char *text)
{
    append(writer, text, strlen(text));
}

/* A wrong call is the operator's bug, and would be wrong for the next record too. */
static void misused(const leat_json_writer *writer, const char *name, const char *mistake)
{
    char text[300];
    (void)snprintf(text, sizeof text, "the JSON writer %s%s%.100s%s", mistake,
                   name == NULL ? "" : ": \"", name == NULL ? "" : name, name == NULL ? "" : "\"");
    LEAT_HOST(writer->ctx)->reject(writer->ctx, LEAT_ERR_FATAL, text);
}

/* Returns false, and writes an empty string, if the text is not UTF-8. */
static bool append_string(leat_json_writer *writer, leat_bytes text)
{
    bool valid = leat_utf8_prefix(text.data, text.size) == text.size;
    text.size = valid ? text.size : 0;
    char *to = reserve(writer->ctx, &writer->text, leat_json_escape_room(text) + 2);
    size_t size = leat_json_escape(text, to + 1);
    to[0] = to[size + 1] = '"';
    writer->text.size += size + 2;
    return valid;
}

/* Writes what stands before a value. False: no value may follow. */
static bool begin_value(leat_json_writer *writer, const char *name)
{
    if (writer->closers.size == 0) {
        misused(writer, name, "got a value after its end");
        return false;
    }
    bool in_array = writer->closers.data[writer->closers.size - 1] == ']';
    if (in_array != (name == NULL)) {
        misused(writer, name,
                in_array ? "needs NULL as the name in an array, but got one"
                         : "needs a name in an object, but got NULL");
        return false;
    }
    char last = writer->text.data[writer->text.size - 1];
    if (last != '{' && last != '[') {
        append(writer, ",", 1);
    }
    if (name != NULL) {
        if (!append_string(writer, (leat_bytes){name, strlen(name)})) {
            leat_reject(writer->ctx, "the name \"%s\" is not UTF-8, which JSON needs",
                        leat_utf8_excerpt(name, strlen(name)).text);
        }
        append(writer, ":", 1);
    }
    return true;
}

static void put(leat_json_writer *writer, const char *name, const char *json)
{
    if (begin_value(writer, name)) {
        append_text(writer, json);
    }
}

static void enter(leat_json_writer *writer, bool array)
{
    append(writer, array ? "[" : "{", 1);
    *reserve(writer->ctx, &writer->closers, 1) = array ? ']' : '}';
    writer->closers.size += 1;
}

leat_json_writer *leat_json_begin(leat_context *ctx)
{
    enum { FIRST_DEPTH = 16 };
    leat_json_writer *writer = leat_scratch(ctx, sizeof *writer + FIRST_DEPTH + FIRST_CAPACITY);
    char *room = (char *)(writer + 1);
    *writer =
        (leat_json_writer){ctx, {room + FIRST_DEPTH, 0, FIRST_CAPACITY}, {room, 0, FIRST_DEPTH}};
    enter(writer, false);
    return writer;
}

void leat_json_put_text(leat_json_writer *writer, const char *name, leat_bytes text)
{
    if (text.data == NULL) {
        put(writer, name, "null");
    } else if (begin_value(writer, name) && !append_string(writer, text)) {
        leat_reject(writer->ctx, "the text \"%s\" for %s%.100s%s is not UTF-8, which JSON needs",
                    leat_utf8_excerpt(text.data, text.size).text, name == NULL ? "an array" : "\"",
                    name == NULL ? "" : name, name == NULL ? "" : "\"");
    }
}

void leat_json_put_integer(leat_json_writer *writer, const char *name, int64_t value, int places)
{
    if (places < 0 || places > MOST_PLACES) {
        misused(writer, name, "takes 0 to 18 places for an integer");
        return;
    }
    char text[NUMBER_SIZE];
    char *at = text + sizeof text;
    uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value;
    *--at = 0;
    for (int digits = 0; rest > 0 || digits <= places; digits++, rest /= 10) {
        if (digits == places && places > 0) {
            *--at = '.';
        }
        *--at = (char)('0' + rest % 10);
    }
    if (value < 0) {
        *--at = '-';
    }
    put(writer, name, at);
}

void leat_json_put_double(leat_json_writer *writer, const char *name, double value)
{
    if (!isfinite(value) || (value == 0 && signbit(value))) {
        put(writer, name, isfinite(value) ? "-0.0" : "null"); /* Readers take -0 for an integer. */
        return;
    }
    char text[NUMBER_SIZE];
    locale_t before = enter_c_locale();
    int digits = 15; /* Fewer would not be shorter, since %g drops zeros. 17 are always enough. */
    do {
        (void)snprintf(text, sizeof text, "%.*g", digits, value);
    } while (++digits <= 17 && strtod(text, NULL) != value);
    leave_c_locale(before);
    put(writer, name, text);
}

void leat_json_put_bool(leat_json_writer *writer, const char *name, bool value)
{
    put(writer, name, value ? "true" : "false");
}

void leat_json_put_field(leat_json_writer *writer, const char *name, const leat_json_field *field)
{
    leat_note_field_use(writer->ctx, field);
    if (field->kind == LEAT_JSON_ABSENT) {
        put(writer, name, "null");
    } else if (begin_value(writer, name)) {
        size_t quote_size = field->kind == LEAT_JSON_STRING;
        append(writer, "\"", quote_size);
        append(writer, field->text.data, field->text.size);
        append(writer, "\"", quote_size);
    }
}

void leat_json_open(leat_json_writer *writer, const char *name, leat_json_kind kind)
{
    if (kind != LEAT_JSON_OBJECT && kind != LEAT_JSON_ARRAY) {
        misused(writer, name, "opens only LEAT_JSON_OBJECT and LEAT_JSON_ARRAY");
    } else if (begin_value(writer, name)) {
        enter(writer, kind == LEAT_JSON_ARRAY);
    }
}

void leat_json_close(leat_json_writer *writer)
{
    if (writer->closers.size == 0) {
        misused(writer, NULL, "has nothing open for leat_json_close");
    } else {
        append(writer, &writer->closers.data[--writer->closers.size], 1);
    }
}

leat_bytes leat_json_end(leat_json_writer *writer)
{
    while (writer->closers.size > 0) {
        leat_json_close(writer);
    }
    return (leat_bytes){writer->text.data, writer->text.size};
}
