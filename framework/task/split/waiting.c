/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sorter's entry of counters comes before its blocks. Each block is divided among the heirs, and
 * the counters follow at the end, when it is known how many records each heir has got.
 */
#include "task/split/waiting.h"

#include "base/hash.h"
#include "base/try.h"
#include "base/wording.h"
#include "task/continuation.h"
#include "task/time/sort_queue.h"
#include "task/time/sorting.h"

#include <stdlib.h>
#include <string.h>

/* What one heir gets of the sorter that is being split. */
struct share {
    const struct heirs *heirs;
    int32_t heir;
    int64_t count;
    struct buffer block;
};

struct waiting {
    struct heirs *heirs;
    struct arena arena;       /* It is reset for each entry. */
    struct sort_queue *queue; /* This has the counters of the sorter that is being split, if any. */
    uint32_t node;            /* That sorter belongs to this node, or to GRAPH_NONE. */
    struct share shares[];    /* by heir */
};

struct waiting *waiting_create(struct heirs *heirs)
{
    struct waiting *waiting =
        memory_allocate(sizeof *waiting + (size_t)heirs->count * sizeof *waiting->shares);
    waiting->heirs = heirs;
    arena_init(&waiting->arena, 0);
    for (int32_t heir = 0; heir < heirs->count; heir++) {
        waiting->shares[heir] = (struct share){.heirs = heirs, .heir = heir};
    }
    return waiting;
}

void waiting_destroy(struct waiting *waiting)
{
    for (int32_t heir = 0; heir < waiting->heirs->count; heir++) {
        buffer_finish(&waiting->shares[heir].block);
    }
    if (waiting->queue != NULL) {
        sort_queue_destroy(waiting->queue);
    }
    arena_finish(&waiting->arena);
    free(waiting);
}

static enum status report_damage(struct error *error)
{
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CORRUPT,
                     "an entry of " WAITING_TABLE " is damaged");
}

/* ---- Topics ---- */

static uint32_t hash_of_topic(const char *topic)
{
    return hash_crc32c(0, topic, strlen(topic));
}

/* Replaces `*value` by a copy in which the items from byte `at` on have their new topics. */
static enum status rename_topics(struct waiting *waiting, struct bytes *value, size_t at,
                                 struct error *error)
{
    const struct transfer_options *options = &waiting->heirs->options;
    uint8_t *copy = arena_copy(&waiting->arena, value->data, value->size);
    value->data = copy;
    do {
        size_t size = sort_item_size((struct bytes){copy + at, value->size - at});
        if (size == 0) {
            return report_damage(error);
        }
        uint32_t hash = sort_item_topic(copy + at);
        for (size_t i = 0; i < options->rename_count; i++) {
            if (hash == hash_of_topic(options->renames[i].exported)) {
                sort_item_set_topic(copy + at, hash_of_topic(options->renames[i].imported));
            }
        }
        at += size;
    } while (at < value->size);
    return STATUS_OK;
}

/* ---- Sorters ---- */

static enum status write_share(void *opaque, struct bytes key, struct bytes value,
                               struct error *error)
{
    const struct share *share = opaque;
    return heirs_put(share->heirs, share->heir, (struct heirs_entry){WAITING_TABLE, key, value},
                     error);
}

enum status waiting_flush(struct waiting *waiting, struct error *error)
{
    if (waiting->queue == NULL) {
        return STATUS_OK;
    }
    for (struct share *share = waiting->shares; share < waiting->shares + waiting->heirs->count;
         share++) {
        TRY(sort_queue_write_counters(waiting->queue, share->count,
                                      (struct sort_writer){write_share, share}, error));
        share->count = 0;
    }
    sort_queue_destroy(waiting->queue);
    waiting->queue = NULL;
    return STATUS_OK;
}

static uint32_t find_sorted_node(const struct heirs *heirs, const char *name)
{
    const struct graph_sub_topology *sub =
        &heirs->graph->sub_topologies[heirs->options.sub_topology];
    for (uint32_t i = 0; i < sub->node_count; i++) {
        const struct graph_node *node = &heirs->graph->nodes[sub->nodes[i]];
        if (node->kind == GRAPH_OPERATOR &&
            (node->has_store || !graph_is_part(heirs->graph, sub->nodes[i]))) {
            if (sorter_has_queue(&heirs->graph->config->operators[node->config_index], name)) {
                return sub->nodes[i];
            }
        }
    }
    return GRAPH_NONE;
}

static enum status begin_sorter(struct waiting *waiting, struct bytes key, struct bytes value,
                                struct error *error)
{
    TRY(waiting_flush(waiting, error));
    waiting->queue = sort_queue_create(key.data);
    waiting->node = find_sorted_node(waiting->heirs, key.data);
    return sort_queue_load(waiting->queue, key, value) ? STATUS_OK : report_damage(error);
}

static enum status share_item(struct waiting *waiting, struct bytes encoded, struct error *error)
{
    struct sort_item item;
    int32_t found = ALL_HEIRS;
    if (!sort_item_decode(encoded, &waiting->arena, &item)) {
        return report_damage(error);
    }
    TRY(heirs_find(waiting->heirs, waiting->node, item.record.input, item.record.key, &found,
                   error));
    for (int32_t heir = 0; heir < waiting->heirs->count; heir++) {
        if (found == heir || found == ALL_HEIRS) {
            buffer_append(&waiting->shares[heir].block, encoded.data, encoded.size);
            waiting->shares[heir].count += 1;
        }
    }
    return STATUS_OK;
}

static enum status split_block(struct waiting *waiting, const char *name, struct bytes block,
                               struct error *error)
{
    if (waiting->queue == NULL) {
        return report_damage(error);
    }
    if (waiting->node == GRAPH_NONE) {
        return heirs_refuse_unused(name, error);
    }
    while (block.size > 0) {
        const struct bytes item = {block.data, sort_item_size(block)};
        if (!sort_queue_has_released(waiting->queue, item.data)) {
            TRY(share_item(waiting, item, error));
        }
        block = (struct bytes){(const uint8_t *)block.data + item.size, block.size - item.size};
    }
    for (struct share *share = waiting->shares; share < waiting->shares + waiting->heirs->count;
         share++) {
        if (share->block.size > 0) {
            AUTO(buffer_finish) struct buffer key = {0};
            sort_block_key(name, share->block.data, &key);
            TRY(write_share(share, (struct bytes){key.data, key.size},
                            (struct bytes){share->block.data, share->block.size}, error));
            share->block.size = 0;
        }
    }
    return STATUS_OK;
}

/* ---- Continuations ---- */

static uint32_t find_continued_node(const struct heirs *heirs, uint32_t node_hash)
{
    uint32_t sub_topology = heirs->options.sub_topology;
    const struct graph_sub_topology *sub = &heirs->graph->sub_topologies[sub_topology];
    for (uint32_t i = 0; i < sub->node_count; i++) {
        if (continuation_node_hash(heirs->graph, sub_topology, sub->nodes[i]) == node_hash) {
            return sub->nodes[i];
        }
    }
    return GRAPH_NONE;
}

/* A delivery whose key has changed is refused. In another heir than that of its cause, it could be
   overtaken by later results. */
static enum status split_continuation(struct waiting *waiting, struct heirs_entry entry,
                                      struct error *error)
{
    struct heirs *heirs = waiting->heirs;
    struct stored_continuation stored;
    struct sort_item item;
    if (!continuation_decode(entry.value, &stored) ||
        !sort_item_decode(stored.item, &waiting->arena, &item)) {
        return report_damage(error);
    }
    uint32_t node = find_continued_node(heirs, stored.node_hash);
    uint32_t flags =
        node == GRAPH_NONE ? 0 : placements_at(heirs->placements, node, item.record.input).flags;
    if (flags != PLACED_BY_KEY && flags != PLACED_EVERYWHERE) {
        return error_set(
            error, STATUS_BAD_CONFIG, ERROR_MISMATCH,
            "the state of %s cannot be split, since the last run ended within a record; run the "
            "exported job with --until-end, and export it again",
            wording_name(heirs->graph->sub_topologies[heirs->options.sub_topology].name).text);
    }
    if (stored.position.size > 0) {
        leat_stored suspended = {.store = SPLIT_SUSPENDED,
                                 .key = item.record.key,
                                 .value = stored.position,
                                 .input = item.record.input};
        return heirs_put_by_operator(heirs, node, &suspended, entry, error);
    }
    int32_t heir = ALL_HEIRS;
    TRY(heirs_find(heirs, node, item.record.input, item.record.key, &heir, error));
    return heirs_put(heirs, heir, entry, error);
}

/* ---- The table ---- */

enum entry_kind { ENTRY_COUNTERS, ENTRY_BLOCK, ENTRY_CONTINUATION, ENTRY_OTHER };

/* The last keys of nodes begin with the byte 00, and their ticks with 01. */
static enum entry_kind kind_of(struct bytes key)
{
    const uint8_t *name = key.data;
    const uint8_t *end = memchr(name, 0, key.size);
    if (name[0] == (uint8_t)CONTINUATION_PREFIX[0]) {
        return ENTRY_CONTINUATION;
    }
    if (name[0] <= 1 || end == NULL) {
        return ENTRY_OTHER;
    }
    return end == name + key.size - 1 ? ENTRY_COUNTERS : ENTRY_BLOCK;
}

enum status waiting_add(struct waiting *waiting, struct bytes key, struct bytes value,
                        struct error *error)
{
    ensure(key.size > 0);
    enum entry_kind kind = kind_of(key);
    arena_reset(&waiting->arena);
    if (kind == ENTRY_BLOCK) {
        TRY(rename_topics(waiting, &value, 0, error));
    } else if (kind == ENTRY_CONTINUATION) {
        struct stored_continuation stored;
        TRY(continuation_decode(value, &stored)
                ? rename_topics(waiting, &value, value.size - stored.item.size, error)
                : report_damage(error));
    }
    const struct heirs_entry entry = {WAITING_TABLE, key, value};
    if (waiting->heirs->count == 1 || kind == ENTRY_OTHER) {
        return heirs_put(waiting->heirs, ALL_HEIRS, entry, error);
    }
    return kind == ENTRY_COUNTERS ? begin_sorter(waiting, key, value, error)
           : kind == ENTRY_BLOCK  ? split_block(waiting, key.data, value, error)
                                  : split_continuation(waiting, entry, error);
}
