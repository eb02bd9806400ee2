/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pitfalls: valid SQL whose result is probably not what was meant. They are found by the tokens
 * around an operator, without a parser. operators/sql/README.md has the rules.
 */
#ifndef LEAT_OPERATORS_PITFALLS_H
#define LEAT_OPERATORS_PITFALLS_H

#include "draft.h"

/** The tokens from `first` to `last`, both included. */
struct span {
    const struct token *first, *last;
};

/** Warns of the divisions and queries of a valid draft, and marks what stands in such a
 *  division. */
void pitfalls_warn(struct draft *draft);
/** After pitfalls_warn: the flags of `enum holds` to watch for in the field that the span reads. */
unsigned pitfalls_of_field(const struct draft *draft, struct span field);

#endif
