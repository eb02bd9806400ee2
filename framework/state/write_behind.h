/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a large file out of the page cache while it is written. Its dirty pages would otherwise
 * evict the stores of running jobs, and delay their syncs.
 */
#ifndef LEAT_STATE_WRITE_BEHIND_H
#define LEAT_STATE_WRITE_BEHIND_H

#include <stddef.h>

/** Call it when `file` has grown from `old_size` to `size`. It does not make the file durable.
 * Returns 0, or the errno of a failed write, which a later fsync would not report again. */
int write_behind(int file, size_t old_size, size_t size);

#endif
