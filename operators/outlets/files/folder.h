/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Folder: a directory as the destination. Each function returns LEAT_ERR_RETRY for a full disk, and
 * LEAT_ERR_FATAL for other errors.
 */
#ifndef LEAT_FILES_FOLDER_H
#define LEAT_FILES_FOLDER_H

#include "leat/outlet.h"

/** Creates the folder and the directories above it, where they are missing. */
leat_status folder_create(const char *folder, leat_context *ctx);
/** Removes the temporary files that any writer has made for this name. */
leat_status folder_sweep(const char *folder, leat_context *ctx, const char *name);
/** Makes the file appear whole, unless it `existed`. After LEAT_OK it survives a loss of power.
 * LEAT_ERR_RETRY also if another writer has swept the temporary file away. */
leat_status folder_put(const char *folder, leat_context *ctx, const char *name, leat_bytes bytes,
                       bool *existed);
/** Whether the file can be read, and has these bytes. */
bool folder_holds(const char *folder, leat_context *ctx, const char *name, leat_bytes bytes);

#endif
