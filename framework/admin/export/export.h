/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An *export* is a directory with all that a stopped job needs to go on: the state of each task, the
 * committed offsets that belong to it, and what `topology import` needs to refuse a wrong use.
 * docs/internals/protocol.md has the steps.
 */
#ifndef LEAT_ADMIN_EXPORT_EXPORT_H
#define LEAT_ADMIN_EXPORT_EXPORT_H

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

    struct manifest manifest;
    struct consumer *reader;
};

/** Writes the export, and removes its files again after an error. STATUS_BAD_CONFIG: the directory
 *  is not empty. export_finish is due in any case. */
enum status export_run(struct export *export, struct error *error);
void export_finish(struct export *export);

/** Returns the exported topic of this name that tasks read, or NULL. */
const struct exported_input *export_find_input(const struct manifest *manifest, const char *topic);
/** Returns whether a sink of the file may write this topic, or it takes the dead letters. */
bool export_is_output(const struct config *config, const char *topic);
/** Hashes a database sink's plugin, and the parameters that say where it writes. */
uint32_t export_hash_destination(const struct config_sink *sink);

#endif
