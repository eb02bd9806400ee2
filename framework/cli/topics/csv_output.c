/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/csv_output.h"

#include "leat/json.h"
#include "record/ascii.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct csv_output {
    const char *name;
    bool of_node;
    json_t *indexes; /* the column of each name */
    leat_json_field *cells;
    size_t column_count;
    struct buffer scratch;
};

struct csv_output *csv_output_create(const char *name, enum csv_rows rows)
{
    struct csv_output *output = memory_allocate(sizeof *output);
    output->name = name;
    output->of_node = rows == CSV_OF_NODE;
    output->indexes = json_object();
    return output;
}

static const char *cure_of(const struct csv_output *output)
{
    return output->of_node ? "--output json" : "--format json";
}

/* Free it. */
static char *place_of(const struct csv_output *output, int32_t partition, int64_t offset)
{
    return output->of_node
               ? memory_format("%s, record %" PRId64, output->name, offset)
               : memory_format("%s[%d] offset %" PRId64, output->name, (int)partition, offset);
}

void csv_output_destroy(struct csv_output *output)
{
    if (output == NULL) {
        return;
    }
    json_decref(output->indexes);
    free(output->cells);
    buffer_finish(&output->scratch);
    free(output);
}

/* Valid until the next call. */
static struct bytes text_of(struct csv_output *output, const leat_json_field *field)
{
    if (!field->escaped) {
        return (struct bytes){field->text.data, field->text.size};
    }
    output->scratch.size = 0;
    char *text = (char *)buffer_extend(&output->scratch, field->text.size);
    return (struct bytes){text, leat_json_unescape(field->text, text)};
}

/* A spreadsheet runs a cell that begins with = + - or @ as a formula, unless a ' stands in front.
 * Cells with other separators get quotes too, because readers guess the separator. */
static void append_cell(struct csv_output *output, const leat_json_field *field,
                        struct buffer *text)
{
    if (field->kind == LEAT_JSON_ABSENT || field->kind == LEAT_JSON_NULL) {
        return;
    }
    struct bytes cell = text_of(output, field);
    const char *at = cell.data;
    bool quoted = false;
    for (size_t i = 0; i < cell.size && !quoted; i++) {
        quoted = ascii_is_among(at[i], ",\"\r\n;\t|");
    }
    bool formula = field->kind == LEAT_JSON_STRING && cell.size > 0 && ascii_is_among(*at, "=+-@");
    buffer_append_text(text, quoted ? "\"" : "");
    buffer_append_text(text, formula ? "'" : "");
    for (const char *end = at + cell.size; at < end;) {
        const char *quote = memchr(at, '"', (size_t)(end - at));
        const char *next = quote == NULL ? end : quote + 1;
        buffer_append(text, at, (size_t)(next - at));
        buffer_append_text(text, quote == NULL ? "" : "\"");
        at = next;
    }
    buffer_append_text(text, quoted ? "\"" : "");
}

static void append_row(struct csv_output *output, struct bytes key, struct buffer *text)
{
    size_t begin = text->size;
    if (output->of_node) {
        const leat_bytes cell = {key.data, key.size};
        leat_json_kind kind = key.size == 0               ? LEAT_JSON_NULL
                              : leat_json_is_number(cell) ? LEAT_JSON_NUMBER
                                                          : LEAT_JSON_STRING;
        append_cell(output, &(leat_json_field){.kind = kind, .text = cell}, text);
        buffer_append_text(text, ",");
    }
    for (size_t i = 0; i < output->column_count; i++) {
        buffer_append_text(text, i == 0 ? "" : ",");
        append_cell(output, &output->cells[i], text);
    }
    /* Readers skip an empty line. */
    buffer_append_text(text, text->size == begin ? "\"\"\n" : "\n");
}

static void set_index(struct csv_output *output, struct bytes name, json_int_t index)
{
    ensure(json_object_setn_new_nocheck(output->indexes, name.data, name.size,
                                        json_integer(index)) == 0);
}

/* Leaves the names in the cells. */
static void take_columns(struct csv_output *output, leat_bytes object)
{
    struct buffer cells = {0};
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        struct bytes text = text_of(output, &name);
        if (json_object_getn(output->indexes, text.data, text.size) == NULL) {
            set_index(output, text, (json_int_t)output->column_count++);
            buffer_append(&cells, &name, sizeof name);
        }
    }
    output->cells = cells.size == 0 ? NULL : memory_copy(cells.data, cells.size);
    buffer_finish(&cells);
}

static enum status refuse_field(const struct csv_output *output, int32_t partition, int64_t offset,
                                struct bytes name, struct error *error)
{
    AUTO_FREE char *place = place_of(output, partition, offset);
    return error_set(
        error, STATUS_FATAL, ERROR_OTHER,
        "%s: the field \"%s\" has no column in the CSV, because the first object gave the "
        "header; %s prints all fields, or give each record the same fields with a SELECT",
        place, leat_utf8_excerpt(name.data, name.size).text, cure_of(output));
}

static bool is_object(leat_bytes value)
{
    size_t at = 0;
    return value.data != NULL && leat_json_scan(value, NULL, 0, &at) == NULL &&
           ((const char *)value.data)[strspn(value.data, " \t\r\n")] == '{';
}

static enum status refuse_value(const struct csv_output *output, int32_t partition,
                                const struct broker_record *record, struct error *error)
{
    AUTO_FREE char *place = place_of(output, partition, record->offset);
    if (record->value.data == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "%s: the record is a tombstone, and CSV cannot delete a row; %s prints "
                         "all records",
                         place, cure_of(output));
    }
    return error_set(error, STATUS_FATAL, ERROR_OTHER,
                     "%s: the value is not a JSON object with fields, so it is no row of CSV; it "
                     "begins with \"%s\"; %s prints all records",
                     place, leat_utf8_excerpt(record->value.data, record->value.size).text,
                     cure_of(output));
}

enum status csv_output_print(struct csv_output *output, int32_t partition,
                             const struct broker_record *record, struct buffer *text,
                             struct error *error)
{
    leat_bytes object = {record->value.data, record->value.size};
    bool good = is_object(object);
    if (good && output->column_count == 0) {
        take_columns(output, object);
        good = output->column_count > 0;
        if (good) {
            append_row(output, bytes_of("key"), text);
        }
    }
    if (!good) {
        return refuse_value(output, partition, record, error);
    }
    memset(output->cells, 0, output->column_count * sizeof *output->cells);
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        struct bytes key = text_of(output, &name);
        const json_t *known = json_object_getn(output->indexes, key.data, key.size);
        if (known == NULL && value.kind == LEAT_JSON_NULL) {
            continue;
        }
        if (known == NULL) {
            return refuse_field(output, partition, record->offset, key, error);
        }
        json_int_t index = json_integer_value(known);
        /* Of a name that occurs twice the first counts, as in the operators. */
        if (output->cells[index].kind == LEAT_JSON_ABSENT) {
            output->cells[index] = value;
        }
    }
    append_row(output, record->key, text);
    return STATUS_OK;
}
