/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json_shapes.h"

#include <stdlib.h>

/* The first two limits bound the memory, and the third the cost of a text without known shape. */
enum { LEAD_LIMIT = 256, LEAD_SIZE_LIMIT = 128, OTHERS_LIMIT = 4 };

/* Scans in a round, with shapes and without. */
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

void leat_json_shapes_clear(struct json_shapes *shapes)
{
    free_leads(shapes->first);
    *shapes = (struct json_shapes){0};
}

/* A refusal costs about what a known shape gains. After the pause, the shapes are learnt anew. */
void leat_json_shapes_next_round(struct json_shapes *shapes)
{
    bool pauses = shapes->refusals > ROUND_SCANS / 4;
    if (pauses) {
        leat_json_shapes_clear(shapes);
    }
    shapes->paused = pauses;
    shapes->scans_left = pauses ? PAUSE_SCANS : ROUND_SCANS;
    shapes->refusals = 0;
}

struct json_lead *leat_json_shapes_add(struct json_shapes *shapes, struct json_lead **place,
                                       const char *text, size_t size)
{
    int others = 0;
    for (; *place != NULL; place = &(*place)->other) {
        others++;
    }
    bool fits = shapes->count < LEAD_LIMIT && size <= LEAD_SIZE_LIMIT && others < OTHERS_LIMIT;
    struct json_lead *lead = fits ? calloc(1, sizeof *lead + sizeof lead->mask + size) : NULL;
    if (lead == NULL) {
        shapes->refusals++;
        return NULL;
    }
    lead->size = size;
    memset(lead->mask, 0xff, size < sizeof lead->mask ? size : sizeof lead->mask);
    memcpy(lead->text, text, size);
    shapes->count++;
    return *place = lead;
}
