/* SPDX-License-Identifier: Apache-2.0 */
#include "task/program/program_functions.h"

#include "base/log.h"
#include "base/try.h"
#include "plugin/collisions.h"

#include <string.h>

static enum status add_rows(const struct plugin *plugin, const struct place *place,
                            struct leat_user_functions *functions, struct error *error)
{
    if (plugin->kind != PLUGIN_FUNCTIONS) {
        return place_error(place, error,
                           "expected a plugin with functions (leat/function.h), found the %s "
                           "\"%s\"; name it in %s",
                           plugin_kind_name(plugin->kind), plugin->descriptor.name,
                           plugin->kind == PLUGIN_OUTLET ? "sinks" : "operators");
    }
    for (size_t i = 0; i < functions->count; i++) {
        for (uint32_t f = 0; f < plugin->function_count; f++) {
            if (strcmp(functions->rows[i].name, plugin->functions[f].name) == 0) {
                return place_error(place, error,
                                   "%s has the function %s, and so has an earlier plugin of the "
                                   "list; rename one, or leave one plugin out",
                                   plugin->file, plugin->functions[f].name);
            }
        }
    }
    AUTO_FREE char *collisions = collisions_describe(plugin);
    if (collisions != NULL) {
        log_warn("plugin", "%s", collisions);
    }
    size_t size = plugin->function_count * sizeof *plugin->functions;
    functions->rows =
        memory_resize(functions->rows, functions->count * sizeof *functions->rows + size);
    memcpy(functions->rows + functions->count, plugin->functions, size);
    functions->count += plugin->function_count;
    return STATUS_OK;
}

enum status program_load_functions(const struct config *config,
                                   struct leat_user_functions *functions, struct error *error)
{
    const struct plugin_path path = {config->operator_directories,
                                     config->operator_directory_count};
    const struct place *list = config->functions.place;
    for (size_t i = 0; i < config->functions.count; i++) {
        AUTO_FREE char *item = memory_format("%s[%zu]", list->path, i);
        const struct place *place = &(struct place){list->source, list->line, item, list->column};
        struct plugin *plugin = NULL;
        struct error why;
        enum status status =
            plugin_load(config->functions.uses[i], &path, &plugin, &why) == STATUS_OK
                ? add_rows(plugin, place, functions, error)
                : place_error(place, error, "%s", why.text);
        plugin_unload(plugin);
        TRY(error_collect(config->mistakes, status, error));
    }
    return STATUS_OK;
}
