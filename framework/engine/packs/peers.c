/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/packs/peers.h"

#include "engine/offset_metadata.h"

struct group_offsets {
    const struct broker_group_offset *items;
    size_t count;
    bool fetched;
};

/* The offset of a topic that is no longer read may be of any age, so it says nothing. */
static bool instance_reads_packs(const struct environment *env, const struct broker_member *member,
                                 const struct group_offsets *offsets)
{
    bool reads = member->reads_packs;
    for (size_t i = 0; i < offsets->count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets->items[i].metadata, env->config->application);
        if (!metadata.known ||
            graph_find_input(env->graph, offsets->items[i].topic) == GRAPH_NONE) {
            continue;
        }
        char committer[BROKER_METADATA_SIZE];
        metadata_instance(&metadata, committer);
        if (bytes_equal(bytes_of(committer), broker_member_instance(member))) {
            if (metadata.shape.version == 0) {
                return false;
            }
            reads = true;
        }
    }
    return reads;
}

enum status peers_read_packs(const struct environment *env, bool *all, struct error *error)
{
    AUTO(arena_finish) struct arena arena = {0};
    const char *group = env->config->application;
    const struct broker_member *members = NULL;
    size_t count = 0;
    struct group_offsets offsets = {0};
    *all = false;
    TRY(broker_group(env->broker, group, &arena, &members, &count, error));
    bool reads = count > 0; /* Otherwise the answer is older than this worker's assignment. */
    for (size_t i = 0; i < count && reads; i++) {
        struct bytes instance = broker_member_instance(&members[i]);
        if (instance.size == 0) {
            reads = members[i].reads_packs;
        } else if (!bytes_equal(instance, bytes_of(env->config->instance))) {
            TRY(offsets.fetched ? STATUS_OK
                                : broker_group_offsets(env->broker, group, &arena, &offsets.items,
                                                       &offsets.count, error));
            offsets.fetched = true;
            reads = instance_reads_packs(env, &members[i], &offsets);
        }
    }
    *all = reads;
    return STATUS_OK;
}
