/* SPDX-License-Identifier: Apache-2.0 */
/* Sample topics: which topic each file fills, and which real topics are read. See sample.h. */
#include "cli/topic_lists.h"
#include "cli/try/sample.h"
#include "engine/setup/settings.h"
#include "topology/patterns.h"

static void add_topic(struct config *config, struct config_source *source, const char *topic)
{
    if (config_source_lists(source, topic)) {
        return;
    }
    const char **topics =
        (const char **)arena_take(config->arena, (source->topic_count + 1) * sizeof *topics);
    for (size_t i = 0; i < source->topic_count; i++) {
        topics[i] = source->topics[i];
    }
    topics[source->topic_count++] = arena_copy(config->arena, topic, strlen(topic) + 1);
    source->topics = topics;
}

static bool is_taken(const struct config *config, const struct config_source *source,
                     const char *topic)
{
    for (size_t i = 0; i < config->source_count; i++) {
        if (&config->sources[i] != source && config_source_lists(&config->sources[i], topic)) {
            return true;
        }
    }
    return false;
}

/* A pattern names no topic, so its files fill one that is called as the source. */
static const char *default_topic(struct config *config, const struct config_source *source)
{
    if (source->pattern.text == NULL) {
        return source->topics[0];
    }
    AUTO(buffer_finish) struct buffer name = {0};
    buffer_append_text(&name, source->name);
    while (is_taken(config, source, buffer_text(&name))) {
        buffer_append_text(&name, "_");
    }
    return arena_copy(config->arena, buffer_text(&name), name.size + 1);
}

enum status sample_open_broker(struct sample *sample, const struct config *config,
                               const struct config_source *source, struct error *error)
{
    const struct config_cluster *cluster = NULL;
    if (sample->real == NULL) {
        TRY(config_parse_again(config, TRY_MODE_READ, &sample->real, error));
    }
    if (source->cluster != NULL) {
        TRY(config_find_cluster(sample->real, source->cluster, &cluster, error));
    }
    if (sample->broker != NULL && sample->cluster == cluster) {
        return STATUS_OK;
    }
    consumer_close(sample->consumer);
    broker_close(sample->broker);
    sample->consumer = NULL;
    sample->broker = NULL;
    sample->cluster = cluster;
    if (settings_open_cluster(sample->real, cluster, SETTINGS_READ, &sample->broker, error) !=
        STATUS_OK) {
        return error_prefix(error, "source \"%s\" has no file (--input %s=PATH), so it reads %s",
                            source->name, source->name,
                            cluster == NULL ? "the job's broker" : "its cluster");
    }
    return STATUS_OK;
}

static enum status list_real_topics(const struct sample *sample, struct config *config,
                                    size_t index, struct error *error)
{
    struct config_source *source = &config->sources[index];
    AUTO(text_list_finish) struct text_list names = {0};
    TRY(topic_names_await(sample->broker, sample->real,
                          settings_connect_timeout(sample->real, SETTINGS_READ), &names, error));
    for (size_t i = 0; i < names.count; i++) {
        if (patterns_source_reads(config, source, names.items[i]) &&
            !is_taken(config, source, names.items[i])) {
            add_topic(config, source, names.items[i]);
        }
    }
    return source->topic_count > 0
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                           "no topic matches the pattern \"%.200s\" of source \"%s\"; --input "
                           "%s=PATH reads a file in their place",
                           source->pattern.text, source->name, source->name);
}

enum status sample_choose_topics(struct sample *sample, struct config *config, struct error *error)
{
    for (size_t i = 0; i < config->source_count; i++) {
        struct config_source *source = &config->sources[i];
        source->topic_count = source->pattern.text == NULL ? source->topic_count : 0;
    }
    for (size_t i = 0; i < sample->file_count; i++) {
        struct sample_file *file = &sample->files[i];
        struct config_source *source = &config->sources[file->source];
        file->topic = file->topic == NULL ? default_topic(config, source) : file->topic;
        add_topic(config, source, file->topic);
    }
    for (size_t i = 0; i < config->source_count; i++) {
        if (sample_has_files(sample, i)) {
            continue;
        }
        TRY(sample_open_broker(sample, config, &config->sources[i], error));
        if (config->sources[i].pattern.text != NULL) {
            TRY(list_real_topics(sample, config, i, error));
        }
    }
    return STATUS_OK;
}
