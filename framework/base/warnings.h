/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warnings: what a process says once about a node, whichever task, worker or sink writer finds it.
 * A warning is identified by the name of its node and an id. It is logged when it is raised, and
 * kept for the metrics and the page. Any thread.
 *
 * An *expectation* is a warning that is raised by the absence of something, such as a field that no
 * record has. It is settled once it was met or has warned.
 */
#ifndef LEAT_BASE_WARNINGS_H
#define LEAT_BASE_WARNINGS_H

#include <stdbool.h>

enum {
    WARNINGS_OBSERVATIONS = 1000, /* after so many an unmet expectation warns */
    WARNINGS_ID_LIMIT = 4096 /* of all nodes; one more warning says that further ones are lost */
};

struct warnings;

struct warnings *warnings_create(void);
/** Takes NULL. */
void warnings_destroy(struct warnings *warnings);
/** Before any is raised. Each is then raised in `log` too, which alone logs it, so several sets of
 * warnings say each once. `log` must outlive `warnings`. */
void warnings_log_through(struct warnings *warnings, struct warnings *log);

/** Raises the warning, unless it was raised before. */
void warnings_once(struct warnings *warnings, const char *node, const char *id, const char *format,
                   ...) __attribute__((format(printf, 4, 5)));
/** Counts one observation. False: the expectation is settled. */
bool warnings_expect(struct warnings *warnings, const char *node, const char *id, bool met);
/** Replaces the text that the expectation would warn with. */
void warnings_expect_text(struct warnings *warnings, const char *node, const char *id,
                          const char *text);
/** Adds to the flags that the tasks have seen for a warning, and returns all; 0 if it is
 *  settled. */
unsigned warnings_sight(struct warnings *warnings, const char *node, const char *id,
                        unsigned flags);
/** The input is at its end: raises every expectation that was observed and never met. Unless the
 *  input is complete, it spares those with LEAT_SIGHTED_WAITING alone. */
void warnings_end(struct warnings *warnings, bool is_complete);

/** Visits the raised warnings. The strings live as long as `warnings`. `visit` runs under the lock,
 * so it may call none of these functions. */
void warnings_each(struct warnings *warnings,
                   void (*visit)(void *opaque, const char *node, const char *id, const char *text),
                   void *opaque);
/** The text of a raised warning; NULL if it was not raised. */
const char *warnings_find(struct warnings *warnings, const char *node, const char *id);

#endif
