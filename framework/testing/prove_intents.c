/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The promises of a sink plugin with LEAT_OUTLET_INTENTS: the effect of a batch depends only on its
 * records, its end and its version, and the higher version wins. Records are written as in prove.c.
 */
#include "testing/prove.h"

#include "base/clock.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { LARGE = 10000, PAUSE_MS = 20, RACERS = 3, RACED_BATCHES = 12, VALUE_SIZE = 32 };
#define FIRST_OFFSET INT64_C(5000000000) /* An offset has 64 bits. */

struct bench {
    struct proof *proof;
    struct outlet *outlet;
    struct arena arena; /* of the batches */
    leat_position at;
    int64_t version;
};

/* ---- Batches ---- */

static leat_record make_record(struct bench *bench, const char *text, size_t size)
{
    const leat_outlet_trial *trial = bench->proof->trial;
    leat_record record = {.key = {arena_copy(&bench->arena, text, 1), 1},
                          .timestamp_ms = 1700000000000 + bench->at.offset % 1000,
                          .topic = bench->at.topic,
                          .partition = bench->at.partition,
                          .offset = bench->at.offset + 1}; /* Offsets have gaps. */
    bench->at.offset += 2;
    if (*text == '!') {
        record.key = trial->bad->key;
        record.value = trial->bad->value;
    } else if (size > 1) {
        char *value = arena_take(&bench->arena, VALUE_SIZE);
        int length = snprintf(value, VALUE_SIZE, trial->objects ? "{\"n\":%.*s}" : "%.*s",
                              (int)size - 1, text + 1);
        record.value = (leat_bytes){value, (size_t)length};
    }
    return record;
}

/* The next batch of the partition. Only a keyed destination gets the null values. */
static leat_batch next_batch(struct bench *bench, const char *text)
{
    leat_record *records = arena_take(&bench->arena, (strlen(text) / 2 + 1) * sizeof *records);
    leat_batch batch = {.from = bench->at, .records = records};
    for (const char *at = text; *at != 0; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        if (size > 1 || *at == '!' || bench->proof->trial->keyed) {
            records[batch.count++] = make_record(bench, at, size);
        }
        at += size;
    }
    batch.from.offset = LEAT_NOT_KEPT;
    batch.to = bench->at;
    batch.version = bench->version += 2;
    return batch;
}

/* One writer's tries of one batch. */
struct tries {
    leat_batch batch;
    leat_record *records;
    bool *rejected;
    size_t rejected_count;
    int64_t rejected_offset;
    struct error error;
};

static enum status note_rejected(void *opaque, size_t index, const char *text, struct error *error)
{
    struct tries *tries = opaque;
    (void)error;
    tries->rejected_count += !tries->rejected[index];
    tries->rejected[index] = true;
    tries->rejected_offset = tries->records[index].offset;
    (void)error_set(&tries->error, STATUS_BAD_RECORD, ERROR_OTHER, "%s", text);
    return STATUS_OK;
}

/* Writes as the host does, until the answer is another than LEAT_ERR_RETRY. */
static enum status send_batch(struct outlet *outlet, leat_batch batch, struct tries *tries)
{
    struct clock *clock = clock_system();
    int64_t end_ms = clock_monotonic_ms(clock) + PROVE_END_MS;
    *tries = (struct tries){batch, memory_copy(batch.records, batch.count * sizeof *batch.records),
                            memory_allocate(batch.count * sizeof(bool))};
    tries->batch.records = tries->records;
    enum status status = STATUS_RETRY;
    while (status == STATUS_RETRY && clock_monotonic_ms(clock) < end_ms) {
        status = outlet_write_intent(outlet, &tries->batch,
                                     (struct outlet_rejecter){note_rejected, tries}, &tries->error);
        size_t kept = 0;
        for (size_t i = 0; i < tries->batch.count; i++) {
            tries->records[kept] = tries->records[i];
            kept += !tries->rejected[i];
            tries->rejected[i] = false;
        }
        tries->batch.count = kept;
        tries->batch.repeated = true;
        status = status == STATUS_RETRY && kept == 0 ? STATUS_OK : status;
        clock_sleep_ms(clock, status == STATUS_RETRY ? PAUSE_MS : 0);
    }
    free(tries->records);
    free(tries->rejected);
    return status;
}

static bool is_written(struct proof *proof, enum status status, const struct tries *tries)
{
    if (status != STATUS_OK) {
        return prove_broken(proof, "write answered %s, expected LEAT_OK: %s", prove_answer(status),
                            tries->error.text);
    }
    return tries->rejected_count == 0 ||
           prove_broken(proof, "a good record was rejected: %s", tries->error.text);
}

/* Sends the batch, and compares the destination with the expected rows. */
static bool sends(struct bench *bench, leat_batch batch)
{
    struct tries tries;
    enum status status = send_batch(bench->outlet, batch, &tries);
    return is_written(bench->proof, status, &tries) && prove_rows(bench->proof);
}

static void expect(struct bench *bench, leat_batch batch)
{
    for (size_t i = 0; i < batch.count; i++) {
        leat_record record = batch.records[i];
        record.key = bench->proof->trial->values_only ? (leat_bytes){0} : record.key;
        rows_write(&bench->proof->expected, bench->proof->trial->keyed, &record);
    }
}

static bool writes(struct bench *bench, leat_batch batch)
{
    expect(bench, batch);
    return sends(bench, batch);
}

/* Another writer sends the records from `first` to before `end`, which must change nothing. */
static bool repeats(struct bench *bench, leat_batch batch, size_t first, size_t end)
{
    outlet_close(bench->outlet);
    batch.repeated = true;
    batch.records += first;
    batch.count = end - first;
    return prove_open(bench->proof, "contract", "sink", &bench->outlet) && sends(bench, batch);
}

/* ---- The promises ---- */

static bool in_order(struct bench *bench)
{
    return writes(bench, next_batch(bench, "a1")) &&
           writes(bench, next_batch(bench, "a2 b-3 a4")) &&
           writes(bench, next_batch(bench, "a b4 a5 b b6 b a7")) &&
           writes(bench, next_batch(bench, "a8 c9 a z"));
}

static bool large(struct bench *bench)
{
    struct buffer text = {0};
    for (int i = 0; i < LARGE; i++) {
        buffer_format(&text, "%c%d ", 'a' + i % 26, i);
    }
    bool kept = writes(bench, next_batch(bench, buffer_text(&text)));
    buffer_finish(&text);
    return kept;
}

static bool repeated(struct bench *bench)
{
    leat_batch batch = next_batch(bench, "a1 b2 a3 c b d4");
    bool kept = writes(bench, batch);
    batch.repeated = true;
    return kept && sends(bench, batch) && repeats(bench, batch, 0, batch.count);
}

/* Retention takes the first records, and compaction may take the last one. */
static bool shortened(struct bench *bench)
{
    leat_batch batch = next_batch(bench, "a5 b6 a7 c8");
    return writes(bench, batch) && repeats(bench, batch, 1, 4) && repeats(bench, batch, 2, 3);
}

/* A zombie does not know that its batch was tried by another. */
static bool late(struct bench *bench)
{
    leat_batch old = next_batch(bench, "a1 b2 c d3");
    return writes(bench, old) && writes(bench, next_batch(bench, "a4 b c5")) && sends(bench, old) &&
           repeats(bench, old, 0, old.count);
}

/* As when a key changes its partition, and when a topic is made anew. */
static bool higher_version(struct bench *bench)
{
    bool kept = writes(bench, next_batch(bench, "a1 b2 c"));
    bench->at.partition = 1;
    for (int i = 0; i < 2 && kept; i++) {
        bench->at.offset = 0;
        kept = writes(bench, next_batch(bench, i == 0 ? "a3 b c4" : "a5 b6 c7"));
    }
    return kept;
}

static bool bad_record(struct bench *bench)
{
    leat_batch batch = next_batch(bench, "a11 ! b12");
    struct tries tries;
    enum status status = send_batch(bench->outlet, batch, &tries);
    if (status == STATUS_BAD_RECORD) {
        return tries.batch.bad == 1 || tries.batch.bad >= tries.batch.count
                   ? prove_rows(bench->proof)
                   : prove_broken(bench->proof,
                                  "the failed record is number 1 of 3, but \"bad\" is %zu",
                                  tries.batch.bad);
    }
    if (status == STATUS_OK &&
        (tries.rejected_count != 1 || tries.rejected_offset != batch.records[1].offset)) {
        return prove_broken(bench->proof,
                            "the failed record is number 1 of 3, but leat_outlet_reject got %s",
                            tries.rejected_count == 0 ? "none" : "another");
    }
    expect(bench, (leat_batch){.records = batch.records, .count = 1});
    expect(bench, (leat_batch){.records = batch.records + 2, .count = 1});
    tries.rejected_count = 0;
    return is_written(bench->proof, status, &tries) && prove_rows(bench->proof);
}

static bool cut(struct bench *bench)
{
    const leat_outlet_trial *trial = bench->proof->trial;
    bool kept = writes(bench, next_batch(bench, "a20"));
    for (int i = 0; i < 2 && kept; i++) {
        trial->cut(trial->opaque);
        kept = writes(bench, next_batch(bench, i == 0 ? "a21 b22" : "a23 b"));
    }
    return kept;
}

struct racer {
    pthread_t thread;
    struct outlet *outlet;
    const leat_batch *batches;
    struct tries tries;
    enum status status;
};

static void *race(void *opaque)
{
    struct racer *racer = opaque;
    for (int i = 0; i < RACED_BATCHES && racer->status == STATUS_OK; i++) {
        racer->status = send_batch(racer->outlet, racer->batches[i], &racer->tries);
    }
    return NULL;
}

static bool raced(struct bench *bench)
{
    leat_batch batches[RACED_BATCHES];
    for (int i = 0; i < RACED_BATCHES; i++) {
        char text[64];
        (void)snprintf(text, sizeof text, "a%d %c%d %c", i, 'b' + i % 3, i, 'b' + (i + 1) % 3);
        batches[i] = next_batch(bench, text);
        batches[i].repeated = true;
        expect(bench, batches[i]);
    }
    struct racer racers[RACERS] = {0};
    int count = 0;
    for (; count < RACERS && prove_open(bench->proof, "contract", "sink", &racers[count].outlet);
         count++) {
        racers[count].batches = batches;
        int failure = pthread_create(&racers[count].thread, NULL, race, &racers[count]);
        ensure(failure == 0);
    }
    bool kept = count == RACERS;
    for (int i = 0; i < count; i++) {
        (void)pthread_join(racers[i].thread, NULL);
        outlet_close(racers[i].outlet);
        kept = kept && is_written(bench->proof, racers[i].status, &racers[i].tries);
    }
    return kept && prove_rows(bench->proof);
}

static const struct {
    const char *topic, *promise;
    bool (*keeps)(struct bench *bench);
} promises[] = {
    {"order", "a batch writes its records, and the last one of a key wins", in_order},
    {"again", "a batch that is repeated changes nothing", repeated},
    {"shorter", "a repetition that lacks records changes nothing", shortened},
    {"late", "a batch that arrives after a later one changes nothing", late},
    {"version", "a higher version wins, whatever the offsets are", higher_version},
    {"bad", "a failed record is rejected, or nothing of its batch is written", bad_record},
    {"cut", "a cut connection doubles and loses nothing", cut},
    {"race", "several writers of the same batches double and lose nothing", raced},
    {"large", "a large batch is written whole", large},
};

bool prove_intents(struct proof *proof)
{
    struct bench bench = {proof, .version = clock_wall_ms(clock_system())};
    arena_init(&bench.arena, 0);
    bool kept = true;
    for (size_t i = 0; i < sizeof promises / sizeof *promises && kept; i++) {
        if ((promises[i].keeps == bad_record && proof->trial->bad == NULL) ||
            (promises[i].keeps == cut && proof->trial->cut == NULL)) {
            continue;
        }
        proof->promise = promises[i].promise;
        bench.at = (leat_position){.topic = promises[i].topic, .offset = FIRST_OFFSET};
        kept = prove_open(proof, "contract", "sink", &bench.outlet) && promises[i].keeps(&bench);
        outlet_close(bench.outlet);
    }
    arena_finish(&bench.arena);
    return kept;
}
