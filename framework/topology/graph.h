/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph: the nodes of a topology, what feeds what, and the sub-topologies.
 *
 * Invariants
 *  - Every feed is resolved to a node and an output; there is no cycle; every source and
 *    repartition is read by somebody; no feed is given twice.
 *  - A repartition is one node with two ends: it is written in its sub-topology and read in that of
 *    its topic. The two are one when a node below it also reads what lies above it.
 *  - `order` lists all nodes so that whatever feeds a node comes before it.
 *  - A sink that an outlet writes is fed by a source alone and reads its topics itself, or it has a
 *    topic of its own between, which is written like that of any sink.
 *  - `topics` has all that the application reads or writes: those of sources, then repartitions in
 *    `order` (first those by key), sinks, those that outlets alone read, that of dead letters,
 *    changelogs. Whoever needs to know a
 *    topic has its index there. A topic that is used twice (read and written, or written by two
 *    sinks) has two rows.
 *  - Read-only after graph_build; the config must outlive it.
 */
#ifndef LEAT_TOPOLOGY_GRAPH_H
#define LEAT_TOPOLOGY_GRAPH_H

#include "topology/config.h"

enum { GRAPH_NONE = UINT32_MAX };

enum graph_kind { GRAPH_SOURCE, GRAPH_OPERATOR, GRAPH_REPARTITION, GRAPH_SINK };

/** What a topic is to the application, and how many partitions it has if the file does not say. */
enum topic_role {
    TOPIC_SOURCE,      /* others made it */
    TOPIC_REPARTITION, /* as many as the largest source above it; if each gets all records, as many
                          as the largest topic that is read with it */
    TOPIC_SINK,        /* others made it */
    TOPIC_OUTLET,      /* between operators and an outlet; as many as the largest source above it */
    TOPIC_OUTSIDE,     /* others made it; of a source that outlets alone read */
    TOPIC_DEAD_LETTER, /* others made it; every task writes to it */
    TOPIC_CHANGELOG    /* as many as the topics that its sub-topology reads */
};

struct graph_topic {
    const char *name;
    enum topic_role role;
    uint32_t node;         /* that reads or writes it; GRAPH_NONE: a changelog, dead letters */
    uint32_t sub_topology; /* that reads it; of a sink: that writes it; GRAPH_NONE: dead letters */
    int32_t partitions;    /* as the file says; 0: see enum topic_role */
    enum config_partition partition; /* that a record is written to */
    enum leat_partitioner partitioner;
    bool first;  /* it leads to an input that wants to be read first */
    bool timed;  /* a repartition that leads to a node with timers, also through others; it is read
                   by looks (engine/look.c) */
    bool looped; /* it would be, but what reads it also leads back to it: its time is that of its
                    records */
};

/** What the graph must know of an operator's descriptor; from the plugin, given by the caller in
 * the order of config->operators. All zero: the operator is not known, and any port is taken. */
struct graph_shape {
    const char *const *inputs; /* port names */
    uint32_t input_count;
    const char *const *outputs;
    uint32_t output_count;
    uint32_t store_count;
    bool timers;       /* has a timer callback */
    const bool *first; /* by input: see leat_port; NULL = none is */
};

/** One reader of an output. */
struct graph_edge {
    uint32_t node;
    uint32_t input;
};

struct graph_output {
    const char *name;         /* port name; NULL for sources and repartitions */
    struct graph_edge *edges; /* in file order of the readers */
    uint32_t edge_count;
};

struct graph_node {
    enum graph_kind kind;
    const char *name;
    const struct place *place;
    uint32_t config_index;        /* into config->sources, operators, ... by kind */
    uint32_t sub_topology;        /* where it runs; of a repartition and sink: where it is written.
                              GRAPH_NONE: outlets alone read this source, or this sink reads one */
    uint32_t topic;               /* the first of a source; GRAPH_NONE: an operator */
    struct graph_output *outputs; /* a source's and repartition's one output; an operator's ports */
    uint32_t output_count;
    bool feeds_timed; /* what it sends goes to a timed repartition, also through other operators */
};

struct graph_sub_topology {
    const char *name; /* its first source or repartition in byte order */
    char *changelog;  /* <application>-<name>-changelog; NULL when stateless */
    uint32_t changelog_topic;
    bool stateful;   /* one of its operators has a store or a timer callback */
    bool publishes;  /* it writes to a timed repartition */
    uint32_t *nodes; /* operators and sinks and written repartitions, in `order` */
    uint32_t node_count;
    uint32_t *inputs; /* every topic read, sources first, in file order */
    uint32_t input_count;
};

/** A sink that an outlet writes: what it reads, with a group of its own. */
struct graph_outlet {
    uint32_t node;   /* the sink */
    uint32_t source; /* the node whose topics it reads; GRAPH_NONE: it reads that of the sink */
    uint32_t topic;  /* the first of them */
    uint32_t topic_count;
};

struct graph {
    const struct config *config;
    struct graph_node *nodes;
    uint32_t node_count;
    uint32_t *order;
    struct graph_topic *topics;
    uint32_t topic_count;
    uint32_t dead_letter;                      /* its topic; GRAPH_NONE = none */
    struct graph_sub_topology *sub_topologies; /* in byte order of their names */
    uint32_t sub_topology_count;               /* 0: there are only outlets */
    struct graph_outlet *outlets;              /* in file order */
    uint32_t outlet_count;
};

/** STATUS_BAD_CONFIG with place and remedy: unknown names (nearest one named), cycles (all nodes of
 * it named), an unread source or repartition, a doubled feed, a sink fed by a sink, nothing to do.
 * With config->mistakes (see config_load) they go there; the graph is NULL when there are any. */
enum status graph_build(const struct config *config, const struct graph_shape *shapes,
                        struct graph **graph, struct error *error);
void graph_destroy(struct graph *graph);
/** Whether tasks read the records of the topic, and commit offsets of it. */
bool graph_is_input(const struct graph_topic *topic);
/** Whether a stateful sub-topology reads, through repartitions, what this one writes. */
bool graph_feeds_state(const struct graph *graph, uint32_t sub_topology);
/** Node index by name, GRAPH_NONE if unknown. */
uint32_t graph_find(const struct graph *graph, const char *name);
/** Index of the topic that tasks read, by its name; GRAPH_NONE if none does. */
uint32_t graph_find_input(const struct graph *graph, const char *topic);

#endif
