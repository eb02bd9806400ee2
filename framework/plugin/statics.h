/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the static, global and thread-local variables of a plugin. A restart in a test keeps the
 * plugin loaded, and so keeps values that a real restart loses. One thread makes all calls.
 */
#ifndef LEAT_PLUGIN_STATICS_H
#define LEAT_PLUGIN_STATICS_H

#include "plugin/plugin.h"

struct statics;

/** Returns NULL if the plugin's file cannot be read. The plugin must outlive the result. */
struct statics *statics_create(const struct plugin *plugin);
/** Takes NULL. */
void statics_destroy(struct statics *statics);
/** Remembers the present values. */
void statics_remember(struct statics *statics);
/** Returns the name of a variable that has changed since, or NULL. The name is empty if the plugin
 *  is stripped, and lives as long as `statics`. */
const char *statics_find_changed(const struct statics *statics);

#endif
