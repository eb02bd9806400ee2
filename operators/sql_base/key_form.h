/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives equal values of `by` equal bytes. In its *plain* form a number has no final zeros and no
 * needless exponent, and an object is compact and sorted by name. Stored keys depend on this.
 *
 * The *form* of an item of `by` says what becomes plain. It is one of these letters, or for
 * json_object and json_array one letter for each value, in brackets. The form of a key is those of
 * its items in a row.
 */
#ifndef LEAT_OPERATORS_KEY_FORM_H
#define LEAT_OPERATORS_KEY_FORM_H

#include "record/extensions/upgrade.h"

enum {
    FORM_KEPT = 'k',    /* The expression has one spelling for each value, or asks for the bytes. */
    FORM_NUMBERS = 'n', /* The expression has chosen the order of the names. */
    FORM_ALL = 'a',
    FORM_BARE_KEY = 'b' /* As FORM_KEPT. It is read from a key that may be a JSON string. */
};

enum { KEY_FORM_ITEM_SIZE = 40 };

struct node;

/** Writes the form of an item. A view has cast each value of a declared type to one spelling. */
void key_form_of(const struct node *item, bool is_view, char form[KEY_FORM_ITEM_SIZE]);
/** Makes the JSON of an item plain, in scratch memory. */
leat_status key_form_apply(leat_context *ctx, const char *form, leat_bytes *json);
/** Examines a key that 0.6.0 has stored under this form of a key. */
enum leat_stored_key key_form_examine(const char *form, leat_bytes key);

/** Returns whether the key of an item can differ from its plain form. */
static inline bool key_form_concerns(const char *form, leat_bytes json)
{
    const char *at = json.data;
    if (*form == FORM_KEPT || *form == FORM_BARE_KEY || at == NULL || json.size == 0 ||
        *at == '"') {
        return false;
    }
    const char *end = at + json.size;
    while (at < end && (unsigned)(*at - '0') < 10) {
        at++;
    }
    return at < end;
}

#endif
