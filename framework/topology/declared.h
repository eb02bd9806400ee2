/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declared: what an operator has said of itself in an init on empty stores. task/declare.c writes
 * it, and the plan (plan.h) reads it.
 */
#ifndef LEAT_TOPOLOGY_DECLARED_H
#define LEAT_TOPOLOGY_DECLARED_H

#include "record/parts.h"
#include "topology/graph.h"

struct declared_input {
    uint32_t flags;   /* LEAT_PORT_ flags, with those that follow from the descriptor. */
    int64_t grace_ms; /* INT64_MAX: it takes records of any age. -1: it has no such setting. */
};

struct declared_output {
    uint32_t flags;
    int64_t delay_ms;
};

struct declared {
    struct declared_input *inputs; /* By port of the descriptor, as are the outputs. */
    struct declared_output *outputs;
    bool has_input; /* It has called leat_declare_input. */
    struct graph_time_use time_use;
    uint32_t parts;   /* LEAT_PARTS_ flags. */
    int64_t order_ms; /* It goes with LEAT_PARTS_SORTER. */
    char *note;       /* The first text of leat_declare_note, or NULL. */
    char *advice;     /* The first text of leat_advise, or NULL. */
};

#endif
