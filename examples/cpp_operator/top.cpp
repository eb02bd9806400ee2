// SPDX-License-Identifier: Apache-2.0
// top: keeps the largest numbers of each key, and forwards them whenever they change.
#include <leat/keyed.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <stdexcept>
#include <string>

namespace
{

constexpr int max_size = 32;

struct Settings {
    int size;
};

// The state of a key. It is zero for a new one.
struct Largest {
    int count;
    std::array<double, max_size> numbers; // The largest is the first.
};

constexpr leat_member members[] = {
    LEAT_MEMBER(Largest, count),
    LEAT_MEMBER(Largest, numbers),
    {},
};

double number_of(leat_bytes value)
{
    const char *text = static_cast<const char *>(value.data);
    double number = 0;
    auto [end, wrong] = std::from_chars(text, text + value.size, number);
    if (wrong != std::errc() || end != text + value.size) {
        throw std::invalid_argument("not a number: " + std::string(text, text + value.size));
    }
    return number;
}

std::string text_of(const Largest &largest)
{
    std::string text;
    for (int i = 0; i < largest.count; i++) {
        char digits[32];
        text.append(i == 0 ? "" : " ")
            .append(digits, std::to_chars(digits, std::end(digits), largest.numbers[i]).ptr);
    }
    return text;
}

leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    const int size = static_cast<Settings *>(leat_self(ctx))->size;
    const double number = number_of(record->value);
    Largest &largest = leat::state<Largest>(state);
    if (largest.count >= size && number <= largest.numbers[size - 1]) {
        return LEAT_OK;
    }
    largest.count = std::min(largest.count + 1, size);
    largest.numbers[largest.count - 1] = number;
    std::sort(largest.numbers.begin(), largest.numbers.begin() + largest.count, std::greater<>());
    const std::string text = text_of(largest);
    leat_emit(ctx, 0, {text.data(), text.size()});
    return LEAT_OK;
}

leat_status init(leat_context *ctx, void **self)
{
    const int64_t size = leat_param_int(ctx, "size");
    if (size < 1 || size > max_size) {
        throw std::out_of_range("\"size\" must be 1 to " + std::to_string(max_size));
    }
    *self = new Settings{static_cast<int>(size)};
    return LEAT_OK;
}

void finish(void *self)
{
    delete static_cast<Settings *>(self);
}

const leat_param params[] = {
    {"size", LEAT_PARAM_INT, "3", "how many numbers of a key are kept"},
    {},
};

const leat_port outputs[] = {
    {"out", LEAT_TABLE "the largest numbers of a key", false},
    {},
};

} // namespace

LEAT_KEYED_OPERATOR(.name = "top", .version = "2.0.0",
                    .summary = "keeps the largest numbers of each key", .params = params,
                    .outputs = outputs, .state_size = leat::state_size<Largest>, .process = process,
                    .init = init, .close = finish, .members = members);
