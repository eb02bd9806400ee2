/* SPDX-License-Identifier: Apache-2.0 */
/* Text files of cases: an introduction, then case after case, each after a line "=== NAME". */
#ifndef LEAT_TESTS_CASE_FILE_H
#define LEAT_TESTS_CASE_FILE_H

/** The whole file, to be freed; the test fails if it cannot be read. `rest` is for case_next(). */
char *case_file_read(const char *path, char **rest);
/** The lines of the next case and its name, both within the file; NULL after the last one. */
char *case_next(char **rest, const char **name);

#endif
