/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/copy_choice.h"

#include "base/log.h"
#include "engine/placement/policy.h"
#include "engine/placement/topic.h"
#include "engine/recovery/standby.h"

#include <inttypes.h>

enum { NEW_COPY_DELAY_US = 60000000 };

static bool chooses(const struct environment *env)
{
    return env->options.standby != NULL && env->options.index == 0 &&
           env->config->state.standby != CONFIG_STANDBY_ALL;
}

/* The instance's own tasks count too, so that a store stays open while it changes threads. */
static void choose(const struct environment *env, const struct placement_table *table,
                   int64_t delay_us)
{
    uint32_t self = placement_instance_hash(bytes_of(env->config->instance));
    size_t count = 0;
    struct standby_task *tasks = standby_tasks(env->options.standby, &count);
    for (struct standby_task *task = tasks; task < tasks + count; task++) {
        const struct placement_sub_topology *sub = placement_table_sub_topology(
            table, env->graph->sub_topologies[task->sub_topology].name);
        int64_t from_us = COPY_NOT_KEPT;
        if (sub != NULL && task->partition < sub->task_count) {
            int32_t owner = sub->tasks[task->partition].owner;
            if (owner != PLACEMENT_NOBODY && table->members[owner].instance == self) {
                from_us = 0;
            } else if (placement_keeps_copy(table, sub, task->partition, self,
                                            env->config->state.standby)) {
                from_us = smaller(env->now_us + delay_us, atomic_load(&task->kept_from_us));
            }
        }
        atomic_store(&task->kept_from_us, from_us);
    }
}

/* An absent member is the home of a task. It may only be restarting, and then the copies that would
   replace its stores are not needed. */
void copy_choice_adopt(const struct environment *env, const struct placement_table *table)
{
    if (!chooses(env)) {
        return;
    }
    bool all_present = true;
    for (int32_t m = 0; m < table->member_count; m++) {
        all_present = all_present && table->members[m].present;
    }
    choose(env, table, all_present ? 0 : NEW_COPY_DELAY_US);
}

/* Gives `next` the present members of other instances, and the workers of this one. */
static void add_members(struct placement_table *next, const struct placement_table *last,
                        const struct config *config)
{
    AUTO(arena_finish) struct arena arena = {0};
    const char **names = (const char **)arena_take(
        &arena, ((size_t)last->member_count + config->workers) * sizeof *names);
    uint32_t self = placement_instance_hash(bytes_of(config->instance));
    size_t count = 0;
    for (int32_t m = 0; m < last->member_count; m++) {
        if (last->members[m].present && last->members[m].instance != self) {
            names[count++] = last->members[m].name;
        }
    }
    for (uint32_t w = 0; w < config->workers; w++) {
        AUTO_FREE char *name = memory_format("%s-%" PRIu32, config->instance, w);
        names[count++] = arena_copy(&arena, name, strlen(name) + 1);
    }
    placement_table_set_members(next, names, count);
}

/* Without a table nothing is chosen, since all state of the job may be too much for one disk. */
bool copy_choice_guess(struct environment *env)
{
    if (!chooses(env)) {
        return true;
    }
    AUTO(placement_table_finish) struct placement_table last = {0};
    AUTO(placement_table_finish) struct placement_table next = {0};
    struct error error;
    enum status status = placement_table_fetch(env->broker, env->config, &last, &error);
    env_tick(env);
    if (status == STATUS_NOT_FOUND) {
        return true;
    }
    if (status != STATUS_OK) {
        log_debug("standby", "%s", error.text);
        return false;
    }
    add_members(&next, &last, env->config);
    for (int32_t s = 0; s < last.sub_topology_count; s++) {
        const struct placement_sub_topology *sub = &last.sub_topologies[s];
        placement_table_add_sub_topology(&next, sub->name, sub->stateful, sub->topics,
                                         sub->topic_count);
    }
    placement_decide(&next, &last, env->config->state.standby);
    choose(env, &next, 0);
    return true;
}
