/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/placement/placement.h"

#include "base/log.h"
#include "engine/placement/claims.h"
#include "engine/placement/topic.h"
#include "engine/placement/writer.h"
#include "engine/recovery/copy_choice.h"

#include <inttypes.h>

enum {
    FETCH_LEAST_MS = 100, /* The timeout of a fetch and the pause after it grow with the wait. */
    FETCH_MOST_MS = 1000,
    PAUSE_LEAST_US = 10000,
    PAUSE_MOST_US = 200000,
    WRITER_CHECK_US = 2000000,
    CREATION_US = 5000000, /* Tasks wait so long for a topic that the broker may still create. */
    EMPTY_DESCRIPTIONS = 25,
    ABSENCE_LEAST_MS = 500,
    ABSENCE_MOST_MS = 16000
};

struct placement {
    struct environment *env;
    struct assignment *assignment;
    char *topic;
    char *static_name; /* It is NULL for a dynamic member. */
    bool follows_tables;
    bool is_too_large, is_denied; /* After these, the worker keeps to `range`. */
    bool has_warned;
    int64_t absence_ms; /* It doubles with each rejoin, until the worker runs again. */

    /* The rest belongs to the present generation. */
    struct arena arena, description;
    struct group_share share;
    struct awaited_claims claims;
    struct table_writer *writer; /* It is NULL unless this worker has yet to write the table. */
    bool pending, answered;
    bool is_first_holder; /* No other consumer can have had this share in this generation. */
    int empty_descriptions;
    int64_t began_us, next_step_us;
};

struct placement *placement_create(struct environment *env, struct assignment *assignment)
{
    const struct config *config = env->config;
    struct placement *placement = memory_allocate(sizeof *placement);
    placement->env = env;
    placement->assignment = assignment;
    placement->topic = placement_topic_name(config);
    placement->static_name =
        config->broker.static_membership ? assignment_member_name(assignment) : NULL;
    placement->share.generation = -1;
    return placement;
}

void placement_destroy(struct placement *placement)
{
    placement_cancel(placement);
    arena_finish(&placement->arena);
    arena_finish(&placement->description);
    free(placement->static_name);
    free(placement->topic);
    free(placement);
}

/* ---- Events ---- */

static enum status join(struct placement *placement, struct error *error)
{
    bool follows = placement->follows_tables;
    return assignment_join(
        placement->assignment, follows ? placement->topic : NULL,
        follows && placement->env->config->broker.sticky && !placement->is_too_large, error);
}

/* Without an answer the worker joins as before, and its assignment asks again. */
enum status placement_join(struct placement *placement, struct error *error)
{
    const struct environment *env = placement->env;
    placement_cancel(placement);
    enum placement_topic_state state = placement_topic_find(env->config, env->broker, error);
    if (state != PLACEMENT_TOPIC_UNKNOWN || error->status != STATUS_RETRY) {
        placement->follows_tables = state == PLACEMENT_TOPIC_PRESENT;
    }
    placement->follows_tables &= !placement->is_denied;
    enum status status = join(placement, error);
    if (status != STATUS_OK && placement->follows_tables && error->code == ERROR_NO_TOPIC) {
        placement->follows_tables = false; /* It may just have been deleted. */
        return join(placement, error);
    }
    return status;
}

bool placement_follows_tables(const struct placement *placement)
{
    return placement->follows_tables;
}

static const char *copy_text(struct placement *placement, const char *text)
{
    return arena_copy(&placement->arena, text, strlen(text) + 1);
}

void placement_begin(struct placement *placement, const struct consumer_event *event)
{
    ensure(placement->writer == NULL);
    ensure(!placement->pending);
    awaited_claims_finish(&placement->claims);
    arena_reset(&placement->arena);
    struct broker_partition *partitions =
        arena_take(&placement->arena, event->partition_count * sizeof *partitions);
    /* Whoever gets partition 0 of the placement topic writes the table (A1). */
    bool writes = false;
    for (size_t p = 0; p < event->partition_count; p++) {
        partitions[p] = event->partitions[p];
        partitions[p].topic = copy_text(placement, partitions[p].topic);
        writes |=
            partitions[p].partition == 0 && strcmp(partitions[p].topic, placement->topic) == 0;
    }
    int32_t last = placement->share.generation;
    placement->is_first_holder =
        event->generation != last && (last >= 0 || placement->static_name == NULL);
    placement->share = (struct group_share){event->generation, placement->static_name, partitions,
                                            event->partition_count};
    if (placement->static_name == NULL) {
        placement->share.name = copy_text(placement, event->member_id);
    }
    if (placement->follows_tables && writes) {
        placement->writer =
            table_writer_create(placement->env, placement->assignment, &placement->share);
    }
    placement->pending = true;
    placement->answered = false;
    placement->empty_descriptions = 0;
    placement->began_us = placement->next_step_us = placement->env->now_us;
}

bool placement_is_pending(const struct placement *placement)
{
    return placement->pending;
}

static void stop_writing(struct placement *placement)
{
    table_writer_destroy(placement->writer);
    placement->writer = NULL;
}

void placement_cancel(struct placement *placement)
{
    stop_writing(placement);
    awaited_claims_finish(&placement->claims);
    placement->pending = false;
}

enum status placement_check_members(struct placement *placement, struct error *error)
{
    return awaited_claims_check(&placement->claims, placement->env, error);
}

/* ---- Outcomes ---- */

static struct placement_outcome run_share(struct placement *placement)
{
    const struct group_share *share = &placement->share;
    struct broker_partition *inputs =
        arena_take(&placement->arena, share->partition_count * sizeof *inputs);
    size_t count = 0;
    for (size_t p = 0; p < share->partition_count; p++) {
        if (graph_find_input(placement->env->graph, share->partitions[p].topic) != GRAPH_NONE) {
            inputs[count++] = share->partitions[p];
        }
    }
    return (struct placement_outcome){PLACEMENT_RUN, inputs, count};
}

/* A table is never corrected, so the worker forces a new generation (A5). The cause may last, as
   with two versions of a file. The others then work while this worker stays away. */
static struct placement_outcome leave(struct placement *placement, enum log_level level,
                                      const char *reason)
{
    int64_t absence_ms = placement->absence_ms;
    placement->absence_ms = smaller(larger(2 * absence_ms, ABSENCE_LEAST_MS), ABSENCE_MOST_MS);
    log_write(level, "group", "leaving generation %" PRId32 " to join again: %s",
              placement->share.generation, reason);
    return (struct placement_outcome){PLACEMENT_REJOIN, .absence_ms = absence_ms};
}

static struct placement_outcome rejoin(struct placement *placement, const char *reason)
{
    return leave(placement, LOG_WARN, reason);
}

/* The same for a cause that is usual while the topic is new, unless it repeats. */
static struct placement_outcome rejoin_quietly(struct placement *placement, const char *reason)
{
    return leave(placement, placement->absence_ms == 0 ? LOG_INFO : LOG_WARN, reason);
}

/* Returns a topic on which the table and this worker disagree, or NULL. Each partition that the
   group knows is in the share of some worker, so none is left out unnoticed. */
static const char *find_other_input(const struct placement *placement,
                                    const struct placement_table *table)
{
    const struct graph *graph = placement->env->graph;
    for (size_t p = 0; p < placement->share.partition_count; p++) {
        const struct broker_partition *held = &placement->share.partitions[p];
        if (graph_find_input(graph, held->topic) != GRAPH_NONE &&
            placement_table_task(table, held->topic, held->partition) == NULL) {
            return held->topic;
        }
    }
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        const struct placement_sub_topology *listed =
            placement_table_sub_topology(table, sub->name);
        for (uint32_t i = 0; i < sub->input_count; i++) {
            const char *topic = graph->topics[sub->inputs[i]].name;
            if (listed == NULL || listed->task_count == 0 ||
                placement_table_task(table, topic, 0) != listed->tasks) {
                return topic;
            }
        }
    }
    return NULL;
}

static struct placement_outcome run_owned(struct placement *placement,
                                          const struct placement_table *table, int32_t self)
{
    ensure(table->kind == PLACEMENT_OWNERS);
    const struct graph *graph = placement->env->graph;
    const char *other = find_other_input(placement, table);
    AUTO(buffer_finish) struct buffer list = {0};
    for (int32_t s = 0; s < table->sub_topology_count; s++) {
        const struct placement_sub_topology *sub = &table->sub_topologies[s];
        for (int32_t t = 0; t < sub->topic_count && other == NULL; t++) {
            uint32_t input = graph_find_input(graph, sub->topics[t].name);
            other = input == GRAPH_NONE ? sub->topics[t].name : NULL;
            for (int32_t p = 0; p < sub->topics[t].partition_count && other == NULL; p++) {
                const struct broker_partition owned = {graph->topics[input].name, p};
                if (sub->tasks[p].owner == self) {
                    buffer_append(&list, &owned, sizeof owned);
                }
            }
        }
    }
    if (other != NULL) {
        AUTO_FREE char *reason =
            memory_format("the placement table and this file differ in topic %s. If that repeats, "
                          "give all instances the same file",
                          other);
        return rejoin(placement, reason);
    }
    return (struct placement_outcome){
        PLACEMENT_RUN, list.size == 0 ? NULL : arena_copy(&placement->arena, list.data, list.size),
        list.size / sizeof(struct broker_partition)};
}

/* Takes this worker's tasks from the committed table of its generation (A3). */
static struct placement_outcome adopt_table(struct placement *placement,
                                            const struct placement_table *table)
{
    ensure(placement->follows_tables && placement->answered);
    ensure(table->generation == placement->share.generation);
    if (table->kind == PLACEMENT_NOTHING) {
        placement->is_too_large = true;
        return rejoin(
            placement,
            "the placement table is too large, so broker.assignment is \"range\" until all "
            "instances are restarted. Use fewer partitions or workers, or shorter names");
    }
    int32_t self = placement_table_member(table, placement->share.name);
    bool is_listed = self != PLACEMENT_NOBODY && table->members[self].present;
    if (!is_listed && table->member_count > 0) { /* Ranges that did not fit list no members. */
        return rejoin(placement, "the placement table lacks this worker");
    }
    copy_choice_adopt(placement->env, table);
    return table->kind == PLACEMENT_RANGES ? run_share(placement)
                                           : run_owned(placement, table, self);
}

/* ---- The group ---- */

/* The consumer takes the generation with its first answer, and may report no revocation before. */
static enum status answer_group(struct placement *placement, struct error *error)
{
    if (!placement->answered) {
        TRY(consumer_assign(assignment_consumer(placement->assignment), NULL, 0, error));
        placement->answered = true;
    }
    return STATUS_OK;
}

/* G4. Kafka converts a group when a consumer with that protocol joins. It then ignores the vote,
   and tells older versions of librdkafka that there is no such group. */
static enum status refuse_converted_group(struct placement *placement, struct members all,
                                          struct error *error)
{
    placement->empty_descriptions = all.count == 0 ? placement->empty_descriptions + 1 : 0;
    if (all.count == 0 ? placement->empty_descriptions < EMPTY_DESCRIPTIONS
                       : all.items[0].protocol != BROKER_PROTOCOL_OTHER) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_OTHER,
                     "another consumer, with group.protocol=consumer (KIP-848), is a member of the "
                     "job's group \"%s\". Kafka has converted the group to that protocol, with "
                     "which the job cannot run. Stop that consumer, or give it another group.id",
                     placement->env->config->application);
}

/* Learns the vote and the workers of this generation (A4, G1, G2). */
static enum status describe_group(struct placement *placement, struct error *error)
{
    const struct environment *env = placement->env;
    struct group_share *share = &placement->share;
    struct members all = {0};
    arena_reset(&placement->description);
    TRY(broker_group(env->broker, env->config->application, &placement->description, &all.items,
                     &all.count, error));
    TRY(refuse_converted_group(placement, all, error));
    share->vote = group_share_vote(share, all);
    if (share->vote == BROKER_PROTOCOL_UNKNOWN) {
        return error_set(error, STATUS_RETRY, ERROR_OTHER,
                         "the description of the group does not show this generation");
    }
    share->members = all;
    share->workers = members_find_workers(env->graph, all, &placement->description);
    return members_refuse_strangers(env->graph, all, error);
}

/* ---- A step without a table ---- */

/* A8. A new instance chooses its copies by the last table, so copies need one from the start. */
static bool wants_table(const struct placement *placement)
{
    const struct config *config = placement->env->config;
    bool places_copies = config->state.standby > 0 && config->state.standby != CONFIG_STANDBY_ALL;
    return config->broker.sticky &&
           (places_copies || members_have_other_instance(config, placement->share.workers));
}

/* A9. */
static void warn_of_range(struct placement *placement, const char *cause)
{
    if (!placement->has_warned) {
        placement->has_warned = true;
        log_warn("group",
                 "the tasks are assigned by \"range\", since \"sticky\" needs the empty topic %s "
                 "with %d partitions, and the right to read it. Provide that, or set "
                 "broker.assignment to \"range\": %s",
                 placement->topic, PLACEMENT_PARTITIONS, cause);
    }
}

/* Finds the topic, and creates it if the job needs it now. STATUS_RETRY: it may be there soon. */
static enum status provide_topic(struct placement *placement, bool *is_present, struct error *error)
{
    const struct environment *env = placement->env;
    enum placement_topic_state state = placement_topic_find(env->config, env->broker, error);
    bool is_wanted = wants_table(placement);
    if (is_wanted && state == PLACEMENT_TOPIC_ABSENT) {
        state = placement_topic_create(env->config, env->broker, error) == STATUS_OK
                    ? PLACEMENT_TOPIC_PRESENT
                    : PLACEMENT_TOPIC_UNKNOWN;
    }
    *is_present = state == PLACEMENT_TOPIC_PRESENT;
    if (*is_present || !is_wanted) {
        return STATUS_OK;
    }
    /* A node may not know yet of a topic that another node has just shown. */
    bool may_pass = state == PLACEMENT_TOPIC_UNKNOWN &&
                    (error->status == STATUS_RETRY || error->code == ERROR_NO_TOPIC);
    if (may_pass && env->now_us - placement->began_us < CREATION_US) {
        return error->status = STATUS_RETRY;
    }
    if (env->options.index == 0) {
        warn_of_range(placement, state == PLACEMENT_TOPIC_FOREIGN ? "another topic has that name"
                                                                  : error->text);
    }
    return STATUS_OK;
}

/* A static member may inherit its share from one that offered `roundrobin`, and nobody may run such
   a share. Only the vote rules that out, since the topic may have been deleted meanwhile. */
static enum status step_without_table(struct placement *placement,
                                      struct placement_outcome *outcome, struct error *error)
{
    ensure(placement->writer == NULL);
    bool has_topic = false;
    TRY(placement->is_denied ? STATUS_OK : provide_topic(placement, &has_topic, error));
    if (has_topic) {
        log_info("group", "subscribing to the placement topic=%s", placement->topic);
        placement->follows_tables = true;
        outcome->action = PLACEMENT_SUBSCRIBE;
    } else if (placement->share.vote == BROKER_PROTOCOL_RANGE) {
        *outcome = run_share(placement);
    } else {
        *outcome =
            rejoin(placement, "the group has not noticed that this worker offers only \"range\"");
    }
    return STATUS_OK;
}

/* ---- A step with a table ---- */

/* A generation has no writer if it began before anybody had subscribed to the topic, or after its
   deletion. The last worker to subscribe usually ends such a generation. */
static struct placement_outcome await_writer(struct placement *placement)
{
    const struct members *all = &placement->share.members;
    if (placement->env->now_us - placement->began_us >= WRITER_CHECK_US &&
        broker_members_lack(all->items, all->count, placement->topic, 0)) {
        return rejoin_quietly(placement, "no member was chosen to write the placement table");
    }
    return (struct placement_outcome){PLACEMENT_WAIT};
}

/* A10. The table of this generation may have been deleted with the topic, after others had read it.
   A second table of ranges does no harm, since it says the same. */
static bool may_have_lost_table(const struct placement *placement)
{
    return placement->share.vote == BROKER_PROTOCOL_ROUNDROBIN &&
           (!placement->is_first_holder || table_writer_has_sent(placement->writer));
}

/* One part shows that a generation has its table, even if the others were fetched too early. */
static bool names_generation(const struct broker_offset *parts, int32_t generation)
{
    bool named = false;
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        named |= parts[p].offset == generation;
    }
    return named;
}

/* Fetches the table, and writes it if that is this worker's job and there is none (A2, A3). The
   fetch waits for open transactions, so no earlier writer can still commit a table (I4). */
static enum status step_with_table(struct placement *placement, struct placement_outcome *outcome,
                                   struct error *error)
{
    const struct environment *env = placement->env;
    TRY(answer_group(placement, error));
    if (placement->share.generation < 0) {
        return error_set(error, STATUS_RETRY, ERROR_OTHER, "the consumer tells no generation");
    }
    AUTO_FREE struct broker_offset *parts = placement_offsets_create(placement->topic);
    int64_t timeout_ms =
        smaller(FETCH_LEAST_MS + (env->now_us - placement->began_us) / 2000, FETCH_MOST_MS);
    enum status status = consumer_committed(assignment_consumer(placement->assignment), parts,
                                            PLACEMENT_PARTITIONS, timeout_ms, error);
    if (status == STATUS_RETRY && placement->writer != NULL) {
        const struct error blocked = *error;
        TRY(table_writer_fence(placement->writer, error));
        *error = blocked;
    }
    TRY(status);
    AUTO(placement_table_finish) struct placement_table table = {0};
    enum placement_decoded decoded = placement_table_decode(&table, parts);
    /* Older parts beside missing ones do not show that nothing was deleted. */
    bool is_absent = decoded == PLACEMENT_ABSENT || names_generation(parts, BROKER_NO_OFFSET);
    if (table.generation != placement->share.generation) {
        if (placement->writer == NULL || names_generation(parts, placement->share.generation)) {
            *outcome = await_writer(placement);
        } else if (is_absent && may_have_lost_table(placement)) {
            *outcome =
                rejoin_quietly(placement, "the first placement table needs a new generation");
        } else {
            TRY(table_writer_commit(placement->writer, &table, error));
        }
        return STATUS_OK;
    }
    if (decoded == PLACEMENT_UNKNOWN_FORMAT) {
        return error_set(error, STATUS_FATAL, ERROR_CONFIG,
                         "a later release has written the placement table in the offsets of topic "
                         "%s, in a format that this one cannot read: upgrade this instance",
                         placement->topic);
    }
    *outcome = decoded == PLACEMENT_DECODED ? adopt_table(placement, &table)
                                            : rejoin(placement, "the placement table is damaged");
    return STATUS_OK;
}

/* A9. The job goes on without a topic that was deleted, or that this user may not use. */
static enum status step_or_give_up(struct placement *placement, struct placement_outcome *outcome,
                                   struct error *error)
{
    enum status status = step_with_table(placement, outcome, error);
    if (status == STATUS_OK || (error->code != ERROR_DENIED && error->code != ERROR_NO_TOPIC)) {
        return status;
    }
    if (error->code == ERROR_DENIED) {
        placement->is_denied = true;
        warn_of_range(placement, error->text);
    }
    *outcome = rejoin_quietly(placement, "the placement topic cannot be used");
    return STATUS_OK;
}

/* ---- The wait ---- */

static enum status step(struct placement *placement, struct placement_outcome *outcome,
                        struct error *error)
{
    if (placement->share.vote == BROKER_PROTOCOL_UNKNOWN) {
        TRY(describe_group(placement, error));
    }
    return placement->follows_tables ? step_or_give_up(placement, outcome, error)
                                     : step_without_table(placement, outcome, error);
}

/* `trouble` is the error of the last step, or NULL. */
static struct placement_outcome wait_or_rejoin(struct placement *placement, const char *trouble)
{
    struct environment *env = placement->env;
    env_tick(env);
    int64_t waited_us = env->now_us - placement->began_us;
    placement->next_step_us = env->now_us + smaller(PAUSE_LEAST_US + waited_us / 8, PAUSE_MOST_US);
    if (waited_us < 2 * env->config->broker.session_timeout_ms * 1000) {
        return (struct placement_outcome){PLACEMENT_WAIT};
    }
    AUTO_FREE char *reason =
        memory_format("no %s has come within two session timeouts%s%s",
                      placement->follows_tables ? "placement table" : "description of the group",
                      trouble == NULL ? "" : ": ", trouble == NULL ? "" : trouble);
    return rejoin(placement, reason);
}

static void end_with(struct placement *placement, const struct placement_outcome *outcome)
{
    const struct environment *env = placement->env;
    const struct group_share *share = &placement->share;
    for (size_t p = 0; p < outcome->partition_count; p++) {
        ensure(outcome->action == PLACEMENT_RUN);
        ensure(graph_find_input(env->graph, outcome->partitions[p].topic) != GRAPH_NONE);
    }
    placement_cancel(placement);
    if (outcome->action != PLACEMENT_RUN) {
        return;
    }
    placement->absence_ms = 0;
    if (share->vote == BROKER_PROTOCOL_ROUNDROBIN) {
        const struct members doubtful =
            members_find_unsubscribed(env->config, share->members, &placement->description);
        awaited_claims_begin(&placement->claims, env, doubtful, share->name);
    } else if (members_have_other_instance(env->config, share->workers)) {
        awaited_claims_begin(&placement->claims, env, share->workers, share->name);
    }
}

enum status placement_step(struct placement *placement, struct placement_outcome *outcome,
                           struct error *error)
{
    ensure(placement->pending);
    *outcome = (struct placement_outcome){PLACEMENT_WAIT};
    if (placement->env->now_us < placement->next_step_us) {
        return STATUS_OK;
    }
    enum status status = step(placement, outcome, error);
    if (status != STATUS_OK) {
        if (status == STATUS_FATAL || status == STATUS_BAD_CONFIG || error->code == ERROR_DENIED) {
            return status;
        }
        log_debug("group", "waiting for the placement: %s", error->text);
        if (error->code == ERROR_NOT_OWNER) {
            stop_writing(placement);
        }
    }
    if (outcome->action == PLACEMENT_WAIT) {
        *outcome = wait_or_rejoin(placement, status == STATUS_OK ? NULL : error->text);
    }
    if (outcome->action != PLACEMENT_WAIT) {
        end_with(placement, outcome);
        return STATUS_OK;
    }
    struct error ignored; /* The next step answers again. */
    (void)answer_group(placement, &ignored);
    return STATUS_OK;
}
