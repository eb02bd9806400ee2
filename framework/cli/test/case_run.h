/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Case run: the steps of a case in a test driver, and what came of them beside what was expected.
 * Only topics that others read count: those of sinks and of dead letters.
 */
#ifndef LEAT_CLI_CASE_RUN_H
#define LEAT_CLI_CASE_RUN_H

#include "cli/test/case_steps.h"
#include "testing/driver.h"

struct case_run {
    leat_driver *driver; /* new; the caller's, as are the steps */
    const struct case_steps *steps;
    bool restart_between;  /* restart after each step */
    bool json;             /* print a difference as a JSON object */
    bool bless;            /* print none, but make `blessed` */
    bool silent;           /* with `bless`: do not print a failure either */
    bool different;        /* out: a step made something else */
    bool stopped;          /* out: a step failed, so that a run would have ended there */
    struct buffer blessed; /* out: the file with what came instead; the caller frees it */
};

/** Whether all topics of the case are the topology's: else STATUS_BAD_CONFIG. */
enum status case_check(const struct case_run *run, struct error *error);
/** Runs the case, up to a step that fails. Prints that failure, and each difference. */
void case_run(struct case_run *run);

#endif
