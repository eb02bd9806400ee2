/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a shipped plugin print the parts of a message in the language of the job, as base/wording.h
 * describes. This is an extension, and no part of the ABI. The context may be NULL.
 */
#ifndef LEAT_RECORD_WORDING_H
#define LEAT_RECORD_WORDING_H

#include "leat/operator.h"

#include <string.h>

#define LEAT_WORDING "leat.wording/1"

/** A printed part. It is returned by value, so pass its `text` on within the same expression. */
struct leat_words {
    char text[400];
};

/** A value that is cast, as a message describes it. */
struct leat_misfit {
    leat_bytes sql;  /* This is the cast. */
    leat_bytes text; /* It is null if the value is a number. */
    double number;
};

/** Only a job in SQL has this extension. A sink plugin has only the first two functions. */
struct leat_wording {
    bool (*is_view)(const char *node);
    struct leat_words (*advise)(const char *node, const char *key, const char *value);
    struct leat_words (*origins)(const char *node);
    /** Gives what the user has written for a piece of the node's generated SQL. */
    struct leat_words (*spell)(leat_context *, leat_bytes sql);
    /** Gives the advice for a value that does not fit a declared column, or "" if it is none. */
    struct leat_words (*advise_on_column)(leat_context *, const struct leat_misfit *);
};

/** Returns NULL for a job in JSON. */
static inline const struct leat_wording *leat_wording(leat_context *ctx)
{
    return ctx == NULL ? NULL : leat_extension(ctx, LEAT_WORDING);
}

/** Gives the words for the job's language. Both may be formats with the same arguments. */
#define leat_words_either(ctx, json, sql) (leat_wording(ctx) != NULL ? (sql) : (json))

/** The advice for a password that stands in another parameter. */
#define leat_words_password(ctx)                                                                   \
    leat_words_either(ctx, "give \"password\" beside it, like {\"file\": \"secrets/shop\"}",       \
                      "write params.password.file = 'secrets/shop'")

/** Whether the compiler of SQL has made the node, so that the user has not written its keys. */
static inline bool leat_is_view(leat_context *ctx)
{
    return leat_wording(ctx) != NULL && leat_wording(ctx)->is_view(leat_node(ctx));
}

/** Gives the advice to set a key of this node. A job in JSON gets the words `json`. */
static inline struct leat_words leat_words_advise(leat_context *ctx, const char *key,
                                                  const char *value, const char *json)
{
    if (leat_wording(ctx) != NULL) {
        return leat_wording(ctx)->advise(leat_node(ctx), key, value);
    }
    struct leat_words words;
    (void)snprintf(words.text, sizeof words.text, "%s", json);
    return words;
}

/** Gives a piece of the node's SQL as the user has written it. A job in JSON gets it in `quote`. */
static inline struct leat_words leat_spell(leat_context *ctx, const char *sql, const char *quote)
{
    if (leat_is_view(ctx)) {
        return leat_wording(ctx)->spell(ctx, (leat_bytes){sql, strlen(sql)});
    }
    struct leat_words words;
    (void)snprintf(words.text, sizeof words.text, "%s%.200s%s", quote, sql, quote);
    return words;
}

#endif
