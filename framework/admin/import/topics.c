/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces the repartitions and changelogs (X3), after proving that this will work (X1).
 *
 * A topic is *recreated* with its settings, if the broker confirms that it would delete and create
 * it. Otherwise it is *kept*, which needs the right partition count. The job then goes on at the
 * end of a kept repartition, and changelogs.c deletes the old keys of a kept changelog.
 */
#include "admin/import/old_changelog.h"
#include "admin/import/parts.h"
#include "admin/position_topic.h"
#include "base/log.h"

#include <inttypes.h>
#include <string.h>

static bool is_internal(const struct graph_topic *topic)
{
    return graph_holds_state(topic) || topic->role == TOPIC_OUTLET;
}

static struct internal_topic wanted_topic(const struct import *import, uint32_t index)
{
    const struct graph *graph = import->admin.program->graph;
    const struct import_topic *plan = &import->internal_topics[index];
    return (struct internal_topic){graph->config, &graph->topics[index],
                                   import_count(import, index), plan->replicas, plan->settings};
}

/* A missing topic gets the partition count 0. */
static enum status describe(const struct admin *admin, const char *topic,
                            struct broker_topic *found, struct error *error)
{
    *found = (struct broker_topic){0};
    enum status status = broker_topic_get(admin->broker, topic, found, error);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- Settings ---- */

struct settings {
    struct internal_topic wanted;
    bool are_refused; /* A run would refuse the topic as it is. */
    struct buffer text;
};

static void settings_finish(struct settings *settings)
{
    buffer_finish(&settings->text);
}

/* Returns whether prepare_check_settings may refuse the setting. */
static bool is_prescribed(const char *name)
{
    return strcmp(name, "cleanup.policy") == 0 || strstr(name, "retention.") == name ||
           strstr(name, "message.timestamp.") == name;
}

static void take_setting(void *self, const char *name, const char *value)
{
    struct settings *settings = self;
    const char *own = internal_topic_setting(settings->wanted.config, name);
    if (internal_topic_is_default(&settings->wanted, name, value) ||
        (own != NULL && strcmp(own, value) == 0)) {
        return;
    }
    if (own != NULL || (settings->are_refused && is_prescribed(name)) ||
        strpbrk(value, " ;") != NULL) {
        log_warn("import", "if topic %s is recreated, it loses %s=%s%s",
                 settings->wanted.topic->name, name, value,
                 own != NULL ? ", since internal_topics.properties has another value" : "");
    } else {
        buffer_format(&settings->text, "%s=%s;", name, value);
    }
}

static enum status read_settings(struct import *import, uint32_t index,
                                 const struct broker_topic *found, struct error *error)
{
    const struct admin *admin = &import->admin;
    AUTO(settings_finish) struct settings settings = {wanted_topic(import, index)};
    const struct graph_topic *topic = settings.wanted.topic;
    const struct broker_setting_visitor visitor = {take_setting, &settings};
    settings.are_refused =
        prepare_check_settings(admin->program->config, topic, found, error) != STATUS_OK;
    TRY_PATIENTLY(admin, broker_topic_settings(admin->broker, topic->name, visitor, error));
    import->internal_topics[index].replicas = found->replicas;
    import->internal_topics[index].settings =
        settings.text.size == 0 ? NULL
                                : manifest_keep(&import->manifest, buffer_text(&settings.text));
    return STATUS_OK;
}

void topics_note_settings(const struct import *import, char mark[BROKER_METADATA_SIZE])
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct import_topic *plan = &import->internal_topics[t];
        const char *settings = plan->settings == NULL ? "" : plan->settings;
        if (plan->why_kept == NULL && (*settings != 0 || plan->replicas > 1) &&
            !metadata_add_text(mark, METADATA_SETTINGS, shape_name_hash(graph->topics[t].name),
                               plan->replicas, settings)) {
            log_warn(
                "import",
                "if this import is interrupted, check the settings of topic=%s replicas=%" PRId32
                " %s",
                graph->topics[t].name, plan->replicas, settings);
        }
    }
}

/* Takes the settings of a missing topic from the marks of an interrupted import. */
static void recall_settings(struct import *import, uint32_t index)
{
    struct import_topic *plan = &import->internal_topics[index];
    uint32_t hash = shape_name_hash(import->admin.program->graph->topics[index].name);
    for (size_t i = 0; i < import->present_count; i++) {
        const char *mark = import->present[i].metadata;
        const char *text = metadata_find_text(mark, METADATA_SETTINGS, hash);
        if (text != NULL) {
            AUTO_FREE char *settings = memory_format("%.*s", (int)strcspn(text, " "), text);
            plan->settings = *settings == 0 ? NULL : manifest_keep(&import->manifest, settings);
            plan->replicas = (int32_t)metadata_find(mark, METADATA_SETTINGS, hash, 0);
        }
    }
}

/* ---- X1: the plan ---- */

static bool has_compression(const struct config_properties *properties)
{
    for (size_t i = 0; i < properties->count; i++) {
        const struct named_value *item = &properties->items[i];
        if (strstr(item->name, "compression.") == item->name &&
            strcmp(item->value.text, "none") != 0) {
            return true;
        }
    }
    return false;
}

/* Only the broker can tell whether a compressed record fits. */
static enum status check_size(const struct import *import, const struct graph_topic *topic,
                              int64_t limit, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct config_broker *broker = &graph->config->broker;
    const struct exported_state *state =
        topic->role == TOPIC_CHANGELOG
            ? import_state_of(import, &graph->sub_topologies[topic->sub_topology])
            : NULL;
    if (state == NULL || limit <= 0 || has_compression(&broker->common) ||
        has_compression(&broker->producer)) {
        return STATUS_OK;
    }
    size_t size = import->largest_entries[state - import->manifest.states];
    return size <= (size_t)limit
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_TOO_LARGE,
                           "the export has an entry of %zu bytes, but topic %s takes %" PRId64
                           "; raise max.message.bytes there or in internal_topics.properties. "
                           "Nothing was changed",
                           size, topic->name, limit);
}

static enum status check_creation(const struct import *import, uint32_t index, struct error *error)
{
    struct internal_topic wanted = wanted_topic(import, index);
    wanted.only_checks = true;
    TRY_PATIENTLY(&import->admin, internal_topic_create(&wanted, import->admin.broker, error));
    return check_size(import, wanted.topic, wanted.max_message_size, error);
}

static enum status check_deletion(struct import *import, uint32_t index,
                                  const struct broker_topic *found, struct error *error)
{
    const struct admin *admin = &import->admin;
    TRY_PATIENTLY(admin, broker_check_deletion(admin->broker,
                                               admin->program->graph->topics[index].name, error));
    return read_settings(import, index, found, error);
}

/* `error` has the reason why the import cannot create the topic. */
static enum status refuse_topic(const char *topic, int32_t found, int32_t needed,
                                const char *settings, struct error *error)
{
    const struct error cause = *error;
    if (found > 0 && found < needed) {
        return error_set(error, STATUS_FATAL, cause.code,
                         "nothing was changed: topic %s needs %" PRId32
                         " partitions, and cannot be recreated. Stop the job, let an administrator "
                         "add the partitions, and import again. The cause: %s",
                         topic, needed, cause.text);
    }
    return error_set(error, STATUS_FATAL, cause.code,
                     "nothing was changed: topic %s cannot be created. Let an administrator create "
                     "it with %" PRId32 " partitions and %s, and import again. The cause: %s",
                     topic, needed, settings, cause.text);
}

static enum status plan_keeping(struct import *import, uint32_t index,
                                const struct broker_topic *found, const char *why,
                                struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct graph_topic *topic = &graph->topics[index];
    if (found->partition_count != import_count(import, index)) {
        return refuse_topic(
            topic->name, found->partition_count, import_count(import, index),
            topic->role == TOPIC_CHANGELOG ? "cleanup.policy=compact" : "retention.ms=-1", error);
    }
    log_debug("import", "topic %s is kept: %s", topic->name, error->text);
    import->internal_topics[index].why_kept = why;
    TRY(prepare_check_settings(graph->config, topic, found, error));
    TRY(check_size(import, topic, found->max_message_size, error));
    for (int32_t p = 0; topic->role == TOPIC_CHANGELOG && p < found->partition_count; p++) {
        AUTO(old_changelog_finish) struct old_changelog old = {0};
        TRY(old_changelog_read(&old, import, (struct broker_partition){topic->name, p}, true,
                               error));
    }
    return STATUS_OK;
}

/* If the cluster refuses what the file asks for, the file is to be corrected. */
static bool is_fault_of_file(const struct config *config, const struct error *error)
{
    return error->code != ERROR_DENIED && (config->internal_topics.replication_factor > 0 ||
                                           config->internal_topics.properties.count > 0);
}

static enum status plan_topic(struct import *import, uint32_t index, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph_topic *topic = &admin->program->graph->topics[index];
    struct broker_topic found;
    TRY_PATIENTLY(admin, describe(admin, topic->name, &found, error));
    if (found.partition_count == 0) {
        recall_settings(import, index);
    } else if (topic->role == TOPIC_OUTLET) {
        return STATUS_OK;
    } else if (check_deletion(import, index, &found, error) != STATUS_OK) {
        return error->status == STATUS_RETRY
                   ? STATUS_RETRY
                   : plan_keeping(import, index, &found, "it cannot be deleted", error);
    }
    enum status status = check_creation(import, index, error);
    if (status == STATUS_OK || status == STATUS_RETRY || error->code == ERROR_TOO_LARGE) {
        return status;
    }
    return is_fault_of_file(admin->program->config, error)
               ? error_prefix(error, "nothing was changed")
               : plan_keeping(import, index, &found, "it could not be created again", error);
}

/* Checks a topic that the import creates if it is missing, and never deletes. */
static enum status check_further_topic(const struct admin *admin, const char *name,
                                       int32_t partitions, bool is_compacted, struct error *error)
{
    const struct broker_new_topic wanted = {
        name, partitions, admin->program->config->internal_topics.replication_factor};
    struct broker_topic found;
    TRY_PATIENTLY(admin, describe(admin, name, &found, error));
    if (found.partition_count > 0) {
        return is_compacted
                   ? position_topic_prepare(admin->program->config, admin->broker, name, error)
                   : STATUS_OK;
    }
    enum status status = broker_check_creation(admin->broker, &wanted, error);
    return status == STATUS_OK || status == STATUS_RETRY
               ? status
               : refuse_topic(name, 0, partitions,
                              is_compacted ? "cleanup.policy=compact" : "any settings", error);
}

enum status topics_plan(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_PLANNING);
    const struct admin *admin = &import->admin;
    const struct graph *graph = admin->program->graph;
    import->internal_topics =
        manifest_allocate(&import->manifest, graph->topic_count, sizeof *import->internal_topics);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct config_remote_topic *remote =
            config_find_remote(graph->config, graph->topics[t].name);
        TRY(is_internal(&graph->topics[t]) ? plan_topic(import, t, error) : STATUS_OK);
        if (remote != NULL && import_count(import, t) > 0) {
            TRY_PATIENTLY(admin, check_further_topic(admin, remote->stand_in,
                                                     import_count(import, t), false, error));
        }
    }
    for (size_t i = 0; i < import->manifest.positions_count; i++) {
        AUTO_FREE char *name =
            memory_format("%s-%s" POSITION_TOPIC_SUFFIX, graph->config->application,
                          import->manifest.positions[i].name);
        TRY_PATIENTLY(admin, check_further_topic(admin, name, 1, true, error));
    }
    return STATUS_OK;
}

/* ---- X3 ---- */

static enum status ask_deletion(struct broker *broker, const char *topic, struct error *error)
{
    enum status status = broker_topic_delete(broker, topic, error);
    if (status == STATUS_OK) {
        log_info("topics", "deleted topic=%s", topic);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Kafka answers before all of its brokers know of a deletion. */
static enum status await_deletion(const struct admin *admin, const char *topic, struct error *error)
{
    int32_t count = 0;
    TRY(admin_count_partitions(admin, topic, &count, error));
    return count == 0 ? STATUS_OK
                      : error_set(error, STATUS_RETRY, ERROR_TOPIC_EXISTS,
                                  "topic %s was deleted, but is still there; the cluster must not "
                                  "create topics by itself",
                                  topic);
}

static enum status delete_topic(const struct admin *admin, const char *topic, struct error *error)
{
    TRY(admin_report(admin, "deleting", topic, 0, 1, error));
    TRY_PATIENTLY(admin, ask_deletion(admin->broker, topic, error));
    TRY_PATIENTLY(admin, await_deletion(admin, topic, error));
    return STATUS_OK;
}

/* A cluster may protect single topics, which the plan cannot find out. */
static enum status delete_or_keep(struct import *import, uint32_t index, struct error *error)
{
    ensure(graph_holds_state(&import->admin.program->graph->topics[index]));
    ensure(import->internal_topics[index].why_kept == NULL);
    const char *topic = import->admin.program->graph->topics[index].name;
    int32_t count = 0;
    TRY(admin_count_partitions(&import->admin, topic, &count, error));
    enum status status = count == 0 ? STATUS_OK : delete_topic(&import->admin, topic, error);
    if (status == STATUS_FATAL && error->code != ERROR_STOPPED &&
        count == import_count(import, index)) {
        import->internal_topics[index].why_kept = "it cannot be deleted";
        return STATUS_OK;
    }
    return status;
}

static enum status create_topic(const struct import *import, uint32_t index, struct error *error)
{
    const struct admin *admin = &import->admin;
    struct internal_topic wanted = wanted_topic(import, index);
    const char *topic = wanted.topic->name;
    struct broker_topic found;
    int64_t end_sum = 0;
    TRY(describe(admin, topic, &found, error));
    if (found.partition_count == 0) {
        TRY(internal_topic_create(&wanted, admin->broker, error));
        TRY(describe(admin, topic, &found, error));
    }
    if (found.partition_count == 0) {
        return error_set(error, STATUS_RETRY, ERROR_NO_TOPIC,
                         "internal topic %s was created but is not there", topic);
    }
    TRY(graph_holds_state(wanted.topic) ? admin_sum_ends(admin, topic, &end_sum, error)
                                        : STATUS_OK);
    if (end_sum > 0 || found.partition_count != wanted.partitions) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "another process has created topic %s meanwhile", topic);
    }
    return prepare_check_settings(wanted.config, wanted.topic, &found, error);
}

/* The old job is fenced, so it can commit no record after these ends. */
static enum status skip_old_records(struct import *import, uint32_t index, struct error *error)
{
    ensure(import->step == IMPORT_FENCED && import->internal_topics[index].why_kept != NULL);
    const struct admin *admin = &import->admin;
    int64_t *ends =
        manifest_allocate(&import->manifest, (size_t)import_count(import, index), sizeof *ends);
    for (int32_t p = 0; p < import_count(import, index); p++) {
        const struct broker_partition partition = {admin->program->graph->topics[index].name, p};
        TRY_PATIENTLY(admin, broker_log_ends(admin->broker, &partition, 1, &ends[p], error));
    }
    import->inputs[index].offsets = ends;
    return STATUS_OK;
}

enum status topics_renew(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_FENCED);
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph_holds_state(&graph->topics[t]) && import->internal_topics[t].why_kept == NULL) {
            TRY(delete_or_keep(import, t, error));
        }
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (is_internal(&graph->topics[t]) && import->internal_topics[t].why_kept == NULL) {
            TRY_PATIENTLY(&import->admin, create_topic(import, t, error));
        } else if (graph->topics[t].role == TOPIC_REPARTITION) {
            TRY(skip_old_records(import, t, error));
        }
    }
    return STATUS_OK;
}
