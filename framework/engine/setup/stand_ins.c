/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/stand_ins.h"

#include "broker/joined.h"
#include "engine/setup/internal_topic.h"
#include "record/topic_name.h"

enum status remote_topic_missing(const struct config_remote_topic *topic, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                     "topic %s of source \"%s\" does not exist; Leat creates nothing on cluster "
                     "\"%s\", so check the name and the cluster's address",
                     topic->name, topic->source->name, topic->cluster->name);
}

/* A mismatch advises a reset, but a plain one leaves the offsets of a sink alone. */
static enum status name_sink(const char *sink, struct error *error)
{
    if (error->code == ERROR_MISMATCH) {
        const struct error cause = *error;
        (void)error_set(error, cause.status, cause.code,
                        "%s. A sink needs reset --sink %s; if its position is in a database, "
                        "delete the stand-in topic instead",
                        cause.text, sink);
    }
    return error_prefix(error, "sink \"%s\"", sink);
}

enum status stand_ins_check_offsets(const struct graph *graph, struct broker *broker,
                                    struct error *error)
{
    if (!broker_is_joined(broker)) {
        return STATUS_OK;
    }
    if (graph->sub_topology_count > 0) {
        TRY(joined_check_offsets(broker, graph->config->application, error));
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        const struct config_sink *sink =
            &graph->config->sinks[graph->nodes[outlet->node].config_index];
        if (outlet->topic_count > 0 && leat_topic_is_remote(graph->topics[outlet->topic].name) &&
            joined_check_offsets(broker, sink->group, error) != STATUS_OK) {
            return name_sink(sink->name, error);
        }
    }
    return STATUS_OK;
}

static enum status survey(const struct config *config, struct broker *broker, bool creates,
                          struct error *error)
{
    for (size_t i = 0; broker_is_joined(broker) && i < config->remote_topic_count; i++) {
        const struct config_remote_topic *topic = &config->remote_topics[i];
        struct broker_topic found = {0};
        enum status status = broker_topic_get(broker, topic->name, &found, error);
        TRY(status == STATUS_NOT_FOUND ? remote_topic_missing(topic, error) : status);
        status = joined_check_count(broker, topic->name, found.partition_count, error);
        if (status == STATUS_NOT_FOUND) {
            status = creates ? internal_topic_create_empty(config, broker, topic->stand_in,
                                                           found.partition_count, error)
                             : STATUS_OK;
        }
        TRY(status);
    }
    return STATUS_OK;
}

enum status stand_ins_check_counts(const struct config *config, struct broker *broker,
                                   struct error *error)
{
    return survey(config, broker, false, error);
}

enum status stand_ins_create(const struct config *config, struct broker *broker,
                             struct error *error)
{
    return survey(config, broker, true, error);
}
