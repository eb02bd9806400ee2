/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Store format: lets a shipped operator go on with the stores of its earlier releases. It is an
 * extension, and no part of the ABI: raise the number when it changes.
 *
 * The descriptor has the highest format that the operator reads. A store keeps its lower number
 * until the operator raises it, so an earlier release can still run a node that wrote nothing new.
 */
#ifndef LEAT_RECORD_STORE_FORMAT_H
#define LEAT_RECORD_STORE_FORMAT_H

#include "leat/operator.h"

#define LEAT_STORE_FORMAT "leat.store_format/2"

struct leat_store_format {
    void (*declare_older)(leat_context *);
    leat_status (*raise)(leat_store *, uint32_t);
};

/** First in init, and by the parameters alone: the operator also reads all lower formats of its
 *  stores. */
static inline void leat_declare_older_formats(leat_context *ctx)
{
    const struct leat_store_format *format = leat_extension(ctx, LEAT_STORE_FORMAT);
    if (format != NULL) {
        format->declare_older(ctx);
    }
}

/** In a callback that writes what lower formats lack: gives the store at least this format.
 *  It costs a read, and is undone with the callback. An earlier release then stops at this store,
 *  but only if it declares the store too, and while the store is not empty. */
static inline leat_status leat_raise_format(leat_context *ctx, leat_store *store, uint32_t number)
{
    const struct leat_store_format *format = leat_extension(ctx, LEAT_STORE_FORMAT);
    return format != NULL
               ? format->raise(store, number)
               : leat_fail(ctx, LEAT_ERR_FATAL, "this operator needs the Leat that it came with");
}

#endif
