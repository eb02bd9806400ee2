/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a program as a deterministic automaton, whose states are made when a text first needs them.
 * A run takes linear time. It takes a back reference for any text, so it may find more matches than
 * there are. One thread uses an automaton at a time.
 */
#ifndef LEAT_RECORD_REGEX_AUTOMATON_H
#define LEAT_RECORD_REGEX_AUTOMATON_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"
#include "record/regex/program.h"

struct regex_automaton;

/** The tree must outlive the automaton. Returns NULL if memory is short. */
struct regex_automaton *leat_regex_automaton_create(const struct regex_tree *tree, bool reversed);
/** It takes NULL. */
void leat_regex_automaton_destroy(struct regex_automaton *automaton);
const struct regex_program *leat_regex_automaton_program(const struct regex_automaton *automaton);

/** Begins the search of a text. The runs until the next call count their steps in `steps`. */
void leat_regex_automaton_begin(struct regex_automaton *automaton, struct pattern_steps *steps);
/** Returns how many different states the search has been in. */
int64_t leat_regex_automaton_state_count(const struct regex_automaton *automaton);

/** Returns the first position from `at` on at which a match could begin, judged by one byte. */
size_t leat_regex_automaton_skip(struct regex_automaton *automaton, leat_bytes text, size_t at);

struct regex_run {
    size_t start;
    bool longest; /* Otherwise the run stops at the shortest match. */
    size_t end;   /* This is set to the end of the match. */
    size_t reach; /* This is set to the position at which the run has stopped. */
};

/** For an automaton that is not reversed: looks for a match that begins at `run->start`. */
enum regex_outcome leat_regex_automaton_run(struct regex_automaton *automaton, leat_bytes text,
                                            struct regex_run *run);

/** The positions in a text at which a match begins. It is all zero at first. */
struct regex_starts {
    struct regex_automaton *reversed;
    uint64_t *bits;
    size_t size; /* of the text */
};

/** Finds all starts in one pass from the end of the text. Returns REGEX_FOUND unless it fails. */
enum regex_outcome leat_regex_starts_find(struct regex_starts *starts,
                                          const struct regex_tree *tree, leat_bytes text,
                                          struct pattern_steps *steps);
/** Returns the first start from `at` on, or SIZE_MAX. */
size_t leat_regex_starts_next(const struct regex_starts *starts, size_t at);
/** Returns whether the tree's lookahead of this number matches at a position. */
bool leat_regex_starts_lookahead(const struct regex_starts *starts, size_t number, size_t at);
void leat_regex_starts_finish(struct regex_starts *starts);

#endif
