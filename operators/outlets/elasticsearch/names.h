/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names: what the names that the sink writes to stand for. An id is unique only within one backing
 * index, so behind a name that rolls over, a repeated record can become a second document.
 */
#ifndef LEAT_ELASTICSEARCH_NAMES_H
#define LEAT_ELASTICSEARCH_NAMES_H

#include "http_base/transfer.h"

struct name {
    char *text;
    char *index;    /* the one index that it stands for; NULL: several, or nobody knows */
    bool is_stream; /* It is a data stream, which takes only `create`. */
};

/** All zero at first, but for the first two fields. */
struct names {
    bool may_double;    /* `delivery` is at_least_once. */
    bool replaces;      /* The sink has an `id`. */
    struct name *known; /* sorted */
    size_t count;
};

void names_finish(struct names *names);
void names_forget(struct names *names);
/** NULL if the server must be asked. The result is valid until names_resolve. */
const struct name *names_find(const struct names *names, const char *text);
/** Asks the server, so that names_find knows the name after LEAT_OK. LEAT_ERR_FATAL: the name does
 * not allow the sink's `delivery`, or the set-up is at fault. */
leat_status names_resolve(struct names *names, leat_context *ctx, struct web_transfer *transfer,
                          const char *text, int64_t deadline_ms);
/** Whether the name was thought to stand for another index than the one that has got an action. */
bool names_has_moved(const struct names *names, const char *text, leat_bytes index);
/** Warns of such a name, and finds out what has become of it. It fails as names_resolve does. */
leat_status names_follow(struct names *names, leat_context *ctx, struct web_transfer *transfer,
                         const char *text, int64_t deadline_ms);
/** For `check --online`. `text` is NULL if the records decide the name. */
leat_status names_probe(const struct names *names, leat_context *ctx, struct web_transfer *transfer,
                        const char *text, int64_t deadline_ms);

#endif
