/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Template: a text with parameters such as :key and :value.id in it. The text is read once, so what
 * a value holds is never taken for a parameter or a % code.
 */
#ifndef LEAT_WEB_TEMPLATE_H
#define LEAT_WEB_TEMPLATE_H

#include "outlets/sql/query.h"

enum template_kind {
    TEMPLATE_NAME,  /* an id, a row key, an index or a path; the rules say how values are written */
    TEMPLATE_URL,   /* Parameters stand behind the host, and their values are percent-encoded. */
    TEMPLATE_HEADER /* Parameters stand behind the name, and their values are percent-encoded. */
};

struct template_rules {
    const char *label; /* the plugin's parameter that holds the text, for messages */
    enum template_kind kind;

    /* The rest is for TEMPLATE_NAME. */
    bool dated; /* %Y, %m, %d and %H are parts of the record's timestamp in UTC, and %% is %. */
    const char *null_text; /* It stands for a null or absent value. NULL makes a failed record. */
    /** Writes a value in at most three times its size, and returns the end; or returns NULL for a
     * failed record. `first`: nothing stands before the value. Without it values are copied. */
    char *(*encode)(char *to, leat_bytes value, bool first);
    const char *refusal; /* why `encode` refuses; it follows ":key in "index" " */
};

struct template;

/** Reads `text` and adds its parameters to `query`, which several templates may share. The rules
 * and the text outlive the template. Free it also after a failure. */
leat_status template_read(leat_context *ctx, const struct template_rules *rules, const char *text,
                          struct query *query, struct template **template);
/** Changes how values are written. The rules have the same `kind` and `dated` as before. */
void template_set_rules(struct template *template, const struct template_rules *rules);
/** Takes NULL. */
void template_free(struct template *template);
/** Whether the template has neither a parameter nor a % code. */
bool template_is_constant(const struct template *template);
/** Whether the template has a % code. */
bool template_is_dated(const struct template *template);

/** Puts in the values that query_bind gave. The text is scratch memory with a NUL behind it; its
 * data is NULL for a header with a null value. LEAT_ERR_RECORD: a value cannot stand there. */
leat_status template_fill(const struct template *template, leat_context *ctx,
                          const struct query_value *values, int64_t timestamp_ms, leat_bytes *text);

/** The size of "scheme://host:port" at the beginning of an address that has "://". */
size_t template_origin_size(const char *url);

#endif
