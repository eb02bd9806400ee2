/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shortcuts/table.h"

#include "base/bytes.h"
#include "base/try.h"
#include "broker/kafka/shortcuts/store_memory.h"
#include "broker/kafka/shortcuts/wrappers.h"
#include "broker/libraries.h"

#include <string.h>

struct row {
    const char *name;
    enum library library;
    const char *versions; /* They are separated by spaces. scripts/prove.d/parts.sh runs each. */
    bool (*start)(void);  /* It may be NULL. False: this system does not allow the shortcut. */
};

static const struct row rows[SHORTCUT_COUNT] = {
    [SHORTCUT_HEADER_CHECK] = {"header_check", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0"},
    [SHORTCUT_FETCH_HOLD] = {"fetch_hold", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0"},
    [SHORTCUT_BACKOFF_GUESS] = {"backoff_guess", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0"},
    [SHORTCUT_IDLE_FETCH] = {"idle_fetch", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0"},
    [SHORTCUT_JOIN_FETCH] = {"join_fetch", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0"},
    /* From 2.6.1 on, no queues are kept. */
    [SHORTCUT_QUEUE_IDENTITY] = {"queue_identity", LIBRARY_KAFKA, "2.0.2 2.3.0"},
    [SHORTCUT_RECORD_POOL] = {"record_pool", LIBRARY_KAFKA, "2.0.2 2.3.0 2.8.0 2.14.1 2.16.0",
                              kafka_wrap_allocator},
    /* From 2.4.0 on, the main thread does not spin. */
    [SHORTCUT_TIMER_SLEEP] = {"timer_sleep", LIBRARY_KAFKA, "2.0.2 2.3.0", kafka_wrap_clock},
    [SHORTCUT_STORE_MEMORY] = {"store_memory", LIBRARY_LMDB, "0.9.24 0.9.31 0.9.35",
                               store_memory_start},
};

bool shortcuts_on[SHORTCUT_COUNT];

const char *shortcut_name(enum shortcut shortcut)
{
    ensure(shortcut < SHORTCUT_COUNT);
    return rows[shortcut].name;
}

static bool is_proved(const struct row *row)
{
    AUTO_FREE char *versions = memory_format(" %s ", row->versions);
    AUTO_FREE char *running = memory_format(" %s ", library_version(row->library).text);
    return strstr(versions, running) != NULL;
}

static enum status refuse_name(const char *name, struct error *error)
{
    AUTO(buffer_finish) struct buffer known = {0};
    for (size_t i = 0; i < SHORTCUT_COUNT; i++) {
        buffer_format(&known, ", %s", rows[i].name);
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "LEAT_SHORTCUTS_OFF: no shortcut \"%.64s\"; known: all%s", name,
                     buffer_text(&known));
}

static enum status read_names(const char *text, bool named[SHORTCUT_COUNT], struct error *error)
{
    AUTO_FREE char *copy = memory_text(text);
    char *rest = copy;
    for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
        bool known = *name == 0;
        for (size_t i = 0; i < SHORTCUT_COUNT; i++) {
            if (strcmp(name, "all") == 0 || strcmp(name, rows[i].name) == 0) {
                named[i] = known = true;
            }
        }
        TRY(known ? STATUS_OK : refuse_name(name, error));
    }
    return STATUS_OK;
}

enum status shortcuts_start(const char *off, struct error *error)
{
    bool is_off[SHORTCUT_COUNT] = {0};
    TRY(read_names(off, is_off, error));
    for (size_t i = 0; i < SHORTCUT_COUNT; i++) {
        shortcuts_on[i] =
            !is_off[i] && is_proved(&rows[i]) && (rows[i].start == NULL || rows[i].start());
    }
    return STATUS_OK;
}
