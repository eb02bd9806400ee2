/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/columns.h"

#include "record/utf8.h"

#include <stdlib.h>

/* An empty cell is null, one that is a JSON number is that number, and all else is text. */
static bool print_cell(struct walk *walk, leat_bytes text, bool decimal_comma)
{
    if (text.size == 0) {
        put_text(walk, "null");
        return true;
    }
    uint8_t *copy = memcpy(extend(&walk->out, text.size), text.data, text.size);
    uint8_t *comma = decimal_comma ? memchr(copy, ',', text.size) : NULL;
    if (comma != NULL) {
        *comma = '.';
    }
    if (leat_json_is_number((leat_bytes){copy, text.size})) {
        return true;
    }
    walk->out.size -= text.size;
    return print_string(walk, text);
}

/* ---- CSV ---- */

static leat_bytes cell_text(struct walk *walk, const struct csv_row *row, size_t index)
{
    const struct csv_cell *cell = &row->cells[index];
    const char *at = row->text + cell->begin;
    if (!cell->quoted || !cell->has_quote) {
        return (leat_bytes){at, cell->size};
    }
    walk->text.size = 0;
    uint8_t *to = extend(&walk->text, cell->size);
    size_t size = 0;
    for (size_t i = 0; i < cell->size; i += at[i] == '"' ? 2 : 1) {
        to[size++] = (uint8_t)at[i];
    }
    return (leat_bytes){to, size};
}

bool csv_decode(struct walk *walk, const struct type *columns, char separator,
                struct csv_rows **rows, leat_bytes line)
{
    if (*rows == NULL) {
        *rows = csv_rows_create(separator);
    }
    const char *text = line.data;
    line.size -= line.size > 0 && text[line.size - 1] == '\n';
    line.size -= line.size > 0 && text[line.size - 1] == '\r';
    size_t mark = mark_size(text, line.size);
    struct window window = {text + mark, line.size - mark, .line = 1, .ended = true};
    struct csv_row row = {text, .cells = &(struct csv_cell){0}, .count = 1};
    struct error error;
    enum status status = csv_rows_next(*rows, &window, &row, &error);
    if (status == STATUS_BAD_RECORD || mark + row.size < line.size) {
        csv_rows_destroy(*rows);
        *rows = NULL;
        return walk_fail(walk, "%s",
                         status == STATUS_BAD_RECORD ? error.text : "it has more than one row");
    }
    if (row.count != columns->count) {
        return walk_fail(walk, "the row has %zu cell%s, but \"columns\" names %zu", row.count,
                         row.count == 1 ? "" : "s", columns->count);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < row.count; i++) {
        put_label(walk, &columns->fields[i], i == 0);
        if (!print_cell(walk, cell_text(walk, &row, i), separator == ';')) {
            return walk_in_field(walk, columns->fields[i].name);
        }
    }
    put_byte(walk, '}');
    return true;
}

static void put_cell(struct walk *walk, leat_bytes cell, char separator)
{
    const char *text = cell.data;
    bool quoted = false;
    for (size_t i = 0; i < cell.size && !quoted; i++) {
        quoted = text[i] == separator || text[i] == '"' || text[i] == '\r' || text[i] == '\n';
    }
    put_text(walk, quoted ? "\"" : "");
    for (size_t i = 0; i < cell.size; i++) {
        put_text(walk, text[i] == '"' ? "\"" : "");
        put_byte(walk, text[i]);
    }
    put_text(walk, quoted ? "\"" : "");
}

bool csv_encode(struct walk *walk, const struct type *columns, char separator,
                const leat_json_field *value)
{
    size_t frame = 0;
    if (!walk_enter_record(walk, columns, value, &frame)) {
        return false;
    }
    for (size_t i = 0; i < columns->count; i++) {
        leat_json_field member = walk_member(walk, frame, i);
        if (i > 0) {
            put_byte(walk, separator);
        }
        if (member.kind == LEAT_JSON_ABSENT || member.kind == LEAT_JSON_NULL) {
            continue;
        }
        leat_bytes text = member.text;
        if (member.kind == LEAT_JSON_STRING) {
            (void)parse_string(walk, &member, &text);
        }
        put_cell(walk, text, separator);
    }
    /* Readers skip an empty line. */
    put_text(walk, walk->out.size == 0 ? "\"\"" : "");
    return true;
}

/* ---- Regular expressions ---- */

/* The C library copies what a count repeats, so nested counts can take all memory, and a back
   reference can take exponential time. */
static const char *find_costly(const char *pattern)
{
    enum { SIZE_LIMIT = 10000, DEPTH_LIMIT = 100 };
    long sizes[DEPTH_LIMIT + 1] = {0}; /* of the open groups, with the counts written out */
    long last = 1;
    int depth = 0;
    for (const char *at = pattern; *at != 0; at++) {
        if (*at == '\\' && at[1] >= '1' && at[1] <= '9') {
            return "it has a back reference, which POSIX extended expressions lack";
        }
        if (*at == '\\' && at[1] != 0 && strchr("dD", at[1]) != NULL) {
            return "POSIX has no \\d; write [0-9]";
        }
        if (*at == '(' && depth < DEPTH_LIMIT) {
            sizes[++depth] = 1;
        } else if (*at == ')' && depth > 0) {
            last = sizes[depth--];
            sizes[depth] += last;
        } else if (*at == '{' || *at == '+') {
            char *end = NULL;
            long count = *at == '+' ? 2 : strtol(at + 1, &end, 10);
            long most = end != NULL && *end == ',' ? strtol(end + 1, NULL, 10) : 0;
            count = count > most ? count : most;
            count = count < 1 ? 1 : count > SIZE_LIMIT ? SIZE_LIMIT + 1 : count;
            sizes[depth] += last * (count - 1);
            last *= count;
            at = *at == '{' && strchr(at, '}') != NULL ? strchr(at, '}') : at;
        } else if (*at != '*' && *at != '?') {
            at += *at == '\\' && at[1] != 0;
            sizes[depth] += last = 1;
        }
        if (sizes[depth] > SIZE_LIMIT || depth == DEPTH_LIMIT) {
            return "it is longer than 10,000 characters with its counts written out, or has 100 "
                   "levels of groups";
        }
    }
    return NULL;
}

enum status regex_compile(const char *pattern, regex_t *regex, struct error *error)
{
    const char *costly = find_costly(pattern);
    if (costly != NULL) {
        return schema_error(error, "%s", costly);
    }
    int code = regcomp(regex, pattern, REG_EXTENDED);
    if (code == 0) {
        return STATUS_OK;
    }
    char reason[128];
    (void)regerror(code, regex, reason, sizeof reason);
    return schema_error(error, "%s", reason);
}

/* The C library tries a pattern at each position, which takes quadratic time for a long line that
   does not match. Behind "^.*" the pattern needs one pass, though its groups would differ. */
static bool may_match(const char *pattern, const char *text, size_t size)
{
    enum { LONG_LINE = 4096 };
    if (size < LONG_LINE || strlen(text) < size ||
        (*pattern == '^' && strchr(pattern, '|') == NULL)) {
        return true;
    }
    char *anchored = memory_format("^.*(%s)", pattern);
    regex_t regex;
    bool compiled = regcomp(&regex, anchored, REG_EXTENDED | REG_NOSUB) == 0;
    free(anchored);
    bool may = !compiled || regexec(&regex, text, 0, NULL, 0) != REG_NOMATCH;
    if (compiled) {
        regfree(&regex);
    }
    return may;
}

bool regex_decode(struct walk *walk, const struct type *columns, const char *pattern,
                  const regex_t *regex, leat_bytes line)
{
    size_t count = regex->re_nsub + 1;
    regmatch_t *groups = (void *)extend(&walk->stack, count * sizeof *groups);
    groups[0] = (regmatch_t){0, (regoff_t)line.size};
    /* Sanitizers look for the end of the text, although REG_STARTEND gives it. */
    walk->binary.size = 0;
    buffer_append(&walk->binary, line.data, line.size);
    const char *text = buffer_text(&walk->binary);
    if (!may_match(pattern, text, line.size) ||
        regexec(regex, text, count, groups, REG_STARTEND) != 0) {
        return walk_fail(walk, "the line does not match the pattern; it begins with \"%s\"",
                         leat_utf8_excerpt(line.data, line.size).text);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < columns->count; i++) {
        regmatch_t group = groups[columns->fields[i].number];
        leat_bytes cell = {text + (group.rm_so < 0 ? 0 : group.rm_so),
                           (size_t)(group.rm_eo - group.rm_so)};
        put_label(walk, &columns->fields[i], i == 0);
        if (!print_cell(walk, cell, false) || !walk_fits(walk)) {
            return walk_in_field(walk, columns->fields[i].name);
        }
    }
    put_byte(walk, '}');
    return true;
}
