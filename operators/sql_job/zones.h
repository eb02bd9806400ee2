/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows the times of sources with timestamp_zone through a job, and chooses their zone.
 *
 * The time column of such a source is always in UTC. Release 0.5.0 left each *other* TIMESTAMP in
 * local time, which is right until it *meets* a time in UTC. So the others are converted only then,
 * and not if a key is made of them, since stored keys keep their bytes. The standard dialect always
 * converts them.
 */
#ifndef LEAT_SQL_JOB_ZONES_H
#define LEAT_SQL_JOB_ZONES_H

#include "scope.h"

struct other_times {
    bool are_read, are_local;
};

struct zoned zones_unite(struct zoned one, struct zoned other);
/** Marks the lineage of a source's columns. */
void zones_declare(struct job *job, const struct definition *source);
/** Notes how a checked expression uses times, and returns those of its result. */
struct zoned zones_follow(const struct scope *scope, const struct node *node);
/** Notes that a key has this value, or that a join compares these values. */
void zones_note_key(struct job *job, struct zoned value);
/** Chooses the zone of the other times, and tells the user. All reads must have been marked. */
struct other_times zones_choose(struct job *job);

#endif
