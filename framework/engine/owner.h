/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Owner: what the metadata of a committed offset says: who committed it, and which state belongs to
 * it.
 *
 *   <transactional.id> <sequence> <published> <record time> <entry>...
 *
 * One blank stands between them, "-" means none. The sequence is that of the stamp in the same
 * transaction: offsets alone prove no state, since a timer changes the state and no offset. The two
 * times are event time in ms: the smallest that the task has published, and how far this partition
 * has come (watermark.h). An older version wrote the id alone.
 *
 * An entry is a letter, the hash of a node's name in 8 hex digits, "=" and a number. It is left out
 * where one of the two times stands for it, so an older version's metadata need no migration.
 *
 * `topology reset` writes OWNER_RESET instead: the task begins anew at this offset, and no state
 * belongs to it, whatever the changelog holds.
 */
#ifndef LEAT_ENGINE_OWNER_H
#define LEAT_ENGINE_OWNER_H

#include "broker/broker.h"

#define OWNER_RESET "=reset"

enum {
    OWNER_NO_SEQUENCE = -1, /* a task without state, or an older version */
    OWNER_EMPTY_STATE = 0,  /* the state that belongs to the offset is the empty one */
    OWNER_NO_TIME = -1,
    OWNER_ID_SIZE = 273
};

enum owner_entry {
    OWNER_PUBLISHED = 'p', /* the fired time of a timed node or repartition; else <published> */
    OWNER_ASSIGNED = 'a',  /* the largest time that the node assigned; else the smaller of both */
    OWNER_CLOSED = 'c'     /* 1: no timer at or above the node has a result left to release */
};

struct owner {
    bool known;                     /* false: nothing is committed, or not by this application */
    bool reset;                     /* OWNER_RESET; then it is not known */
    int64_t sequence;               /* or OWNER_NO_SEQUENCE */
    int64_t published, record_time; /* or OWNER_NO_TIME */
    char id[OWNER_ID_SIZE];
};

void owner_write(char text[BROKER_METADATA_SIZE], const char *id, int64_t sequence,
                 int64_t published, int64_t record_time);
/** Appends an entry. False: it does not fit. */
bool owner_add(char text[BROKER_METADATA_SIZE], enum owner_entry entry, uint32_t hash,
               int64_t number);
/** The number of an entry, or `otherwise`. */
int64_t owner_find(const char *text, enum owner_entry entry, uint32_t hash, int64_t otherwise);
void owner_read(struct owner *owner, const char *text, const char *application);
/** The name of the instance that committed; the owner is known. */
void owner_instance(const struct owner *owner, char name[BROKER_METADATA_SIZE]);
/** Whether two transactional ids are of workers of one instance. */
bool owner_same_instance(const char *id, const char *other);

#endif
