/* SPDX-License-Identifier: Apache-2.0 */
#include "record_keys.h"

#include "aggregate/windows/pane_closing.h"
#include "aggregate/windows/pane_timers.h"
#include "base/stored.h"
#include "record/extensions/split.h"
#include "ttl.h"

enum { TIME_SIZE = 8 };

/* The entries of `touched` and their timers have the key of the store that expires. */
static leat_status find_expiring(const struct windows *windows, leat_context *ctx,
                                 leat_stored *stored)
{
    if (windows->store != NULL) {
        return stored_find_escaped_key(ctx, stored, stored->key);
    }
    stored->record_key = stored_record_key(stored->key);
    return LEAT_OK;
}

/* The timers that close panes go through all keys, even if they name the next one. */
static leat_status find_of_timer(const struct windows *windows, leat_context *ctx,
                                 leat_stored *stored)
{
    const leat_timer *timer = stored->timer;
    if (closing_owns(timer)) {
        return LEAT_NOT_FOUND;
    }
    if (expiry_owns(timer)) {
        return find_expiring(windows, ctx, stored);
    }
    if (timer->id >= TTL_TIMER_TOMBSTONE || windows->kind == WINDOW_SLIDING) {
        return LEAT_OK;
    }
    if (windows->kind == WINDOW_SESSION) {
        return stored_find_escaped_key(ctx, stored, timer->key);
    }
    if (windows->panes == NULL) {
        /* The timer is left from windows that the node had before, and has no effect. */
        return LEAT_NOT_FOUND;
    }
    /* Releases up to 0.2.0 had a timer for each key and pane. */
    stored->record_key = stored_after(timer->key, TIME_SIZE);
    return LEAT_OK;
}

leat_status record_keys_find(const struct windows *windows, leat_context *ctx, leat_stored *stored)
{
    if (expiry_is_for_all_keys(stored) ||
        (stored_is_in(stored, "windows") && closing_is_bounds(stored->key))) {
        return LEAT_NOT_FOUND;
    }
    if (stored->timer != NULL) {
        return find_of_timer(windows, ctx, stored);
    }
    if (stored_is_in(stored, "touched")) {
        return find_expiring(windows, ctx, stored);
    }
    if (stored_is_in(stored, "state")) {
        stored->record_key = stored_record_key(stored->key);
        return LEAT_OK;
    }
    if (stored_is_in(stored, PANE_STORE)) {
        stored->record_key = stored_after(stored->key, TIME_SIZE);
        return LEAT_OK;
    }
    if (stored_is_in(stored, SPLIT_SUSPENDED) &&
        *(const char *)stored->value.data == STEP_PROCESS) {
        return LEAT_OK;
    }
    /* The other suspended steps have a prefix of `entries` that is being removed. */
    if (stored_is_in(stored, "windows") || stored_is_in(stored, "entries") ||
        stored_is_in(stored, SPLIT_SUSPENDED)) {
        return stored_find_escaped_key(ctx, stored, stored->key);
    }
    return leat_fail(ctx, LEAT_ERR_FATAL, "the keys of the store \"%s\" are not known",
                     stored->store);
}
