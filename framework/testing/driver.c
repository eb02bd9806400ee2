/* SPDX-License-Identifier: Apache-2.0 */
#include "testing/driver.h"

#include "base/try.h"
#include "state/directory.h"
#include "task/failures/crash.h"
#include "task/host/shared.h"
#include "task/keyed/layouts.h"

#include <errno.h>
#include <ftw.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts;
    (void)kind;
    (void)place;
    return remove(path);
}

/* Removes the folder with the stores. */
static void driver_remove_directory(const leat_driver *driver)
{
    if (driver->directory != NULL) {
        (void)nftw(driver->directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    }
}

void driver_misused(const leat_driver *driver, const char *what, const char *name)
{
    (void)fprintf(stderr, "leat/testing.h: %s \"%s\"\n", what, name);
    if (driver != NULL) {
        driver_remove_directory(driver);
    }
    abort();
}

/* ---- A topology of one operator ---- */

static void put(json_t *object, const char *key, json_t *value)
{
    int failed = json_object_set_new(object, key, value);
    ensure(failed == 0 && value != NULL);
}

static json_t *port_sources(const struct plugin *plugin, json_t *from)
{
    ensure(plugin->input_count > 0);
    json_t *sources = json_object();
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "in_%u", i);
        put(sources, name, json_pack("{s:s}", "topic", plugin->inputs[i].name));
        put(from, plugin->inputs[i].name, json_pack("[s]", name));
    }
    return sources;
}

static json_t *port_sinks(const struct plugin *plugin)
{
    json_t *sinks = json_object();
    for (uint32_t i = 0; i < plugin->output_count; i++) {
        char name[32];
        const char *port = plugin->outputs[i].name;
        (void)snprintf(name, sizeof name, "out_%u", i);
        put(sinks, name,
            i == 0 ? json_pack("{s:s, s:s}", "topic", port, "from", "test")
                   : json_pack("{s:s, s:[s+]}", "topic", port, "from", "test.", port));
    }
    return sinks;
}

/* Text for the file, where `${` begins the name of a variable. */
static json_t *literal_text(const char *text)
{
    ensure(text != NULL);
    struct buffer escaped = {0};
    for (const char *at = text; *at != 0; at++) {
        buffer_append_text(&escaped, at[0] == '$' && at[1] == '{' ? "$" : "");
        buffer_append(&escaped, at, 1);
    }
    json_t *made = json_string(buffer_text(&escaped));
    buffer_finish(&escaped);
    if (made == NULL) {
        driver_misused(NULL, "a parameter is not UTF-8:", text);
    }
    return made;
}

static char *topology_of(const struct plugin *plugin, const char *const *params)
{
    json_t *from = json_object();
    json_t *given = json_object();
    json_t *sources = port_sources(plugin, from);
    for (; params != NULL && params[0] != NULL; params += 2) {
        if (params[1] == NULL) {
            driver_misused(NULL, "no value for parameter", params[0]);
        }
        put(given, params[0], literal_text(params[1]));
    }
    json_t *topology = json_pack("{s:s, s:o, s:{s:{s:s, s:o, s:o}}, s:o}", "application", "test",
                                 "sources", sources, "operators", "test", "use", "test", "from",
                                 from, "params", given, "sinks", port_sinks(plugin));
    ensure(topology != NULL);
    char *text = json_dumps(topology, JSON_INDENT(1));
    json_decref(topology);
    ensure(text != NULL);
    return text;
}

static enum status make_program(leat_driver *driver, const leat_operator *descriptor,
                                const char *const *params)
{
    struct plugin *plugin = NULL;
    TRY(plugin_adopt(descriptor, "test", &plugin, &driver->error));
    char *text = topology_of(plugin, params);
    plugin_unload(plugin);
    enum status status =
        config_parse(text, strlen(text), "test", NULL, &driver->config, &driver->error);
    free(text);
    return status == STATUS_OK
               ? program_adopt(driver->config, descriptor, &driver->program, &driver->error)
               : status;
}

static void add_operators(leat_driver *driver, const char *directory)
{
    struct config *config = driver->config;
    size_t count = config->operator_directory_count;
    driver->operators = memory_allocate((count + 1) * sizeof *driver->operators);
    for (size_t i = 0; i < count; i++) {
        driver->operators[i] = config->operator_directories[i];
    }
    driver->operators[count] = directory;
    config->operator_directories = driver->operators;
    config->operator_directory_count = count + 1;
}

static enum status load_program(leat_driver *driver, const char *file, const char *operators)
{
    enum status status = config_load(file, NULL, &driver->config, &driver->error);
    if (status == STATUS_OK && *operators != 0) {
        add_operators(driver, operators);
    }
    return status == STATUS_OK ? program_load(driver->config, &driver->program, &driver->error)
                               : status;
}

/* ---- Stores ---- */

static enum status make_directory(leat_driver *driver)
{
    const char *parent = getenv("TMPDIR");
    driver->directory =
        memory_format("%s/leat_test_XXXXXX", parent == NULL || *parent == 0 ? "/tmp" : parent);
    if (mkdtemp(driver->directory) != NULL) {
        return STATUS_OK;
    }
    enum status status = error_set(&driver->error, STATUS_FATAL, ERROR_IO, "%s: %s; set TMPDIR",
                                   driver->directory, strerror(errno));
    free(driver->directory);
    driver->directory = NULL;
    return status;
}

static enum status open_store(leat_driver *driver, struct task *task)
{
    ensure(driver->directory != NULL && task->store == NULL);
    const struct store_options options = {.durable = false};
    char *directory = memory_format("%s/%s", driver->directory, task->name);
    struct store *store = NULL;
    enum status status = directory_make(directory, &driver->error);
    if (status == STATUS_OK) {
        status = store_lmdb_open(directory, &options, &store, &driver->error);
    }
    free(directory);
    return status == STATUS_OK ? task_attach_store(task, store, &driver->error) : status;
}

/* Does what a task's claim does for keyed operators. */
static enum status store_layouts(leat_driver *driver, struct task *task)
{
    uint32_t former_size =
        driver->former == NULL ? 0 : driver->former->program->plugins[0]->layout.size;
    for (size_t i = 0; i < task->instance_count; i++) {
        if (plugin_is_keyed(task->instances[i].plugin)) {
            TRY(layouts_store(&task->instances[i], former_size, &driver->error));
        }
    }
    return task->writing ? driver_commit_task(task, &driver->error) : STATUS_OK;
}

enum status driver_open(leat_driver *driver)
{
    enum status status = STATUS_OK;
    ensure(!driver->open && driver->program != NULL);
    for (uint32_t i = 0; i < driver->program->graph->sub_topology_count; i++) {
        struct task *task = driver->tasks[i];
        if (status == STATUS_OK && task->stateful) {
            status = open_store(driver, task);
            status = status == STATUS_OK ? store_layouts(driver, task) : status;
        }
        if (status == STATUS_OK) {
            status = task_open_instances(task, driver->wall_ms, &driver->error);
        }
    }
    driver->open = status == STATUS_OK;
    return status;
}

void driver_close(leat_driver *driver)
{
    for (uint32_t i = 0; i < driver->program->graph->sub_topology_count; i++) {
        struct task *task = driver->tasks[i];
        task_close_instances(task);
        task_abort(task);
        task_detach_store(task);
    }
    driver->open = false;
}

/* ---- Making ---- */

struct task *driver_create_task(leat_driver *driver, uint32_t sub_topology)
{
    struct task *task =
        task_create(driver->program, sub_topology, 0, driver->partitions, &driver->meters);
    task->routes = driver->routes;
    task->round_trip = task->exact_loans = task->takes_turns = true;
    return task;
}

static void make_tasks(leat_driver *driver)
{
    const struct graph *graph = driver->program->graph;
    meters_init(&driver->meters, graph->node_count);
    driver->partitions = memory_allocate(graph->topic_count * sizeof *driver->partitions);
    driver->offsets = memory_allocate(graph->topic_count * sizeof *driver->offsets);
    driver->deletions = memory_allocate(graph->topic_count * sizeof *driver->deletions);
    driver->timed_from = memory_allocate(graph->topic_count * sizeof *driver->timed_from);
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        driver->partitions[i] = 1;
    }
    driver->routes = routes_create(driver->config, NULL, NULL);
    driver->tasks = memory_allocate((graph->sub_topology_count + 1) * sizeof *driver->tasks);
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        driver->tasks[i] = driver_create_task(driver, i);
    }
}

static leat_driver *driver_allocate(void)
{
    leat_driver *driver = memory_allocate(sizeof *driver);
    arena_init(&driver->arena, 0);
    crash_watch(NULL);
    return driver;
}

static void driver_start(leat_driver *driver, enum status status)
{
    if (status == STATUS_OK) {
        status = make_directory(driver);
    }
    if (status == STATUS_OK && !driver->twin) {
        program_warn(driver->program);
    }
    if (status == STATUS_OK) {
        make_tasks(driver);
        status = driver_open(driver);
    }
    ensure(driver->open == (status == STATUS_OK));
}

leat_driver *leat_driver_create(const leat_operator *descriptor, const char *const *params)
{
    leat_driver *driver = driver_allocate();
    ensure(descriptor != NULL);
    driver_start(driver, make_program(driver, descriptor, params));
    return driver;
}

leat_driver *leat_driver_load_with(const char *file, const char *operators)
{
    leat_driver *driver = driver_allocate();
    ensure(file != NULL && operators != NULL);
    driver_start(driver, load_program(driver, file, operators));
    return driver;
}

leat_driver *driver_adopt(struct config *config, struct warnings *log)
{
    leat_driver *driver = driver_allocate();
    ensure(config != NULL);
    driver->config = config;
    enum status status = program_load(config, &driver->program, &driver->error);
    if (status == STATUS_OK) {
        warnings_log_through(driver->program->warnings, log);
    }
    driver_start(driver, status);
    return driver;
}

leat_driver *driver_twin(const leat_driver *driver)
{
    leat_driver *twin = driver_allocate();
    ensure(driver->program != NULL);
    twin->config = driver->config;
    twin->program = memory_copy(driver->program, sizeof *driver->program);
    twin->program->shared = shared_create(driver->config->operator_count); /* as another process */
    twin->twin = true;
    driver_start(twin, STATUS_OK);
    return twin;
}

leat_status leat_driver_restart(leat_driver *driver)
{
    ensure(driver != NULL);
    if (driver->tasks == NULL) {
        return LEAT_ERR_FATAL;
    }
    driver_close(driver);
    shared_end_objects(driver->program->shared);
    driver->error.text[0] = 0;
    return driver_open(driver) == STATUS_OK ? LEAT_OK : LEAT_ERR_FATAL;
}

void leat_driver_destroy(leat_driver *driver)
{
    if (driver == NULL) {
        return;
    }
    if (driver->tasks != NULL) {
        driver_close(driver);
        for (uint32_t i = 0; i < driver->program->graph->sub_topology_count; i++) {
            task_destroy(driver->tasks[i]);
        }
    }
    driver_remove_directory(driver);
    free(driver->tasks);
    free(driver->partitions);
    free(driver->offsets);
    free(driver->deletions);
    free(driver->timed_from);
    free(driver->directory);
    free(driver->outputs);
    free(driver->calls);
    if (!driver->twin) {
        program_destroy(driver->program);
        config_destroy(driver->config);
    } else {
        shared_destroy(driver->program->shared);
        free(driver->program);
    }
    free(driver->operators);
    routes_destroy(driver->routes);
    leat_driver_destroy(driver->former);
    meters_finish(&driver->meters);
    arena_finish(&driver->arena);
    free(driver);
}
