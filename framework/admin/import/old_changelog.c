/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/import/old_changelog.h"

#include "base/wording.h"

enum { SORT_SIZE = 16 << 20 };

static enum status take_record(void *self, const struct broker_record *record, struct error *error)
{
    struct old_changelog *old = self;
    const char *table = NULL;
    struct bytes key;
    struct commit_marker marker;
    if (!marker_is_key(record->key)) {
        TRY(audit_change(&old->audit, record, &table, &key, error));
        return sorted_load_add(old->keys, 0, record->key, (struct bytes){record->value.data, 0},
                               error);
    }
    if (marker_decode(record->value, &old->arena, &marker, error) == STATUS_OK) {
        audit_marker(&old->audit, record->offset, &marker);
    } else {
        audit_unreadable(&old->audit, record->offset, error->text);
    }
    arena_reset(&old->arena);
    return STATUS_OK;
}

enum status old_changelog_read(struct old_changelog *old, const struct import *import,
                               struct broker_partition partition, bool is_passive,
                               struct error *error)
{
    ensure(old->keys == NULL);
    arena_init(&old->arena, 0);
    audit_init(&old->audit, partition.topic, partition.partition);
    old->keys = sorted_load_create(import->options.temporary_directory, SORT_SIZE);
    TRY(admin_read_log(&import->admin, import->reader,
                       (struct broker_position){partition.topic, partition.partition, 0},
                       (struct log_visitor){"reading", take_record, old, .is_passive = is_passive},
                       error));
    audit_end(&old->audit);
    return old->audit.torn
               ? error_set(
                     error, STATUS_FATAL, ERROR_MISMATCH,
                     "%s; let an administrator recreate that topic, or import under another %s",
                     old->audit.why, wording_key("application"))
               : STATUS_OK;
}

void old_changelog_finish(struct old_changelog *old)
{
    sorted_load_destroy(old->keys);
    arena_finish(&old->arena);
}
