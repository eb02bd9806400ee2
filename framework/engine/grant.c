/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/grant.h"

#include "base/log.h"
#include "metrics/metrics.h"
#include "topology/source_time.h"

#include <stdlib.h>

/* ---- States ---- */

/* Row: from; column: to. Everything may go back to OPENING: that is what recovery is. */
static const bool legal[GRANT_STATE_COUNT][GRANT_STATE_COUNT] = {
    [GRANT_OPENING] = {[GRANT_OPENING] = true, [GRANT_FETCHING] = true},
    [GRANT_FETCHING] = {[GRANT_OPENING] = true,
                        [GRANT_RESTORING] = true,
                        [GRANT_READY] = true,
                        [GRANT_RUNNING] = true,
                        [GRANT_SUSPENDED] = true},
    [GRANT_RESTORING] = {[GRANT_OPENING] = true, [GRANT_READY] = true, [GRANT_FETCHING] = true},
    [GRANT_READY] = {[GRANT_OPENING] = true, [GRANT_RUNNING] = true, [GRANT_FETCHING] = true},
    [GRANT_RUNNING] = {[GRANT_OPENING] = true, [GRANT_SUSPENDED] = true, [GRANT_FETCHING] = true},
    [GRANT_SUSPENDED] = {[GRANT_OPENING] = true, [GRANT_RUNNING] = true, [GRANT_FETCHING] = true},
};

const char *grant_state_name(enum grant_state state)
{
    static const char *const names[] = {"opening", "fetching", "restoring",
                                        "ready",   "running",  "suspended"};
    ensure(state < GRANT_STATE_COUNT);
    return names[state];
}

void grant_set_state(struct grant *grant, enum grant_state state)
{
    ensure(legal[grant->state][state]);
    log_debug("task", "%s -> %s task=%s", grant_state_name(grant->state), grant_state_name(state),
              grant->task->name);
    grant->state = state;
    grant->blocked = (struct blocked){0};
    enum task_phase told = state == GRANT_RUNNING     ? PHASE_RUNNING
                           : state == GRANT_RESTORING ? PHASE_RESTORING
                                                      : PHASE_WAITING;
    atomic_store_explicit(&grant->row->phase, told, memory_order_relaxed);
}

void grant_tell(struct grant *grant)
{
    for (size_t i = 0; i < grant->input_count; i++) {
        const struct input *input = &grant->inputs[i];
        gauge_set(&input->row->time_ms, input->logged_ms);
        gauge_set(&input->row->committed, input->committed);
    }
}

void grant_count(struct grant *grant)
{
    struct meters *meters = grant->task->meters;
    for (size_t i = 0; i < grant->input_count; i++) {
        struct input *input = &grant->inputs[i];
        bool source = grant->task->program->graph->nodes[input->node].kind == GRAPH_SOURCE;
        meters->open[meter_slot(input->node, METER_IN)] += source ? input->taken : 0;
        meters->open[meter_slot(input->node, METER_OUT)] +=
            input->taken - (source ? input->bad : 0);
        gauge_set(&grant->row->records, gauge_get(&grant->row->records) + input->taken);
        input->taken = input->bad = 0;
    }
}

/* ---- Making ---- */

struct grant *grant_create(struct task *task, struct task_metrics *row)
{
    ensure(task->store == NULL);
    struct grant *grant = memory_allocate(sizeof *grant);
    grant->task = task;
    grant->row = row;
    grant->replay.slot = UINT32_MAX;
    return grant;
}

void grant_add_input(struct grant *grant, uint32_t topic, struct recorder *recorder)
{
    ensure(grant->state != GRANT_RUNNING);
    const struct program *program = grant->task->program;
    const struct graph_topic *read = &program->graph->topics[topic];
    const struct graph_node *node = &program->graph->nodes[read->node];
    const struct config_source *source =
        node->kind == GRAPH_SOURCE ? &program->config->sources[node->config_index] : NULL;
    grant->inputs = memory_resize(grant->inputs, (grant->input_count + 1) * sizeof *grant->inputs);
    grant->inputs[grant->input_count++] = (struct input){
        .topic = read->name,
        .partition = grant->task->partition,
        .index = topic,
        .position = read->position,
        .node = read->node,
        .slot = UINT32_MAX,
        .idle_us =
            1000 * (source != NULL ? source->idle_ms
                                   : program->config->repartitions[node->config_index].idle_ms),
        .dated = source != NULL && source_time_used(source) ? source : NULL,
        .next = BROKER_NO_OFFSET,
        .fetched = BROKER_NO_OFFSET,
        .committed = BROKER_NO_OFFSET,
        .logged_ms = -1,
        .end = -1,
        .row = recorder_partition(recorder, read->node, read->name, grant->task->partition,
                                  grant->row),
    };
}

/* A store that is closed in order is synced: a crash of the machine after that costs nothing. */
static void rest_store(struct grant *grant)
{
    struct task *task = grant->task;
    struct error error;
    if (task->store == NULL || task->suspect) {
        return;
    }
    ensure(grant->directory != NULL);
    store_abort(task->store);
    task->writing = false;
    if (store_sync(task->store, &error) != STATUS_OK ||
        directory_clear_boot(grant->directory, &error) != STATUS_OK) {
        log_warn("task", "%s", error.text);
    }
}

void grant_destroy(struct grant *grant)
{
    ensure(grant->restore == NULL);
    atomic_store_explicit(&grant->row->phase, PHASE_UNASSIGNED, memory_order_relaxed);
    if (grant->state == GRANT_RUNNING || grant->state == GRANT_SUSPENDED) {
        key_watch_save(grant->keys, grant->sequence);
    }
    key_watch_destroy(grant->keys);
    task_close_instances(grant->task);
    rest_store(grant);
    task_destroy(grant->task);
    directory_unlock(grant->directory);
    for (size_t i = 0; i < grant->input_count; i++) {
        ensure(grant->inputs[i].buffer_count == 0);
        free(grant->inputs[i].buffer);
        gauge_set(&grant->inputs[i].row->assigned, 0);
    }
    free(grant->inputs);
    buffer_finish(&grant->position_stamp);
    buffer_finish(&grant->sent_stamp);
    free(grant);
}

bool grant_was_reset(const struct grant *grant)
{
    size_t i = 0;
    while (i < grant->input_count && !grant->inputs[i].owner.reset) {
        i++;
    }
    return i < grant->input_count;
}

bool grant_caught_up(const struct grant *grant)
{
    bool has_tables = false;
    bool tables = true;
    bool all = true;
    for (size_t i = 0; i < grant->input_count; i++) {
        const struct input *input = &grant->inputs[i];
        bool table = grant->task->program->graph->topics[input->index].first;
        bool at_end = input->end >= 0 && input->buffer_count == 0;
        has_tables = has_tables || table;
        tables = tables && (at_end || !table);
        all = all && at_end;
    }
    return has_tables ? tables : all;
}

void grant_abort(struct grant *grant)
{
    task_abort(grant->task);
    grant->touched = false;
    for (size_t i = 0; i < grant->input_count; i++) {
        grant->inputs[i].taken = grant->inputs[i].bad = 0;
    }
    grant->changes_counted = 0;
}

/* ---- Position ---- */

enum status grant_put_position(struct grant *grant, bool whole, struct error *error)
{
    struct store *store = grant->task->store;
    ensure(grant->task->writing);
    struct buffer value = {0};
    uint8_t sequence[8];
    position_encode(&value, &grant->position);
    put_u64(sequence, whole ? grant->sequence : 0);
    enum status status =
        store_meta_put(store, "position", (struct bytes){value.data, value.size}, error);
    if (status == STATUS_OK) {
        status = store_meta_put(store, "sequence", (struct bytes){sequence, 8}, error);
    }
    buffer_finish(&value);
    return status;
}

void grant_load_watermarks(struct grant *grant, const struct stamp *stamp)
{
    struct task *task = grant->task;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if (node_times_is_saved(instance->graph_node)) {
            node_times_restore_watermark(task->times, instance->node,
                                         stamp_watermark(stamp, instance->graph_node->name_hash));
        }
    }
}

enum status grant_load_position(struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(task->store != NULL && !task->writing);
    struct bytes value;
    grant->position = (struct position){0};
    grant->position_stamp.size = 0;
    grant->sequence = 0;
    grant->whole = true;
    grant_load_watermarks(grant, NULL);
    task_forget_timers(task);
    enum status status = store_meta_get(task->store, "position", &value, error);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = position_decode(value, &grant->position, error);
    grant->whole = grant->position.stamp.data != NULL;
    if (status != STATUS_OK || grant->position.stamp.data == NULL) {
        return status;
    }
    buffer_append(&grant->position_stamp, grant->position.stamp.data, grant->position.stamp.size);
    grant->position.stamp = (struct bytes){grant->position_stamp.data, grant->position_stamp.size};
    struct stamp stamp;
    status = stamp_decode(grant->position.stamp, &task->arena, &stamp, error);
    if (status == STATUS_OK) {
        grant->sequence = stamp.sequence;
        grant_load_watermarks(grant, &stamp);
        status = store_meta_get(task->store, "sequence", &value, error);
        grant->whole = status == STATUS_OK && stamp.offset_count > 0 && value.size == 8 &&
                       get_u64(value.data) == stamp.sequence;
    }
    arena_reset(&task->arena);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
