/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts: what the units of a writer share. Private to the room.
 *
 *   writer.c     the loop: the group, when to write, troubles, the end
 *   batch.c      the records of a partition that are held, and a batch of them; bad records
 *   positions.c  where a partition goes on, and how its position moves
 *   letter.c     a bad record on its way to the topic of dead letters
 */
#ifndef LEAT_OUTLET_PARTS_H
#define LEAT_OUTLET_PARTS_H

#include "outlet/outlet.h"
#include "outlet/writer.h"

/** A record that is read and not written yet. */
struct held {
    struct broker_record record;
    bool left_out; /* bad: the position passes it */
};

/** One partition. */
struct input {
    const char *topic; /* of the graph */
    int32_t partition;
    struct partition_metrics *place; /* where others see how far it is */
    leat_position position;          /* as the database last told */
    bool unproved;                   /* the record before it was not compared yet */
    bool has_time;                   /* see struct source_reading */
    int64_t claimed;   /* at_most_once: up to here the group has committed it already */
    struct held *held; /* in order, from `first` on */
    size_t first, count, capacity;
    size_t size;      /* bytes of them */
    int64_t since_us; /* when the oldest came */
    int64_t ended;    /* the log is read to its end, here; -1: it is not */
    size_t limit;     /* records of the next batch, while a bad one is sought or time ran out */
    size_t before;    /* so many held ones before a bad one; SIZE_MAX: none is known */
    struct error bad; /* what is wrong with that */
    /* While the position is `from`, the error policy has dealt with the records below `to`. They
       are not skipped or dead-lettered again when a retry reads them again. */
    struct {
        int64_t from, to;
    } handled;
    /* The last batch, if it got no answer. The next position tells how much of it was written. */
    struct {
        int64_t first, to, count;
    } unanswered;
    int64_t asked_us; /* when the position was last known */
    int64_t mark;     /* of the sink's own topic: below it all was written at mark_ms; -1: none */
    int64_t mark_ms;  /* wall clock: who has the partition next goes on with it */
};

struct writer {
    struct writer_options options;
    const struct config *config;
    const struct config_sink *sink;
    const struct config_source *source; /* whose topics it reads; NULL: the sink's own */
    struct consumer *consumer;
    struct outlet *outlet;
    struct producer *letters; /* NULL: there was none yet */
    struct input *inputs;
    size_t input_count;
    size_t held_size;   /* bytes, of all inputs */
    bool owned;         /* the group has given `inputs` */
    bool reading;       /* their positions are known, and they are assigned */
    bool leaves;        /* the group, to join it anew */
    bool *settled;      /* by topic of the outlet: --continue-from has been answered */
    int64_t now_us;     /* monotonic; of this turn */
    int64_t retry_us;   /* not before */
    int64_t paused_us;  /* the destination has asked not to be called before this time */
    int64_t backoff_ms; /* 0: the last call went well */
    int64_t told_us;    /* a trouble was last logged */
    int64_t away_us;    /* a trouble of the broker was last logged */
    int64_t fenced_us;  /* when another member first took its instance id, in this minute */
    int fenced;         /* how often since */
    bool doubtful;      /* it reads again, but what failed was a write: only a write ends that */
    int64_t looked_us;  /* the inputs were last looked through */
    int64_t tended_us, committed_us, marked_us, end_checked_us;
    bool uncommitted;           /* the group does not know the last positions */
    struct broker_offset *ends; /* what must be written before the end; NULL: it is not near */
    size_t end_count;
    leat_record *records; /* of a batch */
    struct held **taken;  /* the held one of each */
    size_t record_capacity;
};

static inline struct held *input_held(const struct input *input, size_t index)
{
    return &input->held[input->first + index];
}

/* ---- writer.c ---- */

/** Nothing can be written for now: tells others why, and the log now and then. */
void writer_stopped(struct writer *writer, enum recent_kind kind, const struct error *why);
/** It writes again. */
void writer_recovered(struct writer *writer);

/* ---- batch.c ---- */

void input_keep(struct writer *writer, struct input *input, const struct broker_record *record);
/** Called when the position of the input has been read again. */
void input_resume(struct writer *writer, struct input *input);
/** Releases the first `count` held records. */
void input_drop(struct writer *writer, struct input *input, size_t count);
/** Writes a batch of the input's records, or decides about a bad one. STATUS_ABORT: the records
 * must be read again. STATUS_RETRY: later. */
enum status input_write(struct writer *writer, struct input *input, struct error *error);

/* ---- positions.c ---- */

int64_t position_hash(const struct broker_record *record);
/** Asks where each input goes on, which may need a first position, and assigns them there. */
enum status positions_find(struct writer *writer, struct error *error);
/** Asks for the position of one that is known, to see that nobody moved it. STATUS_ABORT: somebody
 * did. */
enum status positions_check(struct writer *writer, struct input *input, struct error *error);
/** With at_most_once, makes sure that the connection works before a batch is staked on it. */
enum status positions_probe(struct writer *writer, const struct input *input, struct error *error);
/** Writes the batch and moves the position, in the order that `delivery` asks for. As outlet_write.
 */
enum status positions_move(struct writer *writer, struct input *input, leat_batch *batch,
                           struct error *error);
/** How far the input is for others: behind the markers that follow its position. */
int64_t position_shown(const struct input *input);
/** While the database does not tell how far they are, others see what the group knows. */
void positions_guess(struct writer *writer);
/** Tells the group how far the inputs are. */
enum status positions_publish(struct writer *writer, struct error *error);
/** The same for the last time. What at_most_once has committed and not tried is given back. */
void positions_leave(struct writer *writer);
/** Whether everything is written that was there when the end came near. */
enum status positions_ended(struct writer *writer, bool *ended, struct error *error);
/** Whether this writer still has to compare a record, or to write one that lies before the end. */
bool positions_pending(const struct writer *writer);

/* ---- letter.c ---- */

/** Writes the record to the topic of dead letters, and waits until the broker has it. */
enum status letter_send(struct writer *writer, const struct input *input,
                        const struct broker_record *record, const struct error *why,
                        struct error *error);

#endif
