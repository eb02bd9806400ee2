/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/placement/idle.h"

#include "base/log.h"

/* Counts tasks up to two, so it needs to remember only the first. */
struct task_count {
    int count;
    uint32_t sub_topology;
    int32_t partition;
};

static void count_tasks(struct task_count *tasks, const struct graph *graph,
                        const struct broker_partition *partitions, size_t count)
{
    for (size_t p = 0; p < count; p++) {
        uint32_t topic = graph_find_input(graph, partitions[p].topic);
        if (topic == GRAPH_NONE) {
            continue;
        }
        const struct task_count one = {1, graph->topics[topic].sub_topology,
                                       partitions[p].partition};
        if (tasks->count == 0) {
            *tasks = one;
        } else if (one.sub_topology != tasks->sub_topology || one.partition != tasks->partition) {
            tasks->count = 2;
        }
    }
}

/* A dynamic member has no name, so it counts as an instance. */
static int tasks_of_instance(const struct graph *graph, const struct broker_member *members,
                             size_t count, size_t member)
{
    struct bytes instance = broker_member_instance(&members[member]);
    struct task_count tasks = {0};
    for (size_t m = 0; m < count; m++) {
        if (m == member ||
            (instance.size > 0 && bytes_equal(instance, broker_member_instance(&members[m])))) {
            count_tasks(&tasks, graph, members[m].partitions, members[m].partition_count);
        }
    }
    return tasks.count;
}

bool placement_warn_if_idle(struct environment *env, const struct broker_partition *partitions,
                            size_t count)
{
    const struct config *config = env->config;
    struct task_count own = {0};
    count_tasks(&own, env->graph, partitions, count);
    bool knows_its_workers = config->broker.static_membership || config->workers == 1;
    if (config->broker.sticky || env->options.index > 0 || own.count > 0 || !knows_its_workers) {
        return false;
    }
    AUTO(arena_finish) struct arena arena = {0};
    const struct broker_member *members = NULL;
    size_t member_count = 0;
    struct error ignored; /* The next assignment asks again. */
    enum status status =
        broker_group(env->broker, config->application, &arena, &members, &member_count, &ignored);
    env_tick(env);
    bool another_has_several = false;
    for (size_t m = 0; status == STATUS_OK && m < member_count; m++) {
        int tasks = tasks_of_instance(env->graph, members, member_count, m);
        if (tasks > 0 &&
            bytes_equal(broker_member_instance(&members[m]), bytes_of(config->instance))) {
            return false;
        }
        another_has_several = another_has_several || tasks > 1;
    }
    if (another_has_several) {
        log_warn("group", "this instance has no task, while another has several. To spread the "
                          "tasks evenly, set broker.assignment to \"sticky\" on all instances");
    }
    return another_has_several;
}
