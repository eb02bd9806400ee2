/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the global names of a plugin that the dynamic loader has bound to a library of the host.
 * The loader searches the program and its libraries first, so zlib's crc32 replaces a plugin's own,
 * unless the plugin was linked with -Bsymbolic or hides that name.
 */
#ifndef LEAT_PLUGIN_COLLISIONS_H
#define LEAT_PLUGIN_COLLISIONS_H

#include "plugin/plugin.h"

/** Returns a warning with those names and the fix, or NULL if there are none. Free it. */
char *collisions_describe(const struct plugin *plugin);

#endif
