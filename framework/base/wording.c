/* SPDX-License-Identifier: Apache-2.0 */
#include "base/wording.h"

#include "base/bytes.h"

#include <stdio.h>
#include <stdlib.h>

static char *(*translator)(const char *message);

void wording_set(char *(*translate)(const char *message))
{
    translator = translate;
}

char *wording_of(const char *message)
{
    return translator == NULL ? memory_text(message) : translator(message);
}

void wording_apply(char *message, size_t size)
{
    if (translator != NULL) {
        char *shown = translator(message);
        (void)snprintf(message, size, "%s", shown);
        free(shown);
    }
}
