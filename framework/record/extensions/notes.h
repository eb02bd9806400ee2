/* SPDX-License-Identifier: Apache-2.0 */
/* The texts for leat_declare_note that the framework acts on when a shipped operator gives them. */
#ifndef LEAT_RECORD_NOTES_H
#define LEAT_RECORD_NOTES_H

/* The records of a pack share an offset, so a job with this note gets none (engine/packer.c). */
#define NOTE_READS_POSITION                                                                        \
    "its SQL reads partition or offset, which depend on how the records are spread over "          \
    "partitions"

#endif
