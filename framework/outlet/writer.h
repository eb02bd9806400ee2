/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writer: a thread of a sink that an outlet writes: a single-threaded deterministic machine with
 * one consumer of the sink's own group and one instance of its outlet.
 *
 * Invariants
 *  W1. One transaction of the database moves the position of a partition from A to B, if it still
 *      is A, and writes the records of [A, B). So the tables hold the records below the position,
 *      each once, whoever writes and whenever that arrives.
 *  W2. After anything but an OK the outlet is asked for the position again, and the records go on
 *      from there. Nothing is sent again that the position does not ask for.
 *  W3. Who has written nothing for ten seconds asks too: the database may have been restored.
 *  W4. The offsets of the group are for others to see, and tell a first start from a lost row. They
 *      are never the truth. (Without exactly_once they are: positions.c.)
 *
 * Everything it learns from outside comes through broker.h, the outlet and the clock, and only
 * calls of these may wait. tests/model/outlets.py searches the protocol exhaustively.
 */
#ifndef LEAT_OUTLET_WRITER_H
#define LEAT_OUTLET_WRITER_H

#include "base/clock.h"
#include "broker/broker.h"
#include "metrics/metrics.h"
#include "plugin/plugin.h"
#include "topology/graph.h"

#include <stdatomic.h>

/** What --continue-from says to a sink whose row is gone though its group has offsets. */
enum writer_go_on {
    WRITER_STOP,
    WRITER_FROM_OFFSETS, /* the tables hold what they held */
    WRITER_FROM_START    /* the tables are empty */
};

/** What a writer is given; all of it outlives the writer. */
struct writer_options {
    const struct graph *graph;
    const struct graph_outlet *outlet;
    const struct plugin *plugin;
    const struct parameters *parameters;
    struct broker *broker;
    struct clock *clock;
    uint32_t index; /* among the writers of this sink in this process */
    enum writer_go_on go_on;
    struct recorder *recorder;
    struct warnings *warnings;
};

struct writer;

void writer_create(const struct writer_options *options, struct writer **writer);
/** Takes NULL. */
void writer_destroy(struct writer *writer);
/** Runs until `stop` is not 0, or `fed` and all is written, or a failure that stays. */
enum status writer_run(struct writer *writer, const atomic_int *stop, const atomic_bool *fed,
                       struct error *error);

#endif
