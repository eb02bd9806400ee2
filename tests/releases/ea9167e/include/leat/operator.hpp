/* SPDX-License-Identifier: Apache-2.0 */
/**
 * @file operator.hpp
 * leat/operator.h for C++17 and later. An exception that leaves a callback fails the record or
 * timer with its text, so that it is undone and `retries` and `on_error` apply. In init it fails
 * init. std::bad_alloc stops the run, because another run may succeed with the same record.
 *
 *     static leat_status process(void *, leat_context *ctx, const leat_record *record)
 *     {
 *         if (record->value.size > 100) {
 *             throw std::length_error("the value is too long");
 *         }
 *         return leat_forward(ctx, 0, record);
 *     }
 *
 *     LEAT_OPERATOR(.name = "short", .process = process);
 *
 * leat/keyed.h includes this header, and LEAT_KEYED_OPERATOR catches exceptions in the same way.
 * With -fno-exceptions both macros only define the operator.
 */
#ifndef LEAT_OPERATOR_HPP
#define LEAT_OPERATOR_HPP

#include "leat/operator.h"

extern "C++" { /* The source may include leat/keyed.h within extern "C". */

#include <array>
#include <cstddef>
#include <new>
#include <stdexcept>
#include <string>
#include <type_traits>

/* These names are hidden, since two plugins would otherwise share them, whatever their release. */
#pragma GCC visibility push(hidden)
namespace leat
{

#ifdef __cpp_exceptions

/** Throw it to choose the status, such as LEAT_ERR_RETRY. An empty text keeps that of the call
 *  which has just failed. */
struct failure : std::runtime_error {
    failure(leat_status chosen, const std::string &text) : std::runtime_error(text), status(chosen)
    {
    }
    leat_status status;
};

/** Throws the status of a call, if it is an error. */
inline void check(leat_status status)
{
    if (status < LEAT_OK) {
        throw failure(status, "");
    }
}

namespace detail
{

inline leat_status report(leat_context *ctx, leat_status status, const char *text) noexcept
{
    if (ctx == nullptr) {
        (void)fprintf(stderr, "exception in the close of an operator: %s\n", text);
        return status;
    }
    return leat_fail(ctx, status, "exception: %s", text);
}

/** Reports the exception that is being handled. `ctx` is null in close, which cannot fail. */
inline leat_status report_exception(leat_context *ctx) noexcept
{
    try {
        throw;
    } catch (const failure &thrown) {
        if (ctx == nullptr) {
            return report(ctx, thrown.status, thrown.what());
        }
        return *thrown.what() == 0 ? thrown.status
                                   : leat_fail(ctx, thrown.status, "%s", thrown.what());
    } catch (const std::bad_alloc &) {
        return report(ctx, LEAT_ERR_FATAL, "out of memory");
    } catch (const std::exception &thrown) {
        return report(ctx, LEAT_ERR_RECORD, thrown.what());
    } catch (const std::string &text) {
        return report(ctx, LEAT_ERR_RECORD, text.c_str());
    } catch (const char *text) {
        return report(ctx, LEAT_ERR_RECORD, text == nullptr ? "" : text);
    } catch (...) {
        return report(ctx, LEAT_ERR_RECORD, "its type is not derived from std::exception");
    }
}

} // namespace detail

#endif

/** Returns the status that `body` returns, or that of its exception. The macros do this for the
 *  callbacks of the descriptor. Use it in those of leat_prepare, leat_declare_reader and
 *  leat_declare_split. */
template <typename Body> leat_status guard([[maybe_unused]] leat_context *ctx, Body body) noexcept
{
#ifdef __cpp_exceptions
    try {
        return body();
    } catch (...) {
        return detail::report_exception(ctx);
    }
#else
    return body();
#endif
}

namespace detail
{

/** Guards the callbacks that both kinds of descriptor have in the same form. */
template <const auto &written> auto guard_init_and_close()
{
    auto guarded = written;
    if (written.init != nullptr) {
        guarded.init = [](leat_context *ctx, void **self) {
            return guard(ctx, [=] { return written.init(ctx, self); });
        };
    }
    if (written.close != nullptr) {
        guarded.close = [](void *self) {
            (void)guard(nullptr, [=] {
                written.close(self);
                return LEAT_OK;
            });
        };
    }
    return guarded;
}

template <const leat_operator &written> leat_operator guard_operator()
{
    leat_operator guarded = guard_init_and_close<written>();
    if (written.process != nullptr) {
        guarded.process = [](void *self, leat_context *ctx, const leat_record *record) {
            return guard(ctx, [=] { return written.process(self, ctx, record); });
        };
    }
    if (written.timer != nullptr) {
        guarded.timer = [](void *self, leat_context *ctx, const leat_timer *timer) {
            return guard(ctx, [=] { return written.timer(self, ctx, timer); });
        };
    }
    return guarded;
}

template <const auto &written> auto guard_keyed_operator()
{
    auto guarded = guard_init_and_close<written>();
    if (written.process != nullptr) {
        guarded.process = [](leat_context *ctx, void *state, const leat_record *record) {
            return guard(ctx, [=] { return written.process(ctx, state, record); });
        };
    }
    if (written.timer != nullptr) {
        guarded.timer = [](leat_context *ctx, void *state, const leat_timer *timer) {
            return guard(ctx, [=] { return written.timer(ctx, state, timer); });
        };
    }
    if (written.show != nullptr) {
        guarded.show = [](leat_context *ctx, void *state) {
            return guard(ctx, [=] { return written.show(ctx, state); });
        };
    }
    if (written.upgrade != nullptr) {
        guarded.upgrade = [](leat_context *ctx, void *state, uint32_t old_format, leat_bytes old) {
            return guard(ctx, [=] { return written.upgrade(ctx, state, old_format, old); });
        };
    }
    return guarded;
}

/** The type of the items of an array or std::array. Any other type stays as it is. */
template <typename Whole> struct array_item : std::remove_extent<Whole> {
};
template <typename Item, std::size_t count> struct array_item<std::array<Item, count>> {
    using type = Item;
};

template <typename State> constexpr std::size_t checked_size()
{
    static_assert(std::is_trivially_copyable_v<State> && !std::is_pointer_v<State>,
                  "Leat stores the bytes of a key's struct, so it must be trivially copyable and "
                  "hold no pointer. Keep strings and containers in the key's maps and lists.");
    static_assert(!std::is_trivially_copyable_v<State> ||
                      std::is_trivially_default_constructible_v<State>,
                  "The struct of a new key is zero, and no constructor runs. Remove its "
                  "constructors and the initialisers of its members.");
    static_assert(alignof(State) <= alignof(std::max_align_t),
                  "A key's struct is aligned for max_align_t only. Remove its alignas.");
    return sizeof(State);
}

} // namespace detail

/** The `state_size` of a keyed operator. It does not compile for a type that cannot be stored. */
template <typename State> constexpr std::size_t state_size = detail::checked_size<State>();

/** The struct that a callback of a keyed operator is given. It has the same check. */
template <typename State> State &state(void *given)
{
    static_assert(state_size<State> > 0);
    return *static_cast<State *>(given);
}

} // namespace leat
#pragma GCC visibility pop

} /* extern "C++" */

/* GCC and Clang take designated members in C++17 too, and members that are left out are meant to be
 * zero. So the descriptor gives no warning of either. The first two lines cover the warnings that a
 * compiler does not know. */
/* clang-format off */
#define LEAT_DEFINE_GUARDED(type, guard, ...)                                                      \
    _Pragma("GCC diagnostic push")                                                                 \
    _Pragma("GCC diagnostic ignored \"-Wpragmas\"")                                                \
    _Pragma("GCC diagnostic ignored \"-Wunknown-warning-option\"")                                 \
    _Pragma("GCC diagnostic ignored \"-Wpedantic\"")                                               \
    _Pragma("GCC diagnostic ignored \"-Wc++20-extensions\"")                                       \
    _Pragma("GCC diagnostic ignored \"-Wmissing-field-initializers\"")                             \
    static const type leat_written_descriptor = {__VA_ARGS__};                                     \
    _Pragma("GCC diagnostic pop")                                                                  \
    LEAT_EXPORT const leat_operator *leat_operator_entry(void)                                     \
    {                                                                                              \
        static const type guarded = ::leat::detail::guard<leat_written_descriptor>();              \
        return static_cast<const leat_operator *>(static_cast<const void *>(&guarded));            \
    }                                                                                              \
    static_assert(true)
/* clang-format on */

/** Defines the plugin's one operator, and leat_operator_entry. Its arguments are designated members
 *  of leat_operator from `name` on, in their order. */
#define LEAT_OPERATOR(...)                                                                         \
    LEAT_DEFINE_GUARDED(leat_operator, guard_operator, LEAT_OPERATOR_HEAD, __VA_ARGS__)

#endif
