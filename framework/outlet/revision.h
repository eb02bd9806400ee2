/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Revision: by which rules a writer fixes new batches during a rolling upgrade (W14).
 *
 * Release 0.3.0 ignores the revision of an intent, so it would repeat the batch under other names.
 * A sink that 0.3.0 has run thus keeps its rules until each member of the group is known to be
 * newer. Nothing in a member tells that, but only a newer instance commits a revision.
 */
#ifndef LEAT_OUTLET_REVISION_H
#define LEAT_OUTLET_REVISION_H

#include "outlet/sink.h"

/** Asks the sink's group, and warns if the old rules stay. Errors are those of the broker. */
enum status revision_choose(const struct sink *sink, int *revision, struct error *error);

#endif
