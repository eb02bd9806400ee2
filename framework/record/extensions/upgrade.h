/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What shipped operators tell and ask so that a job can go on with its state after an expression
 * has changed its meaning or its text. It is an extension, and no part of the ABI.
 *
 *   outline  a hash of all that a node's signature covers, but for the texts of its expressions.
 *            `run --keep-state` accepts state of another signature only with the same outline.
 */
#ifndef LEAT_RECORD_UPGRADE_H
#define LEAT_RECORD_UPGRADE_H

#include "leat/operator.h"

#define LEAT_UPGRADE "leat.upgrade/1"

/** A piece of SQL that the compiler of a job generates, and what 0.6.0 had in its place. */
struct leat_former_sql {
    const struct leat_former_sql *next;
    const char *generated, *former;
};

enum leat_stored_key {
    LEAT_STORED_KEY_PLAIN,
    LEAT_STORED_KEY_OTHER,
    LEAT_STORED_KEY_SPACED, /* No expression gives this key or the next one any more. */
    LEAT_STORED_KEY_QUOTED
};

/** With this, the host finds a key that 0.6.0 has stored and that `by` no longer gives. */
struct leat_key_form {
    enum leat_stored_key (*examine)(const char *letters, leat_bytes key);
    char letters[64], former[160]; /* `former` says how to write the old keys. */
};

/** A sink plugin has only the first function, and only while it is opened to be asked. */
struct leat_upgrade {
    void (*declare_changed_meaning)(leat_context *, const char *text);
    void (*declare_outline)(leat_context *, uint32_t outline, const uint32_t *former,
                            uint32_t count);
    bool (*wants_outline)(leat_context *);
    const struct leat_former_sql *(*former_sql)(leat_context *);
    bool (*has_kept)(leat_context *, uint32_t signature);
    void (*declare_key_form)(leat_context *, const struct leat_key_form *);
};

/** In init. Names a construct of the node that meant something else in 0.6.0. The text says what it
 *  means now, and how to write the old meaning. It is copied. */
static inline void leat_declare_changed_meaning(leat_context *ctx, const char *text)
{
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    if (upgrade != NULL) {
        upgrade->declare_changed_meaning(ctx, text);
    }
}

/** In init. Only the init that precedes the plan needs to declare an outline. */
static inline bool leat_wants_outline(leat_context *ctx)
{
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    return upgrade != NULL && upgrade->wants_outline(ctx);
}

/** Returns the first such piece of the job, or NULL. */
static inline const struct leat_former_sql *leat_former_sql(leat_context *ctx)
{
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    return upgrade == NULL ? NULL : upgrade->former_sql(ctx);
}

/** In init, after leat_declare_state. 0.6.0 has committed no outline, so `former` lists signatures
 *  that differ from the node's only in how that release spelled the expressions. It is copied. */
static inline void leat_declare_outline(leat_context *ctx, uint32_t outline, const uint32_t *former,
                                        uint32_t count)
{
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    if (upgrade != NULL) {
        upgrade->declare_outline(ctx, outline, former, count);
    }
}

/** Returns whether `run --keep-state` has ever accepted the node's state of this signature. */
static inline bool leat_has_kept(leat_context *ctx, uint32_t signature)
{
    const struct leat_upgrade *upgrade = leat_extension(ctx, LEAT_UPGRADE);
    return upgrade != NULL && upgrade->has_kept(ctx, signature);
}

#endif
