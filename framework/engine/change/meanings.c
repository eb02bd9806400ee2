/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/meanings.h"

#include "base/log.h"
#include "engine/offset_metadata.h"

bool meanings_are_marked(const char *metadata)
{
    return metadata_find(metadata, METADATA_MEANINGS, 0, 0) > 0;
}

void meanings_mark(char metadata[BROKER_METADATA_SIZE])
{
    (void)metadata_add(metadata, METADATA_MEANINGS, 0, 1);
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
