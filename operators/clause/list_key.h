/* SPDX-License-Identifier: Apache-2.0 */
/* List key: the key that `by` makes of several expressions. */
#ifndef LEAT_OPERATORS_LIST_KEY_H
#define LEAT_OPERATORS_LIST_KEY_H

#include "leat/operator.h"

/** Makes a compact JSON list of compact JSON texts, in scratch memory; null data is `null`. Equal
 *  strings give equal bytes, however they were escaped. Stored keys depend on this form. */
leat_bytes list_key(leat_context *ctx, const leat_bytes *items, size_t count);

#endif
