/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/continuation.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/try.h"

#include <stdatomic.h>

enum { MOST_WORKERS = 64 };

struct continuation {
    const char *choice;
    atomic_uint_least64_t unchecked; /* One bit for each worker. */
    atomic_uint starting;            /* So many threads have not started yet. */
    atomic_bool settled;             /* `choice` was used, or the warning was given. */
    bool accepts_loss, keeps_state;
    atomic_bool has_lost;
};

struct continuation *continuation_create(const char *choice, bool accepts_loss, bool keeps_state,
                                         uint32_t workers, uint32_t threads)
{
    ensure(workers <= MOST_WORKERS && workers <= threads);
    struct continuation *continuation = memory_allocate(sizeof *continuation);
    continuation->choice = choice;
    atomic_init(&continuation->unchecked,
                workers == 0 || choice == NULL ? 0 : UINT64_MAX >> (MOST_WORKERS - workers));
    atomic_init(&continuation->starting, threads);
    atomic_init(&continuation->settled, choice == NULL);
    continuation->accepts_loss = accepts_loss;
    continuation->keeps_state = keeps_state;
    atomic_init(&continuation->has_lost, false);
    return continuation;
}

void continuation_note_checked(struct continuation *continuation, uint32_t worker)
{
    if (continuation != NULL) {
        ensure(worker < MOST_WORKERS);
        atomic_fetch_and(&continuation->unchecked, ~(UINT64_C(1) << worker));
    }
}

bool continuation_is_checked(const struct continuation *continuation)
{
    return continuation == NULL || atomic_load(&continuation->unchecked) == 0;
}

void continuation_note_use(struct continuation *continuation)
{
    if (continuation != NULL) {
        atomic_store(&continuation->settled, true);
    }
}

bool continuation_accepts_loss(const struct continuation *continuation)
{
    return continuation != NULL && continuation->accepts_loss;
}

bool continuation_keeps_state(const struct continuation *continuation)
{
    return continuation != NULL && continuation->keeps_state;
}

void continuation_note_loss(struct continuation *continuation, const char *loss)
{
    ensure(continuation_accepts_loss(continuation));
    atomic_store(&continuation->has_lost, true);
    log_warn("recovery", "going on with --accept-loss: %s", loss);
}

void continuation_warn_of_no_loss(const char *component)
{
    log_warn(component, "--accept-loss has had no effect, since there is nothing to give up. "
                        "Remove the option, or it will accept a later loss unnoticed");
}

void continuation_note_start(struct continuation *continuation)
{
    if (continuation == NULL || atomic_fetch_sub(&continuation->starting, 1) != 1) {
        return;
    }
    if (continuation->accepts_loss && !atomic_load(&continuation->has_lost)) {
        continuation_warn_of_no_loss("recovery");
    }
    if (!atomic_exchange(&continuation->settled, true)) {
        log_warn("recovery",
                 "--continue-from %s has had no effect and is ignored: this process would have "
                 "started without it. It applies only where state and committed offsets differ. It "
                 "cannot roll a job back to a saved copy, empty a sound state, or move a state to "
                 "another broker",
                 continuation->choice);
    }
}

bool continuation_has_started(const struct continuation *continuation)
{
    return continuation == NULL || atomic_load(&continuation->starting) == 0;
}
