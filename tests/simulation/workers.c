/* SPDX-License-Identifier: Apache-2.0 */
#include "workers.h"

#include "sim_handover.h"
#include "sim_placement.h"
#include "sim_store.h"

struct worker_fiber {
    struct worker_options options;
    enum status status;
    struct error error;
};

static void run_worker(void *argument)
{
    struct worker_fiber *fiber = argument;
    fiber->status = worker_run(&fiber->options, &fiber->error);
    recorder_destroy(fiber->options.recorder);
    if (fiber->status != STATUS_OK) {
        atomic_store(fiber->options.stop, 1);
    }
}

enum status workers_run(struct instance *instance, struct worker_options options,
                        const struct prepared_topics *prepared, struct error *error)
{
    uint32_t count = (uint32_t)options.program->config->workers;
    ensure(count > 0 && count <= WORKERS_LIMIT);
    struct worker_fiber fibers[WORKERS_LIMIT] = {0};
    atomic_bool leaves = false;
    options.clock = &instance->clock.clock;
    options.topics = prepared->items;
    options.leaves = &leaves;
    options.shape_version = prepared->compatibility.version;
    options.state_lost = prepared->compatibility.state_lost;
    options.begun = prepared->begun;
    options.store_open = sim_store_open;
    sim_placement_set_policy(&options, instance->world->options.seed);
    sim_handover_set_options(&options, instance->world->options.seed);
    for (uint32_t i = count; i-- > 0;) {
        options.recorder = recorder_create(options.program->graph, GRAPH_NONE);
        options.seed = instance->index * 1000 + instance->starts * 2 + i;
        options.index = i;
        fibers[i].options = options;
        if (i > 0) {
            world_spawn(instance, run_worker, &fibers[i]);
        }
    }
    run_worker(&fibers[0]);
    while (!world_alone(instance)) {
        sim_wait_us(instance->world->sim, 1000);
    }
    const struct worker_fiber *first = &fibers[fibers[0].status == STATUS_OK ? 1 : 0];
    *error = first->error;
    return first->status;
}
