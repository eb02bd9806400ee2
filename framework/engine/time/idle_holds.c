/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/time/idle_holds.h"

#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"
#include "topology/by_advice.h"
#include "topology/graph_holds.h"

#include <inttypes.h>

enum { ALL_TASKS = -1 };

/* What a fetch shows of the source partitions that advance a node. */
struct source_times {
    int64_t busy_ms; /* The earliest time of a busy one, or INT64_MAX. */
    int64_t latest_ms;
    struct graph_source_clock latest;
    int32_t latest_partition;
    int64_t silent_us; /* The last of them has been silent since then. */
};

/* A task of the node has only its own partition of a source that it reads itself. */
static struct source_times find_source_times(const struct fetch *fetch,
                                             const struct graph_node *node, int32_t task)
{
    const struct graph *graph = fetch->graph;
    struct source_times found = {.busy_ms = INT64_MAX, .latest_ms = NO_TIME};
    for (uint32_t i = 0; i < node->holds.source_count; i++) {
        const struct graph_source_clock *source = &node->holds.sources[i];
        uint32_t sub_topology = graph->topics[source->topic].sub_topology;
        const struct graph_clock *clock =
            &graph->sub_topologies[sub_topology].clocks[source->clock];
        bool is_own = source->is_direct && task != ALL_TASKS;
        int32_t end = fetch_partitions(fetch, source->topic);
        for (int32_t p = is_own ? task : 0; p < end && (!is_own || p == task); p++) {
            size_t at = fetch_place(fetch, source->topic, p);
            const struct seen_partition *seen = &fetch->partitions[at];
            int64_t time_ms = fetch_source_time(fetch, at, clock);
            found.busy_ms = seen->silent ? found.busy_ms : smaller(found.busy_ms, time_ms);
            found.silent_us = larger(found.silent_us, seen->silent_us);
            if (time_ms > found.latest_ms) {
                found.latest_ms = time_ms;
                found.latest = *source;
                found.latest_partition = p;
            }
        }
    }
    return found;
}

/* Sets the node that the hold stops furthest before the time of its sources, and that time.
   `times` has it for each node that a hold can stop. */
static void find_stopped(struct fetch *fetch, const int64_t *times, struct idle_hold *hold)
{
    for (uint32_t n = 0; n < fetch->graph->node_count; n++) {
        if (times[n] >= hold->hold_ms && times[n] > hold->target_ms &&
            graph_hold_stops(fetch->graph, hold->holder, n) &&
            fetch_time(fetch, n)->most < hold->hold_ms) {
            hold->stopped = n;
            hold->target_ms = times[n];
        }
    }
}

static void add_holds_of(struct fetch *fetch, uint32_t holder, const int64_t *times,
                         struct idle_holds *found)
{
    const struct graph_node *node = &fetch->graph->nodes[holder];
    for (int32_t task = 0; task < fetch_task_count(fetch, node); task++) {
        struct idle_hold hold = {holder, GRAPH_NONE, fetch_hold_of(fetch, node, task), NO_TIME};
        find_stopped(fetch, times, &hold);
        if (hold.stopped == GRAPH_NONE) {
            continue;
        }
        const struct source_times own = find_source_times(fetch, node, task);
        if (own.busy_ms == INT64_MAX && own.latest_ms != NO_TIME && own.latest_ms < hold.hold_ms) {
            hold.source = own.latest;
            hold.partition = own.latest_partition;
            hold.time_ms = own.latest_ms;
            hold.idle_us = fetch->asked_us - own.silent_us;
            found->items = memory_resize(found->items, (found->count + 1) * sizeof hold);
            found->items[found->count++] = hold;
        }
    }
}

struct idle_holds idle_holds_find(struct fetch *fetch)
{
    const struct graph *graph = fetch->graph;
    AUTO_FREE int64_t *times = memory_allocate(graph->node_count * sizeof *times);
    for (uint32_t n = 0; n < graph->node_count; n++) {
        times[n] = NO_TIME;
        if (graph->nodes[n].holds.is_stopped) {
            const struct source_times all = find_source_times(fetch, &graph->nodes[n], ALL_TASKS);
            times[n] = smaller(all.busy_ms, all.latest_ms);
        }
    }
    struct idle_holds found = {0};
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (graph->nodes[n].holds.is_published) {
            add_holds_of(fetch, n, times, &found);
        }
    }
    return found;
}

/* `by` gives all tasks one time. That does not help if another source is ahead. */
static void append_by_advice(const struct program *program, const struct idle_hold *hold,
                             struct buffer *text)
{
    const struct graph *graph = program->graph;
    const struct graph_node *holder = &graph->nodes[hold->holder];
    if (!hold->source.is_direct || wording_is_view(holder->name) ||
        graph->config->operators[holder->config_index].per_partition ||
        graph->nodes[hold->stopped].holds.source_count > holder->holds.source_count) {
        return;
    }
    const struct plugin *plugin = program->plugins[holder->config_index];
    buffer_append_text(text, ". Or set ");
    by_advice_append(graph, hold->holder, plugin->inputs, plugin->input_count, text);
    buffer_append_text(text, ", so that all partitions share one time; that needs a reset");
}

void idle_hold_warn(const struct program *program, const struct idle_hold *hold)
{
    const struct graph *graph = program->graph;
    const struct graph_node *holder = &graph->nodes[hold->holder];
    const char *topic = graph->topics[hold->source.topic].name;
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_append_text(&text, "it keeps a result until ");
    text_print_time(&text, hold->hold_ms);
    buffer_format(&text, ", but topic %s partition %" PRId32 " is idle at ", topic,
                  hold->partition);
    text_print_time(&text, hold->time_ms);
    buffer_format(&text,
                  ". So %s waits for that partition, however long, and loses nothing. If a "
                  "partition can pause or end, %s, which lets it follow the others and needs no "
                  "reset",
                  wording_node(graph->nodes[hold->stopped].name).text,
                  wording_either("set \"idle_advance\" in the topology file, for example to \"1m\"",
                                 wording_advise_job("idle_advance", "1m").text));
    append_by_advice(program, hold, &text);
    if (graph_orders_timers(holder)) {
        buffer_append_text(&text, ". If the timers give no results, let the operator declare "
                                  "LEAT_TIME_EXPIRES");
    }
    AUTO_FREE char *id = memory_format("idle hold %s %" PRId32, topic, hold->partition);
    warnings_once(program->warnings, holder->name, id, "%s", buffer_text(&text));
}
