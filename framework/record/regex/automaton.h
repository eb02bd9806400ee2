/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the positions at which a tree matches, in linear time. A deterministic automaton reads the
 * text from its end, and its states are made when a text first needs them.
 */
#ifndef LEAT_RECORD_REGEX_AUTOMATON_H
#define LEAT_RECORD_REGEX_AUTOMATON_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"
#include "record/regex/tree.h"

struct regex_automaton;

enum regex_outcome { REGEX_FOUND, REGEX_NOT_FOUND, REGEX_PAST_LIMIT, REGEX_NO_MEMORY };

/** The positions in a text at which a match begins. It is all zero at first. */
struct regex_starts {
    struct regex_automaton *reversed;
    uint64_t *bits;
    size_t size; /* of the text */
};

/** The tree must outlive the starts. Returns REGEX_FOUND unless it fails. */
enum regex_outcome leat_regex_starts_find(struct regex_starts *starts,
                                          const struct regex_tree *tree, leat_bytes text,
                                          struct pattern_steps *steps);
/** Returns the first start from `at` on, or SIZE_MAX. */
size_t leat_regex_starts_next(const struct regex_starts *starts, size_t at);
/** Returns whether the tree's lookahead of this number matches at a position. */
bool leat_regex_starts_lookahead(const struct regex_starts *starts, size_t number, size_t at);
void leat_regex_starts_finish(struct regex_starts *starts);

#endif
