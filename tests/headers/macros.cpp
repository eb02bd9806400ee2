// SPDX-License-Identifier: Apache-2.0
// An operator of either macro for C++. It is compiled with every warning on, and never run.
extern "C" {
#include "leat/keyed.h"
}

#ifndef STATE
#define STATE int64_t count
#endif

namespace
{

struct State {
    STATE;
};

#ifdef PLAIN

leat_status process(void *, leat_context *ctx, const leat_record *record)
{
    return leat::guard(ctx, [=] { return leat_forward(ctx, 0, record); });
}

} // namespace

LEAT_OPERATOR(
        .name = "plain", .process = process, .close = [](void *) {});

#else

leat_status process(leat_context *ctx, void *state, const leat_record *) noexcept
{
    leat_emit(ctx, 0, {&leat::state<State>(state), sizeof(State)});
    return LEAT_OK;
}

struct Listed {
    int64_t total;
    std::array<float, 2> means;
    char shop[8];
};

[[maybe_unused]] constexpr leat_member members[] = {
    LEAT_MEMBER(Listed, total), LEAT_MEMBER(Listed, means), LEAT_MEMBER(Listed, shop), {}};

} // namespace

LEAT_KEYED_OPERATOR(.name = "keyed", .state_size = leat::state_size<State>, .process = process);

#endif
