/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merge: buffers the records of a task's inputs, and chooses the next one. That is the earliest of
 * the first records. The task waits for an empty input until that is known to be at its end (as in
 * KIP-353 and KIP-695). A partition is never reordered.
 *
 *   deletion    a tombstone of a source with `timestamp`, or its result in a repartition. Its time
 *               comes from another clock than that of the rows (topology/source_time.h).
 *   row         any other record with a valid time
 *   due time    the time by which a record is merged. A deletion is due no later than the next row
 *               of its input (D2). Until that row comes, earlier records of other inputs treat the
 *               input as empty (D3).
 *   place       the time at which a sorter behind a repartition releases a deletion. That sorter
 *               sees only some rows of the partition, so the task that reads the source finds the
 *               place. For that, it waits for the next row until the partition is idle (D5).
 *   read first  an input, usually a lookup table, that a new task reads up to `first_end` before it
 *               takes a record of another input
 *   awaited     a table that `by` regroups. Its rows take a detour through other tasks, so its end
 *               says nothing about the rows to come. A record of another input waits for a fetch of
 *               the table's watermark that began after the record had arrived, until that watermark
 *               is past the record's time and the table is buffered up to the fetched end.
 *
 * D1 to D5 name rows of docs/internals/protocol.md.
 */
#ifndef LEAT_ENGINE_MERGE_H
#define LEAT_ENGINE_MERGE_H

#include "engine/input.h"

enum { BUFFER_RECORDS = 10000, BUFFER_SIZE = 1 << 20 };

/** A record in the buffer of an input, with what was found when it was decoded. */
struct buffered_record {
    struct broker_record record;
    int64_t time_ms; /* or NOT_EXTRACTED */
    struct writer_schemas schemas;
    uint32_t number; /* inputs_push counts the records of all inputs. It may wrap around. */
    bool is_deletion;
    int64_t hurry_ms; /* A deletion is due so long before its time, for one that follows it. */
};

/* ---- The buffer of an input ---- */

void merge_open(struct input *input);
/** The buffer must be empty. */
void merge_close(struct input *input);
/** Forgets all records, which the caller has released, and what is known about later ones. */
void merge_clear(const struct input *input);

/** Appends a copy of the record, and gives it this number. */
void merge_push(const struct input *input, const struct buffered_record *record, uint32_t number);
/** Takes a record that a scan has read behind the buffer, and returns whether it is a row. */
bool merge_look_ahead(const struct input *input, const struct buffered_record *record);
const struct buffered_record *merge_peek(const struct input *input, size_t index);
/** Takes the first record from the buffer. */
struct buffered_record merge_pop(const struct input *input);
/** Keeps a record that has just been popped, or has passed an empty buffer. The task's `put_back`
 * names the input until the record is popped again or dropped. */
void merge_put_back(const struct input *input, const struct buffered_record *record);
bool merge_is_full(const struct input *input);
/** Whether the buffer is at most half full. */
bool merge_has_room(const struct input *input);

/** The time of the input's next row, or NO_TIME if none is known. */
int64_t merge_next_row_time(const struct input *input);
/** Whether the buffer begins with a deletion, and no row is known to follow. */
bool merge_has_only_deletions(const struct input *input);

/** Whether the input's next deletion must wait for the row that gives it its place. */
bool merge_awaits_place(const struct input *input, int64_t now_us);
/** Returns the place of a deletion with this time that is processed next, or NO_PLACE. The caller
 *  raises it to the partition's time. */
int64_t merge_place_deletion(const struct input *input, int64_t time_ms);

/* ---- The next record ---- */

/** Whether some input is still below its `first_end`. */
bool merge_reads_first(const struct assigned_task *assigned);
/** The input whose first buffered record is the task's next. NULL while an earlier one may come. */
const struct input *merge_next(const struct assigned_task *assigned, int64_t now_us);
/** The input that merge_next waits for because it has only deletions, or NULL. */
const struct input *merge_awaits_row(const struct assigned_task *assigned, int64_t now_us);

/** A fetched watermark of an awaited table. */
struct table_time {
    int64_t time_ms;   /* INT64_MAX if the writers are idle */
    int64_t end;       /* It holds for the rows from this offset on. */
    int64_t asked_us;  /* when the fetch began */
    int64_t proven_us; /* It counts for the records that existed by then. */
};
void merge_set_table_time(const struct input *table, struct table_time time);
/** Notes that the log of an input reaches at least to `end`. Later fetches count for the records
 * below that, so a backlog needs no new fetch for each buffer. */
void merge_set_log_end(const struct input *input, int64_t end);
/** Whether the input's next record is left for a later run (T14). */
bool merge_is_stopped(const struct input *input);
/** The time of the task's next record if it waits for a busy table to pass that time, or
 *  NO_TIME. */
int64_t merge_awaited_time(const struct assigned_task *assigned);

#endif
