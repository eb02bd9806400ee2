/* SPDX-License-Identifier: Apache-2.0 */
#include "changed_meanings.h"

#include "origins.h"
#include "record/extensions/upgrade.h"
#include "record/extensions/wording.h"
#include "record/regex/changed.h"
#include "sql_base/functions/arithmetic.h"
#include "sql_base/functions/table.h"
#include "sql_base/values/times.h"

#include <string.h>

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

static bool is_index_of_array(const struct node *node)
{
    return node_calls(node, "item_at") && *node->token.at == '[';
}

static bool may_compute_boolean(const struct node *node)
{
    while (node->definition != NULL) {
        node = node->definition;
    }
    bool found = node_calls(node, "->> json_extract") ||
                 (node->kinds == KINDS_BOOLEAN && node->type != NODE_CAST);
    for (int i = 0; !found && i < node->count; i++) {
        found = origins_passes_on(node, i) && may_compute_boolean(node->children[i]);
    }
    return found;
}

static bool writes_boolean(const struct node *node)
{
    const struct node *user = node->parent;
    int index = 0;
    while (user != NULL && index < user->count && user->children[index] != node) {
        index++;
    }
    bool is_written =
        user != NULL &&
        (user->type == NODE_RESULT ? !token_is(user->alias, "key timestamp")
                                   : user->type == NODE_CALL && user->site.function != NULL &&
                                         sql_function_argument(user->site.function, index) == 'e');
    return is_written && may_compute_boolean(node);
}

static bool is_substring_from_end(const struct node *node)
{
    const struct node *start = node_calls(node, "#substring") ? node->children[1] : NULL;
    return start != NULL && (start->kinds & KINDS_NUMBER) != 0 &&
           (!node_is_constant(start) || start->negated);
}

static bool is_second(const struct node *node)
{
    if (!node_calls(node, "date_part datepart") || node->count != 2) {
        return false;
    }
    const struct node *unit = node->children[0];
    return !node_is_constant(unit) ||
           (unit->value.kind == KIND_TEXT &&
            token_is((struct token){TOKEN_NAME, unit->value.text.data, (int)unit->value.text.size},
                     "second seconds sec secs s"));
}

static bool is_time_as_text(const struct node *node)
{
    return (node->kinds & (KINDS_TIMESTAMP | KINDS_REAL)) == KINDS_TIMESTAMP &&
           (node->parent->is_text || node_calls(node->parent, "|| concat concat_ws"));
}

static bool is_cast_by_sqlite(const struct node *node)
{
    return node != NULL && node->type == NODE_CAST && node->cast->is_plain &&
           node->cast->target == CAST_TEXT;
}

static bool is_boolean_as_text(const struct node *node)
{
    return (is_cast_by_sqlite(node->parent) || node_calls(node->parent, "||")) &&
           ((node->kinds & KINDS_BOOLEAN) != 0 || node_calls(node, "->> json_extract"));
}

static bool is_json_as_text(const struct node *node)
{
    return is_cast_by_sqlite(node) && (node->children[0]->kinds & KINDS_JSON) != 0;
}

static bool is_double_as_text(const struct node *node)
{
    return node_calls(node, "round floor ceil ceiling trunc") && node->count == 1 &&
           !node->places.is_fixed && node->parent->is_text;
}

/* Returns whether the spelling of a number shows that it may have a fraction. */
static bool shows_fraction(const struct node *node)
{
    bool shows = node->kinds == KINDS_REAL || node_has_trait(node, FUNCTION_KEEPS_FRACTION) ||
                 (node->type == NODE_CAST && node->cast->target == CAST_DECIMAL) ||
                 (node->definition != NULL && shows_fraction(node->definition));
    for (int i = 0; !shows && node->type < NODE_SUBQUERY && i < node->count; i++) {
        shows = shows_fraction(node->children[i]);
    }
    return shows && (node->kinds & KINDS_REAL) != 0;
}

static bool is_quotient(const struct node *node)
{
    return node->type == NODE_ARITHMETIC && node->operation == ARITHMETIC_EXACT_DIVISION &&
           node->kinds != KINDS_INTERVAL && !shows_fraction(node);
}

static bool joins_after_arithmetic(const struct node *node)
{
    for (int i = 0; node_calls(node, "||") && i < node->count; i++) {
        const struct node *operand = node->children[i];
        if (operand->brackets == 0 &&
            (operand->type == NODE_ARITHMETIC ||
             token_is(operand->token, i == 0 ? "//" : "// -> ->> #> #>>"))) {
            return true;
        }
    }
    return false;
}

static bool may_join_arrays(const struct node *node)
{
    return node_calls(node, "||") && (node->kinds & KINDS_JSON) != 0;
}

/* Where a time was expected, the number had the same meaning. */
static bool is_number_as_time(const struct node *node)
{
    const struct node *user = node->parent;
    return node->type == NODE_CAST && node->cast->is_plain &&
           (node->kinds & (KINDS_TIMESTAMP | KINDS_INSTANT)) != 0 &&
           (node->children[0]->kinds & KINDS_NUMBER) != 0 &&
           ((user->type == NODE_RESULT && !token_is(user->alias, "timestamp")) ||
            (user->type >= NODE_CASE && user->type <= NODE_COALESCE) || user->is_text ||
            (user->type == NODE_ARITHMETIC && (user->kinds & KINDS_NUMBER) != 0) ||
            node_calls(user, "|| json_object json_array json_set min max nullif"));
}

static bool is_text_beside_time(const struct node *node)
{
    for (int i = 1; node->type >= NODE_COMPARE && node->type <= NODE_MATCH && i < node->count;
         i++) {
        const struct node *first = node->children[0], *other = node->children[i];
        unsigned kinds = first->is_text ? other->kinds : other->is_text ? first->kinds : 0;
        if (kinds != 0 && (kinds & ~(unsigned)(KINDS_TIME | KINDS_INTERVAL | KINDS_BOOLEAN)) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_number_in_key(const struct node *node)
{
    const struct node *result = node_above(node, NODE_RESULT);
    while (result != NULL && !token_is(result->alias, "key")) {
        result = node_above(result, NODE_RESULT);
    }
    bool is_in_key = result != NULL || strcmp(node->site.label, "by") == 0 ||
                     strcmp(node->site.label, "topic_by") == 0;
    return is_in_key && node->places.is_fixed && (node->kinds & KINDS_REAL) != 0 &&
           node->parent->kinds == KINDS_TEXT;
}

static bool is_time_without_offset(const struct node *node)
{
    struct sql_value time;
    return node_is_constant(node) && node->value.kind == KIND_TEXT &&
           sql_time_read(node->value.text, &time) && time.kind != KIND_INSTANT;
}

static bool compares_field_with_local_time(const struct node *node)
{
    bool has_field = false, has_time = false;
    for (int i = 0; node->type >= NODE_COMPARE && node->type <= NODE_MATCH && i < node->count;
         i++) {
        has_field |= node_reads_field(node->children[i]);
        has_time |= is_time_without_offset(node->children[i]);
    }
    return has_field && has_time;
}

/* 0.6.0 gave a pattern with one of these additions to PCRE2. */
static bool has_syntax_of_perl(const char *at)
{
    for (const char *class = NULL; *at != 0 && at[1] != 0; at++) {
        bool is_letter = (unsigned)((at[1] | 0x20) - 'a') < 26;
        if (*at == '\\' ? (class == NULL ? is_letter && strchr("wWsSbB", at[1]) == NULL
                                         : strchr("dDwWsSpPhtnrfx", at[1]) != NULL ||
                                               (at[1] == '-' && at[2] != ']'))
                        : class == NULL && at[1] == '?' && strchr("(*+?}", *at) != NULL) {
            return true;
        }
        class = class == NULL              ? (*at == '[' ? at + 1 + (at[1] == '^') : NULL)
                : *at == ']' && at > class ? NULL
                                           : class;
        at += *at == '\\';
    }
    return false;
}

static bool is_pattern_of_posix(const struct node *node)
{
    if (!node_calls(node, "regexp regexp_extract regexp_substr") || node->count < 2) {
        return false;
    }
    const struct node *pattern = node->children[!node_calls(node, "regexp")], *first = pattern;
    while (first->type == NODE_CARRY || first->type == NODE_CHECK || node_calls(first, "||")) {
        first = first->children[0];
    }
    char text[1024];
    if (first->type != NODE_LITERAL || first->value.kind != KIND_TEXT ||
        first->value.text.size >= sizeof text) {
        return true;
    }
    *(char *)mempcpy(text, first->value.text.data, first->value.text.size) = 0;
    return !has_syntax_of_perl(text) && (first != pattern || leat_regex_has_changed(text));
}

/* The compiler of a job in SQL reports what it rewrites, since it knows the types and the dialect
 * of the file (sql_job/dialect.c). What it prints unchanged is found here, as in any other job. */
static bool is_left_to_compiler(enum changed_meaning meaning, const struct node *node)
{
    const struct node *user = node->parent;
    switch (meaning) {
    case CHANGED_JSON_BOOLEAN:
        return user->type != NODE_CALL || node->kinds != KINDS_BOOLEAN;
    case CHANGED_BOOLEAN_AS_TEXT:
        return user->type != NODE_CALL || node_calls(node, "->> json_extract");
    case CHANGED_TIME_AS_TEXT:
        return node->type == NODE_CAST && node_calls(user->parent, "replace");
    case CHANGED_SECOND:
        return node_calls(user, "trunc");
    default:
        return meaning == CHANGED_INDEX || meaning == CHANGED_DOUBLE_AS_TEXT ||
               meaning == CHANGED_REMAINDER || meaning == CHANGED_JSON_AS_TEXT ||
               meaning == CHANGED_QUOTIENT || meaning == CHANGED_NUMBER_AS_TIME;
    }
}

static const struct row {
    const char *meaning;
    const char *former; /* This spells the old meaning. It is NULL if no function has that. */
    /* This finds the construct in the SQL of a node. It is NULL if only a job in SQL has it. */
    bool (*find)(const struct node *);
} rows[CHANGED_COUNT] = {
    [CHANGED_INDEX] =
        {"the index of an array now counts from 1, and a number finds that key of a MAP",
         "an index that is 1 higher", is_index_of_array},
    [CHANGED_JSON_BOOLEAN] = {"a computed boolean is now true or false, and not 1 or 0", "(x)::int",
                              writes_boolean},
    [CHANGED_LIKE] =
        {"LIKE now respects case",
         "ILIKE, unless the pattern has letters beyond ASCII, whose case ILIKE ignores too",
         is_like},
    [CHANGED_CASE] = {"all letters now change their case, and not only those of ASCII", NULL,
                      is_case},
    [CHANGED_SUBSTRING] = {"a negative start now counts from the end",
                           "1 as the start, and a length that ends at the same place",
                           is_substring_from_end},
    [CHANGED_PATTERN] = {"a dot now matches one character but no line break, and | takes the "
                         "first alternative that matches",
                         "(?s) at the start of the pattern, and the longer alternative first"},
    [CHANGED_POSIX] = {REGEX_CHANGED_MEANING, REGEX_FORMER_MEANING, is_pattern_of_posix},
    [CHANGED_TIME_AS_TEXT] = {"the text of a TIMESTAMP now has a space in place of the T",
                              "replace(x::text, ' ', 'T')", is_time_as_text},
    [CHANGED_BOOLEAN_AS_TEXT] = {"the text of a BOOLEAN is now true or false", "x::int::text",
                                 is_boolean_as_text},
    [CHANGED_DOUBLE_AS_TEXT] = {"the text of a rounded DOUBLE now ends with .0", "x::bigint::text",
                                is_double_as_text},
    [CHANGED_ARRAY_AS_TEXT] = {"the text of an ARRAY is now [a, b], and no JSON", "x::text"},
    [CHANGED_CAST_OF_TEXT] = {"a text that does not convert now fails its record, and no longer "
                              "gives a value such as 0",
                              "coalesce(TRY_CAST(x AS type), 0)"},
    [CHANGED_REMAINDER] = {"% now keeps the fractions of its operands", "trunc(x) % trunc(y)",
                           is_remainder_of_fractions},
    [CHANGED_HEX] = {"hex of a number now gives its hexadecimal digits", "hex(x::text)",
                     is_hex_of_number},
    [CHANGED_SECOND] = {"the second now lacks its fraction",
                        "extract(microsecond from x) / 1000000.0", is_second},
    [CHANGED_JSON_INDEX] = {"the index of JSON now counts from 0", "item_at(x, n)"},
    [CHANGED_JSON_AS_TEXT] = {"the cast of an object or an array now gives a text", "x alone",
                              is_json_as_text},
    [CHANGED_NESTED_VALUE] =
        {"values are now compared and grouped by their fields and items, and not by their texts"},
    [CHANGED_QUOTIENT] = {"/ now keeps the fraction of whole numbers that have no declared type",
                          "// in place of / if both operands are always whole, else iif(typeof(x + "
                          "y) = 'integer', x // y, x / y)",
                          is_quotient},
    [CHANGED_PRECEDENCE] = {"|| now joins after arithmetic and arrows",
                            "brackets around || and its operands", joins_after_arithmetic},
    [CHANGED_JOINED_ARRAYS] = {"|| now makes one array of two", "concat(x, y)", may_join_arrays},
    [CHANGED_NUMBER_AS_TIME] = {"the cast of a number now gives a time", "x alone",
                                is_number_as_time},
    [CHANGED_TEXT_BESIDE_TIME] = {"the text is now converted to the type of the other operand",
                                  "::text after both operands", is_text_beside_time},
    [CHANGED_NUMBER_IN_KEY] =
        {"the number now has the same text in a key as elsewhere, such as 3 for 3.0",
         "(x)::double::text", is_number_in_key},
    [CHANGED_OFFSET_OF_PARTNER] = {"a time without an offset is now in the job's time_zone or else "
                                   "in UTC, and no longer takes the offset of the other text",
                                   "left(x, 19) for the field", compares_field_with_local_time},
    [CHANGED_LOCAL_COLUMN] = {"the column is now always converted from the timestamp_zone to UTC",
                              "WITH (zone = 'UTC') after its type, if the job kept it local"},
    [CHANGED_WEEK] = {"the window now begins on Monday, and not on Thursday",
                      "the offset INTERVAL '3' DAY for one week, or the size in days"},
};

const char *changed_meaning_describe(struct tree *tree, enum changed_meaning meaning,
                                     const char *sql)
{
    const struct row *row = &rows[meaning];
    return tree_format(tree, "in %s, %s%s%s", sql, row->meaning,
                       row->former == NULL ? "; the old meaning has no spelling, so stored groups "
                                             "can split unless the job is reset"
                                           : "; for the old meaning write ",
                       row->former == NULL ? "" : row->former);
}

static void declare_node(const struct statement *statement, leat_context *ctx,
                         const struct node *node)
{
    struct tree *tree = statement->tree;
    const struct database *database = statement->database;
    /* A key or an operand still has 1 or 0, and a formula has always kept both kinds. */
    bool is_operand = tree->form == TREE_EXPRESSION && database->purpose != PURPOSE_COPY &&
                      node->parent == tree->select->columns.items->result;
    for (int i = 0; i < node->count; i++) {
        declare_node(statement, ctx, node->children[i]);
    }
    for (int i = 0; i < CHANGED_COUNT; i++) {
        bool is_as_before = (i == CHANGED_JSON_BOOLEAN && is_operand) ||
                            (i == CHANGED_QUOTIENT && database->of_formulas);
        if (rows[i].find != NULL && !is_as_before && rows[i].find(node) &&
            !(leat_is_view(ctx) && is_left_to_compiler((enum changed_meaning)i, node))) {
            leat_declare_changed_meaning(
                ctx, changed_meaning_describe(tree, (enum changed_meaning)i,
                                              sql_quote_written(ctx, node->text).text));
        }
    }
}

void changed_meanings_declare(struct statement *statement, leat_context *ctx)
{
    declare_node(statement, ctx, statement->tree->query);
}
