/* SPDX-License-Identifier: Apache-2.0 */
#include "unchanged.h"

#include "record/json/json.h"
#include "record/json/path.h"
#include "scratch.h"

#include <stdio.h>

/* ---- Reading ---- */

/* The kind is absent unless the text is an object. */
static leat_json_field open_object(leat_bytes text)
{
    leat_json_field object = {0};
    size_t at = 0;
    bool good = text.data != NULL && leat_json_check(text, &object, &at) == NULL &&
                object.kind == LEAT_JSON_OBJECT;
    return good ? object : (leat_json_field){0};
}

static bool is_column(leat_json_field entry)
{
    return entry.kind == LEAT_JSON_TRUE || entry.kind == LEAT_JSON_FALSE;
}

/* A path may go on into the column, as tags[0] does. */
static leat_json_field follow(leat_json_field entry, const char *path)
{
    for (const char *at = path; *at != 0 && entry.kind == LEAT_JSON_OBJECT;) {
        struct leat_path_step step = {0};
        at = leat_path_step(path, at, &step);
        entry = leat_json_member(entry, step.name, step.escaped);
    }
    return entry;
}

leat_json_field unchanged_find(const leat_record *record, const char *field)
{
    const leat_json_field none = {0};
    leat_json_field note = open_object(unchanged_note(record));
    if (note.kind == LEAT_JSON_ABSENT || record->value.data == NULL) {
        return none;
    }
    leat_json_field entry = leat_json_member(note, (leat_bytes){field, strlen(field)}, false);
    if (entry.kind == LEAT_JSON_ABSENT && leat_path_is_valid(field)) {
        entry = follow(note, field);
    }
    if (!is_column(entry)) {
        return entry.kind == LEAT_JSON_OBJECT ? entry : none;
    }
    /* A node may have set the field and kept the headers. */
    leat_json_field found = {.name = field};
    size_t at = 0;
    bool lacks =
        leat_json_find(record->value, &found, 1, &at) == NULL && found.kind == LEAT_JSON_ABSENT;
    return lacks ? entry : none;
}

static bool has_operation(const leat_record *record, char operation)
{
    for (uint32_t i = 0; i < record->header_count; i++) {
        const leat_header *header = &record->headers[i];
        if (strcmp(header->name, "leat.op") == 0 && header->value.size == 1 &&
            *(const char *)header->value.data == operation) {
            return true;
        }
    }
    return false;
}

bool unchanged_is_insert(const leat_record *record)
{
    return has_operation(record, 'c');
}

bool unchanged_was_sent(const leat_record *record, const char *field)
{
    return has_operation(record, 'u') && unchanged_find(record, field).kind == LEAT_JSON_TRUE;
}

const char *unchanged_explain(leat_context *ctx, const leat_record *record, const char *field)
{
    enum { SIZE = 320 };
    if (!is_column(unchanged_find(record, field))) {
        return NULL;
    }
    char *text = leat_scratch(ctx, SIZE);
    (void)snprintf(text, SIZE,
                   "the column \"%.80s\" is unavailable: Debezium left out this unchanged large "
                   "value (TOAST), and its old value is not known here; set REPLICA IDENTITY FULL "
                   "on the source table",
                   field);
    return text;
}

leat_status unchanged_check(leat_context *ctx, const leat_record *record, const char *field)
{
    const char *why = unchanged_explain(ctx, record, field);
    return why == NULL ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RECORD, "%s", why);
}

leat_status unchanged_fail(leat_context *ctx, const leat_record *record, const char *what)
{
    leat_bytes note = unchanged_note(record);
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%s would lack the unchanged large values (TOAST) %.*s, which Debezium left "
                     "out; for whole rows, set REPLICA IDENTITY FULL on the source table",
                     what, (int)note.size, (const char *)note.data);
}

leat_status unchanged_check_whole(leat_context *ctx, const leat_record *record, const char *what)
{
    leat_json_field note = open_object(unchanged_note(record));
    leat_json_field name;
    leat_json_field entry;
    for (size_t at = 0;
         note.kind == LEAT_JSON_OBJECT && leat_json_next(note.text, &at, &name, &entry);) {
        leat_bytes field = leat_json_bytes(ctx, &name);
        if (unchanged_find(record, scratch_copy(ctx, field.data, field.size).data).kind !=
            LEAT_JSON_ABSENT) {
            return unchanged_fail(ctx, record, what);
        }
    }
    return LEAT_OK;
}

/* ---- Marked rows ---- */

/* Strings come without their quotes from the scanner. */
static char *put_json(char *to, const leat_json_field *value)
{
    size_t quote = value->kind == LEAT_JSON_STRING;
    return mempcpy(to, (const char *)value->text.data - quote, value->text.size + 2 * quote);
}

/* Appends a member to an object that has been opened and not closed. */
static char *put_member(char *to, const leat_json_field *name, const leat_json_field *value)
{
    if (to[-1] != '{') {
        *to++ = ',';
    }
    to = put_json(to, name);
    *to++ = ':';
    return put_json(to, value);
}

static char *put_members(char *to, leat_bytes object, size_t at)
{
    leat_json_field name;
    leat_json_field value;
    while (leat_json_next(object, &at, &name, &value)) {
        to = put_member(to, &name, &value);
    }
    return to;
}

leat_bytes unchanged_complete(leat_context *ctx, const leat_record *record, leat_bytes old)
{
    static const leat_json_field unknown = {.kind = LEAT_JSON_FALSE, .text = {"false", 5}};
    leat_json_field note = open_object(unchanged_note(record));
    leat_json_field row = note.kind == LEAT_JSON_ABSENT ? note : open_object(record->value);
    if (row.kind == LEAT_JSON_ABSENT) {
        return record->value;
    }
    leat_json_field stored = open_object(old);
    size_t most = row.text.size + old.size + note.text.size;
    char *whole = leat_scratch(ctx, most);
    char *end = put_members(stpcpy(whole, "{"), row.text, 0);
    char *marked = leat_scratch(ctx, sizeof UNCHANGED_MARK + 2 * note.text.size + most);
    char *lacking = stpcpy(marked, UNCHANGED_MARK "{");
    leat_json_field name;
    leat_json_field entry;
    for (size_t at = 0; leat_json_next(note.text, &at, &name, &entry);) {
        leat_json_field kept = leat_json_member(stored, name.text, name.escaped);
        bool absent = leat_json_member(row, name.text, name.escaped).kind == LEAT_JSON_ABSENT;
        /* The second test bounds the size if the note has a name twice. */
        if (absent && entry.kind == LEAT_JSON_TRUE && kept.kind != LEAT_JSON_ABSENT &&
            leat_json_member(note, name.text, name.escaped).text.data == entry.text.data) {
            end = put_member(end, &name, &kept);
        } else if (absent ? is_column(entry) : entry.kind == LEAT_JSON_OBJECT) {
            lacking = put_member(lacking, &name, absent ? &unknown : &entry);
        }
    }
    *end++ = '}';
    leat_bytes completed = {whole, (size_t)(end - whole)};
    if (lacking[-1] == '{') {
        return completed;
    }
    *lacking++ = '}';
    lacking = put_members(lacking, completed, 0);
    *lacking++ = '}';
    return (leat_bytes){marked, (size_t)(lacking - marked)};
}

leat_bytes unchanged_unmark(leat_context *ctx, leat_bytes *row)
{
    leat_json_field name;
    leat_json_field note;
    size_t at = 0;
    if (!unchanged_is_marked(*row) || !leat_json_next(*row, &at, &name, &note)) {
        return (leat_bytes){0};
    }
    char *plain = leat_scratch(ctx, row->size);
    char *end = put_members(stpcpy(plain, "{"), *row, at);
    *end++ = '}';
    *row = (leat_bytes){plain, (size_t)(end - plain)};
    return note.text;
}
