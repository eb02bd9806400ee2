/* SPDX-License-Identifier: Apache-2.0 */
#include "changed_meanings.h"

#include "record/extensions/upgrade.h"
#include "record/extensions/wording.h"

/* A pattern without a letter of ASCII matches the same texts in any case. */
static bool is_like(const struct node *node)
{
    if (!node_calls(node, "#like like") || node->count < 2) {
        return false;
    }
    const struct node *pattern = node->children[node_calls(node, "#like")];
    bool has_letter = !node_is_constant(pattern) || pattern->value.kind != KIND_TEXT;
    for (size_t i = 0; !has_letter && i < pattern->value.text.size; i++) {
        has_letter = (unsigned)((((const char *)pattern->value.text.data)[i] | 0x20) - 'a') < 26;
    }
    return has_letter;
}

static bool is_case(const struct node *node)
{
    return node_calls(node, "upper lower");
}

static bool is_remainder_of_fractions(const struct node *node)
{
    return node->type == NODE_ARITHMETIC && node->operation == '%' &&
           ((node->children[0]->kinds | node->children[1]->kinds) & KINDS_REAL) != 0;
}

static bool is_hex_of_number(const struct node *node)
{
    return node_calls(node, "hex") && node->count == 1 &&
           (node->children[0]->kinds & KINDS_INTEGER) != 0;
}

static const struct row {
    const char *meaning;
    const char *former; /* This spells the old meaning. It is NULL if no function has that. */
    /* This finds the construct in the SQL of a node. It is NULL if only a job in SQL has it. */
    bool (*find)(const struct node *);
    /* The compiler of a job in SQL finds it in views, since it knows their types and dialect. */
    bool is_of_dialect;
} rows[CHANGED_COUNT] = {
    [CHANGED_KEY_OF_MAP] = {"a number now finds that key of a MAP, and no longer gives NULL"},
    [CHANGED_INDEX] = {"the index now counts from 1", "an index that is 1 higher"},
    [CHANGED_JSON_BOOLEAN] = {"a computed boolean is now true or false, and not 1 or 0", "x::int"},
    [CHANGED_LIKE] = {"LIKE now respects case", "ILIKE", is_like, true},
    [CHANGED_CASE] = {"all letters now change their case, and not only those of ASCII", NULL,
                      is_case, true},
    [CHANGED_SUBSTRING] = {"a negative start now counts from the end"},
    [CHANGED_PATTERN] = {"a dot now matches one character but no line break, and | takes the "
                         "first alternative that matches",
                         "(?s) at the start of the pattern, and the longer alternative first"},
    [CHANGED_TIME_AS_TEXT] = {"the text of a TIMESTAMP now has a space in place of the T",
                              "replace(x::text, ' ', 'T')"},
    [CHANGED_BOOLEAN_AS_TEXT] = {"the text of a BOOLEAN is now true or false", "x::int::text"},
    [CHANGED_DOUBLE_AS_TEXT] = {"the text of a rounded DOUBLE now ends with .0", "x::bigint::text"},
    [CHANGED_ARRAY_AS_TEXT] = {"the text of an ARRAY is now [a, b], and no JSON", "x::text"},
    [CHANGED_CAST_OF_TEXT] = {"a text that does not convert now fails its record, and no longer "
                              "gives a value such as 0",
                              "coalesce(TRY_CAST(x AS type), 0)"},
    [CHANGED_REMAINDER] = {"% now keeps the fractions of its operands", "trunc(x) % trunc(y)",
                           is_remainder_of_fractions, true},
    [CHANGED_HEX] = {"hex of a number now gives its hexadecimal digits", "hex(x::text)",
                     is_hex_of_number, true},
    [CHANGED_SECOND] = {"the second now lacks its fraction", "extract(second from x)"},
};

const char *changed_meaning_describe(struct tree *tree, enum changed_meaning meaning,
                                     const char *sql)
{
    const struct row *row = &rows[meaning];
    return tree_format(tree, "in %s, %s%s%s", sql, row->meaning,
                       row->former == NULL ? "" : "; for the old meaning write ",
                       row->former == NULL ? "" : row->former);
}

static void declare_node(struct tree *tree, leat_context *ctx, const struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        declare_node(tree, ctx, node->children[i]);
    }
    for (int i = 0; i < CHANGED_COUNT; i++) {
        if (rows[i].find != NULL && rows[i].find(node) &&
            !(rows[i].is_of_dialect && leat_is_view(ctx))) {
            leat_declare_changed_meaning(
                ctx, changed_meaning_describe(tree, (enum changed_meaning)i,
                                              sql_quote_written(ctx, node->text).text));
        }
    }
}

void changed_meanings_declare(struct statement *statement, leat_context *ctx)
{
    declare_node(statement->tree, ctx, statement->tree->query);
}
