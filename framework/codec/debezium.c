/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a change event of Debezium its row. See walk.h. */
#include "codec/walk.h"

#include "record/json/json.h"
#include "record/json/path.h"

#define PLACEHOLDER DEBEZIUM_PLACEHOLDER
#define PLACEHOLDER_BASE64 "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="

/* What Debezium writes for an unchanged large value, by the column's type: text, bytes in base64
   and in hex, arrays of text, bytes, UUIDs, integers and dates, and hstore as a map and as JSON. */
static const char *const placeholders[] = {
    "\"" PLACEHOLDER "\"",
    "\"" PLACEHOLDER_BASE64 "\"",
    "\"5f5f646562657a69756d5f756e617661696c61626c655f76616c7565\"",
    "[\"" PLACEHOLDER "\"]",
    "[\"" PLACEHOLDER_BASE64 "\"]",
    "[\"b68a35a7-17ad-35b3-af2a-ae46edb4545a\"]",
    ("[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,"
     "108,117,101]"),
    ("[\"1970-04-06\",\"1970-04-06\",\"1970-04-11\",\"1970-04-12\",\"1970-04-09\",\"1970-04-12\","
     "\"1970-05-03\",\"1970-04-16\",\"1970-04-28\",\"1970-04-20\",\"1970-04-06\",\"1970-04-28\","
     "\"1970-04-21\",\"1970-04-08\",\"1970-04-29\",\"1970-04-08\",\"1970-04-16\",\"1970-04-19\","
     "\"1970-04-08\",\"1970-04-09\",\"1970-04-19\",\"1970-04-12\",\"1970-04-06\",\"1970-04-29\","
     "\"1970-04-08\",\"1970-04-19\",\"1970-04-28\",\"1970-04-12\"]"),
    "{\"" PLACEHOLDER "\":\"" PLACEHOLDER "\"}",
    "\"{\\\"" PLACEHOLDER "\\\":\\\"" PLACEHOLDER "\\\"}\""};

static bool is_placeholder(leat_bytes text)
{
    if (text.size < strlen(PLACEHOLDER)) {
        return false;
    }
    for (size_t i = 0; i < sizeof placeholders / sizeof *placeholders; i++) {
        if (leat_bytes_are(text, placeholders[i])) {
            return true;
        }
    }
    return false;
}

static leat_bytes written_from(const struct walk *walk, size_t start)
{
    return (leat_bytes){walk->out.data + start, walk->out.size - start};
}

/* Writes what the old row has for this column, and returns whether that can be a large value.
   Without REPLICA IDENTITY FULL, the old row has null or an empty value outside the key. */
static bool put_old_value(struct walk *walk, const leat_json_field *before,
                          const leat_json_field *column)
{
    leat_json_field value = leat_json_member(*before, column->text, column->escaped);
    size_t start = walk->out.size;
    if (value.kind != LEAT_JSON_ABSENT) {
        json_compact(&walk->out, &value);
    }
    leat_bytes old = written_from(walk, start);
    return old.size > strlen("null") && !is_placeholder(old);
}

static void put_row(struct walk *walk, const leat_json_field *row, const leat_json_field *type,
                    const leat_json_field *before, struct buffer *unchanged)
{
    put_byte(walk, '{');
    size_t empty = walk->out.size;
    if (type->kind == LEAT_JSON_STRING) {
        put_text(walk, "\"@type\":");
        json_compact(&walk->out, type);
    }
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(row->text, &at, &name, &value);) {
        size_t member = walk->out.size;
        put_text(walk, member == empty ? "" : ",");
        json_compact(&walk->out, &name);
        put_byte(walk, ':');
        size_t start = walk->out.size;
        json_compact(&walk->out, &value);
        if (!is_placeholder(written_from(walk, start))) {
            continue;
        }
        walk->out.size = start;
        if (!put_old_value(walk, before, &name)) {
            walk->out.size = member;
            buffer_append(unchanged, unchanged->size == 0 ? "{" : ",", 1);
            json_compact(unchanged, &name);
            buffer_append(unchanged, ":true", strlen(":true"));
        }
    }
    put_byte(walk, '}');
    if (unchanged->size > 0) {
        buffer_append(unchanged, "}", 1);
    }
}

/* The connector for MongoDB sends the document as JSON text in a string. */
static bool open_document(struct walk *walk, leat_json_field *after)
{
    leat_bytes text;
    size_t at = 0;
    return parse_string(walk, after, &text) &&
           ((leat_json_check(text, after, &at) == NULL && after->kind == LEAT_JSON_OBJECT) ||
            walk_fail(walk, "\"after\" is a string, as for MongoDB, but it holds no JSON object"));
}

static bool read_operation(struct walk *walk, const leat_json_field *op, bool has_payload,
                           char *operation)
{
    if (op->kind != LEAT_JSON_STRING) {
        return walk_fail(
            walk, "the record has no \"op\", so it is not a change event of Debezium%s",
            has_payload ? "; it has a \"payload\", so set format.type to connect_json, "
                          "and key_format too if the keys have one"
                        : "");
    }
    if (json_is(op, "t")) {
        return walk_fail(walk, "the change event is a truncate, which no row can stand for");
    }
    if (op->text.size != 1 || strchr("crud", *(const char *)op->text.data) == NULL) {
        return walk_expected(walk, "the \"op\" c, r, u or d", op);
    }
    *operation = *(const char *)op->text.data;
    return true;
}

/* Returns 0 if the event lacks that time. */
static int64_t find_time(leat_bytes event, const char *path)
{
    leat_json_field field = {.name = path, .path = true};
    size_t at = 0;
    int64_t ms = 0;
    bool found = leat_json_find(event, &field, 1, &at) == NULL &&
                 leat_json_time(&field, &(leat_time_options){LEAT_TIME_MS}, &ms) >= 0;
    return found ? ms : 0;
}

/* The logs of MariaDB and older MySQL have whole seconds. So such a time stands for the end of its
   second, unless the event's own `ts_ms` shows that the connector saw the change before that. */
static int64_t find_database_time(leat_bytes event)
{
    int64_t ms = find_time(event, "source.ts_ms");
    if (ms <= 0 || ms % 1000 != 0 || ms > INT64_MAX - 1000) {
        return ms;
    }
    int64_t seen_ms = find_time(event, "ts_ms");
    return seen_ms <= 0 || seen_ms >= ms + 1000 ? ms + 999 : seen_ms < ms ? ms : seen_ms;
}

bool debezium_unwrap(struct walk *walk, leat_bytes event, struct change *change)
{
    enum { OP, BEFORE, AFTER, TYPE, PAYLOAD, MEMBERS };
    leat_json_field members[MEMBERS] = {{"op"}, {"before"}, {"after"}, {"@type"}, {"payload"}};
    size_t at = 0;
    change->unchanged.size = change->before.size = 0;
    const char *wrong = leat_json_scan(event, members, MEMBERS, &at);
    if (wrong != NULL) {
        return walk_fail(walk, "the change event is not JSON: %s at byte %zu", wrong, at);
    }
    if (!read_operation(walk, &members[OP], members[PAYLOAD].kind != LEAT_JSON_ABSENT,
                        &change->operation)) {
        return false;
    }
    if (change->keyless && members[BEFORE].kind == LEAT_JSON_OBJECT) {
        json_compact(&change->before, &members[BEFORE]);
    }
    if (change->operation == 'd') {
        change->deleted_ms = find_database_time(event);
        put_text(walk, "null");
        return true;
    }
    if (members[AFTER].kind == LEAT_JSON_STRING && !open_document(walk, &members[AFTER])) {
        return false;
    }
    if (members[AFTER].kind != LEAT_JSON_OBJECT) {
        return walk_fail(walk, "the change event has no row in \"after\"%s",
                         change->operation == 'u'
                             ? "; for MongoDB, set capture.mode=change_streams_update_full"
                             : "");
    }
    put_row(walk, &members[AFTER], &members[TYPE], &members[BEFORE], &change->unchanged);
    return true;
}

/* ---- Encoding ---- */

bool debezium_check_row(struct walk *walk, const struct type *type, const leat_json_field *row,
                        const leat_json_field *unchanged)
{
    if (type->kind == TYPE_UNION) {
        bool whole = true;
        for (size_t i = 0; i < type->count && whole; i++) {
            whole = debezium_check_row(walk, type->fields[i].type, row, unchanged);
        }
        return whole;
    }
    if (type->kind != TYPE_RECORD || row->kind != LEAT_JSON_OBJECT ||
        unchanged->kind != LEAT_JSON_OBJECT) {
        return true;
    }
    leat_json_field name;
    leat_json_field entry;
    for (size_t at = 0; leat_json_next(unchanged->text, &at, &name, &entry);) {
        leat_bytes text;
        const struct type_field *field =
            parse_string(walk, &name, &text) ? type_find_name(type, text) : NULL;
        if (field == NULL) {
            continue;
        }
        leat_json_field value = leat_json_member(*row, name.text, name.escaped);
        if (value.kind == LEAT_JSON_ABSENT &&
            (entry.kind == LEAT_JSON_TRUE || entry.kind == LEAT_JSON_FALSE)) {
            (void)walk_fail(walk, "Debezium left out this unchanged large value (TOAST), and it is "
                                  "not null; set REPLICA IDENTITY FULL on the source table");
            return walk_in_field(walk, field->name);
        }
        if (field->type != NULL && !debezium_check_row(walk, field->type, &value, &entry)) {
            return walk_in_field(walk, field->name);
        }
    }
    return true;
}
