/* SPDX-License-Identifier: Apache-2.0 */
/* A regular expression as a nondeterministic automaton, by Thompson's construction. It reads a
 * match from its end to its beginning. */
#ifndef LEAT_RECORD_REGEX_PROGRAM_H
#define LEAT_RECORD_REGEX_PROGRAM_H

#include "record/regex/tree.h"

enum regex_operation {
    OPERATION_ACCEPT,
    OPERATION_SET,    /* It takes a byte of the set of the node `argument`. */
    OPERATION_ANCHOR, /* The anchor `argument` must hold. */
    OPERATION_SPLIT   /* It goes on at both `next` and `other`. */
};

struct regex_instruction {
    enum regex_operation operation;
    int32_t argument, next, other;
};

struct regex_program {
    const struct regex_tree *tree;
    struct regex_instruction *instructions;
    int32_t count, entry;
    /* Each lookahead has the instructions before its `end`, and those of the root come last. */
    struct {
        int32_t entry, end;
    } lookaheads[REGEX_LOOKAHEAD_LIMIT];
};

/** The tree must outlive the program. Returns false if memory is short. */
bool leat_regex_program_init(struct regex_program *program, const struct regex_tree *tree);
void leat_regex_program_finish(struct regex_program *program);

/** What lies on one side of a position in the text. */
enum regex_side { SIDE_EDGE, SIDE_WORD, SIDE_OTHER, SIDE_BREAK };

static inline enum regex_side regex_side_of(unsigned byte)
{
    return byte == '\n' ? SIDE_BREAK : regex_is_word(byte) ? SIDE_WORD : SIDE_OTHER;
}

/** `behind` and `ahead` are in the direction in which the program reads. */
bool leat_regex_anchor_holds(int32_t anchor, enum regex_side behind, enum regex_side ahead);

#endif
