/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instances of a job whose operators are loaded from files, as `topology run` loads them. Job
 * cases (job.h) and drawn jobs (drawn_job.h) run in such a world.
 */
#ifndef LEAT_SIMULATION_JOB_WORLD_H
#define LEAT_SIMULATION_JOB_WORLD_H

#include "scenario.h"

#include <jansson.h>

/* The state of an instance that outlives its crashes. */
struct job_process {
    struct config *config;
    struct program *program;
    int64_t shape_version; /* It is that of its last start. */
    enum sim_topic_view view;
    atomic_int stop;
};

struct job_world {
    struct world *world;
    struct job_process processes[WORLD_INSTANCE_LIMIT];
    bool until_end, close_windows; /* An instance that starts gets these options. */
    int later_quarters; /* With until_end, so many quarters of each source come after its start. */
    bool has_run;       /* A run has read all of its input. */
    bool stopping;      /* An instance that ends does not start again. */
    /* An instance may refuse to run because of an import, and does not start again then. */
    bool ends_at_import;
    bool watches_pauses;   /* An instance obeys a live export. It must not run with `until_end`. */
    bool places_at_random; /* This holds whatever sim_placement.h chooses. */
    void *owner;           /* The conditions of job_world_wait may use this. */
    void (*read_log)(void *owner, const char *line); /* It may be NULL. */
    struct verdict verdict;
};

struct job_world_options {
    uint64_t seed;
    const char *name;      /* Messages call the job so. */
    json_t *topology;      /* It lacks the keys for application, broker, state and workers. */
    const char *directory; /* It must outlive the world. */
    uint32_t instance_count;
    int workers;
    bool dynamic;              /* The group's membership is dynamic. */
    const char *assignment;    /* NULL: sim_placement.h chooses it. */
    const char *const *topics; /* The patterns of sources are matched against these. */
    size_t topic_count;
    int transaction_timeout_ms; /* 0 stands for 5 s. */
    struct world_faults faults;
    bool verbose;
};

/** Loads the job for each instance, and starts none. `job` must be zeroed, and must not move. */
void job_world_init(struct job_world *job, const struct job_world_options *options);
/** Gives an instance that does not run the topology of `options`. */
void job_world_reload(struct job_world *job, uint32_t index,
                      const struct job_world_options *options);
/** Adds to the verdict of the seed's scenario, and replaces that verdict if the job has failed. */
void job_world_finish(struct job_world *job, struct verdict *verdict);

/** Notes why the job has failed, unless it has failed before. */
void job_world_fail(struct job_world *job, const char *reason);
bool job_world_has_failed(const struct job_world *job);

/** Lets time pass until the condition holds, and returns false if it never does. Progress is owed
 *  only without faults, so they end if that takes long. The context of the world is `job`. */
bool job_world_wait(struct job_world *job, bool (*condition)(struct world *world));
/** Asks an instance to end in order. It starts again, unless the job is `stopping`. */
void job_world_interrupt(struct instance *instance);
/** Asks all instances to end for good. */
void job_world_stop(struct job_world *job);
/** Waits until all instances have ended. The job fails if they never do. */
void job_world_await_end(struct job_world *job);

#endif
