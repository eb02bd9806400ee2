/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All cells of a CSV column decide what 1,300 and 1.300 mean in it, so appended rows may change the
 * meaning of written ones. A position therefore keeps the *signs* by which its rows were written:
 * a character for each column, which is its decimal sign, or a dash if no cell depended on one.
 */
#ifndef LEAT_CLI_RESUME_DECIMAL_SIGNS_H
#define LEAT_CLI_RESUME_DECIMAL_SIGNS_H

#include "cli/input/csv_columns.h"
#include "cli/resume/file_position.h"

/** It describes a file as this call reads it, and begins as all zero. */
struct decimal_signs {
    struct buffer signs;
    struct buffer names; /* Each ends with a NUL. */
    const char *option;  /* This is the value of --decimal, or NULL. */
};

/** `columns` is NULL if the file is no CSV. */
void decimal_signs_read(struct decimal_signs *signs, const struct csv_columns *columns);
/** Adds the signs of the written rows. It fails if one has changed, unless a new --decimal asks
 *  for that. */
enum status decimal_signs_continue(struct decimal_signs *signs, const struct position *written,
                                   struct error *error);
/** Lends the signs to a position, if there are any. */
void decimal_signs_lend(struct decimal_signs *signs, struct position *position);
void decimal_signs_finish(struct decimal_signs *signs);

#endif
