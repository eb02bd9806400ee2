/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The parser of the format `objects`: JSON objects one after the other in any layout, or as the
 * items of an array. The array is never in memory as a whole. See window.h.
 */
#ifndef LEAT_CLI_INPUT_OBJECTS_H
#define LEAT_CLI_INPUT_OBJECTS_H

#include "codec/window.h"

enum { OBJECT_SIZE_MOST = 48 << 20 }; /* as written, so a value of 16 MiB fits when indented */

struct objects;

struct objects *objects_create(void);
void objects_destroy(struct objects *objects);
/** Gives the object without blanks between its tokens. Strings and numbers keep their text. */
enum status objects_next(struct objects *objects, struct window *window, struct parsed *object,
                         struct error *error);

#endif
