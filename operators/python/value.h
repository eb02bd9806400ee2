/* SPDX-License-Identifier: Apache-2.0 */
/* Value: keys and JSON as Python objects, and back. The module json takes several times as long. */
#ifndef LEAT_PYTHON_VALUE_H
#define LEAT_PYTHON_VALUE_H

#include "interpreter.h"

/** A str in which surrogates stand for bytes that are no UTF-8, or None for null. */
PyObject *value_read_text(leat_bytes text);
/** bytes, or None for null. */
PyObject *value_read_bytes(leat_bytes bytes);
/** An int, or None for a time below 0. */
PyObject *value_read_time(int64_t time_ms);
/** The parsed JSON, or None for null. */
PyObject *value_read_json(leat_bytes text);
/** The same for what value_write_state has written. */
PyObject *value_read_state(leat_bytes text);

/** Writes the value of a result into scratch memory. bytes and str stay as they are, None is
 * null, and all else becomes JSON. */
bool value_write_result(leat_context *ctx, PyObject *value, leat_bytes *bytes);
/** The same, but a UUID or a time becomes its text, without quotes. */
bool value_write_key(leat_context *ctx, PyObject *key, leat_bytes *bytes);
/** Writes JSON into scratch memory. It refuses the keys of a dict that would come back as str. */
bool value_write_state(leat_context *ctx, PyObject *value, leat_bytes *json);

#endif
