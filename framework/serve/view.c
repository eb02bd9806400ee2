/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/view.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "metrics/no_output.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ALIVE_MS = 60000,
    REQUESTS_MS = 40000,
    PACE_POINTS = 6,
    SHARE_SECONDS = 5,
    WRITER_CALLS = 4
};

/* ---- Tasks and nodes ---- */

static void take_tasks(struct view *view)
{
    for (const struct task_metrics *row = NULL; (row = metrics_next_task(view->metrics, row));) {
        enum task_phase state = (enum task_phase)gauge_get(&row->phase);
        bool stateful = view->program->graph->sub_topologies[row->sub_topology].stateful;
        if (state == PHASE_UNASSIGNED) {
            continue; /* it has left since the row was found */
        }
        view->tasks = memory_resize(view->tasks, (view->task_count + 1) * sizeof *view->tasks);
        view->tasks[view->task_count++] = (struct view_task){
            .row = row,
            .sub_topology = row->sub_topology,
            .worker = row->worker,
            .partition = row->partition,
            .state = state,
            .records = gauge_get(&row->records),
            .time_lag_ms = gauge_get(&row->time_lag_ms),
            .size = stateful ? gauge_get(&row->store_size) : -1,
            .restored = state == PHASE_RESTORING ? gauge_get(&row->restored) : 0,
            .restore_total = state == PHASE_RESTORING ? gauge_get(&row->restore_total) : 0,
        };
    }
}

static struct view_task *find_task(const struct view *view, const struct task_metrics *row)
{
    for (struct view_task *task = view->tasks; task < view->tasks + view->task_count; task++) {
        if (task->sub_topology == row->sub_topology && task->partition == row->partition) {
            return task;
        }
    }
    return NULL;
}

/* A task whose store a follower is still building is shown as restoring, and not as a copy. */
static void take_copies(struct view *view, int64_t now_us)
{
    for (const struct task_metrics *row = NULL; (row = metrics_next_copy(view->metrics, row));) {
        bool reads = gauge_get(&row->phase) == PHASE_RESTORING;
        int64_t current_us = gauge_get(&row->current_us);
        bool aged = current_us != COPY_NEVER_CURRENT;
        int64_t age_ms =
            larger(now_us - (aged ? current_us : gauge_get(&row->followed_us)), 0) / 1000;
        const struct view_copy copy = {row->sub_topology, row->partition, aged ? age_ms : -1,
                                       reads ? gauge_get(&row->restored) : 0,
                                       reads ? gauge_get(&row->restore_total) : 0};
        struct view_task *task = find_task(view, row);
        if (task == NULL) {
            view->copies = memory_resize(view->copies, (view->copy_count + 1) * sizeof copy);
            view->copies[view->copy_count++] = copy;
            view->copy_age_ms = larger(view->copy_age_ms, age_ms);
        } else if (task->state == PHASE_WAITING && reads && !aged) {
            task->state = PHASE_RESTORING;
            task->restored = copy.restored;
            task->restore_total = copy.restore_total;
        }
    }
}

/* The oldest unread record came after the last one that is done, and after the partition was last
   seen without lag. */
static void take_lag(struct view *view, const struct partition_metrics *row)
{
    int64_t lag = partition_lag(row);
    bool unknown = !partition_knows_lag(row);
    int64_t since_ms = larger(gauge_get(&row->time_ms), gauge_get(&row->caught_up_ms));
    since_ms = since_ms < 0 || lag == 0 ? larger(since_ms, row->created_ms) : since_ms;
    int64_t lag_ms = lag == 0 && !unknown ? 0 : view->wall_ms - since_ms;
    struct view_node *node = &view->nodes[view->program->graph->nodes[row->node].owner];
    int64_t packs =
        view->program->graph->nodes[row->node].kind == GRAPH_REPARTITION && row->task != NULL ? lag
                                                                                              : 0;
    node->lag += lag;
    node->lag_packs += packs;
    node->lag_ms = larger(node->lag_ms, lag_ms);
    node->lag_unknown |= unknown;
    view->lag += lag;
    view->lag_packs += packs;
    view->lag_unknown |= unknown;
    view->ends_outdated |= unknown && gauge_get(&row->unanswered) > 0;
    view->lag_ms = larger(view->lag_ms, lag_ms);
    view->blocked = gauge_get(&row->blocked) > 0 ? row : view->blocked;
    view->partition_count += 1;
    view->place_count += row->task == NULL;
    view->registry_waiting += partition_get_wait(row, view->awaited);
    for (struct view_task *task = view->tasks; task < view->tasks + view->task_count; task++) {
        if (task->row == row->task) {
            task->lag += lag;
            task->lag_unknown |= unknown;
            task->lag_packs += packs;
            task->lag_ms = larger(task->lag_ms, lag_ms);
        }
    }
}

static void take_thread(struct view *view, const struct thread_status *thread)
{
    view->member =
        view->member && thread->state != THREAD_WAITING && thread->state != THREAD_WARMING;
    view->warming = view->warming || thread->state == THREAD_WARMING;
    if (thread->sink == GRAPH_NONE) {
        return;
    }
    struct view_node *node = &view->nodes[thread->sink];
    int64_t ms =
        thread->state == THREAD_STALLED ? larger(view->wall_ms - thread->stalled_ms, 1) : 0;
    node->threads += 1;
    node->stopped_ms = larger(node->stopped_ms, ms);
    if (ms > view->stopped_ms) {
        view->stopped_ms = ms;
        memcpy(view->stopped_text, thread->stalled_text, sizeof view->stopped_text);
    }
}

static void take_nodes(struct view *view)
{
    const struct graph *graph = view->program->graph;
    node_report_take(&view->report, view->metrics, graph, COUNTED_NOW);
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        bool has_topic = node->kind == GRAPH_SOURCE || node->kind == GRAPH_REPARTITION;
        if (view->nodes[n].threads > 0 || (has_topic && node->sub_topology != GRAPH_NONE)) {
            view->nodes[node->owner].reads = true;
        }
    }
}

/* ---- Shares and paces ---- */

/* The part of the time since `then` (NULL: never) that went there. */
static double share_of(const struct watch *watch, const struct watch_moment *then, size_t spent)
{
    return then == NULL || watch->sampled_us <= then->us
               ? 0
               : (double)(watch->spent_us[spent] - then->spent_us[spent]) /
                     (double)(watch->sampled_us - then->us);
}

/* With the lock held. Moments are a second apart. */
static void take_shares(struct view *view, const struct watch *watch)
{
    uint32_t nodes = view->program->graph->node_count;
    uint64_t back = watch->moment_count < SHARE_SECONDS ? watch->moment_count : SHARE_SECONDS;
    const struct watch_moment *then =
        back == 0 ? NULL : &watch->moments[(watch->moment_count - back) % WATCH_MOMENTS];
    for (uint32_t n = 0; n < nodes; n++) {
        view->nodes[n].spent_us = watch->spent_us[n];
        uint32_t threads = view->nodes[n].threads > 0 ? view->nodes[n].threads : view->worker_count;
        view->nodes[n].busy = threads == 0 ? 0 : share_of(watch, then, n) / threads;
    }
    for (uint32_t w = 0; w < view->worker_count; w++) {
        for (int a = 0; a < ACTIVITIES; a++) {
            size_t at = watch_spent(watch, w, (enum activity)a);
            view->spent_us[a] += watch->spent_us[at];
            view->workers[w].parts[a] = share_of(watch, then, at);
        }
    }
}

/* With the lock held. */
static void take_history(struct view *view, const struct watch *watch)
{
    view->point_count = watch->point_count < WATCH_POINTS ? watch->point_count : WATCH_POINTS;
    view->points = memory_allocate(WATCH_POINTS * sizeof *view->points);
    for (size_t i = 0; i < view->point_count; i++) {
        view->points[i] =
            watch->points[(watch->point_count - view->point_count + i) % WATCH_POINTS];
    }
    view->lag_pace = view->restore_pace = NAN;
    /* A backlog that has just appeared says nothing about the pace at which it is read. */
    size_t back = 0;
    while (back < view->point_count && back <= PACE_POINTS &&
           view->points[view->point_count - 1 - back].lag > 0) {
        back++;
    }
    if (back > 1) {
        const struct watch_point *last = &view->points[view->point_count - 1];
        const struct watch_point *first = &view->points[view->point_count - back];
        view->lag_pace = (double)(last->lag - first->lag) * 1000 /
                         (double)((int64_t)(back - 1) * WATCH_INTERVAL_MS);
    }
    size_t kept = watch->moment_count < WATCH_MOMENTS ? watch->moment_count : WATCH_MOMENTS;
    if (kept > 1) {
        const struct watch_moment *last =
            &watch->moments[(watch->moment_count - 1) % WATCH_MOMENTS];
        const struct watch_moment *first =
            &watch->moments[(watch->moment_count - kept) % WATCH_MOMENTS];
        double pace =
            (double)(last->restored - first->restored) * 1e6 / (double)(last->us - first->us);
        view->restore_pace = pace > 0 ? pace : NAN;
    }
    view->p50_ms = watch_quantile(&view->totals.latency, &watch->then.latency, 0.5);
    view->p99_ms = watch_quantile(&view->totals.latency, &watch->then.latency, 0.99);
    view->commit_p99_ms = watch_quantile(&view->totals.commit_time, &watch->then.commit_time, 0.99);
    if (isnan(view->p50_ms) && view->point_count > 0) { /* a point was just added */
        const struct watch_point *last = &view->points[view->point_count - 1];
        view->p50_ms = last->p50_ms;
        view->p99_ms = last->p99_ms;
        view->commit_p99_ms = last->commit_p99_ms;
    }
}

void view_take(struct view *view, struct watch *watch)
{
    struct metrics *metrics = watch->metrics;
    int64_t now_us = clock_monotonic_us(clock_system());
    *view = (struct view){.program = watch->program,
                          .metrics = metrics,
                          .watch = watch,
                          .worker_count = metrics_worker_count(metrics),
                          .process = metrics_process(metrics),
                          .wall_ms = clock_wall_ms(clock_system()),
                          .member = true};
    view->phase_ms = now_us / 1000 - view->process.phase_ms;
    view->nodes = memory_allocate(view->program->graph->node_count * sizeof *view->nodes);
    view->workers = memory_allocate(view->worker_count * sizeof *view->workers);
    view->tasks = memory_allocate(sizeof *view->tasks);
    view->copies = memory_allocate(sizeof *view->copies);
    for (uint32_t t = 0; t < metrics_thread_count(metrics); t++) {
        const struct thread_status thread = recorder_status(metrics_recorder(metrics, t));
        take_thread(view, &thread);
    }
    take_nodes(view);
    take_tasks(view);
    take_copies(view, now_us);
    for (const struct partition_metrics *row = NULL;
         (row = metrics_next_partition(metrics, row));) {
        take_lag(view, row);
    }
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    view->totals = metrics_totals(metrics); /* not older than the last point */
    take_shares(view, watch);
    take_history(view, watch);
    view->away_ms = watch->away_since_us == 0 ? 0 : (now_us - watch->away_since_us) / 1000;
    view->unassigned = watch->unassigned;
    view->stall = watch->stall;
    view->job = watch->job;
    view->lag_unknown = view->lag_unknown || !watch->group_known;
    view->in_transit = !watch_is_drained(watch, &view->totals);
    view->rest_ms = (now_us - watch->record_us) / 1000;
    bool had_time = watch->first_record_us != 0 &&
                    now_us - watch->first_record_us >= NO_OUTPUT_AFTER_MS * INT64_C(1000);
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
    /* Without an assignment, the process does not even know which partitions count. */
    for (uint32_t n = 0; !view->member && n < view->program->graph->node_count; n++) {
        view->nodes[n].lag_unknown = true;
    }
    if (had_time) {
        (void)no_output_explain(&view->report, &view->no_output);
    }
    view_sum_up(view);
}

void view_withhold(struct view *view)
{
    view->withholds = true;
    (void)snprintf(view->process.failure, sizeof view->process.failure, VIEW_WITHHELD);
    (void)snprintf(view->stopped_text, sizeof view->stopped_text, VIEW_WITHHELD);
    (void)snprintf(view->awaited, sizeof view->awaited, "a schema from the registry");
    if (view->stall.may_quote) {
        (void)snprintf(view->stall.cause, sizeof view->stall.cause, VIEW_WITHHELD);
    }
    view_sum_up(view);
}

void view_finish(struct view *view)
{
    node_report_finish(&view->report);
    buffer_finish(&view->no_output);
    free(view->nodes);
    free(view->tasks);
    free(view->copies);
    free(view->workers);
    free(view->points);
}

bool view_alive(const struct watch *watch)
{
    const struct config *config = watch->program->config;
    /* A commit and its abort may each wait for the broker as long as a transaction lasts there. */
    int64_t broker_ms = 2 * config->broker.transaction_timeout_ms + REQUESTS_MS;
    int64_t now_us = clock_monotonic_us(clock_system());
    for (uint32_t t = 0; t < metrics_thread_count(watch->metrics); t++) {
        const struct thread_status thread = recorder_status(metrics_recorder(watch->metrics, t));
        int64_t most_ms = config->callback_timeout_ms + larger(broker_ms, ALIVE_MS);
        if (thread.sink != GRAPH_NONE) { /* the calls of a sink plugin end by themselves */
            uint32_t sink = watch->program->graph->nodes[thread.sink].config_index;
            most_ms = WRITER_CALLS * config->sinks[sink].timeout_ms + ALIVE_MS;
        }
        if (thread.heartbeat_us != 0 && now_us - thread.heartbeat_us > most_ms * 1000) {
            return false;
        }
    }
    return true;
}
