/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Local group rows: how a group lies in LMDB. Big-endian integers, texts
 * with their size before them; the version comes first so that it can be read alone.
 */
#include "broker/local/group.h"

#include <stdlib.h>
#include <string.h>

/* A count whose elements take at least four bytes each. */
static size_t row_count(struct bytes_reader *row)
{
    uint32_t count = bytes_read_u32(row);
    if (count > row->left / 4) {
        row->bad = true;
        return 0;
    }
    return count;
}

static char *row_text(struct bytes_reader *row)
{
    uint32_t size = bytes_read_u32(row);
    const uint8_t *at = bytes_read(row, size);
    char *text = memory_allocate(row->bad ? 1 : (size_t)size + 1);
    if (!row->bad) {
        memcpy(text, at, size);
    }
    return text;
}

static void text_put(struct buffer *buffer, const char *text)
{
    ensure(text != NULL);
    size_t size = strlen(text);
    put_u32(buffer_extend(buffer, 4), (uint32_t)size);
    buffer_append(buffer, text, size);
}

static void member_read(struct bytes_reader *row, struct local_group_member *member)
{
    *member = (struct local_group_member){0};
    char *id = row_text(row);
    row->bad = row->bad || strlen(id) != LOCAL_MEMBER_SIZE - 1;
    if (!row->bad) {
        memcpy(member->id, id, LOCAL_MEMBER_SIZE);
    }
    free(id);
    member->instance = row_text(row);
    member->session_ms = (int64_t)bytes_read_u64(row);
    member->rebalance_ms = (int64_t)bytes_read_u64(row);
    member->renewed_ms = (int64_t)bytes_read_u64(row);
    row->bad =
        row->bad || member->session_ms <= 0 || member->rebalance_ms <= 0 || member->renewed_ms < 0;
    member->answered = bytes_read_u32(row) != 0;
    size_t topics = row_count(row);
    member->topics = memory_allocate(topics * sizeof *member->topics);
    for (size_t i = 0; i < topics; i++) {
        member->topics[member->topic_count++] = row_text(row);
    }
    size_t assigned = row_count(row);
    member->assigned = memory_allocate(assigned * sizeof *member->assigned);
    for (size_t i = 0; i < assigned; i++) {
        char *topic = row_text(row);
        member->assigned[member->assigned_count++] =
            (struct local_assigned){topic, (int32_t)bytes_read_u32(row)};
    }
}

static void member_write(struct buffer *buffer, const struct local_group_member *member)
{
    ensure(member->id[LOCAL_MEMBER_SIZE - 1] == 0 && *member->id != 0);
    text_put(buffer, member->id);
    text_put(buffer, member->instance);
    put_u64(buffer_extend(buffer, 8), (uint64_t)member->session_ms);
    put_u64(buffer_extend(buffer, 8), (uint64_t)member->rebalance_ms);
    put_u64(buffer_extend(buffer, 8), (uint64_t)member->renewed_ms);
    put_u32(buffer_extend(buffer, 4), member->answered);
    put_u32(buffer_extend(buffer, 4), (uint32_t)member->topic_count);
    for (size_t i = 0; i < member->topic_count; i++) {
        text_put(buffer, member->topics[i]);
    }
    put_u32(buffer_extend(buffer, 4), (uint32_t)member->assigned_count);
    for (size_t i = 0; i < member->assigned_count; i++) {
        text_put(buffer, member->assigned[i].topic);
        put_u32(buffer_extend(buffer, 4), (uint32_t)member->assigned[i].partition);
    }
}

enum status local_group_load(struct local_environment *environment, MDB_txn *txn, const char *name,
                             struct local_group *group, struct error *error)
{
    ensure(*name != 0);
    *group = (struct local_group){0};
    MDB_val key = local_val(name, strlen(name));
    MDB_val value;
    int result = mdb_get(txn, environment->groups, &key, &value);
    if (result == MDB_NOTFOUND) {
        return STATUS_OK;
    }
    if (result != 0) {
        return local_failed(environment, result, "read a group", error);
    }
    struct bytes_reader row = {value.mv_data, value.mv_size, false};
    group->version = bytes_read_u64(&row);
    group->boot = bytes_read_u64(&row);
    group->generation = (int32_t)bytes_read_u32(&row);
    group->preparing = bytes_read_u32(&row) != 0;
    group->since_ms = (int64_t)bytes_read_u64(&row);
    group->fingerprint = bytes_read_u32(&row);
    size_t count = row_count(&row);
    group->members = memory_allocate(count * sizeof *group->members);
    for (size_t i = 0; i < count; i++) {
        member_read(&row, &group->members[group->count++]);
    }
    if (row.bad || row.left != 0 || group->version == 0 || group->version > INT64_MAX ||
        group->generation < 0 || group->generation == INT32_MAX || group->since_ms < 0) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT, "%s: the row of group %s is damaged",
                         environment->directory, name);
    }
    return STATUS_OK;
}

enum status local_group_version(struct local_environment *environment, MDB_txn *txn,
                                const char *name, uint64_t *version, struct error *error)
{
    ensure(*name != 0);
    MDB_val key = local_val(name, strlen(name));
    MDB_val value;
    int result = mdb_get(txn, environment->groups, &key, &value);
    *version = 0;
    if (result != 0 && result != MDB_NOTFOUND) {
        return local_failed(environment, result, "read a group", error);
    }
    if (result == 0 && value.mv_size < 8) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT, "%s: the row of group %s is damaged",
                         environment->directory, name);
    }
    *version = result == 0 ? get_u64(value.mv_data) : 0;
    return STATUS_OK;
}

enum status local_group_save(struct local_environment *environment, MDB_txn *txn, const char *name,
                             const struct local_group *group, struct error *error)
{
    ensure(group->version > 0);
    struct buffer buffer = {0};
    put_u64(buffer_extend(&buffer, 8), group->version);
    put_u64(buffer_extend(&buffer, 8), group->boot);
    put_u32(buffer_extend(&buffer, 4), (uint32_t)group->generation);
    put_u32(buffer_extend(&buffer, 4), group->preparing);
    put_u64(buffer_extend(&buffer, 8), (uint64_t)group->since_ms);
    put_u32(buffer_extend(&buffer, 4), group->fingerprint);
    put_u32(buffer_extend(&buffer, 4), (uint32_t)group->count);
    for (size_t i = 0; i < group->count; i++) {
        member_write(&buffer, &group->members[i]);
    }
    MDB_val key = local_val(name, strlen(name));
    MDB_val value = local_val(buffer.data, buffer.size);
    int result = mdb_put(txn, environment->groups, &key, &value, 0);
    buffer_finish(&buffer);
    return result == 0 ? STATUS_OK : local_failed(environment, result, "write a group", error);
}
