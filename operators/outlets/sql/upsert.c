/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/upsert.h"

#include "base/try.h"
#include "base/unchanged.h"
#include "outlets/sql/changes.h"
#include "outlets/sql/ignored.h"
#include "record/base64.h"
#include "record/bytes.h"
#include "record/extensions/replaced_rows.h"
#include "record/extensions/wording.h"
#include "record/json/json.h"
#include "record/utf8.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

struct upsert_table upsert_open(const struct statements *statements, enum sql_dialect dialect,
                                leat_context *ctx)
{
    const struct leat_sink_input input = leat_sink_input(ctx);
    bool deletes = statements->tombstones == STATEMENT_UPSERT;
    return (struct upsert_table){.name = statements->upsert,
                                 .dialect = dialect,
                                 .key_column = leat_param_string(ctx, "key_column"),
                                 .input = input,
                                 .deletes = deletes,
                                 .seen = {.is_watched = deletes && !input.has_old_rows,
                                          .gets_old_rows = input.has_old_rows && input.same_key}};
}

size_t upsert_count_keys(const struct upsert_table *table)
{
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++) {
        count += table->columns[i].key;
    }
    return count;
}

bool upsert_takes_bare_key(const struct upsert_table *table, const char *column)
{
    return strcasecmp(column, "key") == 0 || strcasecmp(column, table->key_column) == 0 ||
           (table->input.bare_key != NULL && strcasecmp(column, table->input.bare_key) == 0);
}

/* ---- Values ---- */

bool upsert_decode(leat_context *ctx, struct query_value *value)
{
    if (value->kind != QUERY_TEXT) {
        return false;
    }
    leat_bytes bytes = leat_base64_decode(value->bytes, LEAT_BASE64_PADDED,
                                          leat_scratch(ctx, value->bytes.size + 1));
    if (bytes.data != NULL) {
        *value = (struct query_value){.kind = QUERY_BYTES, .bytes = bytes};
    }
    return bytes.data != NULL;
}

/* Debezium sends bits as a number, and the codec pads them to the longest value of their column. */
static void trim_bits(leat_context *ctx, const char *column, leat_bytes *bits)
{
    char id[96];
    (void)snprintf(id, sizeof id, "varbit:%s", column);
    leat_warn_once(
        ctx, id,
        "column %s: Debezium does not send the length of a varbit, so zeros at its start "
        "are lost; give the source's column the type bit(n) if they count",
        column);
    while (bits->size > 1 && *(const char *)bits->data == '0') {
        *bits = (leat_bytes){(const char *)bits->data + 1, bits->size - 1};
    }
}

static leat_status convert(const struct upsert_column *column, leat_context *ctx,
                           const leat_record *record, struct query_value *value)
{
    if (value->kind == QUERY_NULL) {
        return LEAT_OK;
    }
    if (column->binary && !upsert_decode(ctx, value)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the column %s takes bytes in base64, not \"%s\"",
                         column->name,
                         leat_utf8_excerpt(value->bytes.data, value->bytes.size).text);
    }
    if (column->varbit && value->kind == QUERY_TEXT && changes_is_event(record)) {
        trim_bits(ctx, column->name, &value->bytes);
    }
    if (column->json) {
        /* Debezium sends each value of a JSON column as a string, also a number or a text. */
        leat_bytes json = changes_is_event(record) ? value->bytes : query_as_json(value);
        *value = (struct query_value){.kind = QUERY_BYTES, .bytes = json};
    }
    return LEAT_OK;
}

/* ---- Fields and columns ---- */

void upsert_index_columns(struct upsert_table *table, leat_context *ctx)
{
    size_t size = leat_name_index_slots(table->count) * sizeof *table->by_name.slots;
    table->by_name = leat_name_index_of(memset(leat_scratch(ctx, size), 0, size), table->count);
    for (size_t i = 0; i < table->count; i++) {
        const char *name = table->columns[i].name;
        leat_name_index_add(table->by_name, (leat_bytes){name, strlen(name)}, i);
    }
}

/* The column of exactly that name, else one that differs in case, else the count of columns. */
static size_t find_column(const struct upsert_table *table, leat_bytes name, bool *exact)
{
    size_t similar = table->count, i = 0;
    for (uint32_t search = leat_name_hash(name);
         leat_name_index_next(table->by_name, &search, &i);) {
        const char *column = table->columns[i].name;
        if (strlen(column) != name.size || strncasecmp(column, name.data, name.size) != 0) {
            continue;
        }
        *exact = memcmp(column, name.data, name.size) == 0;
        if (*exact) {
            return i;
        }
        similar = i;
    }
    return similar;
}

/* Puts the members of a scanned object at the places of their columns. With `checks`, one without
   a column may fail the record. */
static leat_status match_members(const struct upsert_table *table, leat_context *ctx,
                                 leat_bytes object, bool checks, leat_json_field *fields)
{
    leat_json_field name;
    leat_json_field field;
    memset(fields, 0, table->count * sizeof *fields);
    for (size_t at = 0; leat_json_next(object, &at, &name, &field);) {
        leat_bytes text = leat_json_bytes(ctx, &name);
        bool exact = false;
        size_t i = find_column(table, text, &exact);
        if (i < table->count && fields[i].kind != LEAT_JSON_ABSENT && exact && !fields[i].path) {
            /* An exact name replaces one that differs in case. */
            const leat_bytes other = {fields[i].name, text.size};
            TRY(checks ? ignored_check(ctx, table->name, other, &fields[i]) : LEAT_OK);
            fields[i].kind = LEAT_JSON_ABSENT;
        }
        if (i < table->count && fields[i].kind == LEAT_JSON_ABSENT) {
            fields[i] = field;
            fields[i].name = text.data;
            fields[i].path = exact;
        } else if (checks && !exact) {
            TRY(ignored_check(ctx, table->name, text, &field));
        }
    }
    return LEAT_OK;
}

static void match_fields(const struct upsert_table *table, leat_context *ctx, leat_bytes object,
                         leat_json_field *fields)
{
    (void)match_members(table, ctx, object, false, fields);
}

static bool is_object(leat_bytes text)
{
    return text.data != NULL && leat_json_root(text).kind == LEAT_JSON_OBJECT &&
           leat_json_scan(text, NULL, 0, &(size_t){0}) == NULL;
}

/* Whether the column is one of those that find the record's row. upsert_list_steps leaves this
   header only on a record whose former primary key is not known. */
static bool finds_row(const struct upsert_table *table, const leat_record *record, size_t column)
{
    return table->may_use_row_key && leat_header_find(record, LEAT_MAY_REPLACE_HEADER).data != NULL
               ? table->columns[column].in_row_key
               : table->columns[column].key;
}

/* Whether one column alone, beside constants, finds the record's row. */
static bool has_single_key(const struct upsert_table *table, const leat_record *record)
{
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++) {
        count += table->columns[i].constant == NULL && finds_row(table, record, i);
    }
    return count == 1;
}

static struct query_value constant_value(const struct leat_constant *constant)
{
    return constant == NULL
               ? (struct query_value){0}
               : (struct query_value){.kind = constant->is_number ? QUERY_NUMBER : QUERY_TEXT,
                                      .bytes = {constant->text, strlen(constant->text)}};
}

/* The key of a `by` list has an item for each column of the input's key. Returns it as an object,
   and any other key as it is. */
static leat_bytes name_items(const struct upsert_table *table, leat_context *ctx, leat_bytes key)
{
    const struct leat_names names = table->input.key;
    if (names.count < 2 || key.size == 0 || *(const char *)key.data != '[' ||
        leat_json_scan(key, NULL, 0, &(size_t){0}) != NULL) {
        return key;
    }
    leat_json_writer *writer = leat_json_begin(ctx);
    leat_json_field name, item;
    size_t count = 0;
    for (size_t at = 0; leat_json_next(key, &at, &name, &item); count++) {
        if (count < names.count) {
            leat_json_put_field(writer, names.items[count], &item);
        }
    }
    const leat_bytes object = leat_json_end(writer);
    return count == names.count ? object : key;
}

/* A column of the primary key that the value lacks is a field of the key, a constant, or the whole
   key. A key that is a JSON string counts without its quotes, as a field does. */
static struct query_value from_key(struct upsert_table *table, leat_context *ctx,
                                   const leat_record *record, leat_bytes key, size_t column)
{
    const struct leat_constant *constant = table->columns[column].constant;
    key = name_items(table, ctx, key);
    if (is_object(key)) {
        leat_json_field *fields = leat_scratch(ctx, table->count * sizeof *fields);
        match_fields(table, ctx, key, fields);
        return fields[column].kind == LEAT_JSON_ABSENT ? constant_value(constant)
                                                       : query_field_value(ctx, &fields[column]);
    }
    if (constant != NULL || key.data == NULL || !has_single_key(table, record)) {
        return constant_value(constant);
    }
    bool escaped = false;
    if (key.size >= 2 && *(const char *)key.data == '"' &&
        leat_json_string_size(key, &escaped) == key.size) {
        const leat_json_field string = {.kind = LEAT_JSON_STRING,
                                        .text = {(const char *)key.data + 1, key.size - 2},
                                        .escaped = escaped};
        return query_field_value(ctx, &string);
    }
    char *text = leat_scratch(ctx, key.size + 1);
    *(char *)mempcpy(text, key.data, key.size) = 0;
    enum query_kind kind = leat_json_is_number(key) ? QUERY_NUMBER
                           : query_is_text(key)     ? QUERY_TEXT
                                                    : QUERY_BYTES;
    return (struct query_value){.kind = kind, .bytes = {text, key.size}};
}

/* ---- The primary key ---- */

/* A bare key has no name, so only the file can say in which column it belongs. */
static leat_status check_bare_key(const struct upsert_table *table, leat_context *ctx,
                                  leat_bytes key, const char *column)
{
    if (upsert_takes_bare_key(table, column) || is_object(key)) {
        return LEAT_OK;
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "the value has no field \"%s\" for the primary key of %s. If the record's key "
        "\"%s\" belongs there, so that records with one key share a row, write %s%s%s; "
        "if the database generates the column, give an INSERT in \"write\"",
        column, table->name, leat_utf8_excerpt(key.data, key.size).text,
        leat_words_either(ctx, "\"key_column\": \"", "params.key_column = '"), column,
        leat_words_either(ctx, "\" in \"params\"", "'"));
}

/* Whether a column of a fixed width would make the text equal to one with fewer blanks. A text of
   the full width comes from such a column itself. */
static bool loses_blanks(const struct upsert_column *column, leat_bytes value)
{
    const char *text = value.data;
    if (column->width == 0 || value.size == 0 || text[value.size - 1] != ' ') {
        return false;
    }
    int characters = 0;
    for (size_t i = 0; i < value.size; i++) {
        characters += (text[i] & 0xc0) != 0x80;
    }
    return characters != column->width;
}

/* The stored row would not tell which key has written it. */
static leat_status check_kept_whole(const struct upsert_table *table, leat_context *ctx,
                                    const struct upsert_column *column, leat_bytes value)
{
    bool rounds = column->cast != NULL && keys_lose_digits(value, column->places);
    if (!rounds && !loses_blanks(column, value)) {
        return LEAT_OK;
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "the column %s, in the primary key of %s, cannot hold %s of \"%s\", so keys that "
        "differ only there would share a row. Give it %s the value in the job",
        column->name, table->name, rounds ? "all digits" : "the last blanks",
        leat_utf8_excerpt(value.data, value.size).text,
        rounds ? "a type with more precision, or round" : "the type varchar, or trim");
}

leat_status upsert_refuse_duplicate(const struct upsert_table *table, leat_context *ctx,
                                    const char *why)
{
    static const char *const fixes[] = {
        [SQL_SQLITE] = "COLLATE BINARY",
        [SQL_POSTGRESQL] = "the type text with a deterministic collation",
        [SQL_MYSQL] = "varchar with COLLATE utf8mb4_nopad_bin (utf8mb4_0900_bin in MySQL)"};
    for (size_t i = 0; i < table->count; i++) {
        if (table->columns[i].key && table->columns[i].merges) {
            return leat_fail(ctx, LEAT_ERR_RECORD,
                             "%.160s; by the collation of %s, in the primary key of %s, the record "
                             "would replace the row of another key. Give the column %s, or write "
                             "equal keys alike, as lower() does",
                             why, table->columns[i].name, table->name, fixes[table->dialect]);
        }
    }
    return leat_fail(ctx, LEAT_ERR_RECORD, "%s", why);
}

leat_status upsert_refuse_wider(const struct upsert_table *table, leat_context *ctx,
                                bool is_tombstone)
{
    return leat_fail(
        ctx, LEAT_ERR_RECORD, "the primary key of %s has more columns than the %s, and %s. %s",
        table->name, leat_words_either(ctx, "input's key", "key of the view"),
        is_tombstone ? "a tombstone lacks them"
                     : "a stored row differs only in those: a former row, or another writer's",
        table->wider_advice);
}

/* The usual cases need no second reading of the key: it is the one column's value, or an object
   with whose members the value begins. */
static bool agrees_plainly(const leat_record *record, const struct upsert_row *row)
{
    const leat_bytes key = record->key;
    const leat_bytes last = row->values[row->count - 1].bytes;
    if (key.size == last.size && memcmp(key.data, last.data, key.size) == 0) {
        return true;
    }
    return key.size > 2 && key.size <= record->value.size && *(const char *)key.data == '{' &&
           memcmp(key.data, record->value.data, key.size - 1) == 0 &&
           ((const char *)record->value.data)[key.size - 1] == ',';
}

/* Whether a tombstone with this record's key would find another row than this record's. */
static bool is_foreign(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                       const struct upsert_row *row)
{
    bool differs = false;
    for (size_t i = row->count - row->keys; i < row->count; i++) {
        const leat_bytes value = row->values[i].bytes;
        struct query_value key = from_key(table, ctx, record, record->key, row->columns[i]);
        if (key.kind == QUERY_NULL) {
            return false; /* Such a tombstone fails anyway. */
        }
        differs |= leat_bytes_compare(key.bytes, value) != 0 &&
                   (table->columns[row->columns[i]].merges || !keys_are_alike(key.bytes, value));
    }
    return differs;
}

/* A record with a value is evidence, and a tombstone fails if the evidence is against it. */
static leat_status watch_key(struct upsert_table *table, leat_context *ctx,
                             const leat_record *record, const struct upsert_row *row)
{
    struct keys_seen *seen = &table->seen;
    if (!seen->is_watched || record->key.data == NULL || row->deleted != seen->has_note ||
        leat_header_find(record, LEAT_REPLACES_HEADER).data != NULL) {
        return LEAT_OK;
    }
    if (!row->deleted) {
        seen->needs_note = !agrees_plainly(record, row) && is_foreign(table, ctx, record, row);
        return seen->needs_note ? LEAT_ERR_RECORD : LEAT_OK; /* keys_write tries the batch again. */
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "the tombstone of %s could delete another key's row, because the sink has "
        "written records whose keys are not the primary key of %.60s. Give a statement in "
        "\"delete\" that finds the rows of :key, or set \"tombstones\" to \"skip\". If those "
        "records were mistakes, correct their rows, and delete the sink's row with the topic "
        "leat.other_keys from its table of positions",
        leat_utf8_excerpt(record->key.data, record->key.size).text, table->name);
}

static leat_status bind_keys(struct upsert_table *table, leat_context *ctx,
                             const leat_record *record, const leat_json_field *fields,
                             struct upsert_row *row)
{
    leat_bytes deleted = changes_deleted_row(record);
    leat_bytes key = deleted.data != NULL ? deleted : record->key;
    for (size_t i = 0; i < table->count; i++) {
        if (!finds_row(table, record, i)) {
            continue;
        }
        struct query_value value = fields[i].kind != LEAT_JSON_ABSENT
                                       ? query_field_value(ctx, &fields[i])
                                       : from_key(table, ctx, record, key, i);
        if (value.kind == QUERY_NULL && row->deleted && table->is_wider &&
            !table->columns[i].in_row_key) {
            return upsert_refuse_wider(table, ctx, true);
        }
        if (value.kind == QUERY_NULL) {
            return leat_fail(ctx, LEAT_ERR_RECORD,
                             "the primary key of %s needs the field \"%s\" in the %s, and not null",
                             table->name, table->columns[i].name,
                             row->deleted ? "key of a tombstone" : "value or the key");
        }
        if (fields[i].kind == LEAT_JSON_ABSENT && !row->deleted) {
            TRY(check_bare_key(table, ctx, record->key, table->columns[i].name));
        }
        TRY(check_kept_whole(table, ctx, &table->columns[i], value.bytes));
        row->columns[row->count] = i;
        row->values[row->count++] = value;
    }
    return watch_key(table, ctx, record, row);
}

/* ---- Replaced rows ---- */

/* Returns the primary key that bind_keys finds for a row, as an object. It is null if it lacks a
   column. A row that is null has only its key. */
static leat_bytes primary_key_of(struct upsert_table *table, leat_context *ctx, leat_bytes row,
                                 leat_bytes key)
{
    leat_json_field *fields = leat_scratch(ctx, 2 * table->count * sizeof *fields);
    leat_json_field *of_key = fields + table->count;
    match_fields(table, ctx, is_object(row) ? row : (leat_bytes){"{}", 2}, fields);
    match_fields(table, ctx, is_object(key) ? key : (leat_bytes){"{}", 2}, of_key);
    leat_json_writer *writer = leat_json_begin(ctx);
    for (size_t i = 0; i < table->count; i++) {
        const leat_json_field *field = fields[i].kind != LEAT_JSON_ABSENT ? &fields[i] : &of_key[i];
        if (!table->columns[i].key) {
            continue;
        }
        if (field->kind == LEAT_JSON_ABSENT || field->kind == LEAT_JSON_NULL) {
            bool is_whole_key =
                field->kind == LEAT_JSON_ABSENT && !is_object(key) && upsert_count_keys(table) == 1;
            return is_whole_key ? key : (leat_bytes){0};
        }
        leat_json_put_field(writer, table->columns[i].name, field);
    }
    return leat_json_end(writer);
}

static size_t count_fields(leat_bytes object)
{
    size_t count = 0;
    leat_json_field name, value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        count++;
    }
    return count;
}

/* Whether the key has just the columns `in_row_key`. That of a ranking also has the rank. */
static bool is_row_key(const struct upsert_table *table, leat_bytes key)
{
    size_t count = is_object(key)
                       ? count_fields(key)
                       : key.data == NULL || leat_json_root(key).kind != LEAT_JSON_OBJECT;
    return table->may_use_row_key && count == table->input.key.count;
}

/* Returns the primary key for a tombstone whose row is not known, or null. With fewer columns than
   its key has, the primary key of a ranking could name the row of another rank. */
static leat_bytes primary_key_of_unknown(struct upsert_table *table, leat_context *ctx,
                                         leat_bytes key, leat_bytes columns)
{
    size_t keys = upsert_count_keys(table);
    for (size_t i = 0; keys == 1 && i < table->count; i++) {
        if (table->columns[i].key && strcasecmp(table->columns[i].name, "key") == 0 &&
            !is_object(key)) {
            return key;
        }
    }
    bool is_ranked = !is_object(key) && is_object(columns);
    return is_ranked && count_fields(columns) > keys
               ? (leat_bytes){0}
               : primary_key_of(table, ctx, (leat_bytes){0}, columns);
}

static bool is_same_key(leat_bytes one, leat_bytes other)
{
    return one.data != NULL && one.size == other.size &&
           memcmp(one.data, other.data, one.size) == 0;
}

size_t upsert_list_steps(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                         leat_record steps[UPSERT_STEP_LIMIT])
{
    leat_bytes old = leat_header_find(record, LEAT_REPLACES_HEADER);
    steps[0] = steps[1] = *record;
    if (old.data == NULL && is_row_key(table, record->key)) {
        /* The record has waited for the sink since before the job had `same_key`. */
        scratch_set_header(ctx, &steps[0], LEAT_MAY_REPLACE_HEADER, record->key);
    }
    if (!table->deletes || old.data == NULL) {
        return 1;
    }
    bool has_row = record->value.data != NULL;
    leat_bytes deleted =
        old.size > 0 ? primary_key_of(table, ctx, old, record->key)
                     : primary_key_of_unknown(table, ctx, record->key,
                                              leat_header_find(record, LEAT_MAY_REPLACE_HEADER));
    if (old.size == 0 && is_row_key(table, record->key) &&
        (!is_object(record->key) ||
         primary_key_of(table, ctx, (leat_bytes){0}, record->key).data == NULL)) {
        /* The row may have been written before the job had `same_key`. */
        if (!table->seen.knows_all_rows) {
            scratch_set_header(ctx, &steps[0], LEAT_MAY_REPLACE_HEADER, record->key);
        }
        return has_row || !table->seen.knows_all_rows;
    }
    if (deleted.data == NULL || (has_row && old.size == 0)) {
        return has_row;
    }
    leat_bytes written = has_row ? primary_key_of(table, ctx, record->value, record->key) : deleted;
    if (has_row && (written.data == NULL || is_same_key(written, deleted))) {
        return 1;
    }
    /* Another key may have taken the primary key meanwhile, unless the record's key gives it. */
    bool is_own = is_same_key(primary_key_of(table, ctx, (leat_bytes){0}, record->key), deleted);
    leat_header *expected = leat_scratch(ctx, sizeof *expected);
    *expected = (leat_header){LEAT_REPLACES_HEADER, {old.data, is_own ? 0 : old.size}};
    steps[0].headers = expected;
    steps[0].header_count = 1;
    steps[0].key = deleted;
    steps[0].value = (leat_bytes){0};
    return has_row ? 2 : 1;
}

/* Adds the values by which a deletion tells the replaced row from that of another key. */
static void bind_replaced(struct upsert_table *table, leat_context *ctx, leat_bytes old,
                          struct upsert_row *row)
{
    if (!is_object(old)) {
        return;
    }
    leat_json_field *fields = leat_scratch(ctx, table->count * sizeof *fields);
    match_fields(table, ctx, old, fields);
    for (size_t i = 0; i < table->count; i++) {
        const struct upsert_column *column = &table->columns[i];
        const leat_json_field *field = &fields[i];
        bool is_exact = field->kind == LEAT_JSON_STRING ||
                        (field->kind == LEAT_JSON_NUMBER &&
                         (table->dialect == SQL_SQLITE ||
                          memchr(field->text.data, '.', field->text.size) == NULL));
        if (is_exact && column->verbatim && !column->key && !column->generated && !column->binary &&
            !column->json) {
            row->columns[row->count] = i;
            row->values[row->count++] = query_field_value(ctx, field);
        }
    }
}

/* ---- Rows ---- */

/* Without a value the database draws the next number. */
static void bind_identities(const struct upsert_table *table, leat_context *ctx,
                            const leat_json_field *fields, struct upsert_row *row)
{
    for (size_t i = 0; i < table->count; i++) {
        if (table->columns[i].identity && fields[i].kind != LEAT_JSON_ABSENT &&
            fields[i].kind != LEAT_JSON_NULL) {
            row->columns[row->count] = i;
            row->values[row->count++] = query_field_value(ctx, &fields[i]);
            row->identities++;
        }
    }
}

/* Sets `lacking` if the value leaves out a column of the table that only the stored row has. */
static leat_status find_lacking(const struct upsert_table *table, leat_context *ctx,
                                const leat_record *record, const leat_json_field *fields,
                                struct upsert_row *row)
{
    leat_bytes note = unchanged_note(record);
    leat_json_field name;
    leat_json_field entry;
    size_t at = 0;
    if (note.data == NULL || row->deleted || leat_json_scan(note, NULL, 0, &at) != NULL ||
        leat_json_root(note).kind != LEAT_JSON_OBJECT) {
        return LEAT_OK;
    }
    for (at = 0; leat_json_next(note, &at, &name, &entry);) {
        bool exact = false;
        leat_bytes text = leat_json_bytes(ctx, &name);
        size_t i = find_column(table, text, &exact);
        if (i == table->count || table->columns[i].generated ||
            fields[i].kind != LEAT_JSON_ABSENT) {
            continue;
        }
        const char *why =
            unchanged_explain(ctx, record, scratch_copy(ctx, text.data, text.size).data);
        if (why != NULL && entry.kind != LEAT_JSON_TRUE) {
            return leat_fail(ctx, LEAT_ERR_RECORD, "%s", why);
        }
        row->lacking = row->lacking != NULL || table->columns[i].key ? row->lacking : why;
    }
    return LEAT_OK;
}

leat_status upsert_bind(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                        struct upsert_row *row)
{
    leat_json_field *fields = leat_scratch(ctx, table->count * sizeof *fields);
    *row = (struct upsert_row){.columns = leat_scratch(ctx, table->count * sizeof *row->columns),
                               .values = leat_scratch(ctx, table->count * sizeof *row->values),
                               .deleted = record->value.data == NULL};
    if (!row->deleted) {
        TRY(leat_json_object(ctx, record->value, NULL, 0));
    }
    TRY(match_members(table, ctx, row->deleted ? (leat_bytes){"{}", 2} : record->value, true,
                      fields));
    if (find_lacking(table, ctx, record, fields, row) != LEAT_OK) {
        return LEAT_ERR_RECORD;
    }
    for (size_t i = 0; i < table->count; i++) {
        const struct upsert_column *column = &table->columns[i];
        row->keys += finds_row(table, record, i);
        if (!finds_row(table, record, i) && !column->generated &&
            fields[i].kind != LEAT_JSON_ABSENT) {
            row->columns[row->count] = i;
            row->values[row->count++] = query_field_value(ctx, &fields[i]);
        }
    }
    if (row->deleted) {
        bind_replaced(table, ctx, leat_header_find(record, LEAT_REPLACES_HEADER), row);
    }
    if (table->dialect == SQL_POSTGRESQL) {
        bind_identities(table, ctx, fields, row);
    }
    TRY(bind_keys(table, ctx, record, fields, row));
    for (size_t i = 0; i < row->count; i++) {
        TRY(convert(&table->columns[row->columns[i]], ctx, record, &row->values[i]));
    }
    return LEAT_OK;
}

bool upsert_is_alike(const struct upsert_row *row, const struct upsert_row *other)
{
    return row->deleted == other->deleted && row->keys == other->keys &&
           row->count == other->count && (row->lacking == NULL) == (other->lacking == NULL) &&
           memcmp(row->columns, other->columns, row->count * sizeof *row->columns) == 0;
}
