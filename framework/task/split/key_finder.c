/* SPDX-License-Identifier: Apache-2.0 */
#include "task/split/key_finder.h"

#include "base/clock.h"
#include "task/failures/crash.h"
#include "task/program/dry_run.h"
#include "task/split/placement.h"
#include "task/work.h"

#include <stdlib.h>

struct key_finder {
    struct dry_run dry_run;
    struct declared declared;
    int64_t wall_ms;
    leat_bytes value;         /* of the running question */
    struct buffer record_key; /* The operator's memory ends with its callback, so this is a copy. */
    struct buffer marks;      /* Each is a struct key_mark. */
};

static void mark_elsewhere(leat_context *context, leat_bytes key, const void *byte, uint8_t mark)
{
    struct key_finder *finder = context->instance->task->key_finder;
    ensure(finder != NULL);
    const struct key_mark made = {key, (uintptr_t)byte - (uintptr_t)finder->value.data, mark};
    ensure(made.offset < finder->value.size);
    buffer_append(&finder->marks, &made, sizeof made);
}

const struct leat_split key_finder_extension = {mark_elsewhere};

static leat_status refuse_forward(void *self, uint32_t output, const leat_record *record)
{
    (void)output;
    (void)record;
    (void)task_fail(self, 0, STATUS_FATAL, ERROR_OPERATOR,
                    "the callback of leat_declare_split must not forward");
    return LEAT_ERR_FATAL;
}

enum status key_finder_create(const struct program *program, uint32_t node,
                              struct key_finder **finder, struct error *error)
{
    const struct graph_node *planned = &program->graph->nodes[node];
    struct key_finder *made = memory_allocate(sizeof *made);
    made->wall_ms = clock_wall_ms(clock_system());
    dry_run_describe(program, planned->config_index, &made->declared);
    dry_run_init(&made->dry_run, program, planned->config_index, &made->declared);
    struct task *task = made->dry_run.task;
    task->key_finder = made;
    task->take_row = refuse_forward;
    task->take_row_self = task;
    enum status status = task_open_instances(task, made->wall_ms, error);
    crash_task = NULL;
    if (status == STATUS_OK && !made->declared.tells_keys) {
        status = split_refuse(error, planned->name,
                              "Its init did not call leat_declare_split this time; let that call "
                              "depend only on the parameters");
    }
    if (status != STATUS_OK) {
        key_finder_destroy(made);
        return error->status = STATUS_BAD_CONFIG;
    }
    *finder = made;
    return STATUS_OK;
}

void key_finder_destroy(struct key_finder *finder)
{
    if (finder != NULL) {
        dry_run_finish(&finder->dry_run);
        dry_run_forget(&finder->declared);
        buffer_finish(&finder->record_key);
        buffer_finish(&finder->marks);
        free(finder);
    }
}

static void keep_record_key(struct key_finder *finder, leat_bytes *key)
{
    if (key->data != NULL) {
        finder->record_key.size = 0;
        buffer_append(&finder->record_key, key->data, key->size);
        key->data = buffer_text(&finder->record_key);
    }
}

enum status key_finder_find(struct key_finder *finder, leat_stored *stored, struct found_key *found,
                            struct error *error)
{
    struct task *task = finder->dry_run.task;
    struct instance *instance = task->instances;
    stored->record_key = stored->key;
    *found = (struct found_key){.has_key = true};
    if (instance->find_key == NULL) {
        return stored->key.data != NULL
                   ? STATUS_OK
                   : split_refuse(error, instance->graph_node->name,
                                  "It has a timer without a key, and its operator gives "
                                  "leat_declare_split no function for that");
    }
    finder->value = stored->value;
    finder->marks.size = 0;
    task_begin_work(task, finder->wall_ms);
    task_enter(instance, NO_TIME);
    instance->phase = INSTANCE_READING;
    leat_status returned = instance->find_key(instance->self, &instance->context, stored);
    instance->phase = INSTANCE_CALLBACK;
    *found = (struct found_key){returned == LEAT_OK, (const void *)finder->marks.data,
                                finder->marks.size / sizeof *found->marks};
    if (found->has_key) {
        keep_record_key(finder, &stored->record_key);
    }
    enum status status = task_leave(instance, returned == LEAT_NOT_FOUND ? LEAT_OK : returned);
    if (status != STATUS_OK) {
        const char *why =
            instance->fail_text[0] != 0 ? instance->fail_text : task->work->failure.text;
        status = split_refuse(error, instance->graph_node->name, "Its operator says: %s", why);
    }
    task_end_work(task);
    crash_task = NULL;
    return status;
}
