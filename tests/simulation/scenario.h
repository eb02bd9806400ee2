/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scenario: what one seed decides: a topology, its input, how many instances run it with the real
 * engine, and everything that goes wrong. It is run in two phases: faults while the input comes in,
 * then everything heals and the rest must be processed; then the oracle judges.
 */
#ifndef LEAT_SIMULATION_SCENARIO_H
#define LEAT_SIMULATION_SCENARIO_H

#include "engine/worker.h"
#include "marks.h"
#include "outlet/writer.h"
#include "sim_outlet.h"
#include "sim_rows.h"
#include "sim_store.h"
#include "world.h"

enum topology {
    TOPOLOGY_COPY,
    TOPOLOGY_COUNT,
    TOPOLOGY_REGROUP,
    TOPOLOGY_JOIN,   /* as count, from two co-partitioned topics */
    TOPOLOGY_TIMERS, /* as count, with a durable timer of stream time a record */
    TOPOLOGY_WALL,   /* as count, with one of wall time a record, and schedules in half the seeds */
    TOPOLOGY_WINDOWS /* repartition, then windows; in half the seeds windows of these behind another
                      */
};

/** What lies between the source and the repartition of windows: chain_front.c. */
enum front {
    FRONT_NONE,
    FRONT_TABLE,      /* a lookup in a table whose rows are days ahead */
    FRONT_WAIT,       /* the same by a timed node */
    FRONT_DIAMOND,    /* half of the records go through a repartition that the same tasks read */
    FRONT_TOMBSTONES, /* the time is in a field, and tombstones are days ahead */
    FRONT_ASSIGNS,    /* records arrive hours after their time, which an operator assigns */
    FRONT_REGROUPED,  /* a lookup in a table that `by` regroups; no record may overtake its row */
    FRONT_KINDS,
    /* In place of windows, "chain" computes a table in which "front" looks up: chain_lookup.c. With
       two levels they are in different tasks. */
    FRONT_LOOKUP = FRONT_KINDS
};
enum { FRONT_ARRIVAL_MS = 5 * 3600000 };
/** FRONT_REGROUPED: the records of "in" at multiples of this offset have a row with their value. */
enum { FRONT_ROW_EVERY = 4 };
/** With `combines` it forwards partials. An item is a timestamp and a value that ends with 0. */
const leat_operator *front_operator(enum front front, bool combines);
/** Stands for the part that evaluates "by": "key". */
const leat_operator *front_part_operator(void);
static inline bool front_has_table(enum front front)
{
    return front == FRONT_TABLE || front == FRONT_WAIT || front == FRONT_REGROUPED ||
           front == FRONT_LOOKUP;
}

enum { SCENARIO_TEXT_SIZE = 1024, SCENARIO_SESSION_MS = 3000, SCENARIO_CALLBACK_MS = 60000 };

/** One simulated process: what outlives its crashes. */
struct process {
    struct config *config;
    struct program program;
    atomic_int stop;
    bool asked;       /* to stop, by us; else a failing worker stops the others */
    bool interrupted; /* the same, but it comes back */
    bool finished;
    int64_t fencings; /* exits 3 */
    bool until_end;
    atomic_bool fed; /* with until_end: all workers have ended */
    enum continue_from continue_from;
    bool probed;        /* its end is what is looked at, whatever it is: */
    enum status status; /* how it ended */
    struct error error;
};

/* What somebody does to the topics when all is over, and what a run must then say. */
enum epilogue {
    EPILOGUE_NONE,
    EPILOGUE_CHANGELOG, /* it is deleted and made anew, empty */
    EPILOGUE_OFFSETS,   /* a tool sets the group's offset of one partition back */
    EPILOGUE_RETENTION, /* records are deleted before they were read */
    EPILOGUE_FOREIGN,   /* the changelog is another application's */
    EPILOGUE_MARKER,    /* the broker loses the marker of a decided transaction */
    EPILOGUE_RESET,     /* the application is reset: epilogue_reset.c */
    EPILOGUE_KINDS
};

/** What a partition of a source gets when windows are counted. */
struct share {
    int32_t records, fed;
    int64_t span_ms; /* from its first to its last timestamp */
};

struct scenario {
    uint64_t seed;
    struct random random; /* for the set-up only; the rest comes from sim */
    enum topology topology;
    int32_t partitions, regrouped; /* of "in" and "out"; of the repartition */
    int32_t keys, records, fed, burst;
    uint32_t workers; /* of each instance */
    int64_t transaction_ms, faults_ms;
    int64_t restore_batch;
    int64_t tombstone_ms; /* delete.retention.ms of changelogs, where compaction heeds it; 0 = no */
    int32_t empty_partition; /* gets no record, yet is claimed; -1 = none */
    bool letters;            /* bad records become dead letters; else they are skipped */
    bool static_membership, bad_records, slow_records, lonely, schedules, fast, compacts, until_end,
        lmdb, goes_on;
    enum epilogue epilogue;
    struct share shares[2][4]; /* of "in" and "in2" */
    bool joined;               /* "in2" is read with "in" */
    int32_t levels;            /* of windows, each behind a repartition */
    enum front front;
    bool sorts;            /* in place of windows, each level is a chain after a sorter */
    int64_t order_ms;      /* the `order` of the first, if that is a duration */
    bool combines;         /* the first repartition takes partials */
    bool closes;           /* its run with until_end closes the windows */
    bool backlog;          /* all of it is there at the start */
    int64_t latest_ms;     /* largest timestamp of all */
    bool grows;            /* "in" gets its last partition while the instances run. */
    bool table_ends;       /* FRONT_LOOKUP: the last records of "rows" release all rows */
    int64_t latest_row_ms; /* FRONT_LOOKUP: the largest timestamp of a row */
    int64_t ends[3][16];   /* of the sources' partitions, for until_end */
    const char *directory;
    struct world *world;
    struct process processes[WORLD_INSTANCE_LIMIT];
    struct plugin *chain, *database, *front_plugin, *part_plugin;
    bool outlets; /* sinks write into the simulated database */
    bool intents; /* they do so under batch intents */
    struct sim_outlet_faults outlet_faults;
    enum config_delivery delivery; /* of the sink "table" */
    int64_t looked_us;             /* when it was last looked whether all timers have fired */
    const struct graph *graph;     /* that of every process */
    struct topic_facts facts[16];  /* by index of its topics */
    struct marks marks;
    struct history_writer *history;   /* or NULL */
    char failure[SCENARIO_TEXT_SIZE]; /* "" = none */
};

/** What is told about a seed. */
struct verdict {
    uint64_t seed, hash;
    int64_t virtual_ms, heal_ms;
    int64_t crashes, pauses, restarts, stops, jumps, power_cuts, aimed, fencings;
    struct sim_statistics statistics;
    struct sim_disk_statistics disk;
    struct sim_outlet_statistics outlets;
    struct marks marks;
    char setup[512];
    char failure[SCENARIO_TEXT_SIZE];
};

/** Which store the instances have. */
enum scenario_store { STORE_CHOSEN /* by the seed: some real ones */, STORE_MEMORY, STORE_LMDB };

/** Runs the seed to its end. `directory` is an empty folder of its own, on a fast file system. The
 * history goes to a file of that name; NULL = none is written. */
void scenario_run(uint64_t seed, const char *directory, enum scenario_store store, bool verbose,
                  const char *history, struct verdict *verdict);

/* ---- scenario.c ---- */

/** All input is fed and processed, as far as the committed offsets say. */
bool scenario_processed(struct world *world);
bool scenario_settled(struct world *world);

/* ---- scenario_setup.c ---- */

/** Makes all choices of the seed, the world and the programs. */
void scenario_set_up(struct scenario *scenario, enum scenario_store store, bool verbose);
void scenario_free_program(struct process *process);
/** `count` more records come in. */
void scenario_feed_more(struct scenario *scenario, int32_t count);
/** Tells the processes that start from now on where the sources end. */
void scenario_note_ends(struct scenario *scenario);

/* ---- scenario_windows.c ---- */

/** What comes into the partitions of "in" when windows are counted, and how. */
void scenario_choose_windows(struct scenario *scenario);
/** Whether this is the time of the last records that a sorter gets. */
bool scenario_is_last_time(int64_t timestamp_ms);
/** An action: `subject` is the scenario. Calls itself until all has come. */
void scenario_feed_windows(void *subject, uint64_t number);

/* ---- scenario_outlets.c ---- */

void scenario_choose_outlets(struct scenario *scenario);
/** Their sinks as text, behind others; `last` is what the operators end with. */
void scenario_add_outlets(struct scenario *scenario, struct buffer *text, const char *last);
/** One writer of a process, with its metrics. */
struct scenario_writer {
    struct writer *writer; /* NULL: there is none */
    struct recorder *recorder;
};
/** The writers of a process; returns how many. */
uint32_t scenario_make_writers(struct instance *instance, struct scenario_writer *writers,
                               uint32_t limit);
void scenario_free_writer(struct scenario_writer *writer);

/** A topic is made anew, as long as it was, or the database loses its positions: a run must stop
 * and say so. */
void epilogue_outlets(struct scenario *scenario);

/* ---- scenario_intents.c ---- */

/** An action: `subject` is the scenario. Until healing, logs lose records of open batches. */
void scenario_lose_records(void *subject, uint64_t number);
/** The sink "table" is rewound while a batch is open: process `one` must write all records again,
 * under higher versions. */
void epilogue_intents(struct scenario *scenario, uint32_t one);

/* ---- scenario_standby.c ---- */

/** Whether it keeps copies. In some seeds only the second does not, as during a rollout. */
bool standby_in(uint64_t seed, uint32_t instance);
/** The JSON of its state.standby, which is mostly a number where the job allows one. */
const char *standby_value(const struct scenario *scenario, uint32_t instance);
/** Gives the workers' `options` a standby, and starts the thread that samples the ages. Does
 * nothing for a process that has no followers. */
void scenario_start_standby(struct instance *instance, struct worker_options *options);
/** After all threads of the process have ended. */
void scenario_end_standby(const struct worker_options *options);
/** When a process has ended in any way. */
void scenario_judge_copies(struct instance *instance);
/** Is given each line of the log, in the fiber that writes it. */
void scenario_watch_standby(struct scenario *scenario, const char *line);

/* ---- scenario_restores.c ---- */

/** Call it once in a life, before the workers start. */
void scenario_interrupt_restores(struct instance *instance);

/* ---- scenario_life.c ---- */

/** Notes why the seed fails; the first reason counts. */
void scenario_fail(struct scenario *scenario, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/** The life of a process: all its workers, until they are asked to stop or one fails. */
bool scenario_body(struct instance *instance);
void scenario_died(struct instance *instance);
/** An orderly stop, after which it is started again; now and then an urgent one. */
void scenario_interrupt(struct instance *instance);
/** Starts a process that has ended. */
void scenario_start(struct scenario *scenario, uint32_t index);
bool scenario_all_stopped(struct world *world);
/** Asks all to stop and waits until they have. */
void scenario_stop(struct scenario *scenario);
/** Starts processes while all are stopped, and waits for their ends, which are told in them; false
 * if one does not end by itself. `chosen` has one for each. */
bool scenario_probe(struct scenario *scenario, const bool *chosen, int64_t limit_ms);

/* ---- epilogue.c ---- */

/** After everything was judged: see enum epilogue. */
void epilogue_run(struct scenario *scenario);
void epilogue_reset(struct scenario *scenario);

/* ---- oracle.c ---- */

/** Compares everything that is committed with a sequential recomputation; fills scenario->failure.
 */
void oracle_judge(struct scenario *scenario);

/* ---- chain_lookup.c, judge_lookup.c ---- */

enum { LOOKUP_DELAY_MS = 5 * 3600000 };
#define LOOKUP_NO_ROW '.' /* a value that ends so only moves the time of the table */
const leat_operator *lookup_table_operator(void);
const leat_operator *lookup_join_operator(void);
/** Whether all records are joined that their table has passed. */
bool scenario_looked_up(const struct scenario *scenario);

/* ---- judge_outlets.c ---- */

/** After a commit of the simulated database: whether it was right. `context` is the scenario. */
void judge_commit(void *context, const struct sim_written *written, int64_t position, size_t count);
/** Whether the database has come to the end of all that its sinks read. */
bool scenario_written(struct scenario *scenario);
/** Whether it holds all records, once and in order. */
void judge_outlets(struct scenario *scenario);
/** Whether a dead letter is of one of these sinks. */
bool judge_letter_of_outlet(const struct broker_record *letter);

/* ---- chain.c, chain_order.c, chain_wall.c, chain_windows.c ---- */

enum {
    CHAIN_TEXT_SIZE = 32,
    CHAIN_NAME_SIZE = 48,
    CHAIN_DELAY_MS = 700,
    CHAIN_SLOW_MS = 7000,
    CHAIN_SLOW_EVERY = 200,
    CHAIN_WINDOW_MS = 3600000,
    CHAIN_GRACE_MS = 600000,
    CHAIN_TICK_MS =
        1200000 /* with a sorter all times are multiples of it, so that many are equal */
};
#define CHAIN_BAD '!'     /* a value that ends so is bad, found after its put and forward */
#define CHAIN_REFUSED '?' /* one whose output the broker refuses, for its timestamp */
#define CHAIN_DUD '~'     /* one whose timer of wall time is bad, after a put and a forward */
#define CHAIN_SLOW '&'    /* one whose callbacks take CHAIN_SLOW_MS */
#define CHAIN_TIMER "timer"

/** The operator "chain": per key the count of records and a checksum over all of them in order, so
 * that one lost, doubled or swapped record shows in every later output. */
const leat_operator *chain_operator(void);
/** The same, and each record sets a timer of stream time that adds a link too. */
const leat_operator *timer_chain_operator(void);
int64_t chain_timer_ms(int64_t timestamp_ms);
/** Whether the chain of this seed also holds its records in blocks: chain_blocks.c. */
bool chain_has_blocks(const struct scenario *scenario);
const leat_operator *chain_with_blocks(const leat_operator *inner);
/** A chain with a timer of wall time a record, counted when it fires: chain_wall.c. */
const leat_operator *wall_chain_operator(bool schedules);
/** Windows of an hour, closed by stream time: chain_windows.c. */
const leat_operator *windows_chain_operator(void);
/** A chain of records and timers that needs order, with a `second` level or not: chain_order.c.
 *  The first level declares `grace_ms`, which must not change when its timers fire. */
const leat_operator *order_chain_operator(bool second, int64_t grace_ms);
int64_t chain_order_timer_ms(int64_t timestamp_ms);
/** The number of the window that a timestamp lies in, and the stream time that closes it. */
int64_t chain_window(int64_t timestamp_ms);
int64_t chain_window_closes_ms(int64_t window);
/** The next text of a count whose order does not matter: of a key's fired timers, of a window. */
void chain_fire(char text[CHAIN_TEXT_SIZE], const char *record_value);
bool chain_ends_with(leat_bytes value, char last);
/** Whose time passes in slow callbacks. */
void chain_set_sim(struct sim *sim);
/** Takes its time if the value says so. */
void chain_take_time(leat_bytes value);
/** Lets the running callback take so long. */
void chain_wait_ms(int64_t ms);
/** chain_prepare.c: the seed decides whether the chains look ahead. */
void chain_set_prepare(struct sim *sim, uint64_t seed);
leat_status chain_declare_prepare(leat_context *context);
void chain_check_answer(leat_context *context, const leat_record *record);
leat_status chain_open(leat_context *context, void **self);
leat_status chain_process(void *self, leat_context *context, const leat_record *record);
/** The next text of a key's chain; `text` holds the previous ("" = none). */
void chain_next(char text[CHAIN_TEXT_SIZE], const void *value, size_t size);

#endif
