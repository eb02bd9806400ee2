/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/past_topics.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/try.h"
#include "policy/continuation.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* ---- The list. Each line has a sink's group, a topic, and its log_identity. ---- */

static FILE *open_list(const struct sink *sink, const char *mode)
{
    if (!sink->options.lists_topics || sink_is_transactional(sink)) {
        return NULL;
    }
    const struct config *config = sink->options.graph->config;
    AUTO_FREE char *path = memory_format("%s/%s/%s/.sinks", config->state.directory,
                                         config->application, config->instance);
    return fopen(path, mode);
}

/* Sets `*last` to what the last line of the topic says. Returns false if it has none. */
static bool find_topic(const struct sink *sink, const char *topic, struct log_identity *last)
{
    FILE *file = open_list(sink, "re");
    if (file == NULL) {
        return false;
    }
    AUTO_FREE char *head = memory_format("%s %s ", sink->config->group, topic);
    bool found = false;
    char line[4 * BROKER_TOPIC_SIZE];
    while (fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, head, strlen(head)) == 0) {
            char *rest = NULL;
            last->cluster = (uint32_t)strtoul(line + strlen(head), &rest, 10);
            last->topic = (uint32_t)strtoul(rest, NULL, 10);
            found = true;
        }
    }
    (void)fclose(file);
    return found;
}

/* An embedded broker has no id and only counts its topics, so its directory stands for it. */
static struct log_identity identify(const struct sink *sink, const char *topic)
{
    const struct config_broker *broker = &sink->options.graph->config->broker;
    struct log_identity identity = broker_log_identity(sink->options.broker, topic);
    struct statx facts = {0};
    if (identity.cluster == 0 && broker->kind == CONFIG_BROKER_LOCAL &&
        statx(AT_FDCWD, broker->directory, 0, STATX_INO | STATX_BTIME, &facts) == 0) {
        const int64_t parts[] = {(int64_t)facts.stx_ino, facts.stx_btime.tv_sec,
                                 facts.stx_btime.tv_nsec};
        identity.cluster = hash_crc32c(0, parts, sizeof parts);
    }
    return identity;
}

static bool is_other_log(struct log_identity one, struct log_identity other)
{
    return (one.cluster != other.cluster && one.cluster != 0 && other.cluster != 0) ||
           (one.topic != other.topic && one.topic != 0 && other.topic != 0);
}

void past_topics_add(const struct sink *sink, const char *topic)
{
    FILE *file = open_list(sink, "ae");
    if (file == NULL) {
        return;
    }
    struct log_identity former = {0}, present = identify(sink, topic);
    if (!find_topic(sink, topic, &former) || is_other_log(former, present)) {
        (void)fprintf(file, "%s %s %" PRIu32 " %" PRIu32 "\n", sink->config->group, topic,
                      present.cluster, present.topic);
    }
    (void)fclose(file);
}

/* ---- The check ---- */

static enum status count_offsets(const struct sink *sink, const char *topic,
                                 int32_t partition_count, int64_t *count, struct error *error)
{
    for (int32_t p = 0; p < partition_count; p++) {
        int64_t first = 0, end = 0;
        TRY(broker_log_range(sink->options.broker, topic, p, &first, &end, error));
        *count += end - first;
    }
    return STATUS_OK;
}

enum status past_topics_check(const struct sink *sink, const char *topic, int32_t partition_count,
                              struct error *error)
{
    const struct config_source *source = sink->source;
    enum config_start start = source == NULL ? CONFIG_START_EARLIEST : source->start;
    struct log_identity former = {0};
    if (start == CONFIG_START_STOP || !find_topic(sink, topic, &former)) {
        return STATUS_OK;
    }
    /* No record of a recreated topic was written. */
    bool is_recreated = is_other_log(former, identify(sink, topic));
    int64_t count = 0;
    TRY(count_offsets(sink, topic, partition_count, &count, error));
    if (count == 0 || (is_recreated && start == CONFIG_START_EARLIEST)) {
        return STATUS_OK;
    }
    AUTO_FREE char *loss = memory_format(
        "sink \"%s\" has lost its offsets of topic %s: they have expired or were deleted, or the "
        "topic was recreated. Its up to %" PRId64 " records are %s",
        sink->config->name, topic, count,
        start == CONFIG_START_LATEST ? "skipped, also those that were never written"
                                     : "written from the beginning, so some may be written twice");
    if (continuation_accepts_loss(sink->options.continuation)) {
        continuation_note_loss(sink->options.continuation, loss);
    } else if (source != NULL && config_source_may_start_again(source)) {
        log_warn("outlet", "%s", loss);
    } else {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "%s. To accept that, run once with --accept-loss; or choose the place "
                         "with topology reset FILE --sink %s --to TIME --execute",
                         loss, sink->config->name);
    }
    return STATUS_OK;
}
