/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of earlier files that a reset would leave behind. A reset replaces the offsets that
 * name such a state, and no task of its file empties it. So a later file could take it for its own.
 */
#ifndef LEAT_ADMIN_RESET_LEFTOVERS_H
#define LEAT_ADMIN_RESET_LEFTOVERS_H

#include "admin/admin.h"
#include "base/text_list.h"

/** It begins as {0}. */
struct reset_leftovers {
    struct text_list sub_topologies; /* These have a changelog, which the file lacks. */
    struct text_list topics;         /* The repartitions of each one precede its changelog. */
};

/** Call this before the offsets are replaced. It changes nothing. */
enum status reset_leftovers_find(struct reset_leftovers *leftovers, const struct admin *admin,
                                 struct error *error);
/** Deletes this instance's stores, and then the topics. What a death leaves is found again. */
enum status reset_leftovers_delete(const struct reset_leftovers *leftovers,
                                   const struct admin *admin, struct error *error);
void reset_leftovers_finish(struct reset_leftovers *leftovers);

#endif
