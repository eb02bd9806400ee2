/* SPDX-License-Identifier: Apache-2.0 */
/* What happens only to sinks under batch intents: the log loses records of open batches, and a sink
 * is rewound while a batch is open. */
#include "judge.h"
#include "outlet/progress.h"

#include <stdio.h>

enum { LOSS_US = 600000, MUTE_MS = 40000, PROBE_MS = 180000, MORE = 20 };

static struct progress group_progress(const struct scenario *scenario, const char *group,
                                      const char *topic, int32_t partition)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    struct broker_offset offset = {topic, partition,
                                   sim_group_offset(cluster, group, topic, partition), ""};
    if (offset.offset != BROKER_NO_OFFSET) {
        (void)snprintf(offset.metadata, sizeof offset.metadata, "%s",
                       sim_group_metadata(cluster, group, topic, partition));
    }
    struct progress progress = {topic, partition};
    progress_read(&progress, &offset);
    return progress;
}

/* ---- Records that get lost between two tries ---- */

/* Of the source only what the engine has processed gets lost, since its oracle knows no losses. */
static void lose_in_batch(struct scenario *scenario, bool source, int32_t partition)
{
    struct sim *sim = scenario->world->sim;
    struct sim_cluster *cluster = scenario->world->cluster;
    const char *topic = source ? "in" : "app-derived-repartition";
    const struct progress open =
        group_progress(scenario, source ? "app/table" : "app/derived", topic, partition);
    int64_t processed = source ? sim_group_offset(cluster, "app", topic, partition) : INT64_MAX;
    int64_t end = open.intent < processed ? open.intent : processed;
    if (open.intent == 0 || end <= open.position) {
        return;
    }
    int64_t offset = sim_chance(sim, 3000) ? end - 1 : sim_between(sim, open.position, end - 1);
    sim_note(sim, "---- %s/%d loses offset %lld", topic, (int)partition, (long long)offset);
    if (source && scenario->goes_on && sim_chance(sim, 3000)) {
        sim_retain(cluster, topic, partition, offset + 1);
    } else {
        sim_lose_record(cluster, topic, partition, offset);
    }
}

void scenario_lose_records(void *subject, uint64_t number)
{
    struct scenario *scenario = subject;
    struct sim *sim = scenario->world->sim;
    /* A batch that was refused whole would be taken from a zombie that lacks the bad record. */
    if (scenario->outlet_faults.keeps || sim_now_us(sim) > scenario->faults_ms * 1000) {
        return;
    }
    if (number > 0) {
        lose_in_batch(scenario, scenario->topology == TOPOLOGY_COPY || sim_chance(sim, 5000),
                      (int32_t)sim_below(sim, (uint64_t)scenario->partitions));
    }
    sim_at(sim, sim_now_us(sim) + sim_between(sim, 1, LOSS_US), scenario_lose_records, subject, 1);
}

/* ---- A rewind ---- */

static bool note_first(void *context, const struct broker_record *record)
{
    *(int64_t *)context = record->offset;
    return false;
}

/* As `topology reset --sink table --to beginning` does. */
static void rewind_topic(struct scenario *scenario, const char *topic)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    for (int32_t p = 0; p < scenario->partitions; p++) {
        struct progress progress = group_progress(scenario, "app/table", topic, p);
        int64_t first = sim_log_end(cluster, topic, p);
        sim_read(cluster, topic, p, 0, note_first, &first);
        progress_reset(&progress, first);
        struct broker_offset offset;
        progress_write(&progress, "reset", &offset);
        sim_group_set_offset(cluster, "app/table", topic, p, offset.offset, offset.metadata);
    }
}

static bool never(struct world *world)
{
    (void)world;
    return false;
}

void epilogue_intents(struct scenario *scenario, uint32_t one)
{
    bool chosen[WORLD_INSTANCE_LIMIT] = {false};
    struct process *process = &scenario->processes[one];
    chosen[one] = true;
    sim_outlet_mute();
    scenario_feed_more(scenario, MORE);
    (void)scenario_probe(scenario, chosen, MUTE_MS);
    if (scenario->failure[0] != '\0') {
        return;
    }
    sim_outlet_heal();
    (void)world_run(scenario->world, MUTE_MS, never); /* The late requests arrive. */
    rewind_topic(scenario, "in");
    if (scenario->joined) {
        rewind_topic(scenario, "in2");
    }
    sim_outlet_rewind("table");
    scenario_note_ends(scenario);
    process->until_end = true;
    bool ended = scenario_probe(scenario, chosen, PROBE_MS);
    if (!ended || process->status != STATUS_OK || !scenario_written(scenario)) {
        scenario_fail(scenario, "after a rewind the run %s: %s", ended ? "ended" : "does not end",
                      process->status == STATUS_OK ? "" : process->error.text);
    }
    judge_outlets(scenario);
}
