/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/chosen_offset.h"

#include "base/log.h"
#include "base/wording.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* The offsets of one input. Each may be BROKER_NO_OFFSET, except for those of the log. */
struct choice {
    const struct environment *env;
    const struct input *input;
    int64_t held; /* The chosen state holds the records before this offset. */
    int64_t next;
    int64_t start, end;
};

static bool stops_at_loss(const struct input *input)
{
    return input->source == NULL || input->source->on_offset_lost == CONFIG_LOST_STOP;
}

/* The claim would commit the offset, and this and every later run would then stop at it. */
static enum status refuse_deleted(const struct choice *choice, struct error *error)
{
    const struct input *input = choice->input;
    bool has_other = input->committed >= choice->start;
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "task %s: --continue-from is refused, and nothing was changed: it needs topic %s partition "
        "%" PRId32 " from offset %" PRId64 ", but the records before %" PRId64
        " were deleted%s. To go on: %s%srun topology reset FILE --to beginning, which tells what "
        "it would lose",
        input->assigned->task->name, input->topic, input->partition, choice->next, choice->start,
        input->source == NULL ? " once they were processed" : "",
        has_other ? "run --continue-from offsets (the state lacks these records); or " : "",
        input->source != NULL
            ? wording_format("set %s; or ",
                             wording_source_key(input->source->name, "on_offset_lost").text)
                  .text
            : "");
}

static enum status refuse_handed(const struct input *input, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "task %s: --continue-from is refused, and nothing was changed: the state "
                     "lacks records that were passed on in memory, so topic %s does not have them. "
                     "To go on: run --continue-from offsets (the state lacks these records); or "
                     "run topology reset FILE --to beginning, which tells what it would lose",
                     input->assigned->task->name, input->topic);
}

__attribute__((format(printf, 4, 5))) static void
warn_of_range(const struct choice *choice, int64_t from, int64_t to, const char *format, ...)
{
    if (from >= to) {
        return;
    }
    char effect[sizeof((struct error){0}).text];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(effect, sizeof effect, format, arguments);
    va_end(arguments);
    log_warn("recovery",
             "the records at offsets %" PRId64 " to %" PRId64 " of topic %s partition %" PRId32
             " %s%s task=%s",
             from, to - 1, choice->input->topic, choice->input->partition, effect,
             choice->input->source == NULL ? "; one offset of a repartition may hold many records"
                                           : "",
             choice->input->assigned->task->name);
}

/* Nothing tells whether a log is the one that the state was made from, so records that are skipped
   because the state holds their offsets get a warning too. */
static void warn_of_effects(const struct choice *choice)
{
    const struct input *input = choice->input;
    bool from_latest = input->source != NULL && input->source->start == CONFIG_START_LATEST &&
                       !choice->env->options.topics[input->index].committed;
    int64_t next = choice->next >= 0 ? choice->next : from_latest ? choice->end : choice->start;
    bool feeds_state = graph_feeds_state(choice->env->graph, input->assigned->task->sub_index);
    const char *downstream = feeds_state ? ", so the state downstream counts them twice" : "";
    warn_of_range(choice, larger(choice->held, 0), next,
                  "are missing from the state, and are not read again");
    warn_of_range(choice, next, choice->held, "count twice in the state");
    warn_of_range(choice, next, smaller(input->committed, choice->end),
                  "are processed again, and their results are written again%s", downstream);
    if (next == choice->held) {
        warn_of_range(
            choice, larger(input->committed, choice->start), next,
            "are skipped, since the state holds these offsets. If the topic was "
            "recreated or copied from another cluster, they are other records, and the state "
            "lacks them");
    }
}

/* An input goes on at its committed offset, or at the one that `state` names. A recreated topic is
   read from its start. An offset beyond the end reveals that. So does a repartition that has lost
   its offset while other topics have not, and from which nothing was purged yet. */
enum status chosen_offset_apply(const struct environment *env, const struct input *input,
                                const struct commit_marker *state, struct error *error)
{
    const struct marker_offset *held =
        state == NULL ? NULL : marker_find(state, input->topic, input->partition);
    bool from_state = env->options.continue_from == CONTINUE_STATE;
    bool lost = input->committed == BROKER_NO_OFFSET && input->source == NULL;
    struct choice choice = {.env = env,
                            .input = input,
                            .held = held != NULL ? held->offset : BROKER_NO_OFFSET,
                            .next = held != NULL && (from_state || lost) ? held->offset
                                                                         : input->committed};
    if (inputs_lacks_handed(input, state)) {
        TRY(from_state ? refuse_handed(input, error) : STATUS_OK);
        log_warn("recovery",
                 "records that were passed on in memory, in place of topic %s partition %" PRId32
                 ", are missing from the state task=%s",
                 input->topic, input->partition, input->assigned->task->name);
    }
    TRY(broker_log_range(env->broker, input->topic, input->partition, &choice.start, &choice.end,
                         error));
    if (choice.next > choice.end || (lost && choice.start == 0 && !env->options.offsets_lost)) {
        log_warn("recovery",
                 "topic %s partition %" PRId32 " was recreated: it is read from its start task=%s",
                 input->topic, input->partition, input->assigned->task->name);
        inputs_seek(input, choice.start, 0);
        return STATUS_OK;
    }
    if (choice.next >= 0 && choice.next < choice.start && stops_at_loss(input)) {
        return refuse_deleted(&choice, error);
    }
    /* A tool that commits the same offset again drops the metadata. The state then tells. */
    bool as_held =
        held != NULL && choice.next == held->offset && (from_state || !input->metadata.known);
    uint32_t done = as_held                           ? held->done
                    : choice.next == input->committed ? input->metadata.done
                                                      : 0;
    inputs_seek(input, choice.next, done);
    warn_of_effects(&choice);
    return STATUS_OK;
}
