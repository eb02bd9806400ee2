/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that all SQL sinks share, and a short form for their own. They run on a real database. */
#ifndef LEAT_OUTLETS_TESTING_CASES_H
#define LEAT_OUTLETS_TESTING_CASES_H

#include "outlets/testing_trial.h"

struct database {
    const char *const *usual; /* the parameters that reach it */
    /* Runs a statement; returns the first column, with a space between two rows. */
    char *(*ask)(const char *text);
};

/**
 * Opens a sink and writes one batch. `records` has a line for each: the key, a space and the value,
 * or the key alone for a tombstone. `expected` is "written", or how the outcome begins and then a
 * part of its message: "refused: ...", "failed at 1: ...", "stopped at 1: ...".
 */
void cases_expect(const struct database *database, const char *const *params, const char *records,
                  const char *expected);
/** Writes the records with the statement, and expects the answer to the question. */
void cases_expect_rows(const struct database *database, const char *write, const char *records,
                       const char *question, const char *answer);
void cases_expect_answer(const struct database *database, const char *question, const char *answer);

/** A number is a number beside numbers, and its text beside a text column. */
void cases_check_numbers(const struct database *database);
/** A parameter in quotes, an UPDATE that finds no row, and a key that fills a column unasked. */
void cases_check_warnings(const struct database *database);
/** The table for records is refused as `table`. */
void cases_check_position_table(const struct database *database);
void cases_check_tombstones(const struct database *database);
/** Tombstones where keys are not the primary key. */
void cases_check_foreign_keys(const struct database *database);
/** Times with offsets, numbers for times, and keys that their column rounds. `local` is the type
 * for date and time without a zone. */
void cases_check_times(const struct database *database, const char *local);
/** `bytes` is the column type for bytes, and `hex` shows the column raw of that type. */
void cases_check_upsert(const struct database *database, const char *bytes, const char *hex);
/**
 * Runs seeded records through each statement as batches and as single rows, and compares the
 * tables. Statements see t (k, v, s, n), with k as its primary key, log (k, v, s, n) and d (k, n).
 * Records have the fields v, s, n and zone. Statements that every database takes are added.
 */
void cases_check_batches(const struct database *database, const char *const *statements);
/** Writes one record with the key ABQ. `part` is in the warning `id`; NULL: there is none. */
void cases_expect_warning(const struct database *database, const char *const *params,
                          const char *value, const char *id, const char *part);

#endif
