/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the holds (task/time/holds.h) that only an idle source partition keeps, while the time of
 * other partitions would take a node downstream past them. Without `idle_advance` that node waits,
 * and the log says why. With it, the partition *jumps* to that time.
 */
#ifndef LEAT_ENGINE_IDLE_HOLDS_H
#define LEAT_ENGINE_IDLE_HOLDS_H

#include "engine/time/fetch.h"
#include "task/program.h"

struct idle_hold {
    uint32_t holder, stopped; /* These are nodes. */
    int64_t hold_ms;
    int64_t target_ms; /* The sources would let the stopped node go so far. */
    /* Of the idle partitions that advance the holder, this one has the latest time. */
    struct graph_source_clock source;
    int32_t partition;
    int64_t time_ms;
    int64_t idle_us; /* All of them have been idle for so long. */
};

struct idle_holds {
    struct idle_hold *items;
    size_t count;
};

/** The fetch must have all inputs. Release `items` with free. */
struct idle_holds idle_holds_find(struct fetch *fetch);
void idle_hold_warn(const struct program *program, const struct idle_hold *hold);

#endif
