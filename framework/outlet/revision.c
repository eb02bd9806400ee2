/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/revision.h"

#include "base/arena.h"
#include "base/try.h"
#include "outlet/progress.h"
#include "record/extensions/sink_revision.h"

#include <stdio.h>

struct group {
    const struct broker_group_offset *offsets;
    const struct broker_member *members;
    size_t offset_count, member_count;
};

static struct progress progress_of(const struct broker_group_offset *offset)
{
    struct broker_offset committed = {offset->topic, offset->partition, offset->offset, ""};
    (void)snprintf(committed.metadata, sizeof committed.metadata, "%s", offset->metadata);
    struct progress progress = {0};
    progress_read(&progress, &committed);
    return progress;
}

/* Whether a batch was fixed by the rules of 0.3.0, and none by today's. */
static bool is_upgrading(const struct group *group)
{
    bool has_old = false;
    for (size_t i = 0; i < group->offset_count; i++) {
        const struct progress progress = progress_of(&group->offsets[i]);
        if (progress.revision > LEAT_REVISION_0_3) {
            return false;
        }
        has_old |= progress.version > 0;
    }
    return has_old;
}

static bool has_committed_revision(const struct group *group, struct bytes instance)
{
    static const char label[] = " instance=";
    for (size_t i = 0; i < group->offset_count; i++) {
        const char *name = strstr(group->offsets[i].metadata, label);
        if (name != NULL && bytes_equal(bytes_of(name + strlen(label)), instance) &&
            progress_of(&group->offsets[i]).has_revision) {
            return true;
        }
    }
    return false;
}

/* A sole member is the writer that asks, or else the group refuses that writer's intent. */
static bool are_all_new(const struct group *group, const char *own_instance)
{
    for (size_t i = 0; group->member_count > 1 && i < group->member_count; i++) {
        const struct bytes instance = broker_member_instance(&group->members[i]);
        if (!bytes_equal(instance, bytes_of(own_instance)) &&
            !has_committed_revision(group, instance)) {
            return false;
        }
    }
    return group->member_count > 0;
}

enum status revision_choose(const struct sink *sink, int *revision, struct error *error)
{
    AUTO(arena_finish) struct arena arena = {0};
    struct broker *broker = sink->options.broker;
    const char *name = sink->config->group;
    struct group group = {0};
    TRY(broker_group_offsets(broker, name, &arena, &group.offsets, &group.offset_count, error));
    bool stays = is_upgrading(&group);
    if (stays) {
        TRY(broker_group(broker, name, &arena, &group.members, &group.member_count, error));
        stays = !are_all_new(&group, sink->options.graph->config->instance);
    }
    if (stays && sink->options.warnings != NULL) {
        warnings_once(sink->options.warnings, sink->config->name, "old_revision",
                      "the names of release 0.3.0 are kept while another member of the sink's "
                      "group may be of that release. If they stay after the upgrade, let a single "
                      "instance write a batch, with \"workers\": 1 in this sink");
    }
    *revision = stays ? LEAT_REVISION_0_3 : LEAT_REVISION_CURRENT;
    return STATUS_OK;
}
