/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json/json_layouts.h"

#include <stdlib.h>

/* The first two limits bound the memory, and the third the cost of a text without known layout. */
enum { LEAD_LIMIT = 256, LEAD_SIZE_LIMIT = 128, OTHERS_LIMIT = 4 };

/* Scans in a round, with layouts and without. */
enum { ROUND_SCANS = 256, PAUSE_SCANS = 16384 };

static void free_leads(struct json_lead *lead)
{
    if (lead != NULL) {
        free_leads(lead->next);
        free_leads(lead->inner);
        free_leads(lead->other);
        free(lead);
    }
}

void leat_json_layouts_clear(struct json_layouts *layouts)
{
    free_leads(layouts->first);
    *layouts = (struct json_layouts){0};
}

/* A refusal costs about what a known layout gains. After the pause, the layouts are learnt anew. */
void leat_json_layouts_next_round(struct json_layouts *layouts)
{
    bool pauses = layouts->refusals > ROUND_SCANS / 4;
    if (pauses) {
        leat_json_layouts_clear(layouts);
    }
    layouts->paused = pauses;
    layouts->scans_left = pauses ? PAUSE_SCANS : ROUND_SCANS;
    layouts->refusals = 0;
}

struct json_lead *leat_json_layouts_add(struct json_layouts *layouts, struct json_lead **place,
                                        const char *text, size_t size, uint32_t wanted)
{
    int others = 0;
    for (; *place != NULL; place = &(*place)->other) {
        others++;
    }
    bool fits =
        layouts->count < LEAD_LIMIT + wanted && size <= LEAD_SIZE_LIMIT && others < OTHERS_LIMIT;
    struct json_lead *lead = fits ? calloc(1, sizeof *lead + sizeof lead->mask + size) : NULL;
    if (lead == NULL) {
        layouts->refusals++;
        return NULL;
    }
    lead->size = size;
    memset(lead->mask, 0xff, size < sizeof lead->mask ? size : sizeof lead->mask);
    memcpy(lead->text, text, size);
    layouts->count++;
    return *place = lead;
}
