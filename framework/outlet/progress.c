/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/progress.h"

#include "base/hash.h"
#include "topology/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void progress_write(const struct progress *progress, const char *instance,
                    struct broker_offset *offset)
{
    char version[32] = "";
    char intent[32] = "";
    char revision[32] = "";
    if (progress->version > 0) {
        (void)snprintf(version, sizeof version, " version=%" PRId64, progress->version);
    }
    if (progress->intent > 0) {
        (void)snprintf(intent, sizeof intent, " intent=%" PRId64, progress->intent);
    }
    if (progress->revision > 0) {
        (void)snprintf(revision, sizeof revision, " revision=%d", progress->revision);
    }
    *offset = (struct broker_offset){progress->topic, progress->partition, progress->offset, ""};
    /* `topology lag` shows the instance, which must come last. */
    (void)snprintf(offset->metadata, sizeof offset->metadata,
                   "position=%" PRId64 " mark=%" PRId64 "@%" PRId64 "%s%s%s%s" PLAN_MEANINGS_OF_SINK
                   " instance=%s",
                   progress->position, progress->mark, progress->mark_ms,
                   progress->has_time < 0 ? ""
                   : progress->has_time   ? " timed=1"
                                          : " timed=0",
                   version, intent, revision, instance);
    log_note_write(&progress->note, offset);
}

void progress_read(struct progress *progress, const struct broker_offset *committed)
{
    progress->position = progress->offset = committed->offset;
    progress->note = log_note_read(committed);
    progress->mark = progress->has_time = -1;
    progress->version = progress->intent = progress->revision = 0;
    int fields =
        sscanf(committed->metadata, "position=%" SCNd64 " mark=%" SCNd64 "@%" SCNd64 " timed=%d",
               &progress->position, &progress->mark, &progress->mark_ms, &progress->has_time);
    const char *version = fields >= 3 ? strstr(committed->metadata, " version=") : NULL;
    if (version != NULL) {
        (void)sscanf(version, " version=%" SCNd64 " intent=%" SCNd64, &progress->version,
                     &progress->intent);
    }
    const char *revision = fields >= 3 ? strstr(committed->metadata, " revision=") : NULL;
    if (revision != NULL) {
        (void)sscanf(revision, " revision=%d", &progress->revision);
    }
}

/* W13: under its old version, a batch could not win over what was written since. */
void progress_reset(struct progress *progress, int64_t offset)
{
    *progress = (struct progress){progress->topic,
                                  progress->partition,
                                  offset,
                                  offset,
                                  .mark = -1,
                                  .has_time = -1,
                                  .version = progress->version,
                                  .revision = progress->revision};
}

static uint32_t hash_number(uint32_t crc, int64_t number)
{
    uint8_t bytes[8]; /* little-endian */
    for (int i = 0; i < 8; i++) {
        bytes[i] = (uint8_t)((uint64_t)number >> (8 * i));
    }
    return hash_crc32c(crc, bytes, sizeof bytes);
}

/* Databases have stored this hash, so it never changes. */
int64_t position_hash(const struct broker_record *record)
{
    uint32_t crc = 0;
    const struct bytes *const parts[] = {&record->key, &record->value};
    for (int i = 0; i < 2; i++) {
        bool null = parts[i]->data == NULL;
        crc = hash_number(crc, null ? -1 : (int64_t)parts[i]->size);
        crc = null ? crc : hash_crc32c(crc, parts[i]->data, parts[i]->size);
    }
    crc = hash_number(crc, record->timestamp_ms);
    return crc == 0 ? 1 : crc;
}
