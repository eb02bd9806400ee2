/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/view.h"

#include "base/clock.h"

#include <math.h>
#include <stdlib.h>

enum {
    ALIVE_MS = 60000,
    REQUESTS_MS = 40000,
    PACE_POINTS = 6,
    SHARE_SECONDS = 5,
    WRITER_CALLS = 4
};

/* ---- Lag ---- */

int64_t view_lag_ms(const struct view *view, int64_t lag, const struct watch_input *input,
                    int64_t time_ms, int64_t found_ms)
{
    int64_t since_ms = time_ms > input->clear_ms ? time_ms : input->clear_ms;
    since_ms = since_ms < 0 ? found_ms : since_ms;
    return lag == 0 || since_ms > view->wall_ms ? 0 : view->wall_ms - since_ms;
}

void view_add_lag(struct view *view, uint32_t node, int64_t lag, int64_t lag_ms)
{
    view->nodes[node].lag += lag;
    view->nodes[node].lag_ms =
        lag_ms > view->nodes[node].lag_ms ? lag_ms : view->nodes[node].lag_ms;
    view->lag += lag;
    view->lag_ms = lag_ms > view->lag_ms ? lag_ms : view->lag_ms;
}

/* ---- Tasks and nodes ---- */

static void take_task(struct view *view, const struct watch_task *task, enum report_state state)
{
    const struct graph *graph = view->board->program->graph;
    const struct report_task *row = task->row;
    const struct graph_sub_topology *sub = &graph->sub_topologies[row->sub_topology];
    struct view_task *seen = &view->tasks[view->task_count++];
    *seen = (struct view_task){
        .sub_topology = row->sub_topology,
        .worker = task->worker,
        .partition = row->partition,
        .state = state,
        .records = report_read(&row->records),
        .time_lag_ms = report_read(&row->time_lag_ms),
        .size = task->size,
        .restored = state == REPORT_RESTORING ? report_read(&row->restored) : 0,
        .restore_total = state == REPORT_RESTORING ? report_read(&row->restore_total) : 0,
    };
    for (uint32_t i = 0; i < sub->input_count; i++) {
        int64_t lag = watch_lag(&task->inputs[i], &row->inputs[i].committed);
        int64_t lag_ms = view_lag_ms(view, lag, &task->inputs[i],
                                     report_read(&row->inputs[i].time_ms), task->found_ms);
        seen->lag += lag;
        seen->lag_ms = lag_ms > seen->lag_ms ? lag_ms : seen->lag_ms;
        view_add_lag(view, graph->topics[sub->inputs[i]].node, lag, lag_ms);
    }
}

static void take_nodes(struct view *view)
{
    const struct graph *graph = view->board->program->graph;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        struct view_node *node = &view->nodes[n];
        enum graph_kind kind = graph->nodes[n].kind;
        node->reads = (kind == GRAPH_SOURCE || kind == GRAPH_REPARTITION) &&
                      graph->nodes[n].sub_topology != GRAPH_NONE;
        for (uint32_t w = 0; w < view->board->report_count; w++) {
            for (int m = 0; m < METER_COUNT; m++) {
                node->counts[m] +=
                    meters_read(&view->board->reports[w]->meters, meter_slot(n, (enum meter)m));
            }
        }
        if (kind == GRAPH_SINK) {
            node->counts[METER_OUT] = node->counts[METER_IN];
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
    uint32_t nodes = view->board->program->graph->node_count;
    uint64_t back = watch->moment_count < SHARE_SECONDS ? watch->moment_count : SHARE_SECONDS;
    const struct watch_moment *then =
        back == 0 ? NULL : &watch->moments[(watch->moment_count - back) % WATCH_MOMENTS];
    for (uint32_t n = 0; n < nodes; n++) {
        view->nodes[n].spent_us = watch->spent_us[n];
        uint32_t threads =
            view->nodes[n].threads > 0 ? view->nodes[n].threads : view->board->report_count;
        view->nodes[n].busy = threads == 0 ? 0 : share_of(watch, then, n) / threads;
    }
    for (uint32_t w = 0; w < view->board->report_count; w++) {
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
    size_t back = view->point_count <= PACE_POINTS ? view->point_count : PACE_POINTS + 1;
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
    view->p50_ms = watch_quantile(view->totals.delays, watch->then.delays, 0.5);
    view->p99_ms = watch_quantile(view->totals.delays, watch->then.delays, 0.99);
    view->commit_p99_ms = watch_quantile(view->totals.commit_times, watch->then.commit_times, 0.99);
    if (isnan(view->p50_ms) && view->point_count > 0) { /* a point was just added */
        const struct watch_point *last = &view->points[view->point_count - 1];
        view->p50_ms = last->p50_ms;
        view->p99_ms = last->p99_ms;
        view->commit_p99_ms = last->commit_p99_ms;
    }
}

void view_take(struct view *view, struct watch *watch)
{
    struct board *board = watch->board;
    int64_t now_us = clock_monotonic_us(clock_system());
    *view = (struct view){.board = board,
                          .watch = watch,
                          .board_state = board_state(board),
                          .wall_ms = clock_wall_ms(clock_system()),
                          .member = true};
    view->phase_ms = now_us / 1000 - view->board_state.phase_ms;
    for (uint32_t w = 0; w < board->report_count; w++) {
        view->member = view->member && atomic_load(&board->reports[w]->member);
    }
    view->nodes = memory_allocate(board->program->graph->node_count * sizeof *view->nodes);
    view->workers = memory_allocate(board->report_count * sizeof *view->workers);
    take_nodes(view);
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    board_sum(board, &view->totals); /* not older than the last point */
    watch_find_tasks(watch);
    view->tasks = memory_allocate((watch->task_count + 1) * sizeof *view->tasks);
    for (size_t i = 0; i < watch->task_count; i++) {
        enum report_state state = (enum report_state)atomic_load(&watch->tasks[i]->row->state);
        if (state != REPORT_AWAY) {
            take_task(view, watch->tasks[i], state);
        }
    }
    view_take_writers(view, watch);
    take_shares(view, watch);
    take_history(view, watch);
    view->away_ms = watch->away_since_us == 0 ? 0 : (now_us - watch->away_since_us) / 1000;
    view->rest_ms = (now_us - watch->record_us) / 1000;
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
    view_sum_up(view);
}

void view_finish(struct view *view)
{
    free(view->nodes);
    free(view->tasks);
    free(view->workers);
    free(view->points);
}

bool view_alive(const struct watch *watch)
{
    const struct board *board = watch->board;
    const struct config *config = board->program->config;
    /* A commit and its abort may each wait for the broker as long as a transaction lasts there. */
    int64_t broker_ms = 2 * config->broker.transaction_timeout_ms + REQUESTS_MS;
    int64_t most_ms = config->callback_timeout_ms + (broker_ms > ALIVE_MS ? broker_ms : ALIVE_MS);
    int64_t now_us = clock_monotonic_us(clock_system());
    for (uint32_t w = 0; w < board->report_count; w++) {
        int64_t turned_us = report_read(&board->reports[w]->turned_us);
        if (turned_us != 0 && now_us - turned_us > most_ms * 1000) {
            return false;
        }
    }
    for (size_t w = 0; w < watch->writer_count; w++) { /* its calls end by themselves */
        const struct writer_report *report = watch->writers[w].report;
        const struct graph_node *sink = &board->program->graph->nodes[report->node];
        int64_t turned_us = report_read(&report->turned_us);
        most_ms = WRITER_CALLS * config->sinks[sink->config_index].timeout_ms + ALIVE_MS;
        if (turned_us != 0 && now_us - turned_us > most_ms * 1000) {
            return false;
        }
    }
    return true;
}
