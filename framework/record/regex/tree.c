/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the syntax tree of a regular expression, and keeps the size of each node. */
#include "record/regex/tree.h"

#include <stdlib.h>

enum { NODE_LIMIT = 1 << 24 };

void leat_regex_tree_finish(struct regex_tree *tree)
{
    free(tree->nodes);
    *tree = (struct regex_tree){0};
}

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

int32_t leat_regex_tree_add(struct regex_tree *tree, enum regex_kind kind, int32_t number)
{
    if (regex_tree_has_failed(tree) || !make_room(tree)) {
        return 0;
    }
    tree->nodes[tree->count] = (struct regex_node){.kind = kind, .number = number, .size = 1};
    return tree->count++;
}

int32_t leat_regex_tree_add_set(struct regex_tree *tree, struct regex_set set)
{
    int32_t node = leat_regex_tree_add(tree, REGEX_SET, 0);
    if (node != 0) {
        tree->nodes[node].set = set;
    }
    return node;
}

int32_t leat_regex_tree_add_range(struct regex_tree *tree, unsigned first, unsigned last)
{
    struct regex_set set = {0};
    regex_set_add(&set, first, last);
    return leat_regex_tree_add_set(tree, set);
}

void leat_regex_tree_append(struct regex_tree *tree, int32_t parent, int32_t child)
{
    if (regex_tree_has_failed(tree) || child == 0) {
        return;
    }
    struct regex_node *above = &tree->nodes[parent];
    struct regex_node *below = &tree->nodes[child];
    below->previous = above->last;
    *(above->last == 0 ? &above->first : &tree->nodes[above->last].next) = child;
    above->last = child;
    above->size += below->size;
    above->height = below->height < above->height ? above->height : below->height + 1;
    tree->too_deep = above->height > 3 * REGEX_DEPTH_LIMIT; /* A level may have three nodes. */
}

int32_t leat_regex_tree_add_repeat(struct regex_tree *tree, int32_t child, int32_t least,
                                   int32_t most)
{
    int32_t index = leat_regex_tree_add(tree, REGEX_REPEAT, 0);
    leat_regex_tree_append(tree, index, child);
    if (regex_tree_has_failed(tree)) {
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
