/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements the leat_declare_ functions, by which an operator describes its ports, its state and
 * its use of time in init. Every init has its arguments checked. The dry run also records them.
 *
 *   dry run    a call of init and close on empty stores, while the job is loaded
 *   plan       what Leat derives from all declarations, such as where to sort or repartition
 *   part       a node that Leat adds for a clause of a node, such as `where`, under the same name
 *   signature  a number that stands for the meaning of a node's stored values
 */
#include "task/program/declare.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "record/extensions/notes.h"
#include "task/stores/kept_signatures.h"
#include "task/task.h"
#include "task/time/closed_time.h"
#include "task/time/late_records.h"
#include "task/warnings/guards.h"
#include "task/work.h"
#include "topology/sql_facts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    INPUT_FLAGS = LEAT_PORT_TABLE | LEAT_PORT_NEEDS_ORDER | LEAT_PORT_ADDS_UP | LEAT_PORT_ANY_KEY,
    OUTPUT_FLAGS = LEAT_PORT_TABLE | LEAT_PORT_KEEPS_KEY | LEAT_PORT_AT_CLOSE,
    NODE_FLAGS = LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | LEAT_NODE_PURE | NODE_READS_POSITION |
                 NODE_READS_CALENDAR | NODE_READS_TOPIC | NODE_IS_STRICT | NODE_FINDS_LATE_ROWS |
                 NODE_SENDS_REQUESTS | NODE_IGNORES_TIES | NODE_COMPUTES_KEY | NODE_IS_INTERNAL |
                 NODE_MIRRORS_SINK | NODE_TAKES_MERGED | NODE_FILTERS | NODE_QUERIES_AT_TIMERS |
                 NODE_STATE_BY_FIELD | NODE_HAS_PRIMARY_KEY | NODE_REWRITES_ROWS |
                 NODE_WRITES_JOINED_KEYS
};

/* Returns where a declaration is recorded, or NULL outside the dry run. It fails the task outside
   init. */
static struct declared *declared_of(const leat_context *context, const char *call)
{
    const struct instance *instance = context->instance;
    if (instance->phase != INSTANCE_INIT) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "%s is not allowed here (see operator.h for when each call is)", call);
        return NULL;
    }
    return instance->task->program->declaring;
}

void declare_time(leat_context *context, leat_time_use use, uint32_t port)
{
    struct instance *instance = context->instance;
    (void)declared_of(context, "leat_declare_time");
    if (instance->keyed != NULL && (use == LEAT_TIME_UNUSED || use == LEAT_TIME_EXPIRES)) {
        /* This replaces the host's assumption that the timers of a keyed operator give results. */
        instance->time_use.releases = false;
    } else if (use != LEAT_TIME_ASSIGNS) {
        (void)instance_may_call(instance, "leat_declare_time", "no declaration");
    }
    uint32_t ports = use == LEAT_TIME_LOOKUP    ? instance->plugin->input_count
                     : use == LEAT_TIME_ASSIGNS ? instance->plugin->output_count
                                                : 1;
    if (use < LEAT_TIME_UNUSED || use > LEAT_TIME_ASSIGNS || port >= ports ||
        port >= GRAPH_TIME_PORTS) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_time has no use %d with port %u", use, port);
    } else if (instance->phase == INSTANCE_INIT) {
        struct graph_time_use *time =
            &instance->time_use; /* Each task compares it with the plan. */
        time->declared = true;
        time->expires |= use == LEAT_TIME_EXPIRES;
        time->releases |= use == LEAT_TIME_RELEASES;
        time->unused = !time->releases && (time->unused || use == LEAT_TIME_UNUSED);
        time->lookups |= use == LEAT_TIME_LOOKUP ? UINT64_C(1) << port : 0;
        time->assigns |= use == LEAT_TIME_ASSIGNS ? UINT64_C(1) << port : 0;
    }
}

void declare_input(leat_context *context, uint32_t input, uint32_t flags, int64_t grace_ms)
{
    struct instance *instance = context->instance;
    struct declared *declared = declared_of(context, "leat_declare_input");
    (void)instance_may_call(instance, "leat_declare_input", "no declaration");
    instance->declarations += 1;
    if (input >= instance->plugin->input_count || (flags & ~(uint32_t)INPUT_FLAGS) != 0 ||
        grace_ms < -1) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_input needs an input below %u, flags of an input and a "
                        "grace_ms of at least -1; found %u, %u and %" PRId64,
                        instance->plugin->input_count, input, flags, grace_ms);
    } else if (declared != NULL) {
        declared->has_input = true;
        declared->inputs[input].flags |= flags;
        declared->inputs[input].grace_ms = grace_ms;
    }
}

void declare_output(leat_context *context, uint32_t output, uint32_t flags, int64_t delay_ms)
{
    struct instance *instance = context->instance;
    struct declared *declared = declared_of(context, "leat_declare_output");
    instance->declarations += 1;
    if (output >= instance->plugin->output_count || (flags & ~(uint32_t)OUTPUT_FLAGS) != 0 ||
        delay_ms < 0) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_output needs an output below %u, flags of an output and a "
                        "delay_ms of at least 0; found %u, %u and %" PRId64,
                        instance->plugin->output_count, output, flags, delay_ms);
    } else if (declared != NULL) {
        declared->outputs[output].flags |= flags;
        declared->outputs[output].delay_ms = delay_ms;
    }
}

void declare_flags(leat_context *context, uint32_t flags)
{
    struct instance *instance = context->instance;
    struct declared *declared = declared_of(context, "leat_declare_flags");
    if ((flags & (NODE_IS_STRICT | NODE_READS_TOPIC | NODE_READS_CALENDAR)) ==
        0) { /* `over` declares these. */
        (void)instance_may_call(instance, "leat_declare_flags", "no declaration");
    }
    if ((flags & ~(uint32_t)NODE_FLAGS) != 0) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_flags needs LEAT_NODE_ flags; found %u", flags);
        return;
    }
    instance->flags |= flags;
    loans_note_flags(instance);
    if (declared != NULL) {
        declared->flags |= flags;
    }
}

/* Copies `text` to `*kept` as one line without secrets, unless `*kept` is already set. */
static void keep_text(char **kept, const char *text)
{
    if (*kept != NULL || text == NULL) {
        return;
    }
    *kept = memory_format("%.1024s", text);
    log_clean(*kept);
}

void declare_note(leat_context *context, const char *text)
{
    struct declared *declared = declared_of(context, "leat_declare_note");
    if (declared != NULL) {
        keep_text(&declared->note, text);
    }
}

/* Returns the stored form of a state signature, which is never 0. The hash includes the plugin's
   name, so that two plugins may use the same numbers. Existing state depends on this formula. */
static uint32_t host_signature(const struct plugin *plugin, uint32_t signature)
{
    const char *name = plugin->descriptor.name;
    uint8_t number[4];
    put_u32(number, signature);
    uint32_t mixed = hash_crc32c(hash_crc32c(0, name, strlen(name)), number, sizeof number);
    return mixed == 0 ? 1 : mixed;
}

static void keep_signature(const struct instance *instance, struct graph_signature *kept,
                           uint32_t signature, const uint32_t *older, uint32_t older_count)
{
    free(kept->older);
    free(kept->former);
    *kept = (struct graph_signature){
        host_signature(instance->plugin, signature),
        memory_allocate(((size_t)older_count + 1) * sizeof *kept->older), older_count,
        .plugin = kept->plugin, .layout_hash = kept->layout_hash};
    for (uint32_t i = 0; i < older_count; i++) {
        kept->older[i] = host_signature(instance->plugin, older[i]);
    }
}

void declare_state(leat_context *context, uint32_t signature, const uint32_t *older,
                   uint32_t older_count)
{
    struct instance *instance = context->instance;
    struct declared *declared = declared_of(context, "leat_declare_state");
    instance->declarations += 1;
    const leat_keyed_operator *keyed = &instance->plugin->keyed;
    if (keyed->state_format != 0 && keyed->members == NULL && keyed->upgrade == NULL) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_state takes the place of \"state_format\"; remove that "
                        "member, and make its number a part of the signature, or add \"upgrade\"");
    } else if (older == NULL && older_count > 0) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "leat_declare_state needs %u older signatures; found NULL", older_count);
    } else if (declared != NULL) {
        keep_signature(instance, &declared->signature, signature, older, older_count);
    }
}

/* The signature is a number for the plugin and its `state_format`, plus the size of the struct.
   Existing state depends on this formula. */
uint32_t declare_keyed_signature(const struct plugin *plugin, uint32_t format, uint32_t size)
{
    uint32_t mixed = hash_crc32c(host_signature(plugin, format), "keyed", 5);
    return 1 + mixed % (UINT32_MAX - PLUGIN_STATE_LIMIT) + size;
}

static uint32_t hash_layout(const struct plugin *plugin)
{
    struct buffer text = {0};
    layout_print(&plugin->layout, &text);
    bool converts = plugin->layout.member_count > 0 || plugin->keyed.upgrade != NULL;
    uint32_t hash = converts ? hash_crc32c(0, text.data, text.size) : 0;
    buffer_finish(&text);
    return hash;
}

void declare_keyed(leat_context *context)
{
    struct instance *instance = context->instance;
    struct declared *declared = instance->task->program->declaring;
    const struct plugin *plugin = instance->plugin;
    instance->time_use.keyed = true;
    instance->time_use.broadcasts = plugin->keyed.broadcast != NULL;
    instance->declarations += 1;
    if (declared != NULL) {
        declared->signature = (struct graph_signature){
            .value = declare_keyed_signature(plugin, plugin->layout.format, plugin->layout.size),
            .keyed = true,
            .plugin = plugin,
            .layout_hash = hash_layout(plugin)};
    }
}

void declare_reader(leat_context *context,
                    leat_status (*read)(void *, leat_context *, leat_bytes, leat_bytes))
{
    struct declared *declared = declared_of(context, "leat_declare_reader");
    (void)instance_may_call(context->instance, "leat_declare_reader", "\"show\"");
    context->instance->read = read;
    if (declared != NULL) {
        declared->readable = read != NULL;
    }
}

void declare_split(leat_context *context, leat_find_key_fn *find_key)
{
    struct declared *declared = declared_of(context, "leat_declare_split");
    (void)instance_may_call(context->instance, "leat_declare_split", "no declaration");
    context->instance->find_key = find_key;
    if (declared != NULL) {
        declared->tells_keys = true;
    }
}

/* Records which parts the operator wants the plan to add to its node. */
static void ask_for_parts(leat_context *context, uint32_t flags, int64_t order_ms)
{
    struct declared *declared = declared_of(context, "leat_declare_parts");
    if (declared != NULL) {
        declared->parts |= flags;
        declared->order_ms = order_ms > 0 ? order_ms : 0;
    }
}

/* Records why the plan must refuse the file. */
static void keep_demand(leat_context *context, const char *text)
{
    struct declared *declared = declared_of(context, "leat_demand");
    if (declared != NULL) {
        keep_text(&declared->demand, text);
    }
}

/* Returns whether the node's records may come over several paths and are not sorted. */
static bool is_mixed(leat_context *context)
{
    const struct instance *instance = context->instance;
    const struct graph_node *node = instance->graph_node;
    const struct task *task = instance->task;
    return instance->phase == INSTANCE_CALLBACK && instance->config->owner == NULL &&
           !node->has_ordered_input && !node->waiting.sorter &&
           !graph_has_one_path(task->program->graph, instance->node, task->partitions);
}

static bool has_by(leat_context *context)
{
    const struct instance *instance = context->instance;
    const struct config_clauses *by = &instance->config->by;
    const char *input = instance->plugin->inputs[instance->input].name;
    bool found = false;
    for (size_t i = 0; i < by->count; i++) {
        found |= by->items[i].port == NULL || strcmp(by->items[i].port, input) == 0;
    }
    return found;
}

static bool fails_late(leat_context *context)
{
    return late_records_fail(context->instance);
}

static bool stops_at_failure(leat_context *context)
{
    const struct instance *instance = context->instance;
    return instance->config->on_error == CONFIG_ON_ERROR_FAIL &&
           instance->task->program->config->dead_letter == NULL;
}

static bool skips_failures(leat_context *context)
{
    return context->instance->config->on_error == CONFIG_ON_ERROR_SKIP;
}

static const char *failure_text(leat_context *context)
{
    return context->instance->fail_text;
}

static bool job_stops_at_failure(leat_context *context)
{
    const struct task *task = context->instance->task;
    bool stops = task->program->config->on_error == CONFIG_ON_ERROR_FAIL;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        stops &= instance->config->on_error == CONFIG_ON_ERROR_FAIL &&
                 instance->config->retries == 0 &&
                 (instance->graph_node->flags & NODE_SENDS_REQUESTS) == 0;
    }
    return stops;
}

static bool is_strict(leat_context *context)
{
    const struct instance *instance = context->instance;
    return late_records_is_strict(instance) &&
           (instance->phase != INSTANCE_CALLBACK || instance->graph_node->disorder.in_partition ||
            instance->is_out_of_order);
}

/* Counts a record as filtered in the node's metrics. */
static void count_filtered(leat_context *context)
{
    const struct instance *instance = context->instance;
    if (instance->phase == INSTANCE_CALLBACK) {
        meters_add(instance->task->meters, meter_slot(instance->node, METER_FILTERED), 1);
    }
}

/* Records the parameters that the node's signature depends on. */
static void keep_state_parameters(leat_context *context, const char *names)
{
    struct declared *declared = declared_of(context, "leat_name_state_parameters");
    if (declared != NULL) {
        declared->signature.parameters = names;
    }
}

/* Records the id field: order matters to the operator only among records with the same id. If the
   node is repartitioned by that field, the key is the id, which saves a scan of the value. */
static void keep_id_field(leat_context *context, const char *path)
{
    const struct config_clauses *by = &context->instance->config->by;
    bool is_key = by->count == 1 && by->items->given.value.item_count == 1 &&
                  strcmp(by->items->given.value.items[0], path) == 0;
    context->instance->id_field = is_key ? NULL : path;
}

static void keep_premise(leat_context *context, int64_t premise, bool differs, const char *loss)
{
    struct declared *declared = declared_of(context, "leat_declare_premise");
    context->instance->has_other_premise = differs;
    if (declared != NULL) {
        declared->signature.premise = premise;
        declared->signature.premise_loss = loss;
    }
}

const struct leat_parts declare_parts = {ask_for_parts,
                                         keep_demand,
                                         is_mixed,
                                         count_filtered,
                                         keep_state_parameters,
                                         keep_id_field,
                                         has_by,
                                         fails_late,
                                         is_strict,
                                         keep_premise,
                                         stops_at_failure,
                                         job_stops_at_failure,
                                         skips_failures,
                                         failure_text};

static void keep_changed_meaning(leat_context *context, const char *text)
{
    struct declared *declared = declared_of(context, "leat_declare_changed_meaning");
    if (declared != NULL) {
        text_list_add(&declared->changed_meanings, memory_text(text));
    }
}

static void keep_outline(leat_context *context, uint32_t outline, const uint32_t *former,
                         uint32_t count)
{
    const struct plugin *plugin = context->instance->plugin;
    struct declared *declared = declared_of(context, "leat_declare_outline");
    if (declared == NULL) {
        return;
    }
    struct graph_signature *signature = &declared->signature;
    signature->outline = host_signature(plugin, outline);
    signature->former = memory_resize(signature->former, ((size_t)count + 1) * sizeof *former);
    signature->former_count = count;
    for (uint32_t i = 0; i < count; i++) {
        signature->former[i] = host_signature(plugin, former[i]);
    }
}

static bool wants_outline(leat_context *context)
{
    return declared_of(context, "leat_wants_outline") != NULL;
}

static const struct leat_former_sql *former_sql(leat_context *context)
{
    const struct sql_facts *sql = context->instance->task->program->config->sql;
    return sql == NULL ? NULL : sql->former_sql;
}

/* A part has the signature of its node. */
static bool has_kept(leat_context *context, uint32_t signature)
{
    struct task *task = context->instance->task;
    const struct graph_node *owner =
        &task->program->graph->nodes[context->instance->graph_node->owner];
    return kept_signatures_have(
        task, owner->name, host_signature(task->program->plugins[owner->config_index], signature));
}

static void keep_key_form(leat_context *context, const struct leat_key_form *form)
{
    struct declared *declared = declared_of(context, "declare_key_form");
    if (declared != NULL) {
        declared->key_form = *form;
    }
}

const struct leat_upgrade declare_upgrade = {keep_changed_meaning, keep_outline, wants_outline,
                                             former_sql,           has_kept,     keep_key_form};

/* Records which of the operator's timer ids Leat treats specially, such as those that expire
   state. */
static void keep_timer_roles(leat_context *context, const struct leat_timer_roles *roles)
{
    (void)declared_of(context, "leat_declare_timer_roles");
    context->instance->time_use.timers = *roles;
    context->instance->time_use.shipped = true;
}

static void note_user_timers(leat_context *context)
{
    (void)declared_of(context, "leat_declare_user_timers");
    context->instance->time_use.user_timers = true;
}

/* Returns the time up to which the node's timers have fired, or a negative value if there is
   none. */
static int64_t fired_time(leat_context *context)
{
    const struct instance *instance = context->instance;
    return instance_time(instance, node_times_fired(instance->task->times, instance->node));
}

static int64_t closed_time(leat_context *context)
{
    const struct instance *instance = context->instance;
    int64_t least_ms = instance->closed.least_seen_ms;
    return least_ms > 0 ? least_ms - instance->graph_node->time_use.timers.grace_ms : INT64_MIN;
}

static void note_timer(leat_context *context, int64_t time_ms)
{
    closed_time_note_timer(context->instance, time_ms);
}

const struct leat_timer_roles_extension declare_timer_roles = {
    keep_timer_roles, fired_time, note_user_timers, closed_time, note_timer};

/* Records a field that the operator uses, and how. */
static void keep_field(leat_context *context, enum leat_field_use use, const char *name,
                       const char *text)
{
    struct declared *declared = declared_of(context, "leat_declare_field");
    if (declared != NULL) {
        declared->fields =
            memory_resize(declared->fields, (declared->field_count + 1) * sizeof *declared->fields);
        declared->fields[declared->field_count++] =
            (struct declared_field){use, memory_text(name), memory_text(text)};
    }
}

/* Records that an output passes the fields of the input on. */
static void pass_fields(leat_context *context, uint32_t output)
{
    struct declared *declared = declared_of(context, "leat_declare_passes_fields");
    if (declared != NULL && output < declared->output_count) {
        declared->outputs[output].passes_fields = true;
    }
}

const struct leat_fields declare_fields = {keep_field, pass_fields};
