/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads, checks and writes the *format* of each store: the number that its operator gives to the
 * layout of the data. It is kept in the task's FORMAT_TABLE, so that an upgraded operator does not
 * misread old data. An operator may declare that it also reads older formats, and then raises the
 * stored number itself.
 */
#include "task/stores/store_format.h"

/* This flag says that the operator also reads older formats of its stores. It is kept with the
   LEAT_NODE_ flags, which are copied to the graph when the job is planned. */
enum { NODE_OLDER_FORMATS = 1 << 30 };

enum status store_format_read(const struct task *task, const struct task_table *table,
                              uint32_t *format, struct error *error)
{
    struct store_table *formats = task->tables[FORMAT_TABLE].table;
    struct bytes value = {0};
    enum status status = formats == NULL ? STATUS_NOT_FOUND
                                         : store_get(formats, bytes_of(table->name), &value, error);
    *format = status == STATUS_OK && value.size == 4 ? get_u32(value.data) : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Returns whether the operator can read a stored format. It looks at the flags of both the instance
   and the graph: recovery asks before any init, and the graph that a state query uses (reader.h)
   has no flags. */
bool store_format_fits(const struct task *task, const struct task_table *table, uint32_t format)
{
    for (size_t i = 0; format < table->format && i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
            if (&task->tables[instance->stores[s].table] == table) {
                return ((instance->flags | instance->graph_node->flags) & NODE_OLDER_FORMATS) != 0;
            }
        }
    }
    return format == table->format;
}

static enum status write_format(struct task *task, const struct task_table *table, uint32_t format,
                                struct error *error)
{
    uint8_t number[4];
    put_u32(number, format);
    struct bytes value = {number, sizeof number};
    return task_put(task, FORMAT_TABLE, bytes_of(table->name),
                    format == 0 ? (struct bytes){0} : value, error);
}

enum status store_format_write(struct task *task, const struct task_table *table,
                               struct error *error)
{
    return write_format(task, table, table->format, error);
}

/* Notes that the operator also reads older formats. Operators call it in init. */
static void declare_older(leat_context *context)
{
    struct instance *instance = context->instance;
    struct declared *declared = instance->task->program->declaring;
    ensure(instance->phase == INSTANCE_INIT);
    instance->flags |= NODE_OLDER_FORMATS;
    if (declared != NULL) {
        declared->flags |= NODE_OLDER_FORMATS;
    }
}

/* Records that the store's data have at least this format, in the running transaction. */
static leat_status raise_format(leat_store *store, uint32_t format)
{
    struct task *task = store->instance->task;
    const struct task_table *table = &task->tables[store->table];
    ensure(store->instance->phase == INSTANCE_CALLBACK && format <= table->format);
    uint32_t held = 0;
    struct error error;
    enum status status = task->abort_reason;
    if (status == STATUS_OK && store_format_read(task, table, &held, &error) != STATUS_OK) {
        status = task_store_failed(task, &error);
    }
    if (status == STATUS_OK && held < format) {
        status = write_format(task, table, format, &error);
    }
    return status == STATUS_OK ? LEAT_OK : status == STATUS_FATAL ? LEAT_ERR_FATAL : LEAT_ERR_RETRY;
}

const struct leat_store_format store_format_extension = {declare_older, raise_format};
