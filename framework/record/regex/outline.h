/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The *outline* of a pattern is a regular expression that matches wherever the
 * pattern does, and perhaps elsewhere too. An automaton finds its matches in linear time, so PCRE2
 * need not try other positions.
 *
 * A part of the outline is *exact* if it matches nowhere else. All parts are exact but those with a
 * lookbehind, an atomic group or a possessive repeat. Of the negative lookaheads, the outline has
 * only the exact ones.
 */
#ifndef LEAT_RECORD_REGEX_OUTLINE_H
#define LEAT_RECORD_REGEX_OUTLINE_H

#include "leat/operator.h"
#include "record/regex/pattern_steps.h"
#include "record/regex/tree.h"

/** An exact lookahead that is within no other exact one. */
struct regex_lookahead {
    size_t begin, end; /* These are offsets in the pattern, and include the brackets. */
    size_t number;     /* This is its index among the lookaheads of the tree. */
    size_t first_group, group_count;
    bool is_negative;
};

struct regex_outline {
    struct regex_tree tree;
    struct regex_lookahead exact[REGEX_LOOKAHEAD_LIMIT]; /* They are in the pattern's order. */
    size_t exact_count;
};

/** Makes the outline of a valid pattern with these options of PCRE2. It holds for texts that have
 *  only ASCII and the characters of `text`, which is valid UTF-8. Only those beyond ASCII take
 *  steps. Returns false if the pattern has no outline, as with back references, or if memory or
 *  steps are short. The caller finishes the tree in both cases. */
bool leat_regex_outline(struct regex_outline *outline, const char *pattern, uint32_t options,
                        leat_bytes text, struct pattern_steps *steps);

#endif
