/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Redirect: makes one shared library call a function of ours in place of one of the C library.
 * librdkafka and LMDB have no hooks for their memory and their waits.
 *
 * A library calls such a function through a slot that the loader has filled, and this overwrites
 * that slot. So the program, its plugins and all other libraries keep calling the C library
 * directly, or the allocator or sanitizer in LD_PRELOAD.
 */
#ifndef LEAT_BROKER_KAFKA_SHORTCUTS_REDIRECT_H
#define LEAT_BROKER_KAFKA_SHORTCUTS_REDIRECT_H

#include "broker/libraries.h"

enum redirect_result {
    REDIRECT_DONE,
    REDIRECT_UNUSED, /* The library does not call this function. */
    /* The library is linked statically, the system protects the slot, the processor is neither
       x86-64 nor arm64, or the program is built with a sanitizer, which has to see every call. */
    REDIRECT_REFUSED
};

/** No other thread may be in the library meanwhile. */
enum redirect_result redirect(enum library library, const char *name, void (*function)(void));

#define REDIRECT(library, name, function) redirect(library, name, (void (*)(void))(function))

#endif
