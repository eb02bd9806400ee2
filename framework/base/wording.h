/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wording: prints the parts of a message in the language of the job, which is JSON or SQL. A
 * message is built once, from these parts and from quoted data, and nothing rewrites it afterwards.
 * Where SQL needs other advice, the place that knows the cause chooses it with wording_is_view.
 *
 * A process has one job, whose language is set before other threads exist. Any thread may print.
 */
#ifndef LEAT_BASE_WORDING_H
#define LEAT_BASE_WORDING_H

#include "record/extensions/wording.h"

#include <stdbool.h>
#include <stddef.h>

/** A node of a job in SQL, and the statement that it comes from. */
struct wording_statement {
    const char *node;
    const char *section; /* This is "sources", "operators", "repartitions" or "sinks". */
    const char *kind;    /* The statement creates a "source", "view", "operator" or "sink", */
    const char *name;    /* and has this name. */
    const char *origins; /* The declarations of its stream, as in: source "a" and operator "b". */
    bool is_generated;   /* The compiler has chosen its keys. */
    bool has_own_order;  /* The compiler does not take its `order` from a WATERMARK. */
};

/** Makes SQL the language. The statements must last as long as the process. */
void wording_use_sql(const struct wording_statement *statements, size_t count);
bool wording_is_sql(void);
/** Returns NULL for a job in JSON, and for a node that the file does not have. */
const struct wording_statement *wording_find(const char *node);
/** Whether the compiler of SQL has made the node, so that the user has not written it. */
bool wording_is_view(const char *node);

/** Gives the words for the job's language. Both may be formats with the same arguments. */
#define wording_either(json, sql) (wording_is_sql() ? (sql) : (json))
/** Gives a constant key, which only JSON quotes. */
#define wording_key(key) wording_either("\"" key "\"", key)
/** Joins parts to a larger one. */
struct leat_words wording_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The comments below show JSON, and then SQL. JSON has only the last part of a key such as
   "params.ttl". A value is quoted unless it is true, false or a number. */

/** node "v_groups"; view "v" */
struct leat_words wording_node(const char *node);
/** "v_groups"; view "v" */
struct leat_words wording_name(const char *node);
/** the source; source "a" and source "b", which are the node itself or declare its stream */
struct leat_words wording_origins(const char *node);
/** "idle": "5s"; idle = '5s' */
struct leat_words wording_setting(const char *key, const char *value);
/** "order": "time" on "n"; SET operators.n.order = 'time', or for a node that the user has declared
 *  order = 'time' in the WITH of operator "n". A view takes `grace` and `history` from the
 *  interval in a WATERMARK. */
struct leat_words wording_setting_on(const char *node, const char *key, const char *value);
/** The same in a message about that node: "order": "time" on this node */
struct leat_words wording_setting_here(const char *node, const char *key, const char *value);
/** set "order": "5s" on this node; write INTERVAL '5' SECOND in the WATERMARK of source "s", where
 *  that decides how long the node waits, and else as wording_setting_on */
struct leat_words wording_advise(const char *node, const char *key, const char *value);
/** "timestamp_unit" of the source; timestamp_unit in the WITH of source "s" */
struct leat_words wording_source_key(const char *node, const char *key);
/** set "max_ahead" of the source to "1h"; write max_ahead = '1h' in the WITH of source "s" */
struct leat_words wording_advise_source(const char *node, const char *key, const char *value);
/** set "idle_advance"; write SET idle_advance = '1m' */
struct leat_words wording_advise_job(const char *key, const char *example);

#endif
