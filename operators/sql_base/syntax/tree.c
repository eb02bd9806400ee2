/* SPDX-License-Identifier: Apache-2.0 */
#include "tree.h"

#include "record/sql_lexer.h"

#include <stdlib.h>
#include <string.h>

/* SQLite takes 1,000 operators in a row, and the passes add a few levels. */
enum { HEIGHT_LIMIT = 1100 };

/* The parser makes json_build_array of ARRAY[...]. */
#define ARRAY_FUNCTIONS                                                                            \
    "json_build_array list_value split string_split str_split string_to_array "                    \
    "regexp_extract_all regexp_split_to_array string_split_regex json_keys map_keys map_values "   \
    "array_agg array_sort list_sort array_reverse_sort list_reverse_sort array_reverse "           \
    "list_reverse array_distinct list_distinct array_union array_intersect list_intersect "        \
    "array_except array_concat array_cat list_concat list_cat array_append list_append "           \
    "array_prepend list_prepend array_remove array_slice list_slice slice"

struct tree *tree_create(const char *label, const char *text, enum tree_form form, bool scalar)
{
    /* The new line ends a comment. */
    static const char *const frames[][2] = {
        [TREE_SELECT] = {"", ""},
        [TREE_COLUMNS] = {"SELECT ", "\nFROM record"},
        [TREE_EXPRESSION] = {"SELECT (", "\n) FROM record"},
        [TREE_CONDITION] = {"SELECT 1 FROM record WHERE (", "\n)"},
        [TREE_JOB] = {"", ""},
    };
    const char *const *frame = frames[form];
    struct tree *tree =
        malloc(sizeof *tree + strlen(frame[0]) + strlen(text) + strlen(frame[1]) + 1);
    if (tree == NULL) {
        return NULL;
    }
    char *whole = (char *)(tree + 1);
    char *begin = stpcpy(whole, frame[0]);
    char *end = stpcpy(begin, text);
    (void)stpcpy(end, frame[1]);
    *tree = (struct tree){label, form, scalar, whole, begin, end};
    return tree;
}

void tree_destroy(struct tree *tree)
{
    if (tree == NULL) {
        return;
    }
    for (struct node *node = tree->newest; node != NULL; node = node->older) {
        sql_site_finish(&node->site);
    }
    sql_arena_finish(&tree->arena);
    free(tree);
}

/* ---- Refusals ---- */

bool tree_try(struct tree *tree, void (*passes)(struct tree *, void *), void *argument)
{
    jmp_buf refusal;
    tree->refusal = &refusal;
    if (setjmp(refusal) != 0) {
        tree->refusal = NULL;
        return false;
    }
    passes(tree, argument);
    tree->refusal = NULL;
    return true;
}

void tree_refuse(struct tree *tree, const char *at, const char *what, const char *fix)
{
    char place[64] = "";
    tree->refused_at = at != NULL && at >= tree->begin && at <= tree->end ? at : NULL;
    if (tree->refused_at != NULL && at < tree->end && tree->form != TREE_JOB &&
        !tree->is_generated) {
        int line = 1, column = 1;
        for (const char *byte = tree->begin; byte < at; byte++) {
            column = *byte == '\n' ? 1 : column + ((*byte & 0xc0) != 0x80);
            line += *byte == '\n';
        }
        (void)snprintf(place, sizeof place, ", at line %d, column %d", line, column);
    }
    bool has_fix = fix != NULL && fix[0] != 0;
    (void)snprintf(tree->error, sizeof tree->error, "%s%s%s%s", what, place, has_fix ? "; " : "",
                   has_fix ? fix : "");
    for (char *byte = tree->error; (byte = strpbrk(byte, "\r\n")) != NULL;) {
        *byte = ' ';
    }
    longjmp(*tree->refusal, 1);
}

void tree_require_memory(struct tree *tree, bool allocated)
{
    if (!allocated) {
        tree_refuse(tree, NULL, "out of memory", NULL);
    }
}

/* ---- Building ---- */

void *tree_allocate(struct tree *tree, size_t size)
{
    void *memory = sql_arena_allocate(&tree->arena, size);
    tree_require_memory(tree, memory != NULL);
    return memset(memory, 0, size);
}

char *tree_format(struct tree *tree, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    tree_require_memory(tree, size >= 0);
    char *text = tree_allocate(tree, (size_t)size + 1);
    va_start(arguments, format);
    (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    va_end(arguments);
    return text;
}

char *tree_name(struct tree *tree, struct step step)
{
    char *name = tree_allocate(tree, (size_t)step.size + 1), *to = name;
    for (int i = 0; i < step.size; i += step.at[i] == step.quote ? 2 : 1) {
        *to++ = step.at[i];
    }
    return name;
}

struct node *tree_node(struct tree *tree, enum node_type type, leat_bytes text)
{
    struct node *node = tree_allocate(tree, sizeof *node);
    node->type = type;
    node->text = text;
    node->token = node->alias = (struct token){TOKEN_END, ""};
    node->site = (struct sql_site){tree->label, text};
    node->printed_at = -1;
    node->older = tree->newest;
    tree->newest = node;
    return node;
}

/* Makes room for one more item. The capacity of an array is the next power of two. */
static void *grow(struct tree *tree, void *items, int count, size_t item_size)
{
    if (count == 0) {
        return tree_allocate(tree, item_size);
    }
    size_t size = (size_t)count * item_size;
    return (count & (count - 1)) == 0 ? memcpy(tree_allocate(tree, 2 * size), items, size) : items;
}

void tree_add(struct tree *tree, struct node *parent, struct node *child)
{
    parent->children = grow(tree, parent->children, parent->count, sizeof *parent->children);
    parent->children[parent->count++] = child;
    child->parent = parent;
    parent->height = child->height < parent->height ? parent->height : child->height + 1;
    if (parent->height > HEIGHT_LIMIT) {
        tree_refuse(tree, child->text.data, "the expression has more than 1,000 levels",
                    "write IN for a long row of OR, or compute a part in a node before");
    }
}

struct node *tree_wrap(struct tree *tree, struct node *node, enum node_type type)
{
    struct node *parent = node->parent, *wrapper = tree_node(tree, type, node->text);
    for (int i = 0; parent != NULL && i < parent->count; i++) {
        if (parent->children[i] == node) {
            parent->children[i] = wrapper;
        }
    }
    wrapper->parent = parent;
    wrapper->kinds = node->kinds;
    wrapper->is_text = node->is_text;
    wrapper->may_be_state = node->may_be_state;
    tree_add(tree, wrapper, node);
    return wrapper;
}

struct tree_column *tree_add_column(struct tree *tree, struct tree_columns *columns,
                                    struct tree_column column)
{
    enum { COLUMN_LIMIT = 2000 }; /* SQLite has the same limit. */
    if (columns->count == COLUMN_LIMIT) {
        tree_refuse(tree, NULL, "a query has more than 2,000 columns", NULL);
    }
    columns->items = grow(tree, columns->items, columns->count, sizeof column);
    columns->items[columns->count] = column;
    return &columns->items[columns->count++];
}

/* ---- Questions ---- */

bool node_calls(const struct node *node, const char *names)
{
    return node != NULL && node->type == NODE_CALL && leat_sql_is_among(node->name, names);
}

bool node_has_trait(const struct node *node, unsigned traits)
{
    return node->type == NODE_CALL && node->site.function != NULL &&
           (node->site.function->traits & traits) != 0;
}

bool node_reads_field(const struct node *node)
{
    if (!node_calls(node, "->> json_extract") || node->count != 2) {
        return node->type == NODE_FIELD;
    }
    do {
        node = node->children[0];
    } while (node_calls(node, "->") && node->count == 2);
    return node->type == NODE_PART && node->operation == PART_VALUE;
}

bool node_contains(const struct node *node, bool (*test)(const struct node *))
{
    bool found = test(node);
    for (int i = 0; !found && i < node->count; i++) {
        found = node_contains(node->children[i], test);
    }
    return found;
}

bool node_is_clock(const struct node *node)
{
    while (node->definition != NULL) {
        node = node->definition;
    }
    /* A constant keeps the cast or the function that has made it. */
    return (node->cast != NULL && node->cast->target == CAST_CLOCK) ||
           (node->type != NODE_FIELD && node->name != NULL && strcmp(node->name, "make_time") == 0);
}

bool node_gives_array(const struct node *node)
{
    while (node->definition != NULL) {
        node = node->definition;
    }
    if (node_calls(node, "#subscript item_at")) {
        const struct node *outer = node->children[0];
        return node_calls(outer, "json_build_array list_value") && node_gives_array(outer) &&
               outer->count > 0 && node_gives_array(outer->children[0]);
    }
    bool passes_on = (node->type >= NODE_CASE && node->type <= NODE_COALESCE) ||
                     node_calls(node, "|| coalesce ifnull nvl if iif nullif");
    for (int i = 0; passes_on && i < node->count; i++) {
        if (node_gives_array(node->children[i])) {
            return true;
        }
    }
    return node->is_array ||
           (!token_is(node->token, "json_build_array") && node_calls(node, ARRAY_FUNCTIONS));
}

bool node_is_row(const struct node *node)
{
    return (node->type == NODE_ROW && node->count > 1) ||
           (node->type == NODE_SUBQUERY &&
            node_child(node->children[0], NODE_SELECT)->columns.count > 1);
}

struct node *node_above(const struct node *node, enum node_type type)
{
    struct node *above = node->parent;
    while (above != NULL && above->type != type) {
        above = above->parent;
    }
    return above;
}

struct node *node_child(const struct node *node, enum node_type type)
{
    for (int i = 0; i < node->count; i++) {
        if (node->children[i]->type == type) {
            return node->children[i];
        }
    }
    return NULL;
}

struct node *node_clause(const struct node *node, enum clause_kind clause)
{
    for (int i = 0; i < node->count; i++) {
        if (node->children[i]->type == NODE_CLAUSE && node->children[i]->operation == (int)clause) {
            return node->children[i];
        }
    }
    return NULL;
}

int node_count(const struct node *node, enum node_type type)
{
    int count = 0;
    for (int i = 0; i < node->count; i++) {
        count += node->children[i]->type == type;
    }
    return count;
}

struct node *node_origin(struct node *node)
{
    while (node != NULL && node->definition != NULL) {
        node = node->definition;
    }
    return node;
}
