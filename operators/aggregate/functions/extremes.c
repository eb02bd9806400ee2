/* SPDX-License-Identifier: Apache-2.0 */
#include "extremes.h"

#include "base/stored.h"
#include "base/try.h"
#include "record/bytes.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "sorted.h"

#include <ctype.h>

/* The counted value of a text begins with one of these, which that of no number does. */
enum { BELOW_NUMBERS = 0x00, ABOVE_NUMBERS = 0xff };

/* The text of a total is a string, or else the digits of its number (aggregate/exact.h). */
static bool has_string(const struct total *total)
{
    return total->text.size > 0 && *(const char *)total->text.data == '"';
}

/* Whether the text stands for a missing number, such as "n/a", "-" or an empty cell. */
static bool is_marker(leat_bytes text)
{
    const unsigned char *bytes = text.data;
    size_t signs = 0;
    while (signs < text.size && bytes[signs] < 0x80 && !isalnum(bytes[signs])) {
        signs++;
    }
    return signs == text.size ||
           leat_sql_is_one_of(text.data, text.size, "na n/a #n/a nan null none nil \\n");
}

static void warn_of_mix(const struct call *call)
{
    struct column *column = call->column;
    column->found_conflict = true;
    leat_warn_once(call->ctx, "texts_and_numbers",
                   "the column \"%.100s\" has got both numbers and texts, and a text counts only "
                   "where its group has no number; write TRY_CAST(%.100s AS DOUBLE) to leave the "
                   "texts out, or use %s_text to compare all as texts",
                   column->name, column->argument.text, column->function->name);
}

/* A code such as "01067" counts as a number, and the result lacks its zero. */
static void check_code(const struct call *call, leat_bytes text)
{
    const unsigned char *digits = text.data;
    if (text.size > 1 && digits[0] == '0' && isdigit(digits[1]) && !call->column->had_code) {
        call->column->had_code = true;
        leat_warn_once(
            call->ctx, "code_as_number",
            "the column \"%.100s\" reads \"%s\" as a number, without its first zero; use "
            "%s_text to keep a text, or write %.100s::double",
            call->column->name, leat_utf8_excerpt(text.data, text.size).text,
            call->column->function->name, call->column->argument.text);
    }
}

leat_status extreme_read(const struct call *call, const leat_json_field *field)
{
    struct column *column = call->column;
    leat_bytes text = column_number_text(call->ctx, field);
    bool is_text = field->kind == LEAT_JSON_STRING && !numbers_is_one(text) && !is_marker(text);
    column->had_text |= is_text;
    column->had_number |= !is_text && field->kind == LEAT_JSON_NUMBER;
    /* A table or a sliding window never compares the text with a stored number, so warn here. */
    if (column->in_entries && column->had_text && column->had_number && !column->found_conflict) {
        warn_of_mix(call);
    }
    call->total->set = true;
    if (!is_text) {
        check_code(call, text);
        return exact_read_compared(&column->numbers, call->ctx, text, &call->total->number,
                                   &call->total->text);
    }
    call->total->text = column_json(field);
    return LEAT_OK;
}

static int compare_texts(leat_context *ctx, leat_bytes one, leat_bytes other)
{
    int order = leat_bytes_compare(sorted_order(ctx, one), sorted_order(ctx, other));
    return order != 0 ? order : leat_bytes_compare(one, other);
}

static void take_number(const struct call *call, const struct total *later)
{
    call->total->number = later->number;
    call->total->set = true;
    call->total->text.size = 0;
    if (later->text.size > 0) {
        total_append(call->ctx, call->total, later->text);
    }
}

/* Only the total of a record that has just been read has a count. */
static leat_status add_with_text(const struct call *call, const struct total *later)
{
    struct total *total = call->total;
    if (total->set && !has_string(total) && later->count > 0) {
        leat_bytes text = {(const char *)later->text.data + 1, later->text.size - 2};
        return numbers_refuse_text(&call->column->numbers, call->ctx, text);
    }
    bool mixed = total->set && has_string(total) != has_string(later);
    if (mixed && !call->column->found_conflict) {
        warn_of_mix(call);
    }
    if (!has_string(later)) {
        take_number(call, later);
    } else if (!total->set || (!mixed && (compare_texts(call->ctx, later->text, total->text) > 0) ==
                                             column_is_upper(call->column))) {
        total->set = true;
        total->text.size = 0;
        total_append(call->ctx, total, later->text);
    }
    return LEAT_OK;
}

leat_status extreme_add(const struct call *call, const struct total *later)
{
    struct total *total = call->total;
    if (!later->set) {
        return LEAT_OK;
    }
    if (has_string(total) || has_string(later)) {
        return add_with_text(call, later);
    }
    bool is_larger = later->number == total->number ? exact_compare(later->text, total->text) > 0
                                                    : later->number > total->number;
    if (!total->set || is_larger == column_is_upper(call->column)) {
        take_number(call, later);
    }
    return LEAT_OK;
}

char *extreme_write(const struct call *call, char *at)
{
    leat_bytes text = call->total->text;
    if (text.size == 0) {
        return column_write_number(call, at);
    }
    if (has_string(call->total) && call->column->had_number && !call->column->found_conflict) {
        warn_of_mix(call);
    }
    return mempcpy(at, text.data, text.size);
}

leat_bytes extreme_entry(const struct call *call)
{
    leat_bytes json = call->total->text;
    if (json.size == 0) {
        return sorted_number(call);
    }
    unsigned char first = column_is_upper(call->column) ? BELOW_NUMBERS : ABOVE_NUMBERS;
    struct stored_key order = stored_key_begin(call->ctx, sorted_order(call->ctx, json), 0);
    struct total entry = {.text = has_string(call->total) ? (leat_bytes){&first, 1}
                                                          : sorted_number(call)};
    total_append(call->ctx, &entry, stored_key_bytes(&order));
    total_append(call->ctx, &entry, json);
    return entry.text;
}

leat_status extreme_finish(const struct call *call, struct values *values)
{
    TRY(values_next(values));
    const unsigned char *first = values->value.data;
    call->total->set = true;
    bool is_number = *first != BELOW_NUMBERS && *first != ABOVE_NUMBERS;
    leat_bytes json = stored_after(values->value, is_number ? sizeof(decimal) : 1), order;
    if (json.size == 0) {
        call->total->number = sorted_read_number(values->value);
        return LEAT_OK;
    }
    (void)stored_key_take(call->ctx, &json, &order);
    total_append(call->ctx, call->total, json);
    return LEAT_OK;
}
