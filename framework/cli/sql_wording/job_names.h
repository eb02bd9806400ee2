/* SPDX-License-Identifier: Apache-2.0 */
/* A copy of those names of a job in SQL that messages need. It lasts as long as the process. */
#ifndef LEAT_CLI_JOB_NAMES_H
#define LEAT_CLI_JOB_NAMES_H

#include "topology/config.h"
#include "topology/sql_facts.h"

struct named_node {
    const char *name;
    const char *section;   /* This is "sources", "operators", "repartitions" or "sinks". */
    const char *kind;      /* Its statement creates a "source", "view", "operator" or "sink", */
    const char *statement; /* and has this name. */
    const char *origins;   /* The declarations of its stream, as in: source "a" and operator "b". */
    bool is_generated;
    bool is_helper; /* It is generated and has no state, so its name means nothing to a user. */
    bool is_aggregate;
};

/** It is empty if all zero. */
struct job_names {
    struct named_node *nodes;
    size_t node_count;
    const struct sql_spelling *spellings;
};

void job_names_copy(struct job_names *names, const struct config *config);
/** Returns NULL if there is no such node. */
const struct named_node *job_names_find(const struct job_names *names, struct bytes name);

#endif
