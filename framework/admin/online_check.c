/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/online_check.h"

#include "base/try.h"
#include "engine/setup/output_keys.h"
#include "engine/setup/prepare.h"
#include "engine/setup/replicas.h"
#include "engine/setup/settings.h"
#include "outlet/outlet.h"
#include "registry/registry.h"

#include <string.h>

struct outlet_options online_check_sink_options(const struct program *program, size_t index)
{
    const struct config_sink *sink = &program->config->sinks[index];
    struct leat_sink_input input = graph_sink_input(program->graph, index);
    input.only_reads = true;
    return (struct outlet_options){
        .plugin = program_outlet(program, index),
        .parameters = program_outlet_parameters(program, index),
        .application = program->config->application,
        .sink = sink->name,
        .directory = program->config->directory,
        .timeout_ms = sink->timeout_ms,
        .delivery = sink->delivery,
        .pattern_feed = graph_pattern_feed(program->graph, graph_find(program->graph, sink->name)),
        .time_zone = {program->config->time_zone, program->config->zone},
        .input = input,
        .clock = clock_system(),
        .warnings = program->warnings,
    };
}

/* Only these plugins have changed what they store. The sink reports any error that stays. */
static enum status ask_for_changed_meanings(const struct program *program, struct error *error)
{
    for (size_t i = 0; i < program->config->sink_count; i++) {
        const struct config_sink *sink = &program->config->sinks[i];
        struct outlet_options options = online_check_sink_options(program, i);
        if (options.parameters == NULL || (strcmp(options.plugin->outlet.name, "postgresql") != 0 &&
                                           strcmp(options.plugin->outlet.name, "mysql") != 0)) {
            continue;
        }
        AUTO(text_list_finish) struct text_list texts = {0};
        struct outlet *outlet = NULL;
        options.changed_meanings = &texts;
        enum status status = outlet_open(&options, &outlet, error);
        outlet_close(outlet);
        if (status == STATUS_RETRY) {
            return status;
        }
        for (size_t t = 0; t < texts.count; t++) {
            struct text_list *all = &program->plan->changed_meanings;
            AUTO_FREE char *text = memory_format("%s:%d: sink \"%s\": %s", sink->place->source,
                                                 sink->place->line, sink->name, texts.items[t]);
            if (!texts_have((const char *const *)all->items, all->count, text)) {
                text_list_add(all, memory_text(text));
            }
        }
    }
    return STATUS_OK;
}

enum status online_check_parameters(const struct program *program, struct error *error)
{
    const struct config *config = program->config;
    if (program->plan != NULL) {
        program->plan->ask_sinks = ask_for_changed_meanings;
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        const struct outlet_options options = online_check_sink_options(program, i);
        struct error why;
        bool appends = false;
        if (options.parameters != NULL && outlet_check(&options, &appends, &why) != STATUS_OK) {
            enum status status = place_error(config->sinks[i].place, error, "%s", why.text);
            TRY(error_collect(config->mistakes, status, error));
        } else if (appends) {
            plan_note_appending_sink(program->plan, program->graph,
                                     graph_find(program->graph, options.sink));
        }
    }
    return STATUS_OK;
}

static bool compares_keys(const struct outlet_options *options)
{
    return options->parameters != NULL && outlet_declares(options->plugin, "upsert") &&
           parameters_is_given(options->parameters, "upsert") && !options->input.same_key &&
           options->input.key.count > 0;
}

enum status online_check_primary_keys(const struct program *program, struct error *error)
{
    for (size_t i = 0; i < program->config->sink_count; i++) {
        struct outlet_options options = online_check_sink_options(program, i);
        struct outlet *outlet = NULL;
        struct error why;
        options.input.only_reads = false;
        enum status status =
            compares_keys(&options) ? outlet_open(&options, &outlet, &why) : STATUS_OK;
        outlet_close(outlet);
        if (status == STATUS_FATAL && why.code == ERROR_CONFIG) {
            *error = why;
            return error->status = STATUS_BAD_CONFIG;
        }
    }
    return STATUS_OK;
}

static void note_unchecked(void *unchecked, const char *sink, const char *why)
{
    (void)json_object_set_new(unchecked, sink, json_string(why));
}

static enum status check_sink(const struct program *program, size_t index, json_t *unchecked,
                              struct error *error)
{
    const struct config_sink *sink = &program->config->sinks[index];
    struct outlet_options options = online_check_sink_options(program, index);
    options.unchecked = note_unchecked;
    options.opaque = unchecked;
    options.input.only_reads = false;
    options.input.checks_fields = true;
    struct outlet *outlet = NULL;
    struct error why;
    enum status status = outlet_open(&options, &outlet, &why);
    outlet_close(outlet);
    if (status != STATUS_OK) {
        *error = why;
    }
    return status == STATUS_FATAL ? place_error(sink->place, error, "%s", why.text) : status;
}

static enum status check_sinks(const struct program *program, struct error_list *mistakes,
                               json_t *unchecked, struct error *error)
{
    enum status first = STATUS_OK;
    for (uint32_t i = 0; i < program->graph->outlet_count; i++) {
        struct error found;
        uint32_t node = program->graph->outlets[i].node;
        enum status status =
            check_sink(program, program->graph->nodes[node].config_index, unchecked, &found);
        status = status == STATUS_BAD_CONFIG ? error_collect(mistakes, status, &found) : status;
        if (first == STATUS_OK && status != STATUS_OK) {
            first = status;
            *error = found;
        }
    }
    return first;
}

static void warn_of_moved_keys(const struct graph *graph, struct broker *broker, json_t *hints)
{
    AUTO(text_list_finish) struct text_list findings = {0};
    output_keys_find(graph, broker, &findings);
    for (size_t i = 0; i < findings.count; i++) {
        (void)json_array_append_new(hints, json_string(findings.items[i]));
    }
}

enum status online_check(const struct program *program, struct error_list *mistakes,
                         struct advice_texts advice, json_t *unchecked,
                         struct compatibility *compatibility, struct error *error)
{
    TRY(check_sinks(program, mistakes, unchecked, error));
    if (mistakes->count > 0) {
        return STATUS_OK;
    }
    struct registry_patience patience = {settings_connect_timeout(program->config, SETTINGS_READ)};
    TRY(registry_bind_sinks(program->config, patience, false, error));
    if (mistakes->count > 0) {
        return STATUS_OK;
    }
    struct broker *broker = NULL;
    struct prepared_topics topics = {0};
    TRY(settings_open_broker(program->config, SETTINGS_READ, &broker, error));
    enum status status = replicas_await_check(
        broker, program->graph, settings_connect_timeout(program->config, SETTINGS_READ), error);
    if (status == STATUS_OK) {
        status = prepare_survey(program, broker, (struct change_options){0}, &topics, error);
    }
    if (status == STATUS_OK) {
        status = compatibility_refuse_losses(&topics.compatibility, error);
    }
    if (status == STATUS_OK) {
        status = prepare_check_offsets(&topics, error);
    }
    if (status == STATUS_OK && !topics.begun) {
        status = output_keys_check(program->graph, broker, false, error);
        status = status == STATUS_RETRY ? STATUS_OK : status; /* The run will ask again. */
    }
    if (status == STATUS_OK) {
        status = prepare_check_creation(program, broker, &topics, error);
    }
    *compatibility = topics.compatibility;
    topics.compatibility = (struct compatibility){0};
    prepare_finish(&topics);
    if (status == STATUS_OK) {
        warn_of_moved_keys(program->graph, broker, advice.hints);
        status = advice_give(program, broker, advice, error);
    }
    broker_close(broker);
    return status;
}
