/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Trial: an outlet in a test, in front of a real server, with a partition of its own. What does not
 * go as expected fails the test.
 */
#ifndef LEAT_OUTLETS_TESTING_TRIAL_H
#define LEAT_OUTLETS_TESTING_TRIAL_H

#include "base/warnings.h"
#include "leat/testing.h"
#include "outlet/outlet.h"

#define PARAMS(...) ((const char *const[]){__VA_ARGS__, NULL})

enum { TRIAL_MOST = 16 };

struct trial {
    const char *const *usual; /* parameters that hold unless a test gives them: names and values */
    const char *sink;         /* NULL: "accounts" */
    int64_t timeout_ms;       /* 0: 10 s */
    enum config_delivery delivery;
    struct warnings *warnings; /* NULL: they are dropped */
    struct plugin *plugin;
    struct parameters *parameters;
    struct outlet *outlet;
    struct error error; /* of the last call that failed */
    leat_position at;
    leat_record records[TRIAL_MOST];
    size_t count, bad;
    int64_t retry_after_ms;

    /* For a sink with intents. */
    int64_t version, progress; /* Without a version, the next write takes one from the clock. */
    bool repeated;
    char rejected[1024]; /* a line "OFFSET: TEXT" for each record that the last write rejected */
    char counted[256];   /* a line "NAME+DELTA" for each leat_count */
};

enum status trial_open(struct trial *trial, const char *const *params);
void trial_close(struct trial *trial);
/** Opens, and stores the first position: 0. */
void trial_start(struct trial *trial, const char *const *params);
/** Value NULL = null. Both live until the record is written. */
void trial_add(struct trial *trial, const char *key, const char *value);
void trial_add_bytes(struct trial *trial, const char *key, const void *value, size_t size);
/** Writes what was added, and forgets it. */
enum status trial_write(struct trial *trial);
void trial_expect_written(struct trial *trial);
/** Tries what was added as a batch under an intent, with `on_error` skip. After STATUS_OK the batch
 * is forgotten, and the version rises. Otherwise the next call repeats it. */
enum status trial_write_intent(struct trial *trial);
/** The offset that the server holds. */
int64_t trial_stored(struct trial *trial);
/** `part` is in the last error. */
void trial_expect_text(const struct trial *trial, const char *part);
/** Opening with these parameters is refused for good, with this in the text. */
void trial_expect_refused(const struct trial *trial, const char *const *params, const char *part);

#endif
