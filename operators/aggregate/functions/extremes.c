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

static leat_status refuse_mix(const struct call *call, leat_bytes json)
{
    struct column *column = call->column;
    column->has_refused = true;
    return leat_fail(call->ctx, LEAT_ERR_RECORD,
                     "the column %.100s has both numbers and the text %s in a group; write "
                     "TRY_CAST(%.100s AS DOUBLE) to leave the "
                     "texts out, or use %s_text to compare all as texts. Both need a reset",
                     column_words(call->ctx, column).text,
                     leat_utf8_excerpt(json.data, json.size).text,
                     leat_spell(call->ctx, column->argument.text, "").text, column->function->name);
}

/* As a number, a code such as "01067" would lose its zero, and as a text "9" would be above it. */
static leat_status check_code(const struct call *call, leat_bytes text)
{
    const unsigned char *digits = text.data;
    const struct column *column = call->column;
    if (text.size < 2 || digits[0] != '0' || !isdigit(digits[1])) {
        return LEAT_OK;
    }
    return leat_fail(call->ctx, LEAT_ERR_RECORD,
                     "the column %.100s gets \"%s\", which may be a code or a number; use %s_text "
                     "for codes, or write %.100s::double for numbers. Both need a reset",
                     column_words(call->ctx, column).text,
                     leat_utf8_excerpt(text.data, text.size).text, column->function->name,
                     leat_spell(call->ctx, column->argument.text, "").text);
}

leat_status extreme_read(const struct call *call, const leat_json_field *field)
{
    struct column *column = call->column;
    leat_bytes text = column_number_text(call->ctx, field);
    bool is_text = field->kind == LEAT_JSON_STRING && !numbers_is_one(text) && !is_marker(text);
    call->total->set = true;
    if (!is_text) {
        TRY(check_code(call, text));
        return exact_read_compared(&column->numbers, call->ctx, text, &call->total->number,
                                   &call->total->text);
    }
    call->total->text = column_json(field);
    return time_order_check(&column->times, call->ctx, call->total->text);
}

static int compare_texts(const struct call *call, leat_bytes one, leat_bytes other)
{
    const struct time_order *times = &call->column->times;
    int order = leat_bytes_compare(sorted_order(call->ctx, times, one),
                                   sorted_order(call->ctx, times, other));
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

static leat_status add_with_text(const struct call *call, const struct total *later)
{
    struct total *total = call->total;
    if (total->set && has_string(total) != has_string(later)) {
        return refuse_mix(call, has_string(total) ? total->text : later->text);
    }
    if (!has_string(later)) {
        take_number(call, later);
    } else if (!total->set || (compare_texts(call, later->text, total->text) > 0) ==
                                  column_is_upper(call->column)) {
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
    return text.size == 0 ? column_write_number(call, at) : mempcpy(at, text.data, text.size);
}

leat_bytes extreme_entry(const struct call *call)
{
    leat_bytes json = call->total->text;
    if (json.size == 0) {
        return sorted_number(call);
    }
    call->column->had_text |= has_string(call->total);
    unsigned char first = column_is_upper(call->column) ? BELOW_NUMBERS : ABOVE_NUMBERS;
    struct stored_key order =
        stored_key_begin(call->ctx, sorted_order(call->ctx, &call->column->times, json), 0);
    struct total entry = {.text = has_string(call->total) ? (leat_bytes){&first, 1}
                                                          : sorted_number(call)};
    total_append(call->ctx, &entry, stored_key_bytes(&order));
    total_append(call->ctx, &entry, json);
    return entry.text;
}

static bool is_text_entry(leat_bytes entry)
{
    unsigned char first = *(const unsigned char *)entry.data;
    return first == BELOW_NUMBERS || first == ABOVE_NUMBERS;
}

/* Returns nothing for a number without digits. */
static leat_bytes json_of_entry(leat_context *ctx, leat_bytes entry)
{
    leat_bytes json = stored_after(entry, is_text_entry(entry) ? 1 : sizeof(decimal)), order;
    if (json.size > 0) {
        (void)stored_key_take(ctx, &json, &order);
    }
    return json;
}

/* Texts come after all numbers. The first text of a group has just joined it, which sets
 * `had_text`. The first number of a group of texts is alone, and so has a text as its neighbour. */
static leat_status check_for_text(const struct call *call, struct values *values)
{
    struct values last = {values->ctx,
                          values->store,
                          values->prefixes,
                          values->pane_count,
                          !values->descending,
                          .listed = values->listed,
                          .listed_count = values->listed_count};
    struct values *read = call->column->had_text ? &last : values;
    if (read == values && (values->listed != NULL || values->count > 1)) {
        return LEAT_OK;
    }
    leat_status status = values_next(read);
    if (status == LEAT_OK && is_text_entry(read->value)) {
        status = refuse_mix(call, json_of_entry(call->ctx, read->value));
    }
    values_close(&last);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status extreme_finish(const struct call *call, struct values *values)
{
    TRY(values_next(values));
    call->total->set = true;
    leat_bytes json = json_of_entry(call->ctx, values->value);
    if (json.size == 0) {
        call->total->number = sorted_read_number(values->value);
    } else {
        total_append(call->ctx, call->total, json);
    }
    return is_text_entry(values->value) ? LEAT_OK : check_for_text(call, values);
}
