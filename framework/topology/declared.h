/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declared: what an operator has said of itself, in its descriptor and in an init on empty stores.
 * The plan (plan.h) knows nothing else of it.
 */
#ifndef LEAT_TOPOLOGY_DECLARED_H
#define LEAT_TOPOLOGY_DECLARED_H

#include "base/text_list.h"
#include "record/extensions/fields.h"
#include "record/extensions/parts.h"
#include "topology/graph.h"

struct declared_input {
    uint32_t flags;   /* LEAT_PORT_ flags. */
    int64_t grace_ms; /* INT64_MAX: it takes records of any age. -1: it has no such setting. */
};

struct declared_output {
    uint32_t flags;
    int64_t delay_ms;
    bool passes_fields; /* It has the fields of the input. */
};

struct declared_field {
    enum leat_field_use use;
    char *name, *text;
};

struct declared {
    const leat_operator *descriptor; /* With its default ports. NULL: the operator is not known. */
    uint32_t param_count, input_count, output_count;
    struct declared_input *inputs;
    struct declared_output *outputs;
    bool has_input;  /* It has called leat_declare_input. */
    bool prepares;   /* It has called leat_prepare, for more than one record at a time. */
    bool readable;   /* It has called leat_declare_reader. */
    bool tells_keys; /* It has called leat_declare_split. */
    uint32_t flags;  /* LEAT_NODE_ flags. */
    struct graph_time_use time_use;
    struct graph_signature signature;
    uint32_t parts;   /* LEAT_PARTS_ flags. */
    int64_t order_ms; /* It goes with LEAT_PARTS_SORTER. */
    struct declared_field *fields;
    size_t field_count;
    char *note;      /* The first text of leat_declare_note, or NULL. */
    char *demand;    /* The first text of leat_demand, or NULL. */
    bool has_failed; /* Its init has failed, so its declarations may be incomplete. */
    struct leat_key_form key_form;
    struct text_list changed_meanings; /* These are from leat_declare_changed_meaning. */
};

#endif
