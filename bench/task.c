/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a record costs in a task: CPU time, allocations, store writes. The task runs without a
 * broker, and as the engine runs it; bench/operators.py gives it the operator to measure.
 *
 *     bench_task FILE DIRECTORY RECORDS [TOPIC]...
 *
 * First RECORDS go to all topics that FILE reads, in turn; they are not measured. Then as many go
 * to the given topics, or to all again. The result is one line of JSON. The store is made in
 * DIRECTORY.
 *
 * A record comes each ms of event time. Ten keys of a hundred have records at a time, so each key
 * is silent most of the time.
 */
#include "task/task.h"
#include "state/store.h"
#include "task/program.h"
#include "task/time/scheduler.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ROUND = 10000, KEYS = 100, ACTIVE = 10, COMMIT = 10000 };
static const int64_t START_MS = INT64_C(1700000000000);

/* ---- Allocations of the whole process ---- */

static uint64_t allocations;

#define EXPORTED __attribute__((visibility("default")))

/* The C library's own, under the names it keeps for this. */
extern void *__libc_malloc(size_t size);
extern void *__libc_calloc(size_t count, size_t size);
extern void *__libc_realloc(void *old, size_t size);

EXPORTED void *malloc(size_t size)
{
    allocations++;
    return __libc_malloc(size);
}

EXPORTED void *calloc(size_t count, size_t size)
{
    allocations++;
    return __libc_calloc(count, size);
}

EXPORTED void *realloc(void *old, size_t size)
{
    allocations++;
    return __libc_realloc(old, size);
}

/* ---- The task ---- */

struct bench {
    struct config *config;
    struct program *program;
    struct task *task;
    struct meters meters;
    int32_t *partitions;
    leat_record records[ROUND];
    int64_t number;           /* of the next record */
    uint64_t writes, results; /* so far */
    char last[512];           /* the begin of the newest result's value */
    size_t last_size;
};

static void must(enum status status, const struct error *error)
{
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "bench_task: %s\n", error->text);
        exit(1);
    }
}

static void make_records(struct bench *bench)
{
    for (int i = 0; i < ROUND; i++) {
        char *key = memory_format("customer-%02d", i * KEYS / ROUND / ACTIVE * ACTIVE + i % ACTIVE);
        char *value = memory_format("{\"id\":\"order-%04d\",\"status\":\"%s\",\"amount\":%d.25,"
                                    "\"customer\":\"%s\",\"note\":\"two pieces, by mail\"}",
                                    i, i % 4 == 0 ? "open" : "paid", 10 + i % 90, key);
        bench->records[i] =
            (leat_record){.key = {key, strlen(key)}, .value = {value, strlen(value)}};
    }
}

static void open_task(struct bench *bench, const char *file, const char *directory)
{
    struct error error;
    must(config_load(file, NULL, &bench->config, &error), &error);
    must(program_load(bench->config, &bench->program, &error), &error);
    const struct graph *graph = bench->program->graph;
    ensure(graph->sub_topology_count == 1);
    bench->partitions = memory_allocate(graph->topic_count * sizeof *bench->partitions);
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        bench->partitions[i] = 1;
    }
    meters_init(&bench->meters, bench->program->graph->node_count);
    bench->task = task_create(bench->program, 0, 0, bench->partitions, &bench->meters);
    if (bench->task->stateful) {
        const struct store_options options = {.durable = false};
        struct store *store = NULL;
        must(store_lmdb_open(directory, &options, &store, &error), &error);
        must(task_attach_store(bench->task, store, &error), &error);
    }
    must(task_open_instances(bench->task, START_MS, &error), &error);
}

/* ---- Running ---- */

/* Counts what the unit did, and ends it. */
static void settle(struct bench *bench)
{
    struct task *task = bench->task;
    bench->writes += task_write_count(task);
    for (const struct task_output *o = task->outputs; o != NULL; o = o->next) {
        bench->results += 1;
        if (o->next == NULL && o->record.value.data != NULL) {
            size_t size = o->record.value.size;
            bench->last_size = size < sizeof bench->last ? size : sizeof bench->last;
            memcpy(bench->last, o->record.value.data, bench->last_size);
        }
    }
    task_end_work(task);
}

static void commit(struct task *task)
{
    struct error error;
    must(task_write_deferred(task, &error), &error);
    if (task->writing) {
        must(store_commit(task->store, &error), &error);
        task->writing = false;
        if (store_nearly_full(task->store)) {
            must(store_grow(task->store, &error), &error);
        }
    }
    changes_reset(&task->changes);
}

static void run(struct bench *bench, int64_t records, const uint32_t *topics, int count)
{
    struct task *task = bench->task;
    struct error error;
    for (int64_t end = bench->number + records; bench->number < end; bench->number++) {
        const struct graph_topic *topic =
            &bench->program->graph->topics[topics[bench->number % count]];
        leat_record record = bench->records[bench->number / count % ROUND];
        record.topic = topic->name;
        record.offset = bench->number;
        record.timestamp_ms = START_MS + bench->number;
        task_take_time(task, topic->position, (struct record_time){record.timestamp_ms, true},
                       (struct carried_key){0});
        node_times_raise_input(task->times, topic->position, record.timestamp_ms);
        while (task_timer_due(task, START_MS) &&
               task_run_timer(task, START_MS, NULL, &error) == STATUS_OK) {
            settle(bench);
        }
        must(task_run_record(task, topic->node, &record, START_MS, &error), &error);
        settle(bench);
        if (bench->number % COMMIT == COMMIT - 1) {
            commit(task);
        }
    }
}

static int64_t cpu_ns(void)
{
    struct timespec time;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
    return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

static void measure(struct bench *bench, int64_t records, const uint32_t *topics, int count)
{
    double of_records = (double)records;
    uint64_t writes = bench->writes;
    uint64_t results = bench->results;
    uint64_t allocated = allocations;
    int64_t began = cpu_ns();
    run(bench, records, topics, count);
    double ns = (double)(cpu_ns() - began);
    (void)printf("{\"ns\": %.1f, \"allocations\": %.4f, \"writes\": %.4f, \"results\": %" PRIu64
                 ", \"last\": \"",
                 ns / of_records, (double)(allocations - allocated) / of_records,
                 (double)(bench->writes - writes) / of_records, bench->results - results);
    for (size_t i = 0; i < bench->last_size; i++) {
        (void)printf(bench->last[i] == '"' ? "\\%c" : "%c", bench->last[i]);
    }
    (void)printf("\"}\n");
}

int main(int count, char **arguments)
{
    int64_t records = count < 4 ? 0 : strtoll(arguments[3], NULL, 10);
    if (records <= 0) {
        (void)fprintf(stderr, "usage: bench_task FILE DIRECTORY RECORDS [TOPIC]...\n");
        return 2;
    }
    struct bench *bench = memory_allocate(sizeof *bench);
    make_records(bench);
    open_task(bench, arguments[1], arguments[2]);
    const struct graph_sub_topology *sub = bench->task->sub;
    run(bench, records, sub->inputs, (int)sub->input_count);
    uint32_t given[2];
    int topics = count - 4;
    ensure(topics <= 2);
    for (int i = 0; i < topics; i++) {
        given[i] = graph_find_input(bench->program->graph, arguments[4 + i]);
        ensure(given[i] != GRAPH_NONE);
    }
    measure(bench, records, topics > 0 ? given : sub->inputs,
            topics > 0 ? topics : (int)sub->input_count);
    return 0; /* the store stays open: to close it waits for the disk */
}
