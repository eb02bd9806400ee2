/* SPDX-License-Identifier: Apache-2.0 */
#include "base/outline.h"

#include "record/extensions/upgrade.h"
#include "record/sql_lexer.h"

#include <string.h>

/* The limit on steps keeps a start quick. What it cuts off is refused, and never misread. */
enum { TEXT_SIZE = 4096, FORMER_LIMIT = 1023, OPERAND_LIMIT = 2, STEP_LIMIT = 1000000 };

/* These are the edits with which a user keeps an old meaning. $1 and $2 stand for operands. A row
 * is undone in all expressions of a node, or in none. */
static const struct spelling {
    const char *now, *former;
} spellings[] = {
    {"ILIKE", "LIKE"},
    {"ilike", "like"},
    {"//", "/"},
    {" // ", "/"},
    {"div($1, $2)", "$1 / $2"},
    {"::int", ""},
    {"::bigint", ""},
    {"::double", ""},
    {"::text", ""},
    {"($1)::int", "$1"},
    {"($1)::int::text", "CAST($1 AS TEXT)"},
    {"($1)::int::text", "cast($1 as text)"},
    {"replace($1::text, ' ', 'T')", "CAST($1 AS TEXT)"},
    {"replace($1::text, ' ', 'T')", "cast($1 as text)"},
    {"hex($1::text)", "hex($1)"},
    {"trunc($1) % trunc($2)", "$1 % $2"},
    {"($1 || $2)", "$1 || $2"},
    {"concat($1, $2)", "$1 || $2"},
    {"item_at($1, $2)", "$1[$2]"},
    {"cardinality(", "length("},
    {"extract(dow from $1) + 1", "(extract(dow from $1) + 1)"},
    {"[1]", "[0]"},
    {"[2]", "[1]"},
    {"[3]", "[2]"},
    {"[4]", "[3]"},
};

enum { SPELLING_COUNT = sizeof spellings / sizeof *spellings };
_Static_assert(SPELLING_COUNT <= 32, "a set of rows has 32 bits");

struct outline {
    bool omits;                           /* The outline itself is asked for. */
    uint32_t undone;                      /* These rows are undone. */
    uint32_t found;                       /* These rows have matched some text. */
    const struct leat_former_sql *pieces; /* These are undone first. */
    int steps;
    char text[TEXT_SIZE];
    size_t size;
};

static const char *after_token(const char *at)
{
    return at + leat_sql_token(at, SQL_SQLITE).size;
}

/* Returns the end of the match of a form at `at`, or NULL. An operand is as short as it can be, and
 * has balanced brackets. */
static const char *match(struct outline *outline, const char *form, const char *at,
                         leat_bytes *operands)
{
    for (; *form != 0 && *form != '$'; form++, at++) {
        if (*at != *form) {
            return NULL;
        }
    }
    if (*form == 0) {
        return leat_sql_is_name(form[-1]) && leat_sql_is_name(*at) ? NULL : at;
    }
    int depth = 0;
    for (const char *end = at; *end != 0 && outline->steps < STEP_LIMIT; outline->steps++) {
        depth += (*end == '(') - (*end == ')');
        if (depth < 0) {
            break;
        }
        end = after_token(end);
        const char *rest = depth == 0 ? match(outline, form + 2, end, operands) : NULL;
        if (rest != NULL) {
            operands[form[1] - '1'] = (leat_bytes){at, (size_t)(end - at)};
            return rest;
        }
    }
    return NULL;
}

/* A text that is cut gives a signature that no state has. */
static void append(struct outline *outline, const char *text, size_t size)
{
    size_t room = TEXT_SIZE - 1 - outline->size;
    memcpy(outline->text + outline->size, text, size < room ? size : room);
    outline->size += size < room ? size : room;
}

static void respell(struct outline *outline, const char *at, const char *end);

/* Returns the end of what a row has replaced, or NULL. */
static const char *undo_row(struct outline *outline, int row, const char *at, const char *end)
{
    leat_bytes operands[OPERAND_LIMIT] = {{0}};
    const char *after = match(outline, spellings[row].now, at, operands);
    if (after == NULL || after > end) {
        return NULL;
    }
    outline->found |= UINT32_C(1) << row;
    if ((outline->undone >> row & 1) == 0) {
        return NULL;
    }
    for (const char *form = spellings[row].former; *form != 0; form++) {
        if (*form == '$') {
            const leat_bytes operand = operands[*++form - '1'];
            respell(outline, operand.data, (const char *)operand.data + operand.size);
        } else {
            append(outline, form, 1);
        }
    }
    return after;
}

static void respell(struct outline *outline, const char *at, const char *end)
{
    while (at < end) {
        const char *after = NULL;
        outline->steps++;
        for (int row = 0; after == NULL && row < SPELLING_COUNT; row++) {
            after = undo_row(outline, row, at, end);
        }
        if (after == NULL) {
            after = *at == '[' ? at + 1 : after_token(at);
            append(outline, at, (size_t)(after - at));
        }
        at = after;
    }
}

/* The longest piece wins, since it contains those of its operands. */
static void undo_pieces(struct outline *outline, const char *at)
{
    while (*at != 0) {
        const struct leat_former_sql *found = NULL;
        size_t size = 1;
        for (const struct leat_former_sql *piece = outline->pieces; piece != NULL;
             piece = piece->next) {
            size_t own = piece->generated[0] == *at ? strlen(piece->generated) : 0;
            if (own > size && strncmp(at, piece->generated, own) == 0) {
                found = piece;
                size = own;
            }
        }
        append(outline, found == NULL ? at : found->former,
               found == NULL ? 1 : strlen(found->former));
        at += size;
    }
}

const char *outline_text(struct outline *outline, const char *expression)
{
    if (outline == NULL) {
        return expression;
    }
    if (outline->omits || strlen(expression) >= TEXT_SIZE) {
        return outline->omits ? "" : expression;
    }
    char former[TEXT_SIZE];
    outline->size = 0;
    undo_pieces(outline, expression);
    size_t size = outline->size;
    memcpy(former, outline->text, size);
    former[size] = 0;
    outline->size = 0;
    respell(outline, former, former + size);
    outline->text[outline->size] = 0;
    return outline->text;
}

/* Writes a signature for each subset of the rows that match, and returns their count. */
static uint32_t list_former(leat_context *ctx, outline_hash *hash, const void *self,
                            struct outline *outline, uint32_t former[FORMER_LIMIT])
{
    uint32_t count = 0;
    former[count++] = hash(ctx, self, outline);
    const uint32_t found = outline->found;
    for (uint32_t rows = found; rows != 0 && count < FORMER_LIMIT && outline->steps < STEP_LIMIT;
         rows = (rows - 1) & found) {
        outline->undone = rows;
        former[count++] = hash(ctx, self, outline);
    }
    return count;
}

void outline_declare(leat_context *ctx, outline_hash *hash, const void *self)
{
    if (!leat_wants_outline(ctx)) {
        return;
    }
    uint32_t former[2 * FORMER_LIMIT];
    struct outline outline = {.pieces = leat_former_sql(ctx)};
    uint32_t count = list_former(ctx, hash, self, &outline, former);
    if (outline.pieces != NULL) { /* With the dialect 'standard', 0.6.0 made the rewrites too. */
        outline = (struct outline){0};
        count += list_former(ctx, hash, self, &outline, former + count);
    }
    outline.omits = true;
    leat_declare_outline(ctx, hash(ctx, self, &outline), former, count);
}
