/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what an import must know to overwrite a partition of a kept changelog. */
#ifndef LEAT_ADMIN_IMPORT_OLD_CHANGELOG_H
#define LEAT_ADMIN_IMPORT_OLD_CHANGELOG_H

#include "admin/import/context.h"
#include "engine/stores/audit.h"
#include "state/sorted_load.h"

struct old_changelog {
    struct sorted_load *keys; /* These are the keys of the changelog that have a value. */
    struct audit audit;       /* Its `sequence` is that of the last commit marker, or 0. */
    struct arena arena;
};

/** Fails if the changelog contradicts itself, since each later restore would find that too. `old`
 *  begins as {0}, and is to be finished in any case. `is_passive` is as in struct log_visitor. */
enum status old_changelog_read(struct old_changelog *old, const struct import *import,
                               struct broker_partition partition, bool is_passive,
                               struct error *error);
void old_changelog_finish(struct old_changelog *old);

#endif
