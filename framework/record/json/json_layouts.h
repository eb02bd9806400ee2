/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Layouts: the names and punctuation of the objects that the scanner has seen. Most records repeat
 * those of an earlier one, and comparing bytes is cheaper than scanning a name and looking it up.
 *
 * The *lead* of a member is all from the opening brace, or from the end of the previous value, to
 * the member's own value, such as `, "price": `. Layouts are a trie of leads. A lead was scanned
 * when it was added, so equal bytes at the same place of the trie are valid and mean the same.
 */
#ifndef LEAT_RECORD_JSON_LAYOUTS_H
#define LEAT_RECORD_JSON_LAYOUTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct json_lead {
    struct json_lead *next;      /* what has followed the value */
    struct json_lead *inner;     /* what the value began with, where it was an object */
    struct json_lead *other;     /* what else has stood in the place of this lead */
    struct leat_json_pick *pick; /* takes the value; may be NULL */
    size_t size;
    uint64_t mask[2]; /* has the bits of those of the first 16 bytes that belong to the lead */
    bool spaced;      /* It has white space outside the name. */
    char text[];      /* at least 16 bytes, filled up with zeros */
};

/** All zero is empty. Layouts point into one tree of picks: clear them when that changes. */
struct json_layouts {
    struct json_lead *first;
    uint32_t count;
    int32_t scans_left; /* of the present round */
    uint32_t refusals;  /* how often a lead was not added in it */
    bool paused;        /* It scans without layouts. */
};

void leat_json_layouts_clear(struct json_layouts *layouts);

/** Adds a lead to those at `*place`. NULL if a limit is reached or memory is short. The limit
 *  grows with the number of the object's fields that are `wanted`. */
struct json_lead *leat_json_layouts_add(struct json_layouts *layouts, struct json_lead **place,
                                        const char *text, size_t size, uint32_t wanted);

void leat_json_layouts_next_round(struct json_layouts *layouts);

/** Call it before each scan. False: of late too many texts had no known layout, so scan plainly. */
static inline bool json_layouts_begin_scan(struct json_layouts *layouts)
{
    if (--layouts->scans_left < 0) {
        leat_json_layouts_next_round(layouts);
    }
    return !layouts->paused;
}

/** The one of `lead` and its others that the text begins with, or NULL. */
static inline struct json_lead *json_lead_find(struct json_lead *lead, const char *at,
                                               const char *end)
{
    size_t room = (size_t)(end - at);
    uint64_t is[2], was[2];
    if (__builtin_expect(room < sizeof is, 0)) {
        while (lead != NULL && (lead->size > room || memcmp(at, lead->text, lead->size) != 0)) {
            lead = lead->other;
        }
        return lead;
    }
    memcpy(is, at, sizeof is);
    for (; lead != NULL; lead = lead->other) {
        memcpy(was, lead->text, sizeof was);
        if ((is[0] & lead->mask[0]) == was[0] && (is[1] & lead->mask[1]) == was[1] &&
            (lead->size <= sizeof is ||
             (lead->size <= room && memcmp(at, lead->text, lead->size) == 0))) {
            break;
        }
    }
    return lead;
}

#endif
