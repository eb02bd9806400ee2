/* SPDX-License-Identifier: Apache-2.0 */
#include "testing/driver.h"
#include "topology/patterns.h"

#include <stdlib.h>
#include <string.h>

const char *leat_driver_error(const leat_driver *driver)
{
    ensure(driver != NULL);
    return driver->error.text;
}

int64_t leat_driver_wall_time(const leat_driver *driver)
{
    return driver->wall_ms;
}

static bool has_output(const leat_driver *driver, const char *topic)
{
    const struct graph *graph = driver->program->graph;
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        enum topic_role role = graph->topics[i].role;
        if ((role == TOPIC_SINK || role == TOPIC_REPARTITION || role == TOPIC_DEAD_LETTER) &&
            strcmp(graph->topics[i].name, topic) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < graph->config->sink_count; i++) {
        if (patterns_sink_writes(graph->config, &graph->config->sinks[i], topic)) {
            return true;
        }
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        if (strcmp(graph->nodes[graph->outlets[i].node].name, topic) == 0) {
            return true;
        }
    }
    return false;
}

bool leat_driver_read(leat_driver *driver, const char *from, leat_record *record)
{
    ensure(record != NULL);
    if (driver->program == NULL) {
        return false;
    }
    if (from == NULL && driver->config->sink_count > 0) {
        const struct config_sink *sink = &driver->config->sinks[0];
        from = sink->use == NULL ? sink->topic : sink->name;
    }
    if (from == NULL || !has_output(driver, from)) {
        driver_misused(driver, "there is no output", from == NULL ? "(first)" : from);
    }
    for (size_t i = 0; i < driver->output_count; i++) {
        struct driver_output *output = &driver->outputs[i];
        if (!output->read && strcmp(output->record.topic, from) == 0) {
            output->read = true;
            *record = output->record;
            return true;
        }
    }
    return false;
}

/* Table of "node/store", or of "store" alone in a driver of one operator. */
static struct store_table *find_table(leat_driver *driver, const char *store)
{
    char *full = strchr(store, '/') == NULL ? memory_format("test/%s", store) : memory_text(store);
    struct store_table *found = NULL;
    for (uint32_t i = 0; driver->open && i < driver->program->graph->sub_topology_count; i++) {
        const struct task *task = driver->tasks[i];
        for (uint32_t j = 0; task->stateful && j < task->table_count; j++) {
            if (strcmp(task->tables[j].name, full) == 0) {
                found = task->tables[j].table;
            }
        }
    }
    free(full);
    if (found == NULL) {
        driver_misused(driver, driver->open ? "there is no store" : driver->error.text, store);
    }
    return found;
}

static uint64_t count_of(const leat_driver *driver, struct store_table *table)
{
    struct error error;
    uint64_t count = 0;
    if (store_count(table, &count, &error) != STATUS_OK) {
        driver_misused(driver, error.text, "a store cannot be read");
    }
    return count;
}

leat_status leat_driver_get(leat_driver *driver, const char *store, leat_bytes key,
                            leat_bytes *value)
{
    struct error error;
    struct bytes found;
    ensure(key.size > 0);
    enum status status =
        store_get(find_table(driver, store), (struct bytes){key.data, key.size}, &found, &error);
    if (status == STATUS_NOT_FOUND) {
        return LEAT_NOT_FOUND;
    }
    if (status != STATUS_OK) {
        driver_misused(driver, error.text, store);
    }
    *value = (leat_bytes){arena_copy(&driver->arena, found.data, found.size), found.size};
    return LEAT_OK;
}

void leat_driver_put(leat_driver *driver, const char *store, leat_bytes key, leat_bytes value)
{
    struct error error;
    struct store_table *table = find_table(driver, store);
    const struct bytes at = {key.data, key.size};
    if (key.data == NULL || key.size == 0 || key.size > TASK_KEY_LIMIT ||
        value.size > STORE_VALUE_LIMIT) {
        driver_misused(driver, "a key or value of a size that no store takes, put into", store);
    }
    driver->has_put = true;
    enum status status = store_begin(table->store, &error);
    if (status == STATUS_OK) {
        status = value.data == NULL
                     ? store_remove(table, at, &error)
                     : store_put(table, at, (struct bytes){value.data, value.size}, &error);
    }
    if (status != STATUS_OK || store_commit(table->store, &error) != STATUS_OK) {
        driver_misused(driver, error.text, store);
    }
}

uint64_t leat_driver_count(leat_driver *driver, const char *store)
{
    ensure(driver != NULL);
    return count_of(driver, find_table(driver, store));
}

uint64_t leat_driver_timer_count(leat_driver *driver)
{
    ensure(driver != NULL);
    uint64_t count = 0;
    for (uint32_t i = 0; driver->open && i < driver->program->graph->sub_topology_count; i++) {
        if (driver->tasks[i]->stateful) {
            count += count_of(driver, driver->tasks[i]->tables[TIMER_TABLE].table);
        }
    }
    return count;
}

int64_t leat_driver_counted(leat_driver *driver, const char *node, const char *name)
{
    ensure(node != NULL && name != NULL);
    if (driver->tasks == NULL) {
        return 0;
    }
    uint32_t slot = meters_find(&driver->meters, graph_find(driver->program->graph, node), name);
    return slot == UINT32_MAX ? 0 : meters_read(&driver->meters, slot);
}
