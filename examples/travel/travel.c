/* SPDX-License-Identifier: Apache-2.0 */
/*
 * travel: finds payments that one card cannot have made, because nobody travels that fast from the
 * place of one to the place of the other.
 */
#include <leat/json.h>

#include <math.h>
#include <stdlib.h>
#include <string.h>

struct travel {
    double speed, near;
    leat_store *last; /* card -> its newest payment: the time, an int64_t, and then its JSON text */
};

struct payment {
    int64_t time_ms;
    leat_bytes text;
    double latitude, longitude; /* in degrees */
};

static leat_status travel_init(leat_context *ctx, void **self)
{
    /* Each payment is compared with the one before, so Leat must bring them in order of time. */
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    struct travel *travel = calloc(1, sizeof *travel);
    if (travel == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    travel->speed = leat_param_double(ctx, "speed");
    travel->near = leat_param_double(ctx, "near");
    leat_status status = leat_store_open(ctx, "last", &travel->last);
    if (status != LEAT_OK) {
        free(travel);
        return status;
    }
    *self = travel;
    return LEAT_OK;
}

/* LEAT_NOT_FOUND: the payment has no place, for it was made online. */
static leat_status read_place(leat_context *ctx, struct payment *payment)
{
    leat_json_field fields[] = {{.name = "lat"}, {.name = "lon"}};
    leat_status status = leat_json_object(ctx, payment->text, fields, 2);
    if (status != LEAT_OK || fields[0].kind == LEAT_JSON_ABSENT ||
        fields[1].kind == LEAT_JSON_ABSENT) {
        return status != LEAT_OK ? status : LEAT_NOT_FOUND;
    }
    payment->latitude = leat_field_double(ctx, &fields[0]);
    payment->longitude = leat_field_double(ctx, &fields[1]);
    return LEAT_OK;
}

/* On the surface of the earth (haversine). */
static double distance_km(const struct payment *a, const struct payment *b)
{
    const double radian = 3.14159265358979323846 / 180;
    double up = sin((b->latitude - a->latitude) * radian / 2);
    double along = sin((b->longitude - a->longitude) * radian / 2);
    double part = up * up + cos(a->latitude * radian) * cos(b->latitude * radian) * along * along;
    return 2 * 6371 * asin(sqrt(part));
}

static leat_status keep(struct travel *travel, leat_context *ctx, leat_bytes card,
                        const struct payment *payment)
{
    size_t size = sizeof payment->time_ms + payment->text.size;
    char *value = leat_scratch(ctx, size);
    memcpy(value, &payment->time_ms, sizeof payment->time_ms);
    memcpy(value + sizeof payment->time_ms, payment->text.data, payment->text.size);
    return leat_put(travel->last, card, (leat_bytes){value, size});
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

static leat_status travel_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct travel *travel = self;
    struct payment now = {.time_ms = record->timestamp_ms, .text = record->value};
    struct payment before = {0};
    leat_bytes kept;
    if (record->key.size == 0 || record->timestamp_ms < 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "a payment needs a card as its key, and a time");
    }
    leat_status status = read_place(ctx, &now);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    status = leat_get(travel->last, record->key, &kept);
    if (status == LEAT_NOT_FOUND) {
        return keep(travel, ctx, record->key, &now);
    }
    if (status != LEAT_OK || kept.size < sizeof before.time_ms) {
        return status != LEAT_OK ? status : leat_fail(ctx, LEAT_ERR_FATAL, "\"last\" is damaged");
    }
    memcpy(&before.time_ms, kept.data, sizeof before.time_ms);
    before.text = (leat_bytes){(const char *)kept.data + sizeof before.time_ms,
                               kept.size - sizeof before.time_ms};
    status = read_place(ctx, &before);
    if (status != LEAT_OK) {
        return status;
    }
    /* Payments may come out of order. */
    int64_t apart_ms = llabs(now.time_ms - before.time_ms);
    double km = distance_km(&before, &now);
    if (km > travel->near && km > travel->speed * (double)apart_ms / 3600000) {
        status = alert(ctx, record, km, apart_ms / 60000, before.text);
    }
    return status == LEAT_OK && now.time_ms >= before.time_ms ? keep(travel, ctx, record->key, &now)
                                                              : status;
}

static const leat_param params[] = {
    {"speed", LEAT_PARAM_DOUBLE, "900", "km in an hour that a traveller can make"},
    {"near", LEAT_PARAM_DOUBLE, "100", "km that say nothing, for places are not exact"},
    {0},
};

static const leat_store_spec stores[] = {
    {.name = "last", .summary = "a card -> its newest payment"},
    {0},
};

static const leat_operator travel = {
    LEAT_OPERATOR_SIZES, .name = "travel",
    .version = "1.0.0",  .summary = "finds payments of one card too far apart for their time",
    .params = params,    .stores = stores,
    .init = travel_init, .process = travel_process,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &travel;
}
