/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates a syntax tree into instructions. Each function takes the instruction that follows its
 * node, and returns the node's first instruction. So a program is made from its end.
 */
#include "record/regex/program.h"

#include <stdlib.h>

/* The size of a tree counts a node once for each copy, and no copy takes more instructions. */
enum { INSTRUCTIONS_PER_NODE = 3, INSTRUCTION_LIMIT = 1 << 28 };

static int32_t add(struct regex_program *program, struct regex_instruction instruction)
{
    program->instructions[program->count] = instruction;
    return program->count++;
}

static int32_t add_split(struct regex_program *program, int32_t next, int32_t other)
{
    return add(program, (struct regex_instruction){OPERATION_SPLIT, 0, next, other});
}

/* The depth of the recursion is limited by that of the tree. */
/* NOLINTBEGIN(misc-no-recursion) */
static int32_t translate(struct regex_program *program, int32_t index, int32_t next);

static int32_t translate_loop(struct regex_program *program, int32_t body, int32_t next)
{
    int32_t split = add_split(program, 0, next);
    program->instructions[split].next = translate(program, body, split);
    return split;
}

static int32_t translate_repeat(struct regex_program *program, const struct regex_node *node,
                                int32_t next)
{
    int32_t entry =
        node->most == REGEX_UNBOUNDED ? translate_loop(program, node->first, next) : next;
    for (int32_t i = node->least; i < node->most; i++) {
        entry = add_split(program, translate(program, node->first, entry), next);
    }
    for (int32_t i = 0; i < node->least; i++) {
        entry = translate(program, node->first, entry);
    }
    return entry;
}

static int32_t translate_choice(struct regex_program *program, const struct regex_node *node,
                                int32_t next)
{
    const struct regex_node *nodes = program->tree->nodes;
    int32_t entry = translate(program, node->last, next);
    for (int32_t child = nodes[node->last].previous; child != 0; child = nodes[child].previous) {
        entry = add_split(program, translate(program, child, next), entry);
    }
    return entry;
}

static int32_t translate(struct regex_program *program, int32_t index, int32_t next)
{
    const struct regex_node *nodes = program->tree->nodes;
    const struct regex_node *node = &nodes[index];
    int32_t number = node->number;
    switch (node->kind) {
    case REGEX_SET:
        return add(program, (struct regex_instruction){OPERATION_SET, index, next, 0});
    case REGEX_ANCHOR:
        number ^= number < ANCHOR_BOUNDARY;
        return add(program, (struct regex_instruction){OPERATION_ANCHOR, number, next, 0});
    case REGEX_CHOICE:
        return translate_choice(program, node, next);
    case REGEX_REPEAT:
        return translate_repeat(program, node, next);
    case REGEX_SEQUENCE:
        break;
    }
    for (int32_t child = node->first; child != 0; child = nodes[child].next) {
        next = translate(program, child, next);
    }
    return next;
}
/* NOLINTEND(misc-no-recursion) */

bool leat_regex_program_init(struct regex_program *program, const struct regex_tree *tree)
{
    double most = 1 + INSTRUCTIONS_PER_NODE * regex_tree_size(tree);
    *program = (struct regex_program){.tree = tree};
    if (most < INSTRUCTION_LIMIT) {
        program->instructions = malloc((size_t)most * sizeof *program->instructions);
    }
    if (program->instructions == NULL) {
        return false;
    }
    const struct regex_instruction accept = {OPERATION_ACCEPT, 0, 0, 0};
    for (int32_t i = 0; i < tree->lookahead_count; i++) {
        program->lookaheads[i].entry =
            translate(program, tree->lookaheads[i], add(program, accept));
        program->lookaheads[i].end = program->count;
    }
    program->entry = translate(program, tree->root, add(program, accept));
    return true;
}

void leat_regex_program_finish(struct regex_program *program)
{
    free(program->instructions);
    program->instructions = NULL;
}

bool leat_regex_anchor_holds(int32_t anchor, enum regex_side behind, enum regex_side ahead)
{
    if (anchor >= ANCHOR_BOUNDARY) {
        return ((behind == SIDE_WORD) != (ahead == SIDE_WORD)) == (anchor == ANCHOR_BOUNDARY);
    }
    enum regex_side outer = anchor % 2 == 0 ? behind : ahead;
    return outer == SIDE_EDGE || (anchor >= ANCHOR_LINE_BEGIN && outer == SIDE_BREAK);
}
