/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declares the outline of a node whose signature covers the texts of expressions
 * (record/extensions/upgrade.h). The operator has one function that computes its signature, and
 * passes each such text through outline_text. That function then gives the outline too, and the
 * signatures of the spellings that 0.6.0 had for the same expressions.
 */
#ifndef LEAT_OPERATORS_OUTLINE_H
#define LEAT_OPERATORS_OUTLINE_H

#include "leat/operator.h"

struct outline;

/** Returns the text to hash in place of an expression. It lasts until the next call. With a NULL
 *  outline it is the expression itself. */
const char *outline_text(struct outline *outline, const char *expression);

typedef uint32_t outline_hash(leat_context *ctx, const void *self, struct outline *outline);

/** In init, after leat_declare_state. */
void outline_declare(leat_context *ctx, outline_hash *hash, const void *self);

#endif
