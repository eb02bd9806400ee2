/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/watch.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "base/log.h"
#include "metrics/node_report.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { ASK_MOST = 500 /* partitions in one question */, ASK_MS = 1000 };

void watch_init(struct watch *watch, const struct program *program, struct metrics *metrics)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    *watch = (struct watch){.program = program,
                            .metrics = metrics,
                            .sampled_us = now_us,
                            .point_us = now_us,
                            .record_us = now_us,
                            .drained_at = -1,
                            .spent_count = program->graph->node_count +
                                           (size_t)metrics_worker_count(metrics) * ACTIVITIES};
    watch->spent_us = memory_allocate(watch->spent_count * sizeof *watch->spent_us);
    watch->partition_counts = memory_allocate(program->graph->topic_count * sizeof(int32_t));
    for (size_t i = 0; i < WATCH_MOMENTS; i++) {
        watch->moments[i].spent_us = memory_allocate(watch->spent_count * sizeof(int64_t));
    }
    job_lag_init(&watch->job_lag, program->graph);
    ensure(pthread_mutex_init(&watch->lock, NULL) == 0);
}

void watch_finish(struct watch *watch)
{
    for (size_t i = 0; i < WATCH_MOMENTS; i++) {
        free(watch->moments[i].spent_us);
    }
    free(watch->spent_us);
    free(watch->partition_counts);
    job_lag_finish(&watch->job_lag);
    ensure(pthread_mutex_destroy(&watch->lock) == 0);
}

/* ---- What the workers do ---- */

void watch_sample(struct watch *watch)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    int64_t passed_us = now_us - watch->sampled_us;
    const struct graph *graph = watch->program->graph;
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->sampled_us = now_us;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        watch->spent_us[graph->outlets[i].node] = 0; /* a sink writer measures its own time */
    }
    for (uint32_t w = 0; w < metrics_thread_count(watch->metrics); w++) {
        const struct thread_status thread = recorder_status(metrics_recorder(watch->metrics, w));
        if (thread.sink != GRAPH_NONE) {
            watch->spent_us[thread.sink] += thread.write_us;
            continue;
        }
        int busy = thread.busy;
        enum activity activity = busy == BUSY_IDLE      ? ACTIVITY_IDLE
                                 : busy == BUSY_COMMIT  ? ACTIVITY_COMMIT
                                 : busy == BUSY_RESTORE ? ACTIVITY_RESTORE
                                                        : ACTIVITY_OPERATORS;
        watch->spent_us[watch_spent(watch, w, activity)] += passed_us;
        if (activity == ACTIVITY_OPERATORS) {
            ensure((uint32_t)busy < graph->node_count);
            watch->spent_us[graph->nodes[busy].owner] += passed_us;
        }
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* ---- Tasks ---- */

/* Measures all stores when it is `due`, and otherwise those that are new. */
static void measure_stores(struct watch *watch, bool due)
{
    const struct config *config = watch->program->config;
    for (struct task_metrics *task = NULL; (task = metrics_next_task(watch->metrics, task));) {
        const struct graph_sub_topology *sub =
            &watch->program->graph->sub_topologies[task->sub_topology];
        if (!sub->stateful || (!due && gauge_get(&task->store_size) > 0)) {
            continue;
        }
        char *path =
            memory_format("%s/%s/%s/%s-%" PRId32 "/data.mdb", config->state.directory,
                          config->application, config->instance, sub->name, task->partition);
        struct stat found;
        gauge_set(&task->store_size, stat(path, &found) == 0 ? (int64_t)found.st_size : 0);
        free(path);
    }
}

/* ---- Where the logs end ---- */

/* The ends of these partitions are asked for. */
struct asked {
    struct broker_partition *partitions;
    struct partition_metrics **rows;
    size_t count;
    bool fresh; /* one of them was never asked for */
};

/* A partition has no lag until its committed offset is known. */
static void list_inputs(const struct watch *watch, struct asked *asked)
{
    for (struct partition_metrics *row = NULL;
         (row = metrics_next_partition(watch->metrics, row));) {
        if (gauge_get(&row->committed) >= 0) {
            size_t size = asked->count + 1;
            asked->rows =
                memory_resize((void *)asked->rows, size * sizeof(struct partition_metrics *));
            asked->partitions = memory_resize(asked->partitions, size * sizeof *asked->partitions);
            asked->rows[asked->count] = row;
            asked->partitions[asked->count++] =
                (struct broker_partition){row->topic, row->partition};
            asked->fresh = asked->fresh || gauge_get(&row->end) < 0;
        }
    }
}

/* Records are blocked if the log goes on beyond a stable end that has not moved since the last
   question. So the short transactions of a healthy producer give no lag. */
static void take_ends(struct partition_metrics *const *rows, const int64_t *ends,
                      const int64_t *log_ends, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct partition_metrics *row = rows[i];
        bool stands = ends[i] == gauge_get(&row->end) && gauge_get(&row->log_end) > ends[i];
        gauge_set(&row->blocked, stands ? larger(log_ends[i] - ends[i], 0) : 0);
        gauge_set(&row->log_end, log_ends[i]);
        gauge_set(&row->end, ends[i]);
        gauge_set(&row->unanswered, 0);
        if (partition_lag(row) == 0 && log_ends[i] <= ends[i]) {
            gauge_set(&row->caught_up_ms, clock_wall_ms(clock_system()));
        }
    }
}

/* Asks for the stable ends first, since that question gives up soon. */
static enum status ask_some(struct broker *broker, const struct asked *asked, size_t at,
                            size_t count, struct error *error)
{
    int64_t ends[ASK_MOST];
    int64_t log_ends[ASK_MOST];
    TRY(broker_stable_ends(broker, &asked->partitions[at], count, ends, error));
    bool differ = broker->ops->stable_ends != NULL;
    TRY(differ ? broker_log_ends(broker, &asked->partitions[at], count, log_ends, error)
               : STATUS_OK);
    take_ends(&asked->rows[at], ends, differ ? log_ends : ends, count);
    return STATUS_OK;
}

/* Who commits has a broker, even if it does not answer this. */
static void note_answer(struct watch *watch, bool answered)
{
    struct metrics_totals totals = metrics_totals(watch->metrics);
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    if (answered || (watch->away_since_us != 0 && totals.commits > watch->away_commits)) {
        watch->away_since_us = 0;
    } else if (watch->away_since_us == 0) {
        watch->away_since_us = clock_monotonic_us(clock_system());
        watch->away_commits = totals.commits;
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* When it is `due`, or sooner for a new task. It takes a second at most; the next time it goes on
   where it stopped. */
static void ask_ends(struct watch *watch, struct broker *broker, bool due)
{
    struct asked asked = {0};
    list_inputs(watch, &asked);
    size_t count = asked.count;
    due = due || (asked.fresh && watch->away_since_us == 0);
    int64_t until_ms = clock_system_ms() + (due ? ASK_MS : 0);
    size_t at = watch->ask_next < count ? watch->ask_next : 0;
    for (size_t done = 0, some; done < count && clock_system_ms() < until_ms; done += some) {
        some = count - at < count - done ? count - at : count - done;
        some = some < ASK_MOST ? some : ASK_MOST;
        enum status status = ask_some(broker, &asked, at, some, &watch->failure);
        for (size_t i = at; status != STATUS_OK && i < at + some; i++) {
            atomic_fetch_add(&asked.rows[i]->unanswered, 1);
        }
        note_answer(watch, status != STATUS_RETRY);
        at = (at + some) % count;
    }
    watch->ask_next = at;
    if (count == 0 && due) { /* only whether it is there */
        const struct broker_partition any = {watch->program->graph->topics[0].name, 0};
        int64_t end = 0;
        note_answer(watch,
                    broker_stable_ends(broker, &any, 1, &end, &watch->failure) != STATUS_RETRY);
    }
    free((void *)asked.rows);
    free(asked.partitions);
}

/* Members have no partitions while their group rebalances. */
static bool has_assignment(const struct broker_member *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (members[i].partition_count > 0) {
            return true;
        }
    }
    return false;
}

/* A topic that no instance reads has no lag anywhere, so only the group can tell of it. The group
   is not asked if this instance reads every input itself. */
static void ask_group(struct watch *watch, struct broker *broker)
{
    const struct graph *graph = watch->program->graph;
    const struct broker_member *members = NULL;
    const char *unassigned = NULL;
    size_t count = 0;
    struct arena arena;
    struct error error;
    arena_init(&arena, 0);
    bool answered = true;
    for (uint32_t t = 0; t < graph->topic_count && unassigned == NULL && answered; t++) {
        const char *topic = graph->topics[t].name;
        bool read = !graph_is_input(&graph->topics[t]);
        for (const struct partition_metrics *row = NULL;
             !read && (row = metrics_next_partition(watch->metrics, row));) {
            read = row->task != NULL && strcmp(row->topic, topic) == 0;
        }
        if (!read && count == 0) {
            answered = broker_group(broker, graph->config->application, &arena, &members, &count,
                                    &error) == STATUS_OK &&
                       has_assignment(members, count);
        }
        unassigned =
            !read && answered && broker_members_lack(members, count, topic, -1) ? topic : NULL;
    }
    arena_finish(&arena);
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->unassigned = unassigned;
    watch->group_known = answered;
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* ---- Whether the repartitions are read ---- */

static int64_t records_moved(const struct metrics_totals *totals)
{
    return totals->records_in + totals->records_out;
}

static bool is_repartition(const struct graph_topic *topic)
{
    return topic->role == TOPIC_REPARTITION && graph_is_input(topic);
}

/* The ends include open transactions, and are asked for last. So they show each record that was
   written before the answer, and was not committed as read before the question. */
static bool is_read_to_end(struct watch *watch, struct broker *broker, uint32_t index)
{
    const char *group = watch->program->config->application;
    const char *topic = watch->program->graph->topics[index].name;
    struct broker_topic found = {.partition_count = watch->partition_counts[index]};
    struct error error;
    if (found.partition_count == 0 &&
        broker_topic_get(broker, topic, &found, &error) != STATUS_OK) {
        return false;
    }
    watch->partition_counts[index] = found.partition_count;
    size_t count = (size_t)found.partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE struct broker_offset *offsets = memory_allocate(count * sizeof *offsets);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    for (int32_t p = 0; p < found.partition_count; p++) {
        partitions[p] = (struct broker_partition){topic, p};
        offsets[p] = (struct broker_offset){topic, p, BROKER_NO_OFFSET, ""};
    }
    bool read =
        broker_committed_unstable(broker, group, offsets, count, ASK_MS, &error) == STATUS_OK &&
        broker_log_ends(broker, partitions, count, ends, &error) == STATUS_OK;
    for (size_t i = 0; read && i < count; i++) {
        read = larger(offsets[i].offset, 0) >= ends[i];
    }
    return read;
}

static bool is_all_here(const struct watch *watch, uint32_t index)
{
    int32_t count = 0;
    for (const struct partition_metrics *row = NULL;
         (row = metrics_next_partition(watch->metrics, row));) {
        count += row->task != NULL && row->node == watch->program->graph->topics[index].node;
    }
    return count == watch->partition_counts[index];
}

/* The lag here leaves out the tasks of other instances, and what was written since ask_ends. So the
   broker is asked about all repartitions while this process is idle: at each step until they are
   read. After that, only those that other instances share are asked about, when it is `due`. */
static void ask_repartitions(struct watch *watch, struct broker *broker, bool due)
{
    const struct graph *graph = watch->program->graph;
    struct metrics_totals totals = metrics_totals(watch->metrics);
    int64_t moved = records_moved(&totals);
    bool idle = moved == watch->moved_then;
    watch->moved_then = moved;
    if (!idle || (!due && moved == watch->drained_at)) {
        return;
    }
    bool read = true;
    for (uint32_t t = 0; t < graph->topic_count && read; t++) {
        read = !is_repartition(&graph->topics[t]) ||
               (moved == watch->drained_at && is_all_here(watch, t)) ||
               is_read_to_end(watch, broker, t);
    }
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->drained_at = read ? moved : -1;
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

static bool runs_a_node(const struct watch *watch)
{
    for (uint32_t w = 0; w < metrics_worker_count(watch->metrics); w++) {
        if (recorder_status(metrics_recorder(watch->metrics, w)).busy < BUSY_IDLE) {
            return true;
        }
    }
    return false;
}

bool watch_is_drained(const struct watch *watch, const struct metrics_totals *now)
{
    const struct graph *graph = watch->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (is_repartition(&graph->topics[t])) {
            return watch->drained_at == records_moved(now) && !runs_a_node(watch);
        }
    }
    return true;
}

/* ---- The lag of the whole job ---- */

/* Each instance would ask about all partitions, so only one whose status is being read does. */
enum { JOB_WANTED_MS = 2 * 60 * 1000 };

void watch_want_job_lag(struct watch *watch)
{
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->job_wanted_ms = clock_system_ms();
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

static void ask_job_lag(struct watch *watch, struct broker *broker)
{
    int64_t now_ms = clock_system_ms();
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    bool wanted = watch->job_wanted_ms != 0 && now_ms - watch->job_wanted_ms < JOB_WANTED_MS;
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
    struct job_lag_total total = {.known = false};
    if (wanted && watch->away_since_us == 0) {
        if (now_ms - watch->job_measured_ms < WATCH_INTERVAL_MS) {
            return;
        }
        total = job_lag_measure(&watch->job_lag, broker, now_ms);
        watch->job_measured_ms = now_ms;
    }
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->job = total;
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* ---- History ---- */

double watch_quantile(const struct histogram_sum *now, const struct histogram_sum *then,
                      double part)
{
    int64_t count = 0;
    for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
        count += now->buckets[b] - then->buckets[b];
    }
    double rank = part * (double)count;
    double below = 0;
    for (size_t b = 0; b < HISTOGRAM_BUCKETS && count > 0; b++) {
        double here = (double)(now->buckets[b] - then->buckets[b]);
        double from = b == 0 ? 0 : (double)histogram_bounds_ms[b - 1];
        if (here > 0 && below + here >= rank) {
            return b == HISTOGRAM_BUCKETS - 1
                       ? from
                       : from + ((double)histogram_bounds_ms[b] - from) * (rank - below) / here;
        }
        below += here;
    }
    return NAN;
}

/* With the lock held. */
static void add_point(struct watch *watch, const struct metrics_totals *now, int64_t now_us)
{
    const struct metrics_totals *then = &watch->then;
    double seconds = (double)(now_us - watch->point_us) / 1e6;
    struct node_report report;
    node_report_take(&report, watch->metrics, watch->program->graph, COUNTED_NOW);
    struct watch_point point = {
        .read = (double)(report.read - watch->read_then) / seconds,
        .written = (double)(report.written - watch->written_then) / seconds,
        .records_in = (double)(now->records_in - then->records_in) / seconds,
        .records_out = (double)(now->records_out - then->records_out) / seconds,
        .commits = now->commits - then->commits,
        .aborts = now->counters[COUNTER_ABORTS] - then->counters[COUNTER_ABORTS],
        .p50_ms = watch_quantile(&now->latency, &then->latency, 0.5),
        .p99_ms = watch_quantile(&now->latency, &then->latency, 0.99),
        .commit_p99_ms = watch_quantile(&now->commit_time, &then->commit_time, 0.99),
    };
    for (const struct partition_metrics *row = NULL;
         (row = metrics_next_partition(watch->metrics, row));) {
        point.lag += partition_lag(row);
        point.lag_unknown |= !partition_knows_lag(row);
    }
    watch->points[watch->point_count++ % WATCH_POINTS] = point;
    watch->then = *now;
    watch->read_then = report.read;
    watch->written_then = report.written;
    node_report_finish(&report);
    watch->point_us = now_us;
}

/* With the lock held. */
static void add_moment(struct watch *watch, int64_t now_us)
{
    struct watch_moment *moment = &watch->moments[watch->moment_count++ % WATCH_MOMENTS];
    moment->us = now_us;
    moment->restored = metrics_restored(watch->metrics);
    memcpy(moment->spent_us, watch->spent_us, watch->spent_count * sizeof *watch->spent_us);
}

void watch_step(struct watch *watch, struct broker *broker)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    bool due = now_us - watch->point_us >= WATCH_INTERVAL_MS * INT64_C(1000);
    measure_stores(watch, due);
    if (broker != NULL) {
        ask_ends(watch, broker, due);
        ask_job_lag(watch, broker);
    }
    if (broker != NULL && watch->away_since_us == 0 &&
        metrics_process(watch->metrics).phase == PROCESS_RUNNING) {
        if (due || !watch->group_known) {
            ask_group(watch, broker);
        }
        ask_repartitions(watch, broker, due);
    }
    log_clean(watch->failure.text);
    const struct stall_evidence evidence = {broker, watch->away_since_us != 0, watch->failure.text,
                                            watch->unassigned};
    const struct stall stall = stalls_look(&watch->stalls, watch->metrics, watch->program->graph,
                                           &evidence, clock_monotonic_us(clock_system()));
    struct metrics_totals totals = metrics_totals(watch->metrics);
    now_us = clock_monotonic_us(clock_system());
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->stall = stall;
    if (totals.records_in > watch->records) {
        watch->first_record_us = watch->records == 0 ? now_us : watch->first_record_us;
        watch->records = totals.records_in;
        watch->record_us = now_us;
    }
    add_moment(watch, now_us);
    if (due) {
        add_point(watch, &totals, now_us);
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}
