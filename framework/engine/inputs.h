/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inputs: where each task stands in its partitions, and what the consumer reads for it. This is
 * the only module that changes an offset. Others get `const` pointers. merge.h has the buffers.
 *
 *   input       one partition that a task reads. It has three offsets:
 *               committed <= next <= fetched. The open transaction holds the records from
 *               `committed` to `next`, and those from `next` to `fetched` are buffered.
 *   done        how many records of the pack (broker/pack.h) at `next` are processed. A pack is
 *               buffered as a whole, and `next` passes it with its last record.
 *   held        a record whose schema the registry has not delivered yet. Its partition is paused,
 *               so it is the last one fetched, and the input is neither at its end nor idle.
 *   slot        the small number by which the consumer names a partition in its events
 *   scan        the search for the next row behind a buffer that is full of deletions (merge.h).
 *               It drops what it reads and leaves `fetched` as it is, so the buffer gets those
 *               records later.
 *
 * Records of a task that does not run are dropped; its next assignment fetches them again.
 */
#ifndef LEAT_ENGINE_INPUTS_H
#define LEAT_ENGINE_INPUTS_H

#include "broker/pack.h"
#include "engine/merge.h"

/** The logs whose comparison is waited for. The others stay in doubt unless they answer soon. */
struct awaited_logs {
    const struct input *input; /* may be NULL */
    bool all;
};

struct changelog_reader {
    uint32_t slot; /* NO_SLOT while other restores go first */
    int64_t next, target;
    int64_t active_us; /* when it got its slot or its last record */
    bool is_short;     /* so short that it never waits for other restores */
    bool suspended;    /* It gets no slot before it has a new target. */
};

struct inputs;

struct inputs *inputs_create(struct environment *env, struct assignment *assignment);
void inputs_destroy(struct inputs *inputs);

/* ---- The inputs of a task ---- */

void inputs_add(struct inputs *inputs, struct assigned_task *assigned, uint32_t topic);
/** Stops reading: drops the buffered records, and goes back to the committed offsets. */
void inputs_release(struct inputs *inputs, struct assigned_task *assigned);
/** Frees the inputs, after inputs_release. */
void inputs_remove(struct assigned_task *assigned);
/** Appends the task's partitions to a list for an offset request. The caller frees the list. */
struct broker_offset *inputs_list(const struct assigned_task *assigned,
                                  struct broker_offset *offsets, size_t *count);

/** Takes the answer to OffsetFetch, one offset per input, and goes back there (R4). */
void inputs_rewind(struct inputs *inputs, struct assigned_task *assigned,
                   const struct broker_offset *offsets);
/** Sets `next` and `done` of a task that does not run yet. */
void inputs_seek(const struct input *input, int64_t offset, uint32_t done);
/** Decides where each ready task begins to read (R9). `started` is as in recovery/reconcile.h. */
enum status inputs_begin(struct inputs *inputs, bool started, struct error *error);
void inputs_set_first_end(const struct input *input, int64_t end);
void inputs_set_load_end(const struct input *input, int64_t end);
/** Gives the consumer the partitions of all tasks that are ready, and some changelogs. */
enum status inputs_assign(struct inputs *inputs, struct error *error);

/** Whether a task of the same sub-topology has committed the input's offset with its state. */
bool input_names_task(const struct input *input);
/** Whether `topology reset` has set an offset, and the task has not been claimed since. */
bool inputs_were_reset(const struct assigned_task *assigned);
/** Whether the task has processed all of its lookup tables, or without any, all of its inputs. */
bool inputs_caught_up(const struct assigned_task *assigned);
/** Whether the broker has many more records for a running task, even if none is fetched yet. */
bool inputs_have_backlog(const struct inputs *inputs);

/* ---- Records ---- */

/** The input in a slot, or NULL unless its task runs. */
const struct input *inputs_of_slot(const struct inputs *inputs, uint32_t slot);
/** Takes a record from the consumer. NULL: the record is to be dropped. */
const struct input *inputs_receive(struct inputs *inputs, const struct broker_record *record);
/** Notes that the record which inputs_receive has just taken is a deletion, and sets its time if it
 * is Debezium's tombstone for the previous one (D1). The record must be decoded. */
void inputs_receive_deletion(const struct input *input, leat_record *record);
/** Takes CONSUMER_END. */
void inputs_reach_end(struct inputs *inputs, const struct input *input, int64_t offset);
/** Applies `on_offset_lost` after CONSUMER_OFFSET_LOST, or to a log that has changed. `proof` says
 * how, or is NULL. If `next` has moved, `moved` is set, and all that was fetched is dropped. */
enum status inputs_handle_lost_offset(struct inputs *inputs, const struct input *input,
                                      const char *proof, bool *moved, struct error *error);
/** Compares the logs that are in doubt since an interruption of the consumer (L3), unless an input
 * is awaited whose log is not. It only notes proofs, and returns whether no doubt is left. */
bool inputs_compare_logs(struct inputs *inputs, struct awaited_logs awaited);
/** Puts the logs in doubt that were read since their last comparison, and returns whether there is
 * one. It is for the end of a run, so the next comparison waits only briefly. */
bool inputs_doubt_read_logs(struct inputs *inputs);

/** Keeps the record that inputs_receive has just taken, and pauses its partition. */
enum status inputs_hold(struct inputs *inputs, const struct input *input,
                        const struct broker_record *record, struct error *error);
/** Shows in the metrics what the held record waits for. */
void inputs_show_wait(const struct input *input, const char *awaited);
/** Resumes the partition, and gives the held record back to the caller. */
enum status inputs_unhold(struct inputs *inputs, const struct input *input,
                          struct broker_record *record, struct error *error);

/** Whether the task buffers its records: to merge its inputs, to look ahead (batches.h), or to take
 * only those of the initial load. */
static inline bool inputs_buffer(const struct assigned_task *assigned)
{
    return assigned->input_count > 1 || assigned->task->prepares || assigned->task->loading;
}
/** Buffers a record of such a task. A full buffer pauses the partition. */
enum status inputs_push(struct inputs *inputs, const struct input *input,
                        const struct buffered_record *record, struct error *error);
/** Whether the record that inputs_receive has just taken must go through inputs_push_pack. */
static inline bool inputs_expect_pack(const struct input *input, const struct broker_record *record)
{
    return input->source == NULL &&
           (pack_is_one(record) || (input->done > 0 && input->buffered == 0));
}
/** Buffers the records of a pack that are not done, in any task. It takes the pack in any case. */
enum status inputs_push_pack(struct inputs *inputs, const struct input *input,
                             struct broker_record *record, struct error *error);
/** Begins a scan if merge_next gives NULL for lack of the next row of a paused input. */
enum status inputs_scan(struct inputs *inputs, const struct assigned_task *assigned,
                        struct error *error);
/** Releases a record from merge_pop, and a pack with its last one. */
void inputs_release_record(struct inputs *inputs, struct broker_record *record);
/** Whether the buffer is half full, or a full one of other records has come since its first. */
bool inputs_are_pressing(const struct inputs *inputs, const struct input *input);
/** After a record from merge_pop was processed: resumes the partition if there is room. */
enum status inputs_refill(struct inputs *inputs, const struct input *input, struct error *error);

/** Pauses the only input of a task, or resumes it unless it has a held record or no room. */
enum status inputs_throttle(struct inputs *inputs, const struct input *input, bool paused,
                            struct error *error);

/** Moves `next` past a record whose results are in the open transaction. `deletion` is the decoded
 * record if it is one, and else NULL. */
void inputs_advance(const struct input *input, const struct broker_record *record,
                    const leat_record *deletion, bool failed);
/** Counts a record of the hand-over, which moves no offset. */
void inputs_count_handed(const struct input *input);
/** Adds the entry METADATA_HANDED, for the transaction with this sequence. */
void inputs_publish_handed(const struct input *input, int64_t sequence,
                           char metadata[BROKER_METADATA_SIZE]);
struct commit_marker;
/** Whether a state may lack records that the hand-over has given to this input. NULL is the empty
 *  state. */
bool inputs_lacks_handed(const struct input *input, const struct commit_marker *state);
/** Adds the entries on the deletions before `next` to the metadata of that offset, if they fit. */
void inputs_publish_deletions(const struct input *input, char metadata[BROKER_METADATA_SIZE]);
/** The broker has committed `next` of each input. */
void inputs_commit(struct assigned_task *assigned);
/** Deletes the repartition records that are committed. Nobody reads those again. It takes a few
 * partitions from the number `first` on, and returns the next number, or 0 at the end. */
size_t inputs_purge(struct inputs *inputs, size_t first);

/* ---- Changelogs ---- */

void inputs_open_changelog(struct assigned_task *assigned, int64_t from, int64_t target);
/** The reader keeps its position, and goes on from there with the next inputs_assign after it
 * was resumed. */
void inputs_suspend_changelog(struct inputs *inputs, struct assigned_task *assigned);
void inputs_resume_changelog(struct assigned_task *assigned, int64_t target);
/** For a follower that has caught up: its changelog no longer waits for other restores. */
void inputs_mark_changelog_short(struct assigned_task *assigned);
/** Does nothing if none is open. */
void inputs_close_changelog(struct inputs *inputs, struct assigned_task *assigned);
/** Moves the reader past a CONSUMER_RECORD or CONSUMER_END. False: it had that record before. */
bool inputs_advance_changelog(struct inputs *inputs, struct assigned_task *assigned,
                              const struct consumer_event *event);
/** Lets a run with --until-end read the input up to a later end. */
void inputs_raise_read_end(const struct input *input, int64_t end);

#endif
