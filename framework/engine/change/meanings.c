/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/meanings.h"

#include "base/log.h"
#include "base/try.h"
#include "engine/offset_metadata.h"

#include <string.h>

bool meanings_are_marked(const char *metadata)
{
    return metadata_find(metadata, METADATA_MEANINGS, 0, 0) > 0;
}

void meanings_mark(char metadata[BROKER_METADATA_SIZE])
{
    (void)metadata_add(metadata, METADATA_MEANINGS, 0, 1);
}

enum status meanings_of_sinks(const struct graph *graph, struct broker *broker, bool *are_old,
                              struct error *error)
{
    AUTO(arena_finish) struct arena arena;
    arena_init(&arena, 0);
    bool has_run = false, is_marked = false;
    for (size_t s = 0; s < graph->config->sink_count; s++) {
        const char *group = graph->config->sinks[s].group;
        const struct broker_group_offset *offsets = NULL;
        size_t count = 0;
        TRY(group == NULL ? STATUS_OK
                          : broker_group_offsets(broker, group, &arena, &offsets, &count, error));
        for (size_t i = 0; i < count; i++) {
            has_run |= strstr(offsets[i].metadata, "position=") != NULL;
            is_marked |= strstr(offsets[i].metadata, PLAN_MEANINGS_OF_SINK) != NULL;
        }
    }
    *are_old = has_run && !is_marked;
    return STATUS_OK;
}

enum status meanings_refuse(const struct plan *plan, struct error *error)
{
    size_t count = plan->changed_meanings.count;
    for (size_t i = 0; i < count; i++) {
        log_error("upgrade", "%s", plan->changed_meanings.items[i]);
    }
    if (count == 0) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "the job has last run on 0.6.0 or older, and %s above now %s something else. "
                     "To go on with the state: write the old meaning where you want it, stop all "
                     "instances, and run once with --keep-state. To compute all results again: "
                     "empty the outputs and run topology reset FILE --to beginning --execute. "
                     "Nothing was processed.",
                     count == 1 ? "the place" : "the places", count == 1 ? "means" : "mean");
}
