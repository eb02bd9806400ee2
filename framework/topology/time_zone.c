/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/time_zone.h"

#include "record/time/zone.h"

#include <string.h>

static bool is_local(const char *name)
{
    leat_zone *zone = NULL;
    bool found = name != NULL && leat_zone_open(name, &zone) == NULL && !leat_zone_is_utc(zone);
    leat_zone_close(zone);
    return found;
}

/* Returns the first zone other than UTC that a source, a column or a window names, or NULL. */
static const char *find_mentioned(const struct config *config)
{
    for (size_t i = 0; i < config->source_count; i++) {
        const struct config_source *source = &config->sources[i];
        if (source->zone != NULL && !leat_zone_is_utc(source->zone)) {
            return source->timestamp_zone;
        }
    }
    for (size_t i = 0; i < config->operator_count; i++) {
        const struct config_operator *node = &config->operators[i];
        const struct named_value *zone = config_find_param(node, "time_zone");
        if (zone != NULL && zone->value.kind == VALUE_STRING &&
            config_find_param(node, "window") != NULL && is_local(zone->value.text)) {
            return zone->value.text;
        }
    }
    return NULL;
}

static bool is_foreign(const struct config *config, const struct config_source *source)
{
    if (source->timestamp_zone == NULL || source->zone == NULL) {
        return false;
    }
    return config->zone == NULL || leat_zone_is_utc(config->zone)
               ? !leat_zone_is_utc(source->zone)
               : strcmp(source->timestamp_zone, config->time_zone) != 0;
}

struct leat_time_zone time_zone_of_node(const struct config *config, const struct graph *graph,
                                        uint32_t node)
{
    const struct config_operator *given = &config->operators[graph->nodes[node].config_index];
    if ((given->owner != NULL ? given->owner : given)->ignores_zone) {
        return (struct leat_time_zone){0};
    }
    struct leat_time_zone zone = {config->time_zone, config->zone,
                                  config->zone == NULL ? find_mentioned(config) : NULL};
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *other = &graph->nodes[i];
        zone.has_foreign_source |= other->kind == GRAPH_SOURCE &&
                                   is_foreign(config, &config->sources[other->config_index]) &&
                                   graph_reaches(graph, i, node, GRAPH_ANYWHERE);
    }
    return zone;
}
