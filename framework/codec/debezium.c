/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a change event of Debezium its row. See walk.h. */
#include "codec/walk.h"

#define PLACEHOLDER "__debezium_unavailable_value"
#define PLACEHOLDER_BASE64 "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="

/* What Debezium writes for an unchanged large value, by the column's type: text, bytes, arrays of
   text, bytes, UUIDs and integers, and hstore as a map and as JSON text. */
static const char *const placeholders[] = {
    "\"" PLACEHOLDER "\"",
    "\"" PLACEHOLDER_BASE64 "\"",
    "[\"" PLACEHOLDER "\"]",
    "[\"" PLACEHOLDER_BASE64 "\"]",
    "[\"b68a35a7-17ad-35b3-af2a-ae46edb4545a\"]",
    ("[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,"
     "108,117,101]"),
    "{\"" PLACEHOLDER "\":\"" PLACEHOLDER "\"}",
    "\"{\\\"" PLACEHOLDER "\\\":\\\"" PLACEHOLDER "\\\"}\""};

static bool is_placeholder(leat_bytes text)
{
    for (size_t i = 0; i < sizeof placeholders / sizeof *placeholders; i++) {
        if (text_is(text, placeholders[i])) {
            return true;
        }
    }
    return false;
}

static void put_row(struct walk *walk, const leat_json_field *row, const leat_json_field *type)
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
        if (is_placeholder((leat_bytes){walk->out.data + start, walk->out.size - start})) {
            walk->out.size = member;
        }
    }
    put_byte(walk, '}');
}

bool debezium_unwrap(struct walk *walk, leat_bytes event, char *operation)
{
    enum { OP, AFTER, TYPE, PAYLOAD, MEMBERS };
    leat_json_field members[MEMBERS] = {{"op"}, {"after"}, {"@type"}, {"payload"}};
    size_t at = 0;
    const char *wrong = leat_json_scan(event, members, MEMBERS, &at);
    if (wrong != NULL) {
        return walk_fail(walk, "the change event is not JSON: %s at byte %zu", wrong, at);
    }
    const leat_json_field *op = &members[OP];
    if (op->kind != LEAT_JSON_STRING) {
        return walk_fail(walk, "the record has no \"op\", so it is no change event of Debezium%s",
                         members[PAYLOAD].kind == LEAT_JSON_ABSENT
                             ? ""
                             : "; it has a \"payload\", which the type connect_json reads");
    }
    if (json_is(op, "t")) {
        return walk_fail(walk, "the change event is a truncate, which no row can stand for");
    }
    if (op->text.size != 1 || strchr("crud", *(const char *)op->text.data) == NULL) {
        return walk_expected(walk, "the \"op\" c, r, u or d", op);
    }
    *operation = *(const char *)op->text.data;
    if (*operation == 'd') {
        put_text(walk, "null");
        return true;
    }
    if (members[AFTER].kind != LEAT_JSON_OBJECT) {
        return walk_fail(walk, "the change event has no row in \"after\"");
    }
    put_row(walk, &members[AFTER], &members[TYPE]);
    return true;
}
