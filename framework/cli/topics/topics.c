/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command topics: lists, creates and deletes topics on the file's broker. `--set` names a key of
 * the file, as everywhere. With create it may also name a property of the topic: no such property
 * begins like a key of the file.
 */
#include "base/log.h"
#include "base/try.h"
#include "base/value.h"
#include "cli/cli.h"
#include "cli/topics/table_topics.h"
#include "topology/config/keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct option_spec options[] = {
    {"partitions", "N", "create: how many (default 1); grow: how many in all", NULL},
    {"set", "NAME=VALUE",
     "create: a property of the topic, as in retention.ms=3600000; else a key of the file; "
     "repeatable",
     NULL},
    {0}};

struct sets {
    const char **file; /* of the topology file */
    size_t file_count;
    struct broker_property *topic; /* Their names are owned. There is room for one more. */
    size_t topic_count;
};

/* Returns whether an option begins with a key of the topology file. No property of a topic does. */
static bool of_file(const char *set)
{
    AUTO_FREE char *name = memory_format("%.*s", (int)strcspn(set, ".="), set);
    return config_key_find(config_keys, name) != NULL;
}

static void sets_finish(struct sets *sets)
{
    for (size_t i = 0; i < sets->topic_count; i++) {
        free((void *)(uintptr_t)sets->topic[i].name);
    }
    free(sets->topic);
    free(sets->file);
}

/* Sorts the --set options. Not EXIT_DONE: a property without a value, or without a topic. */
static int sets_read(const struct command_line *line, bool creating, struct sets *sets)
{
    size_t count = 0;
    while (command_option_at(line, "set", count) != NULL) {
        count++;
    }
    sets->file = memory_allocate(count * sizeof *sets->file);
    sets->topic = memory_allocate((count + 1) * sizeof *sets->topic);
    for (size_t i = 0; i < count; i++) {
        const char *set = command_option_at(line, "set", i);
        const char *equals = strchr(set, '=');
        if (of_file(set) || !creating) {
            sets->file[sets->file_count++] = set;
            continue;
        }
        if (equals == NULL || equals == set) {
            return command_usage(line, "--set expects NAME=VALUE, found \"%s\"", set);
        }
        char *name = memory_text(set);
        name[equals - set] = 0;
        sets->topic[sets->topic_count++] = (struct broker_property){name, equals + 1, false};
    }
    ensure(sets->file_count + sets->topic_count == count);
    return EXIT_DONE;
}

static enum status topics_list(struct broker *broker, bool json, struct error *error)
{
    char **names = NULL;
    size_t count = 0;
    TRY(broker_topic_list(broker, &names, &count, error));
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count; i++) {
        struct broker_topic topic;
        if (!json) {
            (void)printf("%s\n", names[i]);
        } else if (status == STATUS_OK) {
            status = broker_topic_get(broker, names[i], &topic, error);
            if (status == STATUS_OK) {
                (void)printf("{\"topic\":\"%s\",\"partitions\":%d,\"cleanup_policy\":\"%s%s%s\","
                             "\"retention_ms\":%lld,\"max_message_bytes\":%lld}\n",
                             names[i], topic.partition_count, topic.compacted ? "compact" : "",
                             topic.compacted && topic.deleted ? "," : "",
                             topic.deleted ? "delete" : "", (long long)topic.retention_ms,
                             (long long)topic.max_message_size);
            }
            status = status == STATUS_NOT_FOUND ? STATUS_OK : status; /* deleted meanwhile */
        }
        free(names[i]);
    }
    free(names);
    return status;
}

static enum status topic_delete(struct broker *broker, const char *name, struct error *error)
{
    enum status status = broker_topic_delete(broker, name, error);
    return status == STATUS_NOT_FOUND
               ? error_set(error, STATUS_FATAL, ERROR_NO_TOPIC, "topic %s does not exist", name)
               : status;
}

static enum status topic_grow(const struct config *config, struct broker *broker, const char *name,
                              int32_t partitions, struct error *error)
{
    if (config->broker.kind != CONFIG_BROKER_LOCAL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "grow is for the embedded broker; on Kafka use kafka-topics.sh --alter "
                         "--topic %s --partitions %d",
                         name, (int)partitions);
    }
    enum status status = broker_local_grow(broker, name, partitions, error);
    return status == STATUS_NOT_FOUND
               ? error_set(error, STATUS_FATAL, ERROR_NO_TOPIC, "topic %s does not exist", name)
               : status;
}

enum act { ACT_LIST, ACT_CREATE, ACT_DELETE, ACT_GROW }; /* in the order of the command's actions */

enum { FIRST_NAME = 2 }; /* among the arguments */

/* Which action, with what else it needs. */
static int act_read(const struct command_line *line, enum act *act, int64_t *partitions)
{
    const char *count = command_option(line, "partitions");
    size_t names = command_argument_count(line) - FIRST_NAME;
    *act = (enum act)command_action(line);
    if (*act == ACT_LIST && names > 0) {
        return command_usage(line, "list takes no topic");
    }
    if (*act == ACT_DELETE && names != 1) {
        return command_usage(line, "delete needs the name of one topic");
    }
    if (*act == ACT_GROW && (names != 1 || count == NULL)) {
        return command_usage(line, "grow needs the name of one topic, and --partitions N");
    }
    if (count != NULL && *act != ACT_CREATE && *act != ACT_GROW) {
        return command_usage(line, "--partitions N is for create only, or for grow");
    }
    if (count != NULL &&
        (!value_parse_integer(count, partitions) || *partitions < 1 || *partitions > INT32_MAX)) {
        return command_usage(line, "--partitions expects a whole number from 1 on, found \"%s\"",
                             count);
    }
    return EXIT_DONE;
}

struct creation {
    struct broker *broker;
    int32_t partitions;
    const struct sets *sets;
    struct table_topics *tables;
};

static enum status create(const struct creation *creation, const char *name, struct error *error)
{
    const struct sets *sets = creation->sets;
    size_t count = sets->topic_count;
    const struct broker_property *needed =
        table_topics_choose(creation->tables, name, sets->topic, count);
    if (needed != NULL) {
        sets->topic[count++] = *needed;
    }
    TRY(broker_topic_create(creation->broker, name, creation->partitions, -1, sets->topic, count,
                            error));
    if (needed != NULL) {
        log_info("topics", "topic %s gets %s=%s, so that a table keeps its rows", name,
                 needed->name, needed->value);
    }
    return STATUS_OK;
}

/* A topic that exists already fails the command, but the other topics are still created. */
static enum status create_named(const struct creation *creation, const struct command_line *line,
                                struct error *error)
{
    enum status result = STATUS_OK;
    for (size_t i = FIRST_NAME; i < command_argument_count(line); i++) {
        struct error failure = {0};
        enum status status = create(creation, command_argument(line, i), &failure);
        if (status == STATUS_OK) {
            continue;
        }
        if (result != STATUS_OK) {
            (void)command_failed(error); /* The caller prints only the last failure. */
        }
        *error = failure;
        result = status;
        if (failure.code != ERROR_TOPIC_EXISTS) {
            break;
        }
    }
    return result;
}

/* Asks before it creates, because a user who may only describe a topic is denied its creation. */
static enum status create_if_missing(const struct creation *creation, const char *name,
                                     struct error *error)
{
    struct broker_topic topic;
    enum status status = broker_topic_get(creation->broker, name, &topic, error);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    status = create(creation, name, error);
    if (status != STATUS_OK) {
        return error->code == ERROR_TOPIC_EXISTS ? STATUS_OK : status;
    }
    log_info("topics", "created topic=%s partitions=%d", name, (int)creation->partitions);
    return STATUS_OK;
}

/* The topic of a sink plugin is internal, like repartitions and changelogs: `run` creates those. */
static enum status create_missing(const struct creation *creation, const struct config *config,
                                  struct error *error)
{
    for (size_t i = 0; i < config->source_count; i++) {
        bool is_own = config->sources[i].pattern.text == NULL && config->sources[i].cluster == NULL;
        for (size_t t = 0; is_own && t < config->sources[i].topic_count; t++) {
            TRY(create_if_missing(creation, config->sources[i].topics[t], error));
        }
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        if (config->sinks[i].use != NULL || config->sinks[i].pattern.text != NULL) {
            continue;
        }
        TRY(create_if_missing(creation, config->sinks[i].topic, error));
    }
    return config->dead_letter == NULL ? STATUS_OK
                                       : create_if_missing(creation, config->dead_letter, error);
}

static enum status topics_act(const struct command_line *line, enum act act, int64_t partitions,
                              const struct sets *sets, struct error *error)
{
    struct config_overrides overrides = {.broker = command_option(line, "broker"),
                                         .sets = sets->file,
                                         .set_count = sets->file_count};
    struct config *config = NULL;
    struct broker *broker = NULL;
    const char *name = command_argument(line, FIRST_NAME);
    enum status status =
        command_config_load(command_argument(line, 0), &overrides, TRY_MODE_NONE, &config, error);
    if (status == STATUS_OK) {
        enum settings_use use = act == ACT_LIST ? SETTINGS_READ : SETTINGS_WRITE;
        status = command_home_broker(config, use, &broker, error);
    }
    if (status == STATUS_OK) {
        AUTO(table_topics_finish) struct table_topics tables = {config};
        const struct creation creation = {broker, (int32_t)partitions, sets, &tables};
        switch (act) {
        case ACT_LIST:
            status = topics_list(broker, command_json(line), error);
            break;
        case ACT_CREATE:
            status = name == NULL ? create_missing(&creation, config, error)
                                  : create_named(&creation, line, error);
            break;
        case ACT_GROW:
            status = topic_grow(config, broker, name, (int32_t)partitions, error);
            break;
        case ACT_DELETE:
            status = topic_delete(broker, name, error);
            break;
        }
    }
    broker_close(broker);
    config_destroy(config);
    return status;
}

static int run_topics(const struct command_line *line)
{
    enum act act = ACT_LIST;
    int64_t partitions = 1;
    struct sets sets = {0};
    struct error error = {0};
    int code = act_read(line, &act, &partitions);
    if (code == EXIT_DONE) {
        code = sets_read(line, act == ACT_CREATE, &sets);
    }
    ensure(code != EXIT_DONE || act == ACT_CREATE || sets.topic_count == 0);
    if (code == EXIT_DONE && topics_act(line, act, partitions, &sets, &error) != STATUS_OK) {
        code = command_failed(&error);
    }
    sets_finish(&sets);
    return code;
}

const struct command command_topics = {
    .name = "topics",
    .arguments = "FILE list|create|delete|grow [NAME...]",
    .summary = "Lists, creates and deletes topics; create without a name makes the missing ones.",
    .options = options,
    .argument_min = 2,
    .argument_max = SIZE_MAX,
    .run = run_topics,
    .actions = "list,create,delete,grow",
};
