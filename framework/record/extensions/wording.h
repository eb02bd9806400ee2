/* SPDX-License-Identifier: Apache-2.0 */
/* A printed part of a message (base/wording.h). */
#ifndef LEAT_RECORD_WORDING_H
#define LEAT_RECORD_WORDING_H

/** A function returns it by value, so pass its `text` on within the same expression. */
struct leat_words {
    char text[400];
};

#endif
