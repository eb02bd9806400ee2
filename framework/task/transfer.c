/* SPDX-License-Identifier: Apache-2.0 */
#include "task/transfer.h"

#include "base/hash.h"
#include "base/try.h"
#include "task/continuation.h"
#include "task/time/sort_queue.h"

#include <stdlib.h>
#include <string.h>

#define FIRST_PREFIX "=first/"

struct transfer {
    struct transfer_options options;
    struct buffer rewritten;
};

enum status transfer_check_split(const struct program *program, uint32_t sub_topology,
                                 struct error *error)
{
    const struct graph_sub_topology *sub = &program->graph->sub_topologies[sub_topology];
    return !sub->stateful ? STATUS_OK
                          : error_set(error, STATUS_BAD_CONFIG, ERROR_MISMATCH,
                                      "the state of \"%s\" cannot be split; keep its partitions, "
                                      "or reset",
                                      sub->name);
}

enum status transfer_create(const struct transfer_options *options, struct transfer **transfer,
                            struct error *error)
{
    ensure(options->exported_count > 0 && options->imported_count % options->exported_count == 0);
    if (options->imported_count != options->exported_count) {
        TRY(transfer_check_split(options->program, options->sub_topology, error));
    }
    *transfer = memory_allocate(sizeof **transfer);
    (*transfer)->options = *options;
    return STATUS_OK;
}

void transfer_destroy(struct transfer *transfer)
{
    if (transfer != NULL) {
        buffer_finish(&transfer->rewritten);
        free(transfer);
    }
}

static uint32_t hash_of_topic(const char *topic)
{
    return hash_crc32c(0, topic, strlen(topic));
}

/* Rewrites the topics of the items that `value` has from byte `at` on. */
static enum status rename_items(struct transfer *transfer, struct bytes *value, size_t at,
                                struct error *error)
{
    const struct transfer_options *options = &transfer->options;
    struct buffer *items = &transfer->rewritten;
    buffer_append(items, value->data, value->size);
    do {
        size_t size = at < items->size
                          ? sort_item_size((struct bytes){items->data + at, items->size - at})
                          : 0;
        if (size == 0) {
            return error_set(error, STATUS_BAD_CONFIG, ERROR_CORRUPT,
                             "an entry of .order is damaged");
        }
        uint32_t hash = sort_item_topic(items->data + at);
        for (size_t i = 0; i < options->rename_count; i++) {
            if (hash == hash_of_topic(options->renames[i].exported)) {
                sort_item_set_topic(items->data + at, hash_of_topic(options->renames[i].imported));
            }
        }
        at += size;
    } while (at < items->size);
    *value = (struct bytes){items->data, items->size};
    return STATUS_OK;
}

static enum status rename_in_order(struct transfer *transfer, struct bytes key, struct bytes *value,
                                   struct error *error)
{
    const uint8_t *name = key.data;
    const uint8_t *end = memchr(name, 0, key.size);
    if (name[0] == (uint8_t)CONTINUATION_PREFIX[0]) {
        size_t position_size = value->size < 8 ? 0 : get_u32((const uint8_t *)value->data + 4);
        return rename_items(transfer, value, 8 + position_size, error);
    }
    bool is_block = name[0] > 1 && end != NULL && end < name + key.size - 1;
    return is_block ? rename_items(transfer, value, 0, error) : STATUS_OK;
}

static void rename_in_formats(struct transfer *transfer, struct bytes *key)
{
    for (size_t i = 0; i < transfer->options.rename_count; i++) {
        const struct transfer_rename *rename = &transfer->options.renames[i];
        AUTO_FREE char *exported = memory_format(FIRST_PREFIX "%s", rename->exported);
        if (bytes_equal(*key, bytes_of(exported))) {
            buffer_format(&transfer->rewritten, FIRST_PREFIX "%s", rename->imported);
            *key = (struct bytes){transfer->rewritten.data, transfer->rewritten.size};
            return;
        }
    }
}

enum status transfer_add(struct transfer *transfer, const char *table, struct bytes key,
                         struct bytes value, struct error *error)
{
    const struct transfer_options *options = &transfer->options;
    transfer->rewritten.size = 0;
    if (strcmp(table, ".order") == 0 && key.size > 0) {
        TRY(rename_in_order(transfer, key, &value, error));
    } else if (strcmp(table, ".formats") == 0) {
        rename_in_formats(transfer, &key);
    }
    return options->put(options->self, options->partition, table, key, value, error);
}

enum status transfer_flush(struct transfer *transfer, struct error *error)
{
    (void)transfer;
    (void)error;
    return STATUS_OK;
}
