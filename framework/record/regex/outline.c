/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An *item* is a part of the pattern that takes one character, such as `a`, `\d` or `[^;]`. The
 * parser only finds where an item ends, and asks PCRE2 which characters it takes. It asks for all
 * of ASCII, and for the *wide* characters of one text, which are those of several bytes.
 */
#include "record/regex/outline.h"

#include "record/ascii.h"
#include "record/utf8.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdlib.h>
#include <string.h>

enum {
    ASCII_COUNT = 128,
    CODE_POINT_COUNT = 0x110000,
    SIZE_LIMIT = 100000,
    NODE_LIMIT = 1 << 24,
    STEPS_PER_QUESTION = 20
};
static const char digits[] = "0123456789";

struct parser {
    struct regex_outline *outline;
    struct regex_tree *tree;
    const char *pattern, *at;
    uint32_t options; /* These apply at the parser's position. */
    leat_bytes *wide; /* These are the different wide characters, in ascending order. */
    size_t wide_count;
    struct pattern_steps *steps;
    size_t group_count, inexact_count; /* Both count up to the parser's position. */
    bool is_quoting;                   /* The position is between \Q and \E. */
    bool has_failed;
};

/* ---- The tree. Adding returns the new node, or 0 once memory is short. A child may be 0. ---- */

static bool make_room(struct regex_tree *tree)
{
    if (tree->count < tree->capacity) {
        return true;
    }
    int32_t capacity = tree->capacity == 0 ? 16 : 2 * tree->capacity;
    struct regex_node *nodes =
        capacity > NODE_LIMIT ? NULL : realloc(tree->nodes, (size_t)capacity * sizeof *nodes);
    tree->out_of_memory = nodes == NULL;
    if (nodes != NULL) {
        tree->count += tree->count == 0;
        tree->nodes = nodes;
        tree->capacity = capacity;
    }
    return nodes != NULL;
}

static int32_t tree_add(struct regex_tree *tree, enum regex_kind kind, int32_t number)
{
    if (tree->out_of_memory || !make_room(tree)) {
        return 0;
    }
    tree->nodes[tree->count] = (struct regex_node){.kind = kind, .number = number, .size = 1};
    return tree->count++;
}

static int32_t tree_add_set(struct regex_tree *tree, struct regex_set set)
{
    int32_t node = tree_add(tree, REGEX_SET, 0);
    if (node != 0) {
        tree->nodes[node].set = set;
    }
    return node;
}

static int32_t tree_add_range(struct regex_tree *tree, unsigned first, unsigned last)
{
    struct regex_set set = {0};
    regex_set_add(&set, first, last);
    return tree_add_set(tree, set);
}

static void tree_append(struct regex_tree *tree, int32_t parent, int32_t child)
{
    if (tree->out_of_memory || child == 0) {
        return;
    }
    struct regex_node *above = &tree->nodes[parent];
    *(above->last == 0 ? &above->first : &tree->nodes[above->last].next) = child;
    above->last = child;
    above->size += tree->nodes[child].size;
}

static int32_t tree_add_repeat(struct regex_tree *tree, int32_t child, int32_t least, int32_t most)
{
    int32_t index = tree_add(tree, REGEX_REPEAT, 0);
    tree_append(tree, index, child);
    if (tree->out_of_memory) {
        return 0;
    }
    struct regex_node *node = &tree->nodes[index];
    double optional = most > least ? most - least : most == REGEX_UNBOUNDED;
    double copies = least + optional > 0 ? least + optional : 1;
    node->least = least;
    node->most = most;
    node->size = (node->size - 1) * copies + optional;
    return index;
}

/* ---- The parser ---- */

static int32_t give_up(struct parser *parser)
{
    parser->has_failed = true;
    return 0;
}

/* Passes \Q and \E, and with (?x) blanks and comments. Returns whether a sign may follow. */
static bool skip_ignored(struct parser *parser)
{
    for (;;) {
        const char *at = parser->at;
        bool is_extended = !parser->is_quoting && (parser->options & PCRE2_EXTENDED) != 0;
        if (at[0] == '\\' && (at[1] == 'E' || (at[1] == 'Q' && !parser->is_quoting))) {
            parser->is_quoting = at[1] == 'Q';
            parser->at += 2;
        } else if (is_extended && ascii_is_among(*at, "# \t\n\v\f\r")) {
            parser->at += *at == '#' ? strcspn(at, "\n") : 1;
        } else {
            /* The wide blanks that (?x) ignores begin with these bytes. */
            parser->has_failed |=
                is_extended && (strncmp(at, "\xc2\x85", 2) == 0 || strncmp(at, "\xe2\x80", 2) == 0);
            return !parser->is_quoting;
        }
    }
}

static int32_t add_pair(struct regex_tree *tree, enum regex_kind kind, int32_t first,
                        int32_t second)
{
    int32_t pair = tree_add(tree, kind, 0);
    tree_append(tree, pair, first);
    tree_append(tree, pair, second);
    return pair;
}

static int32_t add_bytes(struct regex_tree *tree, const void *bytes, size_t size)
{
    int32_t sequence = tree_add(tree, REGEX_SEQUENCE, 0);
    for (size_t i = 0; i < size; i++) {
        unsigned byte = ((const unsigned char *)bytes)[i];
        tree_append(tree, sequence, tree_add_range(tree, byte, byte));
    }
    return sequence;
}

/* Adds a node that holds everywhere, in place of a condition that the outline cannot test. */
static int32_t leave_out(struct parser *parser)
{
    parser->inexact_count++;
    return tree_add(parser->tree, REGEX_SEQUENCE, 0);
}

static int32_t add_lookahead(struct parser *parser, int32_t body, bool is_negative)
{
    struct regex_tree *tree = parser->tree;
    if (tree->lookahead_count == REGEX_LOOKAHEAD_LIMIT) {
        return leave_out(parser);
    }
    int32_t number = tree->lookahead_count++;
    tree->lookaheads[number] = body;
    return tree_add(tree, REGEX_ANCHOR, ANCHOR_LOOKAHEAD + 2 * number + is_negative);
}

/* ---- Items ---- */

static int compare_characters(const void *one, const void *other)
{
    const leat_bytes *a = one, *b = other;
    return memcmp(a->data, b->data, a->size < b->size ? a->size : b->size);
}

static bool find_wide_characters(struct parser *parser, leat_bytes text)
{
    size_t most = text.size < CODE_POINT_COUNT ? text.size : CODE_POINT_COUNT;
    uint8_t *seen = calloc(CODE_POINT_COUNT / 8, 1);
    parser->wide = seen == NULL ? NULL : malloc((most + 1) * sizeof *parser->wide);
    for (size_t at = 0; parser->wide != NULL && at < text.size;) {
        uint32_t point = 0;
        leat_bytes character = {(const char *)text.data + at, 0};
        character.size = leat_utf8_decode(character.data, text.size - at, &point);
        if (point >= ASCII_COUNT && (seen[point / 8] >> point % 8 & 1) == 0) {
            seen[point / 8] |= (uint8_t)(1U << point % 8);
            parser->wide[parser->wide_count++] = character;
        }
        at += character.size;
    }
    free(seen);
    if (parser->wide != NULL) {
        qsort(parser->wide, parser->wide_count, sizeof *parser->wide, compare_characters);
    }
    return parser->wide != NULL;
}

struct item {
    pcre2_code *code;
    pcre2_match_data *found;
};

static bool takes(struct item item, leat_bytes character)
{
    return pcre2_match(item.code, character.data, character.size, 0, 0, item.found, NULL) !=
           PCRE2_ERROR_NOMATCH;
}

/* Returns the end of the wide characters from `first` on that have its first `size` bytes. */
static size_t end_of_prefix(const struct parser *parser, size_t first, size_t size)
{
    const leat_bytes *wide = parser->wide;
    size_t end = first + 1;
    while (end < parser->wide_count && wide[end].size == wide[first].size &&
           memcmp(wide[end].data, wide[first].data, size) == 0) {
        end++;
    }
    return end;
}

/* Adds to a choice what the item takes of the wide characters that have the size and the first
   `known` bytes of `first`. If it takes all, the other bytes may be any, which keeps the tree
   small. */
/* NOLINTNEXTLINE(misc-no-recursion): a character has at most four bytes. */
static void add_wide(struct parser *parser, struct item item, int32_t choice, size_t first,
                     size_t known)
{
    struct regex_tree *tree = parser->tree;
    const leat_bytes *wide = parser->wide;
    size_t end = end_of_prefix(parser, first, known), same = first + 1;
    bool is_taken = takes(item, wide[first]);
    while (same < end && takes(item, wide[same]) == is_taken) {
        same++;
    }
    parser->has_failed |=
        !pattern_steps_take(parser->steps, STEPS_PER_QUESTION * (int64_t)(same - first));
    if (same < end) {
        for (size_t i = first; i < end && !parser->has_failed;
             i = end_of_prefix(parser, i, known + 1)) {
            add_wide(parser, item, choice, i, known + 1);
        }
    } else if (is_taken) {
        const uint8_t *lowest = wide[first].data, *highest = wide[end - 1].data;
        int32_t bytes = add_bytes(tree, lowest, known);
        for (size_t i = known; i < wide[first].size; i++) {
            tree_append(tree, bytes,
                        i == 0 ? tree_add_range(tree, *lowest, *highest)
                               : tree_add_range(tree, 0x80, 0xbf));
        }
        tree_append(tree, choice, bytes);
    }
}

/* Adds the item that ends at the parser's position. */
static int32_t add_item(struct parser *parser, const char *text)
{
    const struct item item = {pcre2_compile((PCRE2_SPTR)text, (size_t)(parser->at - text),
                                            parser->options, &(int){0}, &(size_t){0}, NULL),
                              pcre2_match_data_create(1, NULL)};
    parser->has_failed |= item.code == NULL || item.found == NULL;
    struct regex_set set = {0};
    for (unsigned char byte = 0; byte < ASCII_COUNT && !parser->has_failed; byte++) {
        if (takes(item, (leat_bytes){&byte, 1})) {
            regex_set_add(&set, byte, byte);
        }
    }
    int32_t node = tree_add_set(parser->tree, set);
    node = parser->wide_count == 0 ? node : add_pair(parser->tree, REGEX_CHOICE, node, 0);
    for (size_t i = 0; i < parser->wide_count && !parser->has_failed;
         i = end_of_prefix(parser, i, 0)) {
        add_wide(parser, item, node, i, 0);
    }
    pcre2_match_data_free(item.found);
    pcre2_code_free(item.code);
    return node;
}

static int32_t parse_literal(struct parser *parser)
{
    const char *item = parser->at++;
    while ((*parser->at & 0xc0) == 0x80) {
        parser->at++;
    }
    bool may_be_letter = parser->at > item + 1 || regex_is_word((unsigned char)*item);
    if (may_be_letter && (parser->options & PCRE2_CASELESS) != 0) {
        return add_item(parser, item);
    }
    return add_bytes(parser->tree, item, (size_t)(parser->at - item));
}

static int32_t parse_brackets(struct parser *parser)
{
    const char *item = parser->at;
    const char *at = item + 1 + (item[1] == '^');
    if (strncmp(item, "[[:<", 4) == 0 || strncmp(item, "[[:>", 4) == 0) {
        return give_up(parser);
    }
    for (at += *at == ']'; *at != ']'; at++) {
        if (*at == 0 || (*at == '\\' && (at[1] == 0 || ascii_is_among(at[1], "QEc")))) {
            return give_up(parser);
        }
        if (at[0] == '[' && at[1] == ':') {
            at += 2 + strspn(at + 2, "^abcdefghijklmnopqrstuvwxyz");
            if (strncmp(at++, ":]", 2) != 0) {
                return give_up(parser);
            }
        } else {
            at += *at == '\\';
        }
    }
    parser->at = at + 1;
    return add_item(parser, item);
}

static int32_t parse_escape(struct parser *parser)
{
    static const char signs[] = "AzbB";
    static const enum regex_anchor anchors[] = {ANCHOR_TEXT_BEGIN, ANCHOR_TEXT_END, ANCHOR_BOUNDARY,
                                                ANCHOR_NO_BOUNDARY};
    const char *item = parser->at;
    char c = item[1];
    if (c == 0 || (unsigned char)c >= ASCII_COUNT ||
        (regex_is_word((unsigned char)c) && !ascii_is_among(c, "AzZKbBdDwWsShHvVtnrfeapPx_"))) {
        return give_up(parser);
    }
    parser->at += 2;
    if (c == 'K') {
        return leave_out(parser);
    }
    if (c == 'Z') {
        struct regex_tree *tree = parser->tree;
        int32_t line_break = tree_add_repeat(tree, add_bytes(tree, "\n", 1), 0, 1);
        int32_t end = tree_add(tree, REGEX_ANCHOR, ANCHOR_TEXT_END);
        return add_lookahead(parser, add_pair(tree, REGEX_SEQUENCE, line_break, end), false);
    }
    if (ascii_is_among(c, signs)) {
        return tree_add(parser->tree, REGEX_ANCHOR, (int32_t)anchors[strchr(signs, c) - signs]);
    }
    if (ascii_is_among(c, "pPx") && *parser->at == '{') {
        parser->at += strcspn(parser->at, "}");
        parser->at += *parser->at != 0;
    } else if (c == 'x') {
        size_t count = strspn(parser->at, "0123456789abcdefABCDEF");
        parser->at += count < 2 ? count : 2;
    } else if (c == 'p' || c == 'P') {
        parser->at += *parser->at != 0;
    }
    return add_item(parser, item);
}

/* ---- Expressions. PCRE2 has limited the depth of the groups. ---- */

/* NOLINTBEGIN(misc-no-recursion) */
static int32_t parse_choice(struct parser *parser);

/* Reads the letters of (?i) or (?i:, up to the last sign. */
static void parse_options(struct parser *parser)
{
    for (bool sets = true; ascii_is_among(*parser->at, "imsx-"); parser->at++) {
        uint32_t option = *parser->at == 'i'   ? PCRE2_CASELESS
                          : *parser->at == 's' ? PCRE2_DOTALL
                          : *parser->at == 'm' ? PCRE2_MULTILINE
                          : *parser->at == 'x' ? PCRE2_EXTENDED
                                               : 0;
        parser->has_failed |= strncmp(parser->at, "xx", 2) == 0;
        sets &= option != 0;
        parser->options = sets ? parser->options | option : parser->options & ~option;
    }
}

/* Reads the rest of a group, after which the options from outside apply again. */
static int32_t parse_body(struct parser *parser, uint32_t outer_options)
{
    int32_t body = parse_choice(parser);
    if (*parser->at != ')') {
        return give_up(parser);
    }
    parser->at++;
    parser->options = outer_options;
    return body;
}

static int32_t parse_lookahead(struct parser *parser)
{
    struct regex_outline *outline = parser->outline;
    struct regex_lookahead made = {.begin = (size_t)(parser->at - parser->pattern),
                                   .first_group = parser->group_count + 1,
                                   .is_negative = parser->at[2] == '!'};
    size_t inexact_before = parser->inexact_count, exact_before = outline->exact_count;
    parser->at += strlen("(?=");
    int32_t body = parse_body(parser, parser->options);
    if (made.is_negative && parser->inexact_count > inexact_before) {
        return leave_out(parser);
    }
    made.end = (size_t)(parser->at - parser->pattern);
    made.number = (size_t)parser->tree->lookahead_count;
    made.group_count = parser->group_count + 1 - made.first_group;
    int32_t anchor = add_lookahead(parser, body, made.is_negative);
    if (parser->inexact_count == inexact_before) {
        outline->exact[exact_before] = made;
        outline->exact_count = exact_before + 1;
    }
    return anchor;
}

static int32_t parse_group(struct parser *parser)
{
    if (parser->at[1] == '?' && ascii_is_among(parser->at[2], "=!")) {
        return parse_lookahead(parser);
    }
    const char *at = ++parser->at;
    uint32_t outer_options = parser->options;
    bool looks_behind = strncmp(at, "?<=", 3) == 0 || strncmp(at, "?<!", 3) == 0;
    if (looks_behind || strncmp(at, "?>", 2) == 0) {
        parser->at += 2 + looks_behind;
        parser->inexact_count++;
    } else if ((strncmp(at, "?<", 2) == 0 && at[2] != '*') || strncmp(at, "?P<", 3) == 0) {
        parser->at += strcspn(at, ">") + 1;
        parser->group_count++;
    } else if (ascii_is_among(*at, "?*")) {
        parser->at++;
        parse_options(parser);
        if (*at == '*' || !ascii_is_among(*parser->at, ":)")) {
            return give_up(parser);
        }
        outer_options = *parser->at == ')' ? parser->options : outer_options;
        parser->at += *parser->at == ':';
    } else {
        parser->group_count++;
    }
    int32_t body = parse_body(parser, outer_options);
    return looks_behind ? leave_out(parser) : body;
}

static int32_t parse_anchor(struct parser *parser)
{
    struct regex_tree *tree = parser->tree;
    bool by_lines = (parser->options & PCRE2_MULTILINE) != 0;
    if (*parser->at++ == '$') {
        return tree_add(tree, REGEX_ANCHOR, by_lines ? ANCHOR_LINE_END : ANCHOR_TEXT_END);
    }
    int32_t text_begin = tree_add(tree, REGEX_ANCHOR, ANCHOR_TEXT_BEGIN);
    if (!by_lines) {
        return text_begin;
    }
    /* No line begins after a line break that ends the text. */
    int32_t line_begin = tree_add(tree, REGEX_ANCHOR, ANCHOR_LINE_BEGIN);
    int32_t goes_on = add_lookahead(parser, tree_add(tree, REGEX_ANCHOR, ANCHOR_TEXT_END), true);
    return add_pair(tree, REGEX_CHOICE, text_begin,
                    add_pair(tree, REGEX_SEQUENCE, line_begin, goes_on));
}

static int32_t parse_dot(struct parser *parser)
{
    return add_item(parser, parser->at++);
}

static int32_t parse_atom(struct parser *parser)
{
    static const char signs[] = "([\\.^$";
    static int32_t (*const parsers[])(struct parser *) = {
        parse_group, parse_brackets, parse_escape, parse_dot, parse_anchor, parse_anchor};
    return !parser->is_quoting && ascii_is_among(*parser->at, signs)
               ? parsers[strchr(signs, *parser->at) - signs](parser)
               : parse_literal(parser);
}

/* Versions of PCRE2 differ in whether they take `{,3}` and `{ 3}` for counts. */
static int32_t parse_repeat(struct parser *parser, int32_t node)
{
    if (!skip_ignored(parser)) {
        return node;
    }
    const char *at = parser->at;
    int32_t least = *at == '+';
    int32_t most = *at == '?' ? 1 : REGEX_UNBOUNDED;
    if (*at == '{' && ascii_is_among(at[1], "0123456789, \t")) {
        const char *end = at + 1 + strspn(at + 1, digits);
        const char *second = *end == ',' ? end + 1 : at + 1;
        if (end == at + 1 || second[strspn(second, digits)] != '}') {
            return give_up(parser);
        }
        least = (int32_t)strtol(at + 1, NULL, 10);
        most = *second == '}' ? REGEX_UNBOUNDED : (int32_t)strtol(second, NULL, 10);
        at = second + strspn(second, digits);
    } else if (!ascii_is_among(*at, "*+?")) {
        return node;
    }
    parser->at = at + 1;
    if (skip_ignored(parser) && ascii_is_among(*parser->at, "?+")) {
        parser->inexact_count += *parser->at++ == '+';
    }
    return tree_add_repeat(parser->tree, node, least, most);
}

static int32_t parse_choice(struct parser *parser)
{
    struct regex_tree *tree = parser->tree;
    int32_t choice = tree_add(tree, REGEX_CHOICE, 0);
    for (bool more = true; more; parser->at += more) {
        int32_t sequence = tree_add(tree, REGEX_SEQUENCE, 0);
        while (!parser->has_failed &&
               !(skip_ignored(parser) && ascii_is_among(*parser->at, "|)")) && *parser->at != 0) {
            tree_append(tree, sequence, parse_repeat(parser, parse_atom(parser)));
        }
        tree_append(tree, choice, sequence);
        more = *parser->at == '|';
    }
    return choice;
}
/* NOLINTEND(misc-no-recursion) */

bool leat_regex_outline(struct regex_outline *outline, const char *pattern, uint32_t options,
                        leat_bytes text, struct pattern_steps *steps)
{
    uint32_t newline = 0;
    (void)pcre2_config(PCRE2_CONFIG_NEWLINE, &newline);
    *outline = (struct regex_outline){0};
    struct regex_tree *tree = &outline->tree;
    struct parser parser = {outline, tree, pattern, pattern, options, .steps = steps};
    parser.has_failed = newline != PCRE2_NEWLINE_LF || !find_wide_characters(&parser, text);
    tree->root = tree_add(tree, REGEX_SEQUENCE, 0);
    tree_append(tree, tree->root, parse_choice(&parser));
    if ((options & PCRE2_ENDANCHORED) != 0) {
        tree_append(tree, tree->root, tree_add(tree, REGEX_ANCHOR, ANCHOR_TEXT_END));
    }
    free(parser.wide);
    return !parser.has_failed && *parser.at == 0 && !tree->out_of_memory &&
           regex_tree_size(tree) <= SIZE_LIMIT;
}
