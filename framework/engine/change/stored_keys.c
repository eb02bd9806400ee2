/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/stored_keys.h"

#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "record/utf8.h"
#include "task/split/key_finder.h"

/* The look is a part of the transaction that claims the task, which must not time out. */
enum { ENTRY_LIMIT = 10 * 1000 * 1000 };

#define RESET                                                                                      \
    "empty the outputs and run topology reset FILE --to beginning --execute. Nothing was "         \
    "processed."

struct look {
    const struct graph_node *node;
    struct key_finder *finder; /* Without one, the key of an entry is taken for a record's key. */
    int64_t count;
};

static enum status check_key(const struct look *look, leat_bytes key, struct error *error)
{
    const struct leat_key_form *form = &look->node->key_form;
    enum leat_stored_key found = form->examine(form->letters, key);
    if (found == LEAT_STORED_KEY_PLAIN) {
        return STATUS_OK;
    }
    const char *name = look->node->name;
    if (found == LEAT_STORED_KEY_SPACED) {
        return error_set(
            error, STATUS_BAD_CONFIG, ERROR_CONFIG,
            "%s has stored the key %s, but an object or array in a key now has no spaces. If that "
            "was a text, write %s, and run once with --keep-state. Otherwise " RESET,
            wording_node(name).text, leat_utf8_excerpt(key.data, key.size).text, form->former);
    }
    if (found == LEAT_STORED_KEY_QUOTED) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s has stored the key %s, but a key that is a JSON string now gives its "
                         "column the text without the quotes; " RESET,
                         wording_node(name).text, leat_utf8_excerpt(key.data, key.size).text);
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "%s has stored the key %s, which is now written in another way, so that equal "
                     "values have one key. To keep the old keys, write %s, and run once with "
                     "--keep-state. To merge them, " RESET,
                     wording_node(name).text, leat_utf8_excerpt(key.data, key.size).text,
                     form->former);
}

static enum status check_store(struct look *look, const char *name, struct store_table *table,
                               struct error *error)
{
    struct store_cursor *cursor = NULL;
    enum status status = store_scan(table, (struct bytes){0}, (struct bytes){0}, 0, &cursor, error);
    struct bytes key, value;
    while (status == STATUS_OK && look->count++ < ENTRY_LIMIT &&
           (status = store_next(cursor, &key, &value, error)) == STATUS_OK) {
        leat_stored stored = {name,
                              NULL,
                              {key.data, key.size},
                              {value.data, value.size},
                              {key.data, key.size},
                              LEAT_ANY_INPUT};
        struct found_key found = {.has_key = true};
        /* An operator may refuse an entry that it cannot split. */
        if (look->finder == NULL ||
            key_finder_find(look->finder, &stored, &found, &(struct error){0}) == STATUS_OK) {
            status = found.has_key ? check_key(look, stored.record_key, error) : STATUS_OK;
            for (size_t i = 0; status == STATUS_OK && i < found.mark_count; i++) {
                status = check_key(look, found.marks[i].key, error);
            }
        }
    }
    store_cursor_close(cursor);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status check_instance(struct task *task, const struct instance *instance,
                                  struct error *error)
{
    struct look look = {instance->graph_node};
    if (look.node->tells_keys) {
        TRY(key_finder_create(task->program, instance->node, &look.finder, error));
    }
    enum status status = STATUS_OK;
    for (uint32_t i = 0; status == STATUS_OK && i < instance->plugin->store_count; i++) {
        status = check_store(&look, instance->plugin->stores[i].name,
                             task->tables[instance->stores[i].table].table, error);
    }
    key_finder_destroy(look.finder);
    if (status == STATUS_OK && look.count > ENTRY_LIMIT) {
        log_warn("upgrade",
                 "task %s: only the first %d entries of %s were searched for keys such as 21.0, "
                 "which are now written as 21",
                 task->name, ENTRY_LIMIT, wording_node(look.node->name).text);
    }
    return status;
}

enum status stored_keys_check(struct task *task, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if (instance->graph_node->has_store && instance->graph_node->key_form.examine != NULL) {
            TRY(check_instance(task, instance, error));
        }
    }
    return STATUS_OK;
}
