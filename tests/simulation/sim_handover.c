/* SPDX-License-Identifier: Apache-2.0 */
#include "sim_handover.h"

enum { CLOSED_SEEDS = 1000 };

static enum { CHOSEN, FORCED_ON, FORCED_OFF } choice;

bool sim_handover_force(const char *name)
{
    choice = strcmp(name, "on") == 0 ? FORCED_ON : strcmp(name, "off") == 0 ? FORCED_OFF : CHOSEN;
    return choice != CHOSEN;
}

static uint64_t draw(uint64_t seed, uint64_t bound)
{
    struct random random;
    random_init(&random, seed * 31 + bound);
    return random_below(&random, bound);
}

bool sim_handover_is_on(uint64_t seed)
{
    return choice == CHOSEN ? seed > CLOSED_SEEDS && draw(seed, 4) != 0 : choice == FORCED_ON;
}

void sim_handover_set_options(struct worker_options *options, uint64_t seed)
{
    options->never_hands_over = !sim_handover_is_on(seed);
    options->handover_is_hasty = draw(seed, 2) == 0;
}
