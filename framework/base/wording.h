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
};

/** Makes SQL the language. The statements must last as long as the process. */
void wording_use_sql(const struct wording_statement *statements, size_t count);
bool wording_is_sql(void);
/** Whether the compiler of SQL has made the node, so that the user cannot write most of its keys. */
bool wording_is_view(const char *node);

/** Gives the words for the job's language. Both may be formats with the same arguments. */
#define wording_either(json, sql) (wording_is_sql() ? (sql) : (json))
/** Gives a constant key, which only JSON quotes. */
#define wording_key(key) wording_either("\"" key "\"", key)
/** Joins parts to a larger one. */
struct leat_words wording_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The comments below show JSON, and then SQL. A key of "params" begins with "params.". A value is
   quoted unless it is true, false or a number. */

/** node "v_groups"; view "v" */
struct leat_words wording_node(const char *node);
/** "v_groups"; view "v" */
struct leat_words wording_name(const char *node);
/** the source; source "a" and source "b", which are the node itself or declare its stream */
struct leat_words wording_origins(const char *node);
/** "idle": "5s"; idle = '5s' */
struct leat_words wording_setting(const char *key, const char *value);
/** "order": "time" on "n"; SET operators.n.order = 'time', or for a node that the user has declared
 *  order = 'time' in the WITH of operator "n" */
struct leat_words wording_setting_on(const char *node, const char *key, const char *value);
/** The same in a message about that node: "order": "time" on this node */
struct leat_words wording_setting_here(const char *node, const char *key, const char *value);
/** INTERVAL '5' SECOND in the WATERMARK of source "s". That is how a view waits for late rows. */
struct leat_words wording_watermark(const char *node, const char *duration);

/** Call it before other threads exist. `translate` is as wording_of, and any thread may call it. */
void wording_set(char *(*translate)(const char *message));
/** Returns the message as it is shown. Free it. */
char *wording_of(const char *message);
/** Does the same within a buffer of that size. It takes no memory unless it translates. */
void wording_apply(char *message, size_t size);

#endif
