/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watermark: how event time gets from task to task, and through a commit. What follows for each
 * node of a task is in task/time/node_times.h.
 *
 * A task that reads a source knows its time from the records. A task that reads a repartition must
 * know how far all tasks are that write to it. These *publish* their fired time in the metadata of
 * their offsets (offset_metadata.h), and the readers *fetch* it from the broker. The same answer
 * tells which inputs are idle, where a table ends that is read first, and when `--until-end` may
 * stop.
 *
 * Invariants
 *  T1. No committed record that a reader has still to read has a record time before the watermark
 *      that it has taken. So a fetch asks for the committed offsets first and for the ends of the
 *      logs after that, and the reader takes the watermark when it has read up to that end.
 *  T2. A published watermark is a promise: no record that the task writes to that repartition from
 *      now on is earlier. So it stays behind the timers that are due.
 *  T3. A partition is idle when the broker has said twice, 2 s apart, that it ends where it was
 *      committed or read. That no record came here proves nothing: the process may have slept.
 *      With holds (T12), a timed repartition needs one answer only.
 *  T4. An input stops being idle at once: when a fetch finds a busy writer, or when the task takes
 *      a record of a source upstream of it.
 *  T5. With `--close-windows` a writer is idle only when it has also marked itself closed.
 *  T6. Where a source ended that is read first is noted in the transaction that claims the new
 *      task, in the table of formats: "=first/TOPIC" -> 8 bytes. So a crash does not cut it short.
 *      The end of such a repartition is found again until the task has taken another record.
 *  T7. The watermark of an awaited table (merge.h) is replaced only while a record needs a newer
 *      one. Else the end that goes with it could run away from the reader.
 *  T8. While records wait in a sorter that idle inputs would release, neither its node nor a node
 *      downstream of it is idle. The offsets say so with an entry 'w'.
 *  T9. While a record before a task's offsets has more results to give, its inputs count as having
 *      a backlog, and not as idle. The offsets say so with an entry 'u'.
 * T10. The worker goes on while a fetch is under way. The answer counts only for tasks that have
 *      been running since it was asked for, and says nothing of records that came after that.
 * T11. A busy lookup table does not keep a writer from being idle, if it has reached the time of
 *      the writer's other inputs, and no node between those and the repartition holds a result. The
 *      offsets say the latter with an entry 'q'. A join with `wait` needs `idle_advance` for this.
 * T12. Time that does not come from records stops before the earliest hold upstream, in any task
 *      (task/time/holds.h). The offsets have a task's holds in entries 'd'. A reader takes them
 *      with the watermark (T1), and they count while the writers are idle.
 * T13. Deletions do not end the idleness of a partition (D3). It is idle once it has been read up
 *      to an end that the broker gave 2 s after its last row. The offsets have an entry 'i' for
 *      that.
 * T14. With --until-end, a source is read up to the end that was noted at the start. If it has more
 *      records, it is not idle, unless --close-windows says that the input is complete.
 * T15. Time from records stops before the holds upstream too, whether the writers are busy or idle.
 *      The offsets have each node's hold in an entry 'D', which a reader takes with the watermark
 *      (T1). Only with `idle_advance` does an idle partition give way (idle_holds.h).
 */
#ifndef LEAT_ENGINE_WATERMARK_H
#define LEAT_ENGINE_WATERMARK_H

#include "engine/inputs.h"

/* ---- Of a worker ---- */

struct watermarks;

struct watermarks *watermarks_create(struct environment *env, const struct assignment *assignment);
void watermarks_destroy(struct watermarks *all);
/** Takes the watermarks that the broker has answered with, or asks for them if it is time to.
 * `drained` says that the last poll has found nothing. */
void watermarks_fetch(struct watermarks *all, bool drained);
/** Returns how long a poll may wait before watermarks_fetch has urgent work, or INT64_MAX. */
int64_t watermarks_poll_limit_us(const struct watermarks *all);
struct fetch_history *watermarks_history(const struct watermarks *all);

/* ---- Of a task ---- */

struct watermark *watermark_create(const struct watermarks *all, struct task *task);
void watermark_destroy(struct watermark *watermark);

/** Takes the time of the record that runs next, and returns whether the record is a deletion. */
bool watermark_take_record(const struct input *input, leat_record *record);
/** Adds the headers (headers.h) that an output for a repartition needs. */
void watermark_add_header(const struct assigned_task *assigned, struct task_output *output);
/** Takes what was fetched, as far as the task has read, and `idle_advance`. True: others wait for
 * the result, so the task is to be committed even if it has no record. */
bool watermark_advance(struct assigned_task *assigned);
/** Whether the task is so far ahead of the others that a sorter would grow (sort_limits.h). */
bool watermark_is_ahead(const struct assigned_task *assigned);
/** Shows the watermarks in the task's metrics. */
void watermark_report(const struct assigned_task *assigned);
/** The time of the last record taken from an input, or NO_TIME. */
int64_t watermark_record_time(const struct input *input);

/** Before the commit marker and the metadata of a commit are made. */
void watermark_prepare_commit(struct assigned_task *assigned);
/** The metadata of an input's offset. STATUS_BAD_CONFIG: its groupings do not fit. */
enum status watermark_publish(const struct input *input, int64_t sequence,
                              char metadata[BROKER_METADATA_SIZE], struct error *error);
/** Goes back to the times of the committed offsets, one for each input (R4). */
void watermark_restore(struct assigned_task *assigned, const struct broker_offset *offsets);

/** With the claim of a task: notes where the inputs end that are read first, or finds that. */
enum status watermark_claim_first(struct assigned_task *assigned, struct error *error);

#endif
