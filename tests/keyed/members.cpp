// SPDX-License-Identifier: Apache-2.0
// Has a member of each kind, and takes over the state of operators in C (bindings.py). It emits the
// key's previous value.
#include <leat/keyed.h>

namespace
{

enum class Level : uint32_t { low, high };

struct State {
    int64_t total;
    double mean;
    std::array<uint16_t, 2> hours;
    Level level;
    uint8_t grid[2][2];
    char shop[3];
    bool seen;
};

constexpr leat_member members[] = {
    LEAT_MEMBER(State, total), LEAT_MEMBER(State, mean),
    LEAT_MEMBER(State, hours), LEAT_MEMBER(State, level),
    LEAT_MEMBER(State, grid),  LEAT_MEMBER(State, shop),
    LEAT_MEMBER(State, seen),  {},
};

leat_status process(leat_context *ctx, void *stored, const leat_record *record)
{
    State &state = leat::state<State>(stored);
    leat_emit(ctx, 0, leat_text(state.shop));
    state.total += 1;
    leat_copy_text(ctx, state.shop, sizeof state.shop, record->value);
    return LEAT_OK;
}

leat_status upgrade(leat_context *ctx, void *state, uint32_t, leat_bytes old)
{
    if (leat_equals(leat_key(ctx), leat_text("fail"))) {
        throw std::runtime_error("asked to fail");
    }
    leat::state<State>(state).total = 100 * *static_cast<const int64_t *>(old.data);
    return LEAT_OK;
}

} // namespace

LEAT_KEYED_OPERATOR(.name = "mine", .state_size = leat::state_size<State>, .state_format = 1,
                    .process = process, .members = members, .upgrade = upgrade);
