/* SPDX-License-Identifier: Apache-2.0 */
#include "job_case.h"

#include "base/hash.h"
#include "job_time.h"

#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEFAULT_KEY_COUNT = 6, KEY_SIZE = 48, CONNECTOR_LAG_MS = 86400000 };

static void remove_by(json_t *topology)
{
    const char *name;
    json_t *node;
    json_object_foreach(json_object_get(topology, "operators"), name, node)
    {
        ensure(json_object_del(node, "by") == 0);
    }
}

void job_case_init(struct job_case *job, const char *folder, uint64_t number)
{
    glob_t found;
    AUTO_FREE char *pattern = memory_format("%s/*.json", folder);
    ensure(glob(pattern, 0, NULL, &found) == 0);
    const char *path = found.gl_pathv[number % found.gl_pathc];
    json_error_t error;
    const char *about = NULL;
    int key_count = DEFAULT_KEY_COUNT;
    int optional_by = 0;
    job->partition_count = job->workers = job->record_ms = job->has_old_writers = 0;
    job->file = json_load_file(path, JSON_REJECT_DUPLICATES, &error);
    if (job->file == NULL ||
        json_unpack_ex(
            job->file, &error, JSON_STRICT, "{s:s, s?i, s?i, s?i, s?i, s?b, s?b, s:o, s:o}",
            "about", &about, "keys", &key_count, "partitions", &job->partition_count, "workers",
            &job->workers, "record_ms", &job->record_ms, "optional_by", &optional_by, "old_writers",
            &job->has_old_writers, "topology", &job->topology, "runs", &job->runs) != 0) {
        (void)fprintf(stderr, "%s: %s\n", path, error.text);
        abort();
    }
    ensure(key_count > 0 && json_array_size(job->runs) > 0);
    job->key_count = (size_t)key_count;
    bool without_by = optional_by && number / found.gl_pathc % 2 == 1;
    if (without_by) {
        remove_by(job->topology);
    }
    job->name = memory_format("%s%s", strrchr(path, '/') + 1, without_by ? " without by" : "");
    globfree(&found);
}

void job_case_finish(struct job_case *job)
{
    json_decref(job->file);
    free(job->name);
}

/* ---- Input ---- */

void job_case_create_topics(const struct job_case *job, struct sim_cluster *cluster,
                            int32_t partition_count)
{
    const char *name;
    json_t *source;
    json_object_foreach(json_object_get(job->topology, "sources"), name, source)
    {
        sim_topic_make(cluster, json_string_value(json_object_get(source, "topic")),
                       partition_count, false);
    }
    sim_topic_make(cluster, "out", 1, false);
}

static void format_key(char key[KEY_SIZE], size_t index)
{
    (void)snprintf(key, KEY_SIZE, "k%zu", index);
}

/* Finds a key of the partition that no record of "input" has. */
static void find_unmatched_key(char key[KEY_SIZE], int32_t partition, int32_t partition_count)
{
    int number = 0;
    do {
        (void)snprintf(key, KEY_SIZE, "other%d", number++);
    } while (hash_partition(key, strlen(key), partition_count) != partition);
}

/* The records that one entry of the input gives each key. */
struct change {
    char *value; /* It is NULL if there is only a tombstone. */
    int64_t value_ms;
    int64_t tombstone_ms; /* It is 0 if no tombstone follows. */
};

static struct change make_row(const struct job_case *job, const char *topic, json_int_t second)
{
    json_t *source = json_object_get(json_object_get(job->topology, "sources"), topic);
    int64_t time_ms = job_time_ms(second);
    if (json_object_get(source, "timestamp") == NULL) {
        return (struct change){
            memory_format("{\"at\": %lld, \"parent\": \"k%zu\"}", second, job->key_count - 1),
            time_ms};
    }
    AUTO_FREE char *row = memory_format("{\"at\": %lld, \"ms\": %" PRId64 "}", second, time_ms);
    bool unwraps = json_object_get(json_object_get(source, "format"), "unwrap") != NULL;
    return (struct change){unwraps ? memory_format("{\"op\": \"u\", \"after\": %s}", row)
                                   : memory_text(row),
                           time_ms + CONNECTOR_LAG_MS};
}

static struct change make_deletion(json_t *entry)
{
    int deleted = -1;
    int tombstone = -1;
    int padding = 0;
    ensure(json_unpack(entry, "{s?i, s?i, s?i !}", "deleted", &deleted, "tombstone", &tombstone,
                       "padding", &padding) == 0);
    struct change change = {.tombstone_ms = tombstone < 0 ? 0 : job_time_ms(tombstone)};
    if (deleted >= 0) {
        change.value = memory_format("{\"op\": \"d\", \"source\": {\"ts_ms\": %" PRId64
                                     "}, \"ts_ms\": %" PRId64 ", \"padding\": \"%*s\"}",
                                     job_time_ms(deleted), job_time_ms(deleted), padding, "");
        change.value_ms = job_time_ms(deleted) + CONNECTOR_LAG_MS;
    }
    return change;
}

static void feed_entry(const struct job_case *job, struct sim_cluster *cluster, const char *topic,
                       json_t *entry, enum job_keys keys, int later_ms)
{
    bool unmatched = keys != JOB_OWN_KEYS;
    int32_t partition_count = sim_partition_count(cluster, topic);
    ensure(partition_count > 0);
    struct change change = json_is_integer(entry) ? make_row(job, topic, json_integer_value(entry))
                                                  : make_deletion(entry);
    for (size_t i = 0; i < (unmatched ? (size_t)partition_count : job->key_count); i++) {
        char key[KEY_SIZE];
        if (unmatched) {
            find_unmatched_key(key, (int32_t)i, partition_count);
        } else {
            format_key(key, i);
        }
        int32_t partition = hash_partition(key, strlen(key), partition_count);
        if (keys == JOB_KEYS_ELSEWHERE && partition == hash_partition("k0", 2, partition_count)) {
            continue;
        }
        if (change.value != NULL) {
            (void)sim_append(cluster, topic, partition, bytes_of(key), bytes_of(change.value),
                             change.value_ms + later_ms);
        }
        if (change.tombstone_ms != 0) {
            (void)sim_append(cluster, topic, partition, bytes_of(key), (struct bytes){0},
                             change.tombstone_ms + later_ms);
        }
    }
    free(change.value);
}

void job_case_feed(const struct job_case *job, struct sim_cluster *cluster, json_t *times_by_topic,
                   enum job_keys keys, int later_ms)
{
    const char *topic;
    json_t *times;
    json_object_foreach(times_by_topic, topic, times)
    {
        for (size_t i = 0; i < json_array_size(times); i++) {
            feed_entry(job, cluster, topic, json_array_get(times, i), keys, later_ms);
        }
    }
}

/* ---- Results ---- */

/* Returns the list of a key's values, which it adds if there is none. */
static json_t *values_of(json_t *by_key, const char *key)
{
    if (json_object_get(by_key, key) == NULL) {
        ensure(json_object_set_new(by_key, key, json_array()) == 0);
    }
    return json_object_get(by_key, key);
}

static bool collect_result(void *by_key, const struct broker_record *record)
{
    AUTO_FREE char *key =
        memory_format("%.*s", (int)record->key.size, (const char *)record->key.data);
    json_t *value = record->value.data == NULL
                        ? json_null()
                        : json_loadb(record->value.data, record->value.size, 0, NULL);
    ensure(json_array_append_new(values_of(by_key, key), value) == 0);
    return true;
}

char *job_case_compare(const struct job_case *job, struct sim_cluster *cluster, size_t last_run)
{
    json_auto_t *expected = json_array();
    for (size_t i = 0; i <= last_run; i++) {
        json_t *results = json_object_get(json_array_get(job->runs, i), "results");
        ensure(json_array_extend(expected, results) == 0);
    }
    json_auto_t *by_key = json_object();
    sim_read_committed(cluster, "out", 0, collect_result, by_key);
    for (size_t i = 0; i < job->key_count; i++) {
        char key[KEY_SIZE];
        format_key(key, i);
        if (!json_equal(values_of(by_key, key), expected)) {
            AUTO_FREE char *found = json_dumps(values_of(by_key, key), JSON_COMPACT);
            AUTO_FREE char *wanted = json_dumps(expected, JSON_COMPACT);
            return memory_format("key %s has %s instead of %s", key, found, wanted);
        }
    }
    return json_object_size(by_key) == job->key_count ? NULL
                                                      : memory_text("an unknown key has results");
}
