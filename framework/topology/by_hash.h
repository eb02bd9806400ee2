/* SPDX-License-Identifier: Apache-2.0 */
/* The hash of `by`. Applications store it, so it never changes for any text. */
#ifndef LEAT_TOPOLOGY_BY_HASH_H
#define LEAT_TOPOLOGY_BY_HASH_H

#include "base/value.h"

/** Hashes the tokens of the items, so that white space and comments do not count. Sets `*reads_key`
 *  to whether one of them is the word `key`. */
uint32_t by_hash(const struct value *by, bool *reads_key);

#endif
