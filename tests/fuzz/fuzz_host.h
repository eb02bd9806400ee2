/* SPDX-License-Identifier: Apache-2.0 */
/* A host for the parts of sink plugins. Each parameter is `statement`, and `failure` has the text
 * of the last leat_fail. */
#ifndef LEAT_TESTS_FUZZ_HOST_H
#define LEAT_TESTS_FUZZ_HOST_H

#include "fuzz_input.h"
#include "leat/operator.h"

#include <stdio.h>
#include <stdlib.h>

enum { BLOCKS = 100000 };
static const char *statement;
static char failure[1024];
static void *blocks[BLOCKS];
static size_t block_count;

static const char *host_param_string(leat_context *ctx, const char *name)
{
    (void)ctx;
    (void)name;
    return statement;
}
static leat_status host_fail(leat_context *ctx, leat_status status, const char *text)
{
    (void)ctx;
    (void)snprintf(failure, sizeof failure, "%s", text);
    return status;
}
/* One byte less would be seen by the sanitizer. */
static void *host_scratch(leat_context *ctx, size_t size)
{
    (void)ctx;
    ensure(block_count < BLOCKS);
    return blocks[block_count++] = memory_resize(NULL, size == 0 ? 1 : size);
}
static char expectation[1024];
static bool host_expect(leat_context *ctx, const char *id, bool met)
{
    (void)ctx;
    (void)id;
    return !met;
}
static void host_expect_text(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    (void)id;
    (void)snprintf(expectation, sizeof expectation, "%s", text);
}
static void host_warn_once(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    (void)id;
    (void)text;
}
static const void *host_extension(leat_context *ctx, const char *id)
{
    (void)ctx, (void)id;
    return NULL;
}
static const leat_host host = {.extension = host_extension,
                               .warn_once = host_warn_once,
                               .expect = host_expect,
                               .expect_text = host_expect_text,
                               .param_string = host_param_string,
                               .fail = host_fail,
                               .scratch = host_scratch};
static leat_host_object object = {&host};
static leat_context *const context = (leat_context *)(void *)&object;

static inline void free_scratch(void)
{
    while (block_count > 0) {
        free(blocks[--block_count]);
    }
}

#endif
