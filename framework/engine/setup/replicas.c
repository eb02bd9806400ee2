/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/replicas.h"

#include "base/clock.h"
#include "base/try.h"

enum { PAUSE_MS = 100 };

static enum status ask(struct broker *broker, const struct graph *graph, struct error *error)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        enum topic_role role = graph->topics[t].role;
        bool written = role != TOPIC_SOURCE && role != TOPIC_OUTSIDE;
        if (role != TOPIC_CHOSEN) {
            TRY(broker_check_replicas(broker, graph->topics[t].name, written, error));
        }
    }
    return STATUS_OK;
}

enum status replicas_check(struct broker *broker, const struct graph *graph, struct error *error)
{
    struct error found;
    if (ask(broker, graph, &found) != STATUS_FATAL) {
        return STATUS_OK;
    }
    *error = found;
    return STATUS_FATAL;
}

enum status replicas_await_check(struct broker *broker, const struct graph *graph,
                                 int64_t patience_ms, struct error *error)
{
    int64_t end_ms = clock_system_ms() + patience_ms;
    enum status status = ask(broker, graph, error);
    while (status == STATUS_RETRY && clock_system_ms() < end_ms) {
        clock_sleep_ms(clock_system(), PAUSE_MS);
        status = ask(broker, graph, error);
    }
    return status;
}
