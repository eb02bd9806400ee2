/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Past topics: stops a sink whose positions were in its group and are gone, since it would repeat
 * or skip records.
 *
 * Nothing on the broker tells a new sink from one whose offsets have expired. So each instance
 * lists the topics in which it has seen a position, in the file `.sinks` of its directory. An error
 * of that file only costs the check.
 */
#ifndef LEAT_OUTLET_PAST_TOPICS_H
#define LEAT_OUTLET_PAST_TOPICS_H

#include "outlet/sink.h"

/** Notes that the sink has a position in the topic. */
void past_topics_add(const struct sink *sink, const char *topic);
/** Call it if none of the topic's partitions has a position. Fails with ERROR_OFFSET_LOST if they
 *  had one, unless the run or the file accepts the loss. */
enum status past_topics_check(const struct sink *sink, const char *topic, int32_t partition_count,
                              struct error *error);

#endif
