/* SPDX-License-Identifier: Apache-2.0 */
/* The decoder of placement tables on any text, and on any fields under a right checksum. A table
   that it accepts gives each partition one task, and the policy makes a valid table from it. */
#include "base/hash.h"
#include "engine/placement/policy.h"
#include "record/base64.h"

enum { LARGEST_INPUT = 3000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct broker_offset *offsets)
{
    AUTO(placement_table_finish) struct placement_table table = {0};
    if (placement_table_decode(&table, offsets) != PLACEMENT_DECODED) {
        ensure(table.kind == PLACEMENT_NOTHING && table.sub_topology_count == 0);
        return;
    }
    AUTO(placement_table_finish) struct placement_table next = {0};
    placement_table_set_members(&next, (const char *[]){"a-0", "a-1", "b-0", "c-0"}, 4);
    for (int32_t s = 0; s < table.sub_topology_count; s++) {
        const struct placement_sub_topology *sub = &table.sub_topologies[s];
        for (int32_t t = 0; t < sub->topic_count; t++) {
            ensure(sub->topics[t].partition_count == 0 ||
                   placement_table_task(&table, sub->topics[t].name, 0) == sub->tasks);
        }
        placement_table_add_sub_topology(&next, sub->name, sub->stateful, sub->topics,
                                         sub->topic_count);
    }
    placement_decide(&next, &table, table.member_count % 3);
    if (placement_table_encode(&next, offsets)) {
        ensure(placement_table_decode(&table, offsets) == PLACEMENT_DECODED);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > LARGEST_INPUT) {
        return 0;
    }
    AUTO_FREE struct broker_offset *text = placement_offsets_create("placement");
    AUTO_FREE struct broker_offset *framed = placement_offsets_create("placement");
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        text[p].offset = framed[p].offset = 1;
    }
    memcpy(text[0].metadata, data, size);
    check(text);

    uint8_t fields[LARGEST_INPUT + 4];
    memcpy(fields, data, size);
    put_u32(fields + size, hash_crc32c(0, data, size));
    memcpy(framed[0].metadata, "placement 1 ", sizeof "placement 1 ");
    leat_base64_encode((leat_bytes){fields, size + 4}, framed[1].metadata);
    check(framed);
    return 0;
}
