/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Lua script that Redis runs: the user's `write`, and around it the loop over the records and
 * the move of the position.
 *
 * KEYS[1] is the hash that holds the position. ARGV is: the old offset (or -1 or -2) and hash, the
 * new offset and hash, the number of records, their packed form, "1" in a cluster, and the script's
 * SHA. The answer is {0}, {-1} if the position was another, or {N, TEXT, KEY, COMMAND} if record N
 * (from 1) failed. KEY, or nil, belongs to another node of the cluster. COMMAND, if present, is a
 * write that the record had made.
 */
#ifndef LEAT_REDIS_SCRIPT_H
#define LEAT_REDIS_SCRIPT_H

#include "outlets/sql/query.h"

struct script;

/** Reads the outlet's parameter `write`. Free the script, also after a failure. */
leat_status script_read(leat_context *ctx, struct script **script);
/** Takes NULL. */
void script_free(struct script *script);
const char *script_text(const struct script *script);

/** Packs `*count` records into scratch memory. LEAT_ERR_RECORD: the parameters of the first one
 * cannot be read. If that holds for a later one, `*count` is lowered to end before it. */
leat_status script_pack(const struct script *script, leat_context *ctx, const leat_record *records,
                        size_t *count, leat_bytes *packed);

#endif
