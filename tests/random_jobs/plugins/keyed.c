/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed plugin for the random jobs. oracle_keyed.py has the same commands.
 *
 * Each record and timer runs a few of the commands that the parameter `commands` lists. A generator
 * of random numbers picks them and their arguments. Its seed is the key's checksum, into which goes
 * all that the commands read. So one wrong answer of the host changes all later results of the key.
 * Built with TWO_INPUTS, it has a second input.
 */
#include "leat/keyed.h"
#include "faults.h"
#include "leat/json.h"

#include <inttypes.h>
#include <stdlib.h>

enum { MODULUS = 1000003, MOST_COMMANDS = 64, LONG_NAME = 600, LONG_VALUE = 5000, FUEL = 3 };

struct state {
    int64_t seen, checksum;
    int64_t fuel; /* How many more timers may set a timer. It lets each chain end. */
};

struct call {
    leat_context *ctx;
    const struct settings *settings;
    struct state *state;
    int64_t time_ms;
    uint32_t dice;
    bool may_set_timers;
};

typedef void command(struct call *call);

struct settings {
    command *commands[MOST_COMMANDS];
    int64_t command_count, steps, timer_ids, unit_ms;
    const char *field;
    bool passes, periods_end;
};

/* ---- Arguments and answers ---- */

static uint32_t roll(struct call *call, int64_t sides)
{
    call->dice = call->dice * 1664525U + 1013904223U;
    return (call->dice >> 8) % (uint32_t)sides;
}

static void fold(struct call *call, int64_t number)
{
    call->state->checksum = (call->state->checksum * 31 + number % MODULUS + MODULUS) % MODULUS;
}

static void fold_bytes(struct call *call, leat_bytes bytes)
{
    int64_t sum = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        sum += ((const unsigned char *)bytes.data)[i];
    }
    fold(call, bytes.data == NULL ? -1 : (int64_t)bytes.size + 7 * sum);
    if ((uintptr_t)bytes.data % _Alignof(max_align_t) != 0) {
        leat_fail(call->ctx, LEAT_ERR_FATAL, "bytes are not aligned");
    }
}

static leat_bytes repeated(struct call *call, uint32_t byte, size_t size)
{
    return (leat_bytes){memset(leat_scratch(call->ctx, size + 1), (int)byte, size), size};
}

static uint32_t any_collection(struct call *call)
{
    static const uint32_t numbers[] = {0, 0, 1, 15};
    return numbers[roll(call, 4)];
}

/* Names may be empty, begin with each other, and be longer than the keys of LMDB. */
static leat_bytes any_name(struct call *call)
{
    static const uint32_t bytes[] = {0, 'a', 0xff};
    uint32_t kind = roll(call, 4), number = roll(call, 9);
    if (kind < 2) {
        return repeated(call, bytes[number % 3], number / 3);
    }
    leat_bytes name = leat_name_of_int(call->ctx, (int64_t)number - 4);
    return kind == 2 ? name : leat_name_join(call->ctx, repeated(call, 'a', LONG_NAME), name);
}

static leat_bytes any_value(struct call *call)
{
    static const size_t sizes[] = {0, 1, 8, 8, 8, 8, 30, LONG_VALUE};
    size_t size = sizes[roll(call, 8)];
    return repeated(call, roll(call, 256), size);
}

/* ---- Maps ---- */

static void put_into(struct call *call, uint32_t map)
{
    leat_bytes name = any_name(call), value = any_value(call);
    leat_map_put(call->ctx, map, name, value.data, value.size);
}

static void run_put(struct call *call)
{
    put_into(call, any_collection(call));
}

static void run_remove(struct call *call)
{
    uint32_t map = any_collection(call);
    leat_map_remove(call->ctx, map, any_name(call));
    fold(call, leat_map_size(call->ctx, map));
}

/* The value is read after its entry has been replaced, which must not change it. */
static void run_find(struct call *call)
{
    uint32_t map = any_collection(call);
    leat_bytes name = any_name(call), value = leat_map_find(call->ctx, map, name);
    if (value.size == 8 || value.data == NULL) {
        unsigned char eight[8] = {1};
        fold(call, leat_map_get(call->ctx, map, name, eight, sizeof eight));
        fold(call, eight[0]++);
        leat_map_put(call->ctx, map, name, eight, sizeof eight);
    }
    fold_bytes(call, value);
}

/* Takes steps in either direction, from an end or from any name, and changes the map meanwhile. */
static void run_walk(struct call *call)
{
    uint32_t map = any_collection(call);
    bool forwards = roll(call, 2) == 0;
    leat_entry entry = {.name = roll(call, 2) == 0 ? any_name(call) : leat_text(NULL)};
    for (int i = 0; i < 8; i++) {
        if (!(forwards ? leat_map_next : leat_map_previous)(call->ctx, map, &entry)) {
            break;
        }
        uint32_t action = roll(call, 8);
        if (action == 0) {
            leat_map_remove(call->ctx, map, entry.name);
        } else if (action == 1) {
            put_into(call, map);
        } else if (action == 2) {
            run_remove(call);
        } else if (action == 3) {
            forwards = !forwards;
        }
        fold_bytes(call, entry.name);
        fold_bytes(call, entry.value);
    }
}

/* ---- Lists ---- */

static void run_push(struct call *call)
{
    uint32_t list = any_collection(call);
    leat_bytes value = any_value(call);
    leat_list_push(call->ctx, list, value.data, value.size);
}

static void run_drop(struct call *call)
{
    uint32_t list = any_collection(call);
    leat_bytes oldest = leat_list_get(call->ctx, list, 0);
    leat_list_drop(call->ctx, list, (int64_t)roll(call, 5) - 1);
    fold_bytes(call, oldest);
}

static void run_item(struct call *call)
{
    uint32_t list = any_collection(call);
    int64_t size = leat_list_size(call->ctx, list);
    fold(call, size);
    fold_bytes(call, leat_list_get(call->ctx, list, (int64_t)roll(call, size + 2) - 1));
}

/* ---- Timers ---- */

static void set_timer(struct call *call, uint32_t id, int64_t units)
{
    if (call->may_set_timers) {
        leat_key_timer(call->ctx, id, call->time_ms + units * call->settings->unit_ms);
    }
}

static void run_timer(struct call *call)
{
    uint32_t id = roll(call, call->settings->timer_ids);
    set_timer(call, id, 1 + roll(call, 30));
}

static void run_all_timers(struct call *call)
{
    uint32_t first = 1 + roll(call, 10);
    for (uint32_t id = 0; id < call->settings->timer_ids; id++) {
        set_timer(call, id, first + id * 5 % 13);
    }
}

/* This fails a timer. run_record_in_past does it only for a record. */
static void run_timer_in_past(struct call *call)
{
    uint32_t id = roll(call, call->settings->timer_ids);
    set_timer(call, id, -(int64_t)roll(call, 12));
}

static void run_record_in_past(struct call *call)
{
    if (call->state->fuel == FUEL) {
        run_timer_in_past(call);
    }
}

/* In UTC both calls have the same periods. */
static void set_periodic(const struct call *call, uint32_t id, int64_t units)
{
    int64_t interval_ms = units * call->settings->unit_ms;
    char size[32];
    (void)snprintf(size, sizeof size, "%" PRId64 "ms", interval_ms);
    if (id % 2 == 0) {
        leat_key_every(call->ctx, id, interval_ms);
    } else {
        leat_key_every_local(call->ctx, id, size, "UTC");
    }
}

static void run_every(struct call *call)
{
    uint32_t id = roll(call, call->settings->timer_ids), units = roll(call, 4) == 0 ? 7 : 20;
    if (call->may_set_timers) {
        set_periodic(call, id, units);
    }
}

static void run_cancel(struct call *call)
{
    leat_key_cancel(call->ctx, roll(call, call->settings->timer_ids));
}

/* ---- The key ---- */

static void run_clear(struct call *call)
{
    if (roll(call, 3) == 0) {
        leat_key_clear(call->ctx);
    }
}

static void run_zero(struct call *call)
{
    *call->state = (struct state){0};
}

static void run_reject(struct call *call)
{
    if (roll(call, 2) == 0) {
        leat_reject(call->ctx, "as drawn");
    }
}

/* ---- Records and timers ---- */

static void run_commands(struct call *call, int64_t number)
{
    fold(call, number);
    call->state->seen++;
    call->dice = (uint32_t)(call->state->checksum + call->time_ms);
    for (int64_t i = 0; i < call->settings->steps; i++) {
        call->settings->commands[roll(call, call->settings->command_count)](call);
    }
}

/* `at` is the time of the record or timer, which the timestamp of the result need not be. */
static void report(struct call *call, const char *cause)
{
    leat_json_writer *json = leat_json_begin(call->ctx);
    leat_json_put_text(json, "cause", leat_text(cause));
    leat_json_put_integer(json, "seen", call->state->seen, 0);
    leat_json_put_integer(json, "checksum", call->state->checksum, 0);
    leat_json_put_integer(json, "at", call->time_ms, 0);
    leat_emit(call->ctx, 0, leat_json_end(json));
}

static leat_status keyed_process(leat_context *ctx, void *state, const leat_record *record)
{
    struct call call = {ctx, leat_self(ctx), state, record->timestamp_ms, .may_set_timers = true};
    if (fails_at_once(leat_key(ctx), record->timestamp_ms)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "a drawn fault");
    }
    leat_json_field field = {.name = call.settings->field};
    if (record->value.data != NULL && leat_json_read(ctx, record->value, &field, 1) != LEAT_OK) {
        leat_reject(ctx, "the value is not an object");
    }
    int64_t number = 0;
    if (field.kind == LEAT_JSON_NUMBER && !leat_json_integer(field.text, 0, &number, NULL)) {
        leat_reject(ctx, "the number is out of range");
    }
    call.state->fuel = FUEL;
    fold(&call, record->input + 2 * (int64_t)leat_key(ctx).size);
    run_commands(&call, record->value.data == NULL ? -1 : number);
    if (call.settings->passes) {
        report(&call, "record");
    }
    return finish_call(ctx, LEAT_OK, leat_key(ctx), record->timestamp_ms);
}

static leat_status keyed_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    struct call call = {ctx, leat_self(ctx), state, .time_ms = timer->time_ms};
    if (fails_at_once(leat_key(ctx), -timer->time_ms - timer->id)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "a drawn fault");
    }
    call.may_set_timers = call.state->fuel > 0;
    if (call.may_set_timers) {
        call.state->fuel--;
    } else if (call.settings->periods_end) {
        leat_key_cancel(ctx, timer->id);
    }
    run_commands(&call, timer->id);
    report(&call, "timer");
    return finish_call(ctx, LEAT_OK, leat_key(ctx), -timer->time_ms - timer->id);
}

/* ---- Set-up ---- */

static command *command_named(const char *name, size_t size)
{
    static const struct {
        const char *name;
        command *run;
    } commands[] = {
        {"put", run_put},
        {"remove", run_remove},
        {"find", run_find},
        {"walk", run_walk},
        {"push", run_push},
        {"drop", run_drop},
        {"item", run_item},
        {"timer", run_timer},
        {"all_timers", run_all_timers},
        {"timer_in_past", run_timer_in_past},
        {"record_in_past", run_record_in_past},
        {"every", run_every},
        {"cancel", run_cancel},
        {"clear", run_clear},
        {"zero", run_zero},
        {"reject", run_reject},
    };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        if (leat_equals(leat_text(commands[i].name), (leat_bytes){name, size})) {
            return commands[i].run;
        }
    }
    return NULL;
}

static leat_status keyed_init(leat_context *ctx, void **self)
{
    struct settings settings = {.steps = leat_param_int(ctx, "steps"),
                                .timer_ids = leat_param_int(ctx, "timer_ids"),
                                .unit_ms = leat_param_int(ctx, "unit"),
                                .field = leat_param_string(ctx, "field"),
                                .passes = leat_param_bool(ctx, "passes"),
                                .periods_end = leat_param_bool(ctx, "periods_end")};
    for (const char *name = leat_param_string(ctx, "commands"); *name != 0;) {
        size_t size = strcspn(name, " ");
        command *run = command_named(name, size);
        if (run == NULL || settings.command_count == MOST_COMMANDS) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "unknown or too many commands at \"%s\"", name);
        }
        settings.commands[settings.command_count++] = run;
        name += size + strspn(name + size, " ");
    }
    *self = malloc(sizeof settings);
    if (*self == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    memcpy(*self, &settings, sizeof settings);
    return LEAT_OK;
}

static const leat_param params[] = {
    {"field", LEAT_PARAM_STRING, NULL, "the integer that goes into the checksum"},
    {"commands", LEAT_PARAM_STRING, NULL, "the commands to pick from, separated by spaces"},
    {"steps", LEAT_PARAM_INT, NULL, "how many commands each record and timer runs"},
    {"timer_ids", LEAT_PARAM_INT, NULL, "how many timers a key may have"},
    {"unit", LEAT_PARAM_DURATION, NULL, "all delays and intervals are multiples of it"},
    {"passes", LEAT_PARAM_BOOL, NULL, "whether each record gives a result, as each timer does"},
    {"periods_end", LEAT_PARAM_BOOL, NULL, "whether a timer without fuel cancels itself"},
    {0},
};

#ifdef TWO_INPUTS
static const leat_port inputs[] = {{.name = "left"}, {.name = "right"}, {0}};
#define NAME_AND_INPUTS .name = "keyed_pair", .inputs = inputs
#else
#define NAME_AND_INPUTS .name = "keyed"
#endif

LEAT_KEYED_OPERATOR(NAME_AND_INPUTS, .summary = "runs random commands on the state of each key",
                    .params = params, .state_size = sizeof(struct state), .process = keyed_process,
                    .timer = keyed_timer, .init = keyed_init, .close = free);
