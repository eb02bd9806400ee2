/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The committed offsets of the groups, inside a transaction of environment.h. A key is the group,
 * NUL, the topic, NUL and the partition. Its value is the offset and the metadata.
 */
#ifndef LEAT_BROKER_LOCAL_OFFSET_ROWS_H
#define LEAT_BROKER_LOCAL_OFFSET_ROWS_H

#include "broker/broker.h"
#include "broker/local/environment.h"

enum { LOCAL_GROUP_SIZE = 202 }; /* with NUL */

/** Fills offset and metadata; BROKER_NO_OFFSET when none is committed. */
enum status local_offset_get(struct local_environment *environment, MDB_txn *txn, const char *group,
                             struct broker_offset *offset, struct error *error);
/** Appends a struct broker_group_offset for each offset of the group; its texts are in the arena.
 */
enum status local_offset_list(struct local_environment *environment, MDB_txn *txn,
                              const char *group, struct arena *arena, struct buffer *list,
                              struct error *error);
/** The group whose committed offset of a partition is the lowest. */
struct local_slowest {
    int64_t offset; /* It is INT64_MAX if no group has an offset of the topic. */
    char group[LOCAL_GROUP_SIZE];
};
/** A group that has offsets only of other partitions of the topic is at offset 0. */
enum status local_offset_find_slowest(struct local_environment *environment, MDB_txn *txn,
                                      struct broker_partition partition,
                                      struct local_slowest *slowest, struct error *error);
/** Deletes all offsets of the group. */
enum status local_offset_delete(struct local_environment *environment, MDB_txn *txn,
                                const char *group, struct error *error);
enum status local_offset_put(struct local_environment *environment, MDB_txn *txn, const char *group,
                             const struct broker_offset *offset, struct error *error);

#endif
