/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writer: a thread of a sink that an outlet writes: a single-threaded deterministic machine with
 * one consumer of the sink's own group and one instance of its outlet.
 *
 *   writer     the loop: group membership, when to write, retries, the end
 *   input      one assigned partition: its buffered records, its batches and its position
 *   positions  the stored positions, in the database or in the group's offsets
 *   rejects    `on_error` and dead letters
 *   outlet     the calls of the plugin
 *
 * Invariants
 *  W1. One transaction of the database moves the position of a partition from A to B, if it still
 *      is A, and writes the records of [A, B). So the tables hold the records below the position,
 *      each once, whoever writes and whenever that arrives.
 *  W2. After anything but an OK the outlet is asked for the position again, and the records go on
 *      from there. Nothing is sent again that the position does not ask for.
 *  W3. Who has written nothing for ten seconds asks too: the database may have been restored.
 *  W4. The offsets of the group are for others to see, and tell a first start from a lost row. They
 *      are never the truth. (Without exactly_once they are: positions.c.)
 *
 * Everything it learns from outside comes through broker.h, the outlet and the clock, and only
 * calls of these may wait. tests/model/outlets.py searches the protocol exhaustively.
 */
#ifndef LEAT_OUTLET_WRITER_H
#define LEAT_OUTLET_WRITER_H

#include "outlet/sink.h"

#include <stdatomic.h>

struct writer;

void writer_create(const struct writer_options *options, struct writer **writer);
/** Takes NULL. */
void writer_destroy(struct writer *writer);
/** Runs until `stop` is not 0, or `fed` and all is written, or a failure that stays. */
enum status writer_run(struct writer *writer, const atomic_int *stop, const atomic_bool *fed,
                       struct error *error);

#endif
