/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The yardsticks of sinks that write into a database: plain librdkafka and the database's client,
 * no framework code. raw_outlet.c reads the payments; a file for each database writes them. The
 * table `place` with a row for each partition is there already. Any error ends the program.
 */
#ifndef LEAT_BENCH_RAW_OUTLET_H
#define LEAT_BENCH_RAW_OUTLET_H

#include <stdbool.h>
#include <stdint.h>

enum { BATCH_MAX = 100000 };

/** Payments of one partition, as columns. No text ends with a NUL. */
struct batch {
    int partition, count;
    int64_t from, to; /* the position before and behind them */
    char *keys[BATCH_MAX], *values[BATCH_MAX];
    unsigned long key_sizes[BATCH_MAX], value_sizes[BATCH_MAX];
    int64_t ids[BATCH_MAX], amounts[BATCH_MAX];
};

/** Ends the program unless `good`. */
void need(bool good, const char *why);

/** `where`: a file, a port of scripts/databases, or as raw_http.c says.
 * `sum`: add to balances, else write rows. */
void database_open(const char *where, bool sum);

/** One transaction: the position moves if it still is `from`, and the payments are written. */
void database_write(struct batch *batch);

void database_close(void);

#endif
