/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The precisions of the casts `x::decimal(p,s)` in the columns. A higher p only lets more values
 * pass, so the state of a lower one stays valid. The state has only a hash of the columns' texts,
 * so each combination of lower precisions is hashed.
 *
 * A *variant* is the number of one combination, and 0 is that of the file. The first columns alone
 * have the first variants.
 */
#ifndef LEAT_AGGREGATE_PRECISIONS_H
#define LEAT_AGGREGATE_PRECISIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PRECISION_CAST_LIMIT = 64, PRECISION_VARIANT_LIMIT = 5000 };

/** Begin with one variant, and all else zero. */
struct precisions {
    size_t variants;
    struct precision {
        const char *text;                /* This is the argument or filter that has the cast. */
        const char *cast, *digits, *end; /* These point at its operand, at p, and after s. */
        size_t value, choices;
        size_t period; /* So many variants in a row have the same precision. */
    } casts[PRECISION_CAST_LIMIT];
    size_t count;
};

/** Adds the casts of a text, which may be NULL. False: they are too many. */
bool precisions_add(struct precisions *precisions, const char *text);
/** As stored_hash, for the text as it would be in that variant. */
uint32_t precisions_hash(const struct precisions *precisions, size_t variant, uint32_t hash,
                         const char *text);

#endif
