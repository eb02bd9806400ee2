/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A comparison reads the records of the fingerprints, asks for the ranges of the logs that lack
 * one, and then decides:
 *
 *   the log has another record there              changed
 *   it has another id, and deleted offsets again  changed
 *   it has the record of the newest fingerprint   accepted, also as a copy with another topic id
 *   the topic has another id                      changed
 *   the log ends before the record                changed
 *   the log begins after the record               accepted
 *   the record is missing                         changed, unless compaction would explain that
 *
 * A consumer can only be assigned as a whole, so the records are read in rounds.
 */
#include "broker/log_check.h"

#include "base/log.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    POLL_MS = 20,             /* Probes that are not awaited end with the first empty poll. */
    LONG_POLL_MS = 100,       /* It applies if no probe is awaited at all. */
    SHORT_PATIENCE_MS = 1000, /* It applies after a call that got no answer. */
    COMMAND_PATIENCE_MS = 10000,
    NEAR_OFFSETS = 256, /* Reading so many offsets is cheaper than another round. */
    FIRST_SPAN = 8,     /* A fingerprint is sought so many offsets before the position, */
    LAST_SPAN = 2048,   /* and then so many, since markers and aborted records have none. */
    TARGET_LIMIT = 2
};

struct log_check {
    struct broker *broker;
    struct clock *clock;
    int64_t patience_ms;
    struct consumer *reader; /* NULL until it is needed */
    bool gave_up;            /* The last call got no answer. */
};

enum finding {
    UNREAD,
    EQUAL,
    DIFFERENT,
    PASSED,   /* The log went on without a record at that offset. */
    UNREACHED /* The offset is outside the log, or beyond its last stable offset. */
};

/* The reading of one probe. It compares targets, or without any it takes a fingerprint. */
struct search {
    struct log_probe *probe;
    struct log_identity identity;
    struct fingerprint targets[TARGET_LIMIT]; /* by offset */
    enum finding findings[TARGET_LIMIT];
    size_t target_count, found_count;
    int64_t from; /* where the next round begins; -1: it needs none */
    bool reading; /* The present round waits for it. */
    bool ranged;  /* `start` and `end` are known. */
    int64_t start, end;
};

struct log_check *log_check_create(struct broker *broker, struct clock *clock, int64_t patience_ms)
{
    const struct log_check check = {.broker = broker, .clock = clock, .patience_ms = patience_ms};
    return memory_copy(&check, sizeof check);
}

void log_check_destroy(struct log_check *check)
{
    if (check != NULL) {
        consumer_close(check->reader);
        free(check);
    }
}

void log_check_hurry(struct log_check *check)
{
    check->gave_up = true;
}

/* ---- Reading ---- */

static void compare_event(struct search *search, const struct consumer_event *event)
{
    bool is_record = event->kind == CONSUMER_RECORD;
    int64_t offset = is_record ? event->record.offset : event->offset;
    for (size_t first = search->found_count; search->found_count < search->target_count;
         search->found_count++) {
        const struct fingerprint target = search->targets[search->found_count];
        bool stopped = event->kind == CONSUMER_OFFSET_LOST && search->found_count > first;
        if (stopped || (is_record && offset < target.offset)) {
            search->reading = !stopped && target.offset - offset <= NEAR_OFFSETS;
            search->from = target.offset;
            return;
        }
        enum finding *finding = &search->findings[search->found_count];
        if (is_record && offset == target.offset) {
            *finding = fingerprint_matches(target, &event->record) ? EQUAL : DIFFERENT;
        } else {
            *finding = offset > target.offset ? PASSED : UNREACHED;
        }
    }
    search->reading = false;
    search->from = -1;
}

static void take_event(struct search *search, const struct consumer_event *event)
{
    const struct log_probe *probe = search->probe;
    bool is_record = event->kind == CONSUMER_RECORD;
    if (is_record && event->record.offset < probe->position) {
        probe->note->last = probe->note->checked = fingerprint_of(&event->record);
    }
    search->reading = is_record && event->record.offset + 1 < probe->position;
    search->from = -1;
}

static enum status handle_event(struct consumer *reader, struct search *search,
                                struct consumer_event *event, struct error *error)
{
    bool was_reading = search->reading;
    if (was_reading) {
        (search->target_count > 0 ? compare_event : take_event)(search, event);
    }
    if (event->kind != CONSUMER_RECORD) {
        return STATUS_OK;
    }
    consumer_release(reader, &event->record);
    return was_reading && !search->reading ? consumer_pause(reader, event->slot, true, error)
                                           : STATUS_OK;
}

static bool is_reading(const struct search *searches, size_t count, bool awaited_only)
{
    for (size_t i = 0; i < count; i++) {
        if (searches[i].reading && (searches[i].probe->awaited || !awaited_only)) {
            return true;
        }
    }
    return false;
}

/* STATUS_NOT_FOUND: no search needs a round. */
static enum status begin_round(struct log_check *check, struct search *searches, size_t count,
                               struct error *error)
{
    AUTO_FREE struct consumer_assignment *list = memory_allocate((count + 1) * sizeof *list);
    size_t listed = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct log_probe *probe = searches[i].probe;
        searches[i].reading = searches[i].from >= 0;
        if (searches[i].reading) {
            list[listed++] = (struct consumer_assignment){.topic = probe->topic,
                                                          .partition = probe->partition,
                                                          .slot = i,
                                                          .offset = searches[i].from};
        }
    }
    if (listed == 0) {
        return STATUS_NOT_FOUND;
    }
    if (check->reader == NULL) {
        TRY(consumer_open(check->broker, &(struct consumer_options){0}, &check->reader, error));
    }
    return consumer_assign(check->reader, list, listed, error);
}

static enum status read_round(struct log_check *check, struct search *searches, size_t count,
                              int64_t until_ms, struct error *error)
{
    TRY(begin_round(check, searches, count, error));
    int64_t poll_ms = LONG_POLL_MS;
    for (size_t i = 0; i < count; i++) {
        poll_ms = searches[i].probe->awaited ? POLL_MS : poll_ms;
    }
    while (is_reading(searches, count, false) && clock_monotonic_ms(check->clock) < until_ms) {
        struct consumer_event event = {0};
        enum status status = consumer_poll(check->reader, poll_ms, &event, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
        if (status == STATUS_OK && event.kind != CONSUMER_NOTHING) {
            TRY(handle_event(check->reader, &searches[event.slot], &event, error));
        } else if (!is_reading(searches, count, true)) {
            break;
        } else if (status == STATUS_RETRY) {
            clock_sleep_ms(check->clock, POLL_MS);
        }
    }
    check->gave_up = is_reading(searches, count, true);
    for (size_t i = 0; i < count; i++) {
        searches[i].from = searches[i].reading ? -1 : searches[i].from;
    }
    return consumer_assign(check->reader, NULL, 0, error);
}

/* The caller's own consumer meets the errors of this reader too, and reports them. */
static void read_rounds(struct log_check *check, struct search *searches, size_t count)
{
    bool is_short = check->gave_up && check->patience_ms > SHORT_PATIENCE_MS;
    int64_t until_ms =
        clock_monotonic_ms(check->clock) + (is_short ? SHORT_PATIENCE_MS : check->patience_ms);
    struct error error;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        status = read_round(check, searches, count, until_ms, &error);
    }
    if (status != STATUS_NOT_FOUND) {
        log_debug("consumer", "a log cannot be compared: %s", error.text);
        consumer_close(check->reader);
        check->reader = NULL;
    }
}

/* Asks for the ranges of the searches that are marked as `ranged`, and unmarks them if it fails. */
static void ask_ranges(const struct log_check *check, struct search *searches, size_t count)
{
    AUTO_FREE struct broker_partition *list = memory_allocate((count + 1) * sizeof *list);
    AUTO_FREE int64_t *starts = memory_allocate(((2 * count) + 1) * sizeof *starts);
    int64_t *ends = starts + count;
    size_t listed = 0;
    for (size_t i = 0; i < count; i++) {
        if (searches[i].ranged) {
            list[listed++] =
                (struct broker_partition){searches[i].probe->topic, searches[i].probe->partition};
        }
    }
    struct error ignored;
    bool answered =
        broker_log_ranges(check->broker, list, listed, starts, ends, &ignored) == STATUS_OK;
    for (size_t i = 0, at = 0; i < count; i++) {
        searches[i].ranged = searches[i].ranged && answered;
        if (searches[i].ranged) {
            searches[i].start = starts[at];
            searches[i].end = ends[at++];
        }
    }
}

/* Each topic is asked for its identity once. */
static struct search *create_searches(const struct log_check *check, struct log_probe *probes,
                                      size_t count)
{
    struct search *searches = memory_allocate((count + 1) * sizeof *searches);
    for (size_t i = 0; i < count; i++) {
        size_t first = 0;
        while (strcmp(probes[first].topic, probes[i].topic) != 0) {
            first++;
        }
        searches[i] = (struct search){
            .probe = &probes[i],
            .identity = first < i ? searches[first].identity
                                  : broker_log_identity(check->broker, probes[i].topic),
            .from = -1};
    }
    return searches;
}

/* ---- Taking fingerprints ---- */

static bool lacks_fingerprint(const struct log_probe *probe)
{
    return probe->note->last.kind == FINGERPRINT_NONE && probe->position > 0;
}

static void begin_taking(struct search *search, int64_t span)
{
    const struct log_probe *probe = search->probe;
    if (!search->ranged || !lacks_fingerprint(probe) || probe->position > search->end) {
        return;
    }
    probe->note->identity = search->identity;
    if (probe->position <= search->start) {
        probe->note->last = probe->note->checked =
            (struct fingerprint){.kind = FINGERPRINT_DELETED, .offset = search->start - 1};
    } else {
        search->from =
            probe->position - span > search->start ? probe->position - span : search->start;
    }
}

void log_check_take(struct log_check *check, struct log_probe *probes, size_t count)
{
    AUTO_FREE struct log_probe *lacking = memory_allocate((count + 1) * sizeof *lacking);
    size_t lacking_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (lacks_fingerprint(&probes[i])) {
            lacking[lacking_count] = probes[i];
            lacking[lacking_count++].awaited = true;
        }
    }
    if (lacking_count == 0) {
        return;
    }
    AUTO_FREE struct search *searches = create_searches(check, lacking, lacking_count);
    for (size_t i = 0; i < lacking_count; i++) {
        searches[i].ranged = true;
    }
    ask_ranges(check, searches, lacking_count);
    for (int round = 0; round == 0 || (round == 1 && !check->gave_up); round++) {
        for (size_t i = 0; i < lacking_count; i++) {
            begin_taking(&searches[i], round == 0 ? FIRST_SPAN : LAST_SPAN);
        }
        read_rounds(check, searches, lacking_count);
    }
}

void log_check_note_offsets(struct broker *broker, struct broker_offset *offsets, size_t count)
{
    AUTO_FREE struct log_note *notes = memory_allocate((count + 1) * sizeof *notes);
    AUTO_FREE struct log_probe *probes = memory_allocate((count + 1) * sizeof *probes);
    for (size_t i = 0; i < count; i++) {
        bool needed = broker_log_may_change(broker, offsets[i].topic);
        probes[i] = (struct log_probe){.topic = offsets[i].topic,
                                       .partition = offsets[i].partition,
                                       .position = needed ? offsets[i].offset : 0,
                                       .note = &notes[i]};
    }
    struct log_check *check = log_check_create(broker, clock_system(), COMMAND_PATIENCE_MS);
    log_check_take(check, probes, count);
    log_check_destroy(check);
    for (size_t i = 0; i < count; i++) {
        log_note_write(&notes[i], &offsets[i]);
    }
}

/* ---- Comparing ---- */

static bool contradict(uint32_t noted, uint32_t present)
{
    return noted != 0 && present != 0 && noted != present;
}

static void add_target(struct search *search, struct fingerprint target)
{
    if (target.kind == FINGERPRINT_RECORD || target.kind == FINGERPRINT_CRC) {
        search->from = search->target_count == 0 ? target.offset : search->from;
        search->targets[search->target_count++] = target;
    }
}

/* Offsets that have moved to another cluster with their group are the concern of whoever moved
   them. And from offset 0 on, no record of any log is skipped. */
static void begin_comparing(struct search *search)
{
    const struct log_probe *probe = search->probe;
    struct log_note *note = probe->note;
    if (contradict(note->identity.cluster, search->identity.cluster) || probe->position == 0) {
        *note = (struct log_note){0};
    }
    const struct fingerprint newest =
        probe->newest.kind == FINGERPRINT_NONE ? note->last : probe->newest;
    if (note->checked.offset < newest.offset) {
        add_target(search, note->checked);
    }
    add_target(search, newest);
}

static bool has_finding(const struct search *search, enum finding finding, int64_t *offset)
{
    for (size_t i = search->target_count; i-- > 0;) {
        if (search->findings[i] == finding) {
            *offset = search->targets[i].offset;
            return true;
        }
    }
    return false;
}

static bool needs_range(const struct search *search)
{
    int64_t unused = 0;
    return has_finding(search, PASSED, &unused) || has_finding(search, UNREACHED, &unused) ||
           search->probe->note->checked.kind == FINGERPRINT_DELETED;
}

static enum log_verdict prove(const struct search *search, const char *what, int64_t offset)
{
    (void)snprintf(search->probe->proof, LOG_PROOF_SIZE, "%s that was read at offset %" PRId64,
                   what, offset);
    return LOG_CHANGED;
}

/* Returns whether the log has offsets that retention had deleted at the last comparison. */
static bool begins_earlier(const struct search *search)
{
    const struct fingerprint deleted = search->probe->note->checked;
    return deleted.kind == FINGERPRINT_DELETED && search->ranged && search->start <= deleted.offset;
}

/* A log can also begin earlier after a broker has crashed, or under a new leader. */
static void warn_of_earlier_start(const struct search *search)
{
    const struct log_probe *probe = search->probe;
    const struct fingerprint deleted = probe->note->checked;
    if (begins_earlier(search)) {
        log_warn("consumer",
                 "topic %s may have been recreated (partition %" PRId32 " began at offset %" PRId64
                 ", and now at %" PRId64
                 "). If it is new, its earlier records are skipped, so run topology reset",
                 probe->topic, probe->partition, deleted.offset + 1, search->start);
        probe->note->last = probe->note->last.kind == FINGERPRINT_DELETED ? (struct fingerprint){0}
                                                                          : probe->note->last;
    }
}

/* The log has no record at `offset`, which lies within it. Its topic may have been compacted only
   when the note was taken. */
static enum log_verdict explain_gap(const struct log_check *check, const struct search *search,
                                    int64_t offset)
{
    const struct log_probe *probe = search->probe;
    struct broker_topic facts = {0};
    struct error ignored;
    if (broker_topic_get(check->broker, probe->topic, &facts, &ignored) != STATUS_OK) {
        return LOG_UNANSWERED;
    }
    if (facts.deleted && !facts.compacted && !probe->note->identity.compacted) {
        return prove(search, "lacks the record", offset);
    }
    if (search->findings[search->target_count - 1] == EQUAL) {
        return LOG_ACCEPTED;
    }
    /* A gap is normal after a restart. Kafka deletes a group's offsets with their topic, but those
       of a remote topic outlast it. */
    bool may_be_new = leat_topic_is_remote(probe->topic) && search->identity.topic == 0;
    if (facts.compacted && probe->note->identity.compacted && !may_be_new) {
        log_info("consumer",
                 "topic %s was compacted or recreated: partition %" PRId32
                 " lacks the record that was read at offset %" PRId64 ", and is read on",
                 probe->topic, probe->partition, offset);
    } else {
        log_warn("consumer",
                 "topic %s was compacted or recreated, or its log was truncated (partition "
                 "%" PRId32 " lacks the record that was read at offset %" PRId64 "). Unless it was "
                 "compacted, records are skipped, so run topology reset%s",
                 probe->topic, probe->partition, offset,
                 facts.compacted || facts.deleted
                     ? ""
                     : ". With the right DescribeConfigs, Leat can rule out compaction");
    }
    probe->note->last = (struct fingerprint){0};
    return LOG_ACCEPTED;
}

static enum log_verdict decide(const struct log_check *check, const struct search *search)
{
    struct log_probe *probe = search->probe;
    int64_t offset = 0;
    bool found = search->target_count > 0 && search->findings[search->target_count - 1] == EQUAL;
    if (has_finding(search, DIFFERENT, &offset)) {
        return prove(search, "has another record than the one", offset);
    }
    if (has_finding(search, UNREAD, &offset) || (needs_range(search) && !search->ranged)) {
        return LOG_UNANSWERED;
    }
    /* If the change went unnoticed, the newest record is already one of the new topic. */
    bool is_copy = found && !begins_earlier(search);
    if (!is_copy && contradict(probe->note->identity.topic, search->identity.topic)) {
        (void)snprintf(probe->proof, LOG_PROOF_SIZE,
                       "belongs to another topic id than offset %" PRId64 " does", probe->position);
        return LOG_CHANGED;
    }
    if (has_finding(search, UNREACHED, &offset) && offset >= search->start) {
        return offset >= search->end ? prove(search, "ends before the record", offset)
                                     : LOG_UNANSWERED;
    }
    warn_of_earlier_start(search);
    return has_finding(search, PASSED, &offset) && offset >= search->start
               ? explain_gap(check, search, offset)
               : LOG_ACCEPTED;
}

/* The caller goes on without an answer, and `checked` stays on this side of a possible change. */
static void give_up(struct log_probe *probe)
{
    struct log_note *note = probe->note;
    if (!note->overdue) {
        log_warn("consumer",
                 "the broker did not tell in time whether the log of topic %s partition %" PRId32
                 " is still the one of offset %" PRId64 "; a running job reads on, and asks again "
                 "later",
                 probe->topic, probe->partition, probe->position);
        note->checked = note->last;
    }
    note->overdue = true;
    probe->verdict = LOG_ACCEPTED;
}

/* A reader that has known the former topic would first fetch by its id, fail, and back off. */
static void drop_outdated_reader(struct log_check *check, const struct search *search)
{
    if (contradict(search->probe->note->identity.topic, search->identity.topic)) {
        consumer_close(check->reader);
        check->reader = NULL;
    }
}

void log_check_compare(struct log_check *check, struct log_probe *probes, size_t count)
{
    AUTO_FREE struct search *searches = create_searches(check, probes, count);
    for (size_t i = 0; i < count; i++) {
        begin_comparing(&searches[i]);
        drop_outdated_reader(check, &searches[i]);
    }
    read_rounds(check, searches, count);
    for (size_t i = 0; i < count; i++) {
        searches[i].ranged = needs_range(&searches[i]);
    }
    ask_ranges(check, searches, count);
    for (size_t i = 0; i < count; i++) {
        struct log_note *note = probes[i].note;
        const struct log_identity present = searches[i].identity;
        probes[i].verdict = decide(check, &searches[i]);
        if (probes[i].verdict == LOG_ACCEPTED) {
            note->identity.cluster =
                present.cluster == 0 ? note->identity.cluster : present.cluster;
            note->identity.topic = present.topic == 0 ? note->identity.topic : present.topic;
            note->identity.compacted = present.compacted;
            note->checked = note->last;
            note->overdue = false;
        } else if (probes[i].verdict == LOG_UNANSWERED && probes[i].awaited) {
            give_up(&probes[i]);
        }
    }
}

/* ---- Messages ---- */

void log_spell_truncation(const struct consumer_event *event, char proof[LOG_PROOF_SIZE])
{
    (void)snprintf(proof, LOG_PROOF_SIZE,
                   "has lost the records that were read from offset %" PRId64
                   " on, says its leader",
                   event->offset);
}

enum status log_refuse(const char *topic, int32_t partition, const char *proof, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                     "topic %s was recreated, or its log was truncated: partition %" PRId32 " %s",
                     topic, partition, proof);
}
