/* SPDX-License-Identifier: Apache-2.0 */
#include "drawn_plan.h"

#include "base/bounds.h"
#include "base/bytes.h"
#include "base/status.h"
#include "base/try.h"

#include <stdio.h>

#define START_MS INT64_C(1600002000000) /* This is a full hour, before the simulated clock. */

enum { WAIT_MS = 500, NAME_SIZE = 16 };

/* ---- What the seed decides ---- */

static int draw_modulus(struct random *random)
{
    return random_below(random, 5) == 0 ? 0 : 2 + (int)random_below(random, DRAWN_KEY_COUNT - 1);
}

static void draw_stages(struct drawn_plan *plan, struct random *random, bool only_aggregates)
{
    static const enum drawn_kind kinds[] = {DRAWN_TUMBLING, DRAWN_HOPPING, DRAWN_HOPPING,
                                            DRAWN_TIMERS,   DRAWN_TIMERS,  DRAWN_TICKS,
                                            DRAWN_TICKS};
    static const int64_t units[] = {1, 1, 2, 3, 6, 6};
    bool repartitioned = false;
    plan->stage_count = 2 + random_below(random, DRAWN_STAGE_LIMIT - 1);
    for (size_t i = 0; i < plan->stage_count; i++) {
        struct drawn_stage *stage = &plan->stages[i];
        stage->kind = kinds[random_below(random, only_aggregates ? 3 : 7)];
        stage->modulus = draw_modulus(random);
        /* Short steps let one task give several results before another gives its first. */
        bool hops = stage->kind == DRAWN_HOPPING;
        stage->step_ms = DRAWN_UNIT_MS * units[random_below(random, hops ? 3 : 6)];
        if (i > 0 && plan->stages[i - 1].kind == DRAWN_TICKS && random_below(random, 4) > 0) {
            stage->step_ms = DRAWN_UNIT_MS; /* A longer window would forgive a tick that lags. */
        }
        stage->step_count = hops ? 2 + (int)random_below(random, 5) : 1;
        stage->grace_ms = stage->kind < DRAWN_TIMERS && random_below(random, 4) == 0 ? 1000 : 0;
        repartitioned |= stage->modulus > 0;
        /* Only after a repartition do all ticks fire. */
        stage->kind = stage->kind == DRAWN_TICKS && !repartitioned ? DRAWN_TIMERS : stage->kind;
    }
    plan->has_join = !only_aggregates && random_below(random, 3) == 0;
    if (plan->has_join) {
        struct drawn_join *join =
            &plan->stages[1 + random_below(random, plan->stage_count - 1)].join;
        join->present = true;
        join->modulus = random_below(random, 3) == 0 ? 0 : draw_modulus(random);
        join->has_ttl = random_below(random, 3) == 0;
    }
}

static void draw_burst(struct drawn_burst *burst, struct random *random)
{
    uint64_t span_ms = DRAWN_UNIT_MS * (1 + random_below(random, 6));
    int64_t time_ms = burst->start_ms;
    burst->record_count = 1 + random_below(random, DRAWN_RECORD_LIMIT);
    for (size_t i = 0; i < burst->record_count; i++) {
        struct drawn_record *record = &burst->records[i];
        time_ms += (int64_t)random_below(random, span_ms / burst->record_count);
        record->timestamp_ms = time_ms;
        record->key = (int)random_below(random, DRAWN_KEY_COUNT);
        record->n = 1;
        record->v = (int64_t)random_below(random, 1000);
    }
}

void drawn_plan_init(struct drawn_plan *plan, struct random *random, bool only_aggregates)
{
    static const int64_t waits_ms[] = {200, 1000, 1000, 3000};
    *plan = (struct drawn_plan){.idle_advance_ms = waits_ms[random_below(random, 4)]};
    draw_stages(plan, random, only_aggregates);
    plan->burst_count = 1 + random_below(random, DRAWN_BURST_LIMIT);
    for (size_t i = 0; i < plan->burst_count; i++) {
        plan->bursts[i].start_ms = START_MS + (int64_t)i * DRAWN_BURST_STEP_MS;
        draw_burst(&plan->bursts[i], random);
    }
}

/* ---- The topology ---- */

static void set(json_t *object, const char *key, json_t *value)
{
    ensure(json_object_set_new(object, key, value) == 0);
}

static json_t *duration(int64_t ms)
{
    return json_sprintf("%lldms", (long long)ms);
}

static json_t *remainder_of(int modulus)
{
    return json_sprintf("v %% %d", modulus);
}

static json_t *make_join(const struct drawn_join *join, const char *from)
{
    json_t *node = json_pack("{s:s, s:{s:s, s:s}, s:{s:o}, s:s}", "use", "join_table", "from",
                             "left", from, "right", "rows", "params", "wait", duration(WAIT_MS),
                             "select", "left.n AS n, left.v + right.w AS v");
    if (join->modulus > 0) {
        set(node, "by", json_pack("{s:o}", "left", remainder_of(join->modulus)));
    }
    if (join->has_ttl) {
        set(json_object_get(node, "params"), "ttl", json_string("2h"));
    }
    return node;
}

/* Leat cannot extend the grace of a plugin that declares none, so `order` must cover the delay of
   its input. */
static json_t *make_stage(const struct drawn_stage *stage, const char *from, int64_t delay_ms)
{
    bool is_plugin = stage->kind >= DRAWN_TIMERS;
    bool hops = stage->kind == DRAWN_HOPPING;
    json_t *params = json_pack("{s:o}", "size", duration(stage->step_ms * stage->step_count));
    json_t *node = json_pack("{s:s, s:s, s:o}", "use", is_plugin ? "drawn_plugin" : "aggregate",
                             "from", from, "params", params);
    if (!is_plugin) {
        set(params, "columns", json_pack("[s, s]", "sum(n) AS n", "sum(v) AS v"));
        set(params, "window", json_string(hops ? "hopping" : "tumbling"));
        set(params, "grace", duration(stage->grace_ms));
    } else if (delay_ms > 0) {
        set(node, "order", duration(delay_ms));
    }
    if (hops) {
        set(params, "advance", duration(stage->step_ms));
    }
    if (stage->kind == DRAWN_TICKS) {
        set(params, "tick", duration(DRAWN_UNIT_MS));
    }
    if (stage->modulus > 0) {
        set(node, "by", remainder_of(stage->modulus));
    }
    return node;
}

json_t *drawn_plan_topology(const struct drawn_plan *plan)
{
    json_t *sources = json_pack("{s:{s:s}}", "events", "topic", "events");
    json_t *operators = json_object();
    json_t *sinks = json_object();
    char last[NAME_SIZE] = "events";
    int64_t delay_ms = 0;
    for (size_t i = 0; i < plan->stage_count; i++) {
        const struct drawn_stage *stage = &plan->stages[i];
        if (stage->join.present) {
            set(sources, "rows", json_pack("{s:s}", "topic", "rows"));
            set(operators, "join", make_join(&stage->join, last));
            delay_ms += WAIT_MS;
        }
        json_t *node = make_stage(stage, stage->join.present ? "join" : last, delay_ms);
        delay_ms = larger(delay_ms, stage->grace_ms);
        (void)snprintf(last, sizeof last, "stage%d", (int)i + 1);
        set(operators, last, node);
        AUTO_FREE char *late = memory_format("late%zu", i + 1);
        set(sinks, late, json_pack("{s:s, s:s+}", "topic", late, "from", last, ".late"));
    }
    set(sinks, "out", json_pack("{s:s, s:s}", "topic", "out", "from", last));
    return json_pack("{s:o, s:o, s:o, s:o}", "idle_advance", duration(plan->idle_advance_ms),
                     "sources", sources, "operators", operators, "sinks", sinks);
}

char *drawn_plan_describe(const struct drawn_plan *plan)
{
    static const char *const kinds[] = {"tumbling", "hopping", "timers", "ticks"};
    struct buffer text = {0};
    for (size_t i = 0; i < plan->stage_count; i++) {
        const struct drawn_stage *stage = &plan->stages[i];
        if (stage->join.present) {
            buffer_format(&text, "%sjoin > ", stage->join.modulus > 0 ? "by, " : "");
        }
        buffer_format(&text, "%s%s %d s > ", stage->modulus > 0 ? "by, " : "", kinds[stage->kind],
                      (int)(stage->step_ms / 1000) * stage->step_count);
    }
    char *result = memory_format("%sout", buffer_text(&text));
    buffer_finish(&text);
    return result;
}
