/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cluster watch: asks another cluster once a second for the partition counts of its topics. No
 * rebalance tells a group that a remote topic has grown or was deleted.
 */
#ifndef LEAT_BROKER_JOINED_WATCH_H
#define LEAT_BROKER_JOINED_WATCH_H

#include "broker/joined/clusters.h"

struct cluster_watch *cluster_watch_create(struct joined *joined, uint32_t cluster);
/** Takes NULL. */
void cluster_watch_destroy(struct cluster_watch *watch);
/** Does not wait for the cluster. STATUS_FATAL: a topic does not match its stand-in any more.
 * `was_blind` is set if the cluster or this process has been away for long enough that a topic may
 * have been created anew unnoticed. */
enum status cluster_watch_step(struct cluster_watch *watch, int64_t now_us, bool *was_blind,
                               struct error *error);

#endif
