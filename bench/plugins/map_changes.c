/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a map at a fixed number of entries. The first records fill it, each later one changes it
 * once, and an empty value asks for a summary. keyed.py has the same patterns, to check that
 * summary.
 */
#include <leat/keyed.h>

#include <inttypes.h>
#include <stdlib.h>

enum { FILLED_PER_RECORD = 1000, SUMMED = 100 };
enum pattern { ORDERED, RANDOM, BOOK, REPLACE };

struct settings {
    enum pattern pattern;
    int64_t entries;
};

/* Gives each number another one below 2^40, in no visible order. */
static int64_t scattered(int64_t number)
{
    const uint64_t mask = (UINT64_C(1) << 40) - 1;
    uint64_t bits = (uint64_t)number * UINT64_C(0x9e3779b97f) & mask;
    return (int64_t)((bits ^ bits >> 20) * UINT64_C(0xbf58476d1d) & mask);
}

static leat_bytes name_of(leat_context *ctx, enum pattern pattern, int64_t number)
{
    return leat_name_of_int(ctx, pattern == ORDERED ? number : scattered(number));
}

static void change(leat_context *ctx, const struct settings *settings, int64_t number)
{
    leat_bytes name;
    if (settings->pattern == REPLACE) {
        name = name_of(ctx, REPLACE, (scattered(number) >> 8) % settings->entries);
    } else if (settings->pattern == BOOK) {
        leat_entry best = {0};
        leat_map_next(ctx, 0, &best);
        leat_map_remove(ctx, 0, best.name);
        name = leat_name_join(
            ctx, leat_name_of_int(ctx, leat_int_of_name(best.name) + scattered(number)),
            leat_name_of_int(ctx, number));
    } else {
        leat_map_remove(ctx, 0, name_of(ctx, settings->pattern, number - settings->entries));
        name = name_of(ctx, settings->pattern, number);
    }
    leat_map_put(ctx, 0, name, &number, sizeof number);
}

/* Emits the number of entries, and the sum of the first values. */
static void summarize(leat_context *ctx)
{
    leat_entry entry = {0};
    int64_t sum = 0;
    for (int i = 0; i < SUMMED && leat_map_next(ctx, 0, &entry); i++) {
        sum += *(const int64_t *)entry.value.data;
    }
    char text[48];
    (void)snprintf(text, sizeof text, "%" PRId64 " %" PRId64, leat_map_size(ctx, 0), sum);
    leat_emit(ctx, 0, leat_text(text));
}

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    const struct settings *settings = leat_self(ctx);
    int64_t *number = state;
    if (record->value.size == 0) {
        summarize(ctx);
    } else if (*number >= settings->entries) {
        change(ctx, settings, (*number)++);
    } else {
        for (int i = 0; i < FILLED_PER_RECORD && *number < settings->entries; i++, (*number)++) {
            leat_map_put(ctx, 0, name_of(ctx, settings->pattern, *number), number, sizeof *number);
        }
    }
    return LEAT_OK;
}

static leat_status init(leat_context *ctx, void **self)
{
    struct settings *settings = malloc(sizeof *settings);
    if (settings == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    *settings = (struct settings){(enum pattern)leat_param_int(ctx, "pattern"),
                                  leat_param_int(ctx, "entries")};
    *self = settings;
    return LEAT_OK;
}

static const leat_param params[] = {
    {"pattern", LEAT_PARAM_INT, NULL, "the number of an enum pattern"},
    {"entries", LEAT_PARAM_INT, NULL, "the size of the map"},
    {0},
};

LEAT_KEYED_OPERATOR(.name = "map_changes", .params = params, .state_size = sizeof(int64_t),
                    .process = process, .init = init, .close = free);
