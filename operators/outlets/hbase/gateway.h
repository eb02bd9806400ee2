/* SPDX-License-Identifier: Apache-2.0 */
/* Gateway: the three requests to HBase's REST gateway, and the meaning of their answers. */
#ifndef LEAT_HBASE_GATEWAY_H
#define LEAT_HBASE_GATEWAY_H

#include "http_base/transfer.h"

/** All zero at first. It must not move. Only gateway.c writes it. */
struct gateway {
    struct web_service service;
    struct web_transfer transfer;
    const char *table, *family;
    bool keeps_deleted_cells;
};

/** Reads the parameters, and connects to nothing. With `checks`, a `url` that is a placeholder
 * passes. Call gateway_finish in any case. */
leat_status gateway_init(struct gateway *gateway, leat_context *ctx, bool checks);
void gateway_finish(struct gateway *gateway);

/* These return LEAT_OK, LEAT_ERR_RETRY or LEAT_ERR_FATAL. */

/** Makes sure that the family exists, and that its timestamps decide which write wins. */
leat_status gateway_read_schema(struct gateway *gateway, leat_context *ctx, int64_t deadline_ms);
/** `cells` is a CellSet in JSON. */
leat_status gateway_put(struct gateway *gateway, leat_context *ctx, leat_bytes cells,
                        int64_t deadline_ms);
/** Deletes the row's cells of the family, up to the timestamp. */
leat_status gateway_delete(struct gateway *gateway, leat_context *ctx, leat_bytes row,
                           int64_t timestamp, int64_t deadline_ms);

#endif
