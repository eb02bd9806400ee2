/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serve: shows others how a run is: by HTTP, on the terminal, to systemd. A thread of its own
 * watches the metrics; the engine knows nothing of it.
 */
#ifndef LEAT_SERVE_SERVE_H
#define LEAT_SERVE_SERVE_H

#include "base/value.h"
#include "broker/broker.h"
#include "task/program.h"

struct serve_options {
    const struct program *program; /* both outlive the server */
    struct metrics *metrics;
    struct open_stores *stores; /* for `queries`; it outlives the server too */
    struct value_address http;
    bool block; /* it may draw on the terminal */
    bool until_end;
};

struct serve;

/** Begins, before there is a broker. ERROR_IO when the port cannot be had. */
enum status serve_open(const struct serve_options *options, struct serve **serve,
                       struct error *error);
/** From now on the broker is asked where its logs end. */
void serve_set_broker(struct serve *serve, struct broker *broker);
/** The run has ended: the broker is not asked any more, the terminal is free again. The port goes
 * on to answer. Takes NULL. */
void serve_rest(struct serve *serve);
/** Ends it all. Takes NULL. */
void serve_close(struct serve *serve);

#endif
