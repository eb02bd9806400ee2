/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/table_topics.h"

#include "admin/source_use.h"
#include "base/log.h"

#include <string.h>

/* What one source needs of its topic. */
enum need { NEEDS_NEW_RECORDS = 1, NEEDS_LAST_ROWS = 2, NEEDS_ALL_ROWS = 4 };

/* Topics are often created before the plugins are built, so that is no error. */
static const struct program *load_program(struct table_topics *tables)
{
    struct error error;
    if (!tables->is_loaded && program_load(tables->config, &tables->program, &error) != STATUS_OK) {
        tables->program = NULL;
        log_warn("topics",
                 "the topics of all sources get no time limit, since any may be a table, and the "
                 "job cannot be loaded: %s",
                 error.text);
    }
    tables->is_loaded = true;
    return tables->program;
}

/* Compaction goes by the record's key, which names the row in a table with a primary key. */
static enum need find_need(struct table_topics *tables, const struct config_source *source)
{
    const struct program *program = load_program(tables);
    if (program == NULL) {
        return NEEDS_ALL_ROWS;
    }
    const struct source_use use =
        source_use_find(program, graph_find(program->graph, source->name));
    bool has_primary_key = source->row.key.count > 0;
    if (!has_primary_key && use.table_node == NULL && !use.passes_rows &&
        !source->formats.value.options.unwrap) {
        return NEEDS_NEW_RECORDS;
    }
    bool is_keyed = has_primary_key || (use.only_tables && !use.changes_key);
    return is_keyed && !use.needs_history && use.state_node == NULL ? NEEDS_LAST_ROWS
                                                                    : NEEDS_ALL_ROWS;
}

static bool reads_topic(const struct config_source *source, const char *topic)
{
    for (size_t t = 0; t < source->topic_count; t++) {
        if (strcmp(source->topics[t], topic) == 0) {
            return true;
        }
    }
    return false;
}

const struct broker_property *table_topics_choose(struct table_topics *tables, const char *topic,
                                                  const struct broker_property *given, size_t count)
{
    static const struct broker_property compacted = {"cleanup.policy", "compact"};
    static const struct broker_property unlimited = {"retention.ms", "-1"};
    bool is_unlimited = false;
    for (size_t i = 0; i < count; i++) {
        bool is_limit = strcmp(given[i].name, "retention.ms") == 0 ||
                        strcmp(given[i].name, "retention.bytes") == 0;
        if (strcmp(given[i].name, compacted.name) == 0 ||
            (is_limit && strcmp(given[i].value, "-1") != 0)) {
            return NULL;
        }
        is_unlimited |= strcmp(given[i].name, unlimited.name) == 0;
    }
    unsigned needs = 0;
    for (size_t i = 0; i < tables->config->source_count; i++) {
        if (reads_topic(&tables->config->sources[i], topic)) {
            needs |= find_need(tables, &tables->config->sources[i]);
        }
    }
    return needs == NEEDS_LAST_ROWS                     ? &compacted
           : needs > NEEDS_NEW_RECORDS && !is_unlimited ? &unlimited
                                                        : NULL;
}

void table_topics_finish(struct table_topics *tables)
{
    program_destroy(tables->program);
}
