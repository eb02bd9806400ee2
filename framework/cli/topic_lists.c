/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topic_lists.h"

#include "base/clock.h"
#include "topology/patterns.h"

#include <stdlib.h>

enum { AGAIN_MS = 100 };

void topic_names_finish(struct topic_names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        free(names->items[i]);
    }
    free((void *)names->items);
}

enum status topic_names_await(struct broker *broker, int64_t wait_ms, struct topic_names *names,
                              struct error *error)
{
    struct clock *clock = clock_system();
    int64_t until_ms = clock_monotonic_ms(clock) + wait_ms;
    enum status status = broker_topic_list(broker, &names->items, &names->count, error);
    while (status == STATUS_RETRY && clock_monotonic_ms(clock) < until_ms) {
        clock_sleep_ms(clock, AGAIN_MS);
        status = broker_topic_list(broker, &names->items, &names->count, error);
    }
    return status;
}

enum status topic_lists_load(struct broker *broker, struct config **config,
                             struct program **program, struct error *error)
{
    if (!patterns_in_sources(*config)) {
        return STATUS_OK;
    }
    AUTO(topic_names_finish) struct topic_names names = {0};
    struct config *fresh = NULL;
    TRY(topic_names_await(broker, (*config)->broker.connect_timeout_ms, &names, error));
    TRY(config_parse_again(*config, &fresh, error));
    program_destroy(*program);
    config_destroy(*config);
    *program = NULL;
    *config = fresh;
    TRY(patterns_expand(fresh, (const char *const *)names.items, names.count, error));
    return program_load(fresh, program, error);
}

bool topic_lists_differ(struct broker *broker, const struct config *config)
{
    AUTO(topic_names_finish) struct topic_names names = {0};
    struct error ignored;
    return patterns_in_sources(config) &&
           topic_names_await(broker, 0, &names, &ignored) == STATUS_OK &&
           patterns_differ(config, (const char *const *)names.items, names.count);
}
