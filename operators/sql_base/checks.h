/* SPDX-License-Identifier: Apache-2.0 */
/* Checks: the mismatches that only a value shows, other than those of Leat's own functions. */
#ifndef LEAT_SQL_CHECKS_H
#define LEAT_SQL_CHECKS_H

#include "database.h"
#include "syntax/tree.h"

/** What a NODE_CHECK looks for. compile/pitfalls.c places them. */
enum check {
    CHECK_ARGUMENT,     /* A function of SQLite gets a kind that it does not take. */
    CHECK_ORDERED,      /* SQLite orders both numbers and texts. */
    CHECK_MATCHED,      /* SQLite groups or searches both numbers and texts that are numbers. */
    CHECK_PATH,         /* The field after an arrow is meant as a name. */
    CHECK_PART_OF_STATE /* A missing field makes NULL of a part of a state (nulls.h). */
};

/** Sets the kinds of values that the check has to examine. */
void checks_prepare(struct node *check);
/** Returns false if the value fails the record, as does the next function. */
bool checks_examine(struct node *check, struct database *database, struct sql_value *value);
/** Checks that a number which a NODE_CARRY passes into a key equals its written digits. */
bool checks_numeral_in_key(struct node *carry, struct database *database,
                           const struct sql_value *number, leat_bytes digits);
/** Notes that a key was a whole number or a time of this kind, and fails if it has had
 *  another form. `*seen` is 0 at first, and collects the kinds. */
bool checks_form_of_key(struct sql_site *site, struct database *database, unsigned *seen,
                        const struct sql_value *value);

#endif
