/* SPDX-License-Identifier: Apache-2.0 */
/* The options of a transfer (task/stores/transfer.h). */
#ifndef LEAT_TASK_SPLIT_OPTIONS_H
#define LEAT_TASK_SPLIT_OPTIONS_H

#include "task/program.h"

struct transfer_rename {
    const char *exported, *imported; /* These are the names of one topic in the two jobs. */
};

struct transfer_options {
    const struct program *program; /* It is the job that imports. */
    uint32_t sub_topology;
    int32_t partition;      /* of the exported task */
    int32_t exported_count; /* The sub-topology had so many tasks. */
    int32_t imported_count; /* It is a multiple of `exported_count`, or equal to it. */
    const struct transfer_rename *renames;
    size_t rename_count;
    /* This takes an entry for the heir of that partition. The views end with the call. The entries
       come in any order, and an heir gets each key of a table once. */
    enum status (*put)(void *self, int32_t partition, const char *table, struct bytes key,
                       struct bytes value, struct error *error);
    void *self;
};

#endif
