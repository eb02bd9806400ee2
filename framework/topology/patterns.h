/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Patterns: sources and sinks that name their topics by a POSIX extended expression, which must
 * match a whole name.
 *
 * The graph has a fixed list of topics. So a source with a pattern has one topic that is called as
 * the pattern, until patterns_expand gives it those of a broker. A sink's pattern is only the limit
 * of what its records may choose.
 */
#ifndef LEAT_TOPOLOGY_PATTERNS_H
#define LEAT_TOPOLOGY_PATTERNS_H

#include "topology/config.h"

/** Whether some source has a pattern. */
bool patterns_in_sources(const struct config *config);
/** Whether the source names the topic, or would list it if it existed. */
bool patterns_source_reads(const struct config *config, const struct config_source *source,
                           const char *topic);
/** Whether a sink without a plugin names the topic, or its records may choose it. */
bool patterns_sink_writes(const struct config *config, const struct config_sink *sink,
                          const char *topic);
/** Whether Kafka allows this name for a topic. */
bool patterns_is_topic_name(const char *name);
/** Why a record of the sink may not choose this name, as a static text. NULL: it may. */
const char *patterns_refuse_topic(const struct config *config, const struct config_sink *sink,
                                  const char *name);

/** Gives each source with a pattern its topics among `names`, which are copied. The config must not
 *  have been loaded as a program. STATUS_FATAL for an empty list, or a topic of two sources. */
enum status patterns_expand(struct config *config, const char *const *names, size_t count,
                            struct error *error);
/** Whether patterns_expand would give other lists than the config has. */
bool patterns_differ(const struct config *config, const char *const *names, size_t count);

#endif
