/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The time zone of a job: what the file says of zones, and how sources and outputs get
 * them. calendar.h does the same for expressions.
 *
 * Within a job, a TIMESTAMP is in UTC and has no offset, whatever `time_zone` is. The generated
 * nodes do not get that key, and their SQL names the zone only where it needs one. So only their
 * signatures change with the zone, and keys keep their bytes.
 */
#ifndef LEAT_SQL_JOB_ZONES_H
#define LEAT_SQL_JOB_ZONES_H

#include "relation.h"

/** Finds the job's zone, or else a zone that the file mentions. */
void zones_begin(struct job *job);
/** Keeps the file's `time_zone` from the generated nodes, and names the columns that 0.6.0 may have
 *  left local. All reads must have been marked. */
void zones_end(struct job *job);
/** Returns whether the name is that of a zone other than UTC. Takes NULL. */
bool zones_is_local(const char *name);
/** Returns an option of a source with the values of its variables, or NULL. A SET wins. */
const char *zones_find_option(struct job *job, const struct job_statement *source, const char *key);
/** Returns SQL that computes the outermost operation of `sql` in the zone. */
const char *zones_apply(struct job *job, const char *zone, const char *sql);
/** Gives a declared column its zone. If its SQL may get a text that the source has not converted,
 *  that SQL reads the text in the zone. */
void zones_declare(struct job *job, const struct job_statement *statement, struct column *column);
/** Lets the SQL of a declared column do so in any case. */
void zones_take_unconverted(struct job *job, struct column *column);
/** Returns a node with the rows of a view, in which the times have the offset of the job's zone.
 *  With a `name`, it adds a node of that name even if there are no times. */
const char *zones_show(struct job *job, struct relation view, const char *name, const char *at);
/** Returns whether the type is an instant, or has one at any depth. */
bool zones_has_instant(const struct type *type);
/** Returns the SQL of the value in which each instant has the offset of the job's zone. */
const char *zones_add_offsets(struct job *job, const char *sql, const struct type *type);

#endif
