/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator with what ABI 0.6 has added: members, a key and entries that expire, and a
 * broadcast table. The stored fixtures hold that state, so its layout is frozen. ranked.py
 * recomputes the results.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { RECENT = 0 };
enum { KEY_TTL_MS = 9500, ENTRY_TTL_MS = 15500, TEXT_SIZE = 200 };

struct logins {
    int32_t count;
    int64_t first_ms;
};

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    struct logins *logins = state;
    int64_t now_ms = record->timestamp_ms;
    logins->first_ms = logins->count++ == 0 ? now_ms : logins->first_ms;
    leat_map_put_until(ctx, RECENT, leat_name_of_int(ctx, now_ms), "", 0, now_ms + ENTRY_TTL_MS);
    leat_key_expire(ctx, now_ms + KEY_TTL_MS);
    leat_bytes rule = leat_broadcast_find(ctx, record->key);
    rule = rule.data != NULL ? rule : leat_text("null");
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "[%" PRId32 ",%" PRId64 ",%" PRId64 ",%.*s]", logins->count,
                   logins->first_ms, leat_map_size(ctx, RECENT), (int)rule.size,
                   (const char *)rule.data);
    leat_emit(ctx, 0, leat_text(text));
    return LEAT_OK;
}

static const leat_member members[] = {
    LEAT_MEMBER(struct logins, count), LEAT_MEMBER(struct logins, first_ms), {0}};
static const leat_port inputs[] = {
    {"logins", "the records"}, {"rules", "a row for some keys"}, {0}};

LEAT_KEYED_OPERATOR(.name = "probe_members", .state_size = sizeof(struct logins),
                    .members = members, .inputs = inputs, .broadcast = "rules",
                    .process = probe_process);
