/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prove: what the parts of leat_outlet_prove share. prove.c has the promises and their order,
 * prove_race.c those that need several writers, and prove_intents.c those of LEAT_OUTLET_INTENTS.
 *
 * Invariant: between two steps the destination holds `expected`, and each seat's partition is at
 * `at`. A step that finds something else has set the text, and nothing follows it.
 */
#ifndef LEAT_TESTING_PROVE_H
#define LEAT_TESTING_PROVE_H

#include "outlet/outlet.h"
#include "testing/rows.h"

enum {
    PROVE_TIMEOUT_MS = 10000, /* of a call, as a sink has it */
    PROVE_END_MS = 60000      /* for what must end some time */
};

struct proof {
    const leat_outlet_trial *trial;
    struct plugin *plugin;
    struct parameters *parameters;
    struct leat_rows expected;
    const char *promise; /* that is being proved; it begins the text */
    struct buffer text;  /* "": none is broken */
};

/** An instance of the sink plugin, at one partition. */
struct seat {
    struct proof *proof;
    struct outlet *outlet;
    leat_position at;
};

/** Says how the promise broke. Always false. */
bool prove_broken(struct proof *proof, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/** Opens an instance for a sink of an application. */
bool prove_open(struct proof *proof, const char *application, const char *sink,
                struct outlet **outlet);
/** Whether the destination holds the rows that it should. */
bool prove_rows(struct proof *proof);
/** What the position is after `offset`; its hash follows from it. */
leat_position prove_position(const leat_position *at, int64_t offset);
/** An answer of the sink plugin, as its author knows it. */
const char *prove_answer(enum status status);

/** Several instances write one partition at once; their connections are cut meanwhile. */
bool prove_race(struct proof *proof);
/** Processes that write one partition are killed, one after the other. */
bool prove_kill(struct proof *proof);
/** All promises of a sink plugin with LEAT_OUTLET_INTENTS, in place of the others. */
bool prove_intents(struct proof *proof);

#endif
