/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/hbase/testing_gateway.h"

#include "record/base64.h"

#include <stdlib.h>
#include <string.h>

/* Rows and columns are in base64. */
static json_t *schema;
static json_t *cells;     /* for each row and column, the cell as it was put */
static json_t *deletions; /* for each row and family, the highest timestamp */

void gateway_clear(void)
{
    json_decref(schema);
    json_decref(cells);
    json_decref(deletions);
    schema = cells = deletions = NULL;
}

static json_t *member(json_t *object, const char *name)
{
    if (json_object_get(object, name) == NULL) {
        (void)json_object_set_new(object, name, json_object());
    }
    return json_object_get(object, name);
}

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static json_int_t number_of(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static unsigned put(const char *body)
{
    json_t *set = json_loads(body, 0, NULL), *rows = json_object_get(set, "Row");
    for (size_t r = 0; r < json_array_size(rows); r++) {
        json_t *row = json_array_get(rows, r), *given = json_object_get(row, "Cell");
        json_t *stored = member(cells, text_of(row, "key"));
        for (size_t c = 0; c < json_array_size(given); c++) {
            json_t *cell = json_array_get(given, c);
            const char *column = text_of(cell, "column");
            if (number_of(cell, "timestamp") >=
                number_of(json_object_get(stored, column), "timestamp")) {
                (void)json_object_set(stored, column, cell);
            }
        }
    }
    unsigned status = json_array_size(rows) == 0 ? 400 : 200;
    json_decref(set);
    return status;
}

/* Turns the next segment, which is wholly percent-encoded base64url, into base64. */
static const char *take_segment(const char **at, struct buffer *text)
{
    for (; **at == '%'; *at += 3) {
        char c = (char)(leat_hex_digit((*at)[1]) * 16 + leat_hex_digit((*at)[2]));
        buffer_format(text, "%c", c == '-' ? '+' : c == '_' ? '/' : c);
    }
    buffer_append(text, "===", (4 - text->size % 4) % 4);
    *at += **at == '/';
    return buffer_text(text);
}

static unsigned delete_row(const char *resource)
{
    struct buffer row = {0}, family = {0};
    json_t *stored = member(deletions, take_segment(&resource, &row));
    const char *name = take_segment(&resource, &family);
    char *end = NULL;
    json_int_t timestamp = strtoll(resource, &end, 10);
    if (timestamp > number_of(stored, name)) {
        (void)json_object_set_new(stored, name, json_integer(timestamp));
    }
    buffer_finish(&row);
    buffer_finish(&family);
    return strcmp(end, "?e=b64") == 0 ? 200 : 400;
}

/* Families have one letter here. */
static bool is_deleted(const char *row, const json_t *cell)
{
    uint8_t column[4];
    char family[5] = "";
    (void)leat_base64_decode((leat_bytes){text_of(cell, "column"), 4}, LEAT_BASE64_PADDED, column);
    leat_base64_encode((leat_bytes){column, 1}, family);
    return number_of(cell, "timestamp") <= number_of(json_object_get(deletions, row), family);
}

static json_t *scan(void)
{
    json_t *rows = json_array();
    for (void *r = json_object_iter(cells); r != NULL; r = json_object_iter_next(cells, r)) {
        json_t *stored = json_object_iter_value(r), *shown = json_array();
        for (void *c = json_object_iter(stored); c != NULL; c = json_object_iter_next(stored, c)) {
            if (!is_deleted(json_object_iter_key(r), json_object_iter_value(c))) {
                (void)json_array_append(shown, json_object_iter_value(c));
            }
        }
        (void)json_array_append_new(
            rows, json_pack("{s:s,s:o}", "key", json_object_iter_key(r), "Cell", shown));
    }
    return json_pack("{s:o}", "Row", rows);
}

unsigned gateway_mock(const char *method, const char *target, const char *body,
                      struct buffer *answer)
{
    const char *resource = strchr(target + 1, '/') + 1;
    bool of_schema = strcmp(resource, "schema") == 0;
    if (of_schema && strcmp(method, "GET") != 0) {
        gateway_clear();
        schema = json_loads(body, 0, NULL);
        cells = json_object();
        deletions = json_object();
        return 201;
    }
    if (schema == NULL) {
        buffer_append_text(answer, "Not found\r\norg.apache.hadoop.hbase.TableNotFoundException\r\n"
                                   "\tat org.apache.hadoop.hbase\r\n");
        return 404;
    }
    if (strcmp(method, "GET") != 0) {
        return strcmp(method, "PUT") == 0 ? put(body) : delete_row(resource);
    }
    json_t *json = of_schema ? json_incref(schema) : scan();
    char *text = json_dumps(json, JSON_COMPACT);
    buffer_append_text(answer, text);
    free(text);
    json_decref(json);
    return 200;
}
