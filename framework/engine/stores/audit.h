/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Audit: whether a changelog agrees with itself, and a state with the committed offsets. Recovery
 * and `topology verify` both ask here. The caller reads the records.
 */
#ifndef LEAT_ENGINE_AUDIT_H
#define LEAT_ENGINE_AUDIT_H

#include "engine/inputs.h"
#include "engine/stores/changelog.h"

/** Writes the text of a contradiction to `why`. It always returns true. */
bool audit_note(char *why, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- A changelog, record by record in its order ---- */

struct audit {
    const char *changelog;
    int32_t partition;
    uint64_t markers;         /* that were read */
    uint64_t run;             /* how many of the last markers have consecutive sequences */
    uint64_t sequence;        /* of the last one; 0 = none was read */
    int64_t last_offset;      /* of the last record that was no marker; -1 none */
    uint32_t count, checksum; /* of the records right before the next marker, without a gap */
    bool torn;                /* it contradicts itself */
    char why[256];            /* the first contradiction */
};

void audit_init(struct audit *audit, const char *changelog, int32_t partition);
/** A record that is no marker. Splits its key as changelog_split does; STATUS_FATAL/ERROR_MISMATCH
 * if it is none of a changelog. */
enum status audit_change(struct audit *audit, const struct broker_record *record,
                         const char **table, struct bytes *key, struct error *error);
void audit_marker(struct audit *audit, int64_t offset, const struct commit_marker *marker);
/** A marker that cannot be decoded. */
void audit_unreadable(struct audit *audit, int64_t offset, const char *why);
/** At the end of the log: checks that the newest markers have no gap. */
void audit_end(struct audit *audit);

/* ---- A state and the offsets that the group has committed for its task ---- */

struct audit_state {
    const char *application, *changelog;
    const struct commit_marker *marker; /* the last one of the state; NULL: there is none */
    const struct input *inputs;         /* with what is committed */
    size_t input_count;
    bool begun; /* the application has run before, so foreign offsets are a mismatch */
};

/** Whether they contradict each other, and how. */
bool audit_differs(const struct audit_state *state, char *why, size_t size);

#endif
