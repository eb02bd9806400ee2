/* SPDX-License-Identifier: Apache-2.0 */
/* Each row gets a sort key, whose bytes have the order of its terms. */
#include "cli/try/final_select.h"

#include "base/log.h"
#include "cli/spool/external_sort.h"
#include "record/extensions/sql_job.h"
#include "record/json/json.h"

#include <stdlib.h>
#include <string.h>

/* The bytes of a term begin with one of these. */
enum term_class {
    CLASS_NULL_FIRST,
    CLASS_NEGATIVE,
    CLASS_ZERO,
    CLASS_POSITIVE,
    CLASS_TEXT,
    CLASS_NULL_LAST
};

struct sorting {
    const struct leat_sql_final_select *select;
    int term_count;
    struct external_sort *rows;
    struct buffer key, value, encoded;
};

static void append_byte(struct buffer *key, uint8_t byte)
{
    buffer_append(key, &byte, 1);
}

static void invert_from(struct buffer *key, size_t start)
{
    for (size_t i = start; i < key->size; i++) {
        key->data[i] = (uint8_t)~key->data[i];
    }
}

/* Returns the power of ten by which 0.DIGITS gives the number. It is 2 for 12.5, and -1 for 0.05.
   `first` is the first digit that is not 0. */
static uint64_t exponent_of(const char *text, const char *first)
{
    const char *point = text + strcspn(text, ".eE"), *letter = strpbrk(text, "eE");
    int64_t shift = first < point ? point - first : point + 1 - first;
    return (uint64_t)shift + (letter == NULL ? 0 : (uint64_t)strtoll(letter + 1, NULL, 10));
}

/* A number is its sign, its exponent, and its digits without the zeros at both ends. */
static void append_number(struct buffer *key, leat_bytes number)
{
    AUTO_FREE char *text = memory_format("%.*s", (int)number.size, (const char *)number.data);
    const char *first = text + strspn(text, "-0."), *end = text + strcspn(text, "eE");
    if (first == end) {
        append_byte(key, CLASS_ZERO);
        return;
    }
    bool is_negative = *text == '-';
    append_byte(key, is_negative ? CLASS_NEGATIVE : CLASS_POSITIVE);
    size_t start = key->size;
    /* With the sign bit inverted, negative exponents come first. */
    put_u64(buffer_extend(key, sizeof(uint64_t)), exponent_of(text, first) ^ (UINT64_C(1) << 63));
    while (end[-1] == '0' || end[-1] == '.') {
        end--;
    }
    for (const char *digit = first; digit < end; digit++) {
        if (*digit != '.') {
            append_byte(key, (uint8_t)*digit);
        }
    }
    append_byte(key, 0);
    if (is_negative) {
        invert_from(key, start);
    }
}

/* UTF-8 has no byte 0xff, so adding 1 leaves 0 for the end. An instant loses its Z, which would
   come after the point of a fraction. */
static void append_text(struct buffer *key, const leat_json_field *field, bool is_time)
{
    AUTO_FREE char *text = memory_allocate(field->text.size + 1);
    size_t size = leat_json_unescape(field->text, text);
    if (is_time && size > 0 && text[size - 1] == 'Z') {
        size--;
    }
    append_byte(key, CLASS_TEXT);
    for (size_t i = 0; i < size; i++) {
        append_byte(key, (uint8_t)(text[i] + 1));
    }
    append_byte(key, 0);
}

static leat_json_field field_at(struct bytes row, int column)
{
    leat_json_field name, field = {0};
    for (size_t at = 0; column >= 0; column--) {
        if (row.data == NULL ||
            !leat_json_next((leat_bytes){row.data, row.size}, &at, &name, &field)) {
            return (leat_json_field){.kind = LEAT_JSON_ABSENT};
        }
    }
    return field;
}

static void append_term(struct buffer *key, const struct leat_sql_order_term *term,
                        struct bytes row)
{
    const leat_json_field field = field_at(row, term->column);
    size_t start = key->size;
    if (field.kind == LEAT_JSON_NULL || field.kind == LEAT_JSON_ABSENT) {
        append_byte(key,
                    term->nulls_first != term->descending ? CLASS_NULL_FIRST : CLASS_NULL_LAST);
    } else if (field.kind == LEAT_JSON_NUMBER) {
        append_number(key, field.text);
    } else {
        append_text(key, &field, term->is_time);
    }
    if (term->descending) {
        invert_from(key, start);
    }
}

/* Returns the row without the fields that only serve its order. */
static struct bytes shown_fields(struct sorting *sorting, struct bytes row)
{
    const leat_json_field last = field_at(row, sorting->select->shown_count - 1);
    if (last.kind == LEAT_JSON_ABSENT) {
        return row;
    }
    size_t quote_size = last.kind == LEAT_JSON_STRING ? 1 : 0;
    const uint8_t *end = (const uint8_t *)last.text.data + last.text.size + quote_size;
    sorting->value.size = 0;
    buffer_append(&sorting->value, row.data, (size_t)(end - (const uint8_t *)row.data));
    buffer_append_text(&sorting->value, "}");
    return (struct bytes){sorting->value.data, sorting->value.size};
}

static enum status add_row(void *self, const struct record_input *record, const char *topic,
                           struct error *error)
{
    (void)topic;
    struct sorting *sorting = self;
    struct spooled_record row = {*record};
    sorting->key.size = 0;
    for (int i = 0; i < sorting->term_count; i++) {
        append_term(&sorting->key, &sorting->select->terms[i], record->value);
    }
    append_byte(&sorting->key, 0); /* So the key has memory without any term too. */
    row.record.value = shown_fields(sorting, record->value);
    return external_sort_add(sorting->rows, (struct bytes){sorting->key.data, sorting->key.size},
                             spooled_record_encode(&row, &sorting->encoded), error);
}

enum status final_select_each(const struct results *results, const struct shown *shown,
                              bool updates, results_visit *visit, void *self, struct error *error)
{
    const struct leat_sql_final_select *select = shown->select;
    if (updates && (select->term_count > 0 || select->offset > 0 || select->limit < INT64_MAX)) {
        log_warn("try",
                 "--updates prints all updates as they come; leave it out for ORDER BY and LIMIT");
    }
    struct sorting sorting = {select, updates ? 0 : select->term_count, external_sort_create()};
    AUTO(buffer_finish) struct buffer headers = {0};
    enum status status = results_each(results, shown, updates, add_row, &sorting, error);
    bool has_ended = false;
    for (int64_t i = -select->offset; status == STATUS_OK && (updates || i < select->limit); i++) {
        struct bytes item;
        status = external_sort_next(sorting.rows, &item, error);
        has_ended = status == STATUS_NOT_FOUND;
        if (status == STATUS_OK && (updates || i >= 0)) {
            const struct spooled_record row = spooled_record_decode(item, &headers);
            status = visit(self, &row.record, NULL, error);
        }
    }
    external_sort_destroy(sorting.rows);
    buffer_finish(&sorting.key);
    buffer_finish(&sorting.value);
    buffer_finish(&sorting.encoded);
    return has_ended ? STATUS_OK : status;
}
