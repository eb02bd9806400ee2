/* SPDX-License-Identifier: Apache-2.0 */
/* Spellings: the ways to read a date or a time that fit all texts of a column so far. */
#ifndef LEAT_CLI_DECLARE_SPELLINGS_H
#define LEAT_CLI_DECLARE_SPELLINGS_H

#include "cli/declare/kind.h"
#include "leat/json.h"

struct spelling {
    enum kind kind;
    char format[40]; /* It is empty for ISO 8601. */
};

/** It begins as all zero. Several formats remain if the order of day, month and year is open. */
struct spellings {
    struct spelling items[3];
    size_t count;
    bool has_begun;
    bool has_nanoseconds;
};

/** Drops the spellings that do not fit the text, and returns whether any remains. */
bool spellings_narrow(struct spellings *spellings, leat_bytes text);
/** Returns whether the text fits. A time without an offset counts as UTC. */
bool spelling_read(const struct spelling *spelling, leat_bytes text, int64_t *ms);

#endif
