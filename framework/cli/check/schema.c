/* SPDX-License-Identifier: Apache-2.0 */
/* Schema: the JSON Schema of the topology file. It is JSON with and without --json. */
#include "cli/check/schema_plugins.h"
#include "cli/cli.h"

#include <stdio.h>
#include <stdlib.h>

static int run_schema(const struct command_line *line)
{
    (void)line;
    struct plugin **plugins = NULL;
    size_t count = 0;
    plugin_catalogue(NULL, &plugins, &count);
    AUTO_FREE char *keys = config_schema();
    json_t *schema = json_loads(keys, 0, NULL);
    ensure(schema != NULL);
    for (size_t i = 0; i < count; i++) {
        schema_add_plugin(schema, plugins[i]);
        plugin_unload(plugins[i]);
    }
    free((void *)plugins);
    (void)json_dumpf(schema, stdout, JSON_INDENT(2));
    (void)putchar('\n');
    json_decref(schema);
    return EXIT_DONE;
}

const struct command command_schema = {
    .name = "schema",
    .arguments = "",
    .summary = "Prints the JSON Schema of the topology file, with the operators and sink plugins "
               "that are found.",
    .run = run_schema,
};
