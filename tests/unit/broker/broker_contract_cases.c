/* SPDX-License-Identifier: Apache-2.0 */
#include "broker_contract_cases.h"

#include "broker_steps.h"
#include "tests/unit/support/eventually.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct broker *opened(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = NULL;
    must(contract->open(contract, &broker, &error));
    return broker;
}

static const char *named(struct broker_contract *contract, const char *name)
{
    return step_name(contract->prefix, name);
}

static void must_read(struct consumer *consumer, int64_t patience_ms, const char *wanted)
{
    step_expect(consumer, patience_ms, wanted);
}

/* ---- Transactions ---- */

void contract_aborted_records_are_never_seen(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "abort");
    step_topic(broker, name, 1);
    struct producer *producer =
        step_producer(broker, named(contract, "abort-id"), contract->patience_ms);
    struct consumer *reader = step_reader(broker, name, 0, 0);
    must(producer_begin(producer, &error));
    step_send(producer, name, 0, "k", "aborted");
    step_flush(producer, contract->patience_ms);
    enum status status = EVENTUALLY(producer_abort(producer, 1000, &error));
    must(status);
    step_write(producer, name, 0, 2, contract->patience_ms);
    char *text = NULL;
    do { /* END may come before the abort, at it, and after */
        free(text);
        text = step_read(reader, contract->patience_ms, NULL);
    } while (*text == 0);
    cr_assert_str_eq(text, "0,1");
    free(text);
    consumer_close(reader);
    producer_close(producer);
    broker_close(broker);
}

void contract_last_offset_is_where_the_record_lies(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "offset");
    uint32_t topic = 0;
    int32_t count = 0;
    struct consumer_event event;
    step_topic(broker, name, 2);
    struct producer *producer =
        step_producer(broker, named(contract, "offset-id"), contract->patience_ms);
    must(producer_topic(producer, name, &topic, &count, &error));
    step_write(producer, name, 0, 5, contract->patience_ms);
    must(producer_begin(producer, &error));
    cr_assert_eq(producer_last_offset(producer, topic, 0), -1);
    step_send(producer, name, 0, "k", "here");
    step_commit(producer, contract->patience_ms);
    int64_t offset = producer_last_offset(producer, topic, 0);
    cr_assert_geq(offset, 5);
    cr_assert_eq(producer_last_offset(producer, topic, 1), -1);
    struct consumer *reader = step_reader(broker, name, 0, offset);
    step_until(reader, CONSUMER_RECORD, contract->patience_ms, &event);
    cr_assert_eq(event.record.offset, offset);
    cr_assert(bytes_equal(event.record.value, bytes_of("here")));
    consumer_release(reader, &event.record);
    consumer_close(reader);
    producer_close(producer);
    broker_close(broker);
}

static struct broker_offset offset_of(const char *topic, int32_t partition, int64_t offset,
                                      const char *metadata)
{
    struct broker_offset result = {.topic = topic, .partition = partition, .offset = offset};
    (void)snprintf(result.metadata, sizeof result.metadata, "%s", metadata);
    return result;
}

void contract_records_and_offsets_commit_together(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *in = named(contract, "together-in");
    const char *out = named(contract, "together-out");
    const char *group = named(contract, "together");
    char metadata[BROKER_METADATA_SIZE];
    step_topic(broker, in, 1);
    step_topic(broker, out, 1);
    struct producer *producer =
        step_producer(broker, named(contract, "together-id"), contract->patience_ms);
    struct consumer *member = step_member(broker, group, NULL, in);
    free(step_assigned(member, contract->patience_ms));
    cr_assert_eq(step_committed(member, in, 0, contract->patience_ms, metadata), BROKER_NO_OFFSET);
    step_assign(member, in, 0, 0);
    cr_assert(consumer_owns(member));
    struct broker_offset offset = offset_of(in, 0, 7, "who/did/it");
    must(producer_begin(producer, &error));
    step_send(producer, out, 0, NULL, "x");
    step_flush(producer, contract->patience_ms);
    must(producer_send_offsets(producer, member, &offset, 1, &error));
    struct broker_offset open = {.topic = in, .partition = 0};
    must(EVENTUALLY(broker_committed_unstable(broker, group, &open, 1, 5000, &error)));
    cr_assert_eq(open.offset, BROKER_NO_OFFSET);
    const struct broker_partition written = {out, 0};
    int64_t end;
    must(EVENTUALLY(broker_stable_ends(broker, &written, 1, &end, &error)));
    cr_assert_eq(end, 0);
    step_commit(producer, contract->patience_ms);
    cr_assert_eq(step_committed(member, in, 0, contract->patience_ms, metadata), 7);
    cr_assert_str_eq(metadata, "who/did/it");
    must(EVENTUALLY(broker_committed_unstable(broker, group, &open, 1, 5000, &error)));
    cr_assert_eq(open.offset, 7);
    cr_assert_str_eq(open.metadata, "who/did/it");
    struct consumer *reader = step_reader(broker, out, 0, 0);
    must_read(reader, contract->patience_ms, "x");
    must(EVENTUALLY(broker_stable_ends(broker, &written, 1, &end, &error)));
    cr_assert_geq(end, 1); /* there may be a marker behind it */
    consumer_close(reader);
    consumer_close(member);
    producer_close(producer);
    broker_close(broker);
}

void contract_a_newer_producer_fences_the_older(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    struct broker *other = opened(contract);
    const char *name = named(contract, "fence");
    const char *id = named(contract, "fence-id");
    step_topic(broker, name, 1);
    struct producer *old = step_producer(broker, id, contract->patience_ms);
    must(producer_begin(old, &error));
    step_send(old, name, 0, NULL, "old");
    step_flush(old, contract->patience_ms);
    struct producer *new = step_producer(other, id, contract->patience_ms);
    enum status status = EVENTUALLY(producer_commit(old, 1000, &error));
    must_be(STATUS_REOPEN, status);
    cr_assert_eq(error.code, ERROR_FENCED, "%s", error.text);
    step_write(new, name, 0, 1, contract->patience_ms);
    struct consumer *reader = step_reader(broker, name, 0, 0);
    must_read(reader, contract->patience_ms, "0");
    consumer_close(reader);
    producer_close(old);
    producer_close(new);
    broker_close(other);
    broker_close(broker);
}

void contract_a_takeover_fences(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "takeover");
    const char *id = named(contract, "takeover-id");
    step_topic(broker, name, 1);
    struct producer *producer = step_producer(broker, id, contract->patience_ms);
    must(producer_begin(producer, &error));
    step_send(producer, name, 0, NULL, "old");
    step_flush(producer, contract->patience_ms);
    enum status status = EVENTUALLY(broker_take_over(broker, id, &error));
    must(status);
    do {
        status = producer_commit(producer, 1000, &error);
    } while (status == STATUS_RETRY);
    must_be(STATUS_REOPEN, status);
    cr_assert_eq(error.code, ERROR_FENCED, "%s", error.text);
    char value[64];
    must_be(STATUS_NOT_FOUND, EVENTUALLY(broker_blocking_header(broker, name, 0, "none", value,
                                                                sizeof value, &error)));
    producer_close(producer);
    broker_close(broker);
}

/* ---- Groups ---- */

/* Answers what the group says until this member was assigned again. */
static char *reassigned(struct consumer *member, int64_t patience_ms)
{
    struct error error = {0};
    struct consumer_event event;
    step_until(member, CONSUMER_REVOKED, patience_ms, &event);
    must(consumer_unassign(member, &error));
    return step_assigned(member, patience_ms);
}

void contract_two_members_share_by_range(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    struct broker *other = opened(contract);
    const char *name = named(contract, "share");
    const char *group = named(contract, "share-group");
    struct consumer_event event;
    step_topic(broker, name, 3);
    struct consumer *first = step_member(broker, group, "a", name);
    char *text = step_assigned(first, contract->patience_ms);
    cr_assert_str_eq(text, "0,1,2");
    free(text);
    step_assign(first, name, 0, 2);
    struct consumer *second = step_member(other, group, NULL, name);
    step_until(first, CONSUMER_REVOKED, contract->patience_ms, &event);
    must(consumer_unassign(first, &error));
    /* Both are polled in turn: each waits for the other. */
    bool first_assigned = false;
    bool second_assigned = false;
    size_t total = 0;
    for (int64_t left = contract->patience_ms; left > 0 && !(first_assigned && second_assigned);
         left -= 50) {
        step_event(first_assigned ? second : first, 25, &event);
        if (event.kind == CONSUMER_ASSIGNED) {
            total += event.partition_count;
            first_assigned ? (second_assigned = true) : (first_assigned = true);
            continue;
        }
        if (!first_assigned) {
            step_event(second, 25, &event);
            if (event.kind == CONSUMER_ASSIGNED) {
                total += event.partition_count;
                second_assigned = true;
                char *rest = step_assigned(first, contract->patience_ms);
                cr_assert(strcmp(rest, "0,1") == 0 || strcmp(rest, "2") == 0 ||
                          strcmp(rest, "0") == 0 || strcmp(rest, "1,2") == 0);
                total += strlen(rest) == 1 ? 1 : 2;
                free(rest);
                first_assigned = true;
            }
        }
    }
    cr_assert_eq(total, 3, "%zu partitions given", total);
    step_assign(first, name, 0, -1);
    step_assign(second, name, 0, -1);
    consumer_close(second); /* dynamic: leaves */
    text = reassigned(first, contract->patience_ms);
    cr_assert_str_eq(text, "0,1,2");
    free(text);
    consumer_close(first);
    broker_close(other);
    broker_close(broker);
}

void contract_offsets_of_a_past_generation_are_refused(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "stale");
    const char *group = named(contract, "stale-group");
    struct consumer_event event;
    step_topic(broker, name, 1);
    struct producer *producer =
        step_producer(broker, named(contract, "stale-id"), contract->patience_ms);
    struct consumer *first = step_member(broker, group, NULL, name);
    free(step_assigned(first, contract->patience_ms));
    step_assign(first, name, 0, 0);
    struct consumer *second = step_member(broker, group, NULL, name);
    step_until(first, CONSUMER_REVOKED, contract->patience_ms, &event);
    /* Revoked, not answered: the generation is still good. */
    struct broker_offset offset = offset_of(name, 0, 3, "m");
    must(producer_begin(producer, &error));
    step_send(producer, name, 0, NULL, "in time");
    step_flush(producer, contract->patience_ms);
    must(producer_send_offsets(producer, first, &offset, 1, &error));
    step_commit(producer, contract->patience_ms);
    must(consumer_unassign(first, &error));
    free(step_assigned(first, contract->patience_ms)); /* not answered: no new credential */
    offset.offset = 4;
    must(producer_begin(producer, &error));
    step_send(producer, name, 0, NULL, "too late");
    step_flush(producer, contract->patience_ms);
    enum status status = producer_send_offsets(producer, first, &offset, 1, &error);
    if (status == STATUS_OK) {
        do {
            status = producer_commit(producer, 1000, &error);
        } while (status == STATUS_RETRY);
    }
    must_be(STATUS_ABORT, status);
    cr_assert_eq(error.code, ERROR_NOT_OWNER, "%s", error.text);
    do {
        status = producer_abort(producer, 1000, &error);
    } while (status == STATUS_RETRY);
    must(status);
    cr_assert_eq(step_committed(first, name, 0, contract->patience_ms, NULL), 3);
    struct consumer *reader = step_reader(broker, name, 0, 0);
    must_read(reader, contract->patience_ms, "in time");
    consumer_close(reader);
    consumer_close(first);
    consumer_close(second);
    producer_close(producer);
    broker_close(broker);
}

void contract_a_static_restart_disturbs_nobody(struct broker_contract *contract)
{
    struct broker *broker = opened(contract);
    const char *name = named(contract, "static");
    const char *group = named(contract, "static-group");
    struct consumer_event event;
    step_topic(broker, name, 2);
    struct consumer *stays = step_member(broker, group, "a", name);
    free(step_assigned(stays, contract->patience_ms));
    step_assign(stays, name, 0, 1);
    struct consumer *restarts = step_member(broker, group, "b", name);
    char *text = reassigned(stays, contract->patience_ms);
    cr_assert_str_eq(text, "0");
    free(text);
    step_assign(stays, name, 0, 0);
    text = step_assigned(restarts, contract->patience_ms);
    cr_assert_str_eq(text, "1");
    free(text);
    step_assign(restarts, name, 1, 1);
    consumer_close(restarts);
    restarts = step_member(broker, group, "b", name);
    text = step_assigned(restarts, contract->patience_ms);
    cr_assert_str_eq(text, "1");
    free(text);
    step_until(stays, CONSUMER_END, contract->patience_ms, &event);
    step_event(stays, 300, &event);
    cr_assert_eq(event.kind, CONSUMER_NOTHING);
    cr_assert(consumer_owns(stays));
    consumer_close(restarts);
    consumer_close(stays);
    broker_close(broker);
}

void contract_a_static_member_can_leave(struct broker_contract *contract)
{
    struct broker *broker = opened(contract);
    const char *name = named(contract, "leaving");
    const char *group = named(contract, "leaving-group");
    step_topic(broker, name, 1);
    struct consumer *member = step_member(broker, group, "a", name);
    free(step_assigned(member, contract->patience_ms));
    step_assign(member, name, 0, 0);
    consumer_leave(member);
    struct arena arena;
    arena_init(&arena, 0);
    const struct broker_member *members = NULL;
    size_t count = 1;
    struct error error;
    must(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)));
    cr_assert_eq(count, 0);
    arena_finish(&arena);
    broker_close(broker);
}

void contract_the_same_instance_fences_the_older_member(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "instance");
    const char *group = named(contract, "instance-group");
    struct consumer_event event;
    step_topic(broker, name, 1);
    struct consumer *old = step_member(broker, group, "a", name);
    free(step_assigned(old, contract->patience_ms));
    step_assign(old, name, 0, 0);
    struct consumer *new = step_member(broker, group, "a", name);
    char *text = step_assigned(new, contract->patience_ms);
    cr_assert_str_eq(text, "0");
    free(text);
    enum status status = STATUS_OK;
    for (int64_t left = contract->patience_ms; left > 0 && status != STATUS_REOPEN; left -= 50) {
        status = consumer_poll(old, 50, &event, &error);
    }
    must_be(STATUS_REOPEN, status);
    cr_assert_eq(error.code, ERROR_FENCED_INSTANCE);
    cr_assert_not(consumer_owns(old));
    consumer_close(old);
    consumer_close(new);
    broker_close(broker);
}

void contract_a_group_is_seen_from_outside(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "seen");
    const char *group = named(contract, "seen-group");
    const struct broker_member *members = NULL;
    size_t count = 1;
    struct arena arena;
    arena_init(&arena, 0);
    step_topic(broker, name, 2);
    must(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)));
    cr_assert_eq(count, 0);
    struct consumer *member = step_member(broker, group, "a-0", name);
    free(step_assigned(member, contract->patience_ms));
    step_assign(member, name, 0, 1);
    must(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)));
    cr_assert_eq(count, 1);
    cr_assert_str_eq(members[0].instance, "a-0");
    cr_assert_eq(members[0].partition_count, 2);
    cr_assert_str_eq(members[0].partitions[0].topic, name);
    cr_assert_eq(members[0].partitions[0].partition + members[0].partitions[1].partition, 1);
    consumer_close(member);
    arena_finish(&arena);
    broker_close(broker);
}

/* A part of an assignment would look like a topic that has grown (former_members.c). */
void contract_no_part_of_an_assignment_is_seen(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "part");
    const char *group = named(contract, "part-group");
    const struct broker_member *members = NULL;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, 0);
    step_topic(broker, name, 2);
    struct consumer *stays = step_member(broker, group, "a", name);
    free(step_assigned(stays, contract->patience_ms));
    step_assign(stays, name, 0, 1);
    struct consumer *leaves = step_member(broker, group, "b", name);
    free(reassigned(stays, contract->patience_ms));
    step_assign(stays, name, 0, 0);
    free(step_assigned(leaves, contract->patience_ms));
    step_assign(leaves, name, 1, 1);
    consumer_leave(leaves);
    must(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)));
    cr_assert_not(broker_members_lack(members, count, name, 0));
    cr_assert_not(broker_members_lack(members, count, name, 1));
    consumer_close(stays);
    arena_finish(&arena);
    broker_close(broker);
}

/* Tries while the group still knows somebody, or its coordinator is not ready. */
static void set_offset(struct broker *broker, const char *group, const char *topic, int64_t offset)
{
    const struct broker_offset set = {topic, 0, offset, "=mark"};
    struct error error = {0};
    enum status status = STATUS_RETRY;
    while (status == STATUS_RETRY || (status == STATUS_ABORT && error.code == ERROR_NOT_OWNER)) {
        status = broker_set_offsets(broker, group, &set, 1, &error);
    }
    must(status);
}

/* A zombie commits after the reset: its outputs may come, but not its offsets. */
void contract_what_is_set_outlives_older_transactions(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "older");
    const char *group = named(contract, "older-group");
    char metadata[BROKER_METADATA_SIZE];
    const struct broker_offset sent = {name, 0, 1, "older"};
    step_topic(broker, name, 1);
    struct consumer *member = step_member(broker, group, NULL, name);
    free(step_assigned(member, contract->patience_ms));
    step_assign(member, name, 0, 0);
    struct producer *producer =
        step_producer(broker, named(contract, "older-id"), contract->patience_ms);
    must(producer_begin(producer, &error));
    step_send(producer, name, 0, NULL, "a");
    step_flush(producer, contract->patience_ms);
    must(producer_send_offsets(producer, member, &sent, 1, &error));
    consumer_close(member);
    set_offset(broker, group, name, 3);
    enum status status = EVENTUALLY(producer_commit(producer, 1000, &error));
    cr_expect(status == STATUS_OK || status == STATUS_ABORT, "%s", error.text);
    producer_close(producer);
    member = step_member(broker, group, NULL, name);
    cr_assert_eq(step_committed(member, name, 0, contract->patience_ms, metadata), 3);
    cr_assert_str_eq(metadata, "=mark");
    consumer_close(member);
    broker_close(broker);
}

void contract_offsets_are_set_while_nobody_is_there(struct broker_contract *contract)
{
    struct error error = {0};
    struct broker *broker = opened(contract);
    const char *name = named(contract, "set");
    const char *group = named(contract, "set-group");
    char metadata[BROKER_METADATA_SIZE];
    int64_t patience_ms = contract->patience_ms;
    step_topic(broker, name, 2);
    const struct broker_offset offsets[] = {{name, 0, 5, "=mark"}, {name, 1, 0, "=mark"}};
    struct consumer *member = step_member(broker, group, NULL, name);
    free(step_assigned(member, patience_ms));
    step_assign(member, name, 0, 1);
    enum status status = EVENTUALLY(broker_set_offsets(broker, group, offsets, 2, &error));
    cr_assert_neq(status, STATUS_OK);
    cr_assert_eq(error.code, ERROR_NOT_OWNER, "%s", error.text);
    cr_assert_eq(step_committed(member, name, 0, patience_ms, metadata), BROKER_NO_OFFSET);
    consumer_close(member); /* a dynamic one leaves at once */
    set_offset(broker, group, name, 7);
    member = step_member(broker, group, NULL, name);
    cr_assert_eq(step_committed(member, name, 0, patience_ms, metadata), 7);
    cr_assert_str_eq(metadata, "=mark");
    cr_assert_eq(step_committed(member, name, 1, patience_ms, metadata), BROKER_NO_OFFSET);
    consumer_close(member);
    broker_close(broker);
}
