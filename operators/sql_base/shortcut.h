/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortcut: computes a plain expression over fields without SQLite, which takes 1,300 instructions
 * and an allocation to start and end a statement. Plain are integers, strings and NULL, `key` and
 * `state`, arithmetic, comparisons, IS, IN, AND, OR, NOT, CASE WHEN and a CAST to INTEGER.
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

enum shortcut_answer {
    SHORTCUT_NONE,
    SHORTCUT_STATE, /* the column `state`, which is a text */
    SHORTCUT_NULL,
    SHORTCUT_INTEGER
};

/** Computes it for the row of the database; NULL has no answer. `*integer` is 0 for SQL's NULL. */
enum shortcut_answer shortcut_compute(const struct shortcut *shortcut, struct database *database,
                                      int64_t *integer);

#endif
