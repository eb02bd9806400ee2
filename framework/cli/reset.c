/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command reset: an application begins anew. One request sets the offsets of the sources to where
 * it is to begin, and those of the repartitions to their ends, with the mark OWNER_RESET. The next
 * start empties the state of each task that finds the mark. So nothing here is half done, and
 * nothing is left to do on other machines.
 */
#include "base/clock.h"
#include "base/log.h"
#include "cli/positions.h"
#include "engine/owner.h"
#include "leat/json.h"

#include <fts.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { GRACE_MS = 5000, AGAIN_MS = 500, UNANSWERED_MS = 30000, FIGURE_SIZE = 24 };

static const struct option_spec options[] = {
    {"to", "WHEN",
     "where the sources begin: beginning, end, a time (2026-12-17T06:00:00Z), or a duration (2h = "
     "that long ago)",
     NULL},
    {"execute", NULL, "do it; without this, it is only told what would happen", NULL},
    {0}};

struct reset {
    const struct command_line *line;
    struct positions positions;
    bool beginning, end;
    int64_t time_ms;  /* else */
    int64_t *offsets; /* of the positions, where they begin; -1 = a topic that is not there yet */
    struct buffer names; /* of those who are in the group */
    struct buffer text;
    json_t *json;
};

/* ---- What is asked for ---- */

/* A number counts as a time only where neither a duration nor another unit is likely: as
   milliseconds of the years 1973 to 2286. */
static bool read_time(const char *when, int64_t *time_ms)
{
    /* Scripts may rely on this form, whose numbers need no leading zeros. */
    static const leat_time_options unpadded = {.format = "%Y-%m-%dT%H:%M:%S%z"};
    leat_bytes text = {when, strlen(when)};
    leat_time_result result = leat_time_parse(text, &(leat_time_options){0}, time_ms);
    if (result == LEAT_TIME_INVALID) {
        result = leat_time_parse(text, &unpadded, time_ms);
    }
    if (result == LEAT_TIME_NUMBER) {
        return *time_ms >= INT64_C(100000000000) && *time_ms < INT64_C(10000000000000);
    }
    return result == LEAT_TIME_DATE && *time_ms >= 0;
}

static int read_when(struct reset *reset)
{
    const char *when = command_option(reset->line, "to");
    int64_t ago_ms = 0;
    if (when == NULL) {
        return command_usage(reset->line, "--to is needed: beginning, end, a time or a duration");
    }
    reset->beginning = strcmp(when, "beginning") == 0;
    reset->end = strcmp(when, "end") == 0;
    if (reset->beginning || reset->end || read_time(when, &reset->time_ms)) {
        return EXIT_DONE;
    }
    if (!value_parse_duration(when, &ago_ms) || strspn(when, "0123456789") == strlen(when)) {
        return command_usage(
            reset->line,
            "--to expects beginning, end, a time with its zone like 2026-12-17T06:00:00Z or "
            "2026-12-17T07:00+01:00, ms since 1970, or a duration like 2h or 7d, found \"%s\"",
            when);
    }
    int64_t now_ms = clock_wall_ms(clock_system());
    reset->time_ms = ago_ms < now_ms ? now_ms - ago_ms : 0;
    return EXIT_DONE;
}

/* ---- Where it begins ---- */

static enum status find_source(struct reset *reset, const struct position *position,
                               int64_t *offset, struct error *error)
{
    struct broker *broker = reset->positions.broker;
    int64_t end = 0;
    if (reset->end) {
        *offset = position->end;
        return STATUS_OK;
    }
    return reset->beginning ? broker_log_range(broker, position->topic->name, position->partition,
                                               offset, &end, error)
                            : broker_offset_at(broker, position->topic->name, position->partition,
                                               reset->time_ms, offset, error);
}

/* Repartitions begin at their very end: nobody has read what lies before it, and open transactions
   of those who are gone write nothing behind it. So the group must be empty when this is asked. */
static enum status find_offsets(struct reset *reset, bool sources, struct error *error)
{
    enum status status = STATUS_OK;
    for (size_t i = 0; i < reset->positions.count && status == STATUS_OK; i++) {
        const struct position *position = &reset->positions.items[i];
        int64_t start = 0;
        if (position->partition < 0) {
            reset->offsets[i] = -1;
        } else if (position->topic->role == TOPIC_SOURCE && sources) {
            status = find_source(reset, position, &reset->offsets[i], error);
        } else if (position->topic->role == TOPIC_REPARTITION) {
            status = broker_log_range(reset->positions.broker, position->topic->name,
                                      position->partition, &start, &reset->offsets[i], error);
        }
    }
    return status;
}

/* ---- Telling ---- */

/* "528.7M" or "1.7 GiB": exact up to 9,999. */
static const char *figure(char text[FIGURE_SIZE], int64_t number, int64_t step,
                          const char *const units[])
{
    double rest = (double)number;
    size_t unit = 0;
    while (rest >= (unit == 0 ? 10000 : (double)step - 0.05) && units[unit + 1] != NULL) {
        rest /= (double)step;
        unit += 1;
    }
    (void)snprintf(text, FIGURE_SIZE, "%.*f%s", unit == 0 ? 0 : 1, rest, units[unit]);
    return text;
}

static const char *count_text(char text[FIGURE_SIZE], int64_t count)
{
    static const char *const units[] = {"", "k", "M", "G", NULL};
    return figure(text, count, 1000, units);
}

static void tell_source(struct reset *reset, size_t first, size_t after)
{
    const struct position *items = reset->positions.items;
    int64_t again = 0;
    int64_t skipped = 0;
    char when[32];
    char text[FIGURE_SIZE];
    for (size_t i = first; i < after; i++) {
        int64_t back = items[i].committed < 0 ? 0 : items[i].committed - reset->offsets[i];
        again += back > 0 ? back : 0;
        skipped -= back < 0 ? back : 0;
    }
    time_t seconds = (time_t)(reset->time_ms / 1000);
    struct tm parts;
    (void)strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &parts));
    buffer_format(&reset->text, "  %-11s  %zu partition%s, to %s: ", items[first].node,
                  after - first, after - first == 1 ? "" : "s",
                  reset->beginning ? "the beginning"
                  : reset->end     ? "the end"
                                   : when);
    if (again > 0 || skipped == 0) {
        buffer_format(&reset->text, "%s records will be read again%s", count_text(text, again),
                      skipped > 0 ? ", " : "");
    }
    if (skipped > 0) {
        buffer_format(&reset->text, "%s records will never be read", count_text(text, skipped));
    }
    buffer_append_text(&reset->text, "\n");
    (void)json_array_append_new(json_object_get(reset->json, "sources"),
                                json_pack("{s:s, s:I, s:I, s:I}", "node", items[first].node,
                                          "partitions", (json_int_t)(after - first), "read_again",
                                          (json_int_t)again, "skipped", (json_int_t)skipped));
}

static void tell_repartition(struct reset *reset, size_t first, size_t after)
{
    const struct position *items = reset->positions.items;
    int64_t dropped = 0;
    char text[FIGURE_SIZE];
    for (size_t i = first; i < after; i++) {
        dropped += items[i].lag > 0 ? items[i].lag : 0;
    }
    buffer_format(&reset->text, "  %-11s  %s records between sub-topologies are dropped\n",
                  items[first].node, count_text(text, dropped));
    (void)json_array_append_new(
        json_object_get(reset->json, "repartitions"),
        json_pack("{s:s, s:I}", "node", items[first].node, "dropped", (json_int_t)dropped));
}

/* Sources, or repartitions. */
static void tell_inputs(struct reset *reset, enum topic_role role,
                        void (*tell)(struct reset *, size_t first, size_t after))
{
    const struct positions *positions = &reset->positions;
    for (size_t first = 0, after; first < positions->count; first = after) {
        after = first + 1;
        while (after < positions->count &&
               positions->items[after].topic == positions->items[first].topic) {
            after += 1;
        }
        if (positions->items[first].topic->role == role) {
            tell(reset, first, after);
        }
    }
}

/* What the stores of the application take on this disk. */
static int64_t measure_stores(const struct config *config)
{
    char *directory = memory_format("%s/%s", config->state.directory, config->application);
    char *const roots[] = {directory, NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    int64_t size = 0;
    const FTSENT *entry;
    while (tree != NULL && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_info == FTS_F && strcmp(entry->fts_name, "data.mdb") == 0) {
            size += (int64_t)entry->fts_statp->st_blocks * 512;
        }
    }
    if (tree != NULL) {
        (void)fts_close(tree);
    }
    free(directory);
    return size;
}

static void tell_state(struct reset *reset)
{
    static const char *const units[] = {" B", " KiB", " MiB", " GiB", " TiB", NULL};
    const struct graph *graph = reset->positions.program->graph;
    int64_t size = measure_stores(reset->positions.config);
    int64_t stateful = 0;
    char text[FIGURE_SIZE] = "no";
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        stateful += graph->sub_topologies[i].stateful ? 1 : 0;
    }
    if (stateful > 0) {
        buffer_format(&reset->text,
                      "  %-11s  %" PRId64 " %s emptied; %s%s stores on this machine\n", "state",
                      stateful, stateful == 1 ? "sub-topology is" : "sub-topologies are",
                      size > 0 ? figure(text, size, 1024, units) : text, size > 0 ? " of" : "");
    }
    (void)json_object_set_new(reset->json, "state",
                              json_pack("{s:I, s:I}", "sub_topologies", (json_int_t)stateful,
                                        "store_size", (json_int_t)size));
}

static void tell_outputs(struct reset *reset)
{
    const struct graph *graph = reset->positions.program->graph;
    json_t *names = json_array();
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (graph->nodes[i].kind == GRAPH_SINK &&
            reset->positions.config->sinks[graph->nodes[i].config_index].use == NULL) {
            (void)json_array_append_new(names, json_string(graph->nodes[i].name));
        }
    }
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count; i++) {
        buffer_format(&reset->text, i == 0 ? "  %-11s  %s" : "%s%s",
                      i == 0           ? "outputs"
                      : i + 1 == count ? " and "
                                       : ", ",
                      json_string_value(json_array_get(names, i)));
    }
    if (count > 0) {
        buffer_format(&reset->text, "%s%s%s\n",
                      count == 1 ? " keeps what it holds" : " keep what they hold",
                      reset->end   ? ""
                      : count == 1 ? " and gets"
                                   : " and get",
                      reset->end         ? ""
                      : reset->beginning ? " all results once more"
                                         : " all results since then once more");
    }
    (void)json_object_set_new(reset->json, "outputs", names);
}

/* Databases keep their rows, and with these the positions. */
static void tell_outlets(struct reset *reset)
{
    const struct graph *graph = reset->positions.program->graph;
    json_t *outlets = json_array();
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const char *name = graph->nodes[graph->outlets[i].node].name;
        bool alone = graph->outlets[i].source != GRAPH_NONE;
        buffer_format(&reset->text, "  %-11s  keeps its rows and positions", name);
        if (alone) {
            buffer_format(&reset->text, " and goes on where it is: it reads %s by itself",
                          graph->nodes[graph->outlets[i].source].name);
        } else if (!reset->end) {
            buffer_format(&reset->text, ", and all results%s are written there once more",
                          reset->beginning ? "" : " since then");
        }
        buffer_append_text(&reset->text, "\n");
        (void)json_array_append_new(outlets, json_pack("{s:s, s:b}", "node", name, "written_again",
                                                       (int)(!alone && !reset->end)));
    }
    (void)json_object_set_new(reset->json, "outlets", outlets);
}

static void tell(struct reset *reset, bool executed)
{
    const char *application = reset->positions.config->application;
    reset->json = json_pack("{s:s, s:b, s:[], s:[]}", "application", application, "executed",
                            (int)executed, "sources", "repartitions");
    buffer_format(&reset->text,
                  reset->positions.count == 0
                      ? "%s has no task, so there is nothing that could begin anew.\n"
                  : executed ? "%s begins anew with its next start.\n"
                             : "%s would begin anew. Nothing was changed; --execute does it.\n",
                  application);
    tell_inputs(reset, TOPIC_SOURCE, tell_source);
    tell_state(reset);
    tell_inputs(reset, TOPIC_REPARTITION, tell_repartition);
    tell_outputs(reset);
    tell_outlets(reset);
    if (command_json(reset->line)) {
        command_print_json(reset->json);
    } else {
        json_decref(reset->json);
        (void)fputs(buffer_text(&reset->text), stdout);
    }
}

/* ---- Doing it ---- */

/* ERROR_NOT_OWNER: somebody is in the group. */
static enum status try(struct reset *reset, struct error *error)
{
    struct positions *positions = &reset->positions;
    enum status status = positions_members(positions, error);
    if (status == STATUS_OK && positions->member_count > 0) {
        reset->names.size = 0;
        positions_names(positions, &reset->names);
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "%s runs as instance %s: stop it first; nothing was changed",
                         positions->config->application, buffer_text(&reset->names));
    }
    status = status == STATUS_OK ? find_offsets(reset, false, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    struct broker_offset *offsets = memory_allocate(positions->count * sizeof *offsets);
    size_t count = 0;
    for (size_t i = 0; i < positions->count; i++) {
        if (reset->offsets[i] >= 0) {
            offsets[count++] = (struct broker_offset){positions->items[i].topic->name,
                                                      positions->items[i].partition,
                                                      reset->offsets[i], OWNER_RESET};
        }
    }
    status = broker_set_offsets(positions->broker, positions->config->application, offsets, count,
                                error);
    free(offsets);
    return status;
}

/* A static member that has stopped, and any that was killed, stays in the group for its session
   time-out. Nobody can tell it from one that runs. */
static enum status execute(struct reset *reset, struct error *error)
{
    int64_t session_ms = reset->positions.config->broker.session_timeout_ms + GRACE_MS;
    bool told = false;
    enum status status =
        positions_look(&reset->positions, true, error); /* it tells missing rights */
    int64_t begun_ms = clock_monotonic_ms(clock_system());
    while (status == STATUS_OK) {
        status = try(reset, error);
        bool runs = status == STATUS_ABORT && error->code == ERROR_NOT_OWNER;
        int64_t limit_ms = runs ? session_ms : status == STATUS_RETRY ? UNANSWERED_MS : 0;
        if (status == STATUS_OK || clock_monotonic_ms(clock_system()) - begun_ms >= limit_ms) {
            return status;
        }
        if (runs && !told) {
            log_info("group",
                     "waiting up to %" PRId64 " s for instance %s: it runs, or has stopped within "
                     "its session time-out",
                     session_ms / 1000, buffer_text(&reset->names));
            told = true;
        }
        clock_sleep_ms(clock_system(), AGAIN_MS);
        status = STATUS_OK;
    }
    return status;
}

static int run_reset(const struct command_line *line)
{
    struct reset reset = {.line = line};
    struct error error;
    bool wanted = command_flag(line, "execute");
    int code = read_when(&reset);
    if (code != EXIT_DONE) {
        return code;
    }
    enum status status = positions_open(line, wanted ? SETTINGS_WRITE : SETTINGS_READ, false,
                                        &reset.positions, &error);
    if (status == STATUS_OK) {
        reset.offsets = memory_allocate(reset.positions.count * sizeof *reset.offsets);
        status = find_offsets(&reset, true, &error);
    }
    if (status == STATUS_OK && wanted && reset.positions.count > 0) {
        status = execute(&reset, &error);
    }
    if (status == STATUS_OK) {
        tell(&reset, wanted);
    }
    positions_close(&reset.positions);
    buffer_finish(&reset.text);
    buffer_finish(&reset.names);
    free(reset.offsets);
    return status == STATUS_OK ? EXIT_DONE : command_failed(&error);
}

const struct command command_reset = {
    .name = "reset",
    .arguments = "FILE",
    .summary = "Lets an application begin anew: sources at a chosen place, its state empty.",
    .options = options,
    .argument_min = 1,
    .argument_max = 1,
    .run = run_reset,
};
