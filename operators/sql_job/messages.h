/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notes and warnings, which `check`, `try` and `run` show with their place. The job may be right,
 * so they pass `check --strict`. A text has what happens, a semicolon, and the fix. Equal texts for
 * one place are shown once.
 */
#ifndef LEAT_SQL_JOB_MESSAGES_H
#define LEAT_SQL_JOB_MESSAGES_H

#include "relation.h"

/** Tells that the rows may not be those that the user expects. */
LEAT_FORMAT(3, 4) void job_warn(struct job *job, const char *at, const char *format, ...);
/** Tells something that leaves the rows right. */
LEAT_FORMAT(3, 4) void job_note(struct job *job, const char *at, const char *format, ...);

#endif
