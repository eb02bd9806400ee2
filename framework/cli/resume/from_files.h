/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the records of files that earlier calls have not written. */
#ifndef LEAT_CLI_RESUME_FROM_FILES_H
#define LEAT_CLI_RESUME_FROM_FILES_H

#include "cli/input/reader.h"
#include "cli/resume/loader.h"

/** The name in each of `inputs` is a path. All files are checked before any record is written. */
enum status from_files(struct loader *loader, const struct reader_options *inputs, size_t count,
                       struct error *error);

#endif
