/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of an export work with. */
#ifndef LEAT_ADMIN_EXPORT_CONTEXT_H
#define LEAT_ADMIN_EXPORT_CONTEXT_H

#include "admin/export/manifest.h"
#include "state/store.h"

/** The caller sets the first group of fields, and zeroes the others. */
struct export
{
    struct admin admin;
    const char *directory;
    /* This opens a store on this machine. If it is NULL, all state comes from the changelogs. */
    enum status (*store_open)(const char *directory, const struct store_options *options,
                              struct store **store, struct error *error);
    bool is_live; /* The job may run meanwhile (live.h). */

    struct manifest manifest;
    struct consumer *reader;
    size_t copied_count, task_count; /* A live export has made the first copy of so many tasks. */
};

#endif
