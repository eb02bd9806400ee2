/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/query.h"

#include "base/try.h"
#include "base/unchanged.h"
#include "record/extensions/sink_pattern.h"
#include "record/json/json.h"
#include "record/json/similar.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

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

/* The part that a name misspells by its case or by one edit; NULL if none. */
static const char *nearest(const char *at, size_t size)
{
    char name[LEAT_SIMILAR_SIZE];
    (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
    for (size_t i = 0; i < PART_COUNT; i++) {
        if (strcasecmp(name, parts[i].name) == 0 ||
            leat_similar_distance(name, parts[i].name) <= LEAT_SIMILAR_EDIT) {
            return parts[i].name;
        }
    }
    return NULL;
}

/* `first` is the size of the name before its path. A name unlike any part is probably a field. */
static leat_status refuse(leat_context *ctx, const char *name, const char *at, size_t first,
                          size_t size)
{
    const char *part = nearest(at, first);
    int shown = (int)(size > 60 ? 60 : size);
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "\"%s\" has the unknown parameter :%.*s, did you mean :%s%.*s%s?; there are "
                     ":key, :value, :value.FIELD, :key.FIELD, :header.NAME, :timestamp, :topic, "
                     ":partition and :offset",
                     name, shown, at, part == NULL ? "value." : part, part == NULL ? shown : 0, at,
                     part != NULL && *part == 'h' ? ".NAME" : "");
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
        while (leat_sql_is_name(at[1 + size]) || (at[1 + size] & 0x80) != 0) {
            size++;
        }
    }
    return size == 0 ? 0 : size + 1;
}

static size_t name_size(const char *at)
{
    size_t size = 0;
    while (leat_sql_is_name(at[size])) {
        size++;
    }
    return size;
}

/* The size of name, name.a.b, name.items[0]."unit price" or header.trace-id. */
static size_t spelling_size(const char *at)
{
    size_t size = name_size(at);
    size_t whole = size;
    bool header = size == strlen("header") && strncmp(at, "header", size) == 0;
    for (size_t step = 0; !header && at[size] == '.' && (step = step_size(at + whole)) > 0;) {
        whole += step;
    }
    while (header && (at[whole] == '.' || (whole > size && at[whole] == '-')) &&
           leat_sql_is_name(at[whole + 1])) {
        whole += 1 + name_size(at + whole + 1);
    }
    return whole;
}

static bool make_room(struct query *query)
{
    void *parameters = realloc(query->parameters, (query->count + 1) * sizeof *query->parameters);
    query->parameters = parameters != NULL ? parameters : query->parameters;
    return parameters != NULL;
}

/* Splits the path at its dots, as leat_json_read does at first. False: memory is short. */
static bool add_pick(struct query *query, struct query_parameter *field)
{
    enum { STEP_LIMIT = 200 }; /* The scanner refuses JSON that is nested so deeply. */
    if (query->picks[field->part] == NULL) {
        query->picks[field->part] = calloc(1, sizeof(struct leat_picks));
    }
    struct leat_picks *picks = query->picks[field->part];
    struct leat_json_pick *pick = picks == NULL ? NULL : &picks->root;
    const char *at = field->path;
    for (int count = 0; pick != NULL && at != NULL && count < STEP_LIMIT; count++) {
        const struct leat_path_step step = {.name = {at, strcspn(at, ".")}};
        pick = leat_picks_step(picks, pick, &step);
        at = at[step.name.size] == 0 ? NULL : at + step.name.size + 1;
    }
    field->pick = pick;
    return pick != NULL;
}

/* Refuses a name that goes on behind the parameter, because the database would take the rest for
   SQL: :value.unit-price would be :value.unit minus the column price. */
static leat_status check_end(leat_context *ctx, const char *name,
                             const struct query_parameter *parameter, const char *rest)
{
    bool dash =
        rest[0] == '-' && query_is_field(parameter) &&
        ((leat_sql_is_name(rest[1]) && (rest[1] < '0' || rest[1] > '9')) || (rest[1] & 0x80) != 0);
    if (!dash && (rest[0] & 0x80) == 0 && (rest[0] == 0 || strchr(".[$@", rest[0]) == NULL)) {
        return LEAT_OK;
    }
    size_t size = strcspn(rest, " \t\r\n,);");
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "\"%s\" has %s%.*s, but the parameter ends after %s. Put the name of such a "
                     "field in double quotes, as in :value.\"unit-price\", and write an item of a "
                     "list as :value.items[0]%s",
                     name, parameter->name, (int)(size > 60 ? 60 : size), rest, parameter->name,
                     dash ? ". To subtract, put spaces around the minus sign; before text, end the "
                            "field with quotes, as in :value.\"tenant\"-logs"
                          : "");
}

/* The index of the part that the colon at `at` names, or PART_COUNT. A header needs its name. */
static size_t find_part(const char *at)
{
    size_t size = name_size(at + 1), i = 0;
    while (i < PART_COUNT &&
           (strlen(parts[i].name) != size || strncmp(parts[i].name, at + 1, size) != 0)) {
        i++;
    }
    return i < PART_COUNT && parts[i].part == QUERY_HEADER && at[1 + size] != '.' ? PART_COUNT : i;
}

bool query_is_parameter(const char *at)
{
    return find_part(at) < PART_COUNT;
}

leat_status query_add(struct query *query, leat_context *ctx, const char *name, const char *at,
                      size_t *size)
{
    size_t first = name_size(at + 1), whole = spelling_size(at + 1), i = find_part(at);
    bool path = whole > first;
    if (i == PART_COUNT || (path ? !parts[i].path : parts[i].part == QUERY_HEADER)) {
        return refuse(ctx, name, at + 1, first, whole);
    }
    if (parts[i].part == QUERY_TOPIC && leat_extension(ctx, LEAT_SINK_PATTERN) != NULL) {
        leat_warn_of_lost_topic(ctx, ":topic");
    }
    char *spelling = make_room(query) ? strndup(at, whole + 1) : NULL;
    if (spelling == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    struct query_parameter *added = &query->parameters[query->count++];
    *added = (struct query_parameter){
        .part = parts[i].part, .name = spelling, .path = path ? spelling + first + 2 : NULL};
    if (query_is_field(added) && !add_pick(query, added)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    *size = whole + 1;
    /* Other signs may follow a parameter in a template or in Lua, but not in SQL. After a closing
       quote a dash cannot be part of the name. */
    return at[*size] == '-' && at[whole] != '"' ? check_end(ctx, name, added, at + *size) : LEAT_OK;
}

bool query_is_field(const struct query_parameter *parameter)
{
    return parameter->path != NULL && parameter->part != QUERY_HEADER;
}

const struct query_parameter *query_parameter_at(const struct query *query, size_t offset)
{
    for (size_t i = 0; i < query->count; i++) {
        if (query->parameters[i].offset >= offset) {
            return &query->parameters[i];
        }
    }
    return NULL;
}

/* Within a longer string, :timestamp and its like are more often a cast or plain words. */
static leat_status check_quoted(leat_context *ctx, const char *name, struct sql_token string)
{
    for (size_t i = 1; i + 1 < string.size; i++) {
        const char *at = string.text + i;
        if (*at == ':' && !leat_sql_is_name(at[-1]) && query_is_parameter(at) &&
            (i == 1 || strchr("kvh", at[1]) != NULL)) {
            return leat_fail(
                ctx, LEAT_ERR_FATAL,
                "\"%s\" has %.*s inside quotes, where it is not a parameter but that very "
                "text; write it outside the quotes. If the text is meant, end the string "
                "after the colon, and concatenate the rest",
                name, (int)spelling_size(at + 1) + 1, at);
        }
    }
    return LEAT_OK;
}

/* Copies the text into the query, with the marks of the database in place of the parameters. */
static leat_status rewrite(struct query *query, enum sql_dialect dialect, leat_context *ctx,
                           const char *name, const char *at)
{
    char *out = query->text;
    bool ended = false;
    for (struct sql_token token; (token = leat_sql_token(at, dialect)).kind != SQL_END;) {
        if (ended && token.kind != SQL_SPACE && *at != ';') {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"%s\" holds a second statement; what must change together goes into "
                             "one, such as a procedure",
                             name);
        }
        ended = ended || *at == ';';
        if (token.kind == SQL_STRING) {
            TRY(check_quoted(ctx, name, token));
        }
        if (token.kind != SQL_PARAMETER) {
            out = mempcpy(out, at, ended ? 0 : token.size);
            at += token.size;
            continue;
        }
        size_t size = 0;
        TRY(query_add(query, ctx, name, at, &size));
        struct query_parameter *parameter = &query->parameters[query->count - 1];
        parameter->offset = (size_t)(out - query->text);
        out += dialect == SQL_POSTGRESQL ? snprintf(out, NUMBER_SIZE, "$%zu", query->count)
                                         : snprintf(out, NUMBER_SIZE, "?");
        at += size;
        TRY(check_end(ctx, name, parameter, at));
    }
    return LEAT_OK;
}

leat_status query_read(struct query *query, enum sql_dialect dialect, leat_context *ctx,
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
    if (query->text == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    return rewrite(query, dialect, ctx, name, text);
}

void query_finish(struct query *query)
{
    for (size_t i = 0; i < query->count; i++) {
        free(query->parameters[i].name);
    }
    free(query->parameters);
    for (int part = QUERY_KEY; part <= QUERY_VALUE; part++) {
        if (query->picks[part] != NULL) {
            leat_picks_clear(query->picks[part]);
            free(query->picks[part]);
        }
    }
    free(query->text);
    *query = (struct query){0};
}

/* ---- Values ---- */

static struct query_value number(leat_context *ctx, int64_t number)
{
    char text[NUMBER_SIZE];
    int size = snprintf(text, sizeof text, "%" PRId64, number);
    return (struct query_value){.kind = QUERY_NUMBER,
                                .bytes = scratch_copy(ctx, text, (size_t)size)};
}

static struct query_value whole(leat_bytes bytes)
{
    return (struct query_value){.kind = bytes.data == NULL ? QUERY_NULL : QUERY_BYTES,
                                .bytes = bytes};
}

struct query_value query_field_value(leat_context *ctx, const leat_json_field *field)
{
    leat_bytes text = field->text;
    switch (field->kind) {
    case LEAT_JSON_ABSENT:
    case LEAT_JSON_NULL:
        return (struct query_value){0};
    case LEAT_JSON_NUMBER:
        return (struct query_value){QUERY_NUMBER, scratch_copy(ctx, text.data, text.size), text};
    case LEAT_JSON_TRUE:
    case LEAT_JSON_FALSE:
        return (struct query_value){QUERY_BOOLEAN, scratch_copy(ctx, text.data, text.size), text};
    case LEAT_JSON_STRING:
        break;
    default:
        return (struct query_value){QUERY_TEXT, scratch_copy(ctx, text.data, text.size), text};
    }
    leat_bytes quoted = {(const char *)text.data - 1, text.size + 2};
    if (!field->escaped) {
        return (struct query_value){QUERY_TEXT, scratch_copy(ctx, text.data, text.size), quoted};
    }
    char *copy = leat_scratch(ctx, text.size + 1);
    size_t size = leat_json_unescape(text, copy);
    copy[size] = 0;
    return (struct query_value){QUERY_TEXT, {copy, size}, quoted};
}

bool query_is_json(const struct query_value *value, char first)
{
    return value->json.data != NULL && *(const char *)value->json.data == first;
}

leat_bytes query_as_json(const struct query_value *value)
{
    size_t at = 0;
    if (!query_is_json(value, '"')) {
        return value->bytes;
    }
    bool document = leat_json_scan(value->bytes, NULL, 0, &at) == NULL &&
                    leat_json_root(value->bytes).kind != LEAT_JSON_ABSENT;
    return document ? value->bytes : value->json;
}

/* All fields that are asked of the key or of the value, in one scan. A null has none. */
static leat_status bind_fields(const struct query *query, leat_context *ctx, enum query_part part,
                               leat_bytes json, struct query_value *values)
{
    struct leat_picks *picks = query->picks[part];
    if (picks == NULL || json.data == NULL) {
        return LEAT_OK;
    }
    picks->scanned = NULL;
    if (!leat_picks_scan(picks, json) || *(const char *)json.data != '{') {
        TRY(leat_json_read(ctx, json, NULL, 0)); /* It says why the text is not an object. */
    }
    for (size_t i = 0; i < query->count; i++) {
        struct query_parameter *parameter = &query->parameters[i];
        if (parameter->part != part || parameter->pick == NULL) {
            continue;
        }
        bool found = parameter->pick->scan == picks->root.scan;
        if (found && parameter->watch.settled) {
            values[i] = query_field_value(ctx, &parameter->pick->value);
            continue;
        }
        leat_json_field field = found ? parameter->pick->value : (leat_json_field){.path = true};
        field.name = parameter->path;
        if (!found) {
            leat_path_find_rest(json, &field);
        }
        fields_observe(ctx, &parameter->watch, json, &field);
        values[i] = query_field_value(ctx, &field);
    }
    return LEAT_OK;
}

static leat_status check_unchanged(const struct query *query, leat_context *ctx,
                                   const leat_record *record, leat_bytes note)
{
    for (size_t i = 0; i < query->count; i++) {
        const struct query_parameter *parameter = &query->parameters[i];
        if (parameter->part != QUERY_VALUE ||
            (parameter->keeps_stored && !unchanged_is_insert(record))) {
            continue;
        }
        if (parameter->path == NULL ||
            unchanged_find(record, parameter->path).kind == LEAT_JSON_OBJECT) {
            return leat_fail(
                ctx, LEAT_ERR_RECORD,
                "%s lacks the unchanged large values (TOAST) %.*s, which Debezium left "
                "out; for whole rows, set REPLICA IDENTITY FULL on the source table",
                parameter->name, (int)note.size, (const char *)note.data);
        }
        if (unchanged_check(ctx, record, parameter->path) != LEAT_OK) {
            return LEAT_ERR_RECORD;
        }
    }
    return LEAT_OK;
}

bool query_reads_object(const struct query *query)
{
    for (size_t i = 0; i < query->count; i++) {
        if (query->parameters[i].part == QUERY_VALUE && query_is_field(&query->parameters[i])) {
            return true;
        }
    }
    return false;
}

leat_status query_bind(const struct query *query, leat_context *ctx, const leat_record *record,
                       struct query_value *values)
{
    for (size_t i = 0; i < query->count; i++) {
        const struct query_parameter *parameter = &query->parameters[i];
        values[i] = (struct query_value){0};
        bool of_origin = parameter->part == QUERY_TOPIC || parameter->part == QUERY_OFFSET;
        if (of_origin && record->topic == NULL) {
            continue; /* A timer has made the record. */
        }
        if (parameter->part == QUERY_HEADER) {
            values[i] = whole(leat_header_find(record, parameter->path));
        } else if (parameter->part == QUERY_TOPIC) {
            values[i] = (struct query_value){
                .kind = QUERY_TEXT,
                .bytes = {leat_topic_bare(record->topic), strlen(leat_topic_bare(record->topic))}};
        } else if (parameter->part == QUERY_TIMESTAMP) {
            values[i] = record->timestamp_ms < 0 ? values[i] : number(ctx, record->timestamp_ms);
        } else if (parameter->part == QUERY_PARTITION || parameter->part == QUERY_OFFSET) {
            values[i] =
                number(ctx, parameter->part == QUERY_OFFSET ? record->offset : record->partition);
        } else if (parameter->path == NULL) {
            values[i] = whole(parameter->part == QUERY_KEY ? record->key : record->value);
        }
    }
    leat_bytes note = unchanged_note(record);
    if (note.data != NULL && check_unchanged(query, ctx, record, note) != LEAT_OK) {
        return LEAT_ERR_RECORD;
    }
    TRY(bind_fields(query, ctx, QUERY_KEY, record->key, values));
    return bind_fields(query, ctx, QUERY_VALUE, record->value, values);
}
