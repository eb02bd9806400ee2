/* SPDX-License-Identifier: Apache-2.0 */
/* Matches a pattern with back references, which no automaton can, by trying all its ways. */
#ifndef LEAT_RECORD_REGEX_BACKTRACK_H
#define LEAT_RECORD_REGEX_BACKTRACK_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"
#include "record/regex/program.h"

/** Looks for the longest match that begins at `start`, and sets its first `count` groups. With a
 *  `count` of 0, any match will do. */
enum regex_outcome leat_regex_backtrack(const struct regex_program *program, leat_bytes text,
                                        size_t start, struct pattern_steps *steps,
                                        leat_bytes *groups, size_t count);

#endif
