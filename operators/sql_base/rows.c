/* SPDX-License-Identifier: Apache-2.0 */
/* Makes records of the rows of a statement. A function returns false after an error. */
#include "base/scratch.h"
#include "base/unchanged.h"
#include "functions/arguments.h"
#include "functions/zones.h"
#include "kept_fields.h"
#include "spread.h"
#include "statement.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

/* ---- Key, value, timestamp and headers ---- */

/* A field alone keeps its text. Once a key was an INTEGER, only a point shows a second form. */
static bool check_field_as_key(struct statement *statement, int index, leat_bytes text)
{
    const struct result_column *column = &statement->columns[index];
    const struct leat_json_pick *pick = NULL;
    struct sql_value number;
    const struct node *field = statement->tree->select->columns.items[index].expression;
    if (field == NULL || field->type != NODE_FIELD || !field->as_bytes ||
        ((column->key_forms & KINDS_INTEGER) != 0 && memchr(text.data, '.', text.size) == NULL)) {
        return true;
    }
    (void)record_table_field(statement->database, field->field, &pick);
    return pick == NULL || pick->value.kind != LEAT_JSON_NUMBER ||
           !sql_value_of_json(&statement->database->context, &pick->value, false, &number) ||
           fabs(number.kind == KIND_REAL ? number.real : 0) >= 0x1p63 ||
           statement_check_key(statement, index, &number);
}

static bool read_bytes(struct statement *statement, int index, leat_bytes *bytes)
{
    const struct result_column *column = &statement->columns[index];
    struct sql_value *value = &statement->database->result;
    if (!statement_column(statement, index, value)) {
        return false;
    }
    if (column->role == COLUMN_KEY && sql_is(value, KINDS_NUMBER | KINDS_TIME) &&
        !statement_check_key(statement, index, value)) {
        return false;
    }
    if (column->role == COLUMN_KEY &&
        !sql_is(value, KINDS_NUMBER | KINDS_TIME | KINDS_BOOLEAN | KINDS_INTERVAL) &&
        value->kind != KIND_NULL && !check_field_as_key(statement, index, value->text)) {
        return false;
    }
    if (value->kind == KIND_BOOLEAN && column->role != COLUMN_KEY) {
        *value = sql_word_of(value);
    }
    struct sql_context *context = &statement->database->context;
    if (value->kind != KIND_NULL && value->kind != KIND_TEXT &&
        (!sql_zone_write(context, column->role == COLUMN_KEY ? NULL : context->zone.rules, true,
                         value) ||
         !sql_make_text(context, value))) {
        return false;
    }
    *bytes = value->kind == KIND_NULL ? (leat_bytes){0} : value->text;
    return true;
}

static bool looks_like_seconds(int64_t ms)
{
    return ms >= 1000000000 && ms < 10000000000;
}

static bool read_timestamp(struct statement *statement, int index, int64_t *timestamp_ms)
{
    struct database *database = statement->database;
    struct sql_value *value = &database->result;
    if (!statement_column(statement, index, value)) {
        return false;
    }
    bool is_number = value->kind == KIND_INTEGER;
    if (!statement_make_ms(statement, "timestamp", value)) {
        return false;
    }
    if (value->kind == KIND_NULL) {
        *timestamp_ms = -1;
        return true;
    }
    if (value->integer < 0) {
        return sql_fail(&database->context,
                        "timestamp is \"%" PRId64
                        "\"; expected an INTEGER of ms since 1970, or NULL",
                        value->integer);
    }
    /* The record's own time shows whether the job is at home in 1970. */
    if (is_number && looks_like_seconds(value->integer) &&
        (database->row.record == NULL || !looks_like_seconds(database->row.record->timestamp_ms))) {
        return sql_fail(
            &database->context,
            "the column timestamp is %" PRId64 ", which is in 1970 as milliseconds; if it "
            "counts seconds, multiply it by 1000, and else write to_timestamp(x / 1000.0)",
            value->integer);
    }
    *timestamp_ms = value->integer > 0 ? value->integer : *timestamp_ms;
    return true;
}

/* Copies the headers that no column names into an array that also has room for the columns. */
static leat_header *keep_headers(const struct statement *statement, leat_context *ctx,
                                 leat_record *record)
{
    leat_header *headers = leat_scratch(
        ctx, (record->header_count + (size_t)statement->header_count) * sizeof *headers);
    uint32_t count = 0;
    for (uint32_t i = 0; i < record->header_count; i++) {
        bool replaced = false;
        for (int j = 0; j < statement->column_count; j++) {
            const struct result_column *column = &statement->columns[j];
            replaced |=
                column->role == COLUMN_HEADER && strcmp(column->name, record->headers[i].name) == 0;
        }
        if (!replaced) {
            headers[count++] = record->headers[i];
        }
    }
    record->headers = headers;
    record->header_count = count;
    return headers;
}

static bool add_header(struct statement *statement, int index, leat_header *headers,
                       uint32_t *count)
{
    leat_header header = {statement->columns[index].name};
    bool read = read_bytes(statement, index, &header.value);
    if (headers != NULL && header.value.data != NULL) {
        headers[(*count)++] = header;
    }
    return read;
}

/* ---- The fields of the new value. Each begins with a comma. ---- */

static bool add_computed(struct statement *statement, int index)
{
    struct result_column *column = &statement->columns[index];
    struct sql_context *context = &statement->database->context;
    struct sql_value *value = &statement->database->result;
    if (!statement_column(statement, index, value)) {
        return false;
    }
    if (value->kind == KIND_DOCUMENT && !sql_open_document(context, value)) {
        return false;
    }
    if (value->kind == KIND_INSTANT && !sql_zone_write(context, context->zone.rules, true, value)) {
        return false;
    }
    const char *wrong = sql_add_json(&statement->json, value);
    if (wrong == NULL) {
        return true;
    }
    const struct node *origin =
        node_origin(statement->tree->select->columns.items[index].expression);
    origin = origin != NULL && origin->type == NODE_CASE
                 ? node_origin(origin->children[origin->count - 1])
                 : origin;
    bool is_key = origin != NULL && origin->type == NODE_PART && origin->operation == PART_KEY;
    return sql_fail(context, "\"%s\" is %s, which JSON cannot hold%s", column->name, wrong,
                    is_key ? "; if the key is binary, give its source a key_format, such as long"
                           : "");
}

/* Returns whether a number of JSON is written as a DECIMAL without a scale would be. */
static bool is_plain_decimal(leat_bytes number)
{
    enum { SIZE_LIMIT = 18 }; /* Any such number fits a long decimal, or 64 bits. */
    const char *at = number.data, *end = at + number.size;
    at += *at == '-';
    bool is_plain = number.size <= SIZE_LIMIT && *at != '0';
    for (; is_plain && at < end; at++) {
        is_plain = *at == '.' ? end[-1] != '0' : *at <= '9';
    }
    return is_plain;
}

static inline bool cast_keeps_number(const struct sql_cast *cast, leat_bytes number)
{
    int64_t integer = 0;
    if (cast->target == CAST_INTEGER) { /* -0 becomes 0. */
        return sql_read_integer(number, &integer) && (integer != 0 || number.size == 1);
    }
    return cast->target == CAST_DECIMAL && cast->precision < 0 && is_plain_decimal(number);
}

/* Copies a field whose cast would not change its text, and returns whether it did. A job in SQL
 * casts each column, and reading and writing it anew takes a fifth of a simple job's time. */
static inline bool copy_cast_field(struct statement *statement, const struct node *node)
{
    struct database *database = statement->database;
    if (statement->running != NULL || node->type != NODE_CAST ||
        node->children[0]->type != NODE_FIELD ||
        record_table_field(database, node->children[0]->field, &database->found) != NULL ||
        database->found == NULL) {
        return false;
    }
    const leat_json_field *field = &database->found->value;
    bool is_unchanged =
        field->kind == LEAT_JSON_STRING ? node->cast->target == CAST_TEXT && !field->escaped
        : field->kind == LEAT_JSON_OBJECT || field->kind == LEAT_JSON_ARRAY
            ? node->cast->target == CAST_JSON
            : field->kind == LEAT_JSON_NUMBER && cast_keeps_number(node->cast, field->text);
    if (is_unchanged) {
        json_text_add_field(&statement->json, database->found);
    }
    return is_unchanged;
}

static inline bool add_value(struct statement *statement, int index)
{
    const struct result_column *column = &statement->columns[index];
    struct database *database = statement->database;
    /* An outer join or an aggregate function may give a row without the record. */
    if (column->field < 0 || (statement->running != NULL &&
                              sqlite3_column_type(statement->running, index) == SQLITE_NULL)) {
        return copy_cast_field(statement, column->node) || add_computed(statement, index);
    }
    const char *wrong = record_table_field(database, column->field, &database->found);
    if (database->found != NULL) {
        json_text_add_field(&statement->json, database->found);
        return true;
    }
    json_text_add(&statement->json, "null", strlen("null"));
    return wrong == NULL || sql_fail(&database->context, "%s", wrong);
}

static inline bool add_member(struct statement *statement, int index)
{
    const struct result_column *column = &statement->columns[index];
    json_text_add(&statement->json, column->before.data, column->before.size);
    size_t start = statement->json.size;
    if (column->kept != NULL && kept_fields_copy(statement, column->kept)) {
        return true;
    }
    bool read = add_value(statement, index);
    if (column->kept != NULL && read) {
        kept_fields_trim(statement, column->kept, start);
    }
    return read;
}

/* Leaves out a field that is a gap, but still fails if the statement needs that field. */
static bool omit_member(struct statement *statement, int index)
{
    size_t size = statement->json.size;
    bool read = add_member(statement, index);
    statement->json.size = size;
    return read;
}

static bool add_spread(struct statement *statement, int index, bool has_gaps)
{
    struct sql_call call = {&statement->database->context, &statement->columns[index].site};
    struct sql_value object;
    if (!statement_column(statement, index, &object)) {
        return false;
    }
    if (has_gaps && gaps_are_spread(statement, index)) {
        return sql_call_fail(&call, "the row lacks a large column that did not change; name the "
                                    "fields in place of the star");
    }
    if (object.kind == KIND_NULL) {
        return true;
    }
    object.kind = object.kind == KIND_BYTES ? KIND_TEXT : object.kind;
    if (!sql_argument_convert(&call, 'j', &object) ||
        leat_json_root(object.text).kind != LEAT_JSON_OBJECT) {
        return sql_call_fail(&call, "%s is not a JSON object; write x AS NAME in place of the star",
                             sql_describe(&object).text);
    }
    spread_add(&statement->json, object.text);
    return true;
}

static bool end_members(struct statement *statement, leat_bytes *value)
{
    struct json_text *json = &statement->json;
    struct sql_context *context = &statement->database->context;
    json_text_add(json, json->size == 0 ? ",}" : "}", json->size == 0 ? 2 : 1);
    if (json->failed) {
        return sql_fail_for_memory(context);
    }
    json->data[0] = '{';
    *value = (leat_bytes){json->data, json->size};
    return !statement->spreads || spread_merge(context, value);
}

/* ---- Rows ---- */

/* Changes what the present row says of the record. */
static bool read_row(struct statement *statement, bool has_gaps, leat_header *headers,
                     leat_record *out)
{
    bool read = true;
    statement->json.size = 0;
    for (int i = 0; read && i < statement->column_count; i++) {
        enum column_role role = statement->columns[i].role;
        if (role == COLUMN_MEMBER) {
            read = has_gaps && gaps_omit(statement, i) ? omit_member(statement, i)
                                                       : add_member(statement, i);
        } else if (role == COLUMN_KEY || role == COLUMN_VALUE) {
            read = read_bytes(statement, i, role == COLUMN_KEY ? &out->key : &out->value);
        } else if (role == COLUMN_TIMESTAMP) {
            read = read_timestamp(statement, i, &out->timestamp_ms);
        } else if (role == COLUMN_HEADER) {
            read = add_header(statement, i, headers, &out->header_count);
        } else if (role == COLUMN_SPREAD) {
            read = add_spread(statement, i, has_gaps);
        }
    }
    return read && (statement->member_count == 0 || end_members(statement, &out->value));
}

/* The statement is at its first row. */
__attribute__((noinline)) static leat_status forward_rows(struct statement *statement,
                                                          leat_context *ctx, const leat_record *own,
                                                          uint64_t *count)
{
    bool has_gaps =
        statement->member_count > 0 && own->header_count > 0 && unchanged_note(own).data != NULL;
    leat_record kept = *own;
    leat_header *headers = statement->header_count > 0 ? keep_headers(statement, ctx, &kept) : NULL;
    leat_status status;
    do {
        leat_record out = kept;
        if (statement->one_row && *count > 0) {
            return leat_fail(
                ctx, LEAT_ERR_RECORD,
                "%sthe record gives a second row, but a table has one for a key%s",
                sql_label(ctx, statement->tree->label).text,
                leat_is_view(ctx)
                    ? ""
                    : leat_words_either(
                          ctx,
                          "; to take each update as an event, write \"table\": false on the node",
                          "; to take each update as an event, write table = false in its WITH"));
        }
        if (!read_row(statement, has_gaps, headers, &out)) {
            return statement_fail(statement);
        }
        if (has_gaps) {
            scratch_set_header(ctx, &out, UNCHANGED_HEADER, gaps_note(statement));
        }
        status = leat_forward(ctx, 0, &out);
        *count += status == LEAT_OK;
    } while (status == LEAT_OK && statement->plain != NULL &&
             (status = statement_next(statement)) == LEAT_OK);
    return status;
}

leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count)
{
    *count = 0;
    leat_status status = statement_first(statement);
    if (status == LEAT_OK) {
        status = forward_rows(statement, ctx, own, count);
    }
    statement_reset(statement);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}
