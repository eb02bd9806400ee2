// SPDX-License-Identifier: Apache-2.0
// top: keeps the largest numbers of each key, and tells them whenever they change.
#include <leat/operator.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <functional>
#include <new>
#include <string>
#include <vector>

namespace
{

// What a callback throws to fail. The text is for the log.
struct Failure {
    leat_status status;
    std::string text;
};

// No exception may leave a callback, so each of them runs its body in here.
template <typename Body> leat_status guard(leat_context *ctx, Body body) noexcept
{
    try {
        body();
        return LEAT_OK;
    } catch (const Failure &failure) {
        return failure.text.empty() ? failure.status
                                    : leat_fail(ctx, failure.status, "%s", failure.text.c_str());
    } catch (const std::bad_alloc &) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
}

// Leat has told the reason of its own failures already.
void check(leat_status status)
{
    if (status != LEAT_OK) {
        throw Failure{status, {}};
    }
}

double number_of(leat_bytes value)
{
    const char *text = static_cast<const char *>(value.data);
    double number = 0;
    auto [end, wrong] = std::from_chars(text, text + value.size, number);
    if (wrong != std::errc() || end != text + value.size) {
        throw Failure{LEAT_ERR_RECORD,
                      "expected a number, found \"" + std::string(text, value.size) + "\""};
    }
    return number;
}

class Top
{
  public:
    explicit Top(leat_context *ctx) : size_(leat_param_int(ctx, "size"))
    {
        if (size_ < 1) {
            throw Failure{LEAT_ERR_FATAL, "\"size\" must be 1 or more"};
        }
        check(leat_store_open(ctx, "largest", &largest_));
    }

    void process(leat_context *ctx, const leat_record &record)
    {
        std::vector<double> numbers = read(record.key);
        const double number = number_of(record.value);
        numbers.insert(std::upper_bound(numbers.begin(), numbers.end(), number, std::greater<>()),
                       number);
        if (numbers.size() > static_cast<std::size_t>(size_)) {
            if (numbers.back() == number) {
                return; // nothing changes
            }
            numbers.pop_back();
        }
        check(leat_put(largest_, record.key, {numbers.data(), numbers.size() * sizeof(double)}));
        tell(ctx, record, numbers);
    }

  private:
    std::vector<double> read(leat_bytes key) const
    {
        leat_bytes kept{};
        const leat_status status = leat_get(largest_, key, &kept);
        if (status != LEAT_NOT_FOUND) {
            check(status);
        }
        std::vector<double> numbers(kept.size / sizeof(double));
        if (!numbers.empty()) {
            std::memcpy(numbers.data(), kept.data, numbers.size() * sizeof(double));
        }
        return numbers;
    }

    static void tell(leat_context *ctx, const leat_record &record,
                     const std::vector<double> &numbers)
    {
        std::string text;
        for (const double number : numbers) {
            char digits[32];
            text.append(text.empty() ? "" : " ")
                .append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
        }
        leat_record out = record; // key, headers and timestamp stay
        out.value = {text.data(), text.size()};
        check(leat_forward(ctx, 0, &out));
    }

    std::int64_t size_;
    leat_store *largest_ = nullptr; // key -> its largest numbers, the largest first
};

leat_status init(leat_context *ctx, void **self)
{
    // Which changes it reports depends on the order of a key's numbers.
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_TABLE | LEAT_PORT_KEEPS_KEY, 0);
    return guard(ctx, [&] { *self = new Top(ctx); });
}

leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    return guard(ctx, [&] { static_cast<Top *>(self)->process(ctx, *record); });
}

void close(void *self)
{
    delete static_cast<Top *>(self);
}

const leat_param params[] = {
    {"size", LEAT_PARAM_INT, "3", "how many numbers of a key are kept"},
    {},
};

const leat_store_spec stores[] = {
    {"largest", "a key -> its largest numbers", 0},
    {},
};

const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "top",
    .version = "1.0.0", .summary = "keeps the largest numbers of each key",
    .params = params,   .stores = stores,
    .init = init,       .process = process,
    .close = close,
};

} // namespace

const leat_operator *leat_operator_entry()
{
    return &description;
}
