/* SPDX-License-Identifier: Apache-2.0 */
/**
 * @file outlet.h
 * Everything an outlet of Leat needs. An outlet is a plugin that writes records into a database or
 * another service; a sink of the topology file names it with "use".
 *
 * **Exactly once.** An outlet keeps the *position* of each partition where it writes: how far the
 * records of this partition are written. `write` moves the position from A to B, if it still is A,
 * and writes the records between, all in one transaction. So it does not matter who sends a
 * batch, how often, or when it arrives. That is LEAT_OUTLET_POSITIONS.
 *
 * **Exactly once without transactions** is LEAT_OUTLET_INTENTS. The host keeps the position, and
 * before each write it commits a *batch intent* to the sink's consumer group: the batch's end B
 * (`to.offset`) and its `version` V. Until the batch is written, every writer sends it again with
 * the same B and V. The outlet makes the effect of a batch depend only on its records, B and V, and
 * lets a record under a higher V win over one under a lower V. A repetition may lack records that
 * the log has lost, so nothing may depend on where a batch begins.
 *
 * With neither flag, a sink that uses the outlet must say "delivery".
 *
 * **What an outlet need not do.** It neither begins, commits nor aborts for the host, keeps no
 * record for later, and asks for no lock of its own: two writers of one partition may live at once.
 *
 * **Calling order.** open, then any number of position and write calls, then close. `open` failed:
 * no close.
 *
 * **Answers.** LEAT_OK; LEAT_ERR_RETRY: a trouble that passes (the connection, a lock, a full
 * disk). The host asks for the position again after a while, and the outlet connects by itself.
 * LEAT_ERR_FATAL: the run stops with the text. `write` has two more: LEAT_MOVED and
 * LEAT_ERR_RECORD. Set the text with leat_fail. No call takes longer than the parameter `timeout`.
 * A fault of the set-up (a password, a right, an address) is LEAT_ERR_FATAL and never
 * LEAT_ERR_RECORD, with which `on_error` could drop every record.
 *
 * **What of leat/operator.h works here:** leat_param_* (in open only), leat_fail, leat_log,
 * leat_count, leat_warn_once, leat_expect, leat_expect_text, leat_scratch, leat_secret_read,
 * leat_secret_run, leat_wall_time and leat_node, which is the name of the sink. Four parameters
 * come from the host: `application` (a string), `directory` (a string: that of the topology file,
 * where relative paths begin), `timeout` (ms) and `delivery` (a string, as in the
 * topology file). An instance is called by one thread; instances run in parallel.
 *
 * leat_outlet_prove (leat/testing.h) tries an outlet on its real destination.
 */
#ifndef LEAT_OUTLET_H
#define LEAT_OUTLET_H

#include "leat/operator.h"

#ifdef __cplusplus
extern "C" {
#endif

/** From write: the stored position is not `from`, and nothing was written. */
enum { LEAT_MOVED = 2 };
/** A flag: the outlet keeps positions, so it is exactly once. */
enum { LEAT_OUTLET_POSITIONS = 1 };
/** A flag: `topology check` and `run` first call `open` with NULL for `self`. It
 *  then only refuses parameters that cannot work, without connecting, and no `close` follows. */
enum { LEAT_OUTLET_CHECKS = 2 };
/** A flag: the outlet writes under batch intents, and has no `position`. `delivery`
 *  is exactly_once, unless `open` refuses that, or at_least_once; the host does the same for both.
 */
enum { LEAT_OUTLET_INTENTS = 4 };
/** A flag beside that one: only the other side can drop a repetition, so not exactly_once. */
enum { LEAT_OUTLET_AT_LEAST_ONCE = 8 };
/** The offset in `from` of a batch whose position the host keeps itself: store none. */
enum { LEAT_NOT_KEPT = -2 };

/** How far the records of a partition are written. */
typedef struct leat_position {
    const char *topic;
    int32_t partition;
    uint32_t reserved;
    int64_t offset; /**< the next one to write; -1: none is stored */
    int64_t hash;   /**< of the record before it, made by the host; 0: not known */
} leat_position;

/** Records of one partition, and where they move its position. */
typedef struct leat_batch {
    leat_position from; /**< offset -1: store `to` if none is stored yet; or LEAT_NOT_KEPT */
    leat_position to;
    const leat_record *records; /**< in order */
    size_t count;               /**< may be 0: then the position alone moves */
    /** Out, with LEAT_ERR_RECORD: the index of the bad one. `count` = not known. With
     *  LEAT_ERR_FATAL it may name the record at which the error arose, if neither that record nor
     *  anything behind it was written. */
    size_t bad;
    /** Out, with a failure while no position is kept: so many are written all the same, the first
     *  ones; with LEAT_OK too, if there was no time for the others. With LEAT_ERR_RETRY `bad` is
     *  then the one that may be, if none behind it is. */
    size_t written;
    /** Out, with LEAT_ERR_RETRY: the destination has asked for a pause of this length. */
    int64_t retry_after_ms;
    /** Out, with LEAT_ERR_RETRY while no position is kept: no byte has left of the records from
     *  `written` on. So at_most_once tries them again. */
    bool unsent;

    /* These are for LEAT_OUTLET_INTENTS. There `from.offset` is LEAT_NOT_KEPT, `to.offset` is
     * B, `count` is not 0, no record lies below B - 2^20, and `written` and `unsent` are unused. */

    /** V: the wall clock in ms, or the partition's last V plus 2 if that is more. */
    int64_t version;
    /** Whether any writer may have tried this batch before. */
    bool repeated;
    /** In and out, 0 at first: the outlet's note of how far it got. The next try of this writer
     * gets it back, unless it lacks a record that the outlet did not reject. If it has risen, the
     * try after LEAT_ERR_RETRY has no backoff, so a batch may take longer than `timeout`. */
    int64_t progress;
} leat_batch;

/** In `write`, with LEAT_OUTLET_INTENTS: applies `on_error` to `records[index]` now, dead letter
 *  included. After LEAT_OK go on without the record; return any other answer from `write`.
 * `records` stays as it is in this call, and later tries of this writer lack the record. A NULL
 * `text` is that of the last leat_fail. */
static inline leat_status leat_outlet_reject(leat_context *ctx, size_t index, const char *text)
{
    return LEAT_HOST(ctx)->outlet_reject(ctx, index, text);
}

/* ---- Checks and messages: in `open` ---------------------------------------------------------- */

/** Whether `topology check --online` has called `open`. If that succeeds, the destination counts as
 *  checked. So an `open` that connects to nothing should now send a request without an effect. */
static inline bool leat_outlet_is_probing(leat_context *ctx)
{
    return LEAT_HOST(ctx)->outlet_is_probing(ctx);
}
/** Makes `topology check --online` say that the destination is not checked, and why. In any other
 *  command it does nothing. */
static inline void leat_outlet_skip_probe(leat_context *ctx, const char *why)
{
    LEAT_HOST(ctx)->outlet_skip_probe(ctx, why);
}
/** Says that the outlet adds a row for each record and skips tombstones. The host then warns if the
 *  sink gets the updates of a table. It counts only in the `open` of LEAT_OUTLET_CHECKS. */
static inline void leat_outlet_declare_appends(leat_context *ctx)
{
    LEAT_HOST(ctx)->outlet_declare_appends(ctx);
}

/** What users do if the stored positions no longer fit the topic. Both members are required. */
typedef struct leat_outlet_advice {
    const char *clear; /**< how they remove what the sink wrote, such as "empty the tables" */
    /** Writes the command that stores `position`, with a hash of 0, as snprintf does. */
    void (*spell_move)(const char *application, const char *sink, const leat_position *position,
                       char *text, size_t size);
} leat_outlet_advice;

/** Replaces the SQL in the host's messages about positions. `advice` must be static. */
static inline void leat_outlet_declare_advice(leat_context *ctx, const leat_outlet_advice *advice)
{
    LEAT_HOST(ctx)->outlet_declare_advice(ctx, advice);
}

/* ---- The descriptor -------------------------------------------------------------------------- */

/** The descriptor. Static: it and all it points to live as long as the plugin is loaded. */
typedef struct leat_outlet {
    uint32_t struct_size, abi_version, param_size, flags;
    const char *name, *version, *summary;
    const leat_param *params; /**< ends with a zero element; NULL = none */
    /** Connects and prepares. `*self` is handed to the other callbacks. */
    leat_status (*open)(leat_context *, void **self);
    /** Fills offset and hash for topic and partition. NULL without LEAT_OUTLET_POSITIONS. With
     *  at_most_once the host calls it before each batch, only to test the connection. */
    leat_status (*position)(void *self, leat_context *, leat_position *);
    /** Writes the records and stores `to`, or does nothing. LEAT_ERR_RECORD: a record is bad, and
     *  neither it nor anything behind it was written. An outlet that cannot undo may have written
     *  those before it: then its position tells, or `written`. Under an intent LEAT_ERR_RECORD says
     *  that nothing was written: the host drops the intent, and writes the records in smaller
     *  batches, each with a new V. */
    leat_status (*write)(void *self, leat_context *, leat_batch *);
    /** Frees what open made. NULL = nothing to do. */
    void (*close)(void *self);
    /** Defaults of the sink's `commit`; 0 keeps those of the host. */
    int64_t commit_interval_ms, commit_records, commit_size;
} leat_outlet;

/** Fills the first three members of a leat_outlet, as positional initialisers, in C and C++. */
#define LEAT_OUTLET_SIZES                                                                          \
    LEAT_CAST(uint32_t, sizeof(leat_outlet)), LEAT_ABI_VERSION,                                    \
        LEAT_CAST(uint32_t, sizeof(leat_param))

/** The one symbol that a plugin exports. Any thread; always the same pointer. */
LEAT_EXPORT const leat_outlet *leat_outlet_entry(void);

#ifdef __cplusplus
} /* extern "C" */
#endif
#endif
