/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Key times: remembers the times of records or sessions after they have left the store. So a node
 * without `grace` can tell whether a record that is out of order has missed one of them, and fails
 * only then.
 *
 * The times are kept in memory, in a table where keys share slots. No time is missed. But a time
 * may be found that belongs to another key, and each time before the last init counts as found.
 */
#ifndef LEAT_OPERATORS_KEY_TIMES_H
#define LEAT_OPERATORS_KEY_TIMES_H

#include "leat/operator.h"

struct key_times;

/** The times up to `unknown_ms` are not known. Release the result with free. NULL: no memory. */
struct key_times *key_times_create(int64_t unknown_ms);
void key_times_add(struct key_times *times, leat_bytes key, int64_t time_ms);
/** Returns whether the key may have had a time from `first_ms` to `last_ms`. */
bool key_times_may_have(const struct key_times *times, leat_bytes key, int64_t first_ms,
                        int64_t last_ms);

#endif
