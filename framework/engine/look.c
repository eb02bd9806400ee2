/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Look: what a worker learns of the event time of others (time.c): how far all tasks are that write
 * to the repartitions it reads, and who has nothing to say.
 *
 * Invariants
 *  L1. The committed times are asked for first, the ends of the logs after that. What lies behind
 *      these ends belongs to later transactions than those times.
 *  L2. A partition is at rest when the broker said twice, 2 s apart, that it ends where it was
 *      committed or read. That no record came here proves nothing.
 */
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REST_US = 2000000, /* a partition that is silent for so long is not waited for */
    LOOK_MS = 200,     /* least time between two looks */
    LOOK_TO_END_MS = 20,
    LOOK_WAIT_MS = 500,
    LOOK_AGAIN = 10,    /* times as long after a look without an answer, */
    LOOK_PART = 4,      /* and so many times as long as that took: the others have records */
    STANDS_MS = 60000,  /* then it is said who holds the others up */
    COUNT_US = 30000000 /* how often it is asked how many partitions a source has */
};

/* ---- What it sees ---- */

/* A partition of a repartition, or of what lies above it. */
struct seen {
    int64_t committed, end, published, record_time;
    bool silent; /* all of it is committed, and has been for a while */
};

struct found {
    bool asked, known;
    size_t first; /* its partition 0 among the offsets */
    int64_t time; /* how far all are that write to it */
    int64_t most; /* how far the first of them is */
    int32_t last; /* the partition of the one that is waited for */
    bool rests;   /* all of them are at rest */
};

/* What the group has committed, and where the logs end. */
struct look {
    struct worker *worker;
    int64_t asked_us; /* an answer says nothing of what came after that */
    struct broker_offset *offsets;
    struct seen *seen; /* as offsets */
    size_t count;
    struct found *topics; /* by index of graph->topics */
};

static int32_t partitions_of(const struct look *look, uint32_t topic)
{
    return look->worker->look.partitions[topic];
}

/* The sub-topology that writes to a repartition. */
static const struct graph_sub_topology *writer_of(const struct look *look, uint32_t topic)
{
    const struct graph *graph = look->worker->graph;
    ensure(graph->topics[topic].timed);
    return &graph->sub_topologies[graph->nodes[graph->topics[topic].node].sub_topology];
}

/* Adds a topic and all that lies above it. */
static void look_at(struct look *look, uint32_t topic)
{
    const struct graph_topic *row = &look->worker->graph->topics[topic];
    struct found *found = &look->topics[topic];
    if (found->asked) {
        return;
    }
    int32_t partitions = partitions_of(look, topic);
    found->asked = true;
    found->first = look->count;
    look->offsets =
        memory_resize(look->offsets, (look->count + (size_t)partitions) * sizeof *look->offsets);
    for (int32_t p = 0; p < partitions; p++) {
        look->offsets[look->count++] = (struct broker_offset){row->name, p, BROKER_NO_OFFSET, ""};
    }
    if (row->timed) {
        const struct graph_sub_topology *writer = writer_of(look, topic);
        for (uint32_t i = 0; i < writer->input_count; i++) {
            look_at(look, writer->inputs[i]);
        }
    }
}

static void look_begin(struct look *look, struct worker *worker)
{
    *look = (struct look){.worker = worker};
    look->topics = memory_allocate(worker->graph->topic_count * sizeof *look->topics);
}

static void look_end(struct look *look)
{
    free(look->offsets);
    free(look->seen);
    free(look->topics);
}

/* With until_end a source ends where it did at the start. */
static int64_t end_of(const struct look *look, uint32_t topic, int32_t partition,
                      const struct seen *seen)
{
    const int64_t *targets = look->worker->options.topics[topic].ends;
    return targets != NULL ? smaller(seen->end, targets[partition]) : seen->end;
}

/* Whether a partition is committed to its end, and neither has moved for a while. */
static bool is_silent(struct look *look, uint32_t topic, int32_t partition, const struct seen *seen)
{
    struct worker *worker = look->worker;
    struct silence **row = &worker->look.silences[topic];
    if (*row == NULL) {
        *row = memory_allocate((size_t)partitions_of(look, topic) * sizeof **row);
    }
    struct silence *silence = &(*row)[partition];
    if (silence->since_us == 0 || silence->committed != seen->committed ||
        silence->end != seen->end) {
        *silence = (struct silence){seen->committed, seen->end, worker->now.us};
    }
    const struct graph_node *node = &worker->graph->nodes[worker->graph->topics[topic].node];
    int64_t idle_us =
        node->kind != GRAPH_SOURCE ? 0 : worker->config->sources[node->config_index].idle_ms * 1000;
    int64_t wait_us = worker->options.until_end ? 0 : larger(idle_us, REST_US);
    int64_t end = end_of(look, topic, partition, seen);
    return seen->committed >= end && seen->committed >= 0 &&
           (wait_us == 0 || look->asked_us - silence->since_us >= wait_us);
}

/* L1. */
static enum status ask(struct look *look, struct error *error)
{
    ensure(look->count > 0 && look->seen == NULL);
    struct worker *worker = look->worker;
    const char *application = worker->config->application;
    look->asked_us = worker->now.us;
    enum status status = broker_committed_unstable(worker->options.broker, application,
                                                   look->offsets, look->count, LOOK_WAIT_MS, error);
    if (status != STATUS_OK) {
        return status;
    }
    struct broker_partition *partitions = memory_allocate(look->count * sizeof *partitions);
    int64_t *ends = memory_allocate(look->count * sizeof *ends);
    for (size_t i = 0; i < look->count; i++) {
        partitions[i] =
            (struct broker_partition){look->offsets[i].topic, look->offsets[i].partition};
    }
    status = broker_log_ends(worker->options.broker, partitions, look->count, ends, error);
    now_tick(&worker->now);
    look->seen = memory_allocate(look->count * sizeof *look->seen);
    for (uint32_t t = 0; t < worker->graph->topic_count && status == STATUS_OK; t++) {
        for (int32_t p = 0; look->topics[t].asked && p < partitions_of(look, t); p++) {
            size_t i = look->topics[t].first + (size_t)p;
            struct owner owner;
            owner_read(&owner, look->offsets[i].metadata, application);
            look->seen[i] = (struct seen){look->offsets[i].offset, ends[i], owner.published,
                                          owner.record_time, false};
            look->seen[i].silent = is_silent(look, t, p, &look->seen[i]);
        }
    }
    free(partitions);
    free(ends);
    return status;
}

static int64_t unread(const struct seen *seen)
{
    return seen->end - larger(seen->committed, 0);
}

static void find_time(struct look *look, uint32_t topic);

/* Whether a task has nothing to say: its inputs are silent and so is all above them, and it has
   published all that it knows, so no timer is due. */
static bool task_rests(const struct look *look, const struct graph_sub_topology *part,
                       int32_t partition, int64_t published)
{
    bool rests = true;
    ensure(look->seen != NULL);
    for (uint32_t i = 0; i < part->input_count && rests; i++) {
        uint32_t topic = part->inputs[i];
        const struct found *found = &look->topics[topic];
        if (partition < partitions_of(look, topic)) {
            const struct seen *seen = &look->seen[found->first + (size_t)partition];
            bool timed = look->worker->graph->topics[topic].timed;
            rests = seen->silent && (!timed || found->rests) &&
                    published >= (timed ? found->time : seen->record_time);
        }
    }
    return rests;
}

/* What the task has published: the same for each of its inputs. */
static int64_t published_by(const struct look *look, const struct graph_sub_topology *part,
                            int32_t partition)
{
    int64_t published = OWNER_NO_TIME;
    ensure(look->seen != NULL);
    for (uint32_t i = 0; i < part->input_count; i++) {
        if (partition < partitions_of(look, part->inputs[i])) {
            size_t at = look->topics[part->inputs[i]].first + (size_t)partition;
            published = larger(published, look->seen[at].published);
        }
    }
    return published;
}

/* How far all tasks are that write to a repartition. */
static void find_time(struct look *look, uint32_t topic)
{
    const struct graph_sub_topology *writer = writer_of(look, topic);
    struct found *found = &look->topics[topic];
    int32_t tasks = 0;
    ensure(found->asked);
    if (found->known) {
        return;
    }
    for (uint32_t i = 0; i < writer->input_count; i++) {
        tasks = (int32_t)larger(tasks, partitions_of(look, writer->inputs[i]));
        if (look->worker->graph->topics[writer->inputs[i]].timed) {
            find_time(look, writer->inputs[i]);
        }
    }
    int64_t least = INT64_MAX;
    int64_t most = OWNER_NO_TIME;
    for (int32_t p = 0; p < tasks; p++) {
        int64_t published = published_by(look, writer, p);
        most = larger(most, published);
        if (published < least && !task_rests(look, writer, p, published)) {
            least = published;
            found->last = p;
        }
    }
    found->known = true;
    found->most = most;
    found->rests = least == INT64_MAX;
    found->time = found->rests ? most : least;
}

/* ---- A table that is read first (first.c) ---- */

/* Notes where a topic ends, as soon as all above it is committed up to the ends that were noted
   there (L1). Returns whether the topic itself is committed that far. */
static bool note_filled(const struct look *look, uint32_t topic)
{
    struct filled *filled = &look->worker->look.filled[topic];
    const struct seen *seen = &look->seen[look->topics[topic].first];
    bool passed = true;
    if (filled->ends == NULL && look->worker->graph->topics[topic].timed) {
        const struct graph_sub_topology *writer = writer_of(look, topic);
        for (uint32_t i = 0; i < writer->input_count; i++) {
            passed = note_filled(look, writer->inputs[i]) && passed;
        }
    }
    if (filled->ends == NULL && passed) {
        filled->count = partitions_of(look, topic);
        filled->ends = memory_allocate((size_t)filled->count * sizeof *filled->ends);
        for (int32_t p = 0; p < filled->count; p++) {
            filled->ends[p] = seen[p].end;
        }
    }
    for (int32_t p = 0; passed && p < filled->count; p++) {
        passed = seen[p].committed >= smaller(filled->ends[p], end_of(look, topic, p, &seen[p]));
    }
    return passed;
}

static void find_first_end(const struct look *look, struct input *input)
{
    const struct filled *filled = &look->worker->look.filled[input->index];
    (void)note_filled(look, input->index);
    if (filled->ends != NULL) {
        input->first_end = filled->ends[input->partition];
    }
}

/* ---- Who holds the others up ---- */

/* Where the task that is waited for has most to read. If it has read all, it waits itself. */
static size_t find_laggard(const struct look *look, uint32_t topic, uint32_t *behind)
{
    const struct graph_sub_topology *writer = writer_of(look, topic);
    int32_t partition = look->topics[topic].last;
    size_t most = SIZE_MAX;
    for (uint32_t i = 0; i < writer->input_count; i++) {
        size_t at = look->topics[writer->inputs[i]].first + (size_t)partition;
        if (partition < partitions_of(look, writer->inputs[i]) &&
            (most == SIZE_MAX || unread(&look->seen[at]) > unread(&look->seen[most]))) {
            most = at;
            *behind = writer->inputs[i];
        }
    }
    ensure(most != SIZE_MAX);
    return most;
}

/* One line a minute while time stands and others are ahead. */
static void tell_standstill(const struct look *look, const struct grant *grant, uint32_t topic)
{
    struct worker *worker = look->worker;
    struct standstill *stands = &worker->look.standstills[topic];
    const struct found *found = &look->topics[topic];
    if (found->most - found->time <= STANDS_MS || stands->time != found->time) {
        *stands = (struct standstill){found->time, worker->now.us};
    }
    if (worker->now.us - stands->since_us < STANDS_MS * INT64_C(1000)) {
        return;
    }
    stands->since_us = worker->now.us;
    size_t at = find_laggard(look, topic, &topic);
    while (unread(&look->seen[at]) == 0 && look->topics[topic].known &&
           !look->topics[topic].rests) {
        at = find_laggard(look, topic, &topic);
    }
    char time[24] = "-"; /* some task has none yet */
    if (found->time != OWNER_NO_TIME) {
        (void)snprintf(time, sizeof time, "%" PRId64, found->time);
    }
    log_warn("task",
             "time stands at=%s task=%s waits for topic=%s partition=%" PRId32 " unread=%" PRId64,
             time, grant->task->name, look->offsets[at].topic, look->offsets[at].partition,
             unread(&look->seen[at]));
}

/* ---- When a worker looks ---- */

/* Partitions may be added to a source while it is read. */
static void count_partitions(const struct look *look)
{
    struct worker *worker = look->worker;
    if (worker->options.until_end || worker->now.us - worker->look.counted_us < COUNT_US) {
        return;
    }
    for (uint32_t t = 0; t < worker->graph->topic_count; t++) {
        struct broker_topic found;
        struct error ignored; /* asked again */
        int32_t known = partitions_of(look, t);
        if (look->topics[t].asked && worker->graph->topics[t].role == TOPIC_SOURCE &&
            broker_topic_get(worker->options.broker, worker->graph->topics[t].name, &found,
                             &ignored) == STATUS_OK &&
            found.partition_count > known) {
            size_t added = (size_t)(found.partition_count - known);
            struct silence **row = &worker->look.silences[t];
            *row = memory_resize(*row, (size_t)found.partition_count * sizeof **row);
            memset(*row + known, 0, added * sizeof **row);
            worker->look.partitions[t] = found.partition_count;
        }
    }
    worker->look.counted_us = worker->now.us;
}

/* Whether the time of what it reads matters to a task at present. */
static bool needs_time(const struct worker *worker, struct grant *grant)
{
    return worker->options.until_end || grant->task->sub->publishes || first_waits(grant) ||
           task_next_stream(grant->task) != INT64_MAX || task_has_schedule(grant->task);
}

static void note_horizon(struct input *input, int64_t end, int64_t time, bool rests)
{
    const struct horizon *last =
        input->horizon_count == 0 ? NULL : &input->horizons[input->horizon_count - 1];
    int64_t known = last == NULL ? input->time : last->time;
    bool known_rests = last == NULL ? input->rests : last->rests;
    if (time <= known && rests == known_rests) {
        return;
    }
    if (input->horizon_count == INPUT_HORIZONS) {
        input->horizon_count -= 1;
    }
    input->horizons[input->horizon_count++] = (struct horizon){end, time, rests};
}

/* Whether a partition of a source has been at its end for long. That no record came proves nothing:
   the process may have slept, or its network. So the log is asked. */
static bool seems_silent(const struct worker *worker, const struct grant *grant,
                         const struct input *input)
{
    return grant->state == GRANT_RUNNING && grant->input_count > 1 && !input->timed &&
           input->end >= 0 && input->end != input->rest_end &&
           worker->now.us - input->end_us >= larger(input->idle_us, REST_US);
}

/* Finds which partitions are at rest. Only a task with several inputs waits for one of them. */
static enum status find_rest(struct worker *worker, struct error *error)
{
    struct broker_partition *partitions = NULL;
    struct input **inputs = NULL;
    size_t count = 0;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; i < grant->input_count; i++) {
            struct input *input = &grant->inputs[i];
            if (seems_silent(worker, grant, input) && needs_time(worker, grant)) {
                partitions = memory_resize(partitions, (count + 1) * sizeof *partitions);
                inputs = memory_resize(inputs, (count + 1) * sizeof(struct input *));
                partitions[count] = (struct broker_partition){input->topic, input->partition};
                inputs[count++] = input;
            }
        }
    }
    int64_t *ends = memory_allocate((count + 1) * sizeof *ends);
    enum status status =
        count == 0 ? STATUS_OK
                   : broker_log_ends(worker->options.broker, partitions, count, ends, error);
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        inputs[i]->rest_end = ends[i] == inputs[i]->end ? ends[i] : -1;
    }
    free(partitions);
    free(inputs);
    free(ends);
    return status;
}

/* Takes what the look has found for the inputs of this worker. */
static void take_found(struct look *look)
{
    struct worker *worker = look->worker;
    ensure(look->seen != NULL);
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; grant->state == GRANT_RUNNING && i < grant->input_count; i++) {
            struct input *input = &grant->inputs[i];
            struct found *found = &look->topics[input->index];
            if (input->timed && found->asked) {
                find_time(look, input->index);
                size_t at = found->first + (size_t)input->partition;
                note_horizon(input, look->seen[at].end, found->time, found->rests);
                tell_standstill(look, grant, input->index);
                if (input->first_end == FIRST_END_UNKNOWN) {
                    find_first_end(look, input);
                }
            }
        }
    }
    count_partitions(look);
}

void look_step(struct worker *worker)
{
    struct look look;
    struct error error;
    int64_t own = 0;
    int64_t partitions = 0;
    int64_t began_us = worker->now.us;
    if (began_us < worker->look.next_us) {
        return;
    }
    enum status status = worker->options.until_end ? STATUS_OK : find_rest(worker, &error);
    look_begin(&look, worker);
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; grant->state == GRANT_RUNNING && i < grant->input_count; i++) {
            if (grant->inputs[i].timed && needs_time(worker, grant)) {
                look_at(&look, grant->inputs[i].index);
                partitions = larger(partitions, partitions_of(&look, grant->inputs[i].index));
                own += 1;
            }
        }
    }
    int64_t wait_ms = worker->options.until_end ? LOOK_TO_END_MS : LOOK_MS;
    if (own > 0) {
        wait_ms = larger(wait_ms, (int64_t)look.count * partitions / own / 10);
        enum status asked = ask(&look, &error);
        if (asked == STATUS_OK) {
            take_found(&look);
        }
        status = status == STATUS_OK ? asked : status;
    }
    look_end(&look);
    now_tick(&worker->now);
    if (status != STATUS_OK) { /* time stands */
        wait_ms = larger(wait_ms * LOOK_AGAIN, (worker->now.us - began_us) / 1000 * LOOK_PART);
    }
    worker->look.next_us = worker->now.us + wait_ms * 1000;
}

enum status look_done(struct worker *worker, bool *done, struct error *error)
{
    const struct graph *graph = worker->graph;
    struct look look;
    look_begin(&look, worker);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph->topics[t].timed) {
            look_at(&look, t);
        }
    }
    enum status status = look.count == 0 ? STATUS_OK : ask(&look, error);
    for (uint32_t t = 0; t < graph->topic_count && status == STATUS_OK; t++) {
        if (!graph->topics[t].timed) {
            continue;
        }
        find_time(&look, t);
        ensure(look.seen != NULL);
        for (int32_t p = 0; p < partitions_of(&look, t); p++) {
            size_t at = look.topics[t].first + (size_t)p;
            *done = *done && look.topics[t].rests && look.seen[at].published >= look.topics[t].time;
        }
    }
    look_end(&look);
    return status;
}

void look_init(struct worker *worker)
{
    size_t count = worker->graph->topic_count;
    worker->look.partitions = memory_allocate(count * sizeof *worker->look.partitions);
    worker->look.silences = memory_allocate(count * sizeof *worker->look.silences);
    worker->look.standstills = memory_allocate(count * sizeof *worker->look.standstills);
    worker->look.filled = memory_allocate(count * sizeof *worker->look.filled);
    for (size_t t = 0; t < count; t++) {
        worker->look.partitions[t] = worker->options.topics[t].partition_count;
    }
}

void look_finish(struct worker *worker)
{
    free(worker->look.partitions);
    for (uint32_t t = 0; t < worker->graph->topic_count; t++) {
        free(worker->look.silences[t]);
        free(worker->look.filled[t].ends);
    }
    free(worker->look.filled);
    free(worker->look.silences);
    free(worker->look.standstills);
}
