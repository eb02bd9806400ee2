/* SPDX-License-Identifier: Apache-2.0 */
#include "carried.h"

#include <string.h>

#define ORDER_OF(a, b) (((a) > (b)) - ((a) < (b)))

/* ---- Numerals and documents ---- */

bool sql_is_numeral(leat_bytes number)
{
    enum { EXACT_DIGITS = 15 };
    const char *at = number.data, *end = at + number.size;
    bool negative = *at == '-';
    int64_t integer;
    if (sql_read_integer(number, &integer)) {
        return negative && integer == 0;
    }
    at += negative;
    if (end - at > EXACT_DIGITS + 1 || end[-1] == '0' ||
        (end - at > 5 && memcmp(at, "0.000", strlen("0.000")) == 0)) {
        return true;
    }
    while (at < end && *at <= '9') {
        at++;
    }
    return at < end; /* The number has an exponent. */
}

bool sql_is_json_number(const struct sql_value *value)
{
    const char *text = value->text.data;
    return value->kind == KIND_JSON && value->text.size > 0 &&
           (*text == '-' || (*text >= '0' && *text <= '9'));
}

static bool is_whole(leat_bytes number)
{
    const char *at = number.data, *end = at + number.size;
    for (at += *at == '-'; at < end && *at >= '0' && *at <= '9';) {
        at++;
    }
    return at == end;
}

bool sql_is_long_integer(const struct sql_value *value)
{
    return sql_is_json_number(value) && is_whole(value->text);
}

void sql_drop_digits(struct sql_context *context, struct sql_value *value)
{
    if (sql_is_json_number(value)) {
        (void)sql_parse_text(context, value, KINDS_NUMBER);
    }
}

bool sql_carried_of_json(struct sql_context *context, const leat_json_field *field,
                         bool keeps_digits, struct sql_value *value)
{
    if (keeps_digits && field->kind == LEAT_JSON_NUMBER && sql_is_numeral(field->text)) {
        *value = (struct sql_value){KIND_JSON, .text = field->text};
        return true;
    }
    return sql_value_of_json(context, field, false, value);
}

bool sql_open_document(struct sql_context *context, struct sql_value *value)
{
    struct leat_json_pick root = {0};
    size_t wrong_at;
    value->kind = KIND_TEXT;
    if (leat_json_pick_whole(value->text, &root, &wrong_at) != NULL ||
        (root.value.kind != LEAT_JSON_OBJECT && root.value.kind != LEAT_JSON_ARRAY)) {
        return true;
    }
    return sql_value_of_json(context, &root.value, root.spaced, value);
}

/* ---- Boxes. A box is the mark, a byte for the kind, and 8 bytes of a number or a text. ---- */

enum { BOX_MARK = 0xff, BOX_HEAD_SIZE = 2, BOX_NUMERAL = KIND_DOCUMENT + 1 };
enum { KINDS_FIXED = KINDS_NUMBER | KINDS_BOOLEAN };

bool sql_box(struct sql_context *context, bool has_numerals, struct sql_value *value)
{
    if (sql_is_long_decimal(value)) {
        *value = (struct sql_value){KIND_JSON, .text = {value->digits, strlen(value->digits)}};
        has_numerals = true;
    }
    int kind = has_numerals && sql_is_json_number(value) ? BOX_NUMERAL : (int)value->kind;
    if (sql_is(value, KINDS_TIME | KINDS_INTERVAL) && !sql_make_text(context, value)) {
        return false;
    }
    leat_bytes content =
        sql_is(value, KINDS_FIXED) ? (leat_bytes){&value->integer, sizeof(int64_t)} : value->text;
    char *box = sql_allocate(context, BOX_HEAD_SIZE + content.size);
    if (box == NULL) {
        return false;
    }
    box[0] = (char)BOX_MARK;
    box[1] = (char)kind;
    memcpy(box + BOX_HEAD_SIZE, content.data, content.size);
    *value = sql_text(box, BOX_HEAD_SIZE + content.size);
    return true;
}

/* Returns the byte for the kind, or KIND_NULL for a text that is no box. A numeral becomes JSON. */
static int open_box(leat_bytes box, struct sql_value *value)
{
    const unsigned char *head = box.data;
    int kind = box.size >= BOX_HEAD_SIZE && head[0] == BOX_MARK ? head[1] : KIND_NULL;
    bool is_fixed = kind <= KIND_REAL;
    if (kind == KIND_NULL || kind > BOX_NUMERAL ||
        (is_fixed && box.size != BOX_HEAD_SIZE + sizeof(int64_t))) {
        *value = sql_text(box.data, box.size);
        return KIND_NULL;
    }
    *value = sql_text(head + BOX_HEAD_SIZE, box.size - BOX_HEAD_SIZE);
    value->kind = kind == BOX_NUMERAL ? KIND_JSON : (enum value_kind)kind;
    if (is_fixed) {
        value->digits = NULL;
        memcpy(&value->integer, head + BOX_HEAD_SIZE, sizeof value->integer);
    }
    return kind;
}

void sql_unbox(struct sql_context *context, enum carries carries, struct sql_value *value)
{
    int kind = value->kind == KIND_TEXT ? open_box(value->text, value) : KIND_NULL;
    if (kind == BOX_NUMERAL && carries == CARRIES_NOTHING) {
        sql_drop_digits(context, value);
    } else if (kind == KIND_DOCUMENT && carries < CARRIES_DOCUMENTS) {
        value->kind = KIND_TEXT;
    } else if (sql_is(value, KINDS_TIME | KINDS_INTERVAL)) {
        unsigned kinds = value->kind == KIND_INTERVAL ? KINDS_INTERVAL : KINDS_TIME;
        value->kind = KIND_TEXT;
        (void)sql_parse_text(context, value, kinds);
    }
}

/* SQLite sorts numbers before texts, and those before bytes. */
static int class_of(int kind)
{
    return kind == BOX_NUMERAL || (KINDS_FIXED >> kind & 1) != 0 ? 0 : kind == KIND_BYTES ? 2 : 1;
}

/* A long double holds each INTEGER and each REAL exactly. */
static long double number_of(struct sql_context *context, struct sql_value value)
{
    sql_drop_digits(context, &value);
    return value.kind == KIND_REAL ? value.real : (long double)value.integer;
}

int sql_box_order(struct sql_context *context, leat_bytes a, leat_bytes b)
{
    struct sql_value x, y;
    int x_class = class_of(open_box(a, &x)), y_class = class_of(open_box(b, &y)), order = 0;
    if (x_class != y_class) {
        return x_class - y_class;
    }
    if (x_class > 0) {
        size_t size = x.text.size < y.text.size ? x.text.size : y.text.size;
        order = size == 0 ? 0 : memcmp(x.text.data, y.text.data, size);
        return order != 0 ? order : ORDER_OF(x.text.size, y.text.size);
    }
    if (sql_is_long_integer(&x) && sql_is_long_integer(&y) &&
        leat_json_compare(x.text, y.text, &order)) {
        return order;
    }
    long double first = number_of(context, x), second = number_of(context, y);
    return ORDER_OF(first, second);
}

static int collate(void *context, int a_size, const void *a, int b_size, const void *b)
{
    return sql_box_order(context, (leat_bytes){a, (size_t)a_size}, (leat_bytes){b, (size_t)b_size});
}

int sql_box_add_collation(struct sql_context *context)
{
    return sqlite3_create_collation(context->connection, BOX_COLLATION, SQLITE_UTF8, context,
                                    collate);
}
