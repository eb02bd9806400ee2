/* SPDX-License-Identifier: Apache-2.0 */
/*
 * travel: finds payments that one card cannot have made, because nobody travels that fast from the
 * place of one to the place of the other.
 */
#include <leat/json.h>
#include <leat/keyed.h>

#include <math.h>
#include <stdlib.h>

enum { TEXTS = 0 }; /* The entry "newest" of this map has the JSON text of the newest payment. */

struct travel {
    double speed, near;
};

/* The state of a card is the place of its newest payment. */
struct place {
    int64_t time_ms;
    double latitude, longitude; /* in degrees */
};

static const leat_member members[] = {
    LEAT_MEMBER(struct place, time_ms),
    LEAT_MEMBER(struct place, latitude),
    LEAT_MEMBER(struct place, longitude),
    {0},
};

static leat_status init(leat_context *ctx, void **self)
{
    struct travel *travel = calloc(1, sizeof *travel);
    if (travel == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    travel->speed = leat_param_double(ctx, "speed");
    travel->near = leat_param_double(ctx, "near");
    *self = travel;
    return LEAT_OK;
}

/* On the surface of the earth (haversine). */
static double distance_km(const struct place *a, const struct place *b)
{
    const double radian = 3.14159265358979323846 / 180;
    double up = sin((b->latitude - a->latitude) * radian / 2);
    double along = sin((b->longitude - a->longitude) * radian / 2);
    double part = up * up + cos(a->latitude * radian) * cos(b->latitude * radian) * along * along;
    return 2 * 6371 * asin(sqrt(part));
}

static leat_status alert(leat_context *ctx, const leat_record *record, double km, int64_t minutes,
                         leat_bytes before)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_double(json, "km", round(km));
    leat_json_put_integer(json, "minutes", minutes, 0);
    leat_json_put_field(json, "before",
                        &(leat_json_field){.kind = LEAT_JSON_OBJECT, .text = before});
    leat_json_put_field(json, "now",
                        &(leat_json_field){.kind = LEAT_JSON_OBJECT, .text = record->value});
    leat_record out = *record;
    out.value = leat_json_end(json);
    return leat_forward(ctx, 0, &out);
}

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    const struct travel *travel = leat_self(ctx);
    struct place *newest = state;
    if (record->key.size == 0 || record->timestamp_ms < 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "a payment needs a card as its key, and a time");
    }
    leat_json_field fields[] = {{.name = "lat"}, {.name = "lon"}};
    leat_status status = leat_json_read(ctx, record->value, fields, 2);
    if (status != LEAT_OK) {
        return status;
    }
    if (fields[0].kind == LEAT_JSON_ABSENT || fields[1].kind == LEAT_JSON_ABSENT) {
        return LEAT_OK; /* The payment was made online. */
    }
    const struct place now = {record->timestamp_ms, leat_field_double(ctx, &fields[0]),
                              leat_field_double(ctx, &fields[1])};

    leat_bytes before = leat_map_find(ctx, TEXTS, leat_text("newest"));
    if (before.data != NULL) {
        int64_t apart_ms = llabs(now.time_ms - newest->time_ms); /* A payment may come late. */
        double km = distance_km(newest, &now);
        if (km > travel->near && km > travel->speed * (double)apart_ms / 3600000) {
            status = alert(ctx, record, km, apart_ms / 60000, before);
        }
    }
    if (now.time_ms >= newest->time_ms) {
        *newest = now;
        leat_map_put(ctx, TEXTS, leat_text("newest"), record->value.data, record->value.size);
    }
    return status;
}

static const leat_param params[] = {
    {"speed", LEAT_PARAM_DOUBLE, "900", "km in an hour that a traveller can make"},
    {"near", LEAT_PARAM_DOUBLE, "100", "km that say nothing, for places are not exact"},
    {0},
};

LEAT_KEYED_OPERATOR(.name = "travel", .version = "2.0.0",
                    .summary = "finds payments of one card too far apart for their time",
                    .params = params, .state_size = sizeof(struct place), .members = members,
                    .process = process, .init = init, .close = free);
