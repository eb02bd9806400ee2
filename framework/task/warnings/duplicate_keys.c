/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/duplicate_keys.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/extensions/notes.h"
#include "record/utf8.h"

#include <stdatomic.h>

struct duplicate_keys {
    atomic_bool is_found;
    struct error error; /* The thread that sets `is_found` writes it. */
};

struct duplicate_keys *duplicate_keys_create(void)
{
    return memory_allocate(sizeof(struct duplicate_keys));
}

static void note_key(const struct instance *instance, struct bytes key)
{
    struct duplicate_keys *keys = instance->task->program->duplicate_keys;
    const char *node = instance->graph_node->name;
    if (!atomic_exchange(&keys->is_found, true)) {
        (void)error_set(&keys->error, STATUS_FATAL, ERROR_OTHER,
                        "%s: several rows have the primary key %.*s at the end of the input, and "
                        "only one of them is written. Correct or delete the others and run again; "
                        "or name columns that tell the rows apart in %s, and reset the job",
                        wording_node(node).text,
                        (int)leat_utf8_prefix(key.data, (size_t)smaller((int64_t)key.size, 200)),
                        (const char *)key.data,
                        wording_is_view(node) ? "PRIMARY KEY" : wording_key("by"));
    }
}

enum status duplicate_keys_note(const struct task *task, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if ((instance->graph_node->flags & NODE_HAS_PRIMARY_KEY) == 0) {
            continue;
        }
        uint32_t table = instance->stores[instance->plugin->store_count - 1].table;
        struct store_cursor *cursor = NULL;
        struct bytes key, value;
        TRY(store_scan(task->tables[table].table, (struct bytes){0}, (struct bytes){0}, 0, &cursor,
                       error));
        enum status status = store_next(cursor, &key, &value, error);
        if (status == STATUS_OK) {
            note_key(instance, key);
        }
        store_cursor_close(cursor);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    return STATUS_OK;
}

enum status duplicate_keys_refuse(const struct program *program, struct error *error)
{
    if (!atomic_load(&program->duplicate_keys->is_found)) {
        return STATUS_OK;
    }
    *error = program->duplicate_keys->error;
    return error->status;
}
