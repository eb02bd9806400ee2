/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/judged.h"

#include <stdio.h>
#include <string.h>

void judged_finish(struct judgements *judgements)
{
    for (size_t i = 0; i < JUDGED_LIMIT; i++) {
        buffer_finish(&judgements->items[i].timer);
    }
}

static bool is_of(const struct judged *judged, const struct unit *unit)
{
    return judged->input == unit->input && judged->offset == unit->offset &&
           strcmp(judged->task, unit->grant->task->name) == 0 &&
           bytes_equal((struct bytes){judged->timer.data, judged->timer.size}, unit->timer);
}

struct judged *judged_find(struct judgements *judgements, const struct unit *unit)
{
    uint32_t i = 0;
    while (i < judgements->count && !is_of(&judgements->items[i], unit)) {
        i += 1;
    }
    return i < judgements->count ? &judgements->items[i] : NULL;
}

struct judged *judged_note(struct judgements *judgements, const struct unit *unit,
                           struct random *random)
{
    struct judged *judged = judged_find(judgements, unit);
    if (judged != NULL) {
        return judged;
    }
    judged =
        &judgements->items[judgements->count < JUDGED_LIMIT ? judgements->count++
                                                            : random_below(random, JUDGED_LIMIT)];
    (void)snprintf(judged->task, sizeof judged->task, "%s", unit->grant->task->name);
    judged->input = unit->input;
    judged->offset = unit->offset;
    judged->timer.size = 0;
    buffer_append(&judged->timer, unit->timer.data, unit->timer.size);
    judged->late = 0;
    judged->bad = judged->stays = false;
    judged->cut = 0;
    return judged;
}

void judged_forget(struct judgements *judgements, struct judged *judged)
{
    ensure(judgements->count > 0);
    struct judged *last = &judgements->items[--judgements->count];
    struct judged spare = *judged;
    *judged = *last;
    *last = spare; /* with the memory of its buffer */
}
