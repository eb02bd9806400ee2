/* SPDX-License-Identifier: Apache-2.0 */
#include "totals.h"

#include "base/stored.h"
#include "deviation.h"
#include "equality.h"
#include "lists.h"
#include "record/utf8.h"

enum { FIXED_SIZE = 29 /* of a stored total, without its text, at most */ };

struct total *totals_none(leat_context *ctx, const struct columns *columns)
{
    size_t size = columns->count * sizeof(struct total);
    return memset(leat_scratch(ctx, size), 0, size);
}

/* ---- Of a record ---- */

static leat_bytes json_of(const leat_json_field *field)
{
    if (field->kind == LEAT_JSON_STRING) { /* with its quotes */
        return (leat_bytes){(const char *)field->text.data - 1, field->text.size + 2};
    }
    return field->text;
}

static leat_status read_number(leat_context *ctx, struct column *column, leat_bytes text,
                               struct total *total)
{
    total->set = true;
    return numbers_read(&column->numbers, ctx, text, &total->number);
}

static leat_status read_top(leat_context *ctx, const struct columns *columns,
                            const struct column *column, struct total *total)
{
    if (column->shown.text == NULL) {
        char text[DECIMAL_SIZE];
        size_t size = decimal_write(total->number, column->numbers.places, text);
        total->text = top_item(ctx, total->number, 0, (leat_bytes){text, size});
        return LEAT_OK;
    }
    const leat_json_field *shown = NULL;
    leat_status status = arguments_get(columns->arguments, ctx, column->shown.index, &shown);
    total->text = top_item(ctx, total->number, total->time,
                           shown == NULL ? (leat_bytes){"null", 4} : json_of(shown));
    return status;
}

static leat_status refuse_no_string(leat_context *ctx, const struct column *column, leat_bytes json)
{
    const char *function = column_function_name(column->function);
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "\"%.200s\" is %s; %s needs a string. Use %.3s for numbers, or "
                     "CAST(... AS TEXT) to compare them as text",
                     column->argument.text, leat_utf8_excerpt(json.data, json.size).text, function,
                     function);
}

static leat_status read_argument(leat_context *ctx, const struct columns *columns,
                                 struct column *column, const leat_json_field *field,
                                 struct total *total)
{
    enum column_function function = column->function;
    if (column->parts.number || function == COLUMN_TOP) {
        leat_status status = read_number(ctx, column, leat_json_bytes(ctx, field), total);
        if (status != LEAT_OK) {
            *total = (struct total){0};
            bool excused = arguments_excuse(columns->arguments, ctx, column->argument.index);
            return excused ? LEAT_OK : status;
        }
        if (function == COLUMN_STDDEV) {
            total->text = deviation_square(ctx, total->number);
        }
        return function == COLUMN_TOP ? read_top(ctx, columns, column, total) : LEAT_OK;
    }
    if (function == COLUMN_COUNT) {
        return LEAT_OK;
    }
    total->text = json_of(field);
    if (function == COLUMN_DISTINCT) {
        total->count = 0; /* Only the store knows whether the value is new. */
    }
    if ((function == COLUMN_MIN_TEXT || function == COLUMN_MAX_TEXT) &&
        field->kind != LEAT_JSON_STRING) {
        return refuse_no_string(ctx, column, total->text);
    }
    return LEAT_OK;
}

static leat_status read_column(leat_context *ctx, const struct columns *columns,
                               struct column *column, const leat_record *record,
                               struct total *total)
{
    const leat_json_field *field = NULL;
    if (column->filter.text != NULL) {
        leat_status status = arguments_get(columns->arguments, ctx, column->filter.index, &field);
        if (field == NULL) {
            return status;
        }
    }
    if (column->source != COLUMN_OF_ARGUMENT) {
        total->count = 1;
        if (column->function == COLUMN_COUNT) {
            return LEAT_OK;
        }
        bool whole = column->source == COLUMN_OF_VALUE;
        return read_number(ctx, column, whole ? record->value : (leat_bytes){"1", 1}, total);
    }
    leat_status status = arguments_get(columns->arguments, ctx, column->argument.index, &field);
    if (field == NULL) {
        return status;
    }
    total->count = 1;
    total->time = record->timestamp_ms;
    return read_argument(ctx, columns, column, field, total);
}

leat_status totals_read(leat_context *ctx, const struct columns *columns, const leat_record *record,
                        struct total *totals)
{
    leat_status status = arguments_bind(columns->arguments, ctx, record, columns->by_record);
    for (size_t i = 0; status == LEAT_OK && i < columns->count; i++) {
        status = read_column(ctx, columns, &columns->column[i], record, &totals[i]);
    }
    return status;
}

/* ---- Adding ---- */

/* The bytes of a JSON string, behind its opening quote. */
static leat_bytes string_bytes(leat_context *ctx, leat_bytes json)
{
    leat_bytes quoted = equality_canonical(ctx, json);
    return (leat_bytes){quoted.data, quoted.size - 1};
}

/* Whether a column that keeps one value prefers the later one. Both totals have a value. */
static bool prefers_later(leat_context *ctx, enum column_function function,
                          const struct total *total, const struct total *later)
{
    if (function == COLUMN_FIRST || function == COLUMN_LAST) {
        return (later->time < total->time) == (function == COLUMN_FIRST);
    }
    if (function == COLUMN_EARLIEST || function == COLUMN_LATEST) {
        return function == COLUMN_LATEST;
    }
    int order = equality_compare(string_bytes(ctx, later->text), string_bytes(ctx, total->text));
    return function == COLUMN_MIN_TEXT ? order < 0 : order > 0;
}

static leat_status add_sum(leat_context *ctx, const struct column *column, struct total *total,
                           const struct total *later)
{
    total->count += later->count;
    total->set = total->set || later->set;
    return numbers_add(&column->numbers, ctx, &total->number, later->number);
}

static leat_status add_later(leat_context *ctx, struct column *column, struct total *total,
                             const struct total *later)
{
    enum column_function function = column->function;
    switch (function) {
    case COLUMN_COUNT:
        total->count += later->count;
        return LEAT_OK;
    case COLUMN_STDDEV:
        deviation_add(ctx, total, later->text);
        return add_sum(ctx, column, total, later);
    case COLUMN_SUM:
    case COLUMN_AVG:
        return add_sum(ctx, column, total, later);
    case COLUMN_MIN:
    case COLUMN_MAX:
        if (later->set &&
            (!total->set || (function == COLUMN_MIN ? later->number < total->number
                                                    : later->number > total->number))) {
            total->number = later->number;
            total->set = true;
        }
        return LEAT_OK;
    case COLUMN_FIRST:
    case COLUMN_LAST:
    case COLUMN_EARLIEST:
    case COLUMN_LATEST:
    case COLUMN_MIN_TEXT:
    case COLUMN_MAX_TEXT:
        if (later->text.size > 0 &&
            (total->text.size == 0 || prefers_later(ctx, function, total, later))) {
            total->time = later->time;
            total->text.size = 0;
            total_append(ctx, total, later->text);
        }
        return LEAT_OK;
    case COLUMN_LIST:
        list_add(ctx, column, total, later->text);
        return LEAT_OK;
    case COLUMN_SET:
        set_add(ctx, column, total, later->text);
        return LEAT_OK;
    case COLUMN_TOP:
        top_add(ctx, column, total, later->text);
        return LEAT_OK;
    case COLUMN_DISTINCT:
        if (total->count == 0 && later->count > 0) {
            *total = (struct total){.count = later->count, .time = later->time};
        }
        return LEAT_OK;
    }
    return LEAT_ERR_FATAL;
}

leat_status totals_add(leat_context *ctx, const struct columns *columns, struct total *totals,
                       const struct total *later)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < columns->count; i++) {
        status = add_later(ctx, &columns->column[i], &totals[i], &later[i]);
    }
    return status;
}

/* ---- In the store ---- */

/* Writes `number` and moves on. */
static void put(unsigned char **at, uint64_t number, int size)
{
    stored_put(*at, number, size);
    *at += size;
}

leat_bytes totals_store(leat_context *ctx, const struct columns *columns,
                        const struct total *totals, leat_bytes head)
{
    size_t most = head.size;
    for (size_t i = 0; i < columns->count; i++) {
        most += FIXED_SIZE + totals[i].text.size;
    }
    unsigned char *made = memcpy(leat_scratch(ctx, most), head.data, head.size);
    unsigned char *at = made + head.size;
    for (size_t i = 0; i < columns->count; i++) {
        const struct total *total = &totals[i];
        const struct column_parts *parts = &columns->column[i].parts;
        if (parts->number) {
            *at++ = total->set;
            put(&at, (uint64_t)(total->number >> 64), 8);
            put(&at, (uint64_t)total->number, 8);
        }
        if (parts->count) {
            put(&at, total->count, 8);
        }
        if (parts->time) {
            put(&at, (uint64_t)total->time, 8);
        }
        if (parts->text) {
            put(&at, total->text.size, 4);
        }
        if (parts->text && total->text.size > 0) {
            memcpy(at, total->text.data, total->text.size);
            at += total->text.size;
        }
    }
    return (leat_bytes){made, (size_t)(at - made)};
}

static bool load(const struct column_parts *parts, leat_bytes *stored, struct total *total)
{
    uint64_t set = 0, high = 0, low = 0, size = 0;
    if (parts->number && (!stored_take(stored, &set, 1) || !stored_take(stored, &high, 8) ||
                          !stored_take(stored, &low, 8))) {
        return false;
    }
    total->set = set != 0;
    total->number = (decimal)((unsigned __int128)high << 64 | low);
    if ((parts->count && !stored_take(stored, &total->count, 8)) ||
        (parts->time && !stored_take_time(stored, &total->time)) ||
        (parts->text && !stored_take(stored, &size, 4)) || size > stored->size) {
        return false;
    }
    total->text = (leat_bytes){stored->data, size};
    *stored = (leat_bytes){(const char *)stored->data + size, stored->size - size};
    return true;
}

static leat_status refuse_short(leat_context *ctx)
{
    return leat_fail(ctx, LEAT_ERR_FATAL, "a stored value ends too early");
}

leat_status totals_load(leat_context *ctx, const struct columns *columns, leat_bytes *stored,
                        struct total *totals)
{
    for (size_t i = 0; i < columns->count; i++) {
        if (!load(&columns->column[i].parts, stored, &totals[i])) {
            return refuse_short(ctx);
        }
    }
    return LEAT_OK;
}

leat_status totals_add_stored(leat_context *ctx, const struct columns *columns,
                              struct total *totals, leat_bytes stored)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < columns->count; i++) {
        struct total later = {0};
        struct column *column = &columns->column[i];
        if (!load(&column->parts, &stored, &later)) {
            return refuse_short(ctx);
        }
        status = add_later(ctx, column, &totals[i], &later);
    }
    return status;
}

/* ---- The result ---- */

static char *write_text(char *at, const char *text, size_t size)
{
    memcpy(at, text, size);
    return at + size;
}

static char *write_value(char *at, const struct column *column, const struct total *total)
{
    enum column_function function = column->function;
    int places = column->numbers.places;
    if (function == COLUMN_COUNT || function == COLUMN_DISTINCT) {
        char room[NUMBER_SIZE];
        leat_bytes count = numbers_format((int64_t)total->count, room);
        return write_text(at, count.data, count.size);
    }
    if (function == COLUMN_STDDEV) {
        return total->count < 2 ? write_text(at, "null", 4)
                                : at + deviation_write(total, places, at);
    }
    if (column->parts.text ? total->text.size == 0 : !total->set) {
        return write_text(at, "null", 4);
    }
    if (column->parts.text) {
        bool list = function == COLUMN_LIST || function == COLUMN_SET || function == COLUMN_TOP;
        at = write_text(at, "[", list);
        at = function == COLUMN_TOP ? top_write(at, total->text)
                                    : write_text(at, total->text.data, total->text.size);
        return write_text(at, "]", list);
    }
    decimal number =
        function == COLUMN_AVG ? decimal_divide(total->number, total->count) : total->number;
    return at + decimal_write(number, places, at);
}

leat_bytes totals_result(leat_context *ctx, const struct columns *columns,
                         const struct total *totals, leat_bytes bounds)
{
    enum { AROUND = 8 /* "":,[] and a brace */ };
    size_t most = bounds.size + AROUND;
    for (size_t i = 0; i < columns->shown; i++) {
        most += columns->column[i].name_size + AROUND + DECIMAL_SIZE + totals[i].text.size;
    }
    char *made = leat_scratch(ctx, most);
    if (columns->as_text) {
        return (leat_bytes){made, (size_t)(write_value(made, columns->column, totals) - made)};
    }
    char *at = write_text(made, "{", 1);
    at = write_text(at, bounds.data, bounds.size);
    for (size_t i = 0; i < columns->shown; i++) {
        const struct column *column = &columns->column[i];
        at = i == 0 ? write_text(at, "\"", 1) : write_text(at, ",\"", 2);
        at = write_text(at, column->name, column->name_size);
        at = write_text(at, "\":", 2);
        at = write_value(at, column, &totals[i]);
    }
    at = write_text(at, "}", 1);
    return (leat_bytes){made, (size_t)(at - made)};
}
