/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortcut: computes a plain expression over fields without SQLite, which takes 1,300 instructions
 * and an allocation to start and end a statement. Plain are integers, strings and NULL, arithmetic,
 * comparisons, IS, IN, AND, OR and NOT.
 *
 * A shortcut gives what SQLite would give, or no answer. It has none for a REAL, an overflow, mixed
 * types or a record that is no JSON, so conversions and messages remain SQLite's.
 */
#ifndef LEAT_OPERATORS_SHORTCUT_H
#define LEAT_OPERATORS_SHORTCUT_H

#include "draft.h"

struct shortcut;

/** Compiles the tokens from `start` to the end of a valid draft. NULL if they are not plain. Free
 *  it. */
struct shortcut *shortcut_compile(const struct draft *draft, const struct token *start);
/** Computes it for the row of the database. False if there is no answer; takes NULL for that. An
 *  answer is an integer, or NULL, for which `*integer` is 0. */
bool shortcut_compute(const struct shortcut *shortcut, struct database *database, int64_t *integer,
                      bool *is_null);

#endif
