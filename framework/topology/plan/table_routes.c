/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds lookup tables whose rows may miss a record on their way through a repartition: they come
 * after the record, or go to another task.
 *
 * A node waits only for a table that `by` repartitions, and that it reads first. But `by` sends
 * each row to one task, so it cannot replace a broadcast.
 */
#include "topology/by_advice.h"
#include "topology/plan/findings.h"

#define OR_KEYED ". Or write the operator with leat/keyed.h, and name that input in .broadcast"

static const leat_port *port_of(const struct planning *planning, uint32_t node, uint32_t input)
{
    return &planning_declared(planning, node)->descriptor->inputs[input];
}

/* Rows without event time have the time of their writing, so a sorter would put them last. */
static const char *fix_of_broadcast(const struct planning *planning, uint32_t node, uint32_t input)
{
    if (planning->graph->nodes[node].time_use.shipped) {
        return "to wait for the table, remove the repartition and give both inputs \"by\": the "
               "table its key, and the stream what it looks up";
    }
    if (planning->nodes[node].inputs[input].timestamped) {
        return "to get rows and records in order of time, let the operator declare all inputs with "
               "LEAT_PORT_NEEDS_ORDER, and without LEAT_TIME_LOOKUP or \"first\"" OR_KEYED;
    }
    return port_of(planning, node, input)->first
               ? "if the rows have an event time, set \"timestamp\" on their source, and let the "
                 "operator declare all inputs with LEAT_PORT_NEEDS_ORDER, and without "
                 "LEAT_TIME_LOOKUP or \"first\"" OR_KEYED
               : "to load the table before the records, mark that input \"first\" in the "
                 "operator's descriptor" OR_KEYED;
}

static void report_repartition(struct planning *planning, uint32_t node, uint32_t input)
{
    const struct graph *graph = planning->graph;
    uint32_t repartition = planning->nodes[node].inputs[input].repartition;
    const struct graph_topic *topic = &graph->topics[graph->nodes[repartition].topic];
    const leat_port *port = port_of(planning, node, input);
    bool is_broadcast = by_advice_is_broadcast(graph, node, input);
    const char *fix = "replace it with \"by\" on that input, which waits for the table";
    if (is_broadcast) {
        fix = fix_of_broadcast(planning, node, input);
    } else if (topic->partition == CONFIG_PARTITION_ALL) {
        fix = "a node upstream needs that broadcast, so keep it, and give both inputs of this node "
              "\"by\", which waits for the table";
    } else if (topic->partition != CONFIG_PARTITION_KEY ||
               topic->partitioner != LEAT_PARTITIONER_MURMUR2) {
        fix = "remove it and give both inputs \"by\", which waits for the table";
    }
    /* A table that is not read first can come after all records of a backlog. */
    findings_add(planning, is_broadcast && !port->first ? PLAN_ERROR : PLAN_NOTE, node,
                 "lookup_repartition",
                 "its input \"%s\" comes through the repartition \"%s\", so a record may come "
                 "before its row; %s%s",
                 port->name, findings_name(planning, repartition), fix,
                 is_broadcast || port->first ? "" : " if the operator marks that input \"first\"");
}

static void check_input(struct planning *planning, uint32_t node, uint32_t input)
{
    const struct graph_node *own = &planning->graph->nodes[node];
    const struct flow *flow = &planning->nodes[node].inputs[input];
    if (!flow_is_sorted(planning, node, input) && flow->repartition != GRAPH_NONE &&
        !own->waiting.table.waits) {
        report_repartition(planning, node, input);
    }
    /* The shipped joins report their keys, so the key guard finds their misplaced rows. */
    if ((flow_input_flags(planning, node, input) & LEAT_PORT_ANY_KEY) != 0 &&
        flow->feed_count > 0 && !own->time_use.shipped &&
        !planning_given(planning, node)->per_partition && !planning_has_one_task(planning, node) &&
        !by_advice_is_broadcast(planning->graph, node, input)) {
        findings_add(planning, PLAN_ERROR, node, "partial_table",
                     "records of any key read its input \"%s\" (LEAT_PORT_ANY_KEY), but each "
                     "task gets only some of the rows; broadcast them through a repartition "
                     "with %s, and give that input no %s. If each task has all the rows that it "
                     "needs, write %s",
                     port_of(planning, node, input)->name, wording_setting("partition", "all").text,
                     wording_key("by"),
                     wording_setting_on(own->name, "per_partition", "true").text);
    }
}

void findings_on_table_routes(struct planning *planning, uint32_t node)
{
    for (uint32_t input = 0; input < planning->nodes[node].input_count; input++) {
        check_input(planning, node, input);
    }
}
