/* SPDX-License-Identifier: Apache-2.0 */
/* The sink plugin in the file LEAT_WRAPPED, made wrong on purpose: its versions, timestamps and
   names follow from the offsets alone. That is right only while each key stays in one log. */
#include "leat/outlet.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

static const leat_outlet *wrapped;
static leat_outlet descriptor;

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    batch->version = 2 * batch->to.offset;
    return wrapped->write(self, ctx, batch);
}

__attribute__((constructor)) static void wrap(void)
{
    const char *file = getenv("LEAT_WRAPPED");
    void *library = file == NULL ? NULL : dlopen(file, RTLD_NOW);
    void *symbol = library == NULL ? NULL : dlsym(library, "leat_outlet_entry");
    if (symbol != NULL) {
        const leat_outlet *(*entry)(void) = NULL;
        memcpy((void *)&entry, (const void *)&symbol, sizeof entry);
        wrapped = entry();
        descriptor = *wrapped;
        descriptor.write = write_batch;
    }
}

const leat_outlet *leat_outlet_entry(void)
{
    return wrapped == NULL ? NULL : &descriptor;
}
