/* SPDX-License-Identifier: Apache-2.0 */
/*
 * evolving: a keyed operator that versions.py builds once for each version of its struct. It runs
 * the commands in a record's last header "do", and reports all that the key can read. The model in
 * oracle_versions.py lists the commands.
 */
#include <inttypes.h>
#include <stdlib.h>

#include <leat/keyed.h>

/* Each build defines these. A row of MEMBERS has a type, a name, and nothing or an array's size. */
#ifndef MEMBERS
#define MEMBERS(row) row(int32_t, m0, ) row(char, m1, [4])
#define VERSION "0"
#define FORMAT 1
#define HAS_MEMBERS 1
#define HAS_TIMERS 1
#define HAS_CLOCK 1
#define HAS_TABLE 1
#endif

enum { ENTRIES = 0, UPGRADES = 0 }; /* These are a map and a list. */
enum { PUTTING_TIMER = 2, EXPIRING_TIMER = 3, TIMER_TTL_MS = 50 };
enum { REPORT_SIZE = 8192, WORD_SIZE = 128 };

struct triple {
    unsigned char bytes[3];
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are parts of a declaration */
#define DECLARE(type, name, size) type name size;
#define DESCRIBE(type, name, size) LEAT_MEMBER(struct state, name),
/* NOLINTEND(bugprone-macro-parentheses) */

struct state {
    MEMBERS(DECLARE)
};
static const leat_member members[] = {MEMBERS(DESCRIBE){0}};

/* ---- Reports ---- */

struct report {
    char text[REPORT_SIZE];
    size_t size;
};

LEAT_FORMAT(2, 3)
static void add(struct report *report, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report->size += (size_t)vsnprintf(report->text + report->size, REPORT_SIZE - report->size,
                                      format, arguments);
    va_end(arguments);
    if (report->size >= REPORT_SIZE) {
        abort();
    }
}

static void add_hex(struct report *report, leat_bytes bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        add(report, "%02x", ((const unsigned char *)bytes.data)[i]);
    }
}

/* The value is JSON. */
static void add_entry(struct report *report, leat_entry entry)
{
    leat_bytes value = entry.value.data == NULL ? leat_text("null") : entry.value;
    add(report, ",[\"%.*s\",%.*s]", (int)entry.name.size, (const char *)entry.name.data,
        (int)value.size, (const char *)value.data);
}

static void add_map(struct report *report, leat_context *ctx, const char *name, bool backwards)
{
    add(report, ",\"%s\":[%" PRId64, name, leat_map_size(ctx, ENTRIES));
    add_entry(report, (leat_entry){leat_text("a"), leat_map_find(ctx, ENTRIES, leat_text("a"))});
    leat_entry entry = {0};
    while ((backwards ? leat_map_previous : leat_map_next)(ctx, ENTRIES, &entry)) {
        add_entry(report, entry);
    }
    add(report, "]");
}

static void begin_report(struct report *report, leat_context *ctx, const char *state,
                         int64_t timer_id)
{
    add(report, "{\"version\":" VERSION ",\"timer\":%" PRId64, timer_id);
    for (const leat_member *member = members; member->name != NULL; member++) {
        add(report, ",\"%s\":\"", member->name);
        add_hex(report, (leat_bytes){state + member->offset, member->size});
        add(report, "\"");
    }
    for (int64_t i = 0; i < leat_list_size(ctx, UPGRADES); i++) {
        leat_bytes item = leat_list_get(ctx, UPGRADES, i);
        add(report, ",\"upgrade%" PRId64 "\":%.*s", i, (int)item.size, (const char *)item.data);
    }
    add_map(report, ctx, "before", false);
    if (HAS_TABLE) {
        add(report, ",\"table\":[0");
        add_entry(report, (leat_entry){leat_text("a"), leat_broadcast_find(ctx, leat_text("a"))});
        for (leat_entry row = {0}; leat_broadcast_next(ctx, &row);) {
            add_entry(report, row);
        }
        add(report, "]");
    }
}

static leat_status end_report(struct report *report, leat_context *ctx)
{
    add_map(report, ctx, "after", true);
    add(report, "}");
    leat_emit(ctx, 0, (leat_bytes){report->text, report->size});
    return LEAT_OK;
}

/* ---- Commands ---- */

static void set_member(unsigned char *state, const char *name, const char *hex)
{
    for (const leat_member *member = members; member->name != NULL; member++) {
        for (size_t i = 0; strcmp(member->name, name) == 0 && i < member->size; i++) {
            const char digits[] = {hex[2 * i], hex[2 * i + 1], 0};
            state[member->offset + i] = (unsigned char)strtol(digits, NULL, 16);
        }
    }
}

static void run_command(leat_context *ctx, void *state, const char *verb, const char *name,
                        const char *value)
{
    int64_t number = strtoll(value, NULL, 10);
    uint32_t id = (uint32_t)strtoul(name, NULL, 10);
    if (strcmp(verb, "set") == 0) {
        set_member(state, name, value);
    } else if (strcmp(verb, "put") == 0) {
        leat_map_put(ctx, ENTRIES, leat_text(name), value, strlen(value));
    } else if (strcmp(verb, "until") == 0) {
        leat_map_put_until(ctx, ENTRIES, leat_text(name), value, strlen(value), number);
    } else if (strcmp(verb, "remove") == 0) {
        leat_map_remove(ctx, ENTRIES, leat_text(name));
    } else if (strcmp(verb, "expire") == 0) {
        leat_key_expire(ctx, number);
    } else if (strcmp(verb, "timer") == 0) {
        leat_key_timer(ctx, id, number);
    } else if (strcmp(verb, "clock") == 0) {
        leat_key_clock_timer(ctx, id, number);
    } else if (strcmp(verb, "cancel") == 0) {
        leat_key_cancel(ctx, id);
    } else if (strcmp(verb, "clear") == 0) {
        leat_key_clear(ctx);
    } else {
        leat_reject(ctx, "the command is %s", verb);
    }
}

/* ---- Callbacks ---- */

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    struct report report = {.size = 0};
    begin_report(&report, ctx, state, -1);
    leat_bytes header = leat_header_find(record, "do");
    add(&report, ",\"has_header\":%d", header.data != NULL);
    char *commands = leat_scratch(ctx, header.size + 1);
    leat_copy_text(ctx, commands, header.size + 1, header);
    char verb[WORD_SIZE], name[WORD_SIZE], value[WORD_SIZE];
    for (int used = 0; sscanf(commands, "%127s %127s %127s%n", verb, name, value, &used) == 3;
         commands += used) {
        run_command(ctx, state, verb, name, value);
    }
    return end_report(&report, ctx);
}

static leat_status timer(leat_context *ctx, void *state, const leat_timer *due)
{
    struct report report = {.size = 0};
    if (due->kind == LEAT_WALL_TIME) {
        add(&report, "{\"clock\":%" PRIu32 "}", due->id);
        leat_emit(ctx, 0, (leat_bytes){report.text, report.size});
        return LEAT_OK;
    }
    begin_report(&report, ctx, state, due->id);
    char time[WORD_SIZE];
    (void)snprintf(time, sizeof time, "%" PRId64, due->time_ms + TIMER_TTL_MS);
    if (due->id == PUTTING_TIMER || due->id == EXPIRING_TIMER) {
        run_command(ctx, state, due->id == PUTTING_TIMER ? "until" : "expire", "a", time);
    }
    return end_report(&report, ctx);
}

/* It keeps what it was given in a list. A key with a zeroed struct may or may not be stored, so
   such a call leaves no trace. */
static leat_status upgrade(leat_context *ctx, void *state, uint32_t old_format, leat_bytes old)
{
    bool is_zero = true;
    for (size_t i = 0; i < old.size; i++) {
        is_zero = is_zero && ((const unsigned char *)old.data)[i] == 0;
    }
    if (!is_zero) {
        struct report report = {.size = 0};
        add(&report, "[%" PRIu32 ",\"", old_format);
        add_hex(&report, old);
        add(&report, "\"]");
        leat_list_push(ctx, UPGRADES, report.text, report.size);
        leat_map_remove(ctx, ENTRIES, leat_text("b"));
        *(unsigned char *)state += 1;
    }
    return LEAT_OK;
}

static const leat_port inputs[] = {{.name = "events"}, {.name = HAS_TABLE ? "rules" : NULL}, {0}};

LEAT_KEYED_OPERATOR(.name = "evolving", .version = VERSION, .inputs = inputs,
                    .state_size = sizeof(struct state), .state_format = FORMAT, .process = process,
                    .timer = HAS_TIMERS ? timer : NULL, .members = HAS_MEMBERS ? members : NULL,
                    .upgrade = FORMAT > 0 ? upgrade : NULL, .broadcast = HAS_TABLE ? "rules" : NULL,
                    .clock = HAS_CLOCK);
