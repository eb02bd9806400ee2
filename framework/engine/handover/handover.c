/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/handover/handover.h"

#include "base/log.h"
#include "task/failures/crash_notes.h"

#include <stdlib.h>

enum {
    QUEUE_SIZE = 128 << 10,
    FIRST_DELAY_US = 1000000, /* It stays closed so long after a spill, an abort or a failed try. */
    DELAY_DOUBLINGS = 6,
    PATIENCE_US = 1000000, /* The sources wait so long for the readers, */
    PAUSE_US = 10000000,   /* and up to this while those work through a backlog. */
    ASK_US = 2000          /* between two questions to the broker */
};

struct queue {
    struct handed *first, **tail;
    struct arena arena;
    bool is_eligible, is_full;
    uint32_t rank;
};

/* One partition of an eligible repartition. */
struct reader {
    const struct input *input;
    int64_t end; /* of its log, open transactions included, when the broker was last asked */
};

/* A pause of the sources in which the readers catch up. */
struct pause {
    int64_t began_us, until_us; /* They are 0 if there is none. */
    int64_t offset_sum;         /* of the readers */
    bool has_caught_up;         /* They have reached an end, so further records are no backlog. */
};

struct handover {
    struct handover_flags flags;
    struct environment *env;
    const struct assignment *assignment;
    uint64_t changes; /* The readers are valid while assignment_changes gives this. */

    struct queue *queues; /* by sub-topology */
    uint32_t *ranked;
    int32_t *partitions;   /* by index of graph->topics */
    size_t *first_readers; /* likewise: its place in `readers` */
    struct reader *readers;
    size_t reader_count;
    uint32_t filled_queues, full_queues;
    bool was_used;

    int64_t try_us; /* It does not try to open before this. */
    int64_t opened_us;
    int doublings;        /* of the next delay */
    uint64_t detour_work; /* So many records and timers go through the topics after an abort. */
    struct pause pause;
    int64_t claims_until_us; /* The sources wait so long for the other tasks to start, or 0. */
};

/* ---- What is eligible ---- */

/* The merge of a task's inputs makes records wait for a source, for a table, or for the `idle` of
   another input. A queued record cannot wait. */
static bool may_be_eligible(const struct graph *graph, const struct graph_sub_topology *sub)
{
    bool may = !sub->looped && !sub->awaits;
    for (uint32_t i = 0; may && i < sub->input_count; i++) {
        const struct graph_topic *topic = &graph->topics[sub->inputs[i]];
        may = topic->role == TOPIC_REPARTITION && !topic->first &&
              (sub->input_count == 1 ||
               graph->config->repartitions[graph->nodes[topic->node].config_index].idle_ms == 0);
    }
    for (uint32_t i = 0; may && i < sub->node_count; i++) {
        may = graph->nodes[sub->nodes[i]].time_use.lookups == 0;
    }
    return may;
}

/* A topic that gets no packs may change its records, or their readers need offsets. */
static void find_eligible(struct handover *handover, const struct packer *packer)
{
    const struct graph *graph = handover->env->graph;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        handover->queues[s].is_eligible = may_be_eligible(graph, sub);
        for (uint32_t i = 0; i < sub->input_count; i++) {
            handover->queues[s].is_eligible &= packer_packs(packer, sub->inputs[i]);
        }
    }
    FOR_EACH_TASK (assigned, handover->assignment) {
        handover->queues[assigned->task->sub_index].is_eligible &= !assigned->task->prepares;
    }
}

/* Returns the most hand-overs that a record can have passed when it reaches the sub-topology. */
static uint32_t depth_of(const struct graph *graph, uint32_t index, uint32_t *known)
{
    const struct graph_sub_topology *sub = &graph->sub_topologies[index];
    if (known[index] > 0 || !may_be_eligible(graph, sub)) {
        return known[index];
    }
    for (uint32_t i = 0; i < sub->input_count; i++) {
        uint32_t writer = graph->nodes[graph->topics[sub->inputs[i]].node].sub_topology;
        known[index] = (uint32_t)larger(known[index], 1 + depth_of(graph, writer, known));
    }
    return known[index];
}

/* Returns whether any sub-topology may be eligible. */
static bool rank_queues(struct handover *handover)
{
    const struct graph *graph = handover->env->graph;
    AUTO_FREE uint32_t *depths = memory_allocate((graph->sub_topology_count + 1) * sizeof *depths);
    uint32_t depth = 0;
    for (uint32_t rank = 0; rank < graph->sub_topology_count; depth++) {
        for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
            if (depth_of(graph, s, depths) == depth) {
                handover->queues[s].rank = rank;
                handover->ranked[rank++] = s;
            }
        }
    }
    return depth > 1;
}

struct handover *handover_create(struct environment *env, const struct assignment *assignment)
{
    const struct graph *graph = env->graph;
    struct handover *handover = memory_allocate(sizeof *handover);
    *handover = (struct handover){
        .env = env,
        .assignment = assignment,
        .queues = memory_allocate((graph->sub_topology_count + 1) * sizeof *handover->queues),
        .ranked = memory_allocate((graph->sub_topology_count + 1) * sizeof *handover->ranked),
        .partitions = memory_allocate(graph->topic_count * sizeof *handover->partitions),
        .first_readers = memory_allocate(graph->topic_count * sizeof *handover->first_readers),
    };
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        handover->queues[s].tail = &handover->queues[s].first;
        arena_init(&handover->queues[s].arena, 2 * (size_t)QUEUE_SIZE);
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        handover->partitions[t] = env->options.topics[t].partition_count;
    }
    bool is_wanted = rank_queues(handover) && env->config->internal_topics.bypass &&
                     env->options.tap == NULL && !env->options.never_hands_over;
    handover->try_us = is_wanted ? 0 : INT64_MAX;
    return handover;
}

static void set_open(struct handover *handover, bool is_open)
{
    recorder_add(handover->env->recorder, COUNTER_BYPASSING, is_open - handover->flags.is_open);
    handover->flags = (struct handover_flags){.is_open = is_open};
    handover->pause = (struct pause){0};
}

void handover_destroy(struct handover *handover)
{
    set_open(handover, false);
    for (uint32_t s = 0; s < handover->env->graph->sub_topology_count; s++) {
        arena_finish(&handover->queues[s].arena);
    }
    free(handover->queues);
    free(handover->ranked);
    free(handover->partitions);
    free(handover->first_readers);
    free(handover->readers);
    free(handover);
}

const struct handover_flags *handover_flags(const struct handover *handover)
{
    return &handover->flags;
}

/* ---- Closing ---- */

/* The delay doubles while the hand-over keeps closing, since each try pauses the sources. */
static void close_for_a_while(struct handover *handover)
{
    const struct environment *env = handover->env;
    int64_t first_us = env->options.handover_is_hasty ? FIRST_DELAY_US / 1000 : FIRST_DELAY_US;
    if (handover->flags.is_open && env->now_us - handover->opened_us > first_us
                                                                           << DELAY_DOUBLINGS) {
        handover->doublings = 0;
    }
    handover->try_us = env->now_us + (first_us << handover->doublings);
    handover->doublings += handover->doublings < DELAY_DOUBLINGS;
    set_open(handover, false);
}

/* A task that has stopped running may have run on another worker, which writes to the topics. */
static void close_if_changed(struct handover *handover)
{
    uint64_t changes = assignment_changes(handover->assignment);
    if (handover->changes != changes) {
        ensure(handover->filled_queues == 0);
        handover->changes = changes;
        handover->reader_count = 0;
        set_open(handover, false);
    }
}

void handover_note_spill(struct handover *handover)
{
    ensure(handover->filled_queues == 0);
    log_info("group", "records go through their repartition topics for a while");
    recorder_add(handover->env->recorder, COUNTER_SPILLS, 1);
    close_for_a_while(handover);
}

/* What has aborted the transaction may be a queued record. Only its offset in a topic lets the
   worker remember it (failures.h), so the same work takes that way the next time. */
void handover_end_transaction(struct handover *handover, bool committed, uint64_t work)
{
    if (committed) {
        ensure(handover->filled_queues == 0);
        handover->detour_work -= work < handover->detour_work ? work : handover->detour_work;
    } else if (handover->was_used) {
        for (uint32_t s = 0; s < handover->env->graph->sub_topology_count; s++) {
            while (handover->queues[s].first != NULL) {
                handover_pop(handover, s);
            }
        }
        handover->detour_work = work + 1;
        close_for_a_while(handover);
    }
    handover->was_used = false;
}

bool handover_was_used(const struct handover *handover)
{
    return handover->was_used;
}

bool handover_serves(const struct handover *handover, uint32_t sub_topology)
{
    return handover->flags.is_open && handover->queues[sub_topology].is_eligible;
}

const int32_t *handover_partitions(const struct handover *handover)
{
    return handover->partitions;
}

/* ---- Opening ---- */

/* No task takes the same partition twice, so equal sums mean that none is missing. The records of
   the initial load must be able to wait, so its end comes first. */
static bool has_all_tasks(const struct handover *handover)
{
    const struct graph *graph = handover->env->graph;
    int64_t missing = 0;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        missing += graph_is_input(&graph->topics[t]) ? handover->partitions[t] : 0;
    }
    FOR_EACH_TASK (assigned, handover->assignment) {
        FOR_EACH_INPUT (input, assigned) {
            missing -= assigned->state != TASK_SUSPENDED && !assigned->task->loading &&
                       input->partition < handover->partitions[input->index];
        }
    }
    return missing == 0;
}

static enum status count_partitions(struct handover *handover, struct error *error)
{
    const struct environment *env = handover->env;
    for (uint32_t t = 0; t < env->graph->topic_count; t++) {
        if (env->graph->topics[t].role == TOPIC_SOURCE) {
            int32_t count = 0;
            TRY(broker_partition_count(env->broker, env->graph->topics[t].name, &count, error));
            handover->partitions[t] = (int32_t)larger(handover->partitions[t], count);
        }
    }
    return STATUS_OK;
}

static void list_readers(struct handover *handover)
{
    const struct graph *graph = handover->env->graph;
    handover->reader_count = 0;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        handover->first_readers[t] = handover->reader_count;
        if (topic->role == TOPIC_REPARTITION && handover->queues[topic->sub_topology].is_eligible) {
            handover->reader_count += (size_t)handover->partitions[t];
        }
    }
    handover->readers =
        memory_resize(handover->readers, (handover->reader_count + 1) * sizeof *handover->readers);
    FOR_EACH_TASK (assigned, handover->assignment) {
        FOR_EACH_INPUT (input, assigned) {
            if (handover->queues[assigned->task->sub_index].is_eligible) {
                ensure(input->partition < handover->partitions[input->index]);
                size_t at = handover->first_readers[input->index] + (size_t)input->partition;
                handover->readers[at] = (struct reader){input};
            }
        }
    }
}

static enum status ask_for_ends(struct handover *handover, struct error *error)
{
    size_t count = handover->reader_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    for (size_t i = 0; i < count; i++) {
        const struct input *input = handover->readers[i].input;
        partitions[i] = (struct broker_partition){input->topic, input->partition};
    }
    TRY(broker_log_ends(handover->env->broker, partitions, count, ends, error));
    for (size_t i = 0; i < count; i++) {
        handover->readers[i].end = ends[i];
    }
    return STATUS_OK;
}

static bool has_read_to_ends(const struct handover *handover)
{
    for (size_t i = 0; i < handover->reader_count; i++) {
        const struct reader *reader = &handover->readers[i];
        if (reader->input->next < reader->end || reader->input->buffered > 0 ||
            reader->input->assigned->interrupted) {
            return false;
        }
    }
    return true;
}

/* Such a task must share the worker's time with the others, so its records wait in the topic. A
   pause waits for interrupted timers, since the readers' own backlog makes many of them due. */
static bool has_slow_reader(const struct handover *handover)
{
    bool is_paused = handover->pause.began_us != 0;
    for (size_t i = 0; i < handover->reader_count; i++) {
        const struct assigned_task *assigned = handover->readers[i].input->assigned;
        if (assigned->pace.is_slow || (assigned->interrupted && !is_paused)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the readers have reached the ends that the broker gave last. The pause ends if
   they stand still, or if timers keep writing to their topics. */
static bool await_readers(struct handover *handover)
{
    struct pause *pause = &handover->pause;
    int64_t now_us = handover->env->now_us;
    int64_t sum = 0;
    for (size_t i = 0; i < handover->reader_count; i++) {
        sum += handover->readers[i].input->next;
    }
    if (sum != pause->offset_sum && !pause->has_caught_up) {
        pause->until_us = smaller(now_us + PATIENCE_US, pause->began_us + PAUSE_US);
    }
    pause->offset_sum = sum;
    if (now_us >= pause->until_us || has_slow_reader(handover)) {
        close_for_a_while(handover);
        return false;
    }
    bool has_caught_up = has_read_to_ends(handover);
    pause->has_caught_up |= has_caught_up;
    return has_caught_up;
}

/* Returns whether all tasks of a sole worker run. Those that read sources have less to restore, and
   would fill the topics meanwhile. */
static bool await_claims(struct handover *handover, bool is_sole)
{
    int64_t now_us = handover->env->now_us;
    bool awaits = is_sole && assignment_needs_recovery(handover->assignment);
    if (!awaits || handover->claims_until_us == 0) {
        handover->claims_until_us = awaits ? now_us + PATIENCE_US : 0;
    }
    handover->flags.pauses_sources = now_us < handover->claims_until_us;
    return is_sole && !awaits;
}

/* A crash is noted by the offset of its record, so that record must come from its topic. */
bool handover_may_open(struct handover *handover)
{
    close_if_changed(handover);
    if (handover->flags.is_open || handover->env->now_us < handover->try_us) {
        return false;
    }
    if (handover->pause.began_us != 0) {
        return await_readers(handover) && assignment_is_owned(handover->assignment);
    }
    bool is_sole = handover->detour_work == 0 && !crash_notes_exist() && has_all_tasks(handover);
    return await_claims(handover, is_sole) && assignment_is_owned(handover->assignment);
}

/* Returns whether the worker is sole by the broker's answer, and has readers that can keep up. */
static bool find_readers(struct handover *handover, const struct packer *packer)
{
    struct error ignored; /* The topics are always right, so no answer is no failure. */
    find_eligible(handover, packer);
    list_readers(handover);
    return handover->reader_count > 0 && !has_slow_reader(handover) &&
           count_partitions(handover, &ignored) == STATUS_OK && has_all_tasks(handover);
}

void handover_try_open(struct handover *handover, const struct packer *packer)
{
    struct environment *env = handover->env;
    struct error ignored;
    bool is_known = (handover->pause.began_us != 0 || find_readers(handover, packer)) &&
                    ask_for_ends(handover, &ignored) == STATUS_OK;
    env_tick(env);
    if (!is_known) {
        close_for_a_while(handover);
    } else if (has_read_to_ends(handover)) {
        log_debug("group", "records bypass their repartition topics");
        handover->opened_us = env->now_us;
        set_open(handover, true);
    } else {
        if (handover->pause.began_us == 0) {
            handover->pause = (struct pause){env->now_us, env->now_us + PATIENCE_US};
        }
        handover->flags.pauses_sources = true;
        handover->try_us = env->now_us + ASK_US;
    }
}

/* ---- The queues ---- */

static void set_full(struct handover *handover, struct queue *queue, bool is_full)
{
    handover->full_queues = handover->full_queues + is_full - queue->is_full;
    queue->is_full = is_full;
    handover->flags.is_full = handover->full_queues > 0;
}

bool handover_add(struct handover *handover, const struct task_output *output)
{
    const struct environment *env = handover->env;
    const struct graph_topic *topic = &env->graph->topics[output->topic];
    close_if_changed(handover);
    if (!handover_serves(handover, topic->sub_topology)) {
        return false;
    }
    ensure(output->partition < handover->partitions[output->topic]);
    struct queue *queue = &handover->queues[topic->sub_topology];
    struct handed *handed = arena_take(&queue->arena, sizeof *handed);
    handed->next = NULL;
    handed->input =
        handover->readers[handover->first_readers[output->topic] + (size_t)output->partition].input;
    handed->record = task_copy_record(&queue->arena, &output->record);
    handed->record.topic = topic->name;
    handed->record.partition = output->partition;
    handed->record.offset = HANDED_OFFSET;
    if (handed->record.timestamp_ms < 0) {
        handed->record.timestamp_ms = env_wall_ms(env); /* as a producer would set it */
    }
    handover->filled_queues += queue->first == NULL;
    *queue->tail = handed;
    queue->tail = &handed->next;
    handover->was_used = true;
    if (queue->arena.total >= QUEUE_SIZE || env->options.handover_is_hasty) {
        set_full(handover, queue, true);
    }
    return true;
}

bool handover_has_records(const struct handover *handover)
{
    return handover->filled_queues > 0;
}

uint32_t handover_rank(const struct handover *handover, uint32_t sub_topology)
{
    return handover->queues[sub_topology].rank;
}

uint32_t handover_ranked(const struct handover *handover, uint32_t rank)
{
    return handover->ranked[rank];
}

const struct handed *handover_first(const struct handover *handover, uint32_t sub_topology)
{
    return handover->queues[sub_topology].first;
}

void handover_pop(struct handover *handover, uint32_t sub_topology)
{
    struct queue *queue = &handover->queues[sub_topology];
    if (queue->is_full) {
        set_full(handover, queue, false);
    }
    queue->first = queue->first->next;
    if (queue->first == NULL) {
        queue->tail = &queue->first;
        arena_reset(&queue->arena);
        handover->filled_queues -= 1;
    }
}
