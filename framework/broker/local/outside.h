/* SPDX-License-Identifier: Apache-2.0 */
/* Local outside: what those ask and set who are in no group: its members, its offsets, and where in
 * a log a time begins. See broker.h. */
#ifndef LEAT_BROKER_LOCAL_OUTSIDE_H
#define LEAT_BROKER_LOCAL_OUTSIDE_H

#include "broker/broker.h"

enum status local_group_members(struct broker *broker, const char *name, struct arena *arena,
                                const struct broker_member **members, size_t *count,
                                struct error *error);
enum status local_group_offsets(struct broker *broker, const char *group, struct arena *arena,
                                const struct broker_group_offset **offsets, size_t *count,
                                struct error *error);
enum status local_set_offsets(struct broker *broker, const char *group,
                              const struct broker_offset *offsets, size_t count,
                              struct error *error);
enum status local_delete_offsets(struct broker *broker, const char *group, struct error *error);
enum status local_offset_at(struct broker *broker, const char *topic, int32_t partition,
                            int64_t timestamp_ms, int64_t *offset, struct error *error);

#endif
