/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removal: deletes all that a job has on its broker and on this machine, which are its internal
 * topics, the offsets of its groups, and its state directory. Sources and outputs stay.
 *
 * The offsets go after the topics, and the directory last. So a job whose removal was interrupted
 * refuses to start, and the removal can be repeated.
 */
#ifndef LEAT_ADMIN_REMOVAL_H
#define LEAT_ADMIN_REMOVAL_H

#include "admin/admin.h"
#include "base/text_list.h"

/** The caller sets `admin`, and zeroes the other fields. */
struct removal {
    struct admin admin;
    struct text_list topics, groups;
    char *directory;   /* It is NULL if this machine has no state of the job. */
    struct error loss; /* It is set if results that wait for a sink would be deleted. */
};

/** Finds what is to be deleted, and changes nothing. removal_finish is due in any case. */
enum status removal_plan(struct removal *removal, struct error *error);
/** Deletes it as soon as the groups are empty. Fails with ERROR_NOT_OWNER if they do not empty. */
enum status removal_execute(const struct removal *removal, struct error *error);
void removal_finish(struct removal *removal);

#endif
