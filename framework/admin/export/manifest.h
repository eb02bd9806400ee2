/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The *manifest* of an export is the file manifest.json. It has all of the export but the entries
 * of the stores, and is written last. docs/internals/stored-formats.md describes it.
 */
#ifndef LEAT_ADMIN_EXPORT_MANIFEST_H
#define LEAT_ADMIN_EXPORT_MANIFEST_H

#include "admin/export/entry_file.h"
#include "broker/log_note.h"
#include "engine/stores/changelog.h"

#define MANIFEST_NAME "manifest.json"

struct exported_offset {
    int64_t offset; /* It is BROKER_NO_OFFSET if the partition was never read. */
    const char *metadata;
    struct log_note note; /* It says nothing for an internal topic. */
    int64_t record_hash;  /* This is position_hash of the record of `note.last`, or 0. */
};

/** A topic that the job's tasks read, or one of its database sinks. */
struct exported_input {
    const char *topic;
    const char *node; /* This is the source, the repartition, or the sink whose topic it is. */
    const char *sink; /* It is NULL if tasks read the topic. */
    bool is_internal;
    int32_t partition_count;
    struct exported_offset *offsets; /* by partition */
    struct entry_file unread;        /* See unread_records.h. Its name is NULL if there are none. */
    int64_t backlog;                 /* See resume_positions.h. */
};

struct exported_task {
    struct entry_file file; /* Its keys are those of the changelog. */
    int64_t watermark;      /* This and the next two are as in the last commit marker. */
    struct marker_watermark *watermarks;
    uint32_t watermark_count;
};

/** A stateful sub-topology. */
struct exported_state {
    const char *name;
    const char **nodes; /* These nodes have entries in their stores. */
    size_t node_count;
    int32_t task_count;
    struct exported_task *tasks;
};

/** A topic or a database that the job writes. */
struct exported_output {
    const char *sink;     /* It is NULL for a topic that no database sink reads. */
    const char *topic;    /* It is NULL for a database sink that reads a source. */
    int64_t end_sum;      /* This is the sum of the topic's end offsets. */
    uint32_t destination; /* For a database sink, see export_hash_destination. */
};

/** The positions of `produce --resume NAME`. */
struct exported_positions {
    const char *name;
    struct entry_file file;
};

/** Its texts and arrays are in its arena, or outlive it. */
struct manifest {
    struct arena arena;
    const char *application;
    uint32_t broker;   /* See admin_identify_broker. */
    uint32_t checksum; /* manifest_read sets it. */
    int64_t time_ms;
    struct exported_input *inputs;
    struct exported_state *states;
    struct exported_output *outputs;
    struct exported_positions *positions;
    size_t input_count, state_count, output_count, positions_count;
};

void manifest_init(struct manifest *manifest);
void manifest_finish(struct manifest *manifest);
/** These return zeroed memory and a copy, which live as long as the manifest. NULL stays NULL. */
void *manifest_allocate(struct manifest *manifest, size_t count, size_t size);
const char *manifest_keep(struct manifest *manifest, const char *text);

/** Writes and syncs the manifest, which makes the directory an export. */
enum status manifest_write(const struct manifest *manifest, const char *directory,
                           struct error *error);
/** Fills an initialised manifest. STATUS_BAD_CONFIG: it is missing, damaged, or of a later
 *  format. */
enum status manifest_read(struct manifest *manifest, const char *directory, struct error *error);

int64_t exported_state_count_entries(const struct exported_state *state);
/** Returns the exported topic of this name that tasks read, or NULL. */
const struct exported_input *manifest_find_input(const struct manifest *manifest,
                                                 const char *topic);
/** Returns the exported state of the sub-topology with this name, or NULL. */
const struct exported_state *manifest_find_state(const struct manifest *manifest, const char *name);

#endif
