/* SPDX-License-Identifier: Apache-2.0 */
#include "task/keyed/upgrade.h"

#include "record/utf8.h"
#include "task/work.h"

#include <inttypes.h>
#include <string.h>

/* The key would fail again with each of its records, and `on_error` would drop them all. So any
   failure stops the run. */
bool upgrade_key(struct keyed *keyed)
{
    struct key_state *key = &keyed->key;
    struct instance *instance = key->instance;
    uint32_t format = key->layouts.items[key->layout].format;
    uint64_t result_count = instance->result_count;
    key_state_zero(key);
    keyed->upgrading = true;
    leat_status returned =
        keyed->plugin->upgrade(&instance->context, key->state, format,
                               loans_lend(instance, buffer_text(&key->old), key->old.size));
    keyed->upgrading = false;
    if (instance->result_count != result_count) {
        KEY_FAIL(key, STATUS_FATAL,
                 "leat_forward is not allowed in `upgrade`, which emits nothing");
    } else if (returned != LEAT_OK) {
        KEY_FAIL(key, STATUS_FATAL, "%s",
                 instance->fail_text[0] != 0 ? instance->fail_text : "it gave no reason");
    }
    if (!key_has_failed(key)) {
        return true;
    }
    task_make_failure_fatal(instance->task);
    struct error *failure = &instance->task->work->failure;
    size_t used = strlen(failure->text);
    (void)snprintf(failure->text + used, sizeof failure->text - used,
                   " (in the upgrade of key \"%s\" from state_format %" PRIu32 ")",
                   leat_utf8_excerpt(key->key.data, key->key.size).text, format);
    return false;
}
