/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/board.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/log.h"

#include <stdio.h>
#include <stdlib.h>

struct board *board_create(const struct program *program)
{
    struct board *board = memory_allocate(sizeof *board);
    struct clock *clock = clock_system();
    *board = (struct board){
        .program = program,
        .report_count = program->graph->sub_topology_count == 0 ? 0 : program->config->workers,
        .started_ms = clock_wall_ms(clock),
        .state = {.phase_ms = clock_monotonic_ms(clock)}};
    board->reports = memory_allocate(board->report_count * sizeof *board->reports);
    for (uint32_t i = 0; i < board->report_count; i++) {
        board->reports[i] = report_create(program->graph);
    }
    ensure(pthread_mutex_init(&board->lock, NULL) == 0);
    return board;
}

void board_destroy(struct board *board)
{
    if (board == NULL) {
        return;
    }
    for (uint32_t i = 0; i < board->report_count; i++) {
        report_destroy(board->reports[i]);
    }
    (void)pthread_mutex_destroy(&board->lock);
    free(board->reports);
    free(board);
}

/* With the lock held. */
static bool enter_phase(struct board *board, enum board_phase phase)
{
    if (board->state.phase == phase || board->state.phase == BOARD_FAILED) {
        return false;
    }
    board->state.phase = phase;
    board->state.began = board->state.began || phase == BOARD_RUNNING;
    board->state.phase_ms = clock_monotonic_ms(clock_system());
    return true;
}

void board_set_phase(struct board *board, enum board_phase phase)
{
    ensure(pthread_mutex_lock(&board->lock) == 0);
    (void)enter_phase(board, phase);
    ensure(pthread_mutex_unlock(&board->lock) == 0);
}

void board_fail(struct board *board, const char *text)
{
    ensure(pthread_mutex_lock(&board->lock) == 0);
    if (enter_phase(board, BOARD_FAILED)) {
        (void)snprintf(board->state.failure, sizeof board->state.failure, "%s", text);
        log_clean(board->state.failure);
    }
    ensure(pthread_mutex_unlock(&board->lock) == 0);
}

void board_set_tasks(struct board *board, int32_t total)
{
    ensure(pthread_mutex_lock(&board->lock) == 0);
    board->state.task_total = total;
    ensure(pthread_mutex_unlock(&board->lock) == 0);
}

struct board_state board_state(struct board *board)
{
    ensure(pthread_mutex_lock(&board->lock) == 0);
    struct board_state state = board->state;
    ensure(pthread_mutex_unlock(&board->lock) == 0);
    return state;
}

/* ---- Sums ---- */

static void add_nodes(const struct report *report, struct board_totals *totals)
{
    for (uint32_t n = 0; n < report->graph->node_count; n++) {
        const struct meters *meters = &report->meters;
        enum graph_kind kind = report->graph->nodes[n].kind;
        int64_t into = meters_read(meters, meter_slot(n, METER_IN));
        totals->records_in += kind == GRAPH_SOURCE ? into
                              : kind == GRAPH_REPARTITION
                                  ? meters_read(meters, meter_slot(n, METER_OUT))
                                  : 0;
        totals->records_out += kind == GRAPH_SINK || kind == GRAPH_REPARTITION ? into : 0;
        totals->skipped += meters_read(meters, meter_slot(n, METER_SKIPPED));
        totals->letters += meters_read(meters, meter_slot(n, METER_LETTERS));
        for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
            totals->delays[b] += report_read(&report->delays[n].buckets[b]);
        }
    }
}

void board_sum(const struct board *board, struct board_totals *totals)
{
    *totals = (struct board_totals){0};
    for (uint32_t w = 0; w < board->report_count; w++) {
        const struct report *report = board->reports[w];
        add_nodes(report, totals);
        for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
            int64_t commits = report_read(&report->commits.buckets[b]);
            totals->commit_times[b] += commits;
            totals->commits += commits;
        }
        totals->aborts += report_read(&report->aborts);
        totals->restores += report_read(&report->restores);
    }
    if (board->others != NULL) {
        board->others->add(board->others, totals);
    }
}

bool board_count(const struct board *board, uint32_t worker, size_t name, int64_t *sum)
{
    const struct meter_name *wanted = &board->reports[worker]->meters.names[name];
    *sum = 0;
    for (uint32_t w = 0; w < board->report_count; w++) {
        const struct meters *meters = &board->reports[w]->meters;
        uint32_t slot = meters_find(meters, wanted->node, wanted->text);
        if (w < worker && slot != UINT32_MAX) {
            return false;
        }
        *sum += slot == UINT32_MAX ? 0 : meters_read(meters, slot);
    }
    return true;
}

int64_t board_meter(const struct board *board, uint32_t node, enum meter meter)
{
    int64_t sum = 0;
    for (uint32_t w = 0; w < board->report_count; w++) {
        sum += meters_read(&board->reports[w]->meters, meter_slot(node, meter));
    }
    return sum;
}

int64_t board_watermark(const struct board *board, uint32_t node)
{
    uint32_t sub_topology = board->program->graph->nodes[node].sub_topology;
    int64_t least = INT64_MAX;
    for (uint32_t w = 0; w < board->report_count; w++) {
        for (const struct report_task *row = atomic_load(&board->reports[w]->tasks); row != NULL;
             row = row->next) {
            int64_t watermark = report_read(&row->nodes[node].watermark_ms);
            if (row->sub_topology == sub_topology && atomic_load(&row->state) == REPORT_RUNNING &&
                watermark < least) {
                least = watermark;
            }
        }
    }
    return least == INT64_MAX ? -1 : least;
}

/* A worker that ends leaves its tasks to the others, which may count them again. */
static const struct report_task *best_row(const struct board *board, const struct report_task *of)
{
    const struct report_task *best = NULL;
    for (uint32_t w = 0; w < board->report_count; w++) {
        for (const struct report_task *row = atomic_load(&board->reports[w]->tasks); row != NULL;
             row = row->next) {
            if (row->sub_topology == of->sub_topology && row->partition == of->partition &&
                (best == NULL || row->counted > best->counted)) {
                best = row;
            }
        }
    }
    return best;
}

int64_t board_open_timers(const struct board *board, uint32_t node)
{
    int64_t sum = 0;
    for (uint32_t w = 0; w < board->report_count; w++) {
        for (const struct report_task *row = atomic_load(&board->reports[w]->tasks); row != NULL;
             row = row->next) {
            int64_t timers = row->nodes[node].open_timers;
            sum += timers > 0 && best_row(board, row) == row ? timers : 0;
        }
    }
    return sum;
}
