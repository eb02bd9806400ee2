/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/retention.h"

#include "base/text.h"
#include "task/outputs/routes.h"

static void warn(const struct environment *env, const struct task_output *output,
                 int64_t retention_ms)
{
    const struct graph_topic *topic = &env->graph->topics[output->topic];
    const char *name = output->route == NULL ? topic->name : output->route->name;
    char retention[DURATION_TEXT_SIZE];
    AUTO(buffer_finish) struct buffer time = {0};
    value_print_duration(retention_ms, retention);
    text_print_time(&time, output->record.timestamp_ms);
    warnings_once(env->options.program->warnings,
                  topic->node == GRAPH_NONE ? "dead_letter" : env->graph->nodes[topic->node].name,
                  "retention",
                  "a result has the timestamp %s, which is older than the retention of topic %s "
                  "(%s), so Kafka may delete it within minutes; set retention.ms=-1 on that topic, "
                  "or message.timestamp.type=LogAppendTime",
                  buffer_text(&time), name, retention);
}

void retention_check(const struct environment *env, const struct task_output *output, bool *warned)
{
    int64_t timestamp_ms = output->record.timestamp_ms;
    int64_t retention_ms = output->route == NULL ? env->options.topics[output->topic].retention_ms
                                                 : output->route->retention_ms;
    if (retention_ms > 0 && timestamp_ms >= 0 && timestamp_ms < env_wall_ms(env) - retention_ms &&
        !warned[output->topic]) {
        warned[output->topic] = true;
        warn(env, output, retention_ms);
    }
}
