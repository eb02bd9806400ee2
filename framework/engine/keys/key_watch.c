/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/keys/key_watch.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/try.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    MARK_SIZE = 9, /* the generation, and a byte that is no longer read */
    FILE_FORMAT = 1,
    SAVE_US_PER_BYTE = 8,
    LONGEST_SAVE_PAUSE_US = 60000000
};

/* A file has this header and then the sample, both in the byte order of the machine. */
struct file_header {
    uint32_t checksum; /* CRC-32C of all that follows */
    uint16_t format;
    uint16_t filter; /* as filter_of gives it */
    uint64_t generation;
    uint64_t sequence; /* of the task's state when the file was written */
};

enum { FILE_LIMIT = sizeof(struct file_header) + KEY_SAMPLE_CAPACITY * sizeof(struct sampled_key) };

struct watched_node {
    struct instance *instance;
    char *mark_key;
    uint64_t generation;
    bool unmarked;             /* the mark is still to be written */
    struct key_sample *sample; /* NULL: not started, or not sampled */
    char *path;                /* of the sample's file */
    struct buffer confirmed;   /* the sample as it may be saved */
    uint64_t confirmed_version, saved_version;
    /* An entry for an input with a `guarded_source` owns its sample. The node's own has -1. */
    int32_t input;
    struct key_sample **of_rows; /* The node's own entry lists those samples; or it is NULL. */
};

struct key_watch {
    struct key_guard *guard;
    struct task *task;
    int32_t partition_count;
    struct watched_node *nodes; /* those with a store */
    size_t node_count;
    int64_t next_save_us;
};

static bool is_guarded_table(const struct graph *graph, uint32_t node, uint32_t input)
{
    bool is_guarded = false;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        for (uint32_t o = 0; o < graph->nodes[n].output_count; o++) {
            const struct graph_output *output = &graph->nodes[n].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                const struct graph_edge *edge = &output->edges[e];
                is_guarded |=
                    edge->node == node && edge->input == input && edge->guarded_source != NULL;
            }
        }
    }
    return is_guarded;
}

static struct watched_node *add_entry(struct key_watch *watch, struct instance *instance,
                                      int32_t input)
{
    watch->nodes = memory_resize(watch->nodes, (watch->node_count + 1) * sizeof *watch->nodes);
    struct watched_node *node = &watch->nodes[watch->node_count++];
    *node = (struct watched_node){.instance = instance,
                                  .mark_key = memory_format("=keys/%s", instance->graph_node->name),
                                  .input = input};
    return node;
}

static void add_instance(struct key_watch *watch, struct instance *instance)
{
    struct key_sample **of_rows = NULL;
    uint32_t count = instance->plugin->input_count;
    for (uint32_t input = 0; input < count; input++) {
        if (is_guarded_table(watch->task->program->graph, instance->node, input)) {
            of_rows =
                of_rows != NULL
                    ? of_rows
                    : (struct key_sample **)memory_allocate(count * sizeof(struct key_sample *));
            of_rows[input] = add_entry(watch, instance, (int32_t)input)->sample =
                key_sample_create(0, 1);
        }
    }
    if (of_rows != NULL || watch->partition_count > 1) {
        add_entry(watch, instance, -1)->of_rows = of_rows;
    }
}

struct key_watch *key_watch_create(struct key_guard *guard, struct task *task,
                                   int32_t partition_count)
{
    if (guard == NULL || !task->stateful) {
        return NULL;
    }
    struct key_watch *watch = memory_allocate(sizeof *watch);
    *watch = (struct key_watch){.guard = guard, .task = task, .partition_count = partition_count};
    for (size_t i = 0; i < task->instance_count; i++) {
        if (task->instances[i].plugin->store_count > 0) {
            add_instance(watch, &task->instances[i]);
        }
    }
    if (watch->node_count == 0) {
        free(watch);
        return NULL;
    }
    return watch;
}

void key_watch_destroy(struct key_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    for (size_t i = 0; i < watch->node_count; i++) {
        key_sample_destroy(watch->nodes[i].input < 0 ? NULL : watch->nodes[i].sample);
        free((void *)watch->nodes[i].of_rows);
        free(watch->nodes[i].mark_key);
        free(watch->nodes[i].path);
        buffer_finish(&watch->nodes[i].confirmed);
    }
    free(watch->nodes);
    free(watch);
}

/* ---- The file ---- */

static void set_path(struct watched_node *node, const char *directory)
{
    const char *name = node->instance->graph_node->name;
    if (node->path == NULL) {
        node->path = node->input < 0 ? memory_format("%s/keys-%s", directory, name)
                                     : memory_format("%s/rows%d-%s", directory, node->input, name);
    }
}

static uint32_t checksum_of(const uint8_t *file, size_t size)
{
    return hash_crc32c(0, file + sizeof(uint32_t), size - sizeof(uint32_t));
}

/* Returns a hash of the node's `where`, or 0 if it has none. */
static uint16_t filter_of(const struct watched_node *node)
{
    const struct config_operator *given = node->instance->config;
    const struct config_clauses *where =
        given->owner != NULL ? &given->owner->where : &given->where;
    uint32_t hash = 0;
    for (size_t i = 0; i < where->count; i++) {
        const char *text = where->items[i].given.value.text;
        hash = hash_crc32c(hash, text, strlen(text));
    }
    return where->count == 0 ? 0 : (uint16_t)(1 + hash % UINT16_MAX);
}

/* A missed row may have come after the file was written, here before a kill or on another machine.
   So misses are kept only if the state has not moved since. */
static void load(struct watched_node *node, uint64_t sequence)
{
    int file = open(node->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file < 0) {
        return;
    }
    AUTO_FREE uint8_t *content = memory_allocate(FILE_LIMIT);
    ssize_t size = read(file, content, FILE_LIMIT);
    (void)close(file);
    struct file_header header;
    memcpy(&header, content, sizeof header);
    if (size >= (ssize_t)sizeof header && header.checksum == checksum_of(content, (size_t)size) &&
        header.format == FILE_FORMAT && header.generation == node->generation) {
        struct bytes encoded = {content + sizeof header, (size_t)size - sizeof header};
        bool same_filter = header.filter == filter_of(node);
        (void)key_sample_decode(node->sample, encoded, same_filter && header.sequence == sequence);
        if (!same_filter) {
            key_sample_make_old(node->sample);
        }
    }
}

/* Returns 0 or an errno. Nothing is synced, since the checksum tells a torn file. */
static int replace_file(const char *path, const struct buffer *content)
{
    AUTO_FREE char *temporary = memory_format("%s~", path);
    int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    int code = file < 0 ? errno : 0;
    if (file >= 0) {
        ssize_t written = write(file, content->data, content->size);
        code = written < 0 ? errno : (size_t)written < content->size ? ENOSPC : 0;
        (void)close(file);
    }
    if (code == 0 && rename(temporary, path) != 0) {
        code = errno;
    }
    if (code != 0) {
        (void)unlink(temporary);
    }
    return code;
}

static void save(struct watched_node *node, uint64_t sequence)
{
    struct file_header header = {0, FILE_FORMAT, filter_of(node), node->generation, sequence};
    AUTO(buffer_finish) struct buffer content = {0};
    buffer_append(&content, &header, sizeof header);
    buffer_append(&content, node->confirmed.data, node->confirmed.size);
    header.checksum = checksum_of(content.data, content.size);
    memcpy(content.data, &header, sizeof header);
    node->saved_version = node->confirmed_version;
    int code = replace_file(node->path, &content);
    if (code != 0) {
        warnings_once(node->instance->task->program->warnings, node->instance->graph_node->name,
                      "keys_not_saved",
                      "writing %s: %s; after a restart, a key in two partitions may go unnoticed",
                      node->path, strerror(code));
    }
}

static void confirm(struct watched_node *node)
{
    node->confirmed.size = 0;
    key_sample_encode(node->sample, &node->confirmed);
    node->confirmed_version = key_sample_version(node->sample);
}

void key_watch_confirm(struct key_watch *watch)
{
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        struct watched_node *node = &watch->nodes[i];
        if (node->sample != NULL && key_sample_version(node->sample) != node->confirmed_version) {
            confirm(node);
        }
    }
}

/* The samples of a node's partitions share 125 KB a second. A full sample each second would write
   several times as much as the task's store does. */
static int64_t save_pause_us(const struct key_watch *watch, const struct watched_node *node)
{
    int64_t pause_us = (int64_t)node->confirmed.size * watch->partition_count * SAVE_US_PER_BYTE;
    return larger(smaller(pause_us, LONGEST_SAVE_PAUSE_US), KEY_GUARD_INTERVAL_US);
}

void key_watch_step(struct key_watch *watch, uint64_t sequence, bool caught_up, int64_t now_us)
{
    bool due = watch != NULL && now_us >= watch->next_save_us;
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        struct watched_node *node = &watch->nodes[i];
        if (node->sample == NULL) {
            continue;
        }
        if (node->input < 0) {
            key_guard_caught_up(watch->guard, node->instance->node, watch->task->partition,
                                caught_up, now_us);
        }
        if (due && node->confirmed_version != node->saved_version) {
            save(node, sequence);
            watch->next_save_us = larger(watch->next_save_us, now_us + save_pause_us(watch, node));
        }
    }
}

void key_watch_save(struct key_watch *watch, uint64_t sequence)
{
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        struct watched_node *node = &watch->nodes[i];
        if (node->input >= 0 && node->generation != 0) {
            confirm(node); /* A source that has grown does not change where a row has come from. */
        }
        if (node->sample != NULL && node->confirmed_version > 0) {
            save(node, sequence);
        }
    }
}

/* ---- The mark ---- */

static enum status get_mark(const struct watched_node *node, struct bytes *mark,
                            struct error *error)
{
    struct store_table *formats = node->instance->task->tables[FORMAT_TABLE].table;
    return store_get(formats, bytes_of(node->mark_key), mark, error);
}

static enum status put_mark(const struct watched_node *node, struct bytes mark, struct error *error)
{
    return task_put(node->instance->task, FORMAT_TABLE, bytes_of(node->mark_key), mark, error);
}

/* Reads the node's mark, or makes the one that its first commit will write. */
static enum status find_mark(struct watched_node *node, struct error *error)
{
    struct bytes mark;
    enum status status = get_mark(node, &mark, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    node->unmarked = status == STATUS_NOT_FOUND || mark.size != MARK_SIZE;
    node->generation =
        node->unmarked ? (uint64_t)node->instance->task->wall_ms : get_u64(mark.data);
    return STATUS_OK;
}

enum status key_watch_mark(struct key_watch *watch, struct error *error)
{
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        struct watched_node *node = &watch->nodes[i];
        if (!node->unmarked) {
            continue;
        }
        uint8_t mark[MARK_SIZE] = {0};
        put_u64(mark, node->generation);
        TRY(put_mark(node, (struct bytes){mark, sizeof mark}, error));
        node->unmarked = false; /* After an abort the task starts again, and finds no mark. */
    }
    return STATUS_OK;
}

/* ---- Starting and forgetting ---- */

static enum status start_node(struct key_watch *watch, struct watched_node *node, uint64_t sequence,
                              struct error *error)
{
    struct instance *instance = node->instance;
    uint64_t generation = node->generation;
    if (find_mark(node, error) != STATUS_OK) {
        return task_store_failed(watch->task, error);
    }
    /* After an abort the sample in memory knows more than its file. */
    bool continues = node->sample != NULL && node->generation == generation;
    bool is_compared = node->input < 0 && watch->partition_count > 1;
    const struct key_guard_task task = {.node = instance->node,
                                        .partition = watch->task->partition,
                                        .partition_count = watch->partition_count,
                                        .ttl_ms = instance->keys.ttl_ms};
    node->sample = is_compared ? key_guard_sample(watch->guard, &task) : node->sample;
    if (node->sample != NULL && !continues) {
        key_sample_reset(node->sample, task.ttl_ms > 0);
        load(node, sequence);
        confirm(node);
        node->saved_version = node->confirmed_version;
    }
    if (node->input < 0) {
        task_sample_keys(instance, node->sample);
        instance->keys.of_rows = node->of_rows;
    }
    return STATUS_OK;
}

enum status key_watch_start(struct key_watch *watch, const char *directory, uint64_t sequence,
                            struct error *error)
{
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        set_path(&watch->nodes[i], directory);
        TRY(start_node(watch, &watch->nodes[i], sequence, error));
    }
    return STATUS_OK;
}

enum status key_watch_forget(struct key_watch *watch, const char *directory, struct error *error)
{
    for (size_t i = 0; watch != NULL && i < watch->node_count; i++) {
        struct watched_node *node = &watch->nodes[i];
        if (node->sample != NULL) {
            key_sample_reset(node->sample, false);
            node->sample = node->input < 0 ? NULL : node->sample;
        }
        node->generation = 0;
        set_path(node, directory);
        (void)unlink(node->path);
        struct bytes mark;
        enum status status = get_mark(node, &mark, error);
        if (status == STATUS_NOT_FOUND) {
            continue;
        }
        if (status != STATUS_OK) {
            return task_store_failed(watch->task, error);
        }
        TRY(put_mark(node, (struct bytes){0}, error));
    }
    return STATUS_OK;
}
