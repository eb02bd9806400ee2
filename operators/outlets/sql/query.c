/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/query.h"

#include "record/json.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_SIZE = 24 };

static const struct {
    const char *name;
    enum query_part part;
    bool path; /* a field or a name may or must follow */
} parts[] = {
    {"key", QUERY_KEY, true},        {"value", QUERY_VALUE, true},
    {"header", QUERY_HEADER, true},  {"timestamp", QUERY_TIMESTAMP, false},
    {"topic", QUERY_TOPIC, false},   {"partition", QUERY_PARTITION, false},
    {"offset", QUERY_OFFSET, false},
};
enum { PART_COUNT = sizeof parts / sizeof *parts };

/* ---- Reading the text ---- */

/* A statement on its way: `out` has room for whatever the text can become. */
struct reading {
    struct query *query;
    enum query_dialect dialect;
    const char *at;
    char *out;
    bool ended; /* behind a semicolon */
};

static bool is_name(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

static const char *behind(const char *at, const char *end)
{
    const char *found = strstr(at, end);
    return found == NULL ? at + strlen(at) : found + strlen(end);
}

/* Behind a quoted text. A doubled quote is two texts, one behind the other. */
static const char *skip_quoted(const char *at, bool escapes)
{
    char quote = *at++;
    while (*at != 0 && *at != quote) {
        at += escapes && *at == '\\' && at[1] != 0 ? 2 : 1;
    }
    return *at == 0 ? at : at + 1;
}

/* Comments of PostgreSQL nest. */
static const char *skip_comment(const char *at, bool nests)
{
    int depth = 1;
    for (at += 2; *at != 0 && depth > 0; at++) {
        if (at[0] == '*' && at[1] == '/') {
            depth--;
            at++;
        } else if (nests && at[0] == '/' && at[1] == '*') {
            depth++;
            at++;
        }
    }
    return at;
}

/* $tag$ ... $tag$, or the place itself if none begins here. */
static const char *skip_dollars(const char *at)
{
    const char *end = at + 1;
    while (is_name(*end)) {
        end++;
    }
    if (*end != '$' || (at[1] >= '0' && at[1] <= '9')) {
        return at;
    }
    size_t size = (size_t)(end + 1 - at);
    for (const char *other = end + 1; *other != 0; other++) {
        if (strncmp(other, at, size) == 0) {
            return other + size;
        }
    }
    return end + 1 + strlen(end + 1);
}

/* Behind a comment, or the place itself. */
static const char *skip_comments(const struct reading *reading)
{
    const char *at = reading->at;
    bool mysql = reading->dialect == QUERY_MYSQL;
    bool minuses = at[0] == '-' && at[1] == '-'; /* for MySQL a comment only before a space */
    if ((minuses && (!mysql || (unsigned char)at[2] <= ' ')) || (mysql && *at == '#')) {
        return behind(at, "\n");
    }
    return at[0] == '/' && at[1] == '*' ? skip_comment(at, reading->dialect == QUERY_POSTGRESQL)
                                        : at;
}

/* Behind what may hold a colon that is no parameter, or the place itself. */
static const char *skip_opaque(const struct reading *reading, const char *begin)
{
    const char *at = reading->at;
    bool postgresql = reading->dialect == QUERY_POSTGRESQL;
    if (*at == '\'' || *at == '"') {
        bool e = postgresql && at > begin && (at[-1] == 'E' || at[-1] == 'e') &&
                 (at - 1 == begin || !is_name(at[-2]));
        return skip_quoted(at, *at == '\'' ? e || reading->dialect == QUERY_MYSQL
                                           : reading->dialect == QUERY_MYSQL);
    }
    if (*at == '`' && !postgresql) {
        return skip_quoted(at, false);
    }
    if (*at == '[' && reading->dialect == QUERY_SQLITE) {
        return behind(at, "]");
    }
    if (*at == '$' && postgresql && (at == begin || !is_name(at[-1]))) {
        return skip_dollars(at);
    }
    if (at[0] == ':' && (at[1] == ':' || !is_name(at[1]) || (at[1] >= '0' && at[1] <= '9'))) {
        return at + (at[1] == ':' ? 2 : 1);
    }
    return skip_comments(reading);
}

/* The name that differs least: by length of what both begin with. */
static const char *nearest(const char *name, size_t size)
{
    size_t most = 0;
    const char *found = NULL;
    for (size_t i = 0; i < PART_COUNT; i++) {
        size_t same = 0;
        while (same < size && parts[i].name[same] == name[same]) {
            same++;
        }
        if (same > most) {
            most = same;
            found = parts[i].name;
        }
    }
    return found;
}

static leat_status refuse(leat_context *ctx, const char *name, const char *at, size_t size)
{
    const char *hint = nearest(at, size);
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "\"%s\" has the unknown parameter :%.*s%s%s%s%s; there are :key, :value, "
                     ":value.FIELD, :key.FIELD, :header.NAME, :timestamp, :topic, :partition and "
                     ":offset",
                     name, (int)(size > 60 ? 60 : size), at,
                     hint == NULL ? "" : ", did you mean :", hint == NULL ? "" : hint,
                     hint != NULL && *hint == 'h' ? ".NAME" : "", hint == NULL ? "" : "?");
}

/* The size of the step of a path at `at`, or 0: .name, ."name" or [0]. */
static size_t step_size(const char *at)
{
    bool escaped = false;
    if (at[0] == '[') {
        size_t digits = strspn(at + 1, "0123456789");
        return digits > 0 && at[1 + digits] == ']' ? digits + 2 : 0;
    }
    if (at[0] != '.') {
        return 0;
    }
    size_t size = leat_json_string_size((leat_bytes){at + 1, strlen(at + 1)}, &escaped);
    if (size == 0) {
        size = at[1] == '$' && at[2] == '.';
        while (is_name(at[1 + size]) || (at[1 + size] & 0x80) != 0) {
            size++;
        }
    }
    return size == 0 ? 0 : size + 1;
}

/* :name, :name.a.b, :name.items[0]."unit price" */
static leat_status take_parameter(struct reading *reading, leat_context *ctx, const char *name)
{
    const char *at = reading->at + 1;
    size_t size = 0;
    while (is_name(at[size])) {
        size++;
    }
    size_t whole = size;
    bool header = size == strlen("header") && strncmp(at, "header", size) == 0;
    for (size_t step = 0; !header && at[size] == '.' && (step = step_size(at + whole)) > 0;) {
        whole += step;
    }
    while (header && (at[whole] == '.' || (whole > size && at[whole] == '-')) &&
           is_name(at[whole + 1])) { /* :header.trace-id is one name */
        for (whole++; is_name(at[whole]); whole++) {
        }
    }
    for (size_t i = 0; i < PART_COUNT; i++) {
        bool path = whole > size;
        if (strlen(parts[i].name) != size || strncmp(parts[i].name, at, size) != 0 ||
            (path && !parts[i].path) || (!path && parts[i].part == QUERY_HEADER)) {
            continue;
        }
        struct query *query = reading->query;
        query->parameters[query->count++] = (struct query_parameter){
            parts[i].part, path ? strndup(at + size + 1, whole - size - 1) : NULL};
        reading->out += reading->dialect == QUERY_POSTGRESQL
                            ? snprintf(reading->out, NUMBER_SIZE, "$%zu", query->count)
                            : snprintf(reading->out, NUMBER_SIZE, "?");
        reading->at = at + whole;
        return LEAT_OK;
    }
    return refuse(ctx, name, at, whole);
}

static leat_status read_on(struct reading *reading, leat_context *ctx, const char *name,
                           const char *begin)
{
    const char *comment = skip_comments(reading);
    bool space = comment != reading->at || strchr(" \t\r\n;", *reading->at) != NULL;
    if (reading->ended && !space) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"%s\" holds a second statement; what must change together goes into one, "
            "such as a procedure",
            name);
    }
    const char *end = skip_opaque(reading, begin);
    if (end == reading->at && *end == ':') {
        return take_parameter(reading, ctx, name);
    }
    reading->ended = reading->ended || *reading->at == ';';
    end = end == reading->at ? end + 1 : end;
    size_t size = reading->ended ? 0 : (size_t)(end - reading->at);
    memcpy(reading->out, reading->at, size);
    reading->out += size;
    reading->at = end;
    return LEAT_OK;
}

leat_status query_read(struct query *query, enum query_dialect dialect, leat_context *ctx,
                       const char *name)
{
    const char *text = leat_param_string(ctx, name);
    *query = (struct query){0};
    if (text[strspn(text, " \t\r\n")] == 0) {
        return LEAT_OK;
    }
    size_t colons = 0;
    for (const char *at = text; *at != 0; at++) {
        colons += *at == ':';
    }
    query->text = calloc(strlen(text) + colons * NUMBER_SIZE + 1, 1);
    query->parameters = calloc(colons + 1, sizeof *query->parameters);
    query->fields = calloc(colons + 1, sizeof *query->fields);
    if (query->text == NULL || query->parameters == NULL || query->fields == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    struct reading reading = {.query = query, .dialect = dialect, .at = text, .out = query->text};
    leat_status status = LEAT_OK;
    while (*reading.at != 0 && status == LEAT_OK) {
        status = read_on(&reading, ctx, name, text);
    }
    return status;
}

void query_finish(struct query *query)
{
    for (size_t i = 0; i < query->count; i++) {
        free(query->parameters[i].path);
    }
    free(query->parameters);
    free(query->fields);
    free(query->text);
    *query = (struct query){0};
}

/* ---- Values ---- */

bool query_is_text(leat_bytes bytes)
{
    return leat_utf8_is_text(bytes.data, bytes.size);
}

static leat_bytes keep(leat_context *ctx, const void *data, size_t size)
{
    char *copy = leat_scratch(ctx, size + 1);
    if (size > 0) {
        memcpy(copy, data, size);
    }
    copy[size] = 0;
    return (leat_bytes){copy, size};
}

static struct query_value number(leat_context *ctx, int64_t number)
{
    char text[NUMBER_SIZE];
    int size = snprintf(text, sizeof text, "%" PRId64, number);
    return (struct query_value){QUERY_NUMBER, keep(ctx, text, (size_t)size)};
}

static struct query_value whole(leat_bytes bytes)
{
    return (struct query_value){bytes.data == NULL ? QUERY_NULL : QUERY_BYTES, bytes};
}

static struct query_value field_value(leat_context *ctx, const leat_json_field *field)
{
    leat_bytes text = field->text;
    switch (field->kind) {
    case LEAT_JSON_ABSENT:
    case LEAT_JSON_NULL:
        return (struct query_value){0};
    case LEAT_JSON_STRING:
        if (field->escaped) {
            char *copy = leat_scratch(ctx, text.size + 1);
            text = (leat_bytes){copy, leat_json_unescape(text, copy)};
            copy[text.size] = 0;
            return (struct query_value){QUERY_TEXT, text};
        }
        return (struct query_value){QUERY_TEXT, keep(ctx, text.data, text.size)};
    default:
        return (struct query_value){
            field->kind == LEAT_JSON_NUMBER                                   ? QUERY_NUMBER
            : field->kind == LEAT_JSON_TRUE || field->kind == LEAT_JSON_FALSE ? QUERY_BOOLEAN
                                                                              : QUERY_TEXT,
            keep(ctx, text.data, text.size)};
    }
}

/* All fields that are asked of the key or of the value, in one scan. A null has none. */
static leat_status bind_fields(const struct query *query, leat_context *ctx, enum query_part part,
                               leat_bytes json, struct query_value *values)
{
    leat_json_field *fields = query->fields;
    size_t count = 0;
    for (size_t i = 0; i < query->count; i++) {
        if (query->parameters[i].part == part && query->parameters[i].path != NULL) {
            fields[count++] = (leat_json_field){.name = query->parameters[i].path, .path = true};
        }
    }
    if (count == 0 || json.data == NULL) {
        return LEAT_OK;
    }
    leat_status status = leat_json_read(ctx, json, fields, count);
    for (size_t i = 0, f = 0; i < query->count && status == LEAT_OK; i++) {
        if (query->parameters[i].part == part && query->parameters[i].path != NULL) {
            fields_observe(ctx, &query->parameters[i].watch, json, &fields[f]);
            values[i] = field_value(ctx, &fields[f++]);
            leat_bytes text = values[i].bytes;
            if (text.size > 0 && memchr(text.data, 0, text.size) != NULL) {
                status = leat_fail(ctx, LEAT_ERR_RECORD, "the text of field \"%s\" holds a NUL",
                                   query->parameters[i].path);
            }
        }
    }
    return status;
}

static struct query_value header_value(const leat_record *record, const char *name)
{
    for (uint32_t i = record->header_count; i > 0; i--) {
        if (strcmp(record->headers[i - 1].name, name) == 0) {
            return whole(record->headers[i - 1].value);
        }
    }
    return (struct query_value){0};
}

leat_status query_bind(const struct query *query, leat_context *ctx, const leat_record *record,
                       struct query_value *values)
{
    for (size_t i = 0; i < query->count; i++) {
        const struct query_parameter *parameter = &query->parameters[i];
        values[i] = (struct query_value){0};
        if (parameter->part == QUERY_HEADER) {
            values[i] = header_value(record, parameter->path);
        } else if (parameter->part == QUERY_TOPIC) {
            values[i] = (struct query_value){QUERY_TEXT, {record->topic, strlen(record->topic)}};
        } else if (parameter->part == QUERY_TIMESTAMP) {
            values[i] = record->timestamp_ms < 0 ? values[i] : number(ctx, record->timestamp_ms);
        } else if (parameter->part == QUERY_PARTITION || parameter->part == QUERY_OFFSET) {
            values[i] =
                number(ctx, parameter->part == QUERY_OFFSET ? record->offset : record->partition);
        } else if (parameter->path == NULL) {
            values[i] = whole(parameter->part == QUERY_KEY ? record->key : record->value);
        }
    }
    leat_status status = bind_fields(query, ctx, QUERY_KEY, record->key, values);
    return status == LEAT_OK ? bind_fields(query, ctx, QUERY_VALUE, record->value, values) : status;
}
