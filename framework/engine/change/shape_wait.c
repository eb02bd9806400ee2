/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/shape_wait.h"

#include "base/log.h"
#include "engine/change/former_members.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    ASK_MS = 1000,
    AGAIN_MS = 100,
    WARN_MS = 60000,
    GRACE_MS = 5000 /* With until_end, the wait lasts so much longer than a session. */
};

/* The members of the group at one moment. */
struct roll {
    struct arena arena;
    const struct broker_member *members;
    size_t count;
    size_t own; /* So many are former members of this instance. */
};

static void roll_finish(struct roll *roll)
{
    arena_finish(&roll->arena);
}

static bool is_own(const struct shape_wait *wait, const struct broker_member *member)
{
    return former_member_is_own(wait->program->config, member);
}

static enum status call_roll(const struct shape_wait *wait, struct roll *roll, struct error *error)
{
    arena_reset(&roll->arena);
    roll->count = roll->own = 0;
    TRY(broker_group(wait->broker, wait->program->config->application, &roll->arena, &roll->members,
                     &roll->count, error));
    for (size_t i = 0; i < roll->count; i++) {
        roll->own += is_own(wait, &roll->members[i]);
    }
    return STATUS_OK;
}

/* Dynamic members have no names, so their instances are taken to have as many workers as this. */
static int32_t name_instances(const struct shape_wait *wait, const struct roll *roll,
                              struct buffer *names)
{
    uint32_t instances = 0;
    uint32_t dynamic = 0;
    for (size_t i = 0; i < roll->count; i++) {
        struct bytes name = broker_member_instance(&roll->members[i]);
        bool counted = roll->own < roll->count && is_own(wait, &roll->members[i]);
        for (size_t k = 0; k < i; k++) {
            counted = counted || bytes_equal(name, broker_member_instance(&roll->members[k]));
        }
        dynamic += name.size == 0;
        if (name.size > 0 && !counted) {
            buffer_format(names, "%sinstance %.*s", instances++ == 0 ? "" : ", ", (int)name.size,
                          (const char *)name.data);
        }
    }
    if (dynamic > 0) {
        buffer_format(names, "%s%" PRIu32 " dynamic member%s", instances == 0 ? "" : ", ", dynamic,
                      dynamic == 1 ? "" : "s");
    }
    uint32_t workers = wait->program->config->workers;
    return (int32_t)(instances + (dynamic + workers - 1) / workers);
}

/* ---- Former members of this instance ---- */

/* The offsets do not show a shape that has joined and never committed. */
static bool lacks_input(const struct shape_wait *wait, const struct roll *roll)
{
    const struct graph *graph = wait->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph_is_input(&graph->topics[t]) &&
            broker_members_lack(roll->members, roll->count, graph->topics[t].name, -1)) {
            return true;
        }
    }
    return false;
}

static struct former_members former_of(const struct shape_wait *wait,
                                       const struct prepared_topics *topics)
{
    return (struct former_members){wait->program->graph, topics, wait->broker, wait->clock};
}

/* ---- The wait ---- */

struct waiting {
    const struct shape_wait *wait;
    struct prepared_topics *topics;
    int64_t began_ms, warn_ms;
    bool dismissed; /* This instance's former members were asked to leave. */
    bool waited;    /* Time has passed since the last judgement. */
};

static enum status pause_for(const struct shape_wait *wait, int64_t ms, struct error *error)
{
    return wait->pause(wait->self, ms)
               ? STATUS_OK
               : error_set(error, STATUS_RETRY, ERROR_STOPPED, "stopped before joining the group");
}

static enum status show_wait(struct waiting *waiting, const struct roll *roll, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    AUTO(buffer_finish) struct buffer names = {0};
    int32_t instances = name_instances(wait, roll, &names);
    int64_t now_ms = clock_monotonic_ms(wait->clock);
    if (wait->metrics != NULL) {
        metrics_set_waiting(wait->metrics, instances);
    }
    if (wait->until_end &&
        now_ms - waiting->began_ms >= wait->program->config->broker.session_timeout_ms + GRACE_MS) {
        return error_set(error, STATUS_FATAL, ERROR_NOT_OWNER,
                         "another version of the file runs as %s: stop it first. Nothing was "
                         "processed.",
                         buffer_text(&names));
    }
    if (now_ms >= waiting->warn_ms) {
        char sentence[METRICS_WAITING_SIZE];
        waiting->warn_ms = now_ms + WARN_MS;
        log_warn("group", "%s (%s)", metrics_say_waiting(sentence, instances), buffer_text(&names));
    }
    return STATUS_OK;
}

/* Sets `may_join`, or lets a second pass. */
static enum status look(struct waiting *waiting, bool *may_join, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    struct judgement *judgement = &waiting->topics->judgement;
    AUTO(roll_finish) struct roll roll = {0};
    arena_init(&roll.arena, 0);
    TRY(call_roll(wait, &roll, error));
    if (!waiting->dismissed && roll.count > 0 && roll.own == roll.count &&
        (!judgement->same_shape || lacks_input(wait, &roll))) {
        const struct former_members former = former_of(wait, waiting->topics);
        log_info("group", "the file has changed: this instance's former members leave members=%zu",
                 roll.count);
        former_members_dismiss(&former, roll.members, roll.count);
        waiting->dismissed = waiting->waited = true;
        TRY(call_roll(wait, &roll, error));
    }
    *may_join = roll.count == 0 || judgement->same_shape;
    if (*may_join) {
        return STATUS_OK;
    }
    waiting->waited = true;
    TRY(show_wait(waiting, &roll, error));
    TRY(pause_for(wait, ASK_MS, error));
    return judgement_compare_shape(judgement, wait->program->graph, wait->broker, error);
}

/* An outage of the broker does not end a wait that may last for hours. */
static enum status await_turn(struct waiting *waiting, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    for (bool may_join = wait->program->graph->sub_topology_count == 0; !may_join;) {
        enum status status = look(waiting, &may_join, error);
        if (status == STATUS_RETRY && error->code != ERROR_STOPPED && waiting->waited &&
            !wait->until_end) {
            log_warn("group", "%s", error->text);
            status = pause_for(wait, ASK_MS, error);
        }
        TRY(status);
    }
    return STATUS_OK;
}

/* The last instance may commit and leave between the judgement and the look at the group. So a
   changed file is always judged again once the group is known to be empty. */
static enum status try_start(struct waiting *waiting, struct error *error)
{
    const struct shape_wait *wait = waiting->wait;
    struct prepared_topics *topics = waiting->topics;
    TRY(prepare_survey(wait->program, wait->broker, wait->continue_from, topics, error));
    bool changed = !topics->judgement.same_shape;
    TRY(await_turn(waiting, error));
    if (changed || waiting->waited) {
        TRY(prepare_survey(wait->program, wait->broker, wait->continue_from, topics, error));
    }
    return prepare_create(wait->program, wait->broker, wait->until_end, topics, error);
}

/* A broker that has just come up does not know all of its topics at once. */
enum status shape_wait_and_prepare(const struct shape_wait *wait, struct prepared_topics *topics,
                                   struct error *error)
{
    int64_t connect_ms = wait->program->config->broker.connect_timeout_ms;
    struct waiting waiting = {wait, topics, clock_monotonic_ms(wait->clock), INT64_MIN};
    int64_t until_ms = waiting.began_ms + connect_ms;
    enum status status = try_start(&waiting, error);
    while (status == STATUS_RETRY && error->code != ERROR_STOPPED) {
        if (waiting.waited && !wait->until_end) {
            until_ms = clock_monotonic_ms(wait->clock) + connect_ms;
        }
        waiting.waited = false;
        if (clock_monotonic_ms(wait->clock) >= until_ms) {
            break;
        }
        status = pause_for(wait, AGAIN_MS, error);
        status = status == STATUS_OK ? try_start(&waiting, error) : status;
    }
    if (wait->metrics != NULL) {
        metrics_set_waiting(wait->metrics, 0);
    }
    if (status == STATUS_OK) {
        judgement_warn(&topics->judgement);
        const struct former_members former = former_of(wait, topics);
        former_members_dismiss_outgrown(&former);
    }
    return status;
}
