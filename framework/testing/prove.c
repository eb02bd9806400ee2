/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The promises of a sink plugin, one function each. Each has a topic of its own. All write into one
 * destination, so what one leaves behind the next would find.
 *
 * Records are written as text: "a1 b2 a" is a = 1, b = 2 and a null value for a; "!" is the bad
 * one.
 */
#include "testing/prove.h"

#include "base/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    MOST = 16,     /* records of a text */
    LARGE = 10000, /* as many as a sink writes at once */
    PAUSE_MS = 50, /* between two tries */
    FIRST = 5,     /* the first offset, in billions: an offset has 64 bits */
    BILLION = 1000000000,
    HASH_LAST = 0x7fffffff /* and a hash has 32, without a sign */
};

/* ---- What they share ---- */

bool prove_broken(struct proof *proof, const char *format, ...)
{
    va_list arguments;
    struct error text;
    va_start(arguments, format);
    (void)vsnprintf(text.text, sizeof text.text, format, arguments);
    va_end(arguments);
    buffer_format(&proof->text, "%s: %s", proof->promise, text.text);
    return false;
}

const char *prove_answer(enum status status)
{
    switch (status) {
    case STATUS_OK:
        return "LEAT_OK";
    case STATUS_ABORT:
        return "LEAT_MOVED";
    case STATUS_RETRY:
        return "LEAT_ERR_RETRY";
    case STATUS_BAD_RECORD:
        return "LEAT_ERR_RECORD";
    default:
        return "LEAT_ERR_FATAL";
    }
}

leat_position prove_position(const leat_position *at, int64_t offset)
{
    leat_position position = *at;
    position.offset = offset;
    position.hash = (int64_t)HASH_LAST + 1 + offset % HASH_LAST;
    return position;
}

bool prove_open(struct proof *proof, const char *application, const char *sink,
                struct outlet **outlet)
{
    struct outlet_options options = {
        .plugin = proof->plugin,
        .parameters = proof->parameters,
        .application = application,
        .sink = sink,
        .directory = proof->trial->directory == NULL ? "." : proof->trial->directory,
        .timeout_ms = PROVE_TIMEOUT_MS,
        .clock = clock_system(),
    };
    struct error error;
    enum status status = outlet_open(&options, outlet, &error);
    if (status == STATUS_FATAL && outlet_has_intents(proof->plugin)) {
        options.delivery = CONFIG_AT_LEAST_ONCE; /* It may leave repetitions to the other side. */
        status = outlet_open(&options, outlet, &error);
    }
    return status == STATUS_OK ||
           prove_broken(proof, "open answered %s: %s", prove_answer(status), error.text);
}

bool prove_rows(struct proof *proof)
{
    struct leat_rows found;
    struct buffer text = {0};
    rows_init(&found);
    proof->trial->read(proof->trial->opaque, &found);
    bool any_order = proof->trial->keyed || outlet_has_intents(proof->plugin);
    bool same = rows_same(&proof->expected, &found, any_order, &text);
    if (!same) {
        (void)prove_broken(proof, "%s", buffer_text(&text));
    }
    buffer_finish(&text);
    rows_finish(&found);
    return same;
}

static bool sit(struct proof *proof, struct seat *seat, const char *topic)
{
    *seat = (struct seat){.proof = proof, .at = {.topic = topic, .offset = -1}};
    return prove_open(proof, "contract", "sink", &seat->outlet);
}

static bool ask(const struct seat *seat, leat_position *found)
{
    struct error error;
    *found = seat->at;
    enum status status = outlet_position(seat->outlet, found, &error);
    return status == STATUS_OK ||
           prove_broken(seat->proof, "position answered %s: %s", prove_answer(status), error.text);
}

/* Whether rows and position are those that they should be. */
static bool holds(const struct seat *seat)
{
    leat_position found;
    if (!ask(seat, &found)) {
        return false;
    }
    if (found.offset != seat->at.offset || (found.offset >= 0 && found.hash != seat->at.hash)) {
        return prove_broken(seat->proof,
                            "position tells offset %" PRId64 " and hash %" PRId64
                            ", expected %" PRId64 " and %" PRId64,
                            found.offset, found.hash, seat->at.offset, seat->at.hash);
    }
    return prove_rows(seat->proof);
}

/* ---- Writing ---- */

/* Offsets have gaps, as where a topic holds the marks of transactions. */
static size_t read_records(const struct seat *seat, int64_t offset, const char *text,
                           leat_record *records)
{
    size_t count = 0;
    for (const char *at = text; *at != 0; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        leat_record *record = &records[count];
        ensure(count < MOST);
        *record = (leat_record){.key = {at, 1}, .value = {size > 1 ? at + 1 : NULL, size - 1}};
        if (*at == '!') {
            record->key = seat->proof->trial->bad->key;
            record->value = seat->proof->trial->bad->value;
        }
        record->timestamp_ms = 1700000000000 + (int64_t)count;
        record->topic = seat->at.topic;
        record->partition = seat->at.partition;
        record->offset = offset + 2 * (int64_t)count;
        count++;
        at += size;
    }
    return count;
}

/* A batch of the records in `text`, which begins at `from`. */
static leat_batch make_batch(const struct seat *seat, const leat_position *from, const char *text,
                             leat_record *records)
{
    size_t count = read_records(seat, from->offset < 0 ? 0 : from->offset, text, records);
    int64_t to = count == 0 ? from->offset + 7 : records[count - 1].offset + 1;
    return (leat_batch){
        .from = *from, .to = prove_position(from, to), .records = records, .count = count};
}

/* Writes the batch, which must be answered so. */
static bool answers(const struct seat *seat, leat_batch *batch, enum status expected)
{
    struct error error = {0};
    enum status status = outlet_write(seat->outlet, batch, &error);
    return status == expected ||
           prove_broken(seat->proof, "write answered %s, expected %s%s%s", prove_answer(status),
                        prove_answer(expected), *error.text == 0 ? "" : ": ", error.text);
}

static void add_rows(struct proof *proof, const leat_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        rows_write(&proof->expected, proof->trial->keyed, &records[i]);
    }
}

static bool writes(struct seat *seat, const char *text)
{
    leat_record records[MOST];
    leat_batch batch = make_batch(seat, &seat->at, text, records);
    if (!answers(seat, &batch, STATUS_OK)) {
        return false;
    }
    seat->at = batch.to;
    add_rows(seat->proof, records, batch.count);
    return holds(seat);
}

/* The partition is somewhere else than `from`. */
static bool refuses(const struct seat *seat, const leat_position *from, const char *text)
{
    leat_record records[MOST];
    leat_batch batch = make_batch(seat, from, text, records);
    return answers(seat, &batch, STATUS_ABORT) && holds(seat);
}

/* Stores the first position, as the host does: without records. */
static bool begins(struct seat *seat)
{
    leat_batch batch = {.from = seat->at,
                        .to = prove_position(&seat->at, (int64_t)FIRST * BILLION)};
    ensure(seat->at.offset < 0);
    if (!holds(seat) || !answers(seat, &batch, STATUS_OK)) {
        return false;
    }
    seat->at = batch.to;
    return holds(seat);
}

/* ---- The promises ---- */

static bool first_once(struct seat *seat)
{
    const leat_position none = seat->at;
    return begins(seat) && refuses(seat, &none, "");
}

static bool written_and_moved(struct seat *seat)
{
    return begins(seat) && writes(seat, "a1") && writes(seat, "b2 c3 d4") && writes(seat, "e-5");
}

static bool moved_alone(struct seat *seat)
{
    return begins(seat) && writes(seat, "") && writes(seat, "a6") && writes(seat, "");
}

/* A key twice in a batch, deletes between, a key that was never there. */
static bool in_order(struct seat *seat)
{
    return begins(seat) && writes(seat, "a1 a2 a3") && writes(seat, "a b4 a5 b b6 b a7") &&
           writes(seat, "a z") && writes(seat, "a8 c9 a");
}

static bool large(struct seat *seat)
{
    leat_record *records = memory_allocate(LARGE * sizeof *records);
    char(*values)[8] = memory_allocate(LARGE * sizeof *values);
    static const char keys[] = "abcdefghijklmnopqrstuvwxyz";
    bool kept = begins(seat);
    for (int i = 0; i < LARGE; i++) {
        int size = snprintf(values[i], sizeof values[i], "%d", i);
        records[i] = (leat_record){.key = {&keys[i % 26], 1},
                                   .value = {values[i], (size_t)size},
                                   .timestamp_ms = i,
                                   .topic = seat->at.topic,
                                   .offset = seat->at.offset + i};
    }
    leat_batch batch = {.from = seat->at,
                        .to = prove_position(&seat->at, seat->at.offset + LARGE),
                        .records = records,
                        .count = LARGE};
    kept = kept && answers(seat, &batch, STATUS_OK);
    add_rows(seat->proof, records, LARGE);
    seat->at = batch.to;
    kept = kept && holds(seat);
    free(values);
    free(records);
    return kept;
}

static bool elsewhere(struct seat *seat)
{
    if (!begins(seat) || !writes(seat, "a1 b2")) {
        return false;
    }
    leat_position before = prove_position(&seat->at, seat->at.offset - 1);
    leat_position behind = prove_position(&seat->at, seat->at.offset + 1);
    leat_position other = seat->at;
    other.hash--;
    leat_position none = seat->at;
    none.offset = -1;
    return refuses(seat, &before, "a3") && refuses(seat, &behind, "a4") &&
           refuses(seat, &other, "a5") && refuses(seat, &none, "a6") && refuses(seat, &other, "") &&
           writes(seat, "a7");
}

/* The host did not get the answer, or another writer has sent the same: both ask, and go on. */
static bool sent_again(struct seat *seat)
{
    struct seat second;
    bool kept = begins(seat) && sit(seat->proof, &second, seat->at.topic);
    if (!kept) {
        return false;
    }
    leat_position from = seat->at;
    kept = writes(seat, "a1 b2") && refuses(seat, &from, "a1 b2");
    second.at = seat->at;
    kept = kept && refuses(&second, &from, "a1 b2") && writes(&second, "a3");
    from = seat->at;
    seat->at = second.at;
    kept = kept && refuses(seat, &from, "a3") && writes(seat, "b4");
    outlet_close(second.outlet);
    return kept;
}

static bool opened_again(struct seat *seat)
{
    bool kept = begins(seat) && writes(seat, "a1 b2");
    leat_position at = seat->at;
    for (int i = 0; i < 2 && kept; i++) {
        outlet_close(seat->outlet);
        kept = sit(seat->proof, seat, at.topic);
        seat->at = at;
        kept = kept && holds(seat) && writes(seat, "a3");
        at = seat->at;
    }
    return kept;
}

/* The batch holds a bad one, at `index`. Returns with the position where its sink plugin has left
   it. */
static bool refuses_record(struct seat *seat, const char *text, size_t index)
{
    leat_record records[MOST];
    leat_position found;
    leat_batch batch = make_batch(seat, &seat->at, text, records);
    if (!answers(seat, &batch, STATUS_BAD_RECORD) || !ask(seat, &found)) {
        return false;
    }
    if (batch.bad != index && batch.bad != batch.count) {
        return prove_broken(seat->proof,
                            "the failed record is number %zu of %zu, but \"bad\" is %zu", index,
                            batch.count, batch.bad);
    }
    if (found.offset > records[index].offset) {
        return prove_broken(seat->proof,
                            "the failed record has offset %" PRId64 ", but position tells %" PRId64,
                            records[index].offset, found.offset);
    }
    size_t written = 0;
    while (records[written].offset < found.offset) {
        written++;
    }
    add_rows(seat->proof, records, written);
    seat->at = found;
    return holds(seat);
}

static bool bad_record(struct seat *seat)
{
    return begins(seat) && refuses_record(seat, "a1 b2 ! c3", 2) && writes(seat, "a4") &&
           refuses_record(seat, "! a5", 0) && refuses_record(seat, "!", 0) &&
           refuses_record(seat, "b6 !", 1) && writes(seat, "b7 c8");
}

/* Also of names that are as long as they may be, or differ in the case of one letter. */
static bool apart(struct seat *seat)
{
    enum { NAME_SIZE = 100, TOPIC_SIZE = 249 };
    char name[NAME_SIZE + 1];
    char topic[TOPIC_SIZE + 1];
    memset(name, 'n', NAME_SIZE);
    memset(topic, 't', TOPIC_SIZE);
    name[NAME_SIZE] = topic[TOPIC_SIZE] = 0;
    const struct {
        const char *application, *sink, *topic;
        int32_t partition;
    } places[] = {
        {"contract", "sink", "apart", 1}, {"contract", "sink", "Apart", 0},
        {"contract", "Sink", "apart", 0}, {"Contract", "sink", "apart", 0},
        {name, name, topic, 100000},
    };
    bool kept = begins(seat) && writes(seat, "a1");
    for (size_t i = 0; i < sizeof places / sizeof *places && kept; i++) {
        struct seat other = {.proof = seat->proof};
        other.at = (leat_position){
            .topic = places[i].topic, .partition = places[i].partition, .offset = -1};
        kept = prove_open(seat->proof, places[i].application, places[i].sink, &other.outlet) &&
               begins(&other) && writes(&other, "b2 c3") && holds(seat);
        outlet_close(other.outlet);
    }
    return kept;
}

/* After LEAT_ERR_RETRY the position tells, once the database answers again. */
static bool wait_for_position(const struct seat *seat, leat_position *found)
{
    struct clock *clock = clock_system();
    int64_t end_ms = clock_monotonic_ms(clock) + PROVE_END_MS;
    struct error error;
    enum status status = STATUS_RETRY;
    while (status == STATUS_RETRY && clock_monotonic_ms(clock) < end_ms) {
        *found = seat->at;
        status = outlet_position(seat->outlet, found, &error);
        if (status == STATUS_RETRY) {
            clock_sleep_ms(clock, PAUSE_MS);
        }
    }
    return status == STATUS_OK ||
           prove_broken(seat->proof, "position answered %s after the connection was cut: %s",
                        prove_answer(status), error.text);
}

static bool cut(struct seat *seat)
{
    const leat_outlet_trial *trial = seat->proof->trial;
    bool kept = begins(seat);
    for (int i = 0; i < 3 && kept; i++) {
        leat_record records[MOST];
        leat_batch batch = make_batch(seat, &seat->at, "a1 b2", records);
        leat_position found = seat->at;
        struct error error = {0};
        trial->cut(trial->opaque);
        enum status status = outlet_write(seat->outlet, &batch, &error);
        if (status != STATUS_OK && status != STATUS_RETRY) {
            return prove_broken(seat->proof, "write answered %s after the connection was cut: %s",
                                prove_answer(status), error.text);
        }
        kept = wait_for_position(seat, &found);
        if (kept && found.offset == batch.to.offset) {
            seat->at = batch.to;
            add_rows(seat->proof, records, batch.count);
        }
        kept = kept && holds(seat) && writes(seat, "a3");
    }
    return kept;
}

static bool raced(struct seat *seat)
{
    return prove_race(seat->proof);
}

static bool killed(struct seat *seat)
{
    return prove_kill(seat->proof);
}

/* The host keeps the position: for "at_least_once" and "at_most_once". */
static bool not_kept(struct seat *seat)
{
    leat_record records[MOST];
    leat_position none = seat->at;
    none.offset = 0;
    leat_batch batch = make_batch(seat, &none, "a1 b2 a3", records);
    batch.from.offset = batch.to.offset = LEAT_NOT_KEPT;
    if (!answers(seat, &batch, STATUS_OK)) {
        return false;
    }
    add_rows(seat->proof, records, batch.count);
    return (seat->proof->plugin->outlet.flags & LEAT_OUTLET_POSITIONS) != 0
               ? holds(seat)
               : prove_rows(seat->proof);
}

/* What stands before a failed record is written if the sink plugin says so. */
static bool bad_not_kept(struct seat *seat)
{
    leat_record records[MOST];
    leat_position none = seat->at;
    none.offset = 0;
    leat_batch batch = make_batch(seat, &none, "a1 b2 ! c3", records);
    batch.from.offset = batch.to.offset = LEAT_NOT_KEPT;
    if (!answers(seat, &batch, STATUS_BAD_RECORD)) {
        return false;
    }
    if (batch.bad != 2 && batch.bad != batch.count) {
        return prove_broken(seat->proof, "the failed record is number 2 of 4, but \"bad\" is %zu",
                            batch.bad);
    }
    if (batch.written > 2) {
        return prove_broken(seat->proof, "the failed record is number 2, but \"written\" is %zu",
                            batch.written);
    }
    add_rows(seat->proof, records, batch.written);
    return (seat->proof->plugin->outlet.flags & LEAT_OUTLET_POSITIONS) != 0
               ? holds(seat)
               : prove_rows(seat->proof);
}

/* ---- All of them ---- */

enum need { ANY = 0, POSITIONS = 1, NO_POSITIONS = 2, BAD = 4, CUT = 8, LASTING = 16 };

static const struct {
    const char *topic, *promise;
    bool (*keeps)(struct seat *seat);
    unsigned needs;
} promises[] = {
    {"first", "the first position is stored once", first_once, POSITIONS},
    {"moved", "a batch writes its records and moves the position", written_and_moved, POSITIONS},
    {"alone", "a batch without records moves the position alone", moved_alone, POSITIONS},
    {"order", "records are written in order, also several of one key", in_order, POSITIONS},
    {"large", "a large batch is written whole", large, POSITIONS},
    {"elsewhere", "a batch from another position is refused", elsewhere, POSITIONS},
    {"again", "what is sent again is not written again", sent_again, POSITIONS},
    {"opened", "the position is there after close and open", opened_again, POSITIONS},
    {"bad", "nothing is written from a failed record on", bad_record, POSITIONS | BAD},
    {"apart", "each application, sink, topic and partition has a position of its own", apart,
     POSITIONS},
    {"cut", "a cut connection doubles and loses nothing", cut, POSITIONS | CUT},
    {"race", "several writers of one partition double and lose nothing", raced, POSITIONS},
    {"kill", "writers that are killed double and lose nothing", killed, POSITIONS | LASTING},
    {"not-kept", "with LEAT_NOT_KEPT records are written and no position", not_kept, ANY},
    {"bad-not-kept",
     "with LEAT_NOT_KEPT as much is written before a failed record as \"written\" says",
     bad_not_kept, BAD},
};

static bool prove_all(struct proof *proof)
{
    if (outlet_has_intents(proof->plugin)) {
        return prove_intents(proof);
    }
    const leat_outlet_trial *trial = proof->trial;
    bool positions = (proof->plugin->outlet.flags & LEAT_OUTLET_POSITIONS) != 0;
    unsigned has = (positions ? POSITIONS : NO_POSITIONS) | (trial->bad != NULL ? BAD : 0U) |
                   (trial->cut != NULL ? CUT : 0U) | (trial->in_memory ? 0U : LASTING);
    bool kept = true;
    for (size_t i = 0; i < sizeof promises / sizeof *promises && kept; i++) {
        struct seat seat;
        if ((promises[i].needs & ~has) != 0) {
            continue;
        }
        proof->promise = promises[i].promise;
        kept = sit(proof, &seat, promises[i].topic) && promises[i].keeps(&seat);
        outlet_close(seat.outlet);
    }
    return kept;
}

static enum status take_parameters(struct proof *proof, struct error *error)
{
    const char *const *params = proof->trial->params;
    const struct place place = {"test", 0, "$.params"};
    size_t count = 0;
    while (params != NULL && params[2 * count] != NULL) {
        count++;
    }
    struct named_value *values = memory_allocate((count + 1) * sizeof *values);
    for (size_t i = 0; i < count; i++) {
        ensure(params[2 * i + 1] != NULL);
        values[i] = (struct named_value){
            .name = params[2 * i],
            .value = {.kind = VALUE_STRING, .text = params[2 * i + 1]},
            .place = &place,
        };
    }
    const struct parameters_given given = {values, count, &place, NULL};
    enum status status = parameters_check(proof->plugin, &given, &proof->parameters, error);
    free(values);
    return status;
}

bool leat_outlet_prove(const leat_outlet_trial *trial, char *text, size_t size)
{
    struct proof proof = {.trial = trial, .promise = "descriptor and parameters are right"};
    struct error error;
    ensure(trial != NULL && trial->outlet != NULL && trial->read != NULL && size > 0);
    rows_init(&proof.expected);
    enum status status = plugin_adopt_outlet(trial->outlet, "test", &proof.plugin, &error);
    status = status == STATUS_OK ? take_parameters(&proof, &error) : status;
    bool kept = status == STATUS_OK ? prove_all(&proof) : prove_broken(&proof, "%s", error.text);
    (void)snprintf(text, size, "%s", buffer_text(&proof.text));
    buffer_finish(&proof.text);
    rows_finish(&proof.expected);
    parameters_destroy(proof.parameters);
    plugin_unload(proof.plugin);
    return kept;
}
