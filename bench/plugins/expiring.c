/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps each record and its key for TTL_MS. A tombstone asks for the key's number of records. */
#include <leat/keyed.h>

#include <inttypes.h>

enum { TTL_MS = 1000 * 1000 };

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)state;
    if (record->value.data == NULL) {
        char text[24];
        (void)snprintf(text, sizeof text, "%" PRId64, leat_map_size(ctx, 0));
        leat_emit(ctx, 0, leat_text(text));
        return LEAT_OK;
    }
    int64_t end_ms = record->timestamp_ms + TTL_MS;
    leat_map_put_until(ctx, 0, leat_name_of_int(ctx, record->timestamp_ms), record->value.data,
                       record->value.size, end_ms);
    leat_key_expire(ctx, end_ms);
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "expiring", .process = process);
