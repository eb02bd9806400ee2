/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/guards.h"

#include "plugin/descriptor.h"
#include "record/extensions/notes.h"
#include "task/work.h"

#include <stdio.h>
#include <string.h>

bool instance_may_call(struct instance *instance, const char *call, const char *instead)
{
    if (instance->keyed != NULL) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "%s is not for a keyed operator, which needs %s in its place", call,
                        instead);
    }
    return instance->keyed == NULL;
}

enum status instance_fail_if_ignored(struct instance *instance, enum status status)
{
    struct task *task = instance->task;
    const char *call = instance->failed_call;
    if (call == NULL) {
        return STATUS_OK;
    }
    if (strcmp(call, "leat_fail") == 0) {
        return task_fail(task, instance->node, status, ERROR_OPERATOR,
                         "a callback has called leat_fail (%s) and then returned LEAT_OK; write "
                         "\"return leat_fail(...)\", or define LEAT_HANDLES_FAILURES if the code "
                         "handles that failure",
                         instance->fail_text);
    }
    if (strcmp(call, "leat_json_read") == 0) {
        return task_fail(
            task, instance->node, status, ERROR_OPERATOR,
            "a callback has ignored a failure of leat_json_read or leat_json_object; return "
            "its status, or call leat_json_find if such values are expected: %s",
            instance->fail_text);
    }
    return task_fail(task, instance->node, status, ERROR_OPERATOR,
                     "%s has failed (%s), but the callback has ignored that; return its status, or "
                     "call leat_fail with LEAT_OK once it is handled",
                     call, instance->fail_text);
}

/* Libraries, the heap and the stacks lie this high, where few other numbers do. */
static bool is_high_address(uintptr_t word)
{
    return word >> 45 != 0 && word >> 48 == 0 && address_is_mapped((const void *)word);
}

void instance_warn_of_stored_pointer(struct instance *instance, const void *data, size_t size)
{
    enum { SEARCHED_SIZE = 4096 };
    if (plugin_is_shipped(instance->plugin)) {
        return;
    }
    for (size_t at = 0; at + sizeof(uintptr_t) <= size && at < SEARCHED_SIZE;
         at += sizeof(uintptr_t)) {
        uintptr_t word = 0;
        memcpy(&word, (const char *)data + at, sizeof word);
        if (word > UINT16_MAX && (loans_contain(instance, word) || is_high_address(word))) {
            warnings_once(instance->task->program->warnings, instance->graph_node->name,
                          "stored_pointer",
                          "it stores a pointer, at byte %zu of its state. What it points to ends "
                          "with the callback or the process; store a copy of the bytes, for "
                          "example with leat_copy_text",
                          at);
            return;
        }
    }
}

/* These are the addresses of names that need no more watching, which saves the lock of the
   warnings. A plugin with more fields than this has the others unwatched. */
struct settled_fields {
    size_t count;
    const char *names[64];
};

void guards_note_field(leat_context *context, const char *name, bool found)
{
    struct instance *instance = context->instance;
    if (plugin_is_shipped(instance->plugin) || instance->phase != INSTANCE_CALLBACK) {
        return;
    }
    if (instance->fields == NULL) {
        instance->fields = memory_allocate(sizeof *instance->fields);
    }
    struct settled_fields *settled = instance->fields;
    bool watched = settled->count < sizeof settled->names / sizeof *settled->names;
    for (size_t i = 0; i < settled->count && watched; i++) {
        watched = settled->names[i] != name;
    }
    if (!watched) {
        return;
    }
    char id[128];
    (void)snprintf(id, sizeof id, "field %.100s", name);
    if (!found) {
        leat_expect_text(
            context, id,
            "it reads the field \"%.100s\", which no record has had; check its spelling", name);
    }
    if (!leat_expect(context, id, found)) {
        settled->names[settled->count++] = name;
    }
}
