/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/audit.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool audit_note(char *why, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, size, format, arguments);
    va_end(arguments);
    return true;
}

/* ---- A changelog ---- */

void audit_init(struct audit *audit, const char *changelog, int32_t partition)
{
    *audit = (struct audit){.changelog = changelog, .partition = partition, .last_offset = -1};
}

enum status audit_change(struct audit *audit, const struct broker_record *record,
                         const char **table, struct bytes *key, struct error *error)
{
    if (!changelog_split(record->key, table, key)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "changelog %s partition %" PRId32 " offset %" PRId64
                         " is not a changelog record: does something else write to this topic?",
                         audit->changelog, audit->partition, record->offset);
    }
    if (record->offset != audit->last_offset + 1) {
        audit->count = 0;
        audit->checksum = 0;
    }
    audit->last_offset = record->offset;
    audit->count += 1;
    audit->checksum = changelog_checksum(audit->checksum, record->key, record->value);
    return STATUS_OK;
}

/* Compares the records right before a marker with what the marker says. If their offsets have no
   gap, they are all of its transaction, unless compaction took some. A marker that was compacted
   away leaves a gap, so records of two transactions are never counted as one. */
static bool records_differ(const struct audit *audit, int64_t offset,
                           const struct commit_marker *marker)
{
    if (audit->count == 0 || offset != audit->last_offset + 1) {
        return false;
    }
    bool whole = audit->count == marker->record_count;
    return (whole && audit->checksum != marker->checksum) || audit->count > marker->record_count;
}

void audit_marker(struct audit *audit, int64_t offset, const struct commit_marker *marker)
{
    if (!audit->torn && audit->sequence != 0 && marker->sequence <= audit->sequence) {
        audit->torn = audit_note(audit->why, sizeof audit->why,
                                 "changelog %s partition %" PRId32 ": commit marker %" PRIu64
                                 " at offset %" PRId64 " follows commit marker %" PRIu64,
                                 audit->changelog, audit->partition, marker->sequence, offset,
                                 audit->sequence);
    }
    if (!audit->torn && records_differ(audit, offset, marker)) {
        audit->torn =
            audit_note(audit->why, sizeof audit->why,
                       "changelog %s partition %" PRId32 ": the records before offset %" PRId64
                       " are not those its commit marker names",
                       audit->changelog, audit->partition, offset);
    }
    audit->run = audit->sequence + 1 == marker->sequence ? audit->run + 1 : 1;
    audit->sequence = marker->sequence;
    audit->markers += 1;
    audit->count = 0;
    audit->checksum = 0;
}

void audit_unreadable(struct audit *audit, int64_t offset, const char *why)
{
    audit->torn = audit_note(audit->why, sizeof audit->why,
                             "changelog %s partition %" PRId32 " offset %" PRId64 ": %s",
                             audit->changelog, audit->partition, offset, why);
}

void audit_end(struct audit *audit)
{
    if (!audit->torn && audit->run < CHANGELOG_MARKERS && audit->run < audit->markers) {
        audit->torn =
            audit_note(audit->why, sizeof audit->why,
                       "the newest commit markers of changelog %s partition %" PRId32
                       " are not dense: a transaction is missing before commit marker %" PRIu64,
                       audit->changelog, audit->partition, audit->sequence - audit->run + 1);
    }
}

/* ---- A state and the committed offsets ---- */

static const struct input *find_input(const struct audit_state *state,
                                      const struct marker_offset *at)
{
    for (size_t i = 0; i < state->input_count; i++) {
        if (state->inputs[i].partition == at->partition &&
            strcmp(state->inputs[i].topic, at->topic) == 0) {
            return &state->inputs[i];
        }
    }
    return NULL;
}

/* What an input's committed offset says against a state; the marker is NULL if there is no
   state. */
static bool input_differs(const struct audit_state *state, const struct input *input, char *why,
                          size_t size)
{
    const struct commit_marker *marker = state->marker;
    if (input->committed == BROKER_NO_OFFSET) {
        return false;
    }
    if (!input->metadata.known && (marker != NULL || state->begun)) {
        return audit_note(why, size,
                          "offset %" PRId64 " of topic %s partition %" PRId32
                          " was not committed by Leat (by a tool?)",
                          input->committed, input->topic, input->partition);
    }
    if (input->metadata.known &&
        (marker == NULL || marker_find(marker, input->topic, input->partition) == NULL)) {
        return audit_note(why, size,
                          "the group has committed offset %" PRId64
                          " of topic %s partition %" PRId32
                          ", but the changelog %s holds no state for it",
                          input->committed, input->topic, input->partition, state->changelog);
    }
    if (marker != NULL && input->metadata.sequence != METADATA_NO_SEQUENCE &&
        (uint64_t)input->metadata.sequence != marker->sequence) {
        return audit_note(why, size,
                          "the group's committed offsets belong to transaction %" PRId64
                          " of the state, which is at %" PRIu64,
                          input->metadata.sequence, marker->sequence);
    }
    return false;
}

bool audit_differs(const struct audit_state *state, char *why, size_t size)
{
    ensure(state->input_count > 0);
    const struct commit_marker *marker = state->marker;
    if (marker != NULL && strcmp(marker->application, state->application) != 0) {
        return audit_note(why, size, "the changelog belongs to application \"%s\"",
                          marker->application);
    }
    if (marker_is_partial(marker)) {
        return audit_note(why, size,
                          "the changelog %s holds no whole state: a run that replaced the "
                          "state was ended before it was done",
                          state->changelog);
    }
    for (uint32_t i = 0; marker != NULL && i < marker->offset_count; i++) {
        const struct marker_offset *at = &marker->offsets[i];
        const struct input *input = find_input(state, at);
        if (input != NULL && input->committed != BROKER_NO_OFFSET &&
            input->committed == at->offset) {
            if (input->metadata.done == at->done) {
                continue;
            }
            return audit_note(why, size,
                              "the state holds %" PRIu32
                              " records of the pack at topic %s partition %" PRId32
                              " offset %" PRId64 ", but the group has committed %" PRIu32,
                              at->done, at->topic, at->partition, at->offset, input->metadata.done);
        }
        AUTO_FREE char *held =
            memory_format("the state holds topic %s partition %" PRId32 " up to offset %" PRId64,
                          at->topic, at->partition, at->offset);
        if (input == NULL) {
            return audit_note(why, size, "%s, which this topology does not read", held);
        }
        return input->committed == BROKER_NO_OFFSET
                   ? audit_note(
                         why, size,
                         "%s, but the group has committed nothing there (expired or deleted?)",
                         held)
                   : audit_note(why, size, "%s, but the group's committed offset is %" PRId64, held,
                                input->committed);
    }
    for (size_t i = 0; i < state->input_count; i++) {
        if (input_differs(state, &state->inputs[i], why, size)) {
            return true;
        }
    }
    return false;
}
