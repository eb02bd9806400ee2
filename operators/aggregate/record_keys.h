/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Record keys: to which record key each entry and timer of an aggregate belongs, so that its state
 * can be split. docs/internals/stored-formats.md has the layouts.
 */
#ifndef LEAT_AGGREGATE_RECORD_KEYS_H
#define LEAT_AGGREGATE_RECORD_KEYS_H

#include "aggregate/windows/windows.h"

/** Answers leat_declare_split. For a running count or sum, `windows` has no store. */
leat_status record_keys_find(const struct windows *windows, leat_context *ctx, leat_stored *stored);

#endif
