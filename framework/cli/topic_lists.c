/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topic_lists.h"

#include "base/clock.h"
#include "engine/placement/topic.h"
#include "topology/patterns.h"

#include <stdlib.h>

enum { AGAIN_MS = 100 };

/* Only the broker can tell the placement topic from a user's topic of the same name. */
static enum status list_names(struct broker *broker, const struct config *config,
                              struct text_list *names, struct error *error)
{
    AUTO_FREE char *placement = placement_topic_name(config);
    text_list_finish(names);
    TRY(broker_topic_list(broker, &names->items, &names->count, error));
    size_t at = 0;
    while (at < names->count && strcmp(names->items[at], placement) != 0) {
        at++;
    }
    if (at == names->count) {
        return STATUS_OK;
    }
    enum placement_topic_state state = placement_topic_find(config, broker, error);
    if (state != PLACEMENT_TOPIC_FOREIGN) {
        free(names->items[at]);
        names->count--;
        memmove((void *)&names->items[at], (void *)&names->items[at + 1],
                (names->count - at) * sizeof *names->items);
    }
    return state == PLACEMENT_TOPIC_UNKNOWN ? error->status : STATUS_OK;
}

enum status topic_names_await(struct broker *broker, const struct config *config, int64_t wait_ms,
                              struct text_list *names, struct error *error)
{
    struct clock *clock = clock_system();
    int64_t until_ms = clock_monotonic_ms(clock) + wait_ms;
    enum status status = list_names(broker, config, names, error);
    while (status == STATUS_RETRY && clock_monotonic_ms(clock) < until_ms) {
        clock_sleep_ms(clock, AGAIN_MS);
        status = list_names(broker, config, names, error);
    }
    return status;
}

enum status topic_lists_load(struct broker *broker, struct config **config,
                             struct program **program, struct error *error)
{
    if (!patterns_in_sources(*config)) {
        return STATUS_OK;
    }
    AUTO(text_list_finish) struct text_list names = {0};
    struct config *fresh = NULL;
    TRY(topic_names_await(broker, *config, (*config)->broker.connect_timeout_ms, &names, error));
    TRY(config_parse_again(*config, TRY_MODE_NONE, &fresh, error));
    program_destroy(*program);
    config_destroy(*config);
    *program = NULL;
    *config = fresh;
    TRY(patterns_expand(fresh, (const char *const *)names.items, names.count, error));
    return program_load(fresh, program, error);
}

bool topic_lists_differ(struct broker *broker, const struct config *config)
{
    AUTO(text_list_finish) struct text_list names = {0};
    struct error ignored;
    return patterns_in_sources(config) &&
           topic_names_await(broker, config, 0, &names, &ignored) == STATUS_OK &&
           patterns_differ(config, (const char *const *)names.items, names.count);
}
