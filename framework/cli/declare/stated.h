/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stated types: what the schemas of an input say of its shape. Each comes as a JSON Schema, either
 * the registry's own or one of codec/describe.h. Several versions and the branches of a union add
 * up to one shape.
 */
#ifndef LEAT_CLI_DECLARE_STATED_H
#define LEAT_CLI_DECLARE_STATED_H

#include "cli/declare/shape.h"

/** Whether the schema is that of Debezium's change events. */
bool stated_has_changes(struct bytes schema);
/** With `unwraps`, the shape is that of the row in a change event. */
void stated_add(struct shape *shape, struct bytes schema, bool unwraps);

#endif
