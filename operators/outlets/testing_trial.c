/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/testing_trial.h"

#include "base/clock.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

enum { TIMEOUT_MS = 10000 };

/* Later ones replace earlier ones of the same name. */
static size_t add_params(struct named_value *values, size_t count, const char *const *params)
{
    static const struct place place = {"test", 0, "$.params"};
    for (; params != NULL && *params != NULL; params += 2) {
        size_t i = 0;
        while (i < count && strcmp(values[i].name, params[0]) != 0) {
            i++;
        }
        cr_assert_lt(i, TRIAL_MOST);
        values[i] = (struct named_value){
            params[0], {.kind = VALUE_STRING, .text = params[1]}, &place, false};
        count += i == count;
    }
    return count;
}

static void note_count(void *opaque, const char *name, int64_t delta)
{
    struct trial *trial = opaque;
    size_t size = strlen(trial->counted);
    (void)snprintf(trial->counted + size, sizeof trial->counted - size, "%s+%d\n", name,
                   (int)delta);
}

enum status trial_open(struct trial *trial, const char *const *params)
{
    static const struct place place = {"test", 0, "$.params"};
    struct named_value values[TRIAL_MOST];
    size_t count = add_params(values, add_params(values, 0, trial->usual), params);
    const struct parameters_given given = {values, count, &place, NULL};
    cr_assert_eq(plugin_adopt_outlet(leat_outlet_entry(), "test", &trial->plugin, &trial->error),
                 STATUS_OK, "%s", trial->error.text);
    cr_assert_eq(parameters_check(trial->plugin, &given, &trial->parameters, &trial->error),
                 STATUS_OK, "%s", trial->error.text);
    const struct outlet_options options = {
        .plugin = trial->plugin,
        .parameters = trial->parameters,
        .application = "test",
        .sink = trial->sink == NULL ? "accounts" : trial->sink,
        .directory = ".",
        .timeout_ms = trial->timeout_ms == 0 ? TIMEOUT_MS : trial->timeout_ms,
        .delivery = trial->delivery,
        .count = note_count,
        .opaque = trial,
        .warnings = trial->warnings,
        .clock = clock_system(),
    };
    trial->at = (leat_position){.topic = "orders", .partition = 3};
    return outlet_open(&options, &trial->outlet, &trial->error);
}

void trial_close(struct trial *trial)
{
    outlet_close(trial->outlet);
    parameters_destroy(trial->parameters);
    plugin_unload(trial->plugin);
}

void trial_expect_text(const struct trial *trial, const char *part)
{
    cr_assert_not_null(strstr(trial->error.text, part), "\"%s\" is not in: %s", part,
                       trial->error.text);
}

void trial_expect_refused(const struct trial *trial, const char *const *params, const char *part)
{
    struct trial refused = *trial;
    cr_assert_eq(trial_open(&refused, params), STATUS_FATAL, "expected \"%s\"", part);
    trial_expect_text(&refused, part);
    trial_close(&refused);
}

void trial_start(struct trial *trial, const char *const *params)
{
    cr_assert_eq(trial_open(trial, params), STATUS_OK, "%s", trial->error.text);
    cr_assert_eq(trial_stored(trial), -1);
    leat_batch batch = {.from = trial->at, .to = trial->at};
    batch.from.offset = -1;
    cr_assert_eq(outlet_write(trial->outlet, &batch, &trial->error), STATUS_OK, "%s",
                 trial->error.text);
}

void trial_add_bytes(struct trial *trial, const char *key, const void *value, size_t size)
{
    cr_assert_lt(trial->count, TRIAL_MOST);
    trial->records[trial->count] = (leat_record){
        .key = {key, strlen(key)},
        .value = {value, size},
        .timestamp_ms = 1700000000123,
        .topic = "orders",
        .partition = 3,
        .offset = trial->at.offset + (int64_t)trial->count,
    };
    trial->count++;
}

void trial_add(struct trial *trial, const char *key, const char *value)
{
    trial_add_bytes(trial, key, value, value == NULL ? 0 : strlen(value));
}

enum status trial_write(struct trial *trial)
{
    leat_batch batch = {
        .from = trial->at, .to = trial->at, .records = trial->records, .count = trial->count};
    batch.to.offset += (int64_t)trial->count;
    batch.to.hash = batch.to.offset * 7;
    enum status status = outlet_write(trial->outlet, &batch, &trial->error);
    trial->at = status == STATUS_OK ? batch.to : trial->at;
    trial->bad = batch.bad;
    trial->retry_after_ms = batch.retry_after_ms;
    trial->count = 0;
    return status;
}

void trial_expect_written(struct trial *trial)
{
    cr_assert_eq(trial_write(trial), STATUS_OK, "%s", trial->error.text);
}

static enum status note_rejected(void *opaque, size_t index, const char *text, struct error *error)
{
    struct trial *trial = opaque;
    (void)error;
    size_t size = strlen(trial->rejected);
    (void)snprintf(trial->rejected + size, sizeof trial->rejected - size, "%d: %s\n",
                   (int)trial->records[index].offset, text);
    return STATUS_OK;
}

enum status trial_write_intent(struct trial *trial)
{
    trial->version = trial->version == 0 ? clock_wall_ms(clock_system()) : trial->version;
    leat_batch batch = {.from = trial->at,
                        .to = trial->at,
                        .records = trial->records,
                        .count = trial->count,
                        .version = trial->version,
                        .repeated = trial->repeated,
                        .progress = trial->progress};
    batch.from.offset = LEAT_NOT_KEPT;
    batch.to.offset += (int64_t)trial->count;
    trial->rejected[0] = 0;
    enum status status = outlet_write_intent(
        trial->outlet, &batch, (struct outlet_rejecter){note_rejected, trial}, &trial->error);
    trial->retry_after_ms = batch.retry_after_ms;
    trial->repeated = status != STATUS_OK;
    trial->progress = trial->repeated ? batch.progress : 0;
    if (status == STATUS_OK) {
        trial->at = batch.to;
        trial->version += 2;
        trial->count = 0;
    }
    return status;
}

int64_t trial_stored(struct trial *trial)
{
    leat_position found = trial->at;
    cr_assert_eq(outlet_position(trial->outlet, &found, &trial->error), STATUS_OK, "%s",
                 trial->error.text);
    return found.offset;
}
