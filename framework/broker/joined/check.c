/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the stand-ins and their offsets still belong to the remote topics. See joined.h. */
#include "broker/joined/offsets.h"
#include "broker/log_check.h"

#include <inttypes.h>
#include <stdio.h>

enum { PATIENCE_MS = 10000 };

enum status joined_check_count(struct broker *broker, const char *topic, int32_t count,
                               struct error *error)
{
    const struct remote_topic *remote = joined_find(joined_of(broker), topic);
    ensure(remote != NULL);
    struct broker_topic stand_in;
    TRY(broker_topic_get(broker, remote->given.stand_in, &stand_in, error));
    if (count > stand_in.partition_count) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has grown from %" PRId32 " to %" PRId32
                         " partitions; give %s %" PRId32 " too: %s --partitions %" PRId32,
                         topic, stand_in.partition_count, count, remote->given.stand_in, count,
                         remote->given.grow_command, count);
    }
    if (count < stand_in.partition_count) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has %" PRId32 " partitions, but %s has %" PRId32
                         ": it was recreated, or is on another cluster than before. Correct the "
                         "address, or delete topic %s and run topology reset",
                         topic, count, remote->given.stand_in, stand_in.partition_count,
                         remote->given.stand_in);
    }
    return STATUS_OK;
}

/* An embedded broker has no id, so its records alone tell that the directory is another one. */
static enum status refuse_log(const struct joined *joined, const struct log_probe *probe,
                              struct error *error)
{
    const struct remote_topic *topic = joined_find(joined, probe->topic);
    const struct joined_cluster *cluster = &joined->clusters[topic->cluster];
    struct error cause;
    (void)log_refuse(probe->topic, probe->partition, probe->proof, &cause);
    AUTO_FREE char *rest = cluster->identity == 0
                               ? memory_format("Or " JOINED_OTHER_CLUSTER, cluster->name)
                               : memory_text("Nothing was processed. Run topology reset");
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "%s. %s, or set \"on_offset_lost\". For a sink plugin, delete topic %s first",
                     cause.text, rest, topic->given.stand_in);
}

/* Makes a probe of each remote offset whose reader would stop in a changed log. */
static enum status list_probes(struct joined *joined, const struct broker_group_offset *offsets,
                               size_t *count, struct log_note *notes, struct log_probe *probes,
                               struct error *error)
{
    const struct remote_topic *described = NULL;
    struct broker_topic facts = {0};
    size_t listed = 0;
    for (size_t i = 0; i < *count; i++) {
        const struct remote_topic *topic =
            joined_find(joined, joined_from_stand_in(joined, offsets[i].topic));
        if (topic == NULL) {
            continue;
        }
        struct broker_offset stored = {.offset = offsets[i].offset};
        struct broker_offset offset = {.topic = topic->given.name};
        (void)snprintf(stored.metadata, sizeof stored.metadata, "%s", offsets[i].metadata);
        TRY(offset_from_stand_in(joined, &offset, &stored, error));
        if (topic != described) {
            described = topic;
            facts.partition_count = 0;
            enum status status = broker_topic_get(&joined->base, topic->given.name, &facts, error);
            TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        }
        if (!topic->given.accepts_loss && offsets[i].partition < facts.partition_count) {
            notes[listed] = log_note_read(&offset);
            probes[listed] = (struct log_probe){.topic = topic->given.name,
                                                .partition = offsets[i].partition,
                                                .position = offset.offset,
                                                .note = &notes[listed],
                                                .awaited = true};
            listed++;
        }
    }
    *count = listed;
    return STATUS_OK;
}

enum status joined_check_offsets(struct broker *broker, const char *group, struct error *error)
{
    struct joined *joined = joined_of(broker);
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    TRY(broker_group_offsets(joined_home(joined), group, &arena, &offsets, &count, error));
    AUTO_FREE struct log_note *notes = memory_allocate((count + 1) * sizeof *notes);
    AUTO_FREE struct log_probe *probes = memory_allocate((count + 1) * sizeof *probes);
    TRY(list_probes(joined, offsets, &count, notes, probes, error));
    struct log_check *check = log_check_create(broker, joined->clock, PATIENCE_MS);
    log_check_compare(check, probes, count);
    log_check_destroy(check);
    for (size_t i = 0; i < count; i++) {
        if (probes[i].verdict == LOG_CHANGED) {
            return refuse_log(joined, &probes[i], error);
        }
    }
    return STATUS_OK;
}
