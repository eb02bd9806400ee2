/* SPDX-License-Identifier: Apache-2.0 */
/**
 * @file keyed.h
 * A keyed operator keeps state for each key, and acts on that key's records and timers. Leat loads
 * and stores the state, and keeps records and timers in order of event time.
 *
 *     static leat_status process(leat_context *ctx, void *state, const leat_record *record)
 *     {
 *         int64_t *count = state;
 *         *count += 1;
 *         return *count % 3 == 0 ? leat_forward(ctx, 0, record) : LEAT_OK;
 *     }
 *
 *     LEAT_KEYED_OPERATOR(.name = "third", .state_size = sizeof(int64_t), .process = process);
 *
 * **Order.** A key's records come in order of time. Its timer for T fires after its records before
 * T, and before those at T or later. That needs each partition to be in order, or within the node's
 * `order`. A record that is earlier than a timer which has fired is processed, with a warning.
 *
 * **Calls.** All act on the key of the running record or timer. A call that fails has failed that
 * record or timer, whatever the callback returns, so none returns a status. Bytes that a call
 * returns are aligned for max_align_t, and stay as they are until the callback returns.
 *
 * Parameters, leat_forward, leat_reject, leat_fail, leat_scratch, leat_shared, logs, counters and
 * warnings are those of leat/operator.h, and its caveats hold. Its calls on stores and timers stop
 * the run. So do its declarations, except for those that docs/reference/keyed-operators.md lists.
 *
 * **Limits.** A key and a name of a map's entry have at most 64 KiB together. A value or item has
 * at most 16 MiB, and the struct at most 8 MiB.
 *
 * Compiles as C11 and as C++17, for which leat/operator.hpp describes exceptions.
 */
#ifndef LEAT_KEYED_H
#define LEAT_KEYED_H

#include "leat/operator.h"

#include <string.h>

#ifdef __cplusplus
#include "leat/operator.hpp"

extern "C" {
#endif

/* ---- The members of a key's struct ----------------------------------------------------------- */

/** The kind of a member, or of the items of an array. */
enum {
    LEAT_MEMBER_BYTES = 0, /**< anything else, such as a struct or a union */
    LEAT_MEMBER_SIGNED = 1,
    LEAT_MEMBER_UNSIGNED = 2,
    LEAT_MEMBER_BOOL = 3,
    LEAT_MEMBER_FLOAT = 4, /**< float or double */
    LEAT_MEMBER_TEXT = 5   /**< an array of char */
};

/** A member of a key's struct. Make it with LEAT_MEMBER. */
typedef struct leat_member {
    const char *name;
    size_t offset, size;
    uint32_t kind;
    uint32_t item_size;                   /**< of an array of numbers; otherwise 0 */
    uint32_t alignment, struct_alignment; /**< These tell padding from a forgotten member. */
} leat_member;

/* clang-format off */
#ifdef __cplusplus
#define LEAT_MEMBER_KIND(member) ::leat::detail::member_kind<decltype(member)>()
#define LEAT_MEMBER_ITEM_SIZE(member) ::leat::detail::member_item_size<decltype(member)>()
#else
/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types */
#define LEAT_NUMBER_TYPES(row)                                                                     \
    row(signed char, LEAT_MEMBER_SIGNED) row(unsigned char, LEAT_MEMBER_UNSIGNED)                  \
    row(short, LEAT_MEMBER_SIGNED) row(unsigned short, LEAT_MEMBER_UNSIGNED)                       \
    row(int, LEAT_MEMBER_SIGNED) row(unsigned, LEAT_MEMBER_UNSIGNED)                               \
    row(long, LEAT_MEMBER_SIGNED) row(unsigned long, LEAT_MEMBER_UNSIGNED)                         \
    row(long long, LEAT_MEMBER_SIGNED) row(unsigned long long, LEAT_MEMBER_UNSIGNED)               \
    row(bool, LEAT_MEMBER_BOOL) row(float, LEAT_MEMBER_FLOAT) row(double, LEAT_MEMBER_FLOAT)
#define LEAT_KIND_ROW(type, kind) type *: kind, type (*)[]: kind,
#define LEAT_ITEM_SIZE_ROW(type, kind) type (*)[]: sizeof(type),
/* NOLINTEND(bugprone-macro-parentheses) */
#define LEAT_MEMBER_KIND(member)                                                                   \
    _Generic(&(member), LEAT_NUMBER_TYPES(LEAT_KIND_ROW) char *: LEAT_MEMBER_CHAR,                 \
             char (*)[]: LEAT_MEMBER_TEXT, default: LEAT_MEMBER_BYTES)
#define LEAT_MEMBER_ITEM_SIZE(member)                                                              \
    _Generic(&(member), LEAT_NUMBER_TYPES(LEAT_ITEM_SIZE_ROW) default: 0)
#endif
/** A single char counts as signed on every platform, so that state can move between them. */
#define LEAT_MEMBER_CHAR LEAT_MEMBER_SIGNED

/** Describes a member for the list `members`, which ends with {0}. Stored state then follows the
 *  names when a later version moves, adds, widens or removes members:
 *
 *      static const leat_member members[] = {
 *          LEAT_MEMBER(struct account, total), LEAT_MEMBER(struct account, count), {0}};
 */
/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a type and a member */
#define LEAT_MEMBER(type, member)                                                                  \
    {#member, offsetof(type, member), sizeof(LEAT_CAST(type *, LEAT_NULL)->member),                \
     LEAT_MEMBER_KIND(LEAT_CAST(type *, LEAT_NULL)->member),                                       \
     LEAT_MEMBER_ITEM_SIZE(LEAT_CAST(type *, LEAT_NULL)->member),                                  \
     __alignof__(LEAT_CAST(type *, LEAT_NULL)->member), __alignof__(type)}
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

#ifdef __cplusplus
extern "C++" {
namespace leat::detail
{
template <typename Member> constexpr uint32_t member_kind()
{
    using Whole = std::remove_reference_t<Member>;
    using Item = typename array_item<Whole>::type;
    if constexpr (std::is_enum_v<Item>) {
        return member_kind<std::underlying_type_t<Item>>();
    } else if constexpr (std::is_same_v<Item, char>) {
        return std::is_same_v<Whole, char> ? LEAT_MEMBER_CHAR : LEAT_MEMBER_TEXT;
    } else if constexpr (std::is_same_v<Item, bool>) {
        return LEAT_MEMBER_BOOL;
    } else if constexpr (!std::is_arithmetic_v<Item> || sizeof(Item) > 8) {
        return LEAT_MEMBER_BYTES;
    } else if constexpr (std::is_floating_point_v<Item>) {
        return LEAT_MEMBER_FLOAT;
    } else {
        return std::is_signed_v<Item> ? LEAT_MEMBER_SIGNED : LEAT_MEMBER_UNSIGNED;
    }
}
template <typename Member> constexpr uint32_t member_item_size()
{
    using Whole = std::remove_reference_t<Member>;
    using Item = typename array_item<Whole>::type;
    constexpr uint32_t kind = member_kind<Member>();
    bool has_numbers = kind != LEAT_MEMBER_BYTES && kind != LEAT_MEMBER_TEXT;
    return has_numbers && !std::is_same_v<Whole, Item> ? uint32_t{sizeof(Item)} : 0;
}
} // namespace leat::detail
}
#endif

/* ---- The descriptor -------------------------------------------------------------------------- */

/** Define it with LEAT_KEYED_OPERATOR. The members up to `outputs` are those of a leat_operator,
 *  but only the `broadcast` input may be `first` or a table. It grows at the tail only. */
typedef struct leat_keyed_operator {
    uint32_t struct_size, abi_version, param_size, port_size, store_size, kind;
    const char *name, *version, *summary;
    const leat_param *params;
    const leat_port *inputs, *outputs;
    /** The size of a key's struct, which may be 0. It is aligned for max_align_t, is zero for a new
     *  key, and is stored when a call has changed it. So it must hold no pointer. Without
     *  `members`, a later version may only append to it, and then finds the new bytes zero. */
    size_t state_size;
    /** Numbers the meaning of the struct, maps and lists. Stored state of another number is refused
     *  before the job starts, unless that number is lower and there is an `upgrade`. */
    uint32_t state_format;
    /** Handles one record or tombstone. Required. A null key fails the record before the call. */
    leat_status (*process)(leat_context *ctx, void *state, const leat_record *record);
    /** Handles one due timer. NULL = no timers. */
    leat_status (*timer)(leat_context *ctx, void *state, const leat_timer *timer);
    /** Reads the parameters into `*self`, which leat_self returns. It must keep no state there. */
    leat_status (*init)(leat_context *ctx, void **self);
    /** Frees what a successful init has made. */
    void (*close)(void *self);
    /** Emits the key's rows to output 0, for `topology state` and `queries`. It may read maps and
     *  lists, and can change nothing. NULL = a key has one row, with its `members` as a JSON
     *  object, or else with the bytes of its struct. */
    leat_status (*show)(leat_context *ctx, void *state);
    /** All members of the struct: see LEAT_MEMBER. NULL = the struct is stored as bytes. */
    const leat_member *members;
    /** Fills the zeroed `state` of a key that was stored with a lower `state_format`, which may be
     *  any earlier one. It runs once, as a part of the key's next record or timer. `old` is the
     *  struct as the last build of that format would have got it. The call may rewrite the key's
     *  maps and lists, but emits nothing. If it fails, the run stops. */
    leat_status (*upgrade)(leat_context *ctx, void *state, uint32_t old_format, leat_bytes old);
    /** The name of the input whose rows every key can read: see leat_broadcast_find. `process` is
     *  not called for them. NULL = none. */
    const char *broadcast;
    /** Whether it calls leat_key_clock_timer. Its results are then not repeatable. */
    bool clock;
} leat_keyed_operator;

/** Fills the first six members of a leat_keyed_operator. */
#define LEAT_KEYED_HEAD                                                                            \
    .struct_size = LEAT_CAST(uint32_t, sizeof(leat_keyed_operator)),                               \
    .abi_version = LEAT_ABI_VERSION, .param_size = LEAT_CAST(uint32_t, sizeof(leat_param)),        \
    .port_size = LEAT_CAST(uint32_t, sizeof(leat_port)), .store_size = 0u, .kind = LEAT_KIND_KEYED

/** Defines the plugin's one operator, and leat_operator_entry. Its arguments are designated members
 *  of leat_keyed_operator, which C++ wants in the order above. In C++, an exception that leaves a
 *  callback fails the record or timer, or init. */
#ifdef __cplusplus
#define LEAT_KEYED_OPERATOR(...)                                                                   \
    LEAT_DEFINE_GUARDED(leat_keyed_operator, guard_keyed_operator, LEAT_KEYED_HEAD, __VA_ARGS__)
#else
#define LEAT_KEYED_OPERATOR(...)                                                                   \
    static const leat_keyed_operator leat_keyed_descriptor = {LEAT_KEYED_HEAD, __VA_ARGS__};       \
    const leat_operator *leat_operator_entry(void)                                                 \
    {                                                                                              \
        return LEAT_CAST(const leat_operator *, LEAT_CAST(const void *, &leat_keyed_descriptor));  \
    }                                                                                              \
    struct leat_keyed_operator
#endif

/** An entry of a map, or a row of the broadcast table. */
typedef struct leat_entry {
    leat_bytes name, value;
} leat_entry;

/** The host's table for the inline functions below. It grows at the tail only. */
typedef struct leat_keyed_host {
    void *(*self)(leat_context *);
    leat_bytes (*key)(leat_context *);
    void (*emit)(leat_context *, uint32_t output, leat_bytes value);
    void (*key_timer)(leat_context *, uint32_t id, int64_t time_ms);
    void (*key_every)(leat_context *, uint32_t id, int64_t interval_ms);
    void (*key_cancel)(leat_context *, uint32_t id);
    void (*key_clear)(leat_context *);
    void (*map_put)(leat_context *, uint32_t map, leat_bytes name, const void *from, size_t size);
    void (*map_remove)(leat_context *, uint32_t map, leat_bytes name);
    bool (*map_get)(leat_context *, uint32_t map, leat_bytes name, void *to, size_t size);
    leat_bytes (*map_find)(leat_context *, uint32_t map, leat_bytes name);
    bool (*map_next)(leat_context *, uint32_t map, leat_entry *entry);
    bool (*map_previous)(leat_context *, uint32_t map, leat_entry *entry);
    int64_t (*map_size)(leat_context *, uint32_t map);
    void (*list_push)(leat_context *, uint32_t list, const void *from, size_t size);
    void (*list_drop)(leat_context *, uint32_t list, int64_t count);
    leat_bytes (*list_get)(leat_context *, uint32_t list, int64_t index);
    int64_t (*list_size)(leat_context *, uint32_t list);
    void (*key_expire)(leat_context *, int64_t time_ms);
    void (*map_put_until)(leat_context *, uint32_t map, leat_bytes name, const void *from,
                          size_t size, int64_t time_ms);
    leat_bytes (*broadcast_find)(leat_context *, leat_bytes key);
    bool (*broadcast_next)(leat_context *, leat_entry *entry);
    void (*key_clock_timer)(leat_context *, uint32_t id, int64_t delay_ms);
    void (*key_every_local)(leat_context *, uint32_t id, const char *size, const char *zone);
} leat_keyed_host;

#define LEAT_KEYED(ctx) (LEAT_HOST(ctx)->keyed(ctx))

/* ---- The key --------------------------------------------------------------------------------- */

/** What init has put into `*self`. */
static inline void *leat_self(leat_context *ctx)
{
    return LEAT_KEYED(ctx)->self(ctx);
}
/** The key, which may be empty but is never null. */
static inline leat_bytes leat_key(leat_context *ctx)
{
    return LEAT_KEYED(ctx)->key(ctx);
}
/** Forwards a value with the key and the record's time, and without headers. In a timer for T the
 *  time is T - 1, so that a report lies in the period that it covers. */
static inline void leat_emit(leat_context *ctx, uint32_t output, leat_bytes value)
{
    LEAT_KEYED(ctx)->emit(ctx, output, value);
}
/** Zeroes the struct, and removes the key's maps, lists, timers and expiry. The key then takes no
 *  space. */
static inline void leat_key_clear(leat_context *ctx)
{
    LEAT_KEYED(ctx)->key_clear(ctx);
}
/** Does leat_key_clear at this event time, after the key's timers of that time. So a record before
 *  the time finds the state, and one at or after it does not. A later call moves the time, and
 *  INT64_MAX cancels it. A time in the past applies after the callback. It needs no `timer`, and
 *  the end of the input does not bring it about.
 *
 *  A record that is behind leat_stream_time, such as a replayed dead letter, cannot bring an expiry
 *  forward, unless it names its own time or an earlier one. */
static inline void leat_key_expire(leat_context *ctx, int64_t time_ms)
{
    LEAT_KEYED(ctx)->key_expire(ctx, time_ms);
}

/* ---- Timers ---------------------------------------------------------------------------------- */

/** Sets or moves the key's timer with this id, in event time. It fires once, even if it was
 *  periodic.
 *
 *  A timer that `process` sets for the record's time or earlier fires right after that call, as a
 *  part of the record, and its results have the record's time. A timer that sets one for its own
 *  time or earlier fails, and so does a record without a timestamp that sets one. At the end of the
 *  input all timers fire, also those that they set.
 *
 *  A record that is behind leat_stream_time cannot move an older timer into the past. */
static inline void leat_key_timer(leat_context *ctx, uint32_t id, int64_t time_ms)
{
    LEAT_KEYED(ctx)->key_timer(ctx, id, time_ms);
}
/** Lets the timer with this id fire at each later multiple of the interval, until it is cancelled.
 *  Another call with the same interval changes nothing. At the end of the input it fires for the
 *  period in which the input has ended, and is then cancelled. */
static inline void leat_key_every(leat_context *ctx, uint32_t id, int64_t interval_ms)
{
    LEAT_KEYED(ctx)->key_every(ctx, id, interval_ms);
}
/** Works like leat_key_every, but fires at the ends of the tumbling windows of a size such as "1d"
 *  or "3mo", in a zone such as "Europe/Berlin". A NULL zone is the job's `time_zone`, or else UTC.
 *  Both texts are copied. A size or a zone that is not valid fails the record. */
static inline void leat_key_every_local(leat_context *ctx, uint32_t id, const char *size,
                                        const char *zone)
{
    LEAT_KEYED(ctx)->key_every_local(ctx, id, size, zone);
}
/** Sets or moves the key's timer with this id, by the wall clock. It needs `.clock = true`. It
 *  fires once, also while the input is idle and after a restart, but not at the end of the input.
 *  `timer` gets it as LEAT_WALL_TIME, and its results have the node's event time. */
static inline void leat_key_clock_timer(leat_context *ctx, uint32_t id, int64_t delay_ms)
{
    LEAT_KEYED(ctx)->key_clock_timer(ctx, id, delay_ms);
}
/** Cancels the timer with this id, if it is set. */
static inline void leat_key_cancel(leat_context *ctx, uint32_t id)
{
    LEAT_KEYED(ctx)->key_cancel(ctx, id);
}

/* ---- Maps: each key has 16, numbered from 0 -------------------------------------------------- */

/** Adds or replaces an entry. Name and value may be empty. A null name fails the record. */
static inline void leat_map_put(leat_context *ctx, uint32_t map, leat_bytes name, const void *from,
                                size_t size)
{
    LEAT_KEYED(ctx)->map_put(ctx, map, name, from, size);
}
/** Puts an entry that is removed at this event time, by the rules of leat_key_expire. A later call
 *  replaces value and time, and leat_map_put removes the time, except in `upgrade`. */
static inline void leat_map_put_until(leat_context *ctx, uint32_t map, leat_bytes name,
                                      const void *from, size_t size, int64_t time_ms)
{
    LEAT_KEYED(ctx)->map_put_until(ctx, map, name, from, size, time_ms);
}
/** Removes an entry, if there is one. */
static inline void leat_map_remove(leat_context *ctx, uint32_t map, leat_bytes name)
{
    LEAT_KEYED(ctx)->map_remove(ctx, map, name);
}
/** Copies a value to `to`. If it is absent, `to` is zeroed and the result is false. A value of
 *  another size stops the run. */
static inline bool leat_map_get(leat_context *ctx, uint32_t map, leat_bytes name, void *to,
                                size_t size)
{
    return LEAT_KEYED(ctx)->map_get(ctx, map, name, to, size);
}
/** A value of any size, or null bytes if it is absent. */
static inline leat_bytes leat_map_find(leat_context *ctx, uint32_t map, leat_bytes name)
{
    return LEAT_KEYED(ctx)->map_find(ctx, map, name);
}
/** Moves `*entry` to the next name in byte order, or returns false and leaves it as it is. A zeroed
 *  entry begins at the first name. Any other goes on after its name, which the map need not have.
 *  So the map may change between the steps. */
static inline bool leat_map_next(leat_context *ctx, uint32_t map, leat_entry *entry)
{
    return LEAT_KEYED(ctx)->map_next(ctx, map, entry);
}
/** The same from the last name down. */
static inline bool leat_map_previous(leat_context *ctx, uint32_t map, leat_entry *entry)
{
    return LEAT_KEYED(ctx)->map_previous(ctx, map, entry);
}
/** The number of entries. */
static inline int64_t leat_map_size(leat_context *ctx, uint32_t map)
{
    return LEAT_KEYED(ctx)->map_size(ctx, map);
}

/* ---- Lists: each key has 16, numbered from 0 apart from its maps ----------------------------- */

/** Appends an item, which may be empty. */
static inline void leat_list_push(leat_context *ctx, uint32_t list, const void *from, size_t size)
{
    LEAT_KEYED(ctx)->list_push(ctx, list, from, size);
}
/** Removes the `count` oldest items, or all if there are fewer. A count below 1 removes none. */
static inline void leat_list_drop(leat_context *ctx, uint32_t list, int64_t count)
{
    LEAT_KEYED(ctx)->list_drop(ctx, list, count);
}
/** The item at `index`, where 0 is the oldest, or null bytes if there is none. */
static inline leat_bytes leat_list_get(leat_context *ctx, uint32_t list, int64_t index)
{
    return LEAT_KEYED(ctx)->list_get(ctx, list, index);
}
/** The number of items. */
static inline int64_t leat_list_size(leat_context *ctx, uint32_t list)
{
    return LEAT_KEYED(ctx)->list_size(ctx, list);
}

/* ---- The broadcast table --------------------------------------------------------------------- */

/** The value of the row with this key in the input that `broadcast` names, or null bytes. If the
 *  table's source has `timestamp`, a record sees the changes up to and including its time, and a
 *  timer those before its time. Otherwise both see the newest rows. */
static inline leat_bytes leat_broadcast_find(leat_context *ctx, leat_bytes key)
{
    return LEAT_KEYED(ctx)->broadcast_find(ctx, key);
}
/** Steps through those rows as leat_map_next does. An entry's name is the row's key. */
static inline bool leat_broadcast_next(leat_context *ctx, leat_entry *entry)
{
    return LEAT_KEYED(ctx)->broadcast_next(ctx, entry);
}

/* ---- Names and texts ------------------------------------------------------------------------- */

/** The bytes of a C string, without its NUL. NULL gives null bytes. */
static inline leat_bytes leat_text(const char *text)
{
    leat_bytes bytes = {text, text == LEAT_NULL ? 0 : strlen(text)};
    return bytes;
}
/** Whether both have the same bytes. Null bytes equal only null bytes. */
static inline bool leat_equals(leat_bytes a, leat_bytes b)
{
    if (a.data == LEAT_NULL || b.data == LEAT_NULL) {
        return a.data == b.data;
    }
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}
/** Copies a text into an array of `size` characters, such as a member of the struct, and fills the
 *  rest with NULs. Null bytes give "". A text that leaves no room for a NUL fails the record. */
static inline void leat_copy_text(leat_context *ctx, char *to, size_t size, leat_bytes text)
{
    size_t length = text.data == LEAT_NULL ? 0 : text.size;
    if (length >= size) {
        leat_reject(ctx, "a text of %zu bytes and its NUL do not fit into %zu bytes", length, size);
        length = 0;
    }
    if (length > 0) {
        memmove(to, text.data, length);
    }
    memset(to + length, 0, size - length);
}
/** A name of 8 bytes that sorts as the number does. */
static inline leat_bytes leat_name_of_int(leat_context *ctx, int64_t number)
{
    unsigned char *data = LEAT_CAST(unsigned char *, leat_scratch(ctx, 8));
    uint64_t bits = LEAT_CAST(uint64_t, number) ^ (UINT64_C(1) << 63);
    for (int i = 0; i < 8; i++) {
        data[i] = LEAT_CAST(unsigned char, bits >> (56 - 8 * i));
    }
    leat_bytes name = {data, 8};
    return name;
}
/** The number with which a name begins, also a joined one. A name of under 8 bytes gives 0. */
static inline int64_t leat_int_of_name(leat_bytes name)
{
    const unsigned char *data = LEAT_CAST(const unsigned char *, name.data);
    uint64_t bits = 0;
    if (data == LEAT_NULL || name.size < 8) {
        return 0;
    }
    for (int i = 0; i < 8; i++) {
        bits = bits << 8 | data[i];
    }
    return LEAT_CAST(int64_t, bits ^ (UINT64_C(1) << 63));
}
/** One name made of `a`, a zero byte and `b`. Such names sort by `a` and then by `b`, if `a` is a
 *  text or always has the same size. The result is null if either is. */
static inline leat_bytes leat_name_join(leat_context *ctx, leat_bytes a, leat_bytes b)
{
    leat_bytes name = {LEAT_NULL, 0};
    if (a.data != LEAT_NULL && b.data != LEAT_NULL) {
        name.size = a.size + 1 + b.size;
        unsigned char *data = LEAT_CAST(unsigned char *, leat_scratch(ctx, name.size));
        memcpy(data, a.data, a.size);
        data[a.size] = 0;
        memcpy(data + a.size + 1, b.data, b.size);
        name.data = data;
    }
    return name;
}

#ifdef __cplusplus
} /* extern "C" */
#endif
#endif
