/* SPDX-License-Identifier: Apache-2.0 */
/* A sink plugin that appends values to a file. */
#include "leat/outlet.h"

static leat_status sink_open(leat_context *ctx, void **self)
{
    *self = fopen(leat_param_string(ctx, "file"), "a");
    return *self != NULL ? LEAT_OK : leat_fail(ctx, LEAT_ERR_FATAL, "the file cannot be opened");
}

static leat_status sink_write(void *self, leat_context *ctx, leat_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const leat_bytes value = batch->records[i].value;
        (void)fprintf(self, "%s %.*s\n", batch->to.topic, (int)value.size,
                      (const char *)value.data);
    }
    return fflush(self) == 0 ? LEAT_OK : leat_fail(ctx, LEAT_ERR_FATAL, "the write failed");
}

static void sink_close(void *self)
{
    (void)fclose(self);
}

static const leat_param params[] = {
    {"unused", LEAT_PARAM_INT, "0", ""}, {"file", LEAT_PARAM_STRING, NULL, ""}, {0}};
static const leat_outlet sink = {LEAT_OUTLET_SIZES, .name = "probe_sink", .params = params,
                                 .open = sink_open, .write = sink_write,  .close = sink_close};

LEAT_EXPORT const leat_outlet *leat_outlet_entry(void)
{
    return &sink;
}
