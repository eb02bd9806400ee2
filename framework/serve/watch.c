/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/watch.h"

#include "base/clock.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { ASK_MOST = 500 /* partitions in one question */, ASK_MS = 1000 };

void watch_init(struct watch *watch, struct board *board, struct writer_report *writers,
                size_t writer_count)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    *watch = (struct watch){.board = board,
                            .sampled_us = now_us,
                            .point_us = now_us,
                            .record_us = now_us,
                            .writers = memory_allocate(writer_count * sizeof *watch->writers),
                            .writer_count = writer_count,
                            .spent_count = board->program->graph->node_count +
                                           (size_t)board->report_count * ACTIVITIES};
    watch->spent_us = memory_allocate(watch->spent_count * sizeof *watch->spent_us);
    for (size_t i = 0; i < WATCH_MOMENTS; i++) {
        watch->moments[i].spent_us = memory_allocate(watch->spent_count * sizeof(int64_t));
    }
    watch->row_counts = memory_allocate(board->report_count * sizeof *watch->row_counts);
    for (size_t i = 0; i < writer_count; i++) {
        watch->writers[i].report = &writers[i];
    }
    ensure(pthread_mutex_init(&watch->lock, NULL) == 0);
}

void watch_finish(struct watch *watch)
{
    for (size_t i = 0; i < watch->task_count; i++) {
        free(watch->tasks[i]->inputs);
        free(watch->tasks[i]);
    }
    for (size_t i = 0; i < WATCH_MOMENTS; i++) {
        free(watch->moments[i].spent_us);
    }
    for (size_t i = 0; i < watch->place_count; i++) {
        free(watch->places[i]);
    }
    free(watch->tasks);
    free(watch->row_counts);
    free(watch->places);
    free(watch->writers);
    free(watch->spent_us);
    ensure(pthread_mutex_destroy(&watch->lock) == 0);
}

/* ---- What the workers do ---- */

void watch_sample(struct watch *watch)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    int64_t passed_us = now_us - watch->sampled_us;
    const struct board *board = watch->board;
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch->sampled_us = now_us;
    for (uint32_t w = 0; w < board->report_count; w++) {
        int busy = atomic_load_explicit(&board->reports[w]->meters.busy, memory_order_relaxed);
        enum activity activity = busy == BUSY_IDLE      ? ACTIVITY_IDLE
                                 : busy == BUSY_COMMIT  ? ACTIVITY_COMMIT
                                 : busy == BUSY_RESTORE ? ACTIVITY_RESTORE
                                                        : ACTIVITY_OPERATORS;
        watch->spent_us[watch_spent(watch, w, activity)] += passed_us;
        if (activity == ACTIVITY_OPERATORS) {
            ensure((uint32_t)busy < board->program->graph->node_count);
            watch->spent_us[busy] += passed_us;
        }
    }
    watch_sample_writers(watch);
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* ---- Tasks ---- */

/* New rows stand in front of the list of their worker. */
static void take_new_rows(struct watch *watch, uint32_t worker, int64_t wall_ms)
{
    const struct report *report = watch->board->reports[worker];
    const struct report_task *first = atomic_load(&report->tasks);
    size_t count = 0;
    for (const struct report_task *row = first; row != NULL; row = row->next) {
        count++;
    }
    const struct report_task *row = first;
    for (size_t fresh = count - watch->row_counts[worker]; row != NULL && fresh > 0;
         fresh--, row = row->next) {
        const struct graph_sub_topology *sub = &report->graph->sub_topologies[row->sub_topology];
        watch->tasks = memory_resize(watch->tasks, (watch->task_count + 1) * sizeof *watch->tasks);
        struct watch_task *task = memory_allocate(sizeof *task);
        watch->tasks[watch->task_count++] = task;
        *task = (struct watch_task){
            .row = row, .worker = worker, .found_ms = wall_ms, .size = sub->stateful ? 0 : -1};
        task->inputs = memory_allocate(sub->input_count * sizeof *task->inputs);
        for (uint32_t i = 0; i < sub->input_count; i++) {
            task->inputs[i] = (struct watch_input){.end = -1, .clear_ms = -1};
        }
    }
    watch->row_counts[worker] = count;
}

void watch_find_tasks(struct watch *watch)
{
    int64_t wall_ms = clock_wall_ms(clock_system());
    for (uint32_t w = 0; w < watch->board->report_count; w++) {
        take_new_rows(watch, w, wall_ms);
    }
    watch_find_places(watch, wall_ms);
}

int64_t watch_lag(const struct watch_input *input, const atomic_llong *committed)
{
    int64_t from = report_read(committed);
    return from < 0 || input->end < from ? 0 : input->end - from;
}

static bool is_here(const struct watch_task *task)
{
    return atomic_load_explicit(&task->row->state, memory_order_relaxed) != REPORT_AWAY;
}

/* All of them when it is `due`, else those that are new. */
static void measure_stores(struct watch *watch, bool due)
{
    const struct config *config = watch->board->program->config;
    const struct graph *graph = watch->board->program->graph;
    for (size_t i = 0;; i++) {
        ensure(pthread_mutex_lock(&watch->lock) == 0);
        struct watch_task *task = i < watch->task_count ? watch->tasks[i] : NULL;
        ensure(pthread_mutex_unlock(&watch->lock) == 0);
        if (task == NULL) {
            return;
        }
        const struct graph_sub_topology *sub = &graph->sub_topologies[task->row->sub_topology];
        if (!sub->stateful || !is_here(task) || (!due && task->size > 0)) {
            continue;
        }
        char *path =
            memory_format("%s/%s/%s/%s-%" PRId32 "/data.mdb", config->state.directory,
                          config->application, config->instance, sub->name, task->row->partition);
        struct stat found;
        int64_t size = stat(path, &found) == 0 ? (int64_t)found.st_size : 0;
        free(path);
        ensure(pthread_mutex_lock(&watch->lock) == 0);
        task->size = size;
        ensure(pthread_mutex_unlock(&watch->lock) == 0);
    }
}

/* ---- Where the logs end ---- */

struct watched {
    struct watch_input *input;
    const atomic_llong *committed;
};

/* The ends of these partitions are asked for. */
struct asked {
    struct broker_partition *partitions;
    struct watched *inputs; /* of each */
    size_t count;
    bool fresh; /* one of them was never asked for */
};

/* Unless nothing is known of what is committed there. */
static void add_asked(struct asked *asked, const char *topic, int32_t partition,
                      struct watch_input *input, const atomic_llong *committed)
{
    if (report_read(committed) >= 0) {
        size_t size = asked->count + 1;
        asked->inputs = memory_resize(asked->inputs, size * sizeof *asked->inputs);
        asked->partitions = memory_resize(asked->partitions, size * sizeof *asked->partitions);
        asked->inputs[asked->count] = (struct watched){input, committed};
        asked->partitions[asked->count++] = (struct broker_partition){topic, partition};
        asked->fresh = asked->fresh || input->end < 0;
    }
}

/* Those of tasks and of places that are here. */
static void list_inputs(struct watch *watch, struct asked *asked)
{
    const struct graph *graph = watch->board->program->graph;
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    for (size_t i = 0; i < watch->task_count; i++) {
        struct watch_task *task = watch->tasks[i];
        const struct graph_sub_topology *sub = &graph->sub_topologies[task->row->sub_topology];
        for (uint32_t n = 0; n < sub->input_count && is_here(task); n++) {
            add_asked(asked, graph->topics[sub->inputs[n]].name, task->row->partition,
                      &task->inputs[n], &task->row->inputs[n].committed);
        }
    }
    for (size_t i = 0; i < watch->place_count; i++) {
        struct watch_place *place = watch->places[i];
        if (atomic_load(&place->row->here)) {
            add_asked(asked, place->row->topic, place->row->partition, &place->input,
                      &place->row->position);
        }
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

static void take_ends(struct watch *watch, const struct watched *inputs, const int64_t *ends,
                      size_t count)
{
    int64_t wall_ms = clock_wall_ms(clock_system());
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    for (size_t i = 0; i < count; i++) {
        struct watch_input *input = inputs[i].input;
        input->end = ends[i];
        if (watch_lag(input, inputs[i].committed) == 0) {
            input->clear_ms = wall_ms;
        }
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}

/* Who commits has a broker, even if it does not answer this. */
static void note_answer(struct watch *watch, bool answered)
{
    struct board_totals totals;
    board_sum(watch->board, &totals);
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
    int64_t ends[ASK_MOST];
    struct error error;
    list_inputs(watch, &asked);
    size_t count = asked.count;
    due = due || (asked.fresh && watch->away_since_us == 0);
    int64_t until_ms = clock_monotonic_ms(clock_system()) + (due ? ASK_MS : 0);
    size_t at = watch->ask_next < count ? watch->ask_next : 0;
    for (size_t done = 0, some; done < count && clock_monotonic_ms(clock_system()) < until_ms;
         done += some) {
        some = count - at < count - done ? count - at : count - done;
        some = some < ASK_MOST ? some : ASK_MOST;
        enum status status = broker_stable_ends(broker, &asked.partitions[at], some, ends, &error);
        if (status == STATUS_OK) {
            take_ends(watch, &asked.inputs[at], ends, some);
        }
        note_answer(watch, status != STATUS_RETRY);
        at = (at + some) % count;
    }
    watch->ask_next = at;
    if (count == 0 && due) { /* only whether it is there */
        const struct broker_partition any = {watch->board->program->graph->topics[0].name, 0};
        note_answer(watch, broker_stable_ends(broker, &any, 1, ends, &error) != STATUS_RETRY);
    }
    free(asked.inputs);
    free(asked.partitions);
}

/* ---- History ---- */

double watch_quantile(const int64_t *now, const int64_t *then, double part)
{
    int64_t count = 0;
    for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
        count += now[b] - then[b];
    }
    double rank = part * (double)count;
    double below = 0;
    for (size_t b = 0; b < HISTOGRAM_BUCKETS && count > 0; b++) {
        double here = (double)(now[b] - then[b]);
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
static void add_point(struct watch *watch, const struct board_totals *now, int64_t now_us)
{
    const struct board_totals *then = &watch->then;
    double seconds = (double)(now_us - watch->point_us) / 1e6;
    struct watch_point point = {
        .records_in = (double)(now->records_in - then->records_in) / seconds,
        .records_out = (double)(now->records_out - then->records_out) / seconds,
        .commits = now->commits - then->commits,
        .aborts = now->aborts - then->aborts,
        .p50_ms = watch_quantile(now->delays, then->delays, 0.5),
        .p99_ms = watch_quantile(now->delays, then->delays, 0.99),
        .commit_p99_ms = watch_quantile(now->commit_times, then->commit_times, 0.99),
    };
    for (size_t i = 0; i < watch->task_count; i++) {
        const struct watch_task *task = watch->tasks[i];
        uint32_t inputs =
            watch->board->program->graph->sub_topologies[task->row->sub_topology].input_count;
        for (uint32_t n = 0; n < inputs && is_here(task); n++) {
            point.lag += watch_lag(&task->inputs[n], &task->row->inputs[n].committed);
        }
    }
    for (size_t i = 0; i < watch->place_count; i++) {
        const struct watch_place *place = watch->places[i];
        point.lag +=
            atomic_load(&place->row->here) ? watch_lag(&place->input, &place->row->position) : 0;
    }
    watch->points[watch->point_count++ % WATCH_POINTS] = point;
    watch->then = *now;
    watch->point_us = now_us;
}

/* With the lock held. */
static void add_moment(struct watch *watch, int64_t now_us)
{
    struct watch_moment *moment = &watch->moments[watch->moment_count++ % WATCH_MOMENTS];
    moment->us = now_us;
    moment->restored = 0;
    for (size_t i = 0; i < watch->task_count; i++) {
        moment->restored += report_read(&watch->tasks[i]->row->restored);
    }
    memcpy(moment->spent_us, watch->spent_us, watch->spent_count * sizeof *watch->spent_us);
}

void watch_step(struct watch *watch, struct broker *broker)
{
    int64_t now_us = clock_monotonic_us(clock_system());
    bool due = now_us - watch->point_us >= WATCH_INTERVAL_MS * INT64_C(1000);
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    watch_find_tasks(watch);
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
    measure_stores(watch, due);
    if (broker != NULL) {
        ask_ends(watch, broker, due);
    }
    struct board_totals totals;
    board_sum(watch->board, &totals);
    now_us = clock_monotonic_us(clock_system());
    ensure(pthread_mutex_lock(&watch->lock) == 0);
    if (totals.records_in > watch->records) {
        watch->records = totals.records_in;
        watch->record_us = now_us;
    }
    add_moment(watch, now_us);
    if (due) {
        add_point(watch, &totals, now_us);
    }
    ensure(pthread_mutex_unlock(&watch->lock) == 0);
}
