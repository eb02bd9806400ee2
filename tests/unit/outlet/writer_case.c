/* SPDX-License-Identifier: Apache-2.0 */
#include "writer_case.h"

#include "base/log.h"
#include "tests/unit/broker/broker_steps.h"
#include "tests/unit/support/config_case.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct writer_case writer_case;
static atomic_llong passed_us, set_back_ms;
static struct buffer lines;

/* ---- The clock ---- */

static int64_t shifted_us(struct clock *clock)
{
    (void)clock;
    return clock_monotonic_us(clock_system()) + atomic_load(&passed_us);
}
static int64_t wall_ms(struct clock *clock)
{
    (void)clock;
    return clock_wall_ms(clock_system()) + atomic_load(&passed_us) / 1000 -
           atomic_load(&set_back_ms);
}
static void sleep_us(struct clock *clock, int64_t us)
{
    (void)clock;
    clock_system()->sleep_us(clock_system(), us);
}
static struct clock shifted = {
    .monotonic_us = shifted_us, .wall_ms = wall_ms, .sleep_us = sleep_us};

void case_pass_ms(int64_t ms)
{
    atomic_fetch_add(&passed_us, ms * 1000);
}

void case_set_back_ms(int64_t ms)
{
    atomic_fetch_add(&set_back_ms, ms);
}

/* ---- Beginning and end ---- */

static void keep_line(void *opaque, const char *line)
{
    buffer_format(opaque, "%s\n", line);
}

static void read_file(struct case_keys keys)
{
    struct error error = {0};
    char text[2000];
    const struct place place = {"topology.json", 0, "$.sinks.out"};
    const struct parameters_given given = {.node = &place};
    const char *const parts[] = {keys.file, keys.source, keys.sink};
    (void)snprintf(text, sizeof text,
                   "{'application':'t'%s,'sources':{'in':{'topic':'in'%s}},"
                   "'sinks':{'out':{'from':%s,'use':'memory'%s}}}",
                   parts[0] == NULL ? "" : parts[0], parts[1] == NULL ? "" : parts[1],
                   keys.from == NULL ? "'in'" : keys.from, parts[2] == NULL ? "" : parts[2]);
    for (char *at = text; *at != 0; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    writer_case.config = config_good(text, NULL);
    must(graph_build(writer_case.config, NULL, &writer_case.graph, &error));
    cr_assert_eq(writer_case.graph->outlet_count, 1);
    writer_case.recorder = recorder_create(writer_case.graph, writer_case.graph->outlets[0].node);
    const leat_outlet *outlet = keys.outlet == NULL ? &memory_outlet : keys.outlet;
    must(plugin_adopt_outlet(outlet, "memory", &writer_case.plugin, &error));
    must(parameters_check(writer_case.plugin, &given, &writer_case.parameters, &error));
}

/* What the sink reads. */
static const char *topic(void)
{
    return writer_case.graph->topics[writer_case.graph->outlets[0].topic].name;
}

static void forget_file(void)
{
    recorder_destroy(writer_case.recorder); /* it names topics of the graph */
    parameters_destroy(writer_case.parameters);
    plugin_unload(writer_case.plugin);
    graph_destroy(writer_case.graph);
    config_destroy(writer_case.config);
}

void case_open(struct case_keys keys)
{
    struct error error = {0};
    writer_case.folder = test_folder_make();
    const struct broker_settings settings = {.directory = writer_case.folder,
                                             .connect_timeout_ms = CASE_PATIENCE_MS,
                                             .session_timeout_ms = CASE_PATIENCE_MS,
                                             .transaction_timeout_ms = CASE_PATIENCE_MS,
                                             .callback_timeout_ms = 300000,
                                             .prefetch_size = 1 << 20};
    must(broker_local_open(&settings, &writer_case.broker, &error));
    step_topic(writer_case.broker, "in", CASE_PARTITIONS);
    step_topic(writer_case.broker, "letters", 1);
    log_set_sink(keep_line, &lines);
    read_file(keys);
    if (keys.from != NULL) {
        step_topic(writer_case.broker, topic(), CASE_PARTITIONS);
    }
}

void case_change(struct case_keys keys)
{
    forget_file();
    read_file(keys);
}

void case_close(void)
{
    log_set_sink(NULL, NULL);
    forget_file();
    broker_close(writer_case.broker);
    test_folder_remove(writer_case.folder);
    buffer_finish(&lines);
}

/* ---- Records ---- */

static void send(int32_t partition, const char *const *values, int count)
{
    struct producer *producer = step_producer(writer_case.broker, NULL, CASE_PATIENCE_MS);
    for (int i = 0; i < count; i++) {
        char key[2] = {(char)('a' + i % 7), 0};
        char value[16];
        (void)snprintf(value, sizeof value, "%d", writer_case.sent[partition]++);
        step_send(producer, topic(), partition, key, values == NULL ? value : values[i]);
    }
    step_flush(producer, CASE_PATIENCE_MS);
    producer_close(producer);
}

void case_send(int32_t partition, int count)
{
    send(partition, NULL, count);
}

void case_send_value(int32_t partition, const char *value)
{
    send(partition, &value, 1);
}

void case_expect_rows(size_t count)
{
    int64_t next[CASE_PARTITIONS] = {0};
    pthread_mutex_lock(&memory.lock);
    for (size_t i = 0; i < memory.row_count; i++) {
        const struct memory_row *row = &memory.rows[i];
        cr_assert_geq(row->offset, next[row->partition],
                      "row %zu is offset %lld of partition %d, which was written before", i,
                      (long long)row->offset, row->partition);
        next[row->partition] = row->offset + 1;
    }
    cr_assert_eq(memory.row_count, count, "%zu rows, expected %zu", memory.row_count, count);
    pthread_mutex_unlock(&memory.lock);
}

void case_expect_all(void)
{
    int count = 0;
    for (int p = 0; p < CASE_PARTITIONS; p++) {
        count += writer_case.sent[p];
    }
    case_expect_rows((size_t)count);
}

/* ---- Runs ---- */

static struct writer *make_writer(uint32_t index, struct recorder *into)
{
    const struct writer_options options = {
        .graph = writer_case.graph,
        .outlet = &writer_case.graph->outlets[0],
        .plugin = writer_case.plugin,
        .parameters = writer_case.parameters,
        .broker = writer_case.broker,
        .clock = &shifted,
        .index = index,
        .go_on = writer_case.go_on,
        .recorder = into,
    };
    struct writer *writer = NULL;
    writer_create(&options, &writer);
    return writer;
}

enum status case_run(void)
{
    atomic_int stop = 0;
    atomic_bool fed = true;
    struct writer *writer = make_writer(0, writer_case.recorder);
    writer_case.error = (struct error){0};
    enum status status = writer_run(writer, &stop, &fed, &writer_case.error);
    writer_destroy(writer);
    return status;
}

void case_run_well(void)
{
    cr_assert_eq(case_run(), STATUS_OK, "%s", writer_case.error.text);
}

void case_expect_error(const char *part)
{
    cr_assert_eq(case_run(), STATUS_FATAL);
    cr_assert_neq(strstr(writer_case.error.text, part), NULL, "\"%s\" lacks \"%s\"",
                  writer_case.error.text, part);
}

void case_expect_log(const char *part)
{
    cr_assert_neq(strstr(buffer_text(&lines), part), NULL, "the log lacks \"%s\":\n%s", part,
                  buffer_text(&lines));
}

int64_t case_committed(int32_t partition)
{
    struct error error = {0};
    struct broker_offset offset = {"in", partition, BROKER_NO_OFFSET, ""};
    must(broker_committed_unstable(writer_case.broker, "t/out", &offset, 1, CASE_PATIENCE_MS,
                                   &error));
    return offset.offset;
}

static void *run_thread(void *opaque)
{
    struct case_thread *thread = opaque;
    thread->status = writer_run(thread->writer, &thread->stop, &thread->fed, &thread->error);
    return NULL;
}

void case_start(struct case_thread *thread, uint32_t index)
{
    *thread = (struct case_thread){0};
    thread->recorder = recorder_create(writer_case.graph, writer_case.graph->outlets[0].node);
    thread->writer = make_writer(index, thread->recorder);
    cr_assert_eq(pthread_create(&thread->thread, NULL, run_thread, thread), 0);
}

void case_stop(struct case_thread *thread)
{
    atomic_store(&thread->stop, 1);
    cr_assert_eq(pthread_join(thread->thread, NULL), 0);
    cr_assert_eq(thread->status, STATUS_OK, "%s", thread->error.text);
    writer_destroy(thread->writer);
    thread->written = case_meter(thread->recorder, METER_OUT);
    recorder_destroy(thread->recorder);
}

void case_await_rows(size_t count)
{
    size_t found = 0;
    for (int i = 0; i < CASE_PATIENCE_MS && found < count; i++) {
        pthread_mutex_lock(&memory.lock);
        found = memory.row_count;
        pthread_mutex_unlock(&memory.lock);
        clock_sleep_ms(clock_system(), 1);
    }
    cr_assert_geq(found, count);
}

int64_t case_meter(struct recorder *recorder, enum meter meter)
{
    return meters_read(recorder_meters(recorder),
                       meter_slot(writer_case.graph->outlets[0].node, meter));
}
