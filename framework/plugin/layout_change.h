/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a build of a keyed operator can read the structs of another, and converts them by
 * the names of their members. The check before a job's start and each task use the same rules.
 */
#ifndef LEAT_PLUGIN_LAYOUT_CHANGE_H
#define LEAT_PLUGIN_LAYOUT_CHANGE_H

#include "plugin/plugin.h"

enum layout_change {
    LAYOUT_SAME,
    LAYOUT_ADOPTED,   /* The stored layout has no members, and its bytes are taken as they are. */
    LAYOUT_CONVERTED, /* The members are converted, or `upgrade` is called. */
    LAYOUT_REFUSED
};

/** This ends a refusal that no other version of the plugin can avoid. */
#define LAYOUT_START_EMPTY                                                                         \
    "go back to that version, or give the node a new name to start it empty with --accept-loss. "  \
    "To compute all "                                                                              \
    "results again, run topology reset FILE --to beginning --execute"

/** Compares the plugin's layout with that of the last build, and appends to `text` what users must
 *  know. Some keys may still have `oldest_format`. */
enum layout_change layout_compare(const struct plugin *plugin, const struct layout *stored,
                                  uint32_t oldest_format, struct buffer *text);
/** Fills a struct of the layout `to` from one of the layout `from`. Both have members. */
void layout_convert(const struct layout *from, const uint8_t *old, const struct layout *to,
                    uint8_t *converted);

#endif
