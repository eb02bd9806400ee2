/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Type watch: warns of a field whose type in a record makes SQL compute something else than was
 * probably meant. pitfalls.h finds the fields. Whoever reads one as a value of SQL reports its type
 * here, so a watch needs no scan of its own.
 */
#ifndef LEAT_OPERATORS_TYPE_WATCH_H
#define LEAT_OPERATORS_TYPE_WATCH_H

#include "leat/json.h"

/** What a field holds. */
enum holds {
    HOLDS_INTEGER = 1,
    HOLDS_REAL = 2,
    HOLDS_NUMBER_IN_STRING = 4,
    HOLDS_DATE_IN_STRING = 8,
    HOLDS_NUMBER = HOLDS_INTEGER | HOLDS_REAL,
    HOLDS_STRING = HOLDS_NUMBER_IN_STRING | HOLDS_DATE_IN_STRING
};

struct type_watch {
    unsigned wanted; /* The flags of `enum holds` that may still lead to a warning. */
    char name[];     /* The field as the user wrote it. */
};

/** Creates the watch if `*watch` is NULL, and adds to what it wants. Free it. False if memory is
 *  short. */
bool type_watch_want(struct type_watch **watch, leat_bytes name, unsigned wanted);
void type_watch_examine(struct type_watch *watch, leat_context *ctx, enum holds holds,
                        leat_bytes text);

/** Whether it would examine this HOLDS_INTEGER, HOLDS_REAL or HOLDS_STRING with the field's text,
 *  as scanned. Takes NULL. */
static inline bool type_watch_wants(const struct type_watch *watch, enum holds holds,
                                    leat_bytes text)
{
    /* A number or a date begins with a digit, a sign or a point. An empty string has its quote. */
    const char *first = text.data;
    return (holds != HOLDS_STRING || (*first >= '+' && *first <= '9')) && watch != NULL &&
           (watch->wanted & holds) != 0;
}

static inline void type_watch_report(struct type_watch *watch, leat_context *ctx, enum holds holds,
                                     leat_bytes text)
{
    if (type_watch_wants(watch, holds, text)) {
        type_watch_examine(watch, ctx, holds, text);
    }
}

#endif
