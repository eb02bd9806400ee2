/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations of shipped operators that consist of a flag for the framework and a note for users.
 * The flags are no part of the ABI. */
#ifndef LEAT_RECORD_NOTES_H
#define LEAT_RECORD_NOTES_H

#include "leat/operator.h"

/** A flag beside the LEAT_NODE_ flags. The records of a pack share an offset, so a job with such a
 *  node gets no packs (engine/packs/packer.c). */
enum { NODE_READS_POSITION = 1 << 29 }; /* task/stores/store_format.c uses the next bit. */

/** Another such flag. The node sends requests to a service, of which `topology try` warns. */
enum { NODE_SENDS_REQUESTS = 1 << 28 };

/** Another such flag. The node needs its records in order, but not those of one timestamp. */
enum { NODE_IGNORES_TIES = 1 << 27 };

/** Another such flag. The node's SQL computes a new key, as `c AS key` does. */
enum { NODE_COMPUTES_KEY = 1 << 26 };

/** The id of a warning begins with this if the job may be right, and `check --strict` of a release
 *  passed it. */
#define WARNING_PASSES_STRICT "advice:"

/** In init: declares that the node's SQL reads the partition or offset of its records. */
static inline void leat_declare_reads_position(leat_context *ctx)
{
    leat_declare_flags(ctx, NODE_READS_POSITION);
    leat_declare_note(ctx, "its SQL reads partition or offset, which depend on how the records are "
                           "spread over partitions");
}

#endif
