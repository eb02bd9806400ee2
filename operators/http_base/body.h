/* SPDX-License-Identifier: Apache-2.0 */
/* Body: the bytes of a request while they are put together. Its memory serves the next one too. */
#ifndef LEAT_WEB_BODY_H
#define LEAT_WEB_BODY_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/** All zero at first. Free `data`. */
struct body {
    char *data;
    size_t size, capacity;
};

/** Returns the end of the body, with room for `size` more bytes, or NULL if memory is lacking. The
 * caller writes there, and then calls body_set_end. */
static inline char *body_reserve(struct body *body, size_t size)
{
    if (body->data == NULL || size > body->capacity - body->size) {
        size_t capacity = body->size + body->size / 2 + size + 1;
        char *data = realloc(body->data, capacity);
        if (data == NULL) {
            return NULL;
        }
        *body = (struct body){data, body->size, capacity};
    }
    return body->data + body->size;
}

static inline void body_set_end(struct body *body, const char *end)
{
    body->size = (size_t)(end - body->data);
}

/** False if memory is lacking. */
static inline bool body_append(struct body *body, const void *data, size_t size)
{
    char *to = body_reserve(body, size);
    if (to != NULL && size > 0) {
        body_set_end(body, mempcpy(to, data, size));
    }
    return to != NULL;
}

#endif
