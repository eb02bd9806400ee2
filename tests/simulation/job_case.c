/* SPDX-License-Identifier: Apache-2.0 */
#include "job_case.h"

#include "base/hash.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define START_MS INT64_C(1600002000000) /* This is a full hour, before the simulated clock. */

enum { DEFAULT_KEY_COUNT = 6, KEY_SIZE = 48 };

void job_case_init(struct job_case *job, uint64_t number)
{
    glob_t found;
    ensure(glob(JOB_CASES_DIRECTORY "/*.json", 0, NULL, &found) == 0);
    const char *path = found.gl_pathv[number % found.gl_pathc];
    json_error_t error;
    const char *about = NULL;
    int key_count = DEFAULT_KEY_COUNT;
    job->partition_count = job->workers = 0;
    job->file = json_load_file(path, JSON_REJECT_DUPLICATES, &error);
    if (job->file == NULL ||
        json_unpack_ex(job->file, &error, JSON_STRICT, "{s:s, s?i, s?i, s?i, s:o, s:o}", "about",
                       &about, "keys", &key_count, "partitions", &job->partition_count, "workers",
                       &job->workers, "topology", &job->topology, "runs", &job->runs) != 0) {
        (void)fprintf(stderr, "%s: %s\n", path, error.text);
        abort();
    }
    ensure(key_count > 0 && json_array_size(job->runs) > 0);
    job->key_count = (size_t)key_count;
    job->name = memory_text(strrchr(path, '/') + 1);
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

static void feed_at(const struct job_case *job, struct sim_cluster *cluster, const char *topic,
                    json_int_t second, bool unmatched, int later_ms)
{
    int32_t partition_count = sim_partition_count(cluster, topic);
    ensure(partition_count > 0);
    AUTO_FREE char *value =
        memory_format("{\"at\": %lld, \"parent\": \"k%zu\"}", second, job->key_count - 1);
    for (size_t i = 0; i < (unmatched ? (size_t)partition_count : job->key_count); i++) {
        char key[KEY_SIZE];
        if (unmatched) {
            find_unmatched_key(key, (int32_t)i, partition_count);
        } else {
            format_key(key, i);
        }
        (void)sim_append(cluster, topic, hash_partition(key, strlen(key), partition_count),
                         bytes_of(key), bytes_of(value), START_MS + second * 1000 + later_ms);
    }
}

void job_case_feed(const struct job_case *job, struct sim_cluster *cluster, json_t *times_by_topic,
                   bool unmatched, int later_ms)
{
    const char *topic;
    json_t *times;
    json_object_foreach(times_by_topic, topic, times)
    {
        for (size_t i = 0; i < json_array_size(times); i++) {
            feed_at(job, cluster, topic, json_integer_value(json_array_get(times, i)), unmatched,
                    later_ms);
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
