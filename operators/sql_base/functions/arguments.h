/* SPDX-License-Identifier: Apache-2.0 */
/* Converts arguments to the kinds that their function declares. call.h explains the letters. */
#ifndef LEAT_SQL_ARGUMENTS_H
#define LEAT_SQL_ARGUMENTS_H

#include "call.h"

/** Returns the kinds that need no conversion. */
unsigned sql_argument_kinds(char letter);
/** Returns the kinds that cannot be a mismatch. */
unsigned sql_argument_safe_kinds(char letter);
/** Returns the kinds of which some values convert. */
unsigned sql_argument_possible_kinds(char letter);
/** Converts a value that is not NULL. Returns false, and leaves it alone, for a mismatch or if
 *  memory is short. */
bool sql_argument_convert(struct sql_call *call, char letter, struct sql_value *value);
/** Words the mismatch for sql_call_mismatch. */
const char *sql_argument_problem(char letter, const struct sql_value *value);

/** Makes an interval of a number that is known to be a length in ms. Returns whether the value is
 *  an interval then. */
bool sql_argument_make_length(const struct sql_call *call, struct sql_value *value);
/** Converts an argument that its row declares as `x`. Returns false after a mismatch. */
bool sql_argument_require_time_or_interval(struct sql_call *call, struct sql_value *value);
/** Makes a text of a number as PostgreSQL does. Returns false if memory is short. */
bool sql_argument_write_number(struct sql_call *call, struct sql_places places,
                               struct sql_value *value);
/** Puts the space of standard SQL into `text` if it was made of a TIMESTAMP. */
void sql_argument_write_space(const struct sql_value *given, struct sql_value *text);
/** Fails the record if a number whose last digits count is too large to have kept them. */
bool sql_argument_require_digits(struct sql_call *call, const struct sql_value *value);

#endif
