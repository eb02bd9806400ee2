/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions of the scanner take the place where they begin, and return the place behind what
 * they have read, or NULL after an error. Those that are HOT are the path of a usual member.
 *
 * Invariants
 *  - A scan that succeeds has seen every byte: malformed anywhere is malformed.
 *  - Nesting is bounded by SCAN_DEPTH, so the stack is too.
 *  - A field is looked for at one depth at a time. `depth` is 0 when that is over, and negative
 *    while the value that it gets is read.
 */
#include "record/json/json.h"
#include "record/json/field_use.h"

#include "record/base64.h"
#include "record/json/json_runs.h"
#include "record/name_index.h"
#include "record/utf8.h"

#include <string.h>

#define HOT inline __attribute__((always_inline))
#define USUALLY(condition) __builtin_expect(condition, 1)

enum { SCAN_DEPTH = 128 };
/* A name with escapes is found by its hash if it fits into this many bytes. */
enum { PLAIN_NAME_SIZE = 512 };
/* A list of fields gets an index between these lengths. The limit is a power of 2. */
enum { MANY_FIELDS = 24, INDEXED_FIELDS_LIMIT = 2048 };

struct scan {
    const char *end;
    const char *error, *error_at; /* The text is static. */
    /* The last backslash and the last white space so far, or else the beginning of the text. */
    const char *escape, *space;
    uint64_t number; /* of this scan, for picks */
    struct json_layouts *layouts;
};

static struct scan scan_of(leat_bytes text)
{
    const char *start = text.data;
    return (struct scan){.end = start + text.size, .escape = start, .space = start};
}

__attribute__((cold)) static const char *scan_wrong(struct scan *scan, const char *at,
                                                    const char *error)
{
    scan->error = error;
    scan->error_at = at;
    return NULL;
}

static HOT bool is_at(const char *at, const char *end, char wanted)
{
    return at < end && *at == wanted;
}

static bool is_space(char byte)
{
    return byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r';
}

static HOT const char *scan_space(struct scan *scan, const char *at, const char *end)
{
    while (!USUALLY(at == end || *at > ' ') && is_space(*at)) {
        scan->space = at++;
    }
    return at;
}

/* ---- Strings --------------------------------------------------------------------------------- */

/* Four hexadecimal digits; -1 if they are not. */
static int32_t scan_unit(const char *at, const char *end)
{
    int32_t unit = 0;
    if (end - at < 4) {
        return -1;
    }
    for (int i = 0; i < 4; i++) {
        int digit = leat_hex_digit(at[i]);
        if (digit < 0) {
            return -1;
        }
        unit = unit * 16 + digit;
    }
    return unit;
}

/* The code point of `\u....` (a pair of them for surrogates) whose first digit is at *at; -1 if
 * malformed. */
static int32_t scan_code_point(const char **at, const char *end)
{
    int32_t high = scan_unit(*at, end);
    if (high < 0 || (high >= 0xdc00 && high <= 0xdfff)) {
        return -1;
    }
    *at += 4;
    if (high < 0xd800 || high > 0xdbff) {
        return high;
    }
    if (end - *at < 6 || (*at)[0] != '\\' || (*at)[1] != 'u') {
        return -1;
    }
    int32_t low = scan_unit(*at + 2, end);
    if (low < 0xdc00 || low > 0xdfff) {
        return -1;
    }
    *at += 6;
    return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

/* From behind the backslash. */
static const char *scan_escape(struct scan *scan, const char *at)
{
    if (at == scan->end) {
        return scan_wrong(scan, at, "a string without end");
    }
    if (*at == 'u') {
        const char *digits = at + 1;
        bool valid = scan_code_point(&digits, scan->end) >= 0;
        return valid ? digits : scan_wrong(scan, at, "a wrong \\u escape");
    }
    bool known = *at != 0 && strchr("\"\\/bfnrt", *at) != NULL;
    return known ? at + 1 : scan_wrong(scan, at, "an unknown escape");
}

/* From the first byte of a string that is not plain to behind the closing quote. */
static const char *scan_string_rest(struct scan *scan, const char *at)
{
    while (at != NULL && at < scan->end) {
        unsigned char byte = (unsigned char)*at;
        if (byte == '"') {
            return at + 1;
        }
        if (byte < ' ') {
            return scan_wrong(scan, at, "a control character in a string");
        }
        if (byte == '\\') {
            scan->escape = at;
            at = scan_escape(scan, at + 1);
        } else if (byte < 0x80) {
            at = json_plain_end(at, scan->end);
        } else {
            uint32_t point = 0;
            size_t size = leat_utf8_decode(at, (size_t)(scan->end - at), &point);
            at = size > 0 ? at + size : scan_wrong(scan, at, "not UTF-8");
        }
    }
    return at == NULL ? NULL : scan_wrong(scan, at, "a string without end");
}

/* From the opening quote to behind the closing one. */
static HOT const char *scan_string(struct scan *scan, const char *at, const char *end)
{
    at = json_plain_end(at + 1, end);
    return USUALLY(is_at(at, end, '"')) ? at + 1 : scan_string_rest(scan, at);
}

/* Writes what the byte or escape at `*at` of a scanned string stands for; returns its size. */
static size_t scan_piece(const char **at, const char *end, bool escaped, char *to)
{
    static const char codes[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";
    *to = *(*at)++;
    if (*to != '\\' || !escaped) {
        return 1;
    }
    char code = *(*at)++;
    if (code == 'u') {
        return leat_utf8_encode((uint32_t)scan_code_point(at, end), to);
    }
    *to = bytes[strchr(codes, code) - codes];
    return 1;
}

/* A scanned string that is unescaped as it is read. */
struct unescaping {
    const char *at, *end;
    bool escaped;
    char piece[4];
    size_t size, taken;
};

/* The next byte, or -1 at the end. */
static int unescaping_take(struct unescaping *text)
{
    if (text->taken == text->size) {
        if (text->at == text->end) {
            return -1;
        }
        text->size = scan_piece(&text->at, text->end, text->escaped, text->piece);
        text->taken = 0;
    }
    return (unsigned char)text->piece[text->taken++];
}

bool leat_json_same(leat_bytes a, bool a_escaped, leat_bytes b, bool b_escaped)
{
    if (!a_escaped && !b_escaped) {
        return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
    }
    struct unescaping left = {a.data, (const char *)a.data + a.size, a_escaped};
    struct unescaping right = {b.data, (const char *)b.data + b.size, b_escaped};
    for (int byte = 0; byte >= 0;) {
        byte = unescaping_take(&left);
        if (byte != unescaping_take(&right)) {
            return false;
        }
    }
    return true;
}

/* ---- Values ---------------------------------------------------------------------------------- */

static HOT const char *scan_digits(struct scan *scan, const char *at, const char *end)
{
    const char *behind = json_digits_end(at, end);
    return USUALLY(behind > at) ? behind : scan_wrong(scan, at, "a malformed number");
}

static HOT const char *scan_number(struct scan *scan, const char *at, const char *end)
{
    at += *at == '-';
    at = is_at(at, end, '0') ? at + 1 : scan_digits(scan, at, end);
    if (at == NULL || at == end || USUALLY(*at == ',')) {
        return at;
    }
    if (*at == '.') {
        at = scan_digits(scan, at + 1, end);
    }
    if (at == NULL || at == end || (*at | 0x20) != 'e') {
        return at;
    }
    at++;
    return scan_digits(scan, at + (is_at(at, end, '+') || is_at(at, end, '-')), end);
}

static HOT const char *scan_literal(struct scan *scan, const char *at, const char *literal)
{
    size_t size = strlen(literal);
    bool found = (size_t)(scan->end - at) >= size && memcmp(at, literal, size) == 0;
    return found ? at + size : scan_wrong(scan, at, "expected a value");
}

static const char *scan_object(struct scan *scan, const char *at, int depth);
static const char *scan_array(struct scan *scan, const char *at, int depth);

/* `depth` is that of the object or array which holds the value. */
static HOT const char *scan_value(struct scan *scan, const char *at, const char *end, int depth)
{
    int first = at == end ? 0 : *at;
    if (first == '"') {
        return scan_string(scan, at, end);
    }
    if ((first >= '0' && first <= '9') || first == '-') {
        return scan_number(scan, at, end);
    }
    switch (first) {
    case '{':
        return scan_object(scan, at, depth + 1);
    case '[':
        return scan_array(scan, at, depth + 1);
    case 't':
        return scan_literal(scan, at, "true");
    case 'f':
        return scan_literal(scan, at, "false");
    default:
        return scan_literal(scan, at, "null");
    }
}

/* Fills in kind and text of the value that has just been scanned. */
static HOT void describe(const struct scan *scan, const char *start, const char *behind,
                         leat_json_field *field)
{
    static const uint8_t kinds[128] = {
        ['{'] = LEAT_JSON_OBJECT, ['['] = LEAT_JSON_ARRAY, ['t'] = LEAT_JSON_TRUE,
        ['f'] = LEAT_JSON_FALSE,  ['n'] = LEAT_JSON_NULL,
    };
    if (*start == '"') {
        field->kind = LEAT_JSON_STRING;
        field->text = (leat_bytes){start + 1, (size_t)(behind - start) - 2};
        field->escaped = scan->escape > start;
    } else {
        field->kind = *start <= '9' ? LEAT_JSON_NUMBER : kinds[(unsigned char)*start];
        field->text = (leat_bytes){start, (size_t)(behind - start)};
        field->escaped = false;
    }
}

/* From the bracket or brace to the first item. If there is none, to behind the closing one. */
static HOT const char *scan_open(struct scan *scan, const char *at, int depth, char closing,
                                 bool *more)
{
    if (depth > SCAN_DEPTH) {
        *more = false;
        return scan_wrong(scan, at, "nested too deeply");
    }
    at = scan_space(scan, at + 1, scan->end);
    *more = !is_at(at, scan->end, closing);
    return *more ? at : at + 1;
}

/* From behind an item to the next one, or to behind the closing bracket or brace. Takes NULL. */
static HOT const char *scan_onward(struct scan *scan, const char *at, const char *end, char closing,
                                   bool *more)
{
    *more = false;
    if (at == NULL) {
        return NULL;
    }
    if (!USUALLY(is_at(at, end, ','))) {
        at = scan_space(scan, at, end);
        if (is_at(at, end, closing)) {
            return at + 1;
        }
        if (!is_at(at, end, ',')) {
            return scan_wrong(
                scan, at, closing == ']' ? "expected \",\" or \"]\"" : "expected \",\" or \"}\"");
        }
    }
    *more = true;
    return scan_space(scan, at + 1, end);
}

/* From the name of a member to its value. */
static HOT const char *scan_name(struct scan *scan, const char *at, const char *end,
                                 leat_bytes *name)
{
    if (!is_at(at, end, '"')) {
        return scan_wrong(scan, at, "expected a field name in quotes");
    }
    const char *behind = scan_string(scan, at, end);
    if (behind == NULL) {
        return NULL;
    }
    *name = (leat_bytes){at + 1, (size_t)(behind - at) - 2};
    if (!USUALLY(is_at(behind, end, ':'))) {
        behind = scan_space(scan, behind, end);
        if (!is_at(behind, end, ':')) {
            return scan_wrong(scan, behind, "expected \":\"");
        }
    }
    return scan_space(scan, behind + 1, end);
}

static const char *scan_array(struct scan *scan, const char *at, int depth)
{
    const char *end = scan->end;
    bool more;
    for (at = scan_open(scan, at, depth, ']', &more); more;) {
        at = scan_onward(scan, scan_value(scan, at, end, depth), end, ']', &more);
    }
    return at;
}

/* From the name of a member to behind the closing brace. */
static HOT const char *scan_members(struct scan *scan, const char *at, int depth)
{
    const char *end = scan->end;
    for (bool more = true; more;) {
        leat_bytes name;
        at = scan_name(scan, at, end, &name);
        if (at == NULL) {
            return NULL;
        }
        at = scan_onward(scan, scan_value(scan, at, end, depth), end, '}', &more);
    }
    return at;
}

static const char *scan_object(struct scan *scan, const char *at, int depth)
{
    bool more;
    at = scan_open(scan, at, depth, '}', &more);
    return more ? scan_members(scan, at, depth) : at;
}

/* Ends the scan of a whole text, whose value ends at `at`. Returns NULL or what is wrong. */
static const char *scan_finish(struct scan *scan, leat_bytes text, const char *at, size_t *offset)
{
    if (at != NULL && (at = scan_space(scan, at, scan->end)) < scan->end) {
        at = scan_wrong(scan, at, "something behind the value");
    }
    *offset = (size_t)((at == NULL ? scan->error_at : at) - (const char *)text.data);
    return scan->error;
}

/* Whether the name that has just been scanned is `wanted`. */
static HOT bool is_named(const struct scan *scan, leat_bytes name, leat_bytes wanted)
{
    if (USUALLY(scan->escape < (const char *)name.data)) {
        return name.size == wanted.size && memcmp(name.data, wanted.data, name.size) == 0;
    }
    return leat_json_same(name, true, wanted, false);
}

/* ---- A list of fields ------------------------------------------------------------------------ */

/* The first part of a path that is still to be found, and how long it is. */
static void next_part(leat_json_field *field, const char *part)
{
    field->part = part;
    field->part_size = field->path ? strcspn(part, ".") : strlen(part);
}

enum { FOUND = 1, DEEPER = 2 };

/* The fields that are looked for at this depth and have that name will take the member's value, or
 * go on below it. Returns which of the two occur. */
static HOT int match_fields(const struct scan *scan, leat_bytes name, int depth,
                            leat_json_field *fields, size_t count)
{
    int matches = 0;
    for (leat_json_field *field = fields; field < fields + count; field++) {
        if (field->depth != depth ||
            !is_named(scan, name, (leat_bytes){field->part, field->part_size})) {
            continue;
        }
        if (field->part[field->part_size] == 0) {
            field->depth = -depth;
            matches |= FOUND;
        } else {
            field->depth = depth + 1;
            next_part(field, field->part + field->part_size + 1);
            matches |= DEEPER;
        }
    }
    return matches;
}

/* Gives the scanned value to a field that has matched its name, and ends the search for it. */
static HOT void settle_field(const struct scan *scan, const char *start, const char *behind,
                             int depth, leat_json_field *field)
{
    if (field->depth == -depth) {
        describe(scan, start, behind, field);
    }
    if (field->depth == -depth || field->depth == depth + 1) {
        field->depth = 0;
    }
}

/* A field whose name was met is never looked for again, so the first of two members counts. */
static const char *search_object(struct scan *scan, const char *at, int depth,
                                 leat_json_field *fields, size_t count)
{
    const char *end = scan->end;
    bool more;
    for (at = scan_open(scan, at, depth, '}', &more); more;) {
        leat_bytes name;
        const char *start = scan_name(scan, at, end, &name);
        if (start == NULL) {
            return NULL;
        }
        int matches = match_fields(scan, name, depth, fields, count);
        at = (matches & DEEPER) != 0 && is_at(start, end, '{')
                 ? search_object(scan, start, depth + 1, fields, count)
                 : scan_value(scan, start, end, depth);
        for (size_t i = 0; matches != 0 && at != NULL && i < count; i++) {
            settle_field(scan, start, at, depth, &fields[i]);
        }
        at = scan_onward(scan, at, end, '}', &more);
    }
    return at;
}

static uint32_t hash_of_member(const struct scan *scan, leat_bytes name, bool *is_known)
{
    char plain[PLAIN_NAME_SIZE];
    bool escaped = scan->escape >= (const char *)name.data;
    *is_known = !escaped || name.size <= sizeof plain;
    return leat_name_hash(
        escaped && *is_known ? (leat_bytes){plain, leat_json_unescape(name, plain)} : name);
}

/* The same for the outermost object and many fields, which are found by their first parts. */
__attribute__((noinline)) static const char *search_by_index(struct scan *scan, const char *at,
                                                             leat_json_field *fields, size_t count)
{
    uint32_t slots[2 * INDEXED_FIELDS_LIMIT];
    memset(slots, 0, leat_name_index_slots(count) * sizeof *slots);
    const struct leat_name_index index = leat_name_index_of(slots, count);
    for (size_t i = 0; i < count; i++) {
        leat_name_index_add(index, (leat_bytes){fields[i].part, fields[i].part_size}, i);
    }
    bool more;
    for (at = scan_open(scan, at, 1, '}', &more); more;) {
        leat_bytes name;
        const char *start = scan_name(scan, at, scan->end, &name);
        if (start == NULL) {
            return NULL;
        }
        bool is_known;
        uint32_t hash = hash_of_member(scan, name, &is_known), search = hash;
        int matches = is_known ? 0 : match_fields(scan, name, 1, fields, count);
        size_t i = 0;
        while (is_known && leat_name_index_next(index, &search, &i)) {
            matches |= match_fields(scan, name, 1, &fields[i], 1);
        }
        at = (matches & DEEPER) != 0 && is_at(start, scan->end, '{')
                 ? search_object(scan, start, 2, fields, count)
                 : scan_value(scan, start, scan->end, 1);
        for (search = hash; at != NULL && leat_name_index_next(index, &search, &i);) {
            settle_field(scan, start, at, 1, &fields[i]);
        }
        for (i = 0; !is_known && at != NULL && i < count; i++) {
            settle_field(scan, start, at, 1, &fields[i]);
        }
        at = scan_onward(scan, at, scan->end, '}', &more);
    }
    return at;
}

/* ---- A tree of picks ------------------------------------------------------------------------- */

static const char *pick_below(struct scan *scan, const char *at, int depth,
                              const struct leat_json_pick *parent);

/* Gives `pick` the value that has just been scanned, and returns `behind`. Takes NULL for that. */
static HOT const char *pick_take(const struct scan *scan, const char *start, const char *behind,
                                 struct leat_json_pick *pick)
{
    if (behind != NULL) {
        describe(scan, start, behind, &pick->value);
        pick->spaced = scan->space > start;
        pick->scan = scan->number;
    }
    return behind;
}

/* Scans a value, and gives it to `pick` unless that is NULL or has one. */
static HOT const char *pick_value(struct scan *scan, const char *start, const char *end, int depth,
                                  struct leat_json_pick *pick)
{
    if (pick == NULL || pick->scan == scan->number) {
        return scan_value(scan, start, end, depth);
    }
    bool below = pick->children != NULL && (is_at(start, end, '{') || is_at(start, end, '['));
    const char *behind =
        below ? pick_below(scan, start, depth + 1, pick) : scan_value(scan, start, end, depth);
    return pick_take(scan, start, behind, pick);
}

static const char *pick_items(struct scan *scan, const char *at, int depth,
                              const struct leat_json_pick *parent)
{
    bool more;
    at = scan_open(scan, at, depth, ']', &more);
    for (size_t index = 0; more; index++) {
        struct leat_json_pick *pick = parent->children;
        while (pick != NULL && (pick->name.data != NULL || pick->index != index)) {
            pick = pick->next;
        }
        at = scan_onward(scan, pick_value(scan, at, scan->end, depth, pick), scan->end, ']', &more);
    }
    return at;
}

static HOT struct leat_json_pick *find_child(const struct leat_json_pick *parent, leat_bytes name)
{
    if ((parent->sizes >> name.size % 64 & 1) == 0) {
        return NULL;
    }
    uint32_t hash = leat_name_hash(name);
    struct leat_json_pick *pick = parent->by_name;
    for (uint32_t bits = hash; pick != NULL; bits >>= 2) {
        if (pick->hash == hash && leat_json_same(pick->name, false, name, false)) {
            break;
        }
        pick = pick->branches[bits & 3];
    }
    return pick;
}

static struct leat_json_pick *find_escaped_child(const struct leat_json_pick *parent,
                                                 leat_bytes name)
{
    char plain[PLAIN_NAME_SIZE];
    if (name.size <= sizeof plain) {
        return find_child(parent, (leat_bytes){plain, leat_json_unescape(name, plain)});
    }
    struct leat_json_pick *pick = parent->children;
    while (pick != NULL &&
           (pick->name.data == NULL || !leat_json_same(name, true, pick->name, false))) {
        pick = pick->next;
    }
    return pick;
}

static HOT struct leat_json_pick *pick_named(const struct scan *scan, leat_bytes name,
                                             const struct leat_json_pick *parent)
{
    return USUALLY(scan->escape < (const char *)name.data) ? find_child(parent, name)
                                                           : find_escaped_child(parent, name);
}

/* From the name of a member to behind the closing brace. */
static const char *pick_members(struct scan *scan, const char *at, int depth,
                                const struct leat_json_pick *parent)
{
    const char *end = scan->end;
    for (bool more = true; more;) {
        leat_bytes name;
        at = scan_name(scan, at, end, &name);
        if (at == NULL) {
            return NULL;
        }
        at = pick_value(scan, at, end, depth, pick_named(scan, name, parent));
        at = scan_onward(scan, at, end, '}', &more);
    }
    return at;
}

static const char *pick_below(struct scan *scan, const char *at, int depth,
                              const struct leat_json_pick *parent)
{
    if (*at == '[') {
        return pick_items(scan, at, depth, parent);
    }
    bool more;
    at = scan_open(scan, at, depth, '}', &more);
    return more ? pick_members(scan, at, depth, parent) : at;
}

/* ---- Picks by layout
 * -------------------------------------------------------------------------- */

/* An object that is being scanned by layout. */
struct open_object {
    const char *start;
    int depth;
    const struct leat_json_pick *parent; /* may be NULL */
};

/* Scans a lead that is not at `*place`, and adds it there. Returns it with `*at` at its value.
 * NULL: the object has ended or was scanned to its end without layouts, and `*at` is the result. */
static struct json_lead *learn_lead(struct scan *scan, const char **at,
                                    const struct open_object *object, struct json_lead **place)
{
    const char *from = *at;
    bool more;
    const char *member = from == object->start ? scan_open(scan, from, object->depth, '}', &more)
                                               : scan_onward(scan, from, scan->end, '}', &more);
    leat_bytes name;
    *at = more ? scan_name(scan, member, scan->end, &name) : member;
    if (!more || *at == NULL) {
        return NULL;
    }
    struct json_lead *lead =
        leat_json_layouts_add(scan->layouts, place, from, (size_t)(*at - from),
                              object->parent == NULL ? 0 : object->parent->child_count);
    if (lead == NULL) {
        *at = object->parent == NULL ? scan_members(scan, member, object->depth)
                                     : pick_members(scan, member, object->depth, object->parent);
        return NULL;
    }
    /* The place in the trie tells all earlier names, so a repeated name is always one here. */
    struct leat_json_pick *pick =
        object->parent == NULL ? NULL : pick_named(scan, name, object->parent);
    lead->pick = pick == NULL || pick->scan == scan->number ? NULL : pick;
    lead->spaced = scan->space >= from && is_space(*scan->space);
    return lead;
}

static const char *pick_by_layout(struct scan *scan, const struct open_object *object,
                                  struct json_lead **place);

/* Scans the value after a lead, of any kind and after any more white space. */
__attribute__((noinline)) static const char *follow_lead(struct scan *scan, const char *at,
                                                         int depth, struct json_lead *lead)
{
    at = scan_space(scan, at, scan->end);
    if (!is_at(at, scan->end, '{')) {
        return pick_value(scan, at, scan->end, depth, lead->pick);
    }
    const struct open_object inner = {at, depth + 1, lead->pick};
    const char *behind = pick_by_layout(scan, &inner, &lead->inner);
    return lead->pick == NULL ? behind : pick_take(scan, at, behind, lead->pick);
}

static const char *pick_by_layout(struct scan *scan, const struct open_object *object,
                                  struct json_lead **place)
{
    const char *at = object->start, *end = scan->end;
    while (at != NULL && !is_at(at, end, '}')) {
        struct json_lead *lead = json_lead_find(*place, at, end);
        const char *start = at;
        if (USUALLY(lead != NULL)) {
            if (lead->spaced) {
                scan->space = at + 1; /* Any place between the two values serves. */
            }
            start += lead->size;
        } else {
            const char *behind = at;
            if ((lead = learn_lead(scan, &behind, object, place)) == NULL) {
                return behind;
            }
            start = behind;
        }
        place = &lead->next;
        if (is_at(start, end, '"')) {
            at = scan_string(scan, start, end);
        } else if (start < end && *start >= '1' && *start <= '9') {
            at = scan_number(scan, start, end);
        } else {
            at = follow_lead(scan, start, object->depth, lead);
            continue;
        }
        if (lead->pick != NULL) {
            (void)pick_take(scan, start, at, lead->pick);
        }
    }
    return at == NULL ? NULL : at + 1;
}

/* ---- What is exported ------------------------------------------------------------------------ */

const char *leat_json_scan(leat_bytes text, leat_json_field *fields, size_t count, size_t *at)
{
    struct scan scan = scan_of(text);
    for (size_t i = 0; i < count; i++) {
        fields[i].kind = LEAT_JSON_ABSENT;
        fields[i].depth = 1;
        next_part(&fields[i], fields[i].name);
    }
    const char *start = scan_space(&scan, text.data, scan.end);
    const char *behind = count == 0 || !is_at(start, scan.end, '{')
                             ? scan_value(&scan, start, scan.end, 0)
                         : count < MANY_FIELDS || count > INDEXED_FIELDS_LIMIT
                             ? search_object(&scan, start, 1, fields, count)
                             : search_by_index(&scan, start, fields, count);
    return scan_finish(&scan, text, behind, at);
}

void leat_json_pick_add(struct leat_json_pick *parent, struct leat_json_pick *child)
{
    child->next = parent->children;
    parent->children = child;
    parent->child_count++;
    if (child->name.data == NULL) {
        return;
    }
    parent->sizes |= UINT64_C(1) << child->name.size % 64;
    child->hash = leat_name_hash(child->name);
    struct leat_json_pick **place = &parent->by_name;
    for (uint32_t bits = child->hash; *place != NULL; bits >>= 2) {
        place = &(*place)->branches[bits & 3];
    }
    *place = child;
}

struct leat_json_pick *leat_json_pick_child(const struct leat_json_pick *parent, leat_bytes name,
                                            bool escaped)
{
    return escaped ? find_escaped_child(parent, name) : find_child(parent, name);
}

const char *leat_json_pick(leat_bytes text, struct leat_json_pick *root,
                           struct json_layouts *layouts, size_t *at)
{
    struct scan scan = scan_of(text);
    scan.number = ++root->scan;
    scan.layouts = layouts;
    const char *start = scan_space(&scan, text.data, scan.end);
    const char *behind = NULL;
    if (layouts != NULL && is_at(start, scan.end, '{') && json_layouts_begin_scan(layouts)) {
        const struct open_object object = {start, 1, root};
        behind = pick_by_layout(&scan, &object, &layouts->first);
    } else if (is_at(start, scan.end, '{') || is_at(start, scan.end, '[')) {
        behind = pick_below(&scan, start, 1, root);
    } else {
        behind = scan_value(&scan, start, scan.end, 0);
    }
    root->spaced = scan.space > start;
    return scan_finish(&scan, text, behind, at);
}

const char *leat_json_pick_whole(leat_bytes text, struct leat_json_pick *whole, size_t *at)
{
    struct scan scan = scan_of(text);
    const char *start = scan_space(&scan, text.data, scan.end);
    const char *behind = scan_value(&scan, start, scan.end, 0);
    return scan_finish(&scan, text, pick_take(&scan, start, behind, whole), at);
}

size_t leat_json_compact(leat_bytes text, char *to)
{
    struct scan scan = scan_of(text);
    size_t size = 0;
    for (const char *at = text.data; at < scan.end;) {
        if (*at == '"') {
            size_t string = (size_t)(scan_string(&scan, at, scan.end) - at);
            memcpy(to + size, at, string);
            size += string;
            at += string;
        } else {
            to[size] = *at;
            size += !is_space(*at++);
        }
    }
    return size;
}

size_t leat_json_unescape(leat_bytes text, char *to)
{
    size_t size = 0;
    if (text.size > 0) {
        for (const char *at = text.data, *end = at + text.size; at < end;) {
            size += scan_piece(&at, end, true, to + size);
        }
    }
    return size;
}

size_t leat_json_string_size(leat_bytes text, bool *escaped)
{
    struct scan scan = scan_of(text);
    const char *start = text.data;
    const char *behind = is_at(start, scan.end, '"') ? scan_string(&scan, start, scan.end) : NULL;
    *escaped = scan.escape > start;
    return behind == NULL ? 0 : (size_t)(behind - start);
}

leat_json_field leat_json_root(leat_bytes text)
{
    struct scan scan = scan_of(text);
    const char *start = scan_space(&scan, text.data, scan.end);
    leat_json_field root = {.text = {start, (size_t)(scan.end - start)}};
    root.kind = is_at(start, scan.end, '{')   ? LEAT_JSON_OBJECT
                : is_at(start, scan.end, '[') ? LEAT_JSON_ARRAY
                                              : LEAT_JSON_ABSENT;
    return root;
}

/* Scans the value after any white space into `field`. */
static const char *take_value(struct scan *scan, const char *at, leat_json_field *field)
{
    const char *start = scan_space(scan, at, scan->end);
    const char *behind = scan_value(scan, start, scan->end, 0);
    if (behind != NULL) {
        describe(scan, start, behind, field);
    }
    return behind;
}

const char *leat_json_check(leat_bytes text, leat_json_field *value, size_t *at)
{
    struct scan scan = scan_of(text);
    *value = (leat_json_field){0};
    return scan_finish(&scan, text, take_value(&scan, text.data, value), at);
}

bool leat_json_next(leat_bytes container, size_t *at, leat_json_field *name, leat_json_field *value)
{
    leat_json_field root = leat_json_root(container);
    struct scan scan = scan_of(root.text);
    const char *start = root.text.data, *place = scan_space(&scan, start + *at, scan.end);
    if (root.kind == LEAT_JSON_ABSENT || !is_at(place++, scan.end, *at == 0 ? *start : ',')) {
        return false;
    }
    *name = (leat_json_field){0};
    if (root.kind == LEAT_JSON_OBJECT) {
        place = take_value(&scan, place, name);
        if (place == NULL) {
            return false;
        }
        place = scan_space(&scan, place, scan.end);
        place += is_at(place, scan.end, ':');
    }
    place = take_value(&scan, place, value);
    *at = (size_t)((place == NULL ? scan.error_at : place) - start);
    return place != NULL;
}

leat_status leat_json_scan_object(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                                  size_t count)
{
    if (value.data == NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the value is null, not a JSON object");
    }
    const char *text = value.data;
    const char *wrong = "expected \"{\"";
    leat_json_field root = leat_json_root(value);
    size_t at = value.size - root.text.size;
    if (root.kind == LEAT_JSON_OBJECT) {
        wrong = leat_json_scan(value, fields, count, &at);
    }
    if (wrong == NULL) {
        return LEAT_OK;
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD, "the value is not a JSON object: %s at byte %zu; it %s%s", wrong, at,
        value.size == 0 ? "is empty" : "begins with ", leat_utf8_excerpt(text, value.size).text);
}

leat_status leat_json_require(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                              size_t count)
{
    leat_status status = leat_json_scan_object(ctx, value, fields, count);
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        if (fields[i].kind == LEAT_JSON_ABSENT) {
            return leat_fail(ctx, LEAT_ERR_RECORD, "the JSON object has no field \"%s\"",
                             fields[i].name);
        }
    }
    return status;
}

leat_bytes leat_json_bytes(leat_context *ctx, const leat_json_field *field)
{
    leat_bytes bytes = field->text;
    leat_note_field_use(ctx, field);
    if (field->kind == LEAT_JSON_NULL || field->kind == LEAT_JSON_ABSENT) {
        bytes.data = NULL;
        bytes.size = 0;
    } else if (field->escaped) {
        char *text = leat_scratch(ctx, field->text.size);
        bytes.size = leat_json_unescape(field->text, text);
        bytes.data = text;
    }
    return bytes;
}
