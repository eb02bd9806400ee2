/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Outlet: one instance of a sink plugin: the leat_context that it sees, and its calls with the
 * statuses and errors of the framework. One thread.
 */
#ifndef LEAT_OUTLET_OUTLET_H
#define LEAT_OUTLET_OUTLET_H

#include "base/clock.h"
#include "base/status.h"
#include "base/text_list.h"
#include "plugin/plugin.h"
#include "record/extensions/time_zone.h"
#include "topology/graph.h"

/** What an instance is made of; all of it outlives the instance. */
struct outlet_options {
    const struct plugin *plugin; /* of PLUGIN_OUTLET */
    const struct parameters *parameters;
    const char *application, *sink;
    const char *directory; /* of the topology file: what relative paths begin at */
    int64_t timeout_ms;
    enum config_delivery delivery;
    enum graph_pattern_feed pattern_feed;
    struct leat_time_zone time_zone;
    struct leat_sink_input input;
    struct clock *clock;
    /** Adds to a count of the sink plugin; NULL = nobody counts. */
    void (*count)(void *opaque, const char *name, int64_t delta);
    /** Only for `check --online`: hears, in UTF-8, why the plugin has not checked its service. */
    void (*unchecked)(void *opaque, const char *sink, const char *why);
    void *opaque;
    struct warnings *warnings; /* NULL = warnings are dropped */
    /* Only at an upgrade from 0.6.0: takes what the sink now stores in another way. */
    struct text_list *changed_meanings;
};

struct outlet;

static inline bool outlet_has_intents(const struct plugin *plugin)
{
    return (plugin->outlet.flags & LEAT_OUTLET_INTENTS) != 0;
}

/** Whether a sink with this plugin and `delivery` has its positions in its destination. */
static inline bool outlet_keeps_positions(const struct plugin *plugin,
                                          enum config_delivery delivery)
{
    return delivery == CONFIG_EXACTLY_ONCE && !outlet_has_intents(plugin);
}

/** Whether the plugin has a parameter of this name. */
bool outlet_declares(const struct plugin *plugin, const char *name);
/** Has the plugin check its parameters, if it can. Nothing is connected. `appends` is set as
 *  the plugin declares with leat_outlet_declare_appends. */
enum status outlet_check(const struct outlet_options *options, bool *appends, struct error *error);
/** Connects. STATUS_RETRY: not now. STATUS_FATAL: for a reason that stays, with ERROR_CONFIG if
 *  that is a parameter. */
enum status outlet_open(const struct outlet_options *options, struct outlet **outlet,
                        struct error *error);
/** Takes NULL. */
void outlet_close(struct outlet *outlet);
/** Returns the wording that the plugin has declared, or NULL. It outlives the sink plugin. */
const leat_outlet_advice *outlet_advice(const struct outlet *outlet);

/** Fills offset (-1 = none is stored) and hash. */
enum status outlet_position(struct outlet *outlet, leat_position *position, struct error *error);
/** Moves the position and writes the records, or does nothing. STATUS_ABORT: the position is
 * another one than the batch begins at. STATUS_BAD_RECORD: see leat_outlet. STATUS_RETRY: what
 * became of it only the position tells. The text of that and of STATUS_FATAL names the record, if
 * the plugin has set `bad`. */
enum status outlet_write(struct outlet *outlet, leat_batch *batch, struct error *error);

/** Takes the calls of leat_outlet_reject. `index` lies in the batch. Any other status than
 * STATUS_OK ends the write with this status and error, whatever the plugin answers. */
struct outlet_rejecter {
    enum status (*reject)(void *opaque, size_t index, const char *text, struct error *error);
    void *opaque;
};

/** Whether the plugin has asked for the extension that tells the revision of a batch. */
bool outlet_has_revisions(const struct outlet *outlet);
/** Sets the revision of the batches that follow. At first it is the current one. */
void outlet_set_revision(struct outlet *outlet, int revision);
/** As outlet_write, for a batch under an intent. */
enum status outlet_write_intent(struct outlet *outlet, leat_batch *batch,
                                struct outlet_rejecter rejecter, struct error *error);

#endif
