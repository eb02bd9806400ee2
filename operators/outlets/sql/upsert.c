/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/upsert.h"

#include "base/try.h"
#include "base/unchanged.h"
#include "outlets/sql/changes.h"
#include "record/base64.h"
#include "record/extensions/replaced_rows.h"
#include "record/json/json.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static void warn_of_collation(const struct upsert_table *table, leat_context *ctx,
                              const struct upsert_column *column, const char *ignored)
{
    static const char *const cures[] = {
        [SQL_SQLITE] = "COLLATE BINARY",
        [SQL_POSTGRESQL] = "the type text with a deterministic collation",
        [SQL_MYSQL] = "varchar with COLLATE utf8mb4_nopad_bin (utf8mb4_0900_bin in MySQL)"};
    char id[128];
    (void)snprintf(id, sizeof id, "collation:%s", column->name);
    leat_warn_once(ctx, id,
                   "by the collation of %s, in the primary key of %s, keys that differ only in %s "
                   "may share a row and overwrite each other. Give the column %s",
                   column->name, table->name, ignored, cures[table->dialect]);
}

leat_status upsert_check(const struct upsert_table *table, leat_context *ctx)
{
    bool keyed = false;
    for (size_t i = 0; i < table->count; i++) {
        const struct upsert_column *column = &table->columns[i];
        keyed = keyed || column->key;
        if (column->key && column->folds) {
            warn_of_collation(table, ctx, column, "upper and lower case, or in accents,");
        }
    }
    if (keyed) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_FATAL,
                     "\"upsert\": the table %s has no primary key; add one, or give a statement in "
                     "\"write\"",
                     table->name);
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

/* The column of exactly that name, else one that differs in case, else the count of columns. */
static size_t find_column(const struct upsert_table *table, leat_bytes name, size_t guess,
                          bool *exact)
{
    size_t similar = table->count;
    for (size_t n = 0; n < table->count; n++) {
        size_t i = (guess + n) % table->count;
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

/* Names come from the data, so there is a limit to the warnings. */
static void warn_of_field(struct upsert_table *table, leat_context *ctx, leat_bytes name)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < name.size; i++) {
        hash = hash * 1000003 + ((const unsigned char *)name.data)[i];
    }
    for (size_t i = 0; i < table->warned_count; i++) {
        if (table->warned[i] == hash) {
            return;
        }
    }
    if (table->warned_count == UPSERT_WARNINGS) {
        return;
    }
    table->warned[table->warned_count++] = hash;
    char id[32];
    (void)snprintf(id, sizeof id, "column:%" PRIx64, hash);
    leat_warn_once(ctx, id, "the table %s has no column for the field \"%s\", which is left out",
                   table->name, leat_utf8_excerpt(name.data, name.size).text);
}

/* Puts the members of a scanned object at the places of their columns. */
static void match_fields(struct upsert_table *table, leat_context *ctx, leat_bytes object,
                         bool warns, leat_json_field *fields)
{
    leat_json_field name;
    leat_json_field field;
    size_t guess = 0;
    memset(fields, 0, table->count * sizeof *fields);
    for (size_t at = 0; leat_json_next(object, &at, &name, &field);) {
        leat_bytes text = leat_json_bytes(ctx, &name);
        bool exact = false;
        size_t i = find_column(table, text, guess, &exact);
        if (i < table->count &&
            (fields[i].kind == LEAT_JSON_ABSENT || (exact && !fields[i].path))) {
            fields[i] = field;
            fields[i].path = exact; /* An exact name replaces one that differs in case. */
            guess = i + 1;
        } else if (warns && !exact) {
            warn_of_field(table, ctx, text);
        }
    }
}

/* A column of the primary key that the value lacks is a field of the key, or the whole key.
   A key that is a JSON string counts without its quotes, as a field does. */
static struct query_value from_key(struct upsert_table *table, leat_context *ctx, leat_bytes key,
                                   size_t column, bool alone)
{
    size_t at = 0;
    if (key.data == NULL) {
        return (struct query_value){0};
    }
    if (leat_json_root(key).kind == LEAT_JSON_OBJECT && leat_json_scan(key, NULL, 0, &at) == NULL) {
        leat_json_field *fields = leat_scratch(ctx, table->count * sizeof *fields);
        match_fields(table, ctx, key, false, fields);
        return query_field_value(ctx, &fields[column]);
    }
    if (!alone) {
        return (struct query_value){0};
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

/* A plain key has no name, so that it belongs in this column is a guess. */
static void warn_of_key(struct upsert_table *table, leat_context *ctx, leat_bytes key,
                        const char *column)
{
    if (leat_json_root(key).kind == LEAT_JSON_OBJECT || strcasecmp(column, "key") == 0) {
        return;
    }
    table->warned_of_key = true;
    leat_warn_once(ctx, "primary_key",
                   "the value has no field \"%s\", so this column, the primary key of %s, gets the "
                   "record's key \"%s\", and records with one key share a row. If that is meant, "
                   "add the field by \"select\" in the node before; if the database generates the "
                   "column, give an INSERT in \"write\"",
                   column, table->name, leat_utf8_excerpt(key.data, key.size).text);
}

/* ---- The primary key ---- */

static void warn_of_merging(const struct upsert_table *table, leat_context *ctx,
                            const struct upsert_column *column, leat_bytes value)
{
    if (column->pads && value.size > 0 && ((const char *)value.data)[value.size - 1] == ' ') {
        warn_of_collation(table, ctx, column, "blanks at their end");
    }
    if (column->cast != NULL && keys_lose_digits(value, column->places)) {
        char id[128];
        (void)snprintf(id, sizeof id, "precision:%s", column->name);
        leat_warn_once(
            ctx, id,
            "the column %s, in the primary key of %s, cannot hold all digits of %s, so "
            "keys that differ only there share a row. Give it a type with more precision",
            column->name, table->name, leat_utf8_excerpt(value.data, value.size).text);
    }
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

static void warn_of_foreign(struct upsert_table *table, leat_context *ctx, leat_bytes key,
                            const char *column, leat_bytes value)
{
    (void)snprintf(table->seen.example, sizeof table->seen.example,
                   "the record with the key %.60s has %.40s = %.60s",
                   leat_utf8_excerpt(key.data, key.size).text, column,
                   leat_utf8_excerpt(value.data, value.size).text);
    leat_warn_once(ctx, "tombstones",
                   "keys are not the primary key of %s: %s. A tombstone would delete another key's "
                   "row. Give a statement in \"delete\", or set \"tombstones\" to \"skip\"",
                   table->name, table->seen.example);
}

/* Notes whether a tombstone with this record's key would find this record's row. */
static void compare_key(struct upsert_table *table, leat_context *ctx, const leat_record *record,
                        const struct upsert_row *row)
{
    uint64_t by_key = 0;
    uint64_t by_value = 0;
    size_t differs = row->count;
    for (size_t i = row->count - row->keys; i < row->count; i++) {
        const struct query_value *value = &row->values[i];
        struct query_value key = from_key(table, ctx, record->key, row->columns[i], row->keys == 1);
        if (key.kind == QUERY_NULL) {
            return; /* Such a tombstone fails anyway. */
        }
        by_key = keys_hash(by_key, key.bytes);
        by_value = keys_hash(by_value, value->bytes);
        if (!keys_are_alike(key.bytes, value->bytes, table->columns[row->columns[i]].folds)) {
            differs = i;
        }
    }
    if (differs == row->count) {
        table->seen.agreeing++;
        return;
    }
    if (table->seen.foreign == 0) {
        warn_of_foreign(table, ctx, record->key, table->columns[row->columns[differs]].name,
                        row->values[differs].bytes);
    }
    keys_note_foreign(&table->seen, by_key, by_value);
}

/* A record with a value is evidence, and a tombstone is refused if the evidence is against it. */
static leat_status watch_key(struct upsert_table *table, leat_context *ctx,
                             const leat_record *record, const struct upsert_row *row)
{
    if (!table->deletes || record->key.data == NULL ||
        leat_header_find(record, LEAT_REPLACES_HEADER).data != NULL) {
        return LEAT_OK;
    }
    if (!row->deleted) {
        if (agrees_plainly(record, row)) {
            table->seen.agreeing++;
        } else if (!keys_are_settled(&table->seen)) {
            compare_key(table, ctx, record, row);
        }
        return LEAT_OK;
    }
    uint64_t hash = 0;
    for (size_t i = row->count - row->keys; i < row->count && table->seen.foreign > 0; i++) {
        hash = keys_hash(hash, row->values[i].bytes);
    }
    if (hash == 0 || !keys_doubt(&table->seen, hash)) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "the tombstone of %s could delete another key's row, because keys are not the "
                     "primary key of %s: %s. Give a statement in \"delete\", or set "
                     "\"tombstones\" to \"skip\", before the next start: it would not know this",
                     leat_utf8_excerpt(record->key.data, record->key.size).text, table->name,
                     table->seen.example);
}

static leat_status bind_keys(struct upsert_table *table, leat_context *ctx,
                             const leat_record *record, const leat_json_field *fields,
                             struct upsert_row *row)
{
    leat_bytes deleted = changes_deleted_row(record);
    leat_bytes key = deleted.data != NULL ? deleted : record->key;
    for (size_t i = 0; i < table->count; i++) {
        if (!table->columns[i].key) {
            continue;
        }
        struct query_value value = fields[i].kind != LEAT_JSON_ABSENT
                                       ? query_field_value(ctx, &fields[i])
                                       : from_key(table, ctx, key, i, row->keys == 1);
        if (value.kind == QUERY_NULL) {
            return leat_fail(ctx, LEAT_ERR_RECORD,
                             "the primary key of %s needs the field \"%s\" in the %s, and not null",
                             table->name, table->columns[i].name,
                             row->deleted ? "key of a tombstone" : "value or the key");
        }
        if (fields[i].kind == LEAT_JSON_ABSENT && !row->deleted && !table->warned_of_key) {
            warn_of_key(table, ctx, record->key, table->columns[i].name);
        }
        warn_of_merging(table, ctx, &table->columns[i], value.bytes);
        row->columns[row->count] = i;
        row->values[row->count++] = value;
    }
    return watch_key(table, ctx, record, row);
}

/* ---- Replaced rows ---- */

static bool is_object(leat_bytes text)
{
    return text.data != NULL && leat_json_root(text).kind == LEAT_JSON_OBJECT &&
           leat_json_scan(text, NULL, 0, &(size_t){0}) == NULL;
}

static size_t count_keys(const struct upsert_table *table)
{
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++) {
        count += table->columns[i].key;
    }
    return count;
}

/* Returns the primary key that bind_keys finds for a row, as an object. It is null if it lacks a
   column. A row that is null has only its key. */
static leat_bytes primary_key_of(struct upsert_table *table, leat_context *ctx, leat_bytes row,
                                 leat_bytes key)
{
    leat_json_field *fields = leat_scratch(ctx, 2 * table->count * sizeof *fields);
    leat_json_field *of_key = fields + table->count;
    match_fields(table, ctx, is_object(row) ? row : (leat_bytes){"{}", 2}, false, fields);
    match_fields(table, ctx, is_object(key) ? key : (leat_bytes){"{}", 2}, false, of_key);
    leat_json_writer *writer = leat_json_begin(ctx);
    for (size_t i = 0; i < table->count; i++) {
        const leat_json_field *field = fields[i].kind != LEAT_JSON_ABSENT ? &fields[i] : &of_key[i];
        if (!table->columns[i].key) {
            continue;
        }
        if (field->kind == LEAT_JSON_ABSENT || field->kind == LEAT_JSON_NULL) {
            bool is_whole_key =
                field->kind == LEAT_JSON_ABSENT && !is_object(key) && count_keys(table) == 1;
            return is_whole_key ? key : (leat_bytes){0};
        }
        leat_json_put_field(writer, table->columns[i].name, field);
    }
    return leat_json_end(writer);
}

/* Returns the primary key for a tombstone whose row is not known, or null. With fewer columns than
   its key has, the primary key of a ranking could name the row of another rank. */
static leat_bytes primary_key_of_unknown(struct upsert_table *table, leat_context *ctx,
                                         leat_bytes key, leat_bytes columns)
{
    size_t keys = count_keys(table), given = 0;
    for (size_t i = 0; keys == 1 && i < table->count; i++) {
        if (table->columns[i].key && strcasecmp(table->columns[i].name, "key") == 0 &&
            !is_object(key)) {
            return key;
        }
    }
    leat_json_field name, value;
    bool is_ranked = !is_object(key) && is_object(columns);
    for (size_t at = 0; is_ranked && leat_json_next(columns, &at, &name, &value);) {
        given++;
    }
    return given > keys ? (leat_bytes){0} : primary_key_of(table, ctx, (leat_bytes){0}, columns);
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
    if (!table->deletes || old.data == NULL) {
        return 1;
    }
    bool has_row = record->value.data != NULL;
    leat_bytes deleted =
        old.size > 0 ? primary_key_of(table, ctx, old, record->key)
                     : primary_key_of_unknown(table, ctx, record->key,
                                              leat_header_find(record, LEAT_MAY_REPLACE_HEADER));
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
    match_fields(table, ctx, old, false, fields);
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
        size_t i = find_column(table, text, 0, &exact);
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
    match_fields(table, ctx, row->deleted ? (leat_bytes){"{}", 2} : record->value, true, fields);
    if (find_lacking(table, ctx, record, fields, row) != LEAT_OK) {
        return LEAT_ERR_RECORD;
    }
    for (size_t i = 0; i < table->count; i++) {
        const struct upsert_column *column = &table->columns[i];
        row->keys += column->key;
        if (!column->key && !column->generated && fields[i].kind != LEAT_JSON_ABSENT) {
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
    return row->deleted == other->deleted && row->count == other->count &&
           (row->lacking == NULL) == (other->lacking == NULL) &&
           memcmp(row->columns, other->columns, row->count * sizeof *row->columns) == 0;
}

/* ---- Statements ---- */

struct writing {
    const struct upsert_table *table;
    const struct upsert_row *row;
    char *end;
};

static void put(struct writing *w, const char *text)
{
    w->end = stpcpy(w->end, text);
}

/* Writes the pattern for some values of the row, with @ as the column and ? as the parameter. */
static void put_each(struct writing *w, size_t first, size_t end, const char *pattern,
                     const char *between)
{
    enum { MARK_SIZE = 24 };
    char quote = w->table->dialect == SQL_MYSQL ? '`' : '"';
    for (size_t i = first; i < end; i++) {
        put(w, i == first ? "" : between);
        for (const char *at = pattern; *at != 0; at++) {
            if (*at == '?' && w->table->dialect == SQL_POSTGRESQL) {
                w->end += snprintf(w->end, MARK_SIZE, "$%zu", i + 1);
                continue;
            }
            if (*at != '@') {
                *w->end++ = *at;
                continue;
            }
            *w->end++ = quote;
            for (const char *c = w->table->columns[w->row->columns[i]].name; *c != 0; c++) {
                w->end = mempcpy(w->end, (char[]){*c, *c}, *c == quote ? 2 : 1);
            }
            *w->end++ = quote;
        }
    }
    *w->end = 0;
}

static void put_where(struct writing *w)
{
    size_t first = w->row->count - w->row->keys;
    put(w, " WHERE ");
    /* A column that was added after the row is NULL. */
    put_each(w, 0, w->row->deleted ? first : 0, "(@ IS NULL OR @ = ?) AND ", "");
    for (size_t i = first; i < w->row->count; i++) {
        const char *cast = w->table->columns[w->row->columns[i]].cast;
        put(w, i == first ? "" : " AND ");
        put_each(w, i, i + 1, cast == NULL ? "@ = ?" : "@ = CAST(? AS ", "");
        put(w, cast == NULL ? "" : cast);
        put(w, cast == NULL ? "" : ")");
    }
    /* This is always true. It gives these parameters a type even if no INSERT follows. */
    put_each(w, first - w->row->identities, first, " AND ?::bigint IS NOT NULL", "");
}

/* How many of the row's first values an UPDATE sets. */
static size_t count_others(const struct upsert_row *row)
{
    return row->count - row->keys - row->identities;
}

static void put_update(struct writing *w)
{
    size_t others = count_others(w->row);
    put(w, "UPDATE ");
    put(w, w->table->name);
    put(w, " SET ");
    put_each(w, 0, others > 0 ? others : 1, others > 0 ? "@ = ?" : "@ = @", ", ");
    put_where(w);
}

static void put_insert(struct writing *w, const char *before, const char *after)
{
    put(w, "INSERT INTO ");
    put(w, w->table->name);
    put(w, " (");
    put_each(w, 0, w->row->count, "@", ", ");
    put(w, before);
    put_each(w, 0, w->row->count, "?", ", ");
    put(w, after);
}

/* PostgreSQL checks NOT NULL before ON CONFLICT, so a row with absent fields is updated first. */
static void put_merge(struct writing *w)
{
    size_t others = count_others(w->row);
    if (w->row->count == w->table->count && !w->table->deferrable) {
        put_insert(w, ") OVERRIDING SYSTEM VALUE VALUES (", ")");
    } else {
        put(w, "WITH leat_found AS (");
        if (others > 0) {
            put_update(w);
        } else {
            put(w, "SELECT FROM ");
            put(w, w->table->name);
            put_where(w);
        }
        put(w, others > 0 ? " RETURNING 1) " : ") ");
        if (w->row->lacking != NULL) { /* Plain SQL can raise an error only by a bad cast. */
            put(w, "SELECT ('" UPSERT_NO_ROW
                   " ' || count(*))::integer FROM leat_found HAVING count(*) = 0");
            return;
        }
        put_insert(w, ") OVERRIDING SYSTEM VALUE SELECT ",
                   " WHERE NOT EXISTS (SELECT FROM leat_found)");
    }
    if (w->table->deferrable) {
        return;
    }
    put(w, " ON CONFLICT (");
    put_each(w, w->row->count - w->row->keys, w->row->count, "@", ", ");
    put(w, others > 0 ? ") DO UPDATE SET " : ") DO NOTHING");
    put_each(w, 0, others, "@ = excluded.@", ", ");
}

const char *upsert_text(const struct upsert_table *table, leat_context *ctx,
                        const struct upsert_row *row, enum upsert_form form)
{
    /* A name is written at most four times, and each of its bytes twice. */
    size_t size = 2 * strlen(table->name) + 256;
    for (size_t i = 0; i < row->count; i++) {
        const struct upsert_column *column = &table->columns[row->columns[i]];
        size += 8 * strlen(column->name) + (column->cast == NULL ? 0 : strlen(column->cast)) + 128;
    }
    char *text = leat_scratch(ctx, size);
    struct writing w = {table, row, text};
    switch (form) {
    case UPSERT_DELETE:
        put(&w, "DELETE FROM ");
        put(&w, table->name);
        put_where(&w);
        break;
    case UPSERT_UPDATE:
        put_update(&w);
        break;
    case UPSERT_INSERT:
        put_insert(&w, ") VALUES (", ")");
        break;
    case UPSERT_MERGE:
        put_merge(&w);
        break;
    }
    return text;
}
