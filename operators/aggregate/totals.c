/* SPDX-License-Identifier: Apache-2.0 */
#include "totals.h"

#include "../base/stored.h"

#include <string.h>

enum { FIXED_SIZE = 25 /* of a stored total, without its text, at most */ };

/* All zero = there was no value. */
struct total {
    decimal number;  /* sum, min, max, avg */
    bool set;        /* number */
    uint64_t count;  /* count, avg */
    int64_t time;    /* first, last: of their record */
    leat_bytes text; /* first, last, list: JSON, empty = none; a view, or at the begin of `own` */
    char *own;
    size_t room; /* of `own` */
};

struct total *totals_none(leat_context *ctx, const struct columns *columns)
{
    size_t size = columns->count * sizeof(struct total);
    return memset(leat_scratch(ctx, size), 0, size);
}

/* ---- Of a record ---- */

static leat_status take_field(leat_context *ctx, struct column *column,
                              const leat_json_field *field, struct total *total)
{
    switch (column->function) {
    case COLUMN_COUNT:
        return LEAT_OK;
    case COLUMN_SUM:
    case COLUMN_MIN:
    case COLUMN_MAX:
    case COLUMN_AVG:
        total->set = true;
        return numbers_read(&column->numbers, ctx, leat_json_bytes(ctx, field), &total->number);
    case COLUMN_FIRST:
    case COLUMN_LAST:
    case COLUMN_LIST:
        total->text = field->text;
        if (field->kind == LEAT_JSON_STRING) { /* with its quotes */
            total->text = (leat_bytes){(const char *)field->text.data - 1, field->text.size + 2};
        }
        return LEAT_OK;
    }
    return LEAT_ERR_FATAL;
}

/* ---- Adding ---- */

static void append_text(leat_context *ctx, struct total *total, leat_bytes more)
{
    size_t size = total->text.size + more.size;
    if (size > total->room) {
        total->room = 2 * size;
        char *own = leat_scratch(ctx, total->room);
        if (total->text.size > 0) {
            memcpy(own, total->text.data, total->text.size);
        }
        total->own = own;
    }
    memcpy(total->own + total->text.size, more.data, more.size);
    total->text = (leat_bytes){total->own, size};
}

/* The first `limit` values of a list; counts them. */
static leat_bytes list_begin(leat_bytes list, size_t limit, size_t *count)
{
    const char *text = list.data;
    bool quoted = false;
    int depth = 0;
    *count = 0;
    for (size_t i = 0; i < list.size; i++) {
        char byte = text[i];
        if (quoted) {
            i += byte == '\\';
            quoted = byte != '"';
        } else if (byte == '"') {
            quoted = true;
        } else if (byte == '[' || byte == '{') {
            depth++;
        } else if (byte == ']' || byte == '}') {
            depth--;
        } else if (byte == ',' && depth == 0 && ++*count == limit) {
            return (leat_bytes){text, i};
        }
    }
    *count += list.size > 0;
    return list;
}

static void report_cut(leat_context *ctx, struct column *column, size_t left_out)
{
    leat_count(ctx, "truncated", (int64_t)left_out);
    if (!column->warned_of_cut) {
        leat_warn_once(ctx, "list_limit",
                       "a list of the column \"%s\" was cut at `list_limit` (%zu items); raise it "
                       "to keep more. The metric truncated counts the items left out",
                       column->name, column->list_limit);
        column->warned_of_cut = true;
    }
}

/* What of `later` fits behind `list`. */
static leat_bytes cut_list(leat_context *ctx, struct column *column, leat_bytes list,
                           leat_bytes later)
{
    /* A value and its comma take two bytes at least: short lists need no counting. */
    if ((list.size + later.size) / 2 < column->list_limit) {
        return later;
    }
    size_t count = 0, more = 0;
    (void)list_begin(list, SIZE_MAX, &count);
    (void)list_begin(later, SIZE_MAX, &more);
    size_t room = column->list_limit - count;
    if (more <= room) {
        return later;
    }
    report_cut(ctx, column, more - room);
    return room == 0 ? (leat_bytes){0} : list_begin(later, room, &more);
}

static void add_list(leat_context *ctx, struct column *column, struct total *total,
                     leat_bytes later)
{
    later = cut_list(ctx, column, total->text, later);
    if (later.size == 0) {
        return;
    }
    if (total->text.size > 0) {
        append_text(ctx, total, (leat_bytes){",", 1});
    }
    append_text(ctx, total, later);
}

static void replace(leat_context *ctx, struct total *total, const struct total *by)
{
    total->time = by->time;
    total->text.size = 0;
    append_text(ctx, total, by->text);
}

static leat_status add_later(leat_context *ctx, struct column *column, struct total *total,
                             const struct total *later)
{
    enum column_function function = column->function;
    bool none = total->text.size == 0;
    switch (function) {
    case COLUMN_COUNT:
        total->count += later->count;
        return LEAT_OK;
    case COLUMN_SUM:
    case COLUMN_AVG:
        total->count += later->count;
        total->set = total->set || later->set;
        return numbers_add(&column->numbers, ctx, &total->number, later->number);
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
        if (later->text.size > 0 && (none || later->time < total->time)) {
            replace(ctx, total, later);
        }
        return LEAT_OK;
    case COLUMN_LAST:
        if (later->text.size > 0 && (none || later->time >= total->time)) {
            replace(ctx, total, later);
        }
        return LEAT_OK;
    case COLUMN_LIST:
        add_list(ctx, column, total, later->text);
        return LEAT_OK;
    }
    return LEAT_ERR_FATAL;
}

leat_status totals_add_record(leat_context *ctx, const struct columns *columns,
                              struct total *totals, const leat_record *record)
{
    leat_status status = LEAT_OK;
    size_t size = columns->count * sizeof *columns->fields;
    leat_json_field *fields = memcpy(leat_scratch(ctx, size), columns->fields, size);
    bool bare = record->value.data == NULL && columns->by_record; /* count() counts it */
    if (columns->by_field && !bare) {
        status = leat_json_read(ctx, record->value, fields, columns->count);
    }
    for (size_t i = 0; status == LEAT_OK && i < columns->count; i++) {
        struct column *column = &columns->column[i];
        struct total one = {.count = 1, .time = record->timestamp_ms};
        if (column->by_record && column->function == COLUMN_SUM) {
            leat_json_field constant = {.kind = LEAT_JSON_NUMBER, .text = {"1", 1}};
            status = take_field(ctx, column, &constant, &one);
        } else if (!column->by_record) {
            if (!bare) {
                fields_observe(ctx, &column->watch, record->value, &fields[i]);
            }
            if (fields[i].kind == LEAT_JSON_ABSENT || fields[i].kind == LEAT_JSON_NULL) {
                continue;
            }
            status = take_field(ctx, column, &fields[i], &one);
        }
        status = status == LEAT_OK ? add_later(ctx, column, &totals[i], &one) : status;
    }
    return status;
}

/* ---- In the store ---- */

/* What is kept for a function, in this order. */
static const struct parts {
    bool number, count, time, text;
} parts_of[] = {
    [COLUMN_COUNT] = {.count = true},
    [COLUMN_SUM] = {.number = true},
    [COLUMN_MIN] = {.number = true},
    [COLUMN_MAX] = {.number = true},
    [COLUMN_AVG] = {.number = true, .count = true},
    [COLUMN_FIRST] = {.time = true, .text = true},
    [COLUMN_LAST] = {.time = true, .text = true},
    [COLUMN_LIST] = {.text = true},
};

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
        const struct parts *parts = &parts_of[columns->column[i].function];
        if (parts->number) {
            put(&at, total->set, 1);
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

static bool load(const struct parts *parts, leat_bytes *stored, struct total *total)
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

leat_status totals_add_stored(leat_context *ctx, const struct columns *columns,
                              struct total *totals, leat_bytes stored)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < columns->count; i++) {
        struct total later = {0};
        struct column *column = &columns->column[i];
        status = load(&parts_of[column->function], &stored, &later)
                     ? add_later(ctx, column, &totals[i], &later)
                     : leat_fail(ctx, LEAT_ERR_FATAL, "a stored value ends too early");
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
    const struct parts *parts = &parts_of[function];
    if (parts->text ? total->text.size == 0 : parts->number && !total->set) {
        return write_text(at, "null", 4);
    }
    if (parts->text) {
        bool list = function == COLUMN_LIST;
        at = write_text(at, "[", list);
        at = write_text(at, total->text.data, total->text.size);
        return write_text(at, "]", list);
    }
    if (function == COLUMN_COUNT) {
        return at + decimal_write(total->count, 0, at);
    }
    decimal number =
        function == COLUMN_AVG ? decimal_divide(total->number, total->count) : total->number;
    return at + decimal_write(number, column->numbers.places, at);
}

leat_bytes totals_json(leat_context *ctx, const struct columns *columns, const struct total *totals,
                       const char *bounds)
{
    enum { AROUND = 8 /* "":,[] and a brace */ };
    size_t most = strlen(bounds) + AROUND;
    for (size_t i = 0; i < columns->count; i++) {
        most += strlen(columns->column[i].name) + AROUND + DECIMAL_SIZE + totals[i].text.size;
    }
    char *made = leat_scratch(ctx, most);
    char *at = write_text(made, "{", 1);
    at = write_text(at, bounds, strlen(bounds));
    for (size_t i = 0; i < columns->count; i++) {
        const char *name = columns->column[i].name;
        at = i == 0 ? write_text(at, "\"", 1) : write_text(at, ",\"", 2);
        at = write_text(at, name, strlen(name));
        at = write_text(at, "\":", 2);
        at = write_value(at, &columns->column[i], &totals[i]);
    }
    at = write_text(at, "}", 1);
    return (leat_bytes){made, (size_t)(at - made)};
}
