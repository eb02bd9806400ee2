/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortcut: computes a plain expression over fields without SQLite, which takes 1,300 instructions
 * and an allocation to start and end a statement. Plain are numbers, strings and NULL, `key` and
 * `state`, arithmetic, comparisons, IS, IN, AND, OR, NOT, CASE WHEN, a CAST to INTEGER and
 * date(x, 'unixepoch').
 *
 * A shortcut gives what SQLite would give, or no answer. It has none for an overflow, a text beside
 * a number or a record that is no JSON, so conversions and messages remain SQLite's.
 */
#ifndef LEAT_OPERATORS_SHORTCUT_H
#define LEAT_OPERATORS_SHORTCUT_H

#include "draft.h"
#include "json_text.h"

/** SQLite refuses a text from some size on, so texts of this size are left to it. */
enum { SHORTCUT_TEXT_LIMIT = 1024 * 1024 };

struct shortcut;

/** Compiles the tokens from `start` to the end of a valid draft. NULL if they are not plain. Free
 *  it. */
struct shortcut *shortcut_compile(const struct draft *draft, const struct token *start);
/** The same for the result column that begins with `start`. */
struct shortcut *shortcut_compile_column(const struct draft *draft, const struct token *start);

enum shortcut_answer {
    SHORTCUT_NONE,
    SHORTCUT_STATE, /* the column `state`, which is a text */
    SHORTCUT_NULL,
    SHORTCUT_INTEGER
};

/** Computes it for the row of the database; NULL has no answer. `*integer` is 0 for SQL's NULL. */
enum shortcut_answer shortcut_compute(const struct shortcut *shortcut, struct database *database,
                                      int64_t *integer);
/** Computes it as the bytes of a key, in scratch memory; null for NULL. False: no answer. */
bool shortcut_compute_bytes(const struct shortcut *shortcut, struct database *database,
                            leat_bytes *bytes);
/** Adds the result as JSON, and nothing for NULL. False if it has no answer. */
bool shortcut_compute_json(const struct shortcut *shortcut, struct database *database,
                           struct json_text *json);

#endif
