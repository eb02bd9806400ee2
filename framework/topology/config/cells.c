/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the sinks downstream of a source with columns, whose schemas give its cells their types
 * (format_take_cells). Feeds are not checked yet, so they may name nothing, or form a cycle.
 */
#include "topology/config/read.h"

#include <stdlib.h>
#include <string.h>

/* The ways by which records reach a sink. */
enum { WAY_UNCHANGED = 1, WAY_REWRITTEN = 2 };

struct search {
    const struct config *config;
    const struct config_formats *sink;
    uint8_t *repartition_ways, *operator_ways; /* By these ways each has been visited. */
};

/* A feed may name an output, as in "split.large". */
static bool names_node(const char *feed, const char *node)
{
    size_t size = strlen(node);
    return strncmp(feed, node, size) == 0 && (feed[size] == 0 || feed[size] == '.');
}

static bool is_first_visit(uint8_t *ways, uint8_t way)
{
    bool first = (*ways & way) == 0;
    *ways |= way;
    return first;
}

static void link_part(const struct config_format *from, const struct config_format *to, uint8_t way)
{
    if (from->compiled != NULL && to->compiled != NULL &&
        format_has(from->options.type, TAKES_COLUMNS)) {
        format_take_cells(to->compiled, way == WAY_UNCHANGED ? from->compiled : NULL);
    }
}

static void link_source(const struct config_formats *source, const struct config_formats *sink,
                        uint8_t way)
{
    link_part(&source->key, &sink->key, way);
    link_part(&source->value, &sink->value, way);
    if (way == WAY_REWRITTEN) { /* An operator may make a key of a value, and the reverse. */
        link_part(&source->value, &sink->key, way);
        link_part(&source->key, &sink->value, way);
    }
}

static void visit(const struct search *search, const struct config_feeds *feeds, uint8_t way)
{
    const struct config *config = search->config;
    for (size_t f = 0; f < feeds->count; f++) {
        const char *feed = feeds->names[f];
        for (size_t i = 0; i < config->source_count; i++) {
            if (names_node(feed, config->sources[i].name)) {
                link_source(&config->sources[i].formats, search->sink, way);
            }
        }
        for (size_t i = 0; i < config->repartition_count; i++) {
            if (names_node(feed, config->repartitions[i].name) &&
                is_first_visit(&search->repartition_ways[i], way)) {
                visit(search, &config->repartitions[i].from, way);
            }
        }
        for (size_t i = 0; i < config->operator_count; i++) {
            const struct config_operator *node = &config->operators[i];
            if (names_node(feed, node->name) &&
                is_first_visit(&search->operator_ways[i], WAY_REWRITTEN)) {
                for (size_t j = 0; j < node->input_count; j++) {
                    visit(search, &node->inputs[j].from, WAY_REWRITTEN);
                }
            }
        }
    }
}

void config_link_cells(const struct config *config)
{
    for (size_t i = 0; i < config->sink_count; i++) {
        const struct config_sink *sink = &config->sinks[i];
        if (!formats_used(config_compiled(&sink->formats))) {
            continue;
        }
        uint8_t *ways = memory_allocate(config->repartition_count + config->operator_count + 1);
        visit(&(struct search){config, &sink->formats, ways, ways + config->repartition_count},
              &sink->from, WAY_UNCHANGED);
        free(ways);
    }
}
