/* SPDX-License-Identifier: Apache-2.0 */
/* The name that a user may have meant, for messages about a field that is missing. */
#ifndef LEAT_RECORD_SIMILAR_H
#define LEAT_RECORD_SIMILAR_H

#include "leat/json.h"

enum { LEAT_SIMILAR_SIZE = 128, LEAT_SIMILAR_EDIT = 4 /* the distance of one edit */ };

/** All zero before the first search. */
struct leat_similar {
    char path[LEAT_SIMILAR_SIZE]; /* as a topology file names the field; "" if there is none */
    size_t distance;
    /* These count the texts that were offered, the fields that were read, and their distances. */
    uint32_t calls, visited, measured;
    uint32_t compared[64]; /* hashes of paths that were compared already, each in its slot */
};

/** Looks through the fields of a scanned text, nested ones too. Returns true if one is more similar
 *  to `name` than the one that `similar` held, and then holds that. Each call with one
 *  `similar` has the same `name`. After many fields, it looks into ever fewer texts. */
bool leat_json_similar(leat_bytes text, const char *name, struct leat_similar *similar);
/** The edit distance. To add, drop or change a letter or to swap two costs LEAT_SIMILAR_EDIT, and a
 *  change of case 1. It compares at most LEAT_SIMILAR_SIZE bytes. */
size_t leat_similar_distance(const char *wanted, const char *name);

#endif
