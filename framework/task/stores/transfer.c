/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whose entry it is. The files in split/ decide where the entry goes. */
#include "task/stores/transfer.h"

#include "base/try.h"
#include "record/bytes.h"
#include "task/split/waiting.h"
#include "task/time/timer.h"

#include <stdlib.h>
#include <string.h>

#define FIRST_PREFIX "=first/"
#define FORMATS_TABLE ".formats"

enum { OFFSET_SIZE = 8 };

struct transfer {
    struct heirs heirs;
    struct waiting *waiting;
    char *table;   /* This is the name of the last store of an operator, or NULL. */
    uint32_t node; /* This node has that store. */
};

enum status transfer_check_split(const struct program *program, uint32_t sub_topology,
                                 struct error *error)
{
    struct placements *placements = placements_create(program->graph, sub_topology);
    enum status status = placements_check(placements, error);
    placements_destroy(placements);
    return status;
}

enum status transfer_create(const struct transfer_options *options, struct transfer **transfer,
                            struct error *error)
{
    ensure(options->exported_count > 0 && options->imported_count % options->exported_count == 0);
    if (options->imported_count != options->exported_count) {
        TRY(transfer_check_split(options->program, options->sub_topology, error));
    }
    *transfer = memory_allocate(sizeof **transfer);
    heirs_init(&(*transfer)->heirs, options);
    (*transfer)->waiting = waiting_create(&(*transfer)->heirs);
    return STATUS_OK;
}

void transfer_destroy(struct transfer *transfer)
{
    if (transfer != NULL) {
        waiting_destroy(transfer->waiting);
        heirs_finish(&transfer->heirs);
        free(transfer->table);
        free(transfer);
    }
}

/* ---- The table of formats ---- */

/* The entry has the offset up to which a table is read first. A repartition has other
   offsets after an import, so its end no longer counts. */
static enum status add_first_end(const struct heirs *heirs, struct heirs_entry entry,
                                 struct error *error)
{
    static const uint8_t zero[OFFSET_SIZE];
    AUTO_FREE char *exported =
        memory_format("%.*s", (int)entry.key.size, (const char *)entry.key.data);
    const char *topic = exported + strlen(FIRST_PREFIX);
    for (size_t i = 0; i < heirs->options.rename_count; i++) {
        if (strcmp(heirs->options.renames[i].exported, topic) == 0) {
            topic = heirs->options.renames[i].imported;
            break;
        }
    }
    uint32_t input = graph_find_input(heirs->graph, topic);
    if (input != GRAPH_NONE && heirs->graph->topics[input].role == TOPIC_REPARTITION) {
        entry.value = (struct bytes){zero, sizeof zero};
    }
    AUTO_FREE char *key = memory_format(FIRST_PREFIX "%s", topic);
    entry.key = bytes_of(key);
    return heirs_put(heirs, ALL_HEIRS, entry, error);
}

/* ---- What operators have stored ---- */

static bool has_store(const struct plugin *plugin, const char *store)
{
    for (uint32_t i = 0; i < plugin->store_count; i++) {
        if (strcmp(plugin->stores[i].name, store) == 0) {
            return true;
        }
    }
    return false;
}

/* Finds the node of this name that has the store, or with NULL the one that has timers. The parts
   of a node share its name. */
static uint32_t find_node(const struct heirs *heirs, const char *name, const char *store)
{
    const struct graph_sub_topology *sub =
        &heirs->graph->sub_topologies[heirs->options.sub_topology];
    for (uint32_t i = 0; i < sub->node_count; i++) {
        const struct graph_node *node = &heirs->graph->nodes[sub->nodes[i]];
        if (node->kind == GRAPH_OPERATOR && strcmp(node->name, name) == 0 &&
            (store == NULL
                 ? node->has_timers
                 : has_store(heirs->options.program->plugins[node->config_index], store))) {
            return sub->nodes[i];
        }
    }
    return GRAPH_NONE;
}

static enum status add_timer(struct heirs *heirs, struct heirs_entry entry, struct error *error)
{
    leat_timer timer;
    const char *name = timer_decode(entry.key, &timer);
    uint32_t node = find_node(heirs, name, NULL);
    leat_stored stored = {.timer = &timer, .key = timer.key, .input = LEAT_ANY_INPUT};
    return node == GRAPH_NONE ? heirs_refuse_unused(name, error)
                              : heirs_put_by_operator(heirs, node, &stored, entry, error);
}

static enum status add_stored(struct transfer *transfer, struct heirs_entry entry,
                              struct error *error)
{
    const char *slash = strchr(entry.table, '/');
    if (slash == NULL) {
        return heirs_refuse_unused(entry.table, error);
    }
    if (transfer->table == NULL || strcmp(transfer->table, entry.table) != 0) {
        AUTO_FREE char *name = memory_format("%.*s", (int)(slash - entry.table), entry.table);
        transfer->node = find_node(&transfer->heirs, name, slash + 1);
        if (transfer->node == GRAPH_NONE) {
            return heirs_refuse_unused(name, error);
        }
        free(transfer->table);
        transfer->table = memory_text(entry.table);
    }
    leat_stored stored = {.store = slash + 1,
                          .key = {entry.key.data, entry.key.size},
                          .value = {entry.value.data, entry.value.size},
                          .input = LEAT_ANY_INPUT};
    return heirs_put_by_operator(&transfer->heirs, transfer->node, &stored, entry, error);
}

enum status transfer_add(struct transfer *transfer, const char *table, struct bytes key,
                         struct bytes value, struct error *error)
{
    const struct heirs_entry entry = {table, key, value};
    if (strcmp(table, WAITING_TABLE) == 0) {
        return waiting_add(transfer->waiting, key, value, error);
    }
    TRY(waiting_flush(transfer->waiting, error));
    bool is_format = strcmp(table, FORMATS_TABLE) == 0;
    if (is_format && leat_bytes_begin_with((leat_bytes){key.data, key.size}, FIRST_PREFIX)) {
        return add_first_end(&transfer->heirs, entry, error);
    }
    if (is_format || transfer->heirs.count == 1) {
        return heirs_put(&transfer->heirs, ALL_HEIRS, entry, error);
    }
    return strcmp(table, ".timers") == 0 ? add_timer(&transfer->heirs, entry, error)
                                         : add_stored(transfer, entry, error);
}

enum status transfer_flush(struct transfer *transfer, struct error *error)
{
    return waiting_flush(transfer->waiting, error);
}
