/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/errors.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/wording.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PREFIX "leat.error."
enum { ERROR_HEADERS = 12 };

struct error_policy {
    const char *component;
    struct recorder *recorder;
    int64_t logged_us; /* when a dead letter was last logged; 0: never */
    int suppressed;    /* dead letters since then */
};

struct error_policy *error_policy_create(const char *component, struct recorder *recorder)
{
    return memory_copy(&(struct error_policy){component, recorder, 0, 0},
                       sizeof(struct error_policy));
}

/* The log is the only trace of a skipped record, so each gets a line. A dead letter carries its own
   reason, so one line per second is enough. */
void error_policy_report(struct error_policy *policy, enum config_on_error on_error, uint32_t node,
                         const char *place, bool place_has_data, const char *why, int64_t now_us,
                         int64_t wall_ms)
{
    ensure(on_error != CONFIG_ON_ERROR_FAIL);
    bool skip = on_error == CONFIG_ON_ERROR_SKIP;
    char text[1024];
    (void)snprintf(text, sizeof text, "%s: %s", place, why);
    recorder_count(policy->recorder, node, skip ? METER_SKIPPED : METER_LETTERS, 1);
    recorder_failed_record(policy->recorder, skip ? RECENT_SKIPPED : RECENT_DEAD_LETTER, node,
                           wall_ms, text, place_has_data ? "" : place);
    if (skip) {
        log_warn(policy->component, "skipped %s", text);
        return;
    }
    if (policy->logged_us != 0 && now_us - policy->logged_us < 1000000) {
        policy->suppressed += 1;
        return;
    }
    char more[64] = "";
    if (policy->suppressed > 0) {
        (void)snprintf(more, sizeof more, " (and %d more since the last line)", policy->suppressed);
    }
    log_warn(policy->component, "dead letter for %s%s", text, more);
    policy->logged_us = now_us;
    policy->suppressed = 0;
}

/* The node has a header of its own, so the reason need not begin with its name. */
static const char *without_node(const char *why, const char *node)
{
    const struct leat_words prefix = wording_format("%s: ", wording_node(node).text);
    size_t size = strlen(prefix.text);
    return strncmp(why, prefix.text, size) == 0 ? why + size : why;
}

bool dead_letter_owns_header(const char *name)
{
    return strncmp(name, PREFIX, strlen(PREFIX)) == 0;
}

struct bytes dead_letter_header(const leat_record *letter, const char *name)
{
    for (uint32_t i = letter->header_count; i-- > 0;) {
        const leat_header *header = &letter->headers[i];
        if (dead_letter_owns_header(header->name) &&
            strcmp(header->name + strlen(PREFIX), name) == 0) {
            return (struct bytes){header->value.data, header->value.size};
        }
    }
    return (struct bytes){0};
}

leat_record dead_letter_build(const struct dead_letter *letter, struct arena *arena)
{
    leat_record record = *letter->record;
    char partition[24];
    char offset[24];
    char number[24];
    char attempts[24];
    (void)snprintf(partition, sizeof partition, "%" PRId32, record.partition);
    (void)snprintf(offset, sizeof offset, "%" PRId64, record.offset);
    (void)snprintf(number, sizeof number, "%" PRIu32, letter->pack_number);
    (void)snprintf(attempts, sizeof attempts, "%d", letter->attempts);
    const char *const added[ERROR_HEADERS][2] = {
        {PREFIX "text", letter->node ? without_node(letter->why, letter->node) : letter->why},
        {PREFIX "node", letter->node},
        {PREFIX "operator", letter->plugin},
        {PREFIX "application", letter->application},
        {PREFIX "topic", letter->from_topic ? record.topic : NULL},
        {PREFIX "partition", letter->from_topic ? partition : NULL},
        {PREFIX "offset", letter->from_topic && record.offset >= 0 ? offset : NULL},
        {PREFIX "bypass", letter->from_topic && record.offset < 0 ? "handed over in memory" : NULL},
        {PREFIX "record", letter->pack_number > 0 ? number : NULL},
        {PREFIX "attempts", attempts},
        {PREFIX "partial", letter->partial ? "true" : NULL},
        {PREFIX "shortened", letter->omit != 0 || letter->decoded ? "true" : NULL},
    };
    leat_header *headers =
        arena_take(arena, (record.header_count + ERROR_HEADERS) * sizeof *headers);
    uint32_t count = 0;
    for (uint32_t i = 0; i < record.header_count; i++) {
        /* A dead letter that fails again keeps only the new reason. */
        if (!dead_letter_owns_header(record.headers[i].name)) {
            headers[count++] = record.headers[i];
        }
    }
    for (size_t i = 0; i < ERROR_HEADERS; i++) {
        if (added[i][1] != NULL) {
            size_t size = strlen(added[i][1]);
            headers[count++] =
                (leat_header){added[i][0], {arena_copy(arena, added[i][1], size), size}};
        }
    }
    record.headers = headers;
    record.header_count = count;
    record.value = letter->omit & OMIT_VALUE ? (leat_bytes){0} : record.value;
    record.timestamp_ms = letter->omit & OMIT_TIMESTAMP ? -1 : record.timestamp_ms;
    return record;
}

/* These are Kafka's MESSAGE_TOO_LARGE and INVALID_TIMESTAMP. */
bool dead_letter_shrink(unsigned *omit, enum error_code code)
{
    unsigned before = *omit;
    *omit |= code == ERROR_TOO_LARGE       ? OMIT_VALUE
             : code == ERROR_BAD_TIMESTAMP ? OMIT_TIMESTAMP
                                           : 0;
    return *omit != before;
}
