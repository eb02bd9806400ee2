/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/topics.h"

#include "base/text_list.h"

struct value_hint topic_hint(struct broker *broker, const char *name)
{
    char **names = NULL;
    size_t count = 0;
    struct error ignored; /* a hint less; the caller has an error of its own */
    struct value_hint hint = {""};
    ensure(broker != NULL && name != NULL);
    if (broker_topic_list(broker, &names, &count, &ignored) != STATUS_OK) {
        return hint;
    }
    hint = value_hint(name, (const char *const *)names, count);
    texts_free(names, count);
    return hint;
}

enum status topic_missing(struct broker *broker, const struct config *config, const char *name,
                          struct error *error)
{
    const struct config_remote_topic *remote = config_find_remote(config, name);
    if (remote != NULL) {
        return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                         "topic %s does not exist on the job's own broker; source \"%s\" reads it "
                         "from cluster \"%s\", to which Leat never writes",
                         name, remote->source->name, remote->cluster->name);
    }
    struct value_hint hint = topic_hint(broker, name);
    return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                     "topic %s does not exist%s%s create it with: topology topics %s create %s "
                     "--partitions N%s",
                     name, hint.text, hint.text[0] == 0 ? ";" : " Or", config->file, name,
                     config->broker.option);
}
