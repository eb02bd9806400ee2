/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a process out of the consumer group while other instances run another version of the
 * topology file. In a rolling upgrade the versions would otherwise share partitions and state.
 *
 *   instance       one of the job's processes, known by a name that lasts across restarts
 *   shape          a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   former member  a static group member that an earlier process of this instance left in the group
 */
#include "engine/change/shape_wait.h"

#include "base/log.h"
#include "engine/change/former_members.h"
#include "engine/placement/members.h"
#include "engine/setup/output_keys.h"
#include "policy/continuation.h"

#include <inttypes.h>

enum {
    POLL_MS = 1000,
    RETRY_MS = 100,
    WARN_MS = 60000,
    MARGIN_MS = 5000 /* With --until-end, the wait ends this long after the session timeout. */
};

/* The members of the group at one moment, without strangers. */
struct group_members {
    struct arena arena;
    const struct broker_member *members;
    size_t count;
    size_t own; /* The number of former members of this instance. */
};

static void group_members_finish(struct group_members *group)
{
    arena_finish(&group->arena);
}

static bool is_own(const struct shape_wait *wait, const struct broker_member *member)
{
    return former_member_is_own(wait->program->config, member);
}

/* Fetches the group's members, and counts the former members among them. */
static enum status list_members(const struct shape_wait *wait, struct group_members *group,
                                struct error *error)
{
    arena_reset(&group->arena);
    group->count = group->own = 0;
    const struct config *config = wait->program->config;
    struct members all = {0};
    TRY(broker_group(wait->broker, config->application, &group->arena, &all.items, &all.count,
                     error));
    const struct members kept = members_without_strangers(config, all, &group->arena);
    group->members = kept.items;
    group->count = kept.count;
    for (size_t i = 0; i < group->count; i++) {
        group->own += is_own(wait, &group->members[i]);
    }
    return STATUS_OK;
}

/* Lists the instances that are waited for in `names`, and returns their count. Dynamic members have
   no names, so the count assumes that their instances have as many workers as this instance. */
static int32_t name_instances(const struct shape_wait *wait, const struct group_members *group,
                              struct buffer *names)
{
    uint32_t instances = 0;
    uint32_t dynamic = 0;
    for (size_t i = 0; i < group->count; i++) {
        struct bytes name = broker_member_instance(&group->members[i]);
        bool counted = group->own < group->count && is_own(wait, &group->members[i]);
        for (size_t k = 0; k < i; k++) {
            counted = counted || bytes_equal(name, broker_member_instance(&group->members[k]));
        }
        dynamic += name.size == 0;
        if (name.size > 0 && !counted) {
            buffer_format(names, "%sinstance %.*s", instances++ == 0 ? "" : ", ", (int)name.size,
                          (const char *)name.data);
        }
    }
    if (dynamic > 0) {
        buffer_format(names, "%s%" PRIu32 " dynamic member%s", instances == 0 ? "" : ", ", dynamic,
                      dynamic == 1 ? "" : "s");
    }
    uint32_t workers = wait->program->config->workers;
    return (int32_t)(instances + (dynamic + workers - 1) / workers);
}

/* ---- Former members of this instance ---- */

/* Returns whether the group's assignment lacks an input topic of the file. This detects members
   with another shape that have joined but never committed, which the offsets do not show. */
static bool lacks_input(const struct shape_wait *wait, const struct group_members *group)
{
    const struct graph *graph = wait->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph_is_input(&graph->topics[t]) &&
            broker_members_lack(group->members, group->count, graph->topics[t].name, -1)) {
            return true;
        }
    }
    return false;
}

static struct former_members former_of(const struct shape_wait *wait,
                                       const struct prepared_topics *topics)
{
    return (struct former_members){wait->program->graph, topics, wait->broker, wait->clock};
}

/* ---- The wait ---- */

struct wait_state {
    const struct shape_wait *wait;
    struct prepared_topics *topics;
    int64_t began_ms, warn_ms;
    bool removed_own; /* This instance's former members were asked to leave. */
    bool waited;      /* Time has passed since the last compatibility check. */
    bool state_lost;  /* A try has found that, before it created the changelog anew. */
};

/* Sleeps, and fails with ERROR_STOPPED if the process is asked to stop meanwhile. */
static enum status pause_for(const struct shape_wait *wait, int64_t ms, struct error *error)
{
    return wait->pause(wait->self, ms)
               ? STATUS_OK
               : error_set(error, STATUS_RETRY, ERROR_STOPPED, "stopped before joining the group");
}

/* Shows the wait in the metrics and the log. With `until_end` it fails once the wait has lasted too
   long. */
static enum status report_wait(struct wait_state *waiting, const struct group_members *group,
                               struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    AUTO(buffer_finish) struct buffer names = {0};
    int32_t instances = name_instances(wait, group, &names);
    int64_t now_ms = clock_monotonic_ms(wait->clock);
    if (wait->metrics != NULL) {
        metrics_set_waiting(wait->metrics, instances);
    }
    if (wait->until_end && now_ms - waiting->began_ms >=
                               wait->program->config->broker.session_timeout_ms + MARGIN_MS) {
        return error_set(error, STATUS_FATAL, ERROR_NOT_OWNER,
                         "another version of the file runs as %s: stop it first. Nothing was "
                         "processed.",
                         buffer_text(&names));
    }
    if (now_ms >= waiting->warn_ms) {
        char sentence[METRICS_WAITING_SIZE];
        waiting->warn_ms = now_ms + WARN_MS;
        log_warn("group", "%s (%s)", metrics_say_waiting(sentence, instances), buffer_text(&names));
    }
    return STATUS_OK;
}

/* Sets `*may_join` if the group is empty or runs this file's shape. Otherwise it waits a second and
   compares the shapes again. If the file has changed and the group has only former members, they
   are removed first. */
static enum status poll_group(struct wait_state *waiting, bool *may_join, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    struct compatibility *compatibility = &waiting->topics->compatibility;
    AUTO(group_members_finish) struct group_members group = {0};
    arena_init(&group.arena, 0);
    TRY(list_members(wait, &group, error));
    if (!waiting->removed_own && group.count > 0 && group.own == group.count &&
        (!compatibility->same_shape || lacks_input(wait, &group))) {
        const struct former_members former = former_of(wait, waiting->topics);
        log_info("group", "the file has changed: this instance's former members leave members=%zu",
                 group.count);
        former_members_remove(&former, group.members, group.count);
        waiting->removed_own = waiting->waited = true;
        TRY(list_members(wait, &group, error));
    }
    if (continuation_keeps_state(wait->continuation) && group.count > group.own) {
        AUTO(buffer_finish) struct buffer names = {0};
        (void)name_instances(wait, &group, &names);
        return error_set(
            error, STATUS_BAD_CONFIG, ERROR_CONFIG,
            "--keep-state needs the job to itself, but its group has %s. Stop the "
            "others, and wait until their sessions have ended; if one has started with "
            "this file, leave the option out. Nothing was processed.",
            buffer_text(&names));
    }
    *may_join = group.count == 0 || compatibility->same_shape;
    if (*may_join) {
        return STATUS_OK;
    }
    waiting->waited = true;
    TRY(report_wait(waiting, &group, error));
    TRY(pause_for(wait, POLL_MS, error));
    return compatibility_compare_shape(compatibility, wait->program->graph, wait->broker, error);
}

/* Polls the group until the process may join. The wait may last for hours, so once it has begun,
   temporary broker errors are only logged, unless `until_end` is set. */
static enum status wait_to_join(struct wait_state *waiting, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    for (bool may_join = wait->program->graph->sub_topology_count == 0; !may_join;) {
        enum status status = poll_group(waiting, &may_join, error);
        if (status == STATUS_RETRY && error->code != ERROR_STOPPED && waiting->waited &&
            !wait->until_end) {
            log_warn("group", "%s", error->text);
            status = pause_for(wait, POLL_MS, error);
        }
        TRY(status);
    }
    return STATUS_OK;
}

static enum status survey(const struct shape_wait *wait, struct prepared_topics *topics,
                          struct error *error)
{
    const struct change_options options = {wait->continue_from,
                                           continuation_keeps_state(wait->continuation)};
    TRY(prepare_survey(wait->program, wait->broker, options, topics, error));
    return continuation_accepts_loss(wait->continuation)
               ? STATUS_OK
               : compatibility_refuse_losses(&topics->compatibility, error);
}

/* Checks the file against the committed offsets, waits until the process may join, and creates the
   topics. The last instance of the other version may commit and leave between the check and the
   poll, so a changed file is always checked again afterwards. */
static enum status try_start(struct wait_state *waiting, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    struct prepared_topics *topics = waiting->topics;
    TRY(survey(wait, topics, error));
    bool changed = !topics->compatibility.same_shape;
    TRY(wait_to_join(waiting, error));
    if (changed || waiting->waited) {
        TRY(survey(wait, topics, error));
    }
    /* A reset may have chosen where the first start begins. */
    if (wait->checks_outputs && (!topics->begun || (wait->is_new_instance && !topics->has_run))) {
        TRY(output_keys_check(wait->program->graph, wait->broker, topics->begun, error));
    }
    waiting->state_lost |= topics->compatibility.state_lost;
    topics->compatibility.state_lost = waiting->state_lost;
    TRY(prepare_create(wait->program, wait->broker, wait->until_end, topics, error));
    return wait->check == NULL ? STATUS_OK : wait->check(wait->self, topics, error);
}

/* The recovery of a task then knows that the refusal has named one of its nodes. */
static void mark_accepted_losses(const struct graph *graph, struct prepared_topics *topics)
{
    for (size_t i = 0; i < topics->compatibility.change_count; i++) {
        const struct node_change *change = &topics->compatibility.changes[i];
        for (uint32_t s = 0; change->loss_fix != NULL && s < graph->sub_topology_count; s++) {
            const struct graph_sub_topology *sub = &graph->sub_topologies[s];
            if (shape_find_node(graph, sub, change->name_hash) != NULL) {
                topics->items[sub->changelog_topic].has_accepted_loss = true;
            }
        }
    }
}

/* Repeats try_start after temporary errors, up to the connect timeout. A broker that has just come
   up does not know all of its topics at once, and a new topic has no leaders at first. */
enum status shape_wait_and_prepare(const struct shape_wait *wait, struct prepared_topics *topics,
                                   struct error *error)
{
    int64_t connect_ms = wait->program->config->broker.connect_timeout_ms;
    struct wait_state waiting = {wait, topics, clock_monotonic_ms(wait->clock), INT64_MIN};
    int64_t until_ms = waiting.began_ms + connect_ms;
    enum status status = try_start(&waiting, error);
    while (status == STATUS_RETRY && error->code != ERROR_STOPPED) {
        if (waiting.waited && !wait->until_end) {
            until_ms = clock_monotonic_ms(wait->clock) + connect_ms;
        }
        waiting.waited = false;
        if (clock_monotonic_ms(wait->clock) >= until_ms) {
            break;
        }
        status = pause_for(wait, RETRY_MS, error);
        status = status == STATUS_OK ? try_start(&waiting, error) : status;
    }
    if (wait->metrics != NULL) {
        metrics_set_waiting(wait->metrics, 0);
    }
    if (status == STATUS_OK) {
        compatibility_warn(&topics->compatibility, wait->continuation);
        mark_accepted_losses(wait->program->graph, topics);
        if (continuation_keeps_state(wait->continuation) && !topics->uses_keep_state) {
            log_warn("recovery",
                     "--keep-state has had no effect, since there is nothing to accept. "
                     "Remove the option, or it will accept a later edit unnoticed");
        }
        const struct former_members former = former_of(wait, topics);
        former_members_remove_stale(&former);
    }
    return status;
}
