/* SPDX-License-Identifier: Apache-2.0 */
/* Schema of plugins: adds the installed operators and sink plugins to the JSON Schema of the
 * topology file, so that an editor completes `use` and checks `params`. */
#ifndef LEAT_CLI_SCHEMA_PLUGINS_H
#define LEAT_CLI_SCHEMA_PLUGINS_H

#include "plugin/plugin.h"

#include <jansson.h>

/** `schema` is that of config_schema. A node that uses another plugin stays valid. */
void schema_add_plugin(json_t *schema, const struct plugin *plugin);

#endif
