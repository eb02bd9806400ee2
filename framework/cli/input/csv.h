/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of the format `csv`: each row below the header becomes a JSON object. See window.h. */
#ifndef LEAT_CLI_INPUT_CSV_H
#define LEAT_CLI_INPUT_CSV_H

#include "cli/input/csv_options.h"
#include "codec/window.h"

struct csv;
struct csv_columns;

struct csv *csv_create(const struct csv_options *options);
void csv_destroy(struct csv *csv);
enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error);
/** Returns the last row as an object that depends on no other row, no choice of --decimal and no
 *  declaration. Checksums of it are stored, so it must never change. It lasts until csv_next. */
struct bytes csv_untyped(struct csv *csv);
/** With `gives_all_rows`: whether the last row is a repeated header or a total, and no record. */
bool csv_is_skipped(const struct csv *csv);
/** With `gives_all_rows`: why the last row would be refused, or NULL. */
const struct error *csv_doubt(const struct csv *csv);
/** Returns the columns, of which there are none before the header. */
const struct csv_columns *csv_columns_of(const struct csv *csv);
/** Returns the declared name of the column that the header calls `name`, or NULL. */
const char *csv_declared_name(const struct csv *csv, const char *name);

#endif
